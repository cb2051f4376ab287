package golang

import (
	"fmt"
	"slices"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

// extras writes what lets shared bytes be sent without encoding them again, and what a specification has beyond layout.
func (g printer) extras(r *descriptor.Record) {
	g.effective(r)
	g.lateHalves(r)
	g.pageParts(r)
	g.encodedRoute(r)
	g.pushHead(r)
	g.helloCapabilities(r)
	g.storedMethods(r)
}

// effective writes the number that counts for each field that is clamped instead of refused.
func (g printer) effective(r *descriptor.Record) {
	for _, f := range r.Fields {
		if !isClamped(f) {
			continue
		}
		for _, typ := range []string{g.typeName(r), g.typeName(r) + "View"} {
			g.effectiveOf(typ, f)
		}
	}
}

func isClamped(f *descriptor.Field) bool { return f.Above == "clamp" && f.Kind == descriptor.Number }

func (g printer) effectiveOf(typ string, f *descriptor.Field) {
	receiver, goType := "m", fmt.Sprintf("uint%d", f.Bits)
	comment := fmt.Sprintf("Effective%s is the %s that counts: more than %s is %s.", g.fieldName(f), g.fieldName(f), f.Max.String(), f.Max.String())
	var body []jen.Code
	if f.Default != nil {
		comment = fmt.Sprintf("Effective%s is the %s that counts: 0 is %s, more than %s is %s.", g.fieldName(f), g.fieldName(f), f.Default.String(),
			f.Max.String(), f.Max.String())
		body = append(body, jen.If(jen.Id(receiver).Dot(g.fieldName(f)).Op("==").Lit(0)).Block(jen.Return(g.limitValue(f.Default))))
	}
	body = append(body, jen.Return(jen.Id("min").Call(jen.Id(receiver).Dot(g.fieldName(f)), g.limitValue(f.Max))))
	g.f.Add(doc(comment))
	g.f.Func().Params(self(receiver, typ)).Id("Effective" + g.fieldName(f)).Params().Id(goType).Block(body...)
	g.f.Line()
}

// lateHalves writes the two halves of a record whose last fields are known only when it is sent.
func (g printer) lateHalves(r *descriptor.Record) {
	late := late(r)
	if len(late) == 0 {
		return
	}
	early := "Append" + g.typeName(r) + "Early"
	g.f.Add(doc(fmt.Sprintf("%s appends the fields of m that stay the same while it is shared: all before %s. Append%sLate appends the others; together they are the value. "+
		"An error is a *codec.Error and leaves dst as it was.", early, g.fieldName(late[0]), g.typeName(r))))
	g.f.Func().Id(early).Params(limitsParam(r, jen.Id("dst").Index().Byte(), jen.Id("m").Op("*").Id(g.typeName(r)))...).Params(jen.Index().Byte(), jen.Error()).Block(
		jen.Id("w").Op(":=").Qual(codecPath, "NewWriter").Call(jen.Id("dst"), g.codeOf(r)),
		jen.Id("m").Dot("writeEarly").Call(limitsArg(r, jen.Op("&").Id("w"))...),
		jen.Return(jen.Id("w").Dot("Finish").Call(jen.Op("&").Id(g.messageVar(r)))),
	)
	g.f.Line()
	g.f.Add(doc(fmt.Sprintf("Append%sLate appends the fields that %s leaves out.", g.typeName(r), early)))
	g.f.Func().Id("Append" + g.typeName(r) + "Late").ParamsFunc(func(p *jen.Group) {
		p.Id("dst").Index().Byte()
		for _, f := range late {
			p.Id(g.variable(f.Name)).Add(g.goType(f, false))
		}
	}).Index().Byte().BlockFunc(func(b *jen.Group) {
		for _, f := range late {
			b.Id("dst").Op("=").Qual(codecPath, "Append"+numberMethod(f)).Call(jen.Id("dst"), jen.Id(g.variable(f.Name)))
		}
		b.Return(jen.Id("dst"))
	})
	g.f.Line()
}

// pageParts writes the parts around the items of a page, for replies that are built of items encoded before.
func (g printer) pageParts(r *descriptor.Record) {
	if r.Part != descriptor.ReplyPart || r.Operation.Paged == nil {
		return
	}
	items, next := r.Find(r.Operation.Paged.Items), r.Find(r.Operation.Paged.Next)
	if items == nil || next == nil || items.Kind != descriptor.List || items.Form != "counted" || items.Count != 32 || next.Presence.Kind != model.Flagged {
		return
	}
	behind := slices.DeleteFunc(slices.Clone(r.Fields[1:]), func(f *descriptor.Field) bool { return f.Extends != nil })
	if r.Fields[0] != items || slices.ContainsFunc(behind, func(f *descriptor.Field) bool { return !isNumbers(f) || !hasFlag(f) }) {
		return
	}
	g.f.Add(doc(fmt.Sprintf("%sCountOffset is where the count of a page is in its value, so that it can be written last.", g.typeName(r))))
	g.f.Const().Id(g.typeName(r) + "CountOffset").Op("=").Lit(1)
	g.f.Line()
	g.f.Add(doc(fmt.Sprintf("Append%sHead appends what is in front of the items of a page: the status and their number. The items follow, then Append%sTail.", g.typeName(r), g.typeName(r))))
	g.f.Func().Id("Append"+g.typeName(r)+"Head").Params(jen.Id("dst").Index().Byte(), jen.Id("count").Uint32()).Index().Byte().Block(
		jen.Return(jen.Qual(codecPath, "AppendU32").Call(jen.Append(jen.Id("dst"), jen.Id("statusSuccess")), jen.Id("count"))))
	g.f.Line()
	g.f.Add(doc(fmt.Sprintf("Append%sTail appends what follows the items of a page, the cursor of the next one first. Each part is there only with its flag.", g.typeName(r))))
	g.f.Func().Id("Append" + g.typeName(r) + "Tail").ParamsFunc(func(p *jen.Group) {
		p.Id("dst").Index().Byte()
		for _, f := range behind {
			p.Id(g.variable(f.Name)).Add(g.goType(f, false))
			p.Id("has" + g.fieldName(f)).Bool()
		}
	}).Index().Byte().BlockFunc(func(b *jen.Group) {
		for _, f := range behind {
			if f.Presence.Kind != model.Tail {
				b.Id("dst").Op("=").Qual(codecPath, "AppendBool").Call(jen.Id("dst"), jen.Id("has"+g.fieldName(f)))
			}
			b.If(jen.Id("has" + g.fieldName(f))).BlockFunc(func(b *jen.Group) {
				for _, inner := range f.Record.Fields {
					b.Id("dst").Op("=").Qual(codecPath, "Append"+numberMethod(inner)).Call(jen.Id("dst"), jen.Id(g.variable(f.Name)).Dot(g.fieldName(inner)))
				}
			})
		}
		b.Return(jen.Id("dst"))
	})
	g.f.Line()
}

// isNumbers reports whether a field is a struct of plain numbers that are always present.
func isNumbers(f *descriptor.Field) bool {
	return f.Kind == descriptor.Structure && !slices.ContainsFunc(f.Record.Fields, func(inner *descriptor.Field) bool {
		return !plainNumber(inner) || inner.Optional() || inner.Const != nil
	})
}

// pushHead writes what is before the last field of a push, a union, for pushes whose forms were encoded before.
func (g printer) pushHead(r *descriptor.Record) {
	if r.Message == nil || r.Message.Class != "push" || len(r.Fields) == 0 {
		return
	}
	numbers, last := r.Fields[:len(r.Fields)-1], r.Fields[len(r.Fields)-1]
	if last.Kind != descriptor.Choice || slices.ContainsFunc(numbers, func(f *descriptor.Field) bool { return f.Presence.Kind != model.Always || !plainNumber(f) }) {
		return
	}
	name := "Append" + g.typeName(r) + "Head"
	g.f.Add(doc(fmt.Sprintf("%s appends the value up to the kind of its %s. The fields of that form follow.", name, g.fieldName(last))))
	g.f.Func().Id(name).ParamsFunc(func(p *jen.Group) {
		p.Id("dst").Index().Byte()
		for _, f := range numbers {
			p.Id(g.variable(f.Name)).Add(g.goType(f, false))
		}
		p.Id("kind").Id(g.typeName(last.Record) + "Kind")
	}).Index().Byte().BlockFunc(func(b *jen.Group) {
		for _, f := range numbers {
			b.Id("dst").Op("=").Qual(codecPath, "Append"+numberMethod(f)).Call(jen.Id("dst"), jen.Id(g.variable(f.Name)))
		}
		width := last.Record.Tag
		b.Return(jen.Qual(codecPath, fmt.Sprintf("AppendU%d", width)).Call(jen.Id("dst"), jen.Id(fmt.Sprintf("uint%d", width)).Call(jen.Id("kind"))))
	})
	g.f.Line()
}

// encodedRoute writes the form of a push that takes its route as it was encoded before.
func (g printer) encodedRoute(r *descriptor.Record) {
	if r.Message == nil || r.Message.Class != "push" || !isNotice(r) {
		return
	}
	name := "Append" + g.typeName(r) + "Encoded"
	g.f.Add(doc(name + " appends the value with a route that was encoded before: its length and its text. The bytes must come from this codec; they are not looked at."))
	g.f.Func().Id(name).ParamsFunc(func(p *jen.Group) {
		p.Id("dst").Index().Byte()
		for _, f := range r.Values() {
			if f.Kind == descriptor.Route {
				p.Id("encoded" + g.fieldName(f)).Index().Byte()
				continue
			}
			p.Id(g.variable(f.Name)).Add(g.goType(f, false))
		}
	}).Index().Byte().BlockFunc(func(b *jen.Group) {
		for _, f := range r.Fields {
			switch {
			case f.Kind == descriptor.Route:
				b.Id("dst").Op("=").Append(jen.Id("dst"), jen.Id("encoded"+g.fieldName(f)).Op("..."))
			case f.Const != nil:
				b.Id("dst").Op("=").Qual(codecPath, "Append"+numberMethod(f)).Call(jen.Id("dst"), g.constant(f))
			default:
				b.Id("dst").Op("=").Qual(codecPath, "Append"+numberMethod(f)).Call(jen.Id("dst"), jen.Id(g.variable(f.Name)))
			}
		}
		b.Return(jen.Id("dst"))
	})
	g.f.Line()
}

// isNotice reports whether a push is one route beside plain numbers.
func isNotice(r *descriptor.Record) bool {
	routes := 0
	for _, f := range r.Fields {
		switch {
		case f.Presence.Kind != model.Always, f.Kind != descriptor.Route && !plainNumber(f):
			return false
		case f.Kind == descriptor.Route:
			routes++
		}
	}
	return routes == 1
}
