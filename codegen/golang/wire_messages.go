package golang

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

// wireMessages makes one file of types and codecs for each domain.
func wireMessages(p *descriptor.Protocol) ([]output.File, error) {
	var files []printer
	for _, d := range p.Domains {
		g := newPrinter(p, wirePath, domainFile(d))
		g.enums(d)
		g.reasonTables(d)
		for _, r := range slices.Concat(d.Records, d.StoredFields) {
			g.record(r)
		}
		for _, r := range d.Records {
			g.lists(r)
		}
		g.storedDecoder(d)
		files = append(files, g)
	}
	restrict := newPrinter(p, wirePath, "restrict_to.go")
	restrict.restrict()
	files = append(files, restrict)
	lists := newPrinter(p, wirePath, "lists.go")
	if lists.plainLists() {
		files = append(files, lists)
	}
	return renderAll(files...)
}

// record writes one record top-down: type, limits, encode, decode, view.
func (g printer) record(r *descriptor.Record) {
	if r.Part == descriptor.UnionPart {
		g.unionTag(r)
	}
	g.typeOf(r)
	g.sizesOf(r)
	g.appendValue(r)
	g.decodeValue(r)
	g.write(r)
	g.view(r)
	g.viewDecode(r)
	g.owned(r)
	g.read(r)
	g.extras(r)
}

// intro describes which record it is.
func (g printer) intro(r *descriptor.Record) string {
	switch r.Part {
	case descriptor.RequestPart:
		return fmt.Sprintf("%s asks for %s (message %d). %s", g.typeName(r), r.Domain.Name+"."+r.Name, r.Operation.Number, descriptor.Sentence(r.Doc))
	case descriptor.ReplyPart:
		return fmt.Sprintf("%s is the success of %s (message %d).", g.typeName(r), r.Domain.Name+"."+r.Name, r.Operation.Number)
	case descriptor.MessagePart:
		return fmt.Sprintf("%s is the value of %s (message %d). %s", g.typeName(r), r.Domain.Name+"."+r.Name, r.Message.Number, descriptor.Sentence(r.Doc))
	}
	return fmt.Sprintf("%s is a part of other values. %s", g.typeName(r), descriptor.Sentence(r.Doc))
}

// rules is the paragraph that names the clauses of the record.
func rules(r *descriptor.Record) string {
	if len(r.Clauses) == 0 {
		return ""
	}
	return "Rules: " + strings.Join(r.Clauses, ", ") + "."
}

// typeOf writes the Go type that owns its memory.
func (g printer) typeOf(r *descriptor.Record) {
	g.f.Add(doc(g.intro(r), direction(r), rules(r)))
	g.f.Type().Id(g.typeName(r)).StructFunc(func(s *jen.Group) { g.structFields(s, r, false) })
	g.f.Line()
}

// direction reports who sends a control or push message.
func direction(r *descriptor.Record) string {
	if r.Message == nil {
		return ""
	}
	by := map[string]string{"to_broker": "Sent by clients", "to_client": "Sent by the broker", "both": "Sent by both sides"}[r.Message.Direction]
	if r.Message.AnsweredBy != "" {
		by += "; answered by " + r.Message.AnsweredBy
	}
	if r.Open {
		by += "; bytes after the last field are ignored"
	}
	return by + "."
}

// structFields writes the fields of a record or of its view.
func (g printer) structFields(s *jen.Group, r *descriptor.Record, view bool) {
	if r.Part == descriptor.UnionPart {
		s.Add(doc("Kind defines which of the forms below is on the wire."))
		s.Id("Kind").Id(g.typeName(r) + "Kind")
		for _, form := range r.Forms {
			s.Id(g.formName(form)).Id(g.typeName(form.Record) + viewSuffix(view))
		}
		return
	}
	for _, f := range r.Values() {
		if !view {
			s.Add(doc(g.fieldDoc(f)))
		}
		s.Id(g.fieldName(f)).Add(g.goType(f, view))
		if hasFlag(f) {
			s.Id("Has" + g.fieldName(f)).Bool()
		}
	}
}

