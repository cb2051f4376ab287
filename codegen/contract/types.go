package contract

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"gopkg.in/yaml.v3"
)

const refPrefix = "#/types/"

// The forms of a schema that are not kinds.
const (
	formRef   Kind = "$ref"
	formConst Kind = "const"
)

var jsonTypes = []string{"string", "boolean", "number", "integer", "array", "object"}

// keywords lists what each form of schema may have besides description and title.
var keywords = map[Kind][]string{
	String: {"type"}, Bool: {"type"}, Number: {"type"},
	Int32: {"type", "format"}, Int64: {"type", "format"}, Time: {"type", "format"},
	Bytes:     {"type", "contentEncoding"},
	JSON:      {"x-json"},
	List:      {"type", "items"},
	Map:       {"type", "additionalProperties"},
	Object:    {"type", "properties", "required", "x-retired"},
	Enum:      {"type", "enum", keywordNames},
	Union:     {"oneOf", "x-open", "x-retired"},
	formRef:   {"$ref"},
	formConst: {"type", "const"},
}

// types reads the named types. A type that has an error keeps the empty kind, so that its uses cause
// no further findings.
func (r *reader) types(section *yaml.Node) {
	c := r.contract
	names := r.namespace("type", "_")
	var schemas []*yaml.Node
	for key, schema := range pairs(section) {
		names.declare(key.Value, r.pos(key))
		t := &Type{Name: key.Value, Pos: r.pos(key), Kind: r.form(schema), Description: r.description(schema)}
		if t.Kind != "" && !t.Kind.named() {
			r.add(schema, "TYPE_NAMING", fmt.Sprintf("%.60q is not an object, an enum or a oneOf, and only those have names", t.Name),
				"write the schema where it is used, and share it with a YAML anchor")
			t.Kind = ""
		}
		c.Types, c.types[t.Name], schemas = append(c.Types, t), t, append(schemas, schema)
	}
	for i, t := range c.Types {
		switch t.Kind {
		case Object:
			r.object(t, schemas[i])
		case Enum:
			r.enum(t, schemas[i])
		}
	}
	listed := map[*Type]bool{}
	for i, t := range c.Types {
		if t.Kind == Union {
			r.union(t, schemas[i], listed)
		}
	}
	for _, t := range c.Types {
		if t.Kind == Object && t.Tag != "" && !listed[t] {
			r.found.Add(t.TagPos, "UNION", fmt.Sprintf("%.60q has a const property, but no oneOf lists it", t.Name),
				"add it to a oneOf, or use an enum with one value")
		}
	}
	r.containment()
}

func (k Kind) named() bool { return k == Object || k == Enum || k == Union }

// form returns what a schema describes, or the empty kind, and checks its keywords. Those of
// its place, such as a property's, are allowed too.
func (r *reader) form(schema *yaml.Node, ofPlace ...string) Kind {
	if !r.expect(schema, yaml.MappingNode, "a schema") {
		return ""
	}
	kind := r.classify(schema)
	for key, value := range pairs(schema) {
		name := key.Value
		if name == "description" || name == "title" || slices.Contains(keywords[kind], name) || slices.Contains(ofPlace, name) {
			continue
		}
		known := slices.Concat(append(slices.Collect(maps.Values(keywords)), []string{"description", "title", keywordName})...)
		switch {
		case name == "nullable":
			r.add(key, "KEYWORD", `"nullable" is not a keyword of contracts, in which null equals absent`,
				"remove it; to allow null, leave the property out of required")
		case !slices.Contains(known, name):
			r.add(key, "KEYWORD", fmt.Sprintf("%.60q is not a keyword of contracts, so no language would enforce it", name),
				r.unknownKeyFix(key, value, known, "remove it, and check the value in your code"))
		case name == keywordName:
			r.add(key, "KEYWORD", keywordName+" belongs to a property, because no other schema has a name in JSON",
				"move it to the property's own schema; for the values of an enumeration, write "+keywordNames)
		case kind == Object && name == "additionalProperties":
			r.add(key, "KEYWORD", "an object always keeps unknown fields, so additionalProperties would not be enforced",
				"remove it, or remove properties and give it a schema to get a map")
		case name == "required" && value.Tag == tagBool:
			r.add(key, "KEYWORD", "required belongs to the object, not to its property", "list the property in the object's required: [...]")
		case kind != "":
			r.add(key, "KEYWORD", fmt.Sprintf("%s does not apply to this schema (%s)", name, kind), "remove it")
		}
	}
	return kind
}

