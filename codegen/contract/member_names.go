package contract

import (
	"fmt"
	"maps"

	"gopkg.in/yaml.v3"
)

// The keywords that give a property, and an enumeration's values, another name in code.
const (
	keywordName  = "x-name"
	keywordNames = "x-names"
)

// memberNamespace returns the names in code of an object's fields or an enumeration's values.
func (r *reader) memberNamespace(what, collisionFix string) *namespace {
	names := r.namespace(what, "_")
	names.collisionFix = collisionFix
	return names
}

// ownName declares a name that the file gives for code, and returns it.
func (s *namespace) ownName(n *yaml.Node, keyword string) string {
	name, ok := s.text(n, keyword)
	if ok {
		s.declare(name, s.pos(n))
	}
	return name
}

// propertyName declares a property's name in code. It returns the x-name, which may be empty.
func (s *namespace) propertyName(key, schema *yaml.Node) string {
	if !s.printable(key, "the name of a field") {
		return ""
	}
	if own := get(schema, keywordName); own != nil {
		return s.ownName(own, keywordName)
	}
	if convertible(key.Value, "_-.@$", true) {
		s.distinct(key.Value, s.pos(key))
	} else {
		s.add(key, "NAME_INVALID", fmt.Sprintf("the field name %.60q cannot become a name in code", key.Value),
			"add "+keywordName+": NAME to its schema, with a NAME of ASCII letters and digits")
	}
	return ""
}

// valueName declares the name in code of an enumeration's value. Own is its entry in x-names, or nil.
func (s *namespace) valueName(item, own *yaml.Node) string {
	switch {
	case own != nil:
		return s.ownName(own, "a name in "+keywordNames)
	case len(Words(item.Value)) == 0:
		s.add(item, "NAME_INVALID", fmt.Sprintf("the value %.60q cannot become a name in code", item.Value),
			fmt.Sprintf("add %s: {%q: NAME} beside enum, with a NAME of ASCII letters and digits", keywordNames, item.Value))
	default:
		s.distinct(item.Value, s.pos(item))
	}
	return ""
}

// valueNames returns the entries of an enumeration's x-names, by value.
func (r *reader) valueNames(schema *yaml.Node, items []*yaml.Node) map[string]*yaml.Node {
	names := make(map[string]*yaml.Node, len(items))
	for _, item := range items {
		names[item.Value] = nil
	}
	mapping := get(schema, keywordNames)
	if !r.expect(mapping, yaml.MappingNode, keywordNames) || len(items) == 0 {
		return names
	}
	for key, name := range pairs(mapping) {
		if _, listed := names[key.Value]; listed {
			names[key.Value] = name
		} else {
			r.add(key, "VALUE_UNKNOWN", fmt.Sprintf("%s has %.60q, but enum does not", keywordNames, key.Value),
				r.suggest(key.Value, maps.Keys(names), "write each entry as VALUE: NAME"))
		}
	}
	return names
}