func viewSuffix(view bool) string {
	if view {
		return "View"
	}
	return ""
}

// hasFlag reports whether a bool beside the field marks it as present.
func hasFlag(f *descriptor.Field) bool {
	switch f.Presence.Kind {
	case model.Flagged, model.TailFlagged:
		return true
	case model.Tail:
		return f.Kind == descriptor.Structure || f.Kind == descriptor.Choice || f.Kind == descriptor.UUID
	}
	return false
}

// fieldDoc is the comment of a field: what it is, its unit, its bounds and when it is there.
func (g printer) fieldDoc(f *descriptor.Field) string {
	facts := append(f.Facts(), g.presence(f)...)
	text := descriptor.Sentence(f.Doc)
	if len(facts) > 0 {
		text = strings.TrimSuffix(text, ".") + "; " + strings.Join(facts, ", ") + "."
	}
	return text
}

// presence describes when the field is on the wire.
func (g printer) presence(f *descriptor.Field) []string {
	switch {
	case slices.Contains(f.Owner.Later, f):
		return []string{"on the wire only with Has" + g.fieldName(f) + " and only in the carrier of a list"}
	case hasFlag(f):
		return []string{"on the wire only with Has" + g.fieldName(f)}
	case f.Presence.Kind == model.Tail:
		return []string{"left out when it is " + g.defaultWords(f)}
	case f.Presence.Kind == model.PresentWhen && f.Bit != nil:
		return []string{"on the wire only with " + g.capabilityName(f.Bit) + " in " + g.fieldName(f.When)}
	case f.Presence.Kind == model.PresentWhen:
		return []string{"on the wire only with " + g.fieldName(f.When)}
	}
	return nil
}

func (g printer) defaultWords(f *descriptor.Field) string {
	switch {
	case f.Default != nil:
		return f.Default.String()
	case f.Kind == descriptor.Number, f.Kind == descriptor.Enumeration:
		return "0"
	case f.Kind == descriptor.Boolean:
		return "false"
	}
	return "empty"
}

// goType is the Go type of a field.
func (g printer) goType(f *descriptor.Field, view bool) *jen.Statement {
	switch f.Kind {
	case descriptor.Number:
		return g.numberType(f)
	case descriptor.Real:
		return jen.Float64()
	case descriptor.Boolean:
		return jen.Bool()
	case descriptor.UUID:
		return jen.Index(jen.Lit(16)).Byte()
	case descriptor.Enumeration:
		return jen.Id(g.enumName(f.Enum))
	case descriptor.Blob:
		return jen.Index().Byte()
	case descriptor.Text, descriptor.Route:
		if view {
			return jen.Index().Byte()
		}
		return jen.String()
	case descriptor.List:
		if view {
			return jen.Id(g.listName(f.Elem))
		}
		return jen.Index().Add(g.goType(f.Elem, false))
	}
	return jen.Id(g.typeName(f.Record) + viewSuffix(view))
}

// numberType is the type of a number; formats that have a Go type of their own get it.
func (g printer) numberType(f *descriptor.Field) *jen.Statement {
	switch f.Format {
	case "capabilities":
		return jen.Id("Capabilities")
	case "error_code":
		return jen.Id("Code")
	}
	return jen.Id(integerType(f))
}

// plainNumber reports whether the Go type of a field is the integer type itself.
func plainNumber(f *descriptor.Field) bool {
	return f.Kind == descriptor.Number && f.Format != "capabilities" && f.Format != "error_code"
}

