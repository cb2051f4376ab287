package endpoint

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
	"github.com/fitzwire/fitz/internal/strictjson"
)

const keyHeader = "Idempotency-Key"

// idempotencyKey sets the request's key from the header. A write without a key rejects the header, because its sender
// would believe a resend to be safe.
func (p *parser) idempotencyKey(shape *httpshape.Endpoint, values []string) error {
	switch {
	case len(values) == 0 || shape.ReadOnly:
		return nil
	case shape.Key == "":
		return fmt.Errorf("%s has no idempotency key, so it would not detect a duplicate", shape.Name)
	case len(values) > 1:
		return errors.New("is given twice")
	}
	key := values[0]
	if len(key) > 1 && key[0] == '"' && key[len(key)-1] == '"' { // a structured field's string
		key = key[1 : len(key)-1]
	}
	if key == "" || !utf8.ValidString(key) {
		return errors.New("must be UTF-8 and not empty")
	}
	m, _, _ := findMember(shape.Request, shape.Key)
	if own, present := fieldToRead(p.root, m.Path); present && own.String() != key {
		return fmt.Errorf("differs from the member %s", m.Name)
	}
	fieldToSet(p.root, m.Path).SetString(key)
	return p.checkSize(m, len(key))
}

// pair is one entry of a map.
type pair struct{ key, value string }

func hasKey(pairs []pair, key string) bool {
	return slices.ContainsFunc(pairs, func(p pair) bool { return p.key == key })
}

// stringMap reads a map. The member headers also gets the trace context.
func (p *parser) stringMap(m *httpshape.Member, text []byte, owner reflect.Value) error {
	if text[0] != '{' && string(text) != "[]" { // PHP writes an empty map as an array
		return errors.New("must be an object whose values are strings")
	}
	var pairs []pair
	for key, value := range strictjson.Members(text) {
		entry, err := p.entry(m, key, value)
		if err := cmp.Or(err, p.checkCount(m, len(pairs)+1)); err != nil {
			return err
		}
		if hasKey(pairs, entry.key) {
			return within(excerpt(entry.key), errors.New("is given twice"))
		}
		pairs = append(pairs, entry)
	}
	if m.Name == "headers" {
		if hasKey(pairs, "") {
			return errors.New("must not have an empty name")
		}
		pairs = p.withTrace(m, pairs)
	}
	for _, entry := range pairs {
		item := appendItem(fieldToSet(owner, m.Path))
		item.Field(0).SetString(entry.key)
		item.Field(1).SetString(entry.value)
	}
	return nil
}

func (p *parser) entry(m *httpshape.Member, quotedKey, quotedValue []byte) (pair, error) {
	key, err := strictjson.String(quotedKey)
	if err := cmp.Or(err, p.checkSize(&m.Members[0], len(key))); err != nil {
		return pair{}, fmt.Errorf("a name %w", err)
	}
	value, err := strictjson.String(quotedValue)
	return pair{key, value}, within(excerpt(key), cmp.Or(err, p.checkSize(&m.Members[1], len(value))))
}

// withTrace adds as much of the trace context as fits. The caller's own context wins, as in the SDKs.
func (p *parser) withTrace(m *httpshape.Member, pairs []pair) []pair {
	for _, entry := range p.trace {
		longer, size := append(pairs, entry), 0
		for _, h := range longer {
			size += wire.QueueHeaderMinSize + len(h.key) + len(h.value)
		}
		if hasKey(pairs, entry.key) || p.checkCount(m, len(longer)) != nil || m.MaxBytes > 0 && size > m.MaxBytes {
			break
		}
		pairs = longer
	}
	return pairs
}

// traceStateBytesMax is how much of tracestate W3C Trace Context asks to propagate. Every item of a batch gets a copy.
const traceStateBytesMax = 512

// traceContext returns the W3C trace context of a request. That standard has a receiver ignore an invalid one.
func traceContext(h http.Header) []pair {
	parent := h["Traceparent"]
	if len(parent) != 1 || !isTraceParent(parent[0]) {
		return nil
	}
	pairs := []pair{{"traceparent", parent[0]}}
	if state := strings.Join(h["Tracestate"], ","); state != "" && len(state) <= traceStateBytesMax && utf8.ValidString(state) {
		pairs = append(pairs, pair{"tracestate", state})
	}
	return pairs
}

func isTraceParent(text string) bool {
	parts := strings.SplitN(text, "-", 4)
	isHex := func(part string, digits int) bool {
		return len(part) == digits && strings.Trim(part, "0123456789abcdef") == ""
	}
	return slices.EqualFunc(parts, []int{2, 32, 16, 2}, isHex) &&
		parts[0] != "ff" && strings.Trim(parts[1], "0") != "" && strings.Trim(parts[2], "0") != ""
}
