package golang

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

const adminDispatchPath = generatedPath + "admindispatch"

// adminDispatchTypes is the part of package admindispatch that no path changes.
const adminDispatchTypes = `
// Query reads the parameters of a request, and keeps the first error. After an error, no value may be used.
type Query interface {
	Has(name string) bool
	// Get returns a parameter unchecked.
	Get(name string) string
	Flag(name string) bool
	Number(name string, least, most uint64) uint64
	// Text returns UTF-8. With a limit above 0, it is neither empty nor longer.
	Text(name string, limit int) string
	// OneOf returns one of the values, or the empty string.
	OneOf(name string, values ...string) string
	Route(name string, g *pattern.Grammar) pattern.Route
	Selector(name string, g *pattern.Grammar) pattern.Selector
	IDs(name string, optional bool) IDs
	Body(limit int, limitName string) []byte
}

// IDs are the jobs that a request chooses.
type IDs struct {
	All    bool
	Listed map[uint64]bool
}

// Has reports whether a job is chosen.
func (x IDs) Has(id uint64) bool { return x.All || x.Listed[id] }

// Rejection is an error that the caller of a handler has caused, with the status and code of its answer.
type Rejection struct {
	Status int
	Code   string
	Err    error
}

// Error returns the message of the answer.
func (r *Rejection) Error() string { return r.Err.Error() }
`

// adminDispatchFiles generates package admindispatch: the parameters of each admin path that has a handler, and an
// interface for each handler.
func adminDispatchFiles(p *descriptor.Protocol) ([]output.File, error) {
	g, methods := newLines(p, adminDispatchPath), map[string][]string{}
	g.imports[patternPath] = true
	g.P("%s", adminDispatchTypes)
	for _, path := range p.Admin.Paths {
		if path.Handler == "" {
			continue
		}
		if err := g.adminParameters(path); err != nil {
			return nil, err
		}
		methods[path.Handler] = append(methods[path.Handler], g.adminMethod(path))
	}
	for _, d := range p.Domains {
		if all := methods[d.Name]; all != nil {
			g.P("\n// %sHandler serves the admin paths of the domain %s. Their parameters are valid.", g.exported(d.Name), d.Name)
			g.P("type %sHandler interface {\n%s\n}", g.exported(d.Name), strings.Join(all, "\n"))
		}
	}
	for _, t := range p.Admin.Types {
		g.adminTypeOf(t)
	}
	file, err := g.render("admindispatch.go")
	return []output.File{file}, err
}

// adminMethod returns a handler's method for a path. A listing yields its items, and any other path returns its answer.
func (g *lines) adminMethod(path *model.AdminPath) string {
	answer := cmp.Or(g.Admin.Type(path.Answers[0].Type), &model.AdminType{})
	head := fmt.Sprintf("// %s serves %s.\n%[1]s(ctx %[3]s, p *%[1]s", g.exported(path.Name), path.Path, g.use("context", "Context"))
	if len(answer.Fields) < 2 || answer.Fields[0].Elem == "" || answer.Fields[1].Name != "truncated" {
		return fmt.Sprintf("%s) (%s, error)", head, g.use(adminAPIPath, g.exported(answer.Name)))
	}
	item := "item " + g.use(adminAPIPath, g.exported(answer.Fields[0].Elem))
	if path.LargeItems {
		item += ", writeBody func(" + g.use("io", "Writer") + ") error"
	}
	return fmt.Sprintf("%s, yield func(%s) bool) error", head, item)
}

// adminParameters generates the struct of a path's parameters, and the method that reads it. The fields of an included
// set go into the request that changes them, so that operators and programs share one handler.
func (g *lines) adminParameters(path *model.AdminPath) error {
	i := slices.IndexFunc(g.Domains, func(d *descriptor.Domain) bool { return d.Name == path.Handler })
	if i < 0 {
		return descriptor.Remedyf(path.Where("handler"), "name a domain", "there is no domain %s", path.Handler)
	}
	var members, statements []string
	for _, p := range path.Parameters {
		typ, value, err := g.adminValue(p, g.Domains[i])
		if err != nil {
			return err
		}
		holder, name := "p.", g.exported(p.Name)
		flagged := !p.Required && !slices.Contains([]string{"bool", "ids"}, p.Type)
		if p.Set != "" {
			set := g.StoredSet(p.Set)
			if set == nil || set.Request() == nil {
				return descriptor.Errorf(path.Pos, "no request and row include the set %s", p.Set)
			}
			holder, name, flagged = "p.Request.", g.fieldName(set.Request().Value(p.Field)), true
			members = append(members, "Request "+g.use(wirePath, g.typeName(set.Request())))
		} else {
			members = append(members, name+" "+typ+map[bool]string{true: "\nHas" + name + " bool"}[flagged])
		}
		statement := holder + name + " = " + value
		if flagged {
			statement = fmt.Sprintf("if q.Has(%q) {\n%s\n%sHas%s = true\n}", p.Name, statement, holder, name)
		}
		statements = append(statements, statement)
	}
	if path.BodyBound != "" {
		members = append(members, "Body []byte")
		statements = append(statements, fmt.Sprintf("p.Body = q.Body(%s, %q)", g.adminBound(path.BodyBound), path.BodyBound))
	}
	name := g.exported(path.Name)
	g.P("\n// %s are the parameters of %s.\ntype %[1]s struct {\n%[3]s\n}", name, path.Path, strings.Join(slices.Compact(members), "\n"))
	g.P("\n// Parse reads them from a request.\nfunc (p *%s) Parse(q Query) {\n%s\n}", name, strings.Join(statements, "\n"))
	return nil
}