func (r *reader) classify(schema *yaml.Node) Kind {
	has := func(keyword string) bool { return get(schema, keyword) != nil }
	switch {
	case has("$ref"):
		return formRef
	case has("oneOf"):
		return Union
	case has("x-json"):
		if flag := get(schema, "x-json"); !r.boolean(flag, "x-json") && flag.Tag == tagBool {
			r.add(flag, "TYPE_INVALID", "x-json can only be true", "replace it with a type")
		}
		return JSON
	}
	typeNode := get(schema, "type")
	if typeNode != nil && typeNode.Kind == yaml.SequenceNode {
		r.add(typeNode, "TYPE_INVALID", "a schema has one type", "for null, leave the property out of required; for alternatives, use oneOf")
		return ""
	}
	name, ok := r.text(typeNode, "type")
	switch {
	case typeNode != nil && !ok:
		return ""
	case (has("enum") || has("const")) && ok && name != "string":
		r.add(typeNode, "TYPE_INVALID", "enum and const hold only strings", "write type: string")
		return ""
	case has("enum"):
		return Enum
	case has("const"):
		return formConst
	case !ok:
		r.add(schema, "TYPE_INVALID", "the schema has no type", "add type, $ref, enum or oneOf, or x-json: true for any JSON")
		return ""
	}
	return r.classifyType(schema, typeNode)
}

func (r *reader) classifyType(schema, typeNode *yaml.Node) Kind {
	refined := func(keyword, fix string, kinds ...Kind) Kind {
		n := get(schema, keyword)
		text, ok := r.text(n, keyword)
		if slices.Contains(kinds, Kind(text)) {
			return Kind(text)
		}
		if ok {
			r.add(n, "TYPE_INVALID", fmt.Sprintf("no language would enforce %s %.60q on this type", keyword, text), fix)
		}
		return ""
	}
	switch name := typeNode.Value; name {
	case "boolean", "number":
		return Kind(name)
	case "integer":
		if get(schema, "format") == nil {
			r.add(typeNode, "TYPE_INVALID", "an integer needs a format, because languages differ in its size", "add format: int32 or format: int64")
		}
		return refined("format", "use int32 or int64", Int32, Int64)
	case "string":
		if get(schema, "format") != nil {
			return refined("format", "use date-time, or remove it; bytes have contentEncoding: base64", Time)
		}
		if get(schema, "contentEncoding") != nil {
			return refined("contentEncoding", "use base64", Bytes)
		}
		return String
	case "array":
		if get(schema, "items") == nil {
			r.add(typeNode, "TYPE_INVALID", "an array needs the type of its items", "add items, such as items: {type: string}")
		}
		return List
	case "object":
		if values := get(schema, "additionalProperties"); values != nil && values.Tag != tagBool && get(schema, "properties") == nil {
			return Map
		}
		return Object
	default:
		fix := r.suggest(name, slices.Values(jsonTypes), "use "+oneOf(jsonTypes)+`, or $ref: "`+refPrefix+`NAME"`)
		if name == "json" || name == "any" {
			fix = "for any JSON, write {x-json: true}"
		}
		r.add(typeNode, "TYPE_INVALID", fmt.Sprintf("%.60q is not a JSON type", name), fix)
		return ""
	}
}

// use returns the type of a property, or of the items of a list or map.
func (r *reader) use(schema *yaml.Node, kind Kind) *Type {
	t := &Type{Kind: kind, Pos: r.pos(schema)}
	switch kind {
	case formRef:
		return r.reference(get(schema, "$ref"))
	case List, Map:
		elem := get(schema, keywords[kind][1])
		t.Elem = r.use(elem, r.form(elem))
	case formConst:
		r.add(schema, "UNION", "const is only for the property that tells a union's variants apart", "use an enum with one value")
		t.Kind = ""
	case Object, Enum, Union:
		fix := `move it to types, and write {$ref: "` + refPrefix + `NAME"} here`
		if kind == Object && get(schema, "properties") == nil {
			fix = "for a map, give additionalProperties a schema; for any JSON, write {x-json: true}; otherwise " + fix
		}
		r.add(schema, "TYPE_NAMING", fmt.Sprintf("this %s needs a name, because it becomes a type in code", kind), fix)
		t.Kind = ""
	}
	return t
}

