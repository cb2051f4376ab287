package endpoint

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/internal/httpshape"
)

// renderer writes a wire value as JSON.
type renderer struct {
	out      []byte
	files    []file
	contents map[int]content // by item, the large bodies or values to write in place of their files
}

// noItem is the item index outside of every array. A file's index counts in the outermost array, or is 0 without one.
const noItem = -1

// appendJSON appends a pointer to a struct as one line of JSON.
func appendJSON(dst []byte, members []httpshape.Member, source any) []byte {
	return appendJSONWith(dst, members, source, nil)
}

func appendJSONWith(dst []byte, members []httpshape.Member, source any, contents map[int]content) []byte {
	root := reflect.ValueOf(source).Elem()
	r := renderer{out: dst, files: filesOf(root), contents: contents}
	r.object(members, root, noItem)
	return r.out
}

func (r *renderer) write(parts ...string) {
	for _, part := range parts {
		r.out = append(r.out, part...)
	}
}

// separate writes a comma unless an object or array has just begun.
func (r *renderer) separate() {
	if last := r.out[len(r.out)-1]; last != '{' && last != '[' {
		r.write(",")
	}
}

func (r *renderer) key(name, suffix string) {
	r.separate()
	r.write(`"`, name, suffix, `":`)
}

func (r *renderer) text(text string) {
	quoted, _ := json.Marshal(text) // a string cannot fail
	r.out = append(r.out, quoted...)
}

func (r *renderer) object(members []httpshape.Member, owner reflect.Value, item int) {
	r.write("{")
	for i := range members {
		if m := &members[i]; !r.file(m, owner, item) && m.Kind != httpshape.Attachment {
			r.member(m, owner, item)
		}
	}
	r.write("}")
}

// file writes a member that is a file, and reports whether it is one.
func (r *renderer) file(m *httpshape.Member, owner reflect.Value, item int) bool {
	var f *file
	switch {
	case m.MayBeLargeValue:
		f = valueSlot{member: m, owner: owner}.file()
	case m.Large, m.Kind == httpshape.Attachment:
		f = findFile(r.files, max(item, 0), m.Large)
	}
	if f == nil {
		return false
	}
	switch body, inline := r.contents[max(item, 0)]; {
	case m.Kind == httpshape.Attachment:
		r.key(m.Name, "")
		r.out = appendFile(r.out, f)
	case inline:
		r.key(m.Name, body.suffix)
		r.out = append(r.out, body.quoted...)
	default:
		r.key(m.Name, httpshape.FileSuffix)
		r.out = appendFile(r.out, f)
	}
	return true
}

func (r *renderer) member(m *httpshape.Member, owner reflect.Value, item int) {
	v, present := fieldToRead(owner, m.Path)
	switch {
	case m.Kind == httpshape.Found:
		v = reflect.ValueOf(present)
	case m.When != "":
		decider, _ := fieldToRead(owner, m.When)
		present = !decider.IsZero()
	case m.OmitZero:
		present = present && !v.IsZero()
	}
	if !present && !m.Required {
		return
	}
	suffix := ""
	if len(m.Suffixes()) > 1 && !isText(v) {
		suffix = httpshape.Base64Suffix
	}
	r.key(m.Name, suffix)
	r.value(m, suffix, v, item)
}

// isText reports whether bytes, or all items of a list of bytes, are UTF-8.
func isText(v reflect.Value) bool {
	if items, ok := reflect.TypeAssert[[][]byte](v); ok {
		return !slices.ContainsFunc(items, func(item []byte) bool { return !utf8.Valid(item) })
	}
	return utf8.Valid(v.Bytes())
}

func (r *renderer) value(m *httpshape.Member, suffix string, v reflect.Value, item int) {
	switch {
	case m.Kind == httpshape.Object:
		r.object(m.Members, v, item)
	case m.Kind == httpshape.Union:
		i := numbered(m.Members, v.FieldByName("Kind").Uint())
		r.object(m.Members[i:i+1], v, item)
	case m.Kind == httpshape.Array:
		r.array(&m.Members[0], suffix, v, item)
	case m.Kind == httpshape.Map:
		r.stringMap(v)
	case m.Kind == httpshape.Real: // the codec has checked that it is finite
		r.out = fmt.Append(r.out, v.Float())
	case m.Kind == httpshape.Integer:
		r.out = appendNumber(r.out, v)
	case m.Kind == httpshape.Bytes && suffix == "":
		r.text(string(v.Bytes()))
	case v.Kind() == reflect.String:
		r.text(v.String())
	case v.Kind() == reflect.Bool:
		r.out = strconv.AppendBool(r.out, v.Bool() != m.Negated)
	default:
		r.out = append(appendWord(append(r.out, '"'), m, v), '"')
	}
}

func (r *renderer) array(elem *httpshape.Member, suffix string, v reflect.Value, item int) {
	outermost := item == noItem
	r.write("[")
	for i := range v.Len() {
		if outermost {
			item = i
		}
		r.separate()
		r.value(elem, suffix, v.Index(i), item)
	}
	r.write("]")
}

func (r *renderer) stringMap(v reflect.Value) {
	r.write("{")
	for i := range v.Len() {
		r.separate()
		r.text(v.Index(i).Field(0).String())
		r.write(":")
		r.text(v.Index(i).Field(1).String())
	}
	r.write("}")
}

// appendWord appends the content of a string that needs no escapes.
func appendWord(dst []byte, m *httpshape.Member, v reflect.Value) []byte {
	switch m.Kind {
	case httpshape.Bytes:
		return base64.StdEncoding.AppendEncode(dst, v.Bytes())
	case httpshape.UUID:
		return hex.AppendEncode(dst, v.Bytes())
	case httpshape.Receipt:
		return appendReceipt(dst, v)
	case httpshape.Duration:
		return append(dst, httpshape.Seconds(v.Uint()*m.Unit)...)
	case httpshape.Time:
		return time.UnixMilli(int64(v.Uint())).UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
	case httpshape.Enum:
		if i := numbered(m.Members, v.Uint()); i >= 0 {
			return append(dst, m.Members[i].Name...)
		}
	}
	return appendNumber(dst, v)
}

func appendNumber(dst []byte, v reflect.Value) []byte {
	if v.CanInt() {
		return strconv.AppendInt(dst, v.Int(), 10)
	}
	return strconv.AppendUint(dst, v.Uint(), 10)
}

// numbered returns the index of the value or variant with a number, or -1.
func numbered(members []httpshape.Member, number uint64) int {
	return slices.IndexFunc(members, func(m httpshape.Member) bool { return m.Number == number })
}
