package golang

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
)

// mark ends the name of a variable until nameVariables has seen its function. It is a letter that no name of a spec has.
const mark = "ǂ"

// variable is a parameter or local variable that is named after a part of the spec. It cannot hide or redeclare anything
// that its function uses, because nameVariables then escapes it.
func (n namer) variable(name string) string { return n.camel(name) + mark }

// nameVariables gives the marked variables of a file their final names.
func nameVariables(source []byte) ([]byte, error) {
	if !bytes.Contains(source, []byte(mark)) {
		return source, nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var out []byte
	copied := 0
	for _, declaration := range file.Decls {
		all := scopedNames(declaration)
		used := map[string]bool{}
		for _, id := range all {
			used[id.Name] = true
		}
		for _, id := range all {
			if name, marked := strings.CutSuffix(id.Name, mark); marked {
				start := int(id.Pos() - file.FileStart)
				out = append(out, source[copied:start]...)
				out = append(out, escape(name, used[name] || token.IsKeyword(name))...)
				copied = start + len(id.Name)
			}
		}
	}
	return append(out, source[copied:]...), nil
}

// scopedNames returns the identifiers that a variable could hide, in source order: all but the members of structs and packages.
func scopedNames(root ast.Node) (all []*ast.Ident) {
	ast.Inspect(root, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.SelectorExpr:
			all = append(all, scopedNames(n.X)...)
			return false
		case *ast.KeyValueExpr:
			all = append(all, scopedNames(n.Value)...)
			return false
		case *ast.Ident:
			all = append(all, n)
		}
		return true
	})
	return all
}
