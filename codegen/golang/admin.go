package golang

import (
	"fmt"
	"slices"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

// adminFiles makes package adminapi: the types of the admin interface.
func adminFiles(p *descriptor.Protocol) ([]output.File, error) {
	g := newPrinter(p, adminAPIPath, "adminapi.go")
	g.f.PackageComment("// Package adminapi holds the JSON objects of the admin interface. Their description for other languages is generated/docs/openapi.json.")
	for _, t := range g.Admin.Types {
		g.f.Add(doc(descriptor.Sentence(fmt.Sprintf("%s is an object: %s", g.exported(t.Name), descriptor.Lower(t.Doc)))))
		g.f.Type().Id(g.exported(t.Name)).StructFunc(func(s *jen.Group) {
			for _, field := range t.Fields {
				tag := field.Name
				if field.Optional {
					tag += ",omitempty"
				}
				if field.Optional && slices.ContainsFunc(g.Admin.Types, func(t *model.AdminType) bool {
					return t.Name == field.Type
				}) {
					tag += ",omitzero" // omitempty never leaves out a struct
				}
				s.Add(doc(field.Doc))
				s.Id(g.exported(field.Name)).Add(g.adminType(field)).Tag(map[string]string{"json": tag})
			}
		})
		g.f.Line()
		for _, field := range t.Fields {
			g.adminValues(t, field)
		}
	}
	return renderAll(g)
}

// values makes a constant of each value of a text.
func (g printer) adminValues(t *model.AdminType, field *model.AdminField) {
	if len(field.Values) == 0 {
		return
	}
	g.f.Add(doc(fmt.Sprintf("Values of %s of %s.", field.Name, t.Name)))
	g.f.Const().DefsFunc(func(c *jen.Group) {
		for _, v := range field.Values {
			c.Id(g.exported(t.Name, field.Name, v)).Op("=").Lit(v)
		}
	})
	g.f.Line()
}

func (g printer) adminType(f *model.AdminField) jen.Code {
	if f.Elem != "" {
		return jen.Index().Add(g.adminName(f.Elem))
	}
	return g.adminName(f.Type)
}

func (g printer) adminName(name string) jen.Code {
	switch name {
	case "string":
		return jen.String()
	case "bool":
		return jen.Bool()
	case "u32":
		return jen.Uint32()
	case "u64":
		return jen.Uint64()
	case "seconds":
		return jen.Float64()
	}
	return jen.Id(g.exported(name))
}
