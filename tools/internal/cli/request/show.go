package request

import (
	"encoding/base64"
	"fmt"
	"reflect"
	"slices"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/codec"
)

// Result returns the reply as a JSON object, in the forms that Parse reads. An absent field has no key.
func (c Call) Result() map[string]any { return showObject(c.reply, reflect.ValueOf(c.Reply).Elem()) }

func showObject(layout *codec.Layout, source reflect.Value) map[string]any {
	object := map[string]any{}
	for _, f := range visible(layout) {
		value, present := member(source, &f)
		if present.IsValid() && !present.Bool() || f.Presence == codec.PresentWhen && !announced(layout, &f, source) {
			continue
		}
		if holdsBytes(&f) && !isText(value) {
			object[f.Name+base64Suffix] = showValue(&f, value, true)
		} else {
			object[f.Name] = showValue(&f, value, false)
		}
	}
	return object
}

// announced reports whether the earlier field that decides about a field says that it is present.
func announced(layout *codec.Layout, f *codec.LayoutField, source reflect.Value) bool {
	decider, _ := member(source, &layout.Fields[f.When])
	if f.Bits != 0 {
		return decider.Uint()&f.Bits != 0
	}
	return !decider.IsZero()
}

// isText reports whether bytes, or all items of a list of bytes, are UTF-8.
func isText(value reflect.Value) bool {
	if items, ok := value.Interface().([][]byte); ok {
		return !slices.ContainsFunc(items, func(item []byte) bool { return !utf8.Valid(item) })
	}
	return utf8.Valid(value.Bytes())
}

func showValue(f *codec.LayoutField, source reflect.Value, encoded bool) any {
	switch {
	case f.Type == codec.TypePart:
		return showObject(f.Part, source)
	case f.Type == codec.TypeChoice:
		i := slices.IndexFunc(f.Forms, func(form codec.Form) bool { return form.Number == source.Field(0).Uint() })
		return map[string]any{variantName(f.Forms[i]): showObject(f.Forms[i].Layout, source.Field(1+i))}
	case f.Type == codec.TypeList:
		items := make([]any, source.Len())
		for i := range items {
			items[i] = showValue(f.Elem, source.Index(i), encoded)
		}
		return items
	case f.Type == codec.TypeUUID:
		return fmt.Sprintf("%x", source.Slice(0, source.Len()).Bytes())
	case f.Type == codec.TypeBytes && encoded:
		return base64.StdEncoding.EncodeToString(source.Bytes())
	case f.Type == codec.TypeBytes:
		return string(source.Bytes())
	case source.CanUint() && numberName(f, source.Uint()) != "":
		return numberName(f, source.Uint())
	case source.CanUint():
		return source.Uint()
	}
	return source.Interface()
}

// numberName is "" for a number without a name.
func numberName(f *codec.LayoutField, n uint64) string {
	if i := slices.IndexFunc(f.Names, func(name codec.Name) bool { return name.Number == n }); i >= 0 {
		return f.Names[i].Name
	}
	return ""
}
