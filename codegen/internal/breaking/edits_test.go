package breaking

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/fstest"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
)

// editor makes one random edit to the YAML of one domain. It knows nothing about which edits break a peer. Whatever it
// adds is called "added", and whatever it renames gets the prefix "renamed_".
type editor struct {
	t      *testing.T
	random *rand.Rand
	files  fstest.MapFS
	docs   map[string]*yaml.Node // the files that were opened, and are written back
	domain string
	gated  bool // the addition needs a capability that no released peer has, so it is never sent to one
}

// edits are the kinds of edits. Each returns what it did, or "" if the domain offers no place for it.
var edits = []func(*editor) string{
	(*editor).insertField, (*editor).appendTail, (*editor).removeField, (*editor).swapFields, (*editor).renameField,
	(*editor).changeWidth, (*editor).changePresence, (*editor).changeRange, (*editor).changeSize, (*editor).renumberMessage,
	(*editor).addMessage, (*editor).addEnumValue, (*editor).renumberEnumValue, (*editor).changeError, (*editor).appendTail,
}

func pick[T any](e *editor, items ...T) (item T) {
	if len(items) > 0 {
		item = items[e.random.IntN(len(items))]
	}
	return item
}

func (e *editor) parse(text string) *yaml.Node {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		e.t.Fatal(err)
	}
	return doc.Content[0]
}

func (e *editor) open(file string) *yaml.Node {
	if e.docs[file] == nil {
		e.docs[file] = e.parse(string(e.files[file].Data))
	}
	return e.docs[file]
}

// load writes the edited files back, and loads the spec from them.
func (e *editor) load() (*model.Spec, error) {
	for file, doc := range e.docs {
		text, err := yaml.Marshal(doc)
		if err != nil {
			e.t.Fatal(err)
		}
		e.files[file].Data = text
	}
	return load.Wire(e.files, "fitz.yaml")
}

// peer returns a peer of the edited spec, which must be valid.
func (e *editor) peer() *peer {
	e.t.Helper()
	spec, err := e.load()
	if err != nil {
		e.t.Fatal(err)
	}
	return newPeer(e.t, spec)
}

// get returns the value of a key, or an empty node.
func get(n *yaml.Node, key string) *yaml.Node {
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return &yaml.Node{}
}

func (e *editor) set(n *yaml.Node, key, value string) {
	if old := get(n, key); old.Kind != 0 {
		*old = *e.parse(value)
		return
	}
	n.Content = append(n.Content, e.parse(key), e.parse(value))
}

// nodes returns every node of the domain's file that matches.
func (e *editor) nodes(matches func(*yaml.Node) bool) (found []*yaml.Node) {
	var walk func(*yaml.Node)
	walk = func(n *yaml.Node) {
		if matches(n) {
			found = append(found, n)
		}
		for _, child := range n.Content {
			walk(child)
		}
	}
	walk(e.root())
	return found
}

func (e *editor) root() *yaml.Node { return e.open("domains/" + e.domain + ".yaml") }

func (e *editor) having(key string) *yaml.Node {
	return pick(e, e.nodes(func(n *yaml.Node) bool { return get(n, key).Kind != 0 })...)
}

// plain reports whether a field is an integer or a boolean that is always present and that no layout depends on.
func plain(field *yaml.Node) bool {
	typ, name := get(field, "type").Value, get(field, "name").Value
	return (widths[typ] > 0 || typ == "bool") && get(field, "presence").Kind == 0 && name != "held" && name != "capabilities"
}

// field picks a plain field, and returns its list and its index. It leaves out the stream filter, whose content the
// golden vectors do not cover.
func (e *editor) field(also func(list []*yaml.Node, i int) bool) (*yaml.Node, int) {
	type place struct {
		list *yaml.Node
		i    int
	}
	filter := get(get(get(e.root(), "structs"), "conditions"), "fields")
	var places []place
	for _, list := range e.nodes(func(n *yaml.Node) bool { return n.Kind == yaml.SequenceNode && n != filter }) {
		for i, f := range list.Content {
			if plain(f) && (also == nil || also(list.Content, i)) {
				places = append(places, place{list, i})
			}
		}
	}
	p := pick(e, places...)
	return p.list, p.i
}

func describe(what string, n *yaml.Node) string { return fmt.Sprintf("%s at line %d", what, n.Line) }

// needs picks no capability, a released one, or a new one.
func (e *editor) needs() string {
	name := pick(e, "", "lifecycle", "fresh")
	if name == "" {
		return ""
	}
	e.gated = name == "fresh"
	list := get(e.open("wire.yaml"), "capabilities")
	list.Content = append(list.Content, e.parse("{bit: 30, name: fresh, announced: true}"))
	return ", needs: " + name
}

func (e *editor) insertField() string {
	list, i := e.field(nil)
	what := describe("insert a field", list.Content[i])
	list.Content = slices.Insert(list.Content, i, e.parse("{name: added, type: "+pick(e, "u8", "u32", "u64", "uuid")+"}"))
	return what
}

func (e *editor) appendTail() string {
	message := e.having("message")
	list := get(message, pick(e, "request", "reply"))
	if get(message, "class").Kind != 0 {
		list = get(message, "fields")
	}
	if list.Kind != yaml.SequenceNode || len(list.Content) > 0 && e.endless(list.Content[len(list.Content)-1]) {
		return ""
	}
	field := "{name: added, type: u32, presence: " + pick(e, "tail_flag", "tail, default: 0") + e.needs() + "}"
	list.Content = append(list.Content, e.parse(field))
	return describe("append "+field, list)
}

