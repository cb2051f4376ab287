package main

import (
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

var (
	// outputPackages matches the packages, besides the programs' own, that write JSON or choose exit codes.
	outputPackages = regexp.MustCompile(
		`^(tools/internal/.*|tools/connect/internal/cli|internal/(deploy|version)|broker/internal/program|conformance/(report|mutants))$`)
	// privateJSON matches the files whose JSON is no output: a cache, and the data inside of an HTML page.
	privateJSON  = regexp.MustCompile(`^(codegen/cmd/fitzgen/unchanged|conformance/report/page)\.go$`)
	variableName = regexp.MustCompile(`^(FITZ_[A-Z0-9_]*[A-Z0-9])=?$`)
	exitName     = regexp.MustCompile(`^[eE]xit[A-Z]`)
)

// function is what one function contributes to the surface. JSON fields, exit codes and the variables for child
// processes are declared nowhere else, so they are read from the source.
type function struct {
	uses              []string // full names of other functions
	fields, variables []string
	exits             []*types.Const
}

// source has functions by their full name, with a pointer receiver for every method.
type source map[string]*function

func fullName(f *types.Func) string {
	name := f.Origin().FullName()
	if strings.HasPrefix(name, "(") && !strings.HasPrefix(name, "(*") {
		return "(*" + name[1:]
	}
	return name
}

func loadSource(packages []goPackage) (source, error) {
	exports := map[string]string{}
	for _, p := range packages {
		exports[p.ImportPath] = p.Export
	}
	positions := token.NewFileSet()
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	config := types.Config{Importer: importer.ForCompiler(positions, "gc", open)}
	code := source{}
	for _, p := range packages {
		if !strings.HasPrefix(p.ImportPath, rootModule) || p.Name != "main" && !outputPackages.MatchString(p.folder()) {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			files = append(files, file)
		}
		info := &types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
		}
		if _, err := config.Check(p.ImportPath, positions, files, info); err != nil {
			return nil, err
		}
		for i, file := range files {
			for _, declaration := range file.Decls {
				if d, ok := declaration.(*ast.FuncDecl); ok {
					f := inspect(d, info)
					if privateJSON.MatchString(p.folder() + "/" + p.GoFiles[i]) {
						f.fields = nil
					}
					code[fullName(info.Defs[d.Name].(*types.Func))] = f
				}
			}
		}
	}
	return code, nil
}

// describe adds what a command can reach from its root functions. It does not enter the functions in except.
func (code source) describe(s *surface, command string, roots, except []string) {
	program, _, _ := strings.Cut(command, " ")
	seen := map[string]bool{}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		f := code[queue[0]]
		if f == nil || seen[queue[0]] || slices.Contains(except, queue[0]) {
			continue
		}
		seen[queue[0]] = true
		queue = append(queue, f.uses...)
		for _, field := range f.fields {
			s.add("json", "", command, field)
		}
		for _, variable := range f.variables {
			s.add("variable", "", program, variable)
		}
		for _, exit := range f.exits {
			s.add("exit", exit.Name(), program, exit.Val().String())
		}
	}
}

// inspect reads one function. A JSON field is a constant key of a map[string]any, or a tagged field of a value that is
// passed as any.
func inspect(declaration *ast.FuncDecl, info *types.Info) *function {
	f := &function{}
	text := func(e ast.Expr) string {
		if value := info.Types[e].Value; value != nil && value.Kind() == constant.String {
			return constant.StringVal(value)
		}
		return ""
	}
	key := func(e ast.Expr, suffixes ...string) {
		for _, suffix := range append(suffixes, "") {
			if name := text(e); name != "" {
				f.fields = append(f.fields, name+suffix)
			}
		}
	}
	ast.Inspect(declaration, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.Ident:
			switch object := info.Uses[n].(type) {
			case *types.Func:
				f.uses = append(f.uses, fullName(object))
			case *types.Const:
				if exitName.MatchString(n.Name) {
					f.exits = append(f.exits, object)
				}
			}
		case *ast.CompositeLit:
			for _, element := range n.Elts {
				if pair, ok := element.(*ast.KeyValueExpr); ok && isObject(info.TypeOf(n)) {
					key(pair.Key)
					f.addTags(info.TypeOf(pair.Value), nil)
				}
			}
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				if index, ok := target.(*ast.IndexExpr); ok && isObject(info.TypeOf(index.X)) {
					key(index.Index)
				}
			}
		case *ast.CallExpr:
			signature, ok := info.TypeOf(n.Fun).(*types.Signature)
			for i := 0; ok && i < min(len(n.Args), signature.Params().Len()); i++ {
				if isAny(signature.Params().At(i).Type()) {
					f.addTags(info.TypeOf(n.Args[i]), nil)
				}
				f.addMethods(info.TypeOf(n.Args[i]), signature.Params().At(i).Type())
				if i == 1 && isObject(info.TypeOf(n.Args[0])) && signature.Params().At(i).Name() == "name" {
					key(n.Args[i], "_base64") // bytes are added to an object under one of two names
				}
			}
		}
		if e, ok := node.(ast.Expr); ok {
			if m := variableName.FindStringSubmatch(text(e)); m != nil {
				f.variables = append(f.variables, m[1])
			}
		}
		return true
	})
	return f
}

// addMethods counts the methods as used that a function can call on an argument through an interface parameter.
func (f *function) addMethods(argument, parameter types.Type) {
	wanted, ok := parameter.Underlying().(*types.Interface)
	if !ok || argument == nil {
		return
	}
	for method := range wanted.Methods() {
		found, _, _ := types.LookupFieldOrMethod(argument, true, method.Pkg(), method.Name())
		if own, ok := found.(*types.Func); ok {
			f.uses = append(f.uses, fullName(own))
		}
	}
}

func isAny(t types.Type) bool {
	i, ok := t.Underlying().(*types.Interface)
	return ok && i.Empty()
}

func isObject(t types.Type) bool {
	if t == nil {
		return false
	}
	m, ok := t.Underlying().(*types.Map)
	return ok && isAny(m.Elem())
}

// addTags adds the JSON names of the fields of t, at any depth.
func (f *function) addTags(t types.Type, enclosing []types.Type) {
	if t == nil || slices.Contains(enclosing, t) {
		return
	}
	enclosing = append(enclosing, t)
	switch u := t.Underlying().(type) {
	case interface{ Elem() types.Type }:
		f.addTags(u.Elem(), enclosing)
	case *types.Struct:
		for i := range u.NumFields() {
			name, _, _ := strings.Cut(reflect.StructTag(u.Tag(i)).Get("json"), ",")
			if name != "" && name != "-" {
				f.fields = append(f.fields, name)
			}
			if name != "-" && (name != "" || u.Field(i).Embedded()) {
				f.addTags(u.Field(i).Type(), enclosing)
			}
		}
	}
}
