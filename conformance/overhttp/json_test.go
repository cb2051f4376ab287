package overhttp

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/codegen/httpapi"
	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// toJSON returns the object for the fields of a request, and whether the members can express all of them.
func toJSON(members []*httpapi.Member, value oracle.Value) (_ object, ok bool) {
	out, left := object{}, maps.Clone(value)
	if list, _ := left["settlements"].([]any); len(list) == 1 {
		maps.Copy(left, list[0].(oracle.Value))
		delete(left, "settlements")
	}
	take := func(name string) any {
		defer delete(left, name)
		return left[name]
	}
	for _, m := range members {
		switch {
		case m.AsFiles: // as the wire names them
			out[m.Name] = true
		case m.File != nil && left[m.File.Name] != nil:
			f := take(m.File.Name).(oracle.Value)
			out[m.Name+httpshape.FileSuffix] = object{"id": hex.EncodeToString(f["id"].([]byte)), "size": f["size"]}
			if inline, _ := take(m.Field.Name).([]byte); len(inline) > 0 {
				out[m.Name+"_base64"] = inline
			}
		case m.Kind == httpshape.Receipt && left["token"] != nil:
			out[m.Name] = fmt.Sprintf("%016x%016x%016x", take("message_id"), take("token"), cmp.Or(take("sent_at"), 0))
		case m.Millis != nil && left[m.Millis.Name] != nil:
			if ms := left[m.Millis.Name].(uint64); ms > 0 && ms < 1000 {
				out[m.Name] = fmt.Sprintf("%ds%dms", cmp.Or(take(m.Field.Name), 0), take(m.Millis.Name))
			}
		case m.Field != nil && left[m.Field.Name] != nil:
			v, ok := valueToJSON(m, take(m.Field.Name))
			switch {
			case !ok, m.Fixed && v != m.Fallback:
				return nil, false
			case m.MayBeLargeValue && len(v.([]byte)) > bounds.QueueResultBytesMax: // the wire rejects it, and HTTP stores a file
				return nil, false
			case m.Kind == httpshape.Bytes:
				out[m.Name+"_base64"] = v
			case !m.Fixed:
				out[m.Name] = v
			}
		}
	}
	maps.DeleteFunc(left, func(name string, v any) bool {
		empty, isBytes := v.([]byte)
		return name == oracle.Variant || name == "settles" || name == "value" && isBytes && len(empty) == 0
	})
	return out, len(left) == 0
}

func valueToJSON(m *httpapi.Member, v any) (_ any, ok bool) {
	if n, _ := v.(uint64); m.Field != nil && m.Field.Above == "clamp" && n > m.Max {
		return nil, false // HTTP rejects what the wire clamps
	}
	if text, _ := v.(string); !utf8.ValidString(text) {
		return nil, false
	}
	switch m.Kind {
	case httpshape.Bool:
		return v != m.Negated, true
	case httpshape.Duration:
		return fmt.Sprint(v, m.Field.Unit), true
	case httpshape.Time:
		return time.UnixMilli(int64(v.(uint64))).Format(time.RFC3339Nano), true
	case httpshape.UUID:
		return hex.EncodeToString(v.([]byte)), true
	case httpshape.Enum:
		return m.Children[slices.IndexFunc(m.Children, func(c *httpapi.Member) bool { return c.Number == v })].Name, true
	case httpshape.Object:
		return toJSON(m.Children, v.(oracle.Value))
	case httpshape.Union:
		i := slices.IndexFunc(m.Children, func(c *httpapi.Member) bool { return c.Form.Name == v.(oracle.Value)[oracle.Variant] })
		inner, ok := valueToJSON(m.Children[i], v)
		return object{m.Children[i].Name: inner}, ok
	case httpshape.Map:
		entries := object{}
		for _, entry := range v.([]any) {
			entries[entry.(oracle.Value)["key"].(string)] = entry.(oracle.Value)["value"]
		}
		return entries, len(entries) == len(v.([]any))
	case httpshape.Array:
		items := slices.Clone(v.([]any))
		for i := range items {
			if items[i], ok = valueToJSON(m.Children[0], items[i]); !ok {
				return nil, false
			}
		}
		return items, true
	}
	return v, true
}

// fromJSON returns the fields for an object of a reply, and collects the files of the item with that index.
func fromJSON(members []*httpapi.Member, in object, item int, files *[]any) oracle.Value {
	out := oracle.Value{}
	addFile := func(v any, isBody bool) {
		f := v.(object)
		*files = append(*files, oracle.Value{"index": item, "is_body": isBody, "id": f["id"], "size": parseLong(f["size"].(string))})
	}
	holder := func(m *httpapi.Member) oracle.Value {
		if len(m.Via) == 0 {
			return out
		}
		if out[m.Via[0].Name] == nil {
			out[m.Via[0].Name] = oracle.Value{}
		}
		return out[m.Via[0].Name].(oracle.Value)
	}
	for _, m := range members {
		v := in[m.Name]
		if encoded, ok := in[m.Name+"_base64"].(string); ok {
			v = string(must(base64.StdEncoding.DecodeString(encoded)))
		}
		switch f, named := in[m.Name+"_file"].(object); {
		case named && m.File != nil:
			holder(m)[m.File.Name] = oracle.Value{"id": f["id"], "size": parseLong(f["size"].(string))}
			v = ""
		case named:
			addFile(f, true)
			v = ""
		}
		switch {
		case v == nil, m.Added, m.Kind == httpshape.Found:
		case m.Kind == httpshape.Attachment:
			addFile(v, false)
		case m.Kind == httpshape.Receipt:
			out["token"] = must(strconv.ParseUint(v.(string)[16:32], 16, 64))
		case v == false && m.Field.Optional():
		default:
			holder(m)[m.Field.Name] = valueFromJSON(m, v, item, files)
		}
	}
	return out
}

// valueFromJSON panics if a value does not have the JSON type of its kind.
func valueFromJSON(m *httpapi.Member, v any, item int, files *[]any) any {
	list := []any{}
	switch m.Kind {
	case httpshape.Integer:
		return int64(v.(float64))
	case httpshape.Long:
		return parseLong(v.(string))
	case httpshape.Duration:
		return uint64(must(time.ParseDuration(v.(string))).Milliseconds()) / m.Unit
	case httpshape.Time:
		return must(time.Parse(time.RFC3339, v.(string))).UnixMilli()
	case httpshape.Bytes:
		return []byte(v.(string))
	case httpshape.Object:
		return fromJSON(m.Children, v.(object), item, files)
	case httpshape.Map:
		for _, key := range slices.Sorted(maps.Keys(v.(object))) {
			list = append(list, oracle.Value{"key": key, "value": v.(object)[key]})
		}
		return list
	case httpshape.Array:
		for i, inner := range v.([]any) {
			list = append(list, valueFromJSON(m.Children[0], inner, i, files))
		}
		return list
	}
	return v
}

func parseLong(digits string) any {
	if digits[0] == '-' {
		return must(strconv.ParseInt(digits, 10, 64))
	}
	return must(strconv.ParseUint(digits, 10, 64))
}
