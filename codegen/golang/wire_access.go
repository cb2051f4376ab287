package golang

import (
	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

// access writes the levels of access.
func (g printer) access() {
	g.f.Add(doc("AccessLevel is what a caller must be allowed to do with a route (auth.md section 4)."))
	g.f.Type().Id("AccessLevel").Uint8()
	g.f.Line()
	g.f.Add(doc("The levels of access."))
	g.f.Const().DefsFunc(func(c *jen.Group) {
		for i, level := range model.AccessLevels {
			c.Add(doc(accessName(level.Name) + " " + level.Doc + "."))
			if i == 0 {
				c.Id(accessName(level.Name)).Id("AccessLevel").Op("=").Iota().Op("+").Lit(1)
				continue
			}
			c.Id(accessName(level.Name))
		}
	})
	g.f.Line()
	g.f.Add(doc("String returns the name of the level."))
	g.f.Func().Params(jen.Id("a").Id("AccessLevel")).Id("String").Params().String().BlockFunc(func(b *jen.Group) {
		b.Switch(jen.Id("a")).BlockFunc(func(s *jen.Group) {
			for _, level := range model.AccessLevels {
				s.Case(jen.Id(accessName(level.Name))).Block(jen.Return(jen.Lit(level.Name)))
			}
		})
		b.Return(jen.Lit("none"))
	})
	g.f.Line()
	g.f.Add(doc("Within returns the level that includes a narrow one, or 0 (A-34)."))
	g.f.Func().Params(jen.Id("a").Id("AccessLevel")).Id("Within").Params().Id("AccessLevel").Block(
		jen.Switch(jen.Id("a")).BlockFunc(func(s *jen.Group) {
			for _, level := range model.AccessLevels {
				if level.Within != "" {
					s.Case(jen.Id(accessName(level.Name))).Block(jen.Return(jen.Id(accessName(level.Within))))
				}
			}
		}),
		jen.Return(jen.Lit(0)))
	g.f.Line()
	g.permissions()
	g.actions()
	g.audits()
}

func accessName(level string) string { return "Access" + descriptor.Capital(level) }

// permissions writes the table of the access that each request needs.
func (g printer) permissions() {
	g.f.Add(doc("Permission is the access that a request needs."))
	g.f.Type().Id("Permission").Struct(
		jen.Id("Type").Id("MessageType"),
		jen.Id("Name").String().Comment("as the SDKs call it, such as queue.send"),
		jen.Id("Scheme").String(),
		jen.Id("Level").Id("AccessLevel"),
		jen.Id("Everything").Bool().Comment("for all routes of the scheme, not only for those that the request names"))
	g.f.Line()
	g.f.Add(doc("Permissions lists the requests that need a grant."))
	g.f.Var().Id("Permissions").Op("=").Index().Id("Permission").ValuesFunc(func(v *jen.Group) {
		for _, d := range g.Domains {
			for _, op := range d.Requests() {
				if op.Access == nil || op.Access.Level == "session" {
					continue
				}
				v.Line().Values(jen.Id(g.typeNumber(op.Request)), jen.Lit(op.Text()), jen.Lit(d.Scheme),
					jen.Id(accessName(op.Access.Level)), jen.Lit(op.Access.As == "everything"))
			}
		}
		v.Line()
	})
	g.f.Line()
}

// actions writes the table of every access that each request needs, including what its handler checks.
func (g printer) actions() {
	g.f.Add(doc("Need is one access that a request needs."))
	g.f.Type().Id("Need").Struct(
		jen.Id("Scheme").String(),
		jen.Id("Level").Id("AccessLevel"),
		jen.Id("Of").String().Comment("what the routes are, such as the queue"),
		jen.Id("Everything").Bool().Comment("for all routes of the scheme, not only for those that the request names"),
		jen.Id("Optional").Bool().Comment("only if the request names a route of the scheme"),
		jen.List(jen.Id("With"), jen.Id("Unless")).String().Comment("conditions such as replace; empty for none"))
	g.f.Line()
	g.f.Add(doc("Action is a request with every access that it needs."))
	g.f.Type().Id("Action").Struct(
		jen.Id("Type").Id("MessageType"),
		jen.Id("Names").Index().String().Comment("of the SDK calls that need this access, first the request's own"),
		jen.Id("Needs").Index().Id("Need"))
	g.f.Line()
	g.f.Add(doc("Actions lists the requests of all domains."))
	g.f.Var().Id("Actions").Op("=").Index().Id("Action").ValuesFunc(func(v *jen.Group) {
		for _, d := range g.Domains {
			for _, op := range d.Requests() {
				names := jen.Index().String().ValuesFunc(func(n *jen.Group) {
					for _, name := range callsOf(op) {
						n.Lit(d.Name + "." + name)
					}
				})
				needs := jen.Index().Id("Need").ValuesFunc(func(n *jen.Group) {
					for _, need := range op.Access.Needs(d.Scheme) {
						n.Line().Values(jen.Lit(need.Scheme), jen.Id(accessName(need.Level)), jen.Lit(need.Of),
							jen.Lit(need.Everything), jen.Lit(need.Optional), jen.Lit(need.With), jen.Lit(need.Unless))
					}
				})
				v.Line().Values(jen.Id(g.typeNumber(op.Request)), names, needs)
			}
		}
		v.Line()
	})
	g.f.Line()
}

// callsOf returns the names of the SDK calls that need the access of an operation.
func callsOf(op *descriptor.Operation) []string {
	names := []string{op.SDKName}
	for _, other := range op.Operation.Others {
		names = append(names, other.Name)
	}
	if op.Access != nil {
		names = append(names, op.Access.Calls...)
	}
	return names
}
