package contract

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/internal/input"
)

// suggestionsMax is the number of findings after which no more names are suggested: each
// suggestion compares a name with all known ones.
const suggestionsMax = 100

// reader builds a contract from a tree and collects its errors. A method that gets a nil node
// returns nothing and reports nothing, since the absence has been reported if it is an error.
type reader struct {
	file     string
	found    findings.List
	contract *Contract
}

func (r *reader) pos(n *yaml.Node) Pos {
	if n == nil {
		return Pos{File: r.file, Line: 1, Col: 1}
	}
	return Pos{File: r.file, Line: n.Line, Col: n.Column}
}

func (r *reader) add(n *yaml.Node, rule, problem, fix string) {
	r.found.Add(r.pos(n), rule, problem, fix)
}

// suggest returns a fix that names the nearest known name, or else the given fix.
func (r *reader) suggest(name string, known iter.Seq[string], otherwise string) string {
	if len(r.found) < suggestionsMax && len(name) <= NameBytesMax {
		if nearest := input.Nearest(name, slices.Sorted(known)); nearest != "" {
			return fmt.Sprintf("did you mean %q?", nearest)
		}
	}
	return otherwise
}

// pairs yields the keys and values of a mapping, and nothing for another node.
func pairs(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
			if !yield(n.Content[i], n.Content[i+1]) {
				return
			}
		}
	}
}

// get returns the value of a key, or nil.
func get(n *yaml.Node, name string) *yaml.Node {
	for key, value := range pairs(n) {
		if key.Value == name {
			return value
		}
	}
	return nil
}

// isString reports whether a node is a string in JSON, which has no times.
func isString(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && (n.Tag == tagString || n.Tag == tagTime || n.Tag == tagMerge)
}

// shape describes a node in a message.
func shape(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case n.Tag == tagNull:
		return "null"
	case n.Tag == tagBool:
		return "a boolean"
	case isString(n):
		return "a string"
	}
	return "a number"
}

// expect reports whether a node is of a kind, and adds a finding if it exists and is not.
func (r *reader) expect(n *yaml.Node, kind yaml.Kind, what string) bool {
	if n == nil {
		return false
	}
	if n.Kind == kind && (n.Tag != tagNull || kind == yaml.ScalarNode && n.Value != "" && n.Value != "~") {
		return true
	}
	want, fix := "a single value", "write it without brackets, or in quotes"
	switch {
	case kind == yaml.MappingNode:
		want, fix = "a mapping", "write it as {key: value}, with a space after each colon"
	case kind == yaml.SequenceNode:
		want, fix = "a list", "write it as [a, b]"
	case n.Tag == tagNull:
		fix = "give it a value, in quotes if it starts with #"
	}
	r.add(n, "SHAPE", fmt.Sprintf("%s must be %s, not %s", what, want, shape(n)), fix)
	return false
}

// text returns a scalar as it is written, so that a name may be null or true.
func (r *reader) text(n *yaml.Node, what string) (string, bool) {
	if !r.expect(n, yaml.ScalarNode, what) {
		return "", false
	}
	return n.Value, true
}

func (r *reader) description(owner *yaml.Node) string {
	n := get(owner, "description")
	if n != nil && n.Tag == tagNull && n.Value != "" {
		return ""
	}
	text, _ := r.text(n, "description")
	return strings.TrimSpace(text)
}

// items returns the items of a list.
func (r *reader) items(n *yaml.Node, what string) []*yaml.Node {
	if !r.expect(n, yaml.SequenceNode, what) {
		return nil
	}
	return n.Content
}

// texts returns the distinct scalars of a list.
func (r *reader) texts(n *yaml.Node, what string) []Value {
	var values []Value
	seen := map[string]bool{}
	for _, item := range r.items(n, what) {
		text, ok := r.text(item, "an item of "+what)
		if ok && seen[text] {
			r.add(item, "DUPLICATE", fmt.Sprintf("%s lists %.60q twice", what, text), "keep one of the two")
		} else if ok {
			seen[text] = true
			values = append(values, Value{Text: text, Pos: r.pos(item)})
		}
	}
	return values
}

// keys lists the keys of one kind of mapping.
type keys struct{ required, optional []string }

