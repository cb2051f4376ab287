package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

// fieldComments returns the comment of each struct field in a Go package, on one line, by Type.Field.
func fieldComments(folder string) (map[string]string, error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	comments := map[string]string{}
	for _, entry := range entries {
		if name := entry.Name(); !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		const mode = parser.ParseComments | parser.SkipObjectResolution
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(folder, entry.Name()), nil, mode)
		if err != nil {
			return nil, err
		}
		for node := range ast.Preorder(file) {
			if declared, ok := node.(*ast.TypeSpec); ok {
				addFieldComments(comments, declared)
			}
		}
	}
	return comments, nil
}

func addFieldComments(comments map[string]string, declared *ast.TypeSpec) {
	fields, ok := declared.Type.(*ast.StructType)
	if !ok {
		return
	}
	for _, field := range fields.Fields.List {
		words := strings.Fields(field.Doc.Text() + field.Comment.Text())
		for _, name := range field.Names {
			comments[declared.Name.Name+"."+name.Name] = strings.Join(words, " ")
		}
	}
}

const (
	duration = "duration"
	boolean  = "boolean"
)

// neutralTypes name types for the readers of every language. They match Go's types, and for an option that Go lacks
// the signatures of the other SDKs. The first match counts.
var neutralTypes = []struct {
	pattern *regexp.Regexp
	name    string
}{
	{re(`^func\(func`), "function"},
	{re(`Duration\b`), duration},
	{re(`^\*?time\.Time$`), "time"},
	{re(`^\*?bool$|\?: boolean\b|\(self, \w+: bool\)|^func\(\) fitz\.Option$`), boolean},
	{re(`^\*?u?int\d*$`), "integer"},
	{re(`^float64$`), "number"},
	{re(`^\[\]string$`), "list of strings"},
	{re(`^map\[string\]string$|\.Headers$`), "map of strings"},
	{re(`^\*?\[\]byte$`), "bytes"},
	{re(`^io\.(Reader|Writer)$`), "byte stream"},
	{re(`^func\(string, string\)`), "two strings"},
	{re(`^string$|^func\(string\)|: string\b|^str\b`), "string"},
}

var (
	sdkType       = re(`^(?:func\()?\*?fitz\.(\w+)`)
	statedDefault = re(`(?:[Tt]he default is|\b0:) (.+?)(?:[.,;] |\.?$)`)
	aboutDefault  = re(`\b([Dd]efault|Nil|Zero|Without|With neither)\b`)
)

// describeOption returns the type and the default of an option.
func (m *matrix) describeOption(k key, goType string, comments map[string]string) []string {
	r := m.rows[k]
	var own line
	if lines, _ := r.linesIn(languages.Go, goType); len(lines) > 0 {
		own = lines[0]
	}
	if o := m.declared.find(k, goType); o != nil {
		return m.describeDeclared(o, own)
	}
	kind := m.typeOf(own)
	for _, language := range m.languages {
		if own.name == "" && kind == "" && len(r.lines[language]) > 0 {
			kind = m.typeOf(r.lines[language][0])
		}
	}
	return []string{kind, m.defaultOf(k, kind, own, comments[own.name])}
}

// typeOf returns the neutral type of a member, the values of its enumeration, or the name of a type of the SDK.
func (m *matrix) typeOf(l line) string {
	for _, t := range neutralTypes {
		if t.pattern.MatchString(l.detail) {
			return t.name
		}
	}
	named := sdkType.FindStringSubmatch(l.detail)
	if named == nil {
		return ""
	}
	var values []string
	for _, r := range m.rows {
		for _, l := range r.lines[languages.Go] {
			if value, ok := strings.CutPrefix(l.name, named[1]+"."); ok && l.kind == "value" {
				values = append(values, code(value))
			}
		}
	}
	slices.Sort(values)
	return cmp.Or(strings.Join(values, ", "), code(named[1]))
}

// defaultOf returns the value that the SDKs resolve an option to. Many options are resolved by the broker instead, and
// for those it returns what the comment in the Go SDK says.
func (m *matrix) defaultOf(k key, kind string, own line, comment string) string {
	if r := m.rows[key{defaults, k.name}]; r != nil {
		value := r.values()[0]
		switch {
		case kind == duration:
			return value + " s"
		case kind == boolean && own.name != "": // the zero value of Go is false, so its option says the opposite
			_, name := splitName(own.name)
			return value + "; " + code(name) + " is the opposite"
		}
		return value
	}
	if kind == boolean {
		return "false"
	}
	if stated := statedDefault.FindStringSubmatch(comment); stated != nil {
		return stated[1]
	}
	if aboutDefault.MatchString(comment) {
		return comment
	}
	if own.name == "" {
		return ""
	}
	return "unset"
}
