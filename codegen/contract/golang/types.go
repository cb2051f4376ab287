package golang

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/contract"
)

func addType(f *jen.File, t *contract.Type) {
	switch t.Kind {
	case contract.Enum:
		addEnum(f, t)
	case contract.Union:
		addUnion(f, t)
	default:
		addObject(f, t)
	}
	name, self := typeName(t), receiver(t)
	addDoc(f, "MarshalJSON implements json.Marshaler.")
	f.Func().Params(jen.Id(self).Id(name)).Id("MarshalJSON").Params().Params(jen.Index().Byte(), jen.Error()).
		Add(inline(jen.Return(jen.Id("marshal").Call(jen.Id(self)))))
	addDoc(f, "UnmarshalJSON implements json.Unmarshaler.")
	f.Func().Params(jen.Id(self).Op("*").Id(name)).Id("UnmarshalJSON").Params(jen.Id("data").Index().Byte()).Error().
		Add(inline(jen.Return(jen.Id("unmarshal").Call(jen.Id("data"), jen.Id(self)))))
}

func receiver(t *contract.Type) string { return strings.ToLower(t.Name[:1]) }

// inline is a function body on one line.
func inline(statement jen.Code) jen.Code { return jen.Op("{").Add(statement).Op("}") }

func addObject(f *jen.File, t *contract.Type) {
	name, predicate := typeName(t), "is an object of the contract."
	if t.Union != nil {
		predicate = fmt.Sprintf("is the variant %q of [%s].", t.TagValue, typeName(t.Union))
	}
	addDoc(f, typeComment(name, predicate, t.Description))
	f.Type().Id(name).StructFunc(func(g *jen.Group) {
		for _, field := range t.Fields {
			if text := comment(field.Description); text != "" {
				g.Comment(text)
			}
			g.Add(structField(field))
		}
		addUnknownField(g, "is empty, or a JSON object of members that the contract lacks. They are written again.")
	})
	if len(t.Retired) > 0 {
		names := jen.Index().String().ValuesFunc(func(g *jen.Group) {
			for _, retired := range t.Retired {
				g.Lit(retired.Text)
			}
		})
		f.Line().Func().Params(jen.Id(name)).Id("retired").Params().Index().String().Block(jen.Return(names))
	}
	if t.Union == nil {
		return
	}
	f.Line().Add(marker(name, t.Union))
	f.Line().Func().Params(jen.Id(name)).Id("tag").Params().Params(jen.List(jen.Id("name"), jen.Id("value")).String()).
		Add(inline(jen.Return(jen.Lit(t.Tag), jen.Lit(t.TagValue))))
}

func addUnknownField(g *jen.Group, predicate string) {
	g.Comment(comment(unknownField + " " + predicate))
	g.Id(unknownField).String().Tag(map[string]string{"json": "-"})
}

// fitsJSONTag matches the names that every reader of json tags takes for names. Any other is in a tag
// that only the generated codec reads.
var fitsJSONTag = regexp.MustCompile(`^[\w.@$+-]+$`)

// structField declares a field. An optional one is nil when it is absent.
func structField(f *contract.Field) jen.Code {
	field, tags := jen.Id(fieldName(f)), map[string]string{"json": f.Name}
	if !fitsJSONTag.MatchString(f.Name) || f.Name == "-" {
		tags = map[string]string{"fitz": f.Name}
	}
	if !f.Required {
		tags["json"] += ",omitzero"
		if f.Type.Elem == nil && f.Type.Kind != contract.Bytes && f.Type.Kind != contract.JSON {
			field.Op("*")
		}
	}
	return field.Add(goType(f.Type)).Tag(tags)
}

func goType(t *contract.Type) jen.Code {
	switch t.Kind {
	case contract.String:
		return jen.String()
	case contract.Bool:
		return jen.Bool()
	case contract.Number:
		return jen.Float64()
	case contract.Int32:
		return jen.Int32()
	case contract.Int64:
		return jen.Int64()
	case contract.Time:
		return jen.Id("time").Dot("Time")
	case contract.Bytes:
		return jen.Index().Byte()
	case contract.JSON:
		return jen.Id("json").Dot("RawMessage")
	case contract.List:
		return jen.Index().Add(goType(t.Elem))
	case contract.Map:
		return jen.Map(jen.String()).Add(goType(t.Elem))
	}
	return jen.Id(typeName(t))
}

func addEnum(f *jen.File, t *contract.Type) {
	name, self := typeName(t), receiver(t)
	addDoc(f, typeComment(name, "is one of the constants below.", t.Description))
	f.Type().Id(name).String()
	addDoc(f, comment("The values of "+name+"."))
	var constants []jen.Code
	f.Const().DefsFunc(func(g *jen.Group) {
		width := 0
		for _, v := range t.Values {
			constant := constantName(t, v)
			g.Id(constant).Id(name).Op("=").Lit(v.Text)
			listed := jen.Null()
			width += len(constant) + len(", ")
			if width > commentWidth && len(constants) > 0 {
				listed, width = jen.Line(), len(constant)
			}
			constants = append(constants, listed.Id(constant))
		}
	})
	addDoc(f, "Valid reports whether the contract lists the value.")
	f.Func().Params(jen.Id(self).Id(name)).Id("Valid").Params().Bool().Block(
		jen.Switch(jen.Id(self)).Block(jen.Case(constants...).Block(jen.Return(jen.True()))),
		jen.Return(jen.False()),
	)
}

// markerName is the method that makes a type a variant of a union.
func markerName(union *contract.Type) string { return "is" + exported(union.Name) }

func marker(variant string, union *contract.Type) jen.Code {
	return jen.Func().Params(jen.Id(variant)).Id(markerName(union)).Params().Block()
}

func addUnion(f *jen.File, t *contract.Type) {
	name, variant, unknown := typeName(t), variantName(t), unknownName(t)
	var links []string
	for _, v := range t.Variants {
		links = append(links, "["+typeName(v)+"]")
	}
	if t.Open {
		links = append(links, "["+unknown+"]")
	}
	addDoc(f, typeComment(name, "holds one of its variants.", t.Description))
	f.Type().Id(name).Struct(jen.Id("Value").Id(variant))
	addDoc(f, comment(variant+" is "+alternatives(links)+"."))
	f.Type().Id(variant).Interface(jen.Id(markerName(t)).Params())

	other := jen.Nil()
	if t.Open {
		other = jen.Id(unknown).Values()
		addDoc(f, comment(unknown+" is a variant that this version of the contract lacks. One that was read is written again as it was."))
		f.Type().Id(unknown).StructFunc(func(g *jen.Group) {
			g.Id("Tag").String()
			addUnknownField(g, "is the whole variant as a JSON object.")
		})
		f.Line().Add(marker(unknown, t))
	}
	f.Line().Func().Params(jen.Id(name)).Id("tagName").Params().String().Add(inline(jen.Return(jen.Lit(t.Tag))))
	f.Line().Func().Params(jen.Id(name)).Id("variant").Params(jen.Id("tag").String()).Any().Block(
		jen.Switch(jen.Id("tag")).BlockFunc(func(g *jen.Group) {
			for _, v := range t.Variants {
				g.Case(jen.Lit(v.TagValue)).Block(jen.Return(jen.Id(typeName(v)).Values()))
			}
		}),
		jen.Return(other),
	)
}

// alternatives joins names as "A, B or C".
func alternatives(names []string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " or " + names[last]
}