func (k keys) all() []string { return slices.Concat(k.required, k.optional) }

// mapping reports whether a node is a mapping, and adds findings for its unknown and missing keys.
func (r *reader) mapping(n *yaml.Node, what string, known keys) bool {
	if !r.expect(n, yaml.MappingNode, what) {
		return false
	}
	for key, value := range pairs(n) {
		if !slices.Contains(known.required, key.Value) && !slices.Contains(known.optional, key.Value) {
			r.add(key, "KEY_UNKNOWN", fmt.Sprintf("%s has no key %.60q", what, key.Value),
				r.unknownKeyFix(key, value, known.all(), "use "+oneOf(known.all())))
		}
	}
	for _, name := range known.required {
		if get(n, name) == nil {
			r.add(n, "KEY_MISSING", fmt.Sprintf("%s needs the key %q", what, name), "add it")
		}
	}
	return true
}

// unknownKeyFix recognizes the two ways in which YAML makes a key of what was meant as a value.
func (r *reader) unknownKeyFix(key, value *yaml.Node, known []string, otherwise string) string {
	if value.Tag == tagNull && value.Value == "" {
		otherwise = "put a space after each colon, and quote a value that contains a comma"
	}
	return r.suggest(key.Value, slices.Values(known), otherwise)
}

// oneOf joins alternatives: "a, b or c".
func oneOf(names []string) string {
	const shown = 20
	switch last := len(names) - 1; {
	case last < 1:
		return strings.Join(names, "")
	case last >= shown:
		return fmt.Sprintf("%s or one of %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	default:
		return strings.Join(names[:last], ", ") + " or " + names[last]
	}
}

// within reports whether a count is within its limit, and adds a finding if not.
func (r *reader) within(n *yaml.Node, count, limit int, what string) bool {
	if count > limit {
		r.add(n, "LIMIT", fmt.Sprintf("there are %d %s, and the limit is %d", count, what, limit), "split them up")
	}
	return count <= limit
}

// namespace checks the names of one kind: their spelling, and that no two are the same in code.
type namespace struct {
	*reader
	what         string // "type"
	punctuation  string // allowed besides letters and digits
	collisionFix string
	seen         map[string]Value
}

func (r *reader) namespace(what, punctuation string) *namespace {
	return &namespace{reader: r, what: what, punctuation: punctuation, collisionFix: "rename one of them", seen: map[string]Value{}}
}

// convertible reports whether a name has only ASCII letters, digits and the punctuation, and starts with a
// letter. With leading, punctuation may precede that letter.
func convertible(name, punctuation string, leading bool) bool {
	start := name
	if leading {
		start = strings.TrimLeft(name, punctuation)
	}
	foreign := func(c rune) bool {
		return c > 'z' || !isLetter(byte(c)) && !isDigit(byte(c)) && !strings.ContainsRune(punctuation, c)
	}
	return start != "" && isLetter(start[0]) && !strings.ContainsFunc(name, foreign) && len(name) <= NameBytesMax
}

func (s *namespace) declare(name string, pos Pos) {
	if !convertible(name, s.punctuation, false) {
		s.found.Add(pos, "NAME_INVALID", fmt.Sprintf("the %s name %.60q cannot become a name in code", s.what, name),
			fmt.Sprintf("start with a letter, and use at most %d ASCII letters, digits and %s", NameBytesMax,
				strings.Join(strings.Split(s.punctuation, ""), " ")))
		return
	}
	s.distinct(name, pos)
}

// distinct reports a name that an earlier one equals apart from case, or after conversion.
func (s *namespace) distinct(name string, pos Pos) {
	forms := [...]string{strings.ToLower(name), " " + Snake(name)}
	for i, form := range forms {
		if other, taken := s.seen[form]; taken {
			relation := [...]string{"differs only in case from", "has the same name in code as"}[i]
			if other.Text == name {
				relation = "has the same name as"
			}
			s.found.Add(pos, "NAME_COLLISION",
				fmt.Sprintf("the %s %.60q %s %.60q on line %d", s.what, name, relation, other.Text, other.Pos.Line), s.collisionFix)
			return
		}
	}
	for _, form := range forms {
		s.seen[form] = Value{Text: name, Pos: pos}
	}
}
