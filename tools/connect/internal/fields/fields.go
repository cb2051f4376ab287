// Package fields reads a YAML document setting by setting. It collects every problem with its line, and reports the
// keys that nothing has read.
package fields

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// problemsMax limits the problems that one error lists.
const problemsMax = 20

// Map is a YAML mapping. A method that finds an invalid value records a problem and returns the default.
type Map struct {
	doc  *document
	path string // of the mapping, with a trailing dot unless it is the root
	node *yaml.Node
	read []string
	// files are the paths that its own settings have read.
	files []string
}

type document struct {
	dir      string // of relative paths; empty if the document may not name files
	maps     []*Map
	problems []problem
	secrets  []string
	contents map[string][]byte // of the files that were read, by path
}

type problem struct {
	line int
	text string
}

// Parse reads a document that is one mapping. Paths in it are relative to dir. With an empty dir, it can name no file.
func Parse(content []byte, dir string) (*Map, error) {
	text, err := input.Text(content)
	if err != nil {
		return nil, err
	}
	if line, cause := input.YAMLSyntax(text); line > 0 {
		return nil, fmt.Errorf("line %d: %s", line, display.Text(cause))
	}
	var root *yaml.Node
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var next yaml.Node
		if err := decoder.Decode(&next); err == io.EOF {
			break
		} else if err != nil {
			return nil, err
		}
		if len(next.Content) == 0 || isNull(next.Content[0]) {
			continue
		}
		if root != nil {
			return nil, fmt.Errorf("line %d: a second YAML document: put each in a file of its own", next.Line)
		}
		root = next.Content[0]
	}
	if root == nil {
		return nil, errors.New("the file has no settings")
	}
	if root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: expected settings of the form `name: value`", root.Line)
	}
	if err := checkKeys(root); err != nil {
		return nil, err
	}
	return (&document{dir: dir, contents: map[string][]byte{}}).open("", root), nil
}

// checkKeys returns an error for the first mapping at or below n that has too many keys.
func checkKeys(n *yaml.Node) error {
	if err := input.YAMLKeys(n); err != nil {
		return fmt.Errorf("line %d: the mapping %w", n.Line, err)
	}
	for _, child := range n.Content {
		if err := checkKeys(child); err != nil {
			return err
		}
	}
	return nil
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

func (d *document) open(path string, node *yaml.Node) *Map {
	m := &Map{doc: d, path: path, node: node}
	d.maps = append(d.maps, m)
	seen := map[string]bool{}
	for i := 0; i < len(node.Content); i += 2 {
		key := node.Content[i]
		if seen[key.Value] {
			d.problems = append(d.problems, problem{key.Line, path + key.Value + ": given twice"})
		}
		seen[key.Value] = true
	}
	return m
}

// Err returns the problems of the whole document, one a line, including the keys that were not read.
func (m *Map) Err() error {
	problems := slices.Clone(m.doc.problems)
	for _, one := range m.doc.maps {
		for i := 0; i < len(one.node.Content); i += 2 {
			if key := one.node.Content[i]; !slices.Contains(one.read, key.Value) {
				problems = append(problems, problem{key.Line, one.unknown(key.Value)})
			}
		}
	}
	slices.SortStableFunc(problems, func(a, b problem) int { return cmp.Compare(a.line, b.line) })
	var errs []error
	for _, p := range problems[:min(len(problems), problemsMax)] {
		errs = append(errs, fmt.Errorf("line %d: %s", p.line, display.Text(p.text)))
	}
	return errors.Join(errs...)
}

func (m *Map) unknown(key string) string {
	if name, _, glued := strings.Cut(key, ":"); glued { // the rest could be a secret
		return m.path + name + ": YAML needs a space after the colon"
	}
	known := slices.Compact(slices.Sorted(slices.Values(m.read)))
	return m.path + key + ": unknown setting" + cmp.Or(input.Suggestion(key, known), "; there are "+strings.Join(known, ", "))
}

// Fail records a problem of a setting, unless it already has one.
func (m *Map) Fail(key, format string, args ...any) {
	line, prefix := m.node.Line, m.path+key+": "
	if value := m.value(key); value != nil {
		line = value.Line
	}
	if !slices.ContainsFunc(m.doc.problems, func(p problem) bool { return strings.HasPrefix(p.text, prefix) }) {
		m.doc.problems = append(m.doc.problems, problem{line, prefix + fmt.Sprintf(format, args...)})
	}
}

// value marks a key as read, and returns its value, or nil if it is absent or empty.
func (m *Map) value(key string) *yaml.Node {
	m.read = append(m.read, key)
	for i := 0; i < len(m.node.Content); i += 2 {
		if m.node.Content[i].Value != key {
			continue
		}
		value := cmp.Or(m.node.Content[i+1].Alias, m.node.Content[i+1])
		if !isNull(value) {
			return value
		}
	}
	return nil
}

// written reports whether a key is there, even without a value.
func (m *Map) written(key string) bool {
	for i := 0; i < len(m.node.Content); i += 2 {
		if m.node.Content[i].Value == key {
			return true
		}
	}
	return false
}

// Has reports whether a setting is given.
func (m *Map) Has(key string) bool { return m.value(key) != nil }

// Forbid reports whether a setting is given, without offering it as a known one when it is not.
func (m *Map) Forbid(key string) bool {
	given := m.Has(key)
	if !given {
		m.read = m.read[:len(m.read)-1]
	}
	return given
}

// Keys returns all keys in their order, and marks them as read.
func (m *Map) Keys() (keys []string) {
	for i := 0; i < len(m.node.Content); i += 2 {
		keys = append(keys, m.node.Content[i].Value)
	}
	m.read = append(m.read, keys...)
	return keys
}

// Map returns a nested mapping, which is empty if it is absent. Call it once for a key.
func (m *Map) Map(key string) *Map {
	value := m.value(key)
	if value != nil && value.Kind != yaml.MappingNode {
		m.Fail(key, "expected settings of the form {name: value}")
		value = nil
	}
	return m.doc.open(m.path+key+".", cmp.Or(value, &yaml.Node{Line: m.node.Line}))
}