// sizesOf writes how many bytes a value takes.
func (g printer) sizesOf(r *descriptor.Record) {
	g.f.Add(doc("Sizes of " + article(g.typeName(r)) + " " + g.typeName(r) + " on the wire, in bytes. The largest is derived from the bounds."))
	g.f.Const().Defs(
		jen.Id(g.typeName(r)+"MinSize").Op("=").Lit(r.Smallest),
		jen.Id(g.typeName(r)+"MaxSize").Op("=").Lit(r.Largest),
	)
	g.f.Line()
}

// codeOf is the code that answers a malformed value, as a Go number.
func (g printer) codeOf(r *descriptor.Record) jen.Code {
	if r.Malformed == nil {
		return jen.Lit(0)
	}
	return jen.Id("uint32").Call(jen.Id(g.codeName(r.Malformed.Name)))
}

// self is the receiver of a method.
func self(name, typ string) jen.Code { return jen.Id(name).Op("*").Id(typ) }

// limitsParam and limitsArg pass the bounds in force to records that depend on them.
func limitsParam(r *descriptor.Record, first ...jen.Code) []jen.Code {
	if r.Adjustable {
		first = append(first, jen.Id("limits").Op("*").Qual(boundsPath, "Limits"))
	}
	return first
}

func limitsArg(r *descriptor.Record, first ...jen.Code) []jen.Code {
	if r.Adjustable {
		first = append(first, jen.Id("limits"))
	}
	return first
}

// appendValue writes AppendValue, and AppendValueWithin where operators may change a bound.
func (g printer) appendValue(r *descriptor.Record) {
	name, comment := "AppendValue", "AppendValue appends the value to dst. An error is a *codec.Error and leaves dst as it was."
	if r.Adjustable {
		g.f.Add(doc(comment + " Bounds have their defaults."))
		g.f.Func().Params(self("m", g.typeName(r))).Id(name).Params(jen.Id("dst").Index().Byte()).Params(jen.Index().Byte(), jen.Error()).Block(
			jen.Return(jen.Id("m").Dot("AppendValueWithin").Call(jen.Id("dst"), jen.Op("&").Id("defaultLimits"))))
		g.f.Line()
		name, comment = "AppendValueWithin", "AppendValueWithin is AppendValue with the bounds that an operator chose."
	}
	g.f.Add(doc(comment))
	g.f.Func().Params(self("m", g.typeName(r))).Id(name).Params(limitsParam(r, jen.Id("dst").Index().Byte())...).
		Params(jen.Index().Byte(), jen.Error()).Block(
		jen.Id("w").Op(":=").Qual(codecPath, "NewWriter").Call(jen.Id("dst"), g.codeOf(r)),
		jen.Id("m").Dot("write").Call(limitsArg(r, jen.Op("&").Id("w"))...),
		jen.Return(jen.Id("w").Dot("Finish").Call(jen.Op("&").Id(g.messageVar(r)))),
	)
	g.f.Line()
}

// decodeValue writes the decoder that copies.
func (g printer) decodeValue(r *descriptor.Record) {
	name, comment := "DecodeValue", "DecodeValue reads a whole value and copies what it keeps. An error is a *codec.Error and leaves m as it was."
	if r.Adjustable {
		g.f.Add(doc(comment + " Bounds have their defaults."))
		g.f.Func().Params(self("m", g.typeName(r))).Id(name).Params(jen.Id("value").Index().Byte()).Error().Block(
			jen.Return(jen.Id("m").Dot("DecodeValueWithin").Call(jen.Id("value"), jen.Op("&").Id("defaultLimits"))))
		g.f.Line()
		name, comment = "DecodeValueWithin", "DecodeValueWithin is DecodeValue with the bounds that an operator chose."
	}
	g.f.Add(doc(comment))
	g.f.Func().Params(self("m", g.typeName(r))).Id(name).Params(limitsParam(r, jen.Id("value").Index().Byte())...).Error().Block(
		jen.Var().Id("v").Id(g.typeName(r)+"View"),
		jen.If(jen.Err().Op(":=").Id("v").Dot(name).Call(limitsArg(r, jen.Id("value"))...), jen.Err().Op("!=").Nil()).Block(jen.Return(jen.Err())),
		jen.Op("*").Id("m").Op("=").Id("v").Dot("Owned").Call(),
		jen.Return(jen.Nil()),
	)
	g.f.Line()
}

