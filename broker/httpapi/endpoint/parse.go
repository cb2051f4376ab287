package endpoint

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/httpshape"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/strictjson"
)

// parser fills a wire request from JSON. Its errors name members and limits, and quote no value.
type parser struct {
	limits *bounds.Limits
	root   reflect.Value
	trace  []pair // the trace context for every member headers
	item   int    // the index in the outermost array, to which files belong
	arrays int    // how many arrays enclose the current value

	named   []namedFile
	inline  bool // the value of the member that Inlines
	asFiles bool // the value of the member with AsFiles
}

// memberError is an error at a path, which grows as the error leaves each enclosing value.
type memberError struct {
	path string
	error
}

func within(step string, err error) error {
	if err == nil {
		return nil
	}
	inner, ok := err.(memberError)
	if !ok {
		return memberError{step, err}
	}
	return memberError{joinPath(step, inner.path), inner.error}
}

func joinPath(step, inner string) string {
	if inner == "" || strings.HasPrefix(inner, "[") {
		return step + inner
	}
	return step + "." + inner
}

// valueAt is value for one step of a path. It adds the step to the path of an error, and of each file in the value.
func (p *parser) valueAt(step func() string, m *httpshape.Member, suffix string, text []byte, owner reflect.Value) error {
	first := len(p.named)
	if err := p.value(m, suffix, text, owner); err != nil {
		return within(step(), err)
	}
	for i := first; i < len(p.named); i++ {
		p.named[i].member = joinPath(step(), p.named[i].member)
	}
	return nil
}

// parse reads the body and the headers of a request into a pointer to a struct. The error is a *Problem.
func (p *parser) parse(shape *httpshape.Endpoint, r Request, into any) error {
	r.Body = withoutByteOrderMark(r.Body)
	switch {
	case !utf8.Valid(r.Body):
		return Invalid("", "is not UTF-8; give other bytes under a name that ends in %s", httpshape.Base64Suffix)
	case strictjson.Depth(r.Body) > bounds.HTTPJSONDepthMax:
		return Invalid("", "nests deeper than %d levels (http_json_depth_max)", bounds.HTTPJSONDepthMax)
	case !json.Valid(r.Body):
		return Invalid("", "%v", input.JSONSyntax(r.Body))
	}
	*p = parser{limits: r.Limits, root: reflect.ValueOf(into).Elem(), trace: traceContext(r.Header)}
	err := p.object(shape.Request, bytes.TrimSpace(r.Body), p.root)
	if err == nil {
		err = within(keyHeader, p.idempotencyKey(shape, r.Header[keyHeader]))
	}
	if err == nil {
		return nil
	}
	at, _ := err.(memberError)
	return Invalid(at.path, "%v", err)
}

// withoutByteOrderMark removes the mark that PowerShell writes.
func withoutByteOrderMark(body []byte) []byte { return bytes.TrimPrefix(body, []byte("\ufeff")) }

// findMember returns the member that a key names, with its index and the key's suffix. It is nil for an unknown key.
func findMember(members []httpshape.Member, key string) (m *httpshape.Member, index int, suffix string) {
	for i := range members {
		m := &members[i]
		if suffix, ok := strings.CutPrefix(key, m.Name); ok && !m.Fixed && slices.Contains(m.Suffixes(), suffix) {
			return m, i, suffix
		}
	}
	return nil, 0, ""
}

// keysOf returns every key that names one of the members.
func keysOf(members ...httpshape.Member) (keys []string) {
	for _, m := range members {
		for _, suffix := range m.Suffixes() {
			if !m.Fixed {
				keys = append(keys, m.Name+suffix)
			}
		}
	}
	return keys
}

// given is a member that a request has.
type given struct {
	key, suffix string
	index       int
	value       []byte
}

// split appends the members of an object to found, without those that are null.
func split(found []given, members []httpshape.Member, text []byte) ([]given, error) {
	if text[0] != '{' {
		return nil, errors.New("must be an object")
	}
	for quoted, value := range strictjson.Members(text) {
		key, err := strictjson.String(quoted)
		if err != nil {
			return nil, err
		}
		m, index, suffix := findMember(members, key)
		if m == nil {
			return nil, unknownMember(excerpt(key), keysOf(members...))
		}
		if slices.ContainsFunc(found, func(g given) bool { return g.key == key }) {
			return nil, within(key, errors.New("is given twice"))
		}
		found = append(found, given{key, suffix, index, value})
	}
	// That includes NAME_json, for which generated clients send null when it is not set.
	return slices.DeleteFunc(found, func(g given) bool { return string(g.value) == "null" }), nil
}

