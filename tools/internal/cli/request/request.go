// Package request converts between JSON and the request and reply of any plain operation. It reads the generated
// layouts, so a new operation needs no code here.
package request

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/input"
)

// Call is one call of an operation.
type Call struct {
	sdk.PlainOperation
	request, reply *codec.Layout
}

// All returns a new call of each plain operation.
func All() []Call {
	var calls []Call
	for _, op := range sdk.PlainOperations() {
		calls = append(calls, Call{op, layoutOf(op.Request), layoutOf(op.Reply)})
	}
	return calls
}

func layoutOf(value any) *codec.Layout {
	name := reflect.TypeOf(value).Elem().Name()
	return wire.Messages[slices.IndexFunc(wire.Messages, func(m wire.MessageLayout) bool { return m.Name == name })].Layout
}

// Find returns a new call of an operation, by its name in the specification or in the SDKs.
func Find(name string) (Call, error) {
	calls := All()
	var names []string
	for _, c := range calls {
		if c.SpecName() == name {
			return c, nil
		}
		names = append(names, c.SpecName())
	}
	if i := slices.IndexFunc(calls, func(c Call) bool { return c.Name == name }); i >= 0 {
		return calls[i], nil
	}
	if slices.ContainsFunc(wire.Messages, func(m wire.MessageLayout) bool { return m.Layout.Name == name }) {
		return Call{}, fmt.Errorf("%s is not one request with one reply, so it needs a command of its own or an SDK", name)
	}
	return Call{}, fmt.Errorf("there is no operation %.64q%s", name, input.Suggestion(name, names))
}

// SpecName is the name of the operation in the specification, such as queue.enqueue.
func (c Call) SpecName() string { return c.request.Name }

// Doc says what the operation does.
func (c Call) Doc() string { return c.request.Doc }

// Route returns the first route or selector of the request, which the client checks and errors name.
func (c Call) Route() string {
	for _, f := range c.request.Fields {
		if f.Type == codec.TypeRoute || f.Type == codec.TypeSelector {
			value, _ := member(reflect.ValueOf(c.Request).Elem(), &f)
			return value.String()
		}
	}
	return ""
}

// Wait returns how long the request lets the broker hold it.
func (c Call) Wait() time.Duration {
	for _, f := range c.request.Fields {
		if unit := map[string]int{"s": 1000, "ms": 1}[f.Unit]; f.Name == "wait" && unit > 0 {
			value, _ := member(reflect.ValueOf(c.Request).Elem(), &f)
			return sdk.Time(min(value.Uint(), waitUnitsMax), unit)
		}
	}
	return 0
}

// waitUnitsMax keeps a time limit from overflowing. The broker lowers every wait to far less.
const waitUnitsMax = 1 << 31

// member returns the member of a generated struct that holds a field, and its presence flag if it has one. Go's
// names differ from the specification's only by case and underscores.
func member(owner reflect.Value, f *codec.LayoutField) (value, present reflect.Value) {
	want, name := strings.ReplaceAll(f.Name, "_", ""), ""
	for _, candidate := range reflect.VisibleFields(owner.Type()) {
		// A field has_x beside the flag of x is the one with a trailing underscore.
		if strings.EqualFold(strings.ReplaceAll(candidate.Name, "_", ""), want) && len(candidate.Name) > len(name) {
			name = candidate.Name
		}
	}
	if f.Presence != codec.Always {
		present = owner.FieldByName("Has" + name)
	}
	return owner.FieldByName(name), present
}

// visible returns the fields of a layout that JSON shows, with the later fields of its lists' items in place.
func visible(layout *codec.Layout) []codec.LayoutField {
	fields := slices.Clone(layout.Fields)
	for _, f := range layout.Fields {
		if f.Carrier {
			list := &fields[f.Extends]
			list.Elem = withLater(*list.Elem, f.Elem.Part.Fields[1:])
		}
	}
	return slices.DeleteFunc(fields, func(f codec.LayoutField) bool { return f.Fixed || f.Carrier })
}

// withLater returns a list's item with the fields that one carrier holds for it.
func withLater(item codec.LayoutField, later []codec.LayoutField) *codec.LayoutField {
	extend := func(layout codec.Layout, fields []codec.LayoutField) *codec.Layout {
		layout.Fields = slices.Concat(layout.Fields, fields)
		return &layout
	}
	if item.Part != nil {
		item.Part = extend(*item.Part, later)
	}
	item.Forms = slices.Clone(item.Forms)
	for i, form := range item.Forms {
		foreign := func(f codec.LayoutField) bool { return !slices.Contains(form.Later, f.Name) }
		item.Forms[i].Layout = extend(*form.Layout, slices.DeleteFunc(slices.Clone(later), foreign))
	}
	return &item
}

// variantName is the last part of a name such as commit.part.put.
func variantName(form codec.Form) string {
	return form.Layout.Name[strings.LastIndexByte(form.Layout.Name, '.')+1:]
}

// base64Suffix marks the key of bytes that are not given as text.
const base64Suffix = "_base64"

// holdsBytes reports whether a field is bytes or a list of them.
func holdsBytes(f *codec.LayoutField) bool {
	return f.Type == codec.TypeBytes || f.Type == codec.TypeList && f.Elem.Type == codec.TypeBytes
}