// view writes the type whose fields alias a received value.
func (g printer) view(r *descriptor.Record) {
	g.f.Add(doc(g.typeName(r) + "View is " + article(g.typeName(r)) + " " + g.typeName(r) + " whose text, bytes and lists alias the value that it was read from."))
	g.f.Type().Id(g.typeName(r) + "View").StructFunc(func(s *jen.Group) { g.structFields(s, r, true) })
	g.f.Line()
}

// viewDecode writes the only parser of a record.
func (g printer) viewDecode(r *descriptor.Record) {
	name := "DecodeValue"
	comment := "DecodeValue reads a whole value without allocating. An error is a *codec.Error; unless it is malformed, v is complete."
	if r.Adjustable {
		g.f.Add(doc(comment + " Bounds have their defaults."))
		g.f.Func().Params(self("v", g.typeName(r)+"View")).Id(name).Params(jen.Id("value").Index().Byte()).Error().Block(
			jen.Return(jen.Id("v").Dot("DecodeValueWithin").Call(jen.Id("value"), jen.Op("&").Id("defaultLimits"))))
		g.f.Line()
		name, comment = "DecodeValueWithin", "DecodeValueWithin is DecodeValue with the bounds that an operator chose."
	}
	finish := jen.Id("r").Dot("Finish").Call(jen.Op("&").Id(g.messageVar(r)))
	if r.Open {
		finish = jen.Id("r").Dot("FinishOpen").Call()
	}
	g.f.Add(doc(comment))
	g.f.Func().Params(self("v", g.typeName(r)+"View")).Id(name).Params(limitsParam(r, jen.Id("value").Index().Byte())...).Error().Block(
		jen.Op("*").Id("v").Op("=").Id(g.typeName(r)+"View").Values(),
		jen.Id("r").Op(":=").Qual(codecPath, "NewReader").Call(jen.Id("value"), g.codeOf(r)),
		jen.Id("v").Dot("read").Call(limitsArg(r, jen.Op("&").Id("r"))...),
		jen.Return(finish),
	)
	g.f.Line()
}

// owned writes the copy of a view.
func (g printer) owned(r *descriptor.Record) {
	typ := g.typeName(r)
	g.f.Add(doc("Owned copies the view out of the value that it aliases (D-8)."))
	g.f.Func().Params(self("v", typ+"View")).Id("Owned").Params().Id(typ).Block(
		jen.Return(jen.Id(typ).Values(g.ownedFields(r)...)),
	)
	g.f.Line()
}

func (g printer) ownedFields(r *descriptor.Record) []jen.Code {
	p := &pairs{}
	if r.Part == descriptor.UnionPart {
		p.add("Kind", jen.Id("v").Dot("Kind"))
	}
	for _, form := range r.Forms {
		p.add(g.formName(form), jen.Id("v").Dot(g.formName(form)).Dot("Owned").Call())
	}
	for _, f := range r.Values() {
		p.add(g.fieldName(f), g.ownedField(f))
		if hasFlag(f) {
			p.add("Has"+g.fieldName(f), jen.Id("v").Dot("Has"+g.fieldName(f)))
		}
	}
	return p.block()
}

func (g printer) ownedField(f *descriptor.Field) jen.Code {
	from := jen.Id("v").Dot(g.fieldName(f))
	switch f.Kind {
	case descriptor.Text, descriptor.Route:
		return jen.String().Call(from)
	case descriptor.Blob:
		return jen.Append(jen.Index().Byte().Call(jen.Nil()), from.Op("..."))
	case descriptor.Structure, descriptor.Choice, descriptor.List:
		return from.Dot("Owned").Call()
	}
	return from
}