// reference resolves the value of a $ref.
func (r *reader) reference(n *yaml.Node) *Type {
	text, ok := r.text(n, "$ref")
	if !ok {
		return &Type{}
	}
	name, local := strings.CutPrefix(text, refPrefix)
	if !local {
		r.add(n, "TYPE_UNKNOWN", fmt.Sprintf("%.60q does not refer to a type of this file", text), `write "`+refPrefix+`NAME"`)
		return &Type{}
	}
	return r.lookUp(name, n)
}

// typeNamed resolves a bare name of a type. It returns nil only for a nil node.
func (r *reader) typeNamed(n *yaml.Node, what string) *Type {
	switch {
	case n == nil:
		return nil
	case n.Kind != yaml.ScalarNode || n.Value == "" || strings.HasPrefix(n.Value, refPrefix):
		r.add(n, "SHAPE", what+" must be the name of a type", "declare the type under types, and write only its name here")
		return &Type{}
	}
	return r.lookUp(n.Value, n)
}

func (r *reader) lookUp(name string, n *yaml.Node) *Type {
	if t := r.contract.types[name]; t != nil {
		return t
	}
	r.add(n, "TYPE_UNKNOWN", fmt.Sprintf("there is no type %.60q", name), r.suggest(name, maps.Keys(r.contract.types), "declare it under types"))
	return &Type{}
}

func (r *reader) object(t *Type, schema *yaml.Node) {
	properties := get(schema, "properties")
	if properties != nil && (!r.expect(properties, yaml.MappingNode, "properties") || !r.within(properties, len(properties.Content)/2, MembersMax, "fields")) {
		t.Kind = ""
		return
	}
	required := map[string]bool{} // by property
	for key := range pairs(properties) {
		required[key.Value] = false
	}
	for _, name := range r.texts(get(schema, "required"), "required") {
		if _, exists := required[name.Text]; exists {
			required[name.Text] = true
		} else {
			r.found.Add(name.Pos, "FIELD_UNKNOWN", fmt.Sprintf("%.60q is required, but is not a property", name.Text),
				r.suggest(name.Text, maps.Keys(required), "add it to properties"))
		}
	}
	names := r.memberNamespace("field", "give one of them another name in code, by adding "+keywordName+": NAME to its schema")
	for key, property := range pairs(properties) {
		own := names.propertyName(key, property)
		kind := r.form(property, keywordName)
		if kind == formConst {
			r.tag(t, key, get(property, "const"), own, required[key.Value])
			continue
		}
		t.Fields = append(t.Fields, &Field{
			Name: key.Value, XName: own, Description: r.description(property), Pos: r.pos(key),
			Type: r.use(property, kind), Required: required[key.Value],
		})
	}
	r.retired(t, schema, func(name string) bool { _, exists := required[name]; return exists })
}

func (r *reader) tag(t *Type, key, value *yaml.Node, own string, required bool) {
	if t.Tag != "" {
		r.add(key, "UNION", fmt.Sprintf("%.60q already has the const property %.60q", t.Name, t.Tag), "use an enum with one value for this one")
		return
	}
	if !required {
		r.add(key, "UNION", fmt.Sprintf("the const property %.60q is not required", key.Value), "add it to required")
	}
	t.Tag, t.TagXName, t.TagPos, t.TagValue = key.Value, own, r.pos(key), value.Value
	r.literal(value, "const")
}

// literal reports whether a node is fit to be a tag or an enumeration's value.
func (r *reader) literal(n *yaml.Node, what string) bool {
	if !isString(n) {
		r.add(n, "SHAPE", fmt.Sprintf("%s must be a string, not %s", what, shape(n)), "put it in quotes")
		return false
	}
	return r.printable(n, what)
}

// printable reports whether a scalar is fit to be a name or a constant in JSON.
func (r *reader) printable(n *yaml.Node, what string) bool {
	if n.Value == "" || len(n.Value) > NameBytesMax || strings.ContainsFunc(n.Value, unicode.IsControl) {
		r.add(n, "NAME_INVALID", fmt.Sprintf("%.60q cannot be %s", n.Value, what),
			fmt.Sprintf("use 1 to %d bytes without control characters", NameBytesMax))
		return false
	}
	return true
}