func unknownMember(key string, known []string) error {
	advice := input.Suggestion(key, known)
	if advice == "" {
		advice = "; the members are " + strings.Join(known, ", ")
	}
	return within(key, errors.New("is an unknown member"+advice))
}

func (p *parser) object(members []httpshape.Member, text []byte, owner reflect.Value) error {
	found, err := split(make([]given, 0, 8), members, text)
	if err != nil {
		return err
	}
	for i := range members {
		if err := p.member(&members[i], i, found, owner); err != nil {
			return err
		}
	}
	return nil
}

// member sets one member from the form in which it was found, or else from its default.
func (p *parser) member(m *httpshape.Member, index int, found []given, owner reflect.Value) error {
	form := given{key: m.Name}
	for _, g := range found {
		switch {
		case g.index != index:
		case form.value != nil:
			return within(g.key, fmt.Errorf("cannot be combined with %s", form.key))
		default:
			form = g
		}
	}
	switch {
	case form.value != nil:
	case m.Required && len(m.Suffixes()) > 1:
		return within(m.Name, fmt.Errorf("is missing; give one of %s", strings.Join(keysOf(*m), ", ")))
	case m.Required:
		return within(m.Name, errors.New("is missing"))
	case m.Default != "":
		form.value = []byte(m.Default)
	case m.Kind == httpshape.Map && p.trace != nil:
		form.value = []byte("{}")
	default:
		return nil
	}
	return p.valueAt(func() string { return form.key }, m, form.suffix, form.value, owner)
}

func (p *parser) value(m *httpshape.Member, suffix string, text []byte, owner reflect.Value) error {
	switch {
	case m.Inlines:
		return p.scalar(m, suffix, text, reflect.ValueOf(&p.inline).Elem())
	case m.AsFiles:
		return p.scalar(m, suffix, text, reflect.ValueOf(&p.asFiles).Elem())
	case m.Cut:
		return p.cutText(m, text, fieldToSet(owner, m.Path))
	case m.Kind == httpshape.Array:
		return p.array(m, suffix, text, owner)
	case m.Kind == httpshape.Attachment, suffix == httpshape.FileSuffix:
		return p.file(m, text, owner)
	case m.Kind == httpshape.Map:
		return p.stringMap(m, text, owner)
	case m.Kind == httpshape.Duration:
		return p.duration(m, text, owner)
	case m.Kind == httpshape.Object:
		return p.object(m.Members, text, fieldToSet(owner, m.Path))
	case m.Kind == httpshape.Union:
		return p.union(m, text, fieldToSet(owner, m.Path))
	}
	return p.scalar(m, suffix, text, fieldToSet(owner, m.Path))
}

func (p *parser) union(m *httpshape.Member, text []byte, target reflect.Value) error {
	found, err := split(nil, m.Members, text)
	if err != nil {
		return err
	}
	if len(found) != 1 {
		return fmt.Errorf("must have exactly one of the members %s", strings.Join(keysOf(m.Members...), ", "))
	}
	variant := &m.Members[found[0].index]
	target.FieldByName("Kind").SetUint(variant.Number)
	return p.valueAt(func() string { return variant.Name }, variant, "", found[0].value, target)
}

// array leaves an empty list absent, as the SDKs do.
func (p *parser) array(m *httpshape.Member, suffix string, text []byte, owner reflect.Value) error {
	if text[0] != '[' {
		return errors.New("must be an array")
	}
	p.arrays++
	for i, item := range strictjson.Items(text) {
		if err := p.checkCount(m, i+1); err != nil {
			return err
		}
		if p.arrays == 1 {
			p.item = i
		}
		step := func() string { return fmt.Sprintf("[%d]", i) }
		if err := p.valueAt(step, &m.Members[0], suffix, item, appendItem(fieldToSet(owner, m.Path))); err != nil {
			return err
		}
	}
	p.arrays--
	if p.arrays == 0 {
		p.item = 0
	}
	return nil
}

// most returns the current upper limit of a member.
func (p *parser) most(m *httpshape.Member) uint64 {
	if value, ok := p.limits.Get(m.Limit); ok {
		return uint64(value)
	}
	return m.Max
}

func (p *parser) checkCount(m *httpshape.Member, count int) error {
	if most := p.most(m); m.Limit != "" && uint64(count) > most {
		return fmt.Errorf("must have at most %d items (%s)", most, m.Limit)
	}
	return nil
}

func (p *parser) checkSize(m *httpshape.Member, size int) error {
	if most := p.most(m); m.Limit != "" && !m.Large && uint64(size) > most {
		return fmt.Errorf("has %d bytes, but at most %d fit (%s)", size, most, m.Limit)
	}
	return nil
}
