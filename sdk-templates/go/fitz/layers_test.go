package fitz

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/generated/go/wire"
)

const generatedPath = "github.com/fitzwire/fitz/generated/go/"

// rows are the layers of the SDK, from the lowest. A file's layer is its name up to the first underscore.
var rows = [][]string{
	{"base"},
	{"core"},
	{"transfer"},
	{"durable"},
	{"lease", "notice", "rpc", "kv", "stream", "schedule"},
	{"commit"},
	{"queue"},
	{"client"},
}

// topFiles belong to the layer client, and have no prefix.
var topFiles = []string{"doc.go", "shutdown.go", "signals.go"}

// generatedFiles has the layers of the generated files. The methods of all domains share one file, which therefore
// belongs to the highest domain. The typed names are for programs.
var generatedFiles = map[string]string{"defaults.go": "base", "names.go": "client", "methods.go": "queue", optionsFile: "base"}

// optionsFile has the options of every layer. So every layer may use it, and it may use every layer's types.
const optionsFile = "options.go"

// A file uses only declarations of its own layer and of lower rows, including methods and fields. Base and core use
// nothing that is generated for a domain either, apart from limits, defaults, and the names of codes, events and spans.
// Every generated check and conversion of options is called.
func TestLayers(t *testing.T) {
	for _, violation := range checkLayers(t, nil) {
		t.Error(violation)
	}
}

// Each kind of violation is reported with its file.
func TestLayersRejectViolations(t *testing.T) {
	const imports = `import ("` + generatedPath + `sdk"; "` + generatedPath + `wire"); var _ sdk.Message = &wire.Ping{}; `
	cases := map[string]struct{ source, want string }{
		"base_core.go":      {"var _ *session", "base uses session of core"},
		"core_type.go":      {"var _ *Lease", "core uses Lease of lease"},
		"core_client.go":    {"var _ *Client", "core uses Client of client"},
		"core_call.go":      {"func _(s *session) { s.closeWorkers() }", "core uses closeWorkers of rpc"},
		"core_message.go":   {imports + "var _ wire.QueueTakeRequest", "core uses wire.QueueTakeRequest of the domain queue"},
		"core_number.go":    {imports + "var _ = wire.TypeKVPut", "core uses wire.TypeKVPut of the domain kv"},
		"base_feed.go":      {imports + "var _ = sdk.LeaseFeed", "base uses sdk.LeaseFeed of the domain lease"},
		"kv_sibling.go":     {"var _ StreamEntry", "kv uses StreamEntry of stream"},
		"commit_up.go":      {"var _ QueueEntry", "commit uses QueueEntry of queue"},
		"without_prefix.go": {"", "the file's name begins with no layer"},
	}
	added := map[string]string{}
	for name, c := range cases {
		added[name] = "package fitz; " + c.source
	}
	found := checkLayers(t, added)
	for name, c := range cases {
		if want := name + ":1: " + c.want; !slices.Contains(found, want) {
			t.Errorf("missing %q in %q", want, found)
		}
	}
}

// checkLayers returns the violations in the SDK with some added files, which are given by name.
func checkLayers(t *testing.T, added map[string]string) (violations []string) {
	t.Helper()
	fset := token.NewFileSet()
	files := parseSDK(t, fset, added)
	report := func(at token.Pos, format string, args ...any) {
		p := fset.Position(at)
		where := fmt.Sprintf("%s:%d: ", filepath.Base(p.Filename), p.Line)
		violations = append(violations, where+fmt.Sprintf(format, args...))
	}
	fileAt := func(at token.Pos) string { return filepath.Base(fset.Position(at).Filename) }
	layerAt := func(at token.Pos) string { return layerOf(fileAt(at)) }
	for _, file := range files {
		if rowOf(layerAt(file.Package)) < 0 {
			report(file.Package, "the file's name begins with no layer")
		}
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{}}
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", openExport)}
	sdk, err := config.Check("fitz", fset, files, info)
	if err != nil {
		t.Fatal(err)
	}
	uncalled := map[types.Object]bool{}
	for name, object := range info.Defs {
		if _, isMethod := object.(*types.Func); isMethod && fileAt(name.Pos()) == optionsFile {
			uncalled[object] = true
		}
	}
	for use, object := range info.Uses {
		delete(uncalled, object)
		if fileAt(use.Pos()) == optionsFile {
			continue
		}
		user := layerAt(use.Pos())
		if object.Pkg() == sdk {
			if owner := layerAt(object.Pos()); owner != user && rowOf(owner) >= rowOf(user) {
				report(use.Pos(), "%s uses %s of %s", user, use.Name, owner)
			}
		} else if domain := domainOf(object); domain != "" && rowOf(user) <= rowOf("core") {
			report(use.Pos(), "%s uses %s.%s of the domain %s", user, object.Pkg().Name(), use.Name, domain)
		}
	}
	for method := range uncalled {
		report(method.Pos(), "nothing calls %s, so these options have no effect or are not checked", method.Name())
	}
	slices.Sort(violations)
	return violations
}

// parseSDK parses the files of the SDK for this platform, and the added ones.
func parseSDK(t *testing.T, fset *token.FileSet, added map[string]string) (files []*ast.File) {
	t.Helper()
	source, err := build.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	parse := func(name string, text any) {
		file, err := parser.ParseFile(fset, name, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	for _, name := range source.GoFiles {
		parse(name, nil)
	}
	for name, text := range added {
		parse(name, text)
	}
	return files
}

func layerOf(file string) string {
	if slices.Contains(topFiles, file) {
		return "client"
	}
	prefix, _, _ := strings.Cut(strings.TrimSuffix(file, ".go"), "_")
	return cmp.Or(generatedFiles[file], prefix)
}

// rowOf returns the index of a layer's row, or -1.
func rowOf(layer string) int {
	return slices.IndexFunc(rows, func(row []string) bool { return slices.Contains(row, layer) })
}

// domainOf returns the domain whose name begins that of a generated message, type number, operation, feed or route
// grammar. For anything else it returns "".
func domainOf(object types.Object) string {
	p := object.Pkg()
	if p == nil || object.Parent() != p.Scope() {
		return ""
	}
	if folder, generated := strings.CutPrefix(p.Path(), generatedPath); !generated || folder == "bounds" {
		return ""
	}
	name := strings.ToLower(strings.TrimPrefix(object.Name(), "Type"))
	for _, domain := range domains() {
		if strings.HasPrefix(name, domain) {
			return domain
		}
	}
	return ""
}

// domains returns the names of all domains but session.
var domains = sync.OnceValue(func() []string {
	names := map[string]bool{}
	for typ := range math.MaxUint16 {
		if m, _ := wire.LookupMessage(wire.MessageType(typ)); m.Domain != "" && m.Domain != "session" {
			names[m.Domain] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
})

// exports returns the file with the compiled types of each package that the SDK imports.
var exports = sync.OnceValues(func() (map[string]string, error) {
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", ".")
	list.Stderr = os.Stderr
	out, err := list.Output()
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[name] = file
	}
	return files, err
})

func openExport(importPath string) (io.ReadCloser, error) {
	files, err := exports()
	if err != nil {
		return nil, err
	}
	return os.Open(files[importPath])
}
