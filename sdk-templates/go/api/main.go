// Command api prints the API of the generated package, the typed handles, the adapters, the test kit and the embedded
// broker, in the form of internal/dev/cmd/sdkparity. It runs in the folder above its own. It fails if their
// documentation cites a rule of the specification.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/constant"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	folder = "../../generated/go/fitz"
	// adapters is the module that can build the packages which have modules of their own.
	adapters = "adapters"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
}

func run() error {
	sdk, err := load(".", folder)
	if err != nil {
		return err
	}
	if err := checkDocumentation(".", sdk.Path()); err != nil {
		return err
	}
	declarations(sdk, func(kind, name, detail string) { fmt.Printf("%s\t%s\t%s\n", kind, name, detail) })
	for _, other := range []string{folder + "/typed", folder + "quic", "../../fitztest", "../../broker/embedded"} {
		if err := printOther(".", other); err != nil {
			return err
		}
	}
	if err := printKit(); err != nil {
		return err
	}
	watermill := sdk.Path() + "watermill"
	if err := errors.Join(printOther(adapters, sdk.Path()+"otel"), printOther(adapters, watermill)); err != nil {
		return err
	}
	constants := "map[string]any{\n"
	for _, name := range sdk.Scope().Names() {
		if strings.HasPrefix(name, "Default") {
			constants += fmt.Sprintf("%q: p.%[1]s,\n", name)
		}
	}
	return errors.Join(probe(".", sdk.Path(), "probe.go", constants+"}"), probe(adapters, watermill, "watermill.go", ""))
}

// printOther prints a package that is not compared with the other SDKs.
func printOther(module, name string) error {
	p, err := load(module, name)
	if err != nil {
		return err
	}
	declarations(p, func(_, name, detail string) { fmt.Printf("other\t%s.%s\t%s\n", p.Name(), name, detail) })
	return checkDocumentation(module, p.Path())
}

func goTool(args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	return string(bytes.TrimSuffix(out, []byte("\n"))), err
}

// load compiles a package and reads its export data. module is the folder in which go runs.
func load(module, name string) (*types.Package, error) {
	line, err := goTool("-C", module, "list", "-export", "-f", "{{.ImportPath}} {{.Export}}", name)
	if err != nil {
		return nil, err
	}
	path, file, _ := strings.Cut(line, " ")
	open := func(string) (io.ReadCloser, error) { return os.Open(file) }
	return importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
}

// text returns a type, that of a function without the names of its parameters, which no caller depends on.
func text(t types.Type) string {
	unnamed := func(list *types.Tuple) *types.Tuple {
		var all []*types.Var
		for v := range list.Variables() {
			all = append(all, types.NewParam(token.NoPos, nil, "", v.Type()))
		}
		return types.NewTuple(all...)
	}
	if f, ok := t.(*types.Signature); ok {
		t = types.NewSignatureType(nil, nil, nil, unnamed(f.Params()), unnamed(f.Results()), f.Variadic())
	}
	return types.TypeString(t, (*types.Package).Name)
}

func declarations(p *types.Package, line func(kind, name, detail string)) {
	for _, name := range p.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		switch o := p.Scope().Lookup(name).(type) {
		case *types.TypeName:
			form := text(o.Type().Underlying())
			if strings.HasPrefix(form, "struct{") {
				form = "struct"
			}
			line("type", name, form)
			if form == "struct" && types.Comparable(o.Type()) { // programs use == on it, and use it as a map key
				line("other", name+".==", "comparable")
			}
			for _, m := range members(o.Type()) {
				if m.Exported() {
					line("member", name+"."+m.Name(), text(m.Type()))
				}
			}
		case *types.Func:
			line("member", name, text(o.Type()))
		case *types.Const:
			if t, ok := o.Type().(*types.Named); ok && o.Val().Kind() == constant.String {
				line("value", t.Obj().Name()+"."+constant.StringVal(o.Val()), name)
			} else {
				line("other", name, "const "+text(o.Type()))
			}
		default:
			line("other", name, "var "+text(o.Type()))
		}
	}
}

// members returns methods and fields, those of embedded types included.
func members(t types.Type) (all []types.Object) {
	if p, ok := t.(*types.Pointer); ok {
		t = p.Elem()
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		all = append(all, m.Obj())
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Embedded() {
				all = append(all, members(f.Type())...)
			} else {
				all = append(all, f)
			}
		}
	}
	return all
}

// probe prints what only code inside of a package can see: it builds the package with one more file from testdata, and
// calls that file's function Probe with the given arguments.
func probe(module, importPath, file, arguments string) error {
	work, err := os.MkdirTemp("", "fitz-api-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	dir, err := goTool("-C", module, "list", "-f", "{{.Dir}}", importPath)
	if err != nil {
		return err
	}
	added, err := filepath.Abs(filepath.Join("api/testdata", file))
	if err != nil {
		return err
	}
	source := fmt.Appendf(nil, "package main\nimport p %q\nfunc main() { p.Probe(%s) }", importPath, arguments)
	files, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(dir, "probe.go"): added}})
	program, overlay := filepath.Join(work, "main.go"), filepath.Join(work, "overlay.json")
	if err := errors.Join(err, os.WriteFile(program, source, 0o600), os.WriteFile(overlay, files, 0o600)); err != nil {
		return err
	}
	lines, err := goTool("-C", module, "run", "-overlay", overlay, program)
	fmt.Println(lines)
	return err
}