func (r *reader) retired(t *Type, schema *yaml.Node, inUse func(string) bool) {
	t.Retired = r.texts(get(schema, "x-retired"), "x-retired")
	for _, name := range t.Retired {
		if inUse(name.Text) {
			r.found.Add(name.Pos, "RETIRED", fmt.Sprintf("%.60q is retired and also in use", name.Text),
				"choose a new name, because stored data may have the old one with another meaning")
		}
	}
}

// members returns the items of an enum or oneOf, of which there must be one.
func (r *reader) members(t *Type, list *yaml.Node, keyword, what string) []*yaml.Node {
	items := r.items(list, keyword)
	if list.Kind == yaml.SequenceNode && len(items) == 0 {
		r.add(list, "TYPE_INVALID", keyword+" is empty, so no value would be valid", "list at least one")
	}
	if len(items) == 0 || !r.within(list, len(items), MembersMax, what) {
		t.Kind = ""
		return nil
	}
	return items
}

func (r *reader) enum(t *Type, schema *yaml.Node) {
	names := r.memberNamespace("value", "give one of them another name in code, by adding "+keywordNames+`: {"VALUE": NAME} beside enum`)
	items := r.members(t, get(schema, "enum"), "enum", "values")
	own, seen := r.valueNames(schema, items), map[string]bool{}
	for _, item := range items {
		if !r.literal(item, "an enum value") {
			continue
		}
		if seen[item.Value] {
			r.add(item, "DUPLICATE", fmt.Sprintf("enum lists %.60q twice", item.Value), "keep one of the two")
			continue
		}
		seen[item.Value] = true
		t.Values = append(t.Values, Value{Text: item.Value, Pos: r.pos(item), XName: names.valueName(item, own[item.Value])})
	}
}

// union reads a oneOf, and adds the types that it names to listed.
func (r *reader) union(t *Type, schema *yaml.Node, listed map[*Type]bool) {
	byTag := map[string]*Type{}
	for _, item := range r.members(t, get(schema, "oneOf"), "oneOf", "variants") {
		if kind := r.form(item); kind != formRef {
			if kind != "" {
				r.add(item, "UNION", "a variant must be a named object", `move it to types, and write {$ref: "`+refPrefix+`NAME"} here`)
			}
			continue
		}
		v := r.reference(get(item, "$ref"))
		listed[v] = true
		switch {
		case v.Kind == "":
		case v.Kind != Object || v.Tag == "":
			r.add(item, "UNION", fmt.Sprintf("the variant %.60q is not an object with a const property", v.Name),
				"give each variant a required property such as kind: {const: placed}")
		case v.Union != nil:
			r.add(item, "UNION", fmt.Sprintf("%.60q is already a variant of %.60q", v.Name, v.Union.Name), "list each variant once, in one union")
		case t.Tag != "" && v.Tag != t.Tag:
			r.add(item, "UNION", fmt.Sprintf("the const property of %.60q is %.60q, but that of %.60q is %.60q", v.Name, v.Tag, t.Variants[0].Name, t.Tag),
				"use the same property in every variant")
		case t.Tag != "" && v.TagXName != t.TagXName:
			r.add(item, "UNION", fmt.Sprintf("the const properties of %.60q and %.60q differ in their %s", v.Name, t.Variants[0].Name, keywordName),
				"use the same in every variant")
		case byTag[v.TagValue] != nil:
			r.add(item, "UNION", fmt.Sprintf("%.60q and %.60q both have the const %.60q", byTag[v.TagValue].Name, v.Name, v.TagValue),
				"give each variant its own")
		default:
			t.Tag, t.TagXName, v.Union, byTag[v.TagValue] = v.Tag, v.TagXName, t, v
			t.Variants = append(t.Variants, v)
		}
	}
	if open := get(schema, "x-open"); open != nil {
		t.Open = r.boolean(open, "x-open")
	}
	r.retired(t, schema, func(tag string) bool { return byTag[tag] != nil })
}

func (r *reader) boolean(n *yaml.Node, what string) bool {
	if n.Tag != tagBool {
		r.add(n, "SHAPE", fmt.Sprintf("%s must be a boolean, not %s", what, shape(n)), "write true or false, without quotes")
	}
	return strings.EqualFold(n.Value, "true")
}
