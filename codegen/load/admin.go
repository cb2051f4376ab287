package load

import (
	"cmp"
	"math/big"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
)

func (l *loader) admin() model.Admin {
	file := l.file("admin")
	return model.Admin{
		Pos:   file.pos(),
		Title: file.get("title").str(),
		Doc:   file.get("doc").str(),
		Paths: rows(file.get("paths"), func(k, v node) *model.AdminPath {
			p := &model.AdminPath{
				Named:      named(k.str(), k, v),
				Path:       v.get("path").str(),
				Open:       v.get("open").boolean(),
				Guarded:    v.get("guarded").boolean(),
				Changes:    v.get("changes").boolean(),
				Body:       v.get("body").str(),
				BodyBound:  v.get("body_bound").str(),
				Handler:    v.get("handler").str(),
				LargeItems: v.get("large_items").boolean(),
				Scoped:     v.get("scoped").boolean(),
				Audit:      v.get("audit").str(),
				Tenant:     v.get("tenant").str(),
				Parameters: list(v.get("parameters"), adminParameter),
				Answers:    list(v.get("answers"), adminAnswer),
			}
			p.Role = cmp.Or(v.get("role").str(), p.DefaultRole())
			return p
		}),
		Refusals: list(file.get("refusals"), adminAnswer),
		Types: rows(file.get("types"), func(k, v node) *model.AdminType {
			return &model.AdminType{Named: named(k.str(), k, v), Fields: list(v.get("fields"), adminField)}
		}),
	}
}

func adminParameter(v node) *model.AdminParameter {
	return &model.AdminParameter{
		Named:    named(v.get("name").str(), v, v),
		Type:     v.get("type").str(),
		Required: v.get("required").boolean(),
		OrBody:   v.get("or_body").boolean(),
		Example:  v.get("example").str(),
		Included: model.Included{Set: v.get("include").str()},
		Min:      v.get("min").number(),
		Max:      v.get("max").number(),
		Bound:    v.get("bound").str(),
		Values:   v.get("values").strings(),
	}
}

func adminAnswer(v node) *model.AdminAnswer {
	a := &model.AdminAnswer{Pos: v.pos(), Status: int(v.get("status").integer()), Token: v.get("token").boolean(), Type: v.get("type").str(), Doc: v.get("doc").str()}
	if example := v.get("example"); example.exists() {
		a.Example = value(example.n)
	}
	return a
}

func adminField(v node) *model.AdminField {
	f := &model.AdminField{
		Named:    named(v.get("name").str(), v, v),
		Type:     v.get("type").str(),
		Optional: v.get("optional").boolean(),
		Values:   v.get("values").strings(),
		Pattern:  v.get("pattern").str(),
		Included: model.Included{Set: v.get("include").str()},
	}
	if elem, ok := strings.CutPrefix(f.Type, "list<"); ok {
		f.Elem = strings.TrimSuffix(elem, ">")
	}
	return f
}

// expandAdmin replaces the includes among the parameters and members of the admin interface.
func (e expansion) expandAdmin() {
	for _, path := range e.spec.Admin.Paths {
		path.Parameters = e.adminParameters(path.Parameters)
	}
	for _, t := range e.spec.Admin.Types {
		var members []*model.AdminField
		for _, member := range t.Fields {
			if member.Set == "" {
				members = append(members, member)
				continue
			}
			for _, f := range e.fieldsOf(member.Set, member.Pos) {
				from := model.Included{Set: member.Set, Field: f.Name}
				members = append(members, &model.AdminField{Named: withUnit(f), Included: from, Type: f.Type, Optional: true})
			}
		}
		t.Fields = members
	}
}

// adminParameters returns parameters without includes. A later one with the name of an included one replaces its
// description and example.
func (e expansion) adminParameters(all []*model.AdminParameter) (out []*model.AdminParameter) {
	for _, p := range all {
		included := slices.IndexFunc(out, func(other *model.AdminParameter) bool { return other.Set != "" && other.Name == p.Name })
		switch {
		case p.Set != "":
			for _, f := range e.fieldsOf(p.Set, p.Pos) {
				example := map[string]string{"bool": "false", "string": "text"}[f.Type]
				out = append(out, &model.AdminParameter{
					Named: withUnit(f), Included: model.Included{Set: p.Set, Field: f.Name}, Type: f.Type,
					Min: cmp.Or(f.Min, &model.Number{Value: new(big.Int)}), Max: f.Max, Example: cmp.Or(example, "0"),
				})
			}
		case included >= 0:
			out[included].Doc, out[included].Example = p.Doc, p.Example
		default:
			out = append(out, p)
		}
	}
	return out
}

// withUnit returns the name of a field in the admin interface, whose names end in their units.
func withUnit(f *model.Field) model.Named {
	named := f.Named
	if f.Unit != "" {
		named.Name += "_" + f.Unit
	}
	return named
}
