package golang

import (
	"slices"
	"strings"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
)

// wireFields makes, for each domain, the file of the fields as errors and tables name them.
func wireFields(p *descriptor.Protocol) ([]output.File, error) {
	var files []printer
	for _, d := range p.Domains {
		g := newPrinter(p, wirePath, d.Name+"_fields.go")
		for _, r := range slices.Concat(d.Records, d.StoredFields) {
			g.fieldVars(r)
		}
		files = append(files, g)
	}
	return renderAll(files...)
}

// fieldVars writes the fields of one record.
func (g printer) fieldVars(r *descriptor.Record) {
	rules := ""
	if len(r.Clauses) > 0 {
		rules = "rules" + g.typeName(r)
		g.f.Const().Id(rules).Op("=").Lit(strings.Join(r.Clauses, ", "))
		g.f.Line()
	}
	g.f.Add(doc("Fields of " + g.typeName(r) + " as errors name them."))
	g.f.Var().DefsFunc(func(v *jen.Group) {
		field := func(variable, path string, f *descriptor.Field) {
			p := &pairs{}
			p.text("Name", path)
			if f != nil {
				p.text("Bound", boundName(f))
				if len(f.Minus) > 0 {
					p.text("Shared", f.LimitText())
				}
				p.text("BytesBound", f.BytesLimitText())
				if f.Code != nil {
					p.add("Code", jen.Id("uint32").Call(jen.Id(g.codeName(f.Code.Name))))
				}
				p.text("Text", f.Text)
			}
			if rules != "" {
				p.add("Clause", jen.Id(rules))
			}
			v.Id(variable).Op("=").Qual(codecPath, "Field").Values(p.line()...)
		}
		field(g.messageVar(r), r.Path, nil)
		if r.Status != nil {
			field(g.statusVar(r), r.Path+".status", nil)
		}
		for _, f := range r.Fields {
			field(g.fieldVar(f), r.Path+"."+f.Name, f)
		}
	})
	g.f.Line()
}

// boundName is the name of the bound that a mistake of size is about.
func boundName(f *descriptor.Field) string {
	switch {
	case f.Bound != nil:
		return f.Bound.Name
	case f.Max != nil && f.Max.Bound != nil:
		return f.Max.Bound.Name
	}
	return ""
}
