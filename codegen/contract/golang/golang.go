// Package golang generates a contract's types and handles as one Go file, whose package is named
// after the contract.
//
// Types are plain structs with JSON tags. Their MarshalJSON and UnmarshalJSON methods call a fixed
// codec at the end of the file, because encoding/json ignores the case of names, accepts missing
// fields and drops unknown members.
package golang

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/lines"
)

const sdkPath = "github.com/fitzwire/fitz/generated/go/fitz"

const codecImports = "bytes encoding/base64 encoding/json encoding/json/jsontext errors fmt maps math reflect regexp " +
	"slices strconv strings time unicode/utf16 unicode/utf8"

// The hand-written parts of a generated file.
var (
	//go:embed codec.go.txt
	codecSource string
	//go:embed json.go.txt
	jsonSource string
	//go:embed segment.go.txt
	segmentSource string
)

// Generate returns the one file of types and handles.
func Generate(c *contract.Contract) (contract.File, error) {
	name := packageName(c)
	f := jen.NewFile(name)
	f.HeaderComment("// " + c.Notice())
	f.PackageComment(comment(fmt.Sprintf("Package %s contains the types and handles of the contract %s.", name, c.Name), c.Description))
	f.Add(imports(c))
	if len(c.Entries) > 0 {
		addHandles(f, c)
	}
	for _, t := range c.Types {
		addType(f, t)
	}
	var source bytes.Buffer
	if err := f.Render(&source); err != nil {
		reason, _, _ := strings.Cut(err.Error(), "\n") // the whole file follows
		return contract.File{}, fmt.Errorf("generating Go: %s", reason)
	}
	if hasParameters(c) {
		source.WriteString("\n" + segmentSource)
	}
	if len(c.Types) > 0 {
		source.WriteString("\n" + lines.Select(codecSource, c.HasJSON()))
	}
	if c.HasJSON() {
		source.WriteString("\n" + jsonSource)
	}
	return contract.File{Name: name + ".go", Content: source.Bytes()}, nil
}

func hasParameters(c *contract.Contract) bool {
	return slices.ContainsFunc(c.Entries, func(e *contract.Entry) bool { return len(e.Route.Parameters) > 0 })
}

// imports is the import declaration. Jennifer cannot derive it, because it does not see the
// hand-written parts.
func imports(c *contract.Contract) jen.Code {
	if len(c.Types) == 0 { // every entry has a type
		return jen.Null()
	}
	return jen.Id("import").DefsFunc(func(g *jen.Group) {
		for _, path := range strings.Fields(codecImports) {
			g.Lit(path)
		}
		if len(c.Entries) > 0 {
			g.Line().Lit(sdkPath)
			g.Lit(sdkPath + "/typed")
		}
	})
}
