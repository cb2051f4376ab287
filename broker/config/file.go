package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// largestFile bounds what is read of a configuration file.
const largestFile = 1 << 20

// file is a configuration file as it was read: values as text with the place of each.
type file struct {
	values    map[string]given
	limits    []fileLimit
	listeners []fileListener
	wrong     map[string]bool // keys whose value was reported, so that nothing is judged by their defaults
}

type fileLimit struct {
	name  string
	value given
}

// fileListener is one entry of the list `listeners`.
type fileListener struct {
	name                            string
	from                            string
	Transport, Address, Auth, Hello given
	Mode, Allow, HTTPAPI            given
	tls                             fileTLS
}

// fileTLS is the key tls of a listener.
type fileTLS struct {
	from  string // place of the key; empty when there is none
	off   bool
	parts tlsParts
}

// reader reads one file and collects its mistakes.
type reader struct {
	path     string
	problems *Problems
	out      *file
}

// Types of settings that are read in a way of their own.
const (
	typeList      = "list"
	typeTextMap   = "text_map"
	typeNumberMap = "number_map"
	typeSecret    = "secret"
	typePath      = "path"
)

// tagText is what a text is to the YAML reader.
const tagText = "!!str"

// tagAny stands for a scalar of any type, whose value is checked later.
const tagAny = ""

// keyListeners is the list of further listeners.
const keyListeners = "listeners"

// readFile reads the file at path; an empty path is an empty file.
func readFile(path string, problems *Problems) *file {
	r := &reader{path: path, problems: problems, out: &file{values: map[string]given{}, wrong: map[string]bool{}}}
	if path == "" {
		return r.out
	}
	text, err := input.ReadText(path, largestFile)
	if err != nil {
		*problems = append(*problems, Problem{path, "cannot be read: " + reason(err)})
		return r.out
	}
	var document, second yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	switch err := decoder.Decode(&document); {
	case err == io.EOF:
		return r.out // nothing but comments
	case err != nil:
		*problems = append(*problems, syntaxProblem(path, text))
		return r.out
	}
	r.root(document.Content[0])
	switch err := decoder.Decode(&second); {
	case err == nil && isEmpty(second.Content[0]) && decoder.Decode(new(yaml.Node)) == io.EOF: // a closing ---
	case err == nil:
		r.problem(&second, "a second document; the file must hold one")
	case err != io.EOF:
		*problems = append(*problems, syntaxProblem(path, text))
	}
	return r.out
}

// reason is an error without the path that is printed beside it.
func reason(err error) string {
	if path, is := errors.AsType[*fs.PathError](err); is {
		return path.Err.Error()
	}
	return err.Error()
}

// syntaxProblem describes the first syntax error of a file that has one.
func syntaxProblem(path string, text []byte) Problem {
	line, cause := input.YAMLSyntax(text)
	return Problem{fmt.Sprintf("%s:%d", path, line), cause}
}

// unknownKey reports a key that is not one of known. It is quoted if it has characters that are easy to miss.
func (r *reader) unknownKey(at *yaml.Node, known ...string) {
	key := at.Value
	if quoted := strconv.Quote(key); quoted != `"`+key+`"` {
		key = quoted
	}
	r.problem(at, "unknown key %s%s", key, input.Suggestion(at.Value, known))
}

