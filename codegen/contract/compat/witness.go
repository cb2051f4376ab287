package compat

import (
	"encoding/json"
	"time"

	"github.com/fitzwire/fitz/codegen/contract"
)

// WitnessBytesMax limits a witness. Required fields can double the smallest payload at each level of types.
const WitnessBytesMax = 64 << 10

var sampleTime = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// samples has a value for each kind without parts. Each is rejected or changed by every narrower kind.
var samples = map[contract.Kind]string{
	contract.String: `"text?"`, contract.Bool: "true", contract.Number: "0.5", contract.Int32: "1",
	contract.Int64: "9007199254740993", contract.Time: quote(sampleTime.Format(time.RFC3339)), contract.Bytes: `"AQ=="`,
	contract.List: "[]", contract.Map: "{}", contract.JSON: "true",
}

// witness returns a small payload that has the problem of a trail.
func witness(t *trail) (payload json.RawMessage, tooLarge bool) {
	var b builder
	b.writeAlong(t.steps(), t.problem)
	if b.full() {
		return nil, true
	}
	return b.json, false
}

type builder struct{ json []byte }

func (b *builder) full() bool        { return len(b.json) > WitnessBytesMax }
func (b *builder) write(text string) { b.json = append(b.json, text...) }

func (b *builder) writeAlong(steps []*step, p *problem) {
	if len(steps) == 0 {
		if p.literal != "" {
			b.write(p.literal)
		} else {
			b.writeSample(p.sample, p.tag)
		}
		return
	}
	inner := func() { b.writeAlong(steps[1:], p) }
	if s := steps[0]; s.in.Kind == contract.List {
		b.write("[")
		inner()
		b.write("]")
	} else {
		b.writeObject(s.in, s.tag, s.name, inner)
	}
}

// writeSample writes a value without optional parts.
func (b *builder) writeSample(t *contract.Type, tag member) {
	switch t.Kind {
	case contract.Enum:
		b.write(quote(t.Values[0].Text))
	case contract.Union:
		b.writeSample(t.Variants[0], tag)
	case contract.Object:
		b.writeObject(t, tag, "", nil)
	default:
		b.write(samples[t.Kind])
	}
}

// writeObject writes an object or map with its required fields, a tag if there is one, and a named
// member if there is a function for its value.
func (b *builder) writeObject(t *contract.Type, tag member, name string, value func()) {
	if b.full() {
		return
	}
	b.write("{")
	separator := ""
	key := func(name string) {
		b.write(separator + quote(name) + ":")
		separator = ","
	}
	if tag.name != "" {
		key(tag.name)
		b.write(quote(tag.value))
	}
	for _, f := range membersOf(t) {
		if f.Required && f.Name != tag.name && f.Name != name {
			key(f.Name)
			b.writeSample(f.Type, member{})
		}
	}
	if value != nil {
		key(name)
		value()
	}
	b.write("}")
}

func quote(text string) string {
	quoted, _ := json.Marshal(text) // every string has an encoding
	return string(quoted)
}