// endless reports whether a field takes all remaining bytes, so that the rules allow no field after it.
func (e *editor) endless(field *yaml.Node) bool { return get(field, "presence").Value == "rest" }

func (e *editor) removeField() string {
	list, i := e.field(func(list []*yaml.Node, _ int) bool { return len(list) > 1 })
	if list == nil {
		return ""
	}
	what := describe("remove the field", list.Content[i])
	list.Content = slices.Delete(list.Content, i, i+1)
	return what
}

func (e *editor) swapFields() string {
	list, i := e.field(func(list []*yaml.Node, i int) bool { return i > 0 && plain(list[i-1]) })
	if list == nil {
		return ""
	}
	list.Content[i-1], list.Content[i] = list.Content[i], list.Content[i-1]
	return describe("swap the fields", list.Content[i])
}

func (e *editor) renameField() string {
	list, i := e.field(nil)
	e.rename(list, i)
	return describe("rename the field", list.Content[i])
}

// rename renames a field and its operation's references to it, as the spec's rules require.
func (e *editor) rename(list *yaml.Node, i int) {
	name := get(list.Content[i], "name")
	was, uses := name.Value, []*yaml.Node{name}
	for _, op := range get(e.root(), "operations").Content {
		paged := get(op, "paged")
		switch list {
		case get(op, "request"):
			uses = append(uses, get(paged, "by"))
			uses = append(uses, get(get(op, "idempotent"), "by").Content...)
		case get(op, "reply"):
			uses = append(uses, get(paged, "next"), get(paged, "more"))
		}
	}
	for _, n := range uses {
		if n.Value == was {
			n.Value = "renamed_" + n.Value
		}
	}
}

func unconstrained(list []*yaml.Node, i int) bool {
	keys := []string{"min", "max", "const", "format"}
	return get(list[i], "type").Value != "bool" && !slices.ContainsFunc(keys, func(k string) bool { return get(list[i], k).Kind != 0 })
}

func (e *editor) changeWidth() string {
	list, i := e.field(unconstrained)
	if list == nil {
		return ""
	}
	typ := pick(e, "u16", "u32", "u64") // perhaps the type that it has
	e.set(list.Content[i], "type", typ)
	return describe("change the type to "+typ, list.Content[i])
}

func (e *editor) changePresence() string {
	list, i := e.field(unconstrained)
	if list == nil {
		return ""
	}
	e.set(list.Content[i], "presence", "flag")
	return describe("add a presence byte", list.Content[i])
}

func (e *editor) changeRange() string {
	field := e.having("max")
	if field == nil || get(field, "above").Value == "clamp" { // a codec does not clamp
		return ""
	}
	value := e.scaled(get(field, "max").Value)
	e.set(field, "max", value)
	return describe("set max to "+value, field)
}

// scaled returns a limit's default, halved or doubled.
func (e *editor) scaled(limit string) string {
	n, err := strconv.Atoi(get(get(get(e.open("bounds.yaml"), "bounds"), limit), "default").Value)
	if err != nil {
		e.t.Fatal(err)
	}
	return strconv.Itoa(pick(e, n/2, n*2))
}

func (e *editor) changeSize() string {
	limits := get(e.open("bounds.yaml"), "bounds")
	field := pick(e, e.nodes(func(n *yaml.Node) bool {
		size, _ := strconv.Atoi(get(get(limits, get(n, "bound").Value), "default").Value)
		typ := get(n, "type").Value
		inFilter := get(n, "name").Value == "text"
		return (typ == "string" || typ == "bytes") && size < 19000 && !inFilter // the doubled size must be among the frames
	})...)
	if field == nil {
		return ""
	}
	value := e.scaled(get(field, "bound").Value)
	e.set(limits, "other_max", "{default: "+value+"}")
	e.set(field, "bound", "other_max")
	return describe("limit the size to "+value, field)
}

func (e *editor) freeNumber() string {
	n, _ := strconv.Atoi(get(e.root(), "number").Value)
	return strconv.Itoa(n*100 + 70)
}

func (e *editor) renumberMessage() string {
	message := e.having("message")
	e.set(message, "message", e.freeNumber())
	return describe("renumber the message", message)
}

func (e *editor) addMessage() string {
	text := fmt.Sprintf("{message: %s, class: control, direction: %s, fields: [{name: added, type: u8}]%s}",
		e.freeNumber(), pick(e, "to_client", "to_broker", "both"), e.needs())
	e.set(get(e.root(), "messages"), "added", text)
	return "add the message " + text
}

func (e *editor) addEnumValue() string {
	enum := e.having("closed")
	if enum == nil {
		return ""
	}
	e.set(get(enum, "values"), "extra", "{value: 77}")
	return describe("add a value", enum)
}

func (e *editor) renumberEnumValue() string {
	value := pick(e, e.nodes(func(n *yaml.Node) bool {
		return get(n, "value").Kind != 0 && get(n, "fields").Kind == 0
	})...)
	if value == nil {
		return ""
	}
	e.set(value, "value", "77")
	return describe("renumber the value", value)
}

func (e *editor) changeError() string {
	codes := get(e.open("errors.yaml"), "errors")
	if e.random.IntN(2) == 0 {
		e.set(codes, "SESSION_EXTRA", "{code: 9998, retry: backoff, class: ServerError}")
		return "add an error code"
	}
	name := codes.Content[2*e.random.IntN(len(codes.Content)/2)].Value
	e.set(get(codes, name), "code", "9998")
	return "renumber " + name
}
