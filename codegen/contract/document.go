package contract

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/input"
)

// The tags that the YAML parser gives scalars.
const (
	tagString = "!!str"
	tagInt    = "!!int"
	tagFloat  = "!!float"
	tagBool   = "!!bool"
	tagNull   = "!!null"
	tagTime   = "!!timestamp"
	tagMerge  = "!!merge"
)

// document parses a file as an editor saved it. The tree that it returns has no aliases, merge keys
// or duplicate keys. It is nil if the file cannot be read at all.
func (r *reader) document(content []byte) *yaml.Node {
	if len(content) > FileBytesMax {
		r.tooLarge()
		return nil
	}
	text, err := input.Text(content)
	if err != nil {
		r.add(nil, "YAML_SYNTAX", err.Error(), "save the file as UTF-8")
		return nil
	}
	root := r.syntaxTree(text)
	if root == nil {
		return nil
	}
	e := expander{reader: r, anchors: map[*yaml.Node]*extent{}}
	root, _ = e.expand(root, 1)
	if e.failed {
		return nil
	}
	return root
}

func (r *reader) tooLarge() {
	r.add(nil, "LIMIT", fmt.Sprintf("the file is larger than %d MiB", FileBytesMax>>20), "split it into several contracts")
}

// syntaxTree parses JSON or one YAML document.
func (r *reader) syntaxTree(text []byte) *yaml.Node {
	// The YAML parser rejects some valid JSON, such as the escapes of an emoji.
	tree, err := parseJSON(text)
	if err == nil {
		return tree
	}
	if lone, ok := errors.AsType[*surrogateError](err); ok {
		r.add(lone.at, "YAML_SYNTAX", lone.Error(), "write the whole character, or both escapes of its pair")
		return nil
	}
	var root *yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			if root == nil {
				r.add(nil, "YAML_EMPTY", "the file is empty", `delete it and run "fitz contract init"`)
			}
			return root
		case err != nil:
			r.syntaxError(text, err)
			return nil
		case len(doc.Content) == 0 || doc.Content[0].Tag == tagNull: // as after a final ---
		case root != nil:
			r.add(&doc, "YAML_DOCUMENTS", "a second document starts here", "keep one contract in a file")
			return nil
		default:
			root = doc.Content[0]
		}
	}
}

func (r *reader) syntaxError(text []byte, err error) {
	line, cause := input.YAMLSyntax(text)
	problem, fix, hasFix := strings.Cut(cause, ": ")
	if !hasFix {
		fix = "check the indentation and brackets, and quote a value that contains a colon, # or braces"
	}
	lines := bytes.Split(text, []byte("\n"))
	near := max(line-3, 0) // the parser takes a // comment for a value, and fails up to two lines later
	unquoted := slices.IndexFunc(lines[:line], hasUnquotedReference)
	switch comment := slices.IndexFunc(lines[near:line], startsComment); {
	case line == 0:
		problem = err.Error()
	case strings.Contains(err.Error(), "unknown anchor") && utf8.Valid(lines[line-1]):
		problem, fix = "an alias has no anchor", "define &NAME above it, or quote a value that starts with *"
	case comment >= 0:
		line = near + comment + 1
		problem, fix = "// starts no comment in YAML or JSON", "remove the comment, or start it with #"
	case unquoted >= 0: // the parser fails wherever the open brace first matters
		line = unquoted + 1
		problem, fix = "# starts a comment here", `put the reference in quotes: "`+refPrefix+`NAME"`
	case unquotedCron.Match(lines[line-1]):
		problem, fix = "YAML reserves * and @ at the start of a value", "put the cron expression in quotes"
	case bytes.Contains(lines[line-1], []byte("/{")):
		fix = "put a route with a {parameter} in quotes"
	}
	r.found.Add(Pos{File: r.file, Line: line, Col: 1}, "YAML_SYNTAX", problem, fix)
}

// unquotedCron matches a cron expression that YAML cannot read without quotes, but no alias.
var unquotedCron = regexp.MustCompile(`\bcron:\s+(@|\*[ /])`)

