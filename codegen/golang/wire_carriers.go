package golang

import (
	"slices"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// The later fields of a list's items travel in a carrier. An encoder writes it from the items. The view of the list keeps
// the carrier's bytes, and merges an element into its item while it yields that item.

// at returns the expression of a holder in an item.
func (g printer) at(h descriptor.Holder, item *jen.Statement) *jen.Statement {
	if h.Form == nil {
		return item.Clone()
	}
	return item.Clone().Dot(g.formName(h.Form))
}

// eachHolder writes statements for the holder that an item is.
func (g printer) eachHolder(b *jen.Group, carrier *descriptor.Field, item *jen.Statement, body func(*jen.Group, descriptor.Holder)) {
	all := carrier.Extended()
	if all[0].Form == nil {
		body(b, all[0])
		return
	}
	b.Switch(item.Clone().Dot("Kind")).BlockFunc(func(s *jen.Group) {
		for _, h := range all {
			s.Case(jen.Id(g.formKind(carrier.Extends.Elem.Record, h.Form))).BlockFunc(func(b *jen.Group) { body(b, h) })
		}
	})
}

// copyLater writes the assignment of a field and its flag.
func (g printer) copyLater(b *jen.Group, to *jen.Statement, toField *descriptor.Field, from *jen.Statement, fromField *descriptor.Field) {
	target, source := g.fieldName(toField), g.fieldName(fromField)
	b.List(to.Clone().Dot(target), to.Clone().Dot("Has"+target)).Op("=").List(from.Clone().Dot(source), from.Clone().Dot("Has"+source))
}

// anySet is the condition that one of some fields with a flag is present in a value.
func (g printer) anySet(value *jen.Statement, fields []*descriptor.Field) *jen.Statement {
	out := jen.Null()
	for i, f := range fields {
		if i > 0 {
			out.Op("||")
		}
		out.Add(value.Clone().Dot("Has" + g.fieldName(f)))
	}
	return out
}

func (g printer) carrierMember(carrier *descriptor.Field) string {
	return "later" + g.exported(carrier.Needs)
}

func (g printer) carrierVar(carrier *descriptor.Field) *jen.Statement {
	return jen.Id("carrier" + g.exported(carrier.Name))
}

func (g printer) mergeCall(carrier *descriptor.Field) *jen.Statement {
	return jen.Id("item").Dot("merge" + g.exported(carrier.Needs)).Call(jen.Op("&").Id(g.carrierMember(carrier)))
}

// countCarriers writes the statements with which an encoder begins: they count the elements of each
// carrier.
func (g printer) countCarriers(b *jen.Group, r *descriptor.Record) {
	for _, f := range r.Fields {
		if f.Extends != nil {
			b.Add(g.carrierVar(f)).Op(":=").Id("count" + g.typeName(f.Elem.Record)).Call(jen.Id("m").Dot(g.fieldName(f.Extends)))
		}
	}
}

// readCarrier writes the statement that reads a carrier, if there is one, and gives it to its list.
func (g printer) readCarrier(b *jen.Group, f *descriptor.Field) {
	ref, list := jen.Op("&").Id(g.fieldVar(f)), jen.Id("v").Dot(g.fieldName(f.Extends))
	b.If(jen.Id("r").Dot("More").Call().Op("&&").Id("r").Dot("Bool").Call(ref)).BlockFunc(func(b *jen.Group) {
		b.Id("start").Op(":=").Id("r").Dot("Offset").Call()
		b.Var().Id("carrier").Add(g.goType(f, true))
		g.readValue(b, f, jen.Id("carrier"))
		b.Add(list.Clone()).Dot(g.carrierMember(f)).Op("=").Id("carrier").Dot("list")
		b.Id("r").Dot("Carrier").Call(ref, jen.Id("start"), list.Clone().Dot("fits"+g.exported(f.Needs)).Call())
	})
}

// carrierFunctions writes what encodes, merges and checks the carriers of one type of item and one
// capability.
func (g printer) carrierFunctions(carrier *descriptor.Field) {
	g.carry(carrier)
	g.merge(carrier)
	elem, later, name := carrier.Extends.Elem, jen.Id(g.carrierMember(carrier)), "fits"+g.exported(carrier.Needs)
	g.f.Add(doc(name + " reports whether every element of the carrier finds an item that has its fields."))
	g.f.Func().Params(self("l", g.listName(elem))).Id(name).Params().Bool().BlockFunc(func(b *jen.Group) {
		g.walkItems(b, elem, []*descriptor.Field{carrier}, func(b *jen.Group) {
			b.If(later.Clone().Dot("AtIndex").Call(jen.Id("index")).Op("&&").Op("!").Add(g.mergeCall(carrier))).Block(jen.Return(jen.False()))
		})
		b.Return(jen.Op("!").Add(later).Dot("More").Call())
	})
	g.f.Line()
}

// carry writes the functions that count and encode a carrier's elements straight from the items,
// without allocating.
func (g printer) carry(carrier *descriptor.Field) {
	element, items := carrier.Elem.Record, jen.Id("items").Add(g.goType(carrier.Extends, false))
	eachItem := func(first jen.Code, perHolder func(*jen.Group, descriptor.Holder), last jen.Code) jen.Code {
		item := jen.Id("items").Index(jen.Id("i"))
		return jen.For(jen.Id("i").Op(":=").Range().Id("items")).BlockFunc(func(b *jen.Group) {
			b.Add(first)
			g.eachHolder(b, carrier, item, func(b *jen.Group, h descriptor.Holder) {
				b.Id("from").Op(":=").Op("&").Add(g.at(h, item))
				perHolder(b, h)
			})
			b.Add(last)
		})
	}
	name := "count" + g.typeName(element)
	g.f.Add(doc(name + " returns the number of items that have any of the carrier's fields."))
	g.f.Func().Id(name).Params(items).Params(jen.Id("count").Int()).Block(
		eachItem(jen.Var().Id("carried").Bool(), func(b *jen.Group, h descriptor.Holder) {
			b.Id("carried").Op("=").Add(g.anySet(jen.Id("from"), h.Has))
		}, jen.If(jen.Id("carried")).Block(jen.Id("count").Op("++"))),
		jen.Return(jen.Id("count")),
	)
	g.f.Line()
	g.listWriter(carrier.Elem, []jen.Code{items, jen.Id("count").Int()}, jen.Id("count"), eachItem(
		jen.Id("element").Op(":=").Id(g.typeName(element)).Values(jen.Id("Index").Op(":").Uint32().Call(jen.Id("i"))),
		func(b *jen.Group, h descriptor.Holder) {
			for _, f := range h.Has {
				g.copyLater(b, jen.Id("element"), element.Find(f.Name), jen.Id("from"), f)
			}
		},
		jen.If(g.anySet(jen.Id("element"), carrier.Carried())).Block(
			jen.Id("w").Dot("ListItem").Call(jen.Id("shape")),
			jen.Id("element").Dot("write").Call(limitsArg(element, jen.Id("w"))...),
		),
	))
}

// merge writes the method that moves the next element of a carrier into an item.
func (g printer) merge(carrier *descriptor.Field) {
	element, item, name := carrier.Elem.Record, carrier.Extends.Elem.Record, "merge"+g.exported(carrier.Needs)
	g.f.Add(doc(name + " reads an element of a checked carrier into v, and reports whether v has all the fields that it sets."))
	g.f.Func().Params(self("v", g.typeName(item)+"View")).Id(name).Params(jen.Id("r").Op("*").Qual(codecPath, "Reader")).Bool().BlockFunc(func(b *jen.Group) {
		g.readElement(b, carrier.Elem, jen.Id("r"), jen.Op("&").Id("defaultLimits"), nil, nil)
		lacksNone := func(others []*descriptor.Field) jen.Code {
			if len(others) == 0 {
				return jen.True()
			}
			return jen.Op("!").Parens(g.anySet(jen.Id("item"), others))
		}
		g.eachHolder(b, carrier, jen.Id("v"), func(b *jen.Group, h descriptor.Holder) {
			for _, f := range h.Has {
				g.copyLater(b, g.at(h, jen.Id("v")), f, jen.Id("item"), element.Find(f.Name))
			}
			b.Return(lacksNone(h.Lacks))
		})
		if item.Part == descriptor.UnionPart {
			b.Return(lacksNone(carrier.Carried()))
		}
	})
	g.f.Line()
}

// toClient reports whether the broker sends a record.
func toClient(r *descriptor.Record) bool {
	return r.Part == descriptor.ReplyPart || r.Message != nil && r.Message.Direction != "to_broker"
}

// additions returns the fields of a reply or message that the broker leaves out automatically unless the session has
// asked for their capability: carriers, and the later additions to a field set.
func additions(r *descriptor.Record) []*descriptor.Field {
	return slices.DeleteFunc(slices.Clone(r.Fields), func(f *descriptor.Field) bool {
		return !toClient(r) || f.Needs == "" || f.Extends == nil && f.Set == ""
	})
}

// restrict writes the function that removes additions from an encoded value.
func (g printer) restrict() {
	records := slices.DeleteFunc(slices.Collect(g.All()), func(r *descriptor.Record) bool {
		return len(additions(r)) == 0
	})
	g.f.Add(doc("RestrictTo returns a value that the broker sends without the later fields whose capability the session has not " +
		"asked for. A value without such a field, a refusal for example, is returned as it is, without allocating."))
	g.f.Func().Id("RestrictTo").Params(jen.Id("wanted").Id("Capabilities"), jen.Id("t").Id("MessageType"), jen.Id("value").Index().Byte(),
		jen.Id("limits").Op("*").Qual(boundsPath, "Limits")).Index().Byte().BlockFunc(func(b *jen.Group) {
		for _, r := range records {
			b.If(jen.Id("t").Op("==").Id(g.typeNumber(r)).Op("&&").Add(g.lacks(additions(r)...))).Block(
				jen.Return(jen.Id("restrict" + g.typeName(r)).Call(limitsArg(r, jen.Id("wanted"), jen.Id("value"))...)))
		}
		b.Return(jen.Id("value"))
	})
	for _, r := range records {
		g.f.Line()
		g.restrictRecord(r)
	}
}

// lacks is the condition that the set wanted lacks a capability that one of the fields needs.
func (g printer) lacks(fields ...*descriptor.Field) jen.Code {
	var needs []string
	for _, f := range fields {
		needs = append(needs, f.Needs)
	}
	return jen.Op("!").Id("wanted").Dot("Has").Call(g.capabilitySet(needs))
}

// restrictRecord writes RestrictTo for one record. Only a value with an addition is copied.
func (g printer) restrictRecord(r *descriptor.Record) {
	plain := jen.Null()
	for i, f := range additions(r) {
		if i > 0 {
			plain.Op("&&")
		}
		plain.Op("!").Add(g.hasAddition(f))
	}
	within := map[bool]string{true: "Within"}[r.Adjustable]
	params := limitsParam(r, jen.Id("wanted").Id("Capabilities"), jen.Id("value").Index().Byte())
	g.f.Func().Id("restrict" + g.typeName(r)).Params(params...).Index().Byte().BlockFunc(func(b *jen.Group) {
		b.Var().Id("v").Id(g.typeName(r) + "View")
		b.If(jen.Id("v").Dot("DecodeValue" + within).Call(limitsArg(r,
			jen.Id("value"))...).Op("!=").Nil().Op("||").Add(plain)).
			Block(jen.Return(jen.Id("value")))
		b.Id("m").Op(":=").Id("v").Dot("Owned").Call()
		for _, f := range additions(r) {
			b.If(g.lacks(f)).Block(g.unset(f))
		}
		b.List(jen.Id("restricted"), jen.Id("_")).Op(":=").Id("m").Dot("AppendValue" + within).Call(limitsArg(r,
			jen.Nil())...).
			Comment("it was just decoded")
		b.Return(jen.Id("restricted"))
	})
}

// hasAddition is the condition that the view v has an addition.
func (g printer) hasAddition(f *descriptor.Field) jen.Code {
	if f.Extends == nil {
		return jen.Id("v").Dot("Has" + g.fieldName(f))
	}
	return jen.Id("v").Dot(g.fieldName(f.Extends)).Dot(g.carrierMember(f)).Dot("Present").Call()
}

// unset is the statement that makes an addition of m absent.
func (g printer) unset(f *descriptor.Field) jen.Code {
	if f.Extends == nil {
		return jen.Id("m").Dot("Has" + g.fieldName(f)).Op("=").False()
	}
	list := jen.Id("m").Dot(g.fieldName(f.Extends))
	return jen.For(jen.Id("i").Op(":=").Range().Add(list)).BlockFunc(func(b *jen.Group) {
		for _, h := range f.Extended() {
			for _, later := range h.Has {
				b.Add(g.at(h, list.Clone().Index(jen.Id("i")))).Dot("Has" + g.fieldName(later)).Op("=").False()
			}
		}
	})
}

// capabilitySet is the constant expression of some capabilities, which may repeat.
func (g printer) capabilitySet(names []string) *jen.Statement {
	names = set(slices.Clone(names))
	if len(names) == 0 {
		return jen.Lit(0)
	}
	out := jen.Null()
	for i, name := range names {
		if i > 0 {
			out.Op("|")
		}
		out.Add(wireType("Cap" + g.exported(name)))
	}
	return out
}
