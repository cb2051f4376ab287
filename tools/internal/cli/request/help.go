package request

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/generated/go/codec"
)

// Field describes a field of a request or reply.
type Field struct {
	Name     string  `json:"name"`
	Type     string  `json:"type"`
	Optional bool    `json:"optional,omitempty"`
	Doc      string  `json:"doc"`
	Fields   []Field `json:"fields,omitempty"` // of an object or an array of objects; the variants of a union
}

// Help is what the specification says of an operation.
type Help struct {
	Operation string  `json:"operation"`
	Doc       string  `json:"doc"`
	Request   []Field `json:"request"`
	Reply     []Field `json:"reply"`
	Errors    string  `json:"errors"`
}

// Help describes the operation.
func (c Call) Help() Help {
	return Help{c.SpecName(), c.Doc(), describeAll(c.request), describeAll(c.reply), c.Refusals}
}

// Lines returns the help for people.
func (h Help) Lines() []string {
	lines := []string{h.Operation + ": " + h.Doc}
	for _, part := range []struct {
		title  string
		fields []Field
	}{{"Request", h.Request}, {"Reply", h.Reply}} {
		if len(part.fields) == 0 {
			lines = append(lines, "", part.title+": {}")
			continue
		}
		lines = appendFields(append(lines, "", part.title+":"), part.fields, "  ")
	}
	return append(lines, "", h.Errors)
}

func appendFields(lines []string, fields []Field, indent string) []string {
	for _, f := range fields {
		kind := f.Type
		if f.Optional {
			kind += ", optional"
		}
		lines = append(lines, fmt.Sprintf("%s%s (%s): %s", indent, f.Name, kind, f.Doc))
		lines = appendFields(lines, f.Fields, indent+"  ")
	}
	return lines
}

func describeAll(layout *codec.Layout) []Field {
	fields := []Field{}
	for _, f := range visible(layout) {
		kind, inner := describe(&f)
		fields = append(fields, Field{f.Name, kind, f.Presence != codec.Always, f.Doc, inner})
	}
	return fields
}

func describe(f *codec.LayoutField) (kind string, inner []Field) {
	switch f.Type {
	case codec.TypeList:
		kind, inner = describe(f.Elem)
		return "array of " + kind, inner
	case codec.TypePart:
		return "object", describeAll(f.Part)
	case codec.TypeChoice:
		for _, form := range f.Forms {
			inner = append(inner, Field{Name: variantName(form), Type: "object", Doc: form.Layout.Doc, Fields: describeAll(form.Layout)})
		}
		return "object with one of these keys", inner
	case codec.TypeBool:
		return "bool", nil
	case codec.TypeString:
		return "string", nil
	}
	if f.Closed {
		return "one of " + valueNames(f), nil
	}
	return numberKind(f), nil
}

func numberKind(f *codec.LayoutField) string {
	kind := f.Type.String()
	if f.Signed {
		kind = "i" + kind[1:]
	}
	if f.Unit != "" {
		kind += " in " + f.Unit
	}
	return kind
}

func valueNames(f *codec.LayoutField) string {
	var names []string
	for _, n := range f.Names {
		names = append(names, n.Name)
	}
	return strings.Join(names, ", ")
}
