package contract

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopkg.in/yaml.v3"
)

// ValueError says why a reader rejects a payload.
type ValueError struct {
	Path    string // such as $.items[2].count
	Problem string
}

func (e *ValueError) Error() string { return e.Path + ": " + e.Problem }

// Validate returns nil if a reader of the type must accept the JSON, and otherwise a *ValueError for
// the first problem. Like a reader, it accepts unknown fields and the unknown variants of an open
// union, and takes null for an absent field.
func (t *Type) Validate(payload []byte) error {
	root, err := parseJSON(payload)
	if err != nil {
		return &ValueError{"$", err.Error()}
	}
	v := validator{report: func(_ *yaml.Node, path, problem, _ string) {
		if err == nil {
			err = &ValueError{path, problem}
		}
	}}
	v.value(root, t, "$")
	return err
}

// jobErrorsMax limits the findings of one job, in which each item of a list can lack every field.
const jobErrorsMax = 100

// job checks that a schedule's job is what a writer of the type could send.
func (r *reader) job(n *yaml.Node, t *Type) {
	before := len(r.found)
	v := validator{writer: r, report: func(at *yaml.Node, path, problem, fix string) {
		switch count := len(r.found) - before; {
		case count < jobErrorsMax:
			r.add(at, "JOB", path+": "+problem, fix)
		case count == jobErrorsMax:
			r.add(n, "JOB", fmt.Sprintf("the job has more than %d errors", jobErrorsMax), "fix these to see the others")
		}
	}}
	v.value(n, t, "job")
}

type validator struct {
	writer *reader // if set, what a reader would ignore is an error too, since it is probably misspelt
	report func(at *yaml.Node, path, problem, fix string)
}

func (v validator) value(n *yaml.Node, t *Type, path string) {
	is := func(ok bool, want, fix string) bool {
		if !ok {
			v.report(n, path, fmt.Sprintf("expected %s, not %s", want, shape(n)), fix)
		}
		return ok
	}
	switch t.Kind {
	case Bool:
		is(n.Tag == tagBool, "a boolean", "write true or false")
	case Number, Int32, Int64:
		if is(n.Tag == tagInt || n.Tag == tagFloat, "a number", "write digits without quotes") {
			v.number(n, t.Kind, path)
		}
	case String, Time, Bytes, Enum:
		if is(isString(n), "a string", "put it in quotes") {
			v.text(n, t, path)
		}
	case List:
		if is(n.Kind == yaml.SequenceNode, "a list", "write it as [a, b]") {
			for i, item := range n.Content {
				v.value(item, t.Elem, path+"["+strconv.Itoa(i)+"]")
			}
		}
	case Map, Object, Union:
		if is(n.Kind == yaml.MappingNode, "an object", "write it as {key: value}") {
			v.mapping(n, t, path)
		}
	case JSON:
		v.free(n, t, path)
	}
}

// free checks free JSON, in which only a number can be invalid.
func (v validator) free(n *yaml.Node, t *Type, path string) {
	switch {
	case n.Kind == yaml.MappingNode:
		v.mapping(n, &Type{Kind: Map, Elem: t}, path)
	case n.Kind == yaml.SequenceNode:
		v.value(n, &Type{Kind: List, Elem: t}, path)
	case n.Tag == tagInt || n.Tag == tagFloat:
		v.number(n, Number, path)
	}
}

func (v validator) number(n *yaml.Node, kind Kind, path string) {
	var err error
	switch kind {
	case Int32:
		_, err = strconv.ParseInt(n.Value, 10, 32)
	case Int64:
		_, err = strconv.ParseInt(n.Value, 10, 64)
	default:
		_, err = strconv.ParseFloat(n.Value, 64)
	}
	if kind != Number && n.Value == "-0" {
		v.report(n, path, "-0 is not a valid "+string(kind), "write 0")
	} else if err != nil || !json.Valid([]byte(n.Value)) { // YAML also has 0x10, 010 and .inf
		v.report(n, path, "the number is not a valid "+string(kind), "write it as in JSON, within the type's range, and an integer without a point")
	}
}

// timeForm excludes what Go reads beyond RFC 3339, such as a decimal comma or the offset +24:00.
var timeForm = regexp.MustCompile(`T\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]([01]\d|2[0-3]):[0-5]\d)$`)

func (v validator) text(n *yaml.Node, t *Type, path string) {
	switch t.Kind {
	case Time:
		if at, err := time.Parse(time.RFC3339, n.Value); err != nil || at.UTC().Year() < 1 || at.UTC().Year() > 9999 ||
			!timeForm.MatchString(n.Value) {
			v.report(n, path, "the string is not a time in RFC 3339", "write it as 2030-01-31T09:00:00Z")
		}
	case Bytes:
		if _, err := base64.StdEncoding.Strict().DecodeString(n.Value); err != nil || strings.ContainsAny(n.Value, "\r\n") {
			v.report(n, path, "the string is not base64", "write standard base64 with padding, on one line")
		}
	case Enum:
		if !t.HasValue(n.Value) {
			v.report(n, path, fmt.Sprintf("%.60q is not a value of %s", n.Value, t.Name), "use "+t.choices())
		}
	}
}

func (v validator) mapping(n *yaml.Node, t *Type, path string) {
	if t.Kind == Map {
		for key, value := range pairs(n) {
			v.value(value, t.Elem, fmt.Sprintf("%s[%.60q]", path, key.Value))
		}
		return
	}
	if t = v.variant(n, t, path); t == nil {
		return
	}
	members := make(map[string]*yaml.Node, len(n.Content)/2)
	for key, value := range pairs(n) {
		members[key.Value] = value
	}
	var names []string
	for _, f := range t.Fields {
		names = append(names, f.Name)
		if value := members[f.Name]; value != nil && value.Tag != tagNull {
			v.value(value, f.Type, path+"."+f.Name)
		} else if f.Required {
			v.report(n, path+"."+f.Name, "the required field is missing", "add it")
		}
	}
	for key := range pairs(n) {
		if v.writer != nil && !slices.Contains(names, key.Value) && (t.Tag == "" || key.Value != t.Tag) {
			v.report(key, path, fmt.Sprintf("%s has no field %.60q", t.Name, key.Value), v.writer.suggest(key.Value, slices.Values(names), "remove it"))
		}
	}
}

// variant returns the object that a mapping's tag selects, or nil if there is nothing more to check.
func (v validator) variant(n *yaml.Node, t *Type, path string) *Type {
	if t.Tag == "" {
		if t.Kind == Union { // it has an error
			return nil
		}
		return t
	}
	tag := get(n, t.Tag)
	switch {
	case tag == nil || !isString(tag):
		v.report(n, path+"."+t.Tag, "the tag is missing, or is not a string", "set it to "+t.choices())
	case t.Kind == Object && tag.Value == t.TagValue:
		return t
	case t.Variant(tag.Value) != nil:
		return t.Variant(tag.Value)
	case !t.Open || v.writer != nil:
		v.report(tag, path+"."+t.Tag, fmt.Sprintf("%.60q is not a tag of %s", tag.Value, t.Name), "use "+t.choices())
	}
	return nil
}

// choices lists the values of an enumeration, or the tags of a union or variant.
func (t *Type) choices() string {
	var names []string
	for _, value := range t.Values {
		names = append(names, value.Text)
	}
	for _, variant := range t.Variants {
		names = append(names, variant.TagValue)
	}
	if t.Kind == Object {
		names = append(names, t.TagValue)
	}
	return oneOf(names)
}
