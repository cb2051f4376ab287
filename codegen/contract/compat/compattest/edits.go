// Package compattest checks the verdicts of package compat on random edits, against any reader of payloads.
package compattest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/fitzwire/fitz/codegen/contract"
)

type object = map[string]any

// The names are few, so that edits collide with each other.
var (
	fieldNames = []string{"a", "b", "c", "key", "kind"}
	words      = []string{"red", "blue", "abcd", "other0"}
	typeNames  = []string{"Root", "Inner", "Leaf", "Event", "Red", "Blue", "Color"}
)

// editor changes a contract's types, as the JSON of its file.
type editor struct {
	*rand.Rand
	types object
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func ref(name string) object { return object{"$ref": "#/types/" + name} }

func (e editor) schema() object {
	switch e.IntN(6) {
	case 0:
		return object{"type": "array", "items": e.schema()}
	case 1:
		return object{"type": "object", "additionalProperties": e.schema()}
	case 2, 3:
		return ref(pick(e.Rand, typeNames...))
	}
	return pick(e.Rand, object{"type": "string"}, object{"type": "boolean"}, object{"type": "number"},
		object{"type": "integer", "format": "int32"}, object{"type": "integer", "format": "int64"},
		object{"type": "string", "format": "date-time"}, object{"type": "string", "contentEncoding": "base64"},
		object{"x-json": true})
}

// toggle adds a name to a list of a schema, or removes it.
func toggle(schema object, keyword, name string) {
	list, _ := schema[keyword].([]any)
	if i := slices.Index(list, any(name)); i >= 0 {
		schema[keyword] = slices.Delete(list, i, i+1)
	} else {
		schema[keyword] = append(list, name)
	}
}

func (e editor) edit() {
	owner := e.types[pick(e.Rand, "Root", "Root", "Inner", "Leaf", "Red", "Blue")].(object)
	properties, event, field := owner["properties"].(object), e.types["Event"].(object), pick(e.Rand, fieldNames...)
	switch e.IntN(12) {
	case 0, 1, 2, 3:
		properties[field] = e.schema()
	case 4, 5:
		toggle(owner, "required", field)
	case 6:
		delete(properties, field)
		owner["required"] = slices.DeleteFunc(owner["required"].([]any), func(name any) bool { return name == field })
		if e.IntN(2) == 0 {
			toggle(owner, "x-retired", field)
		}
	case 7:
		toggle(owner, "x-retired", field)
		properties[pick(e.Rand, fieldNames...)] = e.schema()
	case 8:
		toggle(e.types["Color"].(object), "enum", pick(e.Rand, words...))
	case 9:
		event["x-open"] = event["x-open"] != true
	case 10:
		toggle(event, "x-retired", pick(e.Rand, words...))
		fallthrough
	case 11:
		e.types[pick(e.Rand, "Red", "Blue")].(object)["properties"].(object)["kind"] = object{"const": pick(e.Rand, words...)}
	}
}

const start = `{
	"Root": {"type": "object", "required": ["a"],
		"properties": {"a": {"$ref": "#/types/Event"}, "b": {"$ref": "#/types/Inner"}, "c": {"$ref": "#/types/Color"}}},
	"Inner": {"type": "object", "required": [],
		"properties": {"a": {"type": "array", "items": {"$ref": "#/types/Root"}}, "b": {"$ref": "#/types/Leaf"}}},
	"Leaf": {"type": "object", "required": [], "properties": {"kind": {"type": "string"}}},
	"Event": {"oneOf": [{"$ref": "#/types/Red"}, {"$ref": "#/types/Blue"}]},
	"Red": {"type": "object", "required": ["kind"], "properties": {"kind": {"const": "red"}}},
	"Blue": {"type": "object", "required": ["kind"], "properties": {"kind": {"const": "blue"}, "a": {"type": "number"}}},
	"Color": {"type": "string", "enum": ["red", "blue"]}}`

// edited returns the types after some edits that each leave the contract valid, and that contract.
func edited(r *rand.Rand, types []byte, edits int, name string, entry object) ([]byte, *contract.Contract) {
	for {
		e := editor{Rand: r}
		if err := json.Unmarshal(types, &e.types); err != nil {
			panic(err)
		}
		e.edit()
		file := object{"contract": name, "format": 1, "types": e.types}
		maps.Copy(file, entry)
		if c, found := contract.Parse(name, encode(file)); found == nil {
			types = encode(e.types)
			edits--
			if edits == 0 {
				return types, c
			}
		}
	}
}

func encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return text
}

// Versions returns a random contract, and the same after one or two edits. Each has one entry, of the type Root.
func Versions(seed uint64) (old, now *contract.Contract) {
	r := rand.New(rand.NewPCG(seed, 0))
	entry := pick(r,
		object{"queues": object{"e": object{"route": "queue://r/a/e", "job": "Root"}}},
		object{"keys": object{"e": object{"route": "kv://r/a/e", "value": "Root"}}},
		object{"notices": object{"e": object{"route": "notice://r/a/e", "body": "Root"}}})
	types, old := edited(r, []byte(start), 1+r.IntN(8), fmt.Sprint("old", seed), entry)
	_, now = edited(r, types, 1+r.IntN(2), fmt.Sprint("new", seed), entry)
	return old, now
}

// randomValue returns a value that a writer of the type may write.
func randomValue(r *rand.Rand, t *contract.Type, depth int) any {
	members := object{}
	switch t.Kind {
	case contract.String:
		return pick(r, append(words, "?")...)
	case contract.Bool:
		return r.IntN(2) == 0
	case contract.Number:
		return pick(r, 0.5, 2)
	case contract.Int32:
		return 7
	case contract.Int64:
		return pick[int64](r, 7, 1<<60+1)
	case contract.Time:
		return "2031-02-03T04:05:06Z"
	case contract.Bytes:
		return pick(r, "abcd", "AA==")
	case contract.JSON:
		return pick[any](r, true, "red", 0.5, []any{nil, 1<<60 + 1}, object{"a": nil, "kind": "red"})
	case contract.Enum:
		return pick(r, t.Values...).Text
	case contract.Union:
		return randomValue(r, pick(r, t.Variants...), depth)
	case contract.List:
		if depth > 0 && r.IntN(4) > 0 {
			return []any{randomValue(r, t.Elem, depth-1)}
		}
		return []any{}
	case contract.Map:
		if depth > 0 && r.IntN(4) > 0 {
			members[pick(r, fieldNames...)] = randomValue(r, t.Elem, depth-1)
		}
	}
	if t.Tag != "" {
		members[t.Tag] = t.TagValue
	}
	for _, f := range t.Fields {
		if f.Required || depth > 0 && r.IntN(4) > 0 {
			members[f.Name] = randomValue(r, f.Type, depth-1)
		}
	}
	return members
}