// adminValue returns the Go type of a parameter, and the expression that reads it from q.
func (g *lines) adminValue(p *model.AdminParameter, d *descriptor.Domain) (typ, value string, _ error) {
	for _, name := range []string{p.Bound, cmp.Or(p.Min, &model.Number{}).Bound, cmp.Or(p.Max, &model.Number{}).Bound} {
		if b := g.Bound(name); name != "" && (b == nil || b.OperatorMayChange) {
			return "", "", descriptor.Remedyf(p.Pos, "name a limit without operator_may_change", "%s is no fixed limit", name)
		}
	}
	switch p.Type {
	case "bool":
		return "bool", fmt.Sprintf("q.Flag(%q)", p.Name), nil
	case "u32":
		return "uint32", fmt.Sprintf("uint32(q.Number(%q, %s, %s))", p.Name, g.adminLimit(p.Min, "1"), g.adminLimit(p.Max, "1<<32-1")), nil
	case "u64":
		return "uint64", fmt.Sprintf("q.Number(%q, %s, %s)", p.Name, g.adminLimit(p.Min, "0"), g.adminLimit(p.Max, "1<<64-1")), nil
	case "ids":
		return "IDs", fmt.Sprintf("q.IDs(%q, %t)", p.Name, !p.Required), nil
	case "route", "selector":
		g.imports[routePath] = true
		return "pattern." + g.exported(p.Type), fmt.Sprintf("q.%s(%q, &%s.%s)", g.exported(p.Type), p.Name, routeAlias, g.exported(d.Scheme)), nil
	case "string":
		return "string", g.adminString(p), nil
	}
	return "", "", descriptor.Remedyf(p.Pos, "use bool, u32, u64 or string", "the admin interface cannot take the type of %s", p.Name)
}

func (g *lines) adminString(p *model.AdminParameter) string {
	switch {
	case p.Set != "": // the handler checks the whole set
		return fmt.Sprintf("q.Get(%q)", p.Name)
	case len(p.Values) > 0:
		return fmt.Sprintf(`q.OneOf(%q, "%s")`, p.Name, strings.Join(p.Values, `", "`))
	case p.Bound != "":
		return fmt.Sprintf("q.Text(%q, %s)", p.Name, g.adminBound(p.Bound))
	}
	return "q.Text(" + strconv.Quote(p.Name) + ", 0)"
}

func (g *lines) adminLimit(n *model.Number, absent string) string {
	switch {
	case n == nil:
		return absent
	case n.Bound != "":
		return g.adminBound(n.Bound)
	}
	return n.Value.String()
}

func (g *lines) adminBound(name string) string { return g.use(boundsPath, g.exported(name)) }

// adminTypeOf generates the function that fills an admin type from the stored set that it includes, if it does.
func (g *lines) adminTypeOf(t *model.AdminType) {
	i := slices.IndexFunc(t.Fields, func(f *model.AdminField) bool { return g.StoredSet(f.Set) != nil })
	if i < 0 {
		return
	}
	set, typ := t.Fields[i].Set, g.use(adminAPIPath, g.exported(t.Name))
	g.P("\n// %sOf returns the set %s as the admin interface shows it.", g.exported(t.Name), set)
	g.P("func %sOf(s *%s) %s {\nreturn %[3]s{", g.exported(t.Name), g.use(fieldSetPath, g.exported(set)), typ)
	for _, f := range t.Fields {
		if f.Set == set {
			g.P("%s: s.%s,", g.exported(f.Name), g.exported(f.Field))
		}
	}
	g.P("}\n}")
}