func hasUnquotedReference(line []byte) bool {
	before, _, found := bytes.Cut(line, []byte("{$ref: #"))
	return found && !bytes.Contains(before, []byte("#"))
}

func startsComment(line []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(line), []byte("//")) }

// extent is how large a node is once its aliases are expanded.
type extent struct{ bytes, depth int }

// expander replaces aliases by the nodes that they name. It shares those nodes and only adds up
// their sizes, so aliases that multiply cost nothing before they are rejected.
type expander struct {
	*reader
	anchors map[*yaml.Node]*extent // of the anchors that are complete
	failed  bool
}

func (e *expander) fail(n *yaml.Node, rule, problem, fix string) {
	if !e.failed {
		e.add(n, rule, problem, fix)
	}
	e.failed = true
}

func (e *expander) expand(n *yaml.Node, depth int) (*yaml.Node, extent) {
	size := extent{len(n.Value) + 1, 1}
	at := n
	if n.Kind == yaml.AliasNode {
		known := e.anchors[n.Alias]
		if known == nil {
			e.fail(n, "YAML_ALIAS", "the alias is inside its own anchor", "refer to a recursive type with $ref")
			return n, size
		}
		n, size = n.Alias, *known
	}
	if depth+size.depth-1 > DepthMax {
		e.fail(at, "LIMIT", fmt.Sprintf("this is nested deeper than %d levels", DepthMax), "flatten it")
	}
	if e.failed || at != n {
		return n, size
	}
	if n.Style&yaml.TaggedStyle != 0 && (n.Tag != tagString || n.Kind != yaml.ScalarNode) {
		e.fail(n, "YAML_TAG", fmt.Sprintf("the tag %.60q is not supported", n.Tag), "remove it, or quote a value that starts with !")
	}
	for i, child := range n.Content {
		expanded, inner := e.expand(child, depth+1)
		n.Content[i] = expanded
		size = extent{size.bytes + inner.bytes, max(size.depth, inner.depth+1)}
		if size.bytes > FileBytesMax {
			e.fail(child, "LIMIT", fmt.Sprintf("with its aliases expanded, the file is larger than %d MiB", FileBytesMax>>20),
				"share types with $ref instead")
		}
		if e.failed {
			return n, size
		}
	}
	if n.Kind == yaml.MappingNode {
		e.flatten(n)
	}
	if n.Anchor != "" {
		e.anchors[n] = &extent{size.bytes, size.depth}
	}
	return n, size
}

// flatten removes the duplicate keys of a mapping, and replaces a merge key by the keys that it adds.
// The mapping's own keys win, and then those of the earlier source.
func (e *expander) flatten(n *yaml.Node) {
	first := make(map[string]*yaml.Node, len(n.Content)/2)
	merges := false
	var own []*yaml.Node
	for key, value := range pairs(n) {
		switch earlier := first[key.Value]; {
		case key.Kind != yaml.ScalarNode:
			e.add(key, "YAML_KEY", "a key must be a single name", "quote a value that starts with { or [")
		case earlier != nil:
			e.add(key, "YAML_DUPLICATE", fmt.Sprintf("the key %.60q is already on line %d", key.Value, earlier.Line), "keep one of the two")
		default:
			first[key.Value] = key
			own = append(own, key, value)
			merges = merges || key.Tag == tagMerge
		}
	}
	n.Content = own
	if !merges {
		return
	}
	var all []*yaml.Node
	for key, value := range pairs(n) {
		if key.Tag != tagMerge {
			all = append(all, key, value)
			continue
		}
		sources := []*yaml.Node{value}
		if value.Kind == yaml.SequenceNode {
			sources = value.Content
		}
		for _, source := range sources {
			if source.Kind != yaml.MappingNode {
				e.add(key, "YAML_MERGE", "<< merges only mappings", "give it the alias of a mapping, or a list of them")
			}
			for merged, value := range pairs(source) {
				if first[merged.Value] == nil {
					first[merged.Value] = merged
					all = append(all, merged, value)
				}
			}
		}
	}
	n.Content = all
}