// isEmpty reports whether n has no value, as when all lines below a key are commented out.
func isEmpty(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

func (r *reader) place(n *yaml.Node) string { return fmt.Sprintf("%s:%d", r.path, n.Line) }

func (r *reader) problem(n *yaml.Node, format string, args ...any) {
	*r.problems = append(*r.problems, Problem{r.place(n), fmt.Sprintf(format, args...)})
}

// mapping is entries for a mapping whose keys are names of settings, of which there can be only so many.
func (r *reader) mapping(n *yaml.Node, what string, f func(key string, at, value *yaml.Node)) {
	if err := input.YAMLKeys(n); err != nil {
		r.problem(n, "%s %v", what, err)
		return
	}
	r.entries(n, what, f)
}

// entries calls f for every key of a mapping. Duplicates, anchors and keys that are no text are mistakes.
func (r *reader) entries(n *yaml.Node, what string, f func(key string, at, value *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		r.problem(n, "%s must be a mapping", what)
		return
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		switch {
		case key.Kind != yaml.ScalarNode || key.Tag != tagText && key.Tag != "!!int": // a tenant may be named 1234
			r.problem(key, "a key must be text")
		case seen[key.Value] != 0:
			r.problem(key, "%s is repeated, first in line %d", key.Value, seen[key.Value])
		case value.Kind == yaml.AliasNode || value.Anchor != "":
			r.problem(value, "%s: anchors and aliases are not supported", key.Value)
		default:
			seen[key.Value] = key.Line
			f(key.Value, key, value)
		}
	}
}

func (r *reader) root(n *yaml.Node) {
	if isEmpty(n) {
		return
	}
	r.mapping(n, "the file", func(key string, at, value *yaml.Node) {
		before := len(*r.problems)
		defer func() { r.out.wrong[key] = len(*r.problems) > before }()
		listener := slices.IndexFunc(settings.Listeners, func(l settings.Listener) bool { return l.Name == key })
		setting := slices.IndexFunc(settings.All, func(s settings.Setting) bool { return s.Name == key })
		switch {
		case key == keyListeners:
			r.listenerList(value)
		case key == keyCluster:
			r.section(key, value)
		case listener >= 0 && value.Tag == "!!bool" && isOff(value.Value):
			r.out.values[key] = given{text: AddressOff, from: r.place(value)}
		case listener >= 0:
			r.scalar(key, value, "!!str", "text such as "+settings.Listeners[listener].Address)
		case setting >= 0 && key != settings.SettingConfig.Name:
			r.setting(settings.All[setting], value)
		default:
			r.unknownKey(at, rootKeys()...)
		}
	})
}

// section reads a mapping whose keys are the names of settings without the section's name: tls.ca in the section
// cluster is the setting cluster_tls_ca.
func (r *reader) section(name string, n *yaml.Node) {
	if isEmpty(n) {
		return
	}
	var keys []string
	for _, s := range settings.All {
		if rest, ok := strings.CutPrefix(s.Name, name+"_"); ok {
			key, _, _ := strings.Cut(rest, "_")
			keys = append(keys, key)
		}
	}
	r.mapping(n, name, func(key string, at, value *yaml.Node) {
		full := name + "_" + key
		switch i := slices.IndexFunc(settings.All, func(s settings.Setting) bool { return s.Name == full }); {
		case i >= 0:
			r.setting(settings.All[i], value)
		case slices.Contains(keys, key):
			r.section(full, value)
		default:
			r.unknownKey(at, keys...)
		}
	})
}

func (r *reader) setting(s settings.Setting, n *yaml.Node) {
	if first, ok := r.out.values[s.Name]; ok { // once in a section and once at the top
		r.problem(n, "%s is repeated, first at %s", s.Name, first.from)
		return
	}
	if isEmpty(n) && slices.Contains([]string{"limits", typeTextMap, typeNumberMap}, s.Type) {
		return
	}
	if s.Name == settings.SettingUnixMode.Name { // octal also without quotes
		r.scalar(s.Name, n, tagAny, "a file mode such as 0660")
		return
	}
	switch s.Type {
	case "limits":
		r.mapping(n, s.Name, func(name string, _, value *yaml.Node) {
			if v, ok := r.text(name, value, tagAny, "a number, a size or a duration"); ok {
				r.out.limits = append(r.out.limits, fileLimit{name, v})
			}
		})
	case typeTextMap:
		if s.Name == settings.SettingStorageQuota.Name { // a size may be a bare number
			r.pairs(s.Name, n, tagAny, "a size or off")
		} else {
			r.pairs(s.Name, n, tagText, "text")
		}
	case typeNumberMap:
		r.pairs(s.Name, n, "!!int", "a whole number")
	case typeList:
		if v, ok := r.list(s.Name, n); ok {
			r.out.values[s.Name] = v
		}
	case "bool":
		r.scalar(s.Name, n, "!!bool", "true or false")
	case "number":
		r.scalar(s.Name, n, "!!int", "a whole number")
	case "enum":
		if v, ok := r.word(s, s.Name, n); ok {
			r.out.values[s.Name] = v
		}
	default:
		r.scalar(s.Name, n, "!!str", "text")
	}
}

func (r *reader) scalar(key string, n *yaml.Node, tag, form string) {
	if v, ok := r.text(key, n, tag, form); ok {
		r.out.values[key] = v
	}
}

// pairs reads a mapping of names to scalars of one type.
func (r *reader) pairs(key string, n *yaml.Node, tag, form string) {
	v := given{from: r.place(n), pairs: []pair{}}
	r.entries(n, key, func(name string, _, value *yaml.Node) {
		if text, ok := r.text("the entry of "+key, value, tag, form); ok {
			v.pairs = append(v.pairs, pair{name, text.text, text.from})
		}
	})
	if n.Kind == yaml.MappingNode {
		r.out.values[key] = v
	}
}

// word reads a value of an enumeration, which need not be quoted also when it looks like a number.
func (r *reader) word(s settings.Setting, key string, n *yaml.Node) (given, bool) {
	if word := spelled(s.Values, n.Value); n.Kind == yaml.ScalarNode && slices.Contains(s.Values, word) {
		return given{text: word, from: r.place(n)}, true
	}
	return r.text(key, n, tagText, "one of "+strings.Join(s.Values, ", "))
}

// text returns a scalar of that type. For anything else it reports a problem, and returns a value
// that was not given.
func (r *reader) text(key string, n *yaml.Node, tag, form string) (given, bool) {
	if n.Kind != yaml.ScalarNode || !fits(n, tag) || n.Value == "" {
		if form == "text" && n.Value != "" && !isEmpty(n) {
			form += ": put it in quotes"
		}
		r.problem(n, "%s must be %s", key, form)
		return given{}, false
	}
	return given{text: n.Value, from: r.place(n)}, true
}

// fits reports whether a scalar can be read as the type tag. Quotes around a number or a boolean do not matter.
func fits(n *yaml.Node, tag string) bool {
	var err error
	switch {
	case n.Tag == tag, tag == tagAny:
	case tag == "!!int":
		_, err = input.Number(n.Value)
	case tag == "!!bool":
		_, err = input.Bool(n.Value)
	default:
		return false
	}
	return err == nil
}

// list reads a list. A single item needs no brackets, unless it has a comma and so could be meant as several.
func (r *reader) list(key string, n *yaml.Node) (given, bool) {
	items := n.Content
	switch {
	case n.Kind == yaml.ScalarNode && n.Tag == tagText && !strings.Contains(n.Value, ","):
		items = []*yaml.Node{n}
	case n.Kind != yaml.SequenceNode:
		r.problem(n, "%s must be a list, such as [a, b]", key)
		return given{}, false
	case n.Style == yaml.FlowStyle && len(items) > 1 && slices.ContainsFunc(items, mayBePartOfAName):
		r.problem(n, `%s has both "=" and a comma, so it could be one name or several: put each name in quotes`, key)
		return given{}, false
	}
	v := given{from: r.place(n)}
	for _, item := range items {
		if text, ok := r.text("an item of "+key, item, "!!str", "text"); ok {
			v.list = append(v.list, text.text)
		}
	}
	v.text = strings.Join(v.list, ",")
	return v, true
}

// mayBePartOfAName reports whether YAML may have cut an item out of a name such as CN=idp,O=acme.
func mayBePartOfAName(item *yaml.Node) bool {
	return item.Style == 0 && strings.Contains(item.Value, "=")
}

func (r *reader) listenerList(n *yaml.Node) {
	if n.Kind != yaml.SequenceNode {
		r.problem(n, "%s must be a list", keyListeners)
		return
	}
	if len(n.Content) == 0 {
		r.problem(n, "%s is empty; leave the key out for the default listeners alone", keyListeners)
	}
	for i, item := range n.Content {
		l := fileListener{name: fmt.Sprintf("%s[%d]", keyListeners, i), from: r.place(item)}
		r.mapping(item, l.name, func(key string, at, value *yaml.Node) { r.listenerKey(&l, key, at, value) })
		if item.Kind == yaml.MappingNode {
			r.out.listeners = append(r.out.listeners, l)
		}
	}
}

func (r *reader) listenerKey(l *fileListener, key string, at, value *yaml.Node) {
	targets := map[string]*given{"transport": &l.Transport, "address": &l.Address, "auth": &l.Auth, "hello": &l.Hello}
	switch target := targets[key]; {
	case key == "tls":
		l.tls.from = r.place(at)
		r.listenerTLS(&l.tls, value)
	case key == "mode":
		l.Mode, _ = r.text(key, value, tagAny, "a file mode such as 0660")
	case key == settings.SettingHTTPApi.Name:
		l.HTTPAPI, _ = r.text(key, value, "!!bool", "true or false")
	case key == "allow":
		l.Allow, _ = r.list(key, value)
	case target == nil:
		r.unknownKey(at, "transport", "address", "auth", "hello", "tls", "mode", "allow", settings.SettingHTTPApi.Name)
	default:
		*target, _ = r.text(key, value, "!!str", "text")
	}
}

// listenerTLS reads the key tls of a listener: off, or a mapping.
func (r *reader) listenerTLS(t *fileTLS, n *yaml.Node) {
	if n.Kind == yaml.ScalarNode && isOff(n.Value) {
		t.off = true
		return
	}
	r.mapping(n, "tls", func(key string, at, value *yaml.Node) {
		part := t.parts.part(key)
		if part == nil {
			r.unknownKey(at, "cert", "key", "client_ca", "client_auth", "min_version")
			return
		}
		if s := tlsSettings[slices.Index(t.parts.all(), part)]; s.Type == "enum" {
			*part, _ = r.word(s, key, value)
		} else {
			*part, _ = r.text(key, value, tagText, "text")
		}
	})
	if n.Kind != yaml.MappingNode {
		t.off = true // reported
	}
}
