package contract

import (
	"errors"
	"fmt"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/internal/input"
)

// Format is the version of the file format that this package reads.
const Format = "1"

var fileKeys = keys{
	[]string{"contract", "format"},
	[]string{"description", "types", "queues", "streams", "consumers", "keys", "calls", "notices", "schedules", "services", "$schema"},
}

// Load reads and checks a contract file. It returns the contract, or all findings in the order of
// their positions, or an error if the file cannot be read.
func Load(path string) (*Contract, findings.List, error) {
	content, err := input.ReadFile(path, FileBytesMax)
	if tooLarge := (*input.TooLargeError)(nil); errors.As(err, &tooLarge) {
		r := reader{file: path}
		r.tooLarge()
		return nil, r.found, nil
	}
	if err != nil {
		return nil, nil, err
	}
	c, found := Parse(path, content)
	return c, found, nil
}

// Parse is Load for the content of a file. The name appears in positions.
func Parse(name string, content []byte) (*Contract, findings.List) {
	r := reader{file: name, contract: &Contract{types: map[string]*Type{}, entries: map[string]*Entry{}}}
	r.root(r.document(content))
	if len(r.found) > 0 {
		return nil, r.found.Sorted()
	}
	return r.contract, nil
}

func (r *reader) root(document *yaml.Node) {
	if !r.expect(document, yaml.MappingNode, "a contract") {
		return
	}
	root := *document
	root.Content = nil
	for key, value := range pairs(document) {
		if !strings.HasPrefix(key.Value, "x-") { // a place for anchors
			root.Content = append(root.Content, key, value)
		}
	}
	if format, ok := r.text(get(&root, "format"), "format"); ok && format != Format {
		r.add(get(&root, "format"), "FORMAT", fmt.Sprintf("format %.60q is unknown", format), "write format: "+Format+", or upgrade fitz")
		return
	}
	r.mapping(&root, "a contract", fileKeys)
	r.contractName(get(&root, "contract"))
	r.contract.Description = r.description(&root)
	types, ok := r.section(&root, "types", TypesMax)
	if !ok {
		return // every reference would be reported too
	}
	r.types(types)
	names := r.namespace("entry", "_-")
	for _, kind := range entryKinds {
		section, _ := r.section(&root, string(kind), EntriesMax)
		for key, value := range pairs(section) {
			names.declare(key.Value, r.pos(key))
			r.entry(kind, key, value)
		}
	}
	schedules, _ := r.section(&root, "schedules", EntriesMax)
	r.schedules(schedules)
	r.overlaps()
	services, _ := r.section(&root, "services", EntriesMax)
	r.services(services)
	if len(r.found) == 0 { // this check needs complete types and settings
		r.checkEndings()
	}
}

// section returns a top-level mapping, which may be absent or empty, and whether it is valid.
func (r *reader) section(root *yaml.Node, name string, limit int) (*yaml.Node, bool) {
	n := get(root, name)
	if n == nil || n.Tag == tagNull {
		return nil, true
	}
	if !r.expect(n, yaml.MappingNode, name) || !r.within(n, len(n.Content)/2, limit, name) {
		return nil, false
	}
	return n, true
}

func (r *reader) contractName(n *yaml.Node) {
	name, ok := r.text(n, "contract")
	if !ok {
		return
	}
	if n.Tag == tagNull {
		r.add(n, "SHAPE", "contract must be a name, not null", "name the application")
	}
	r.contract.Name, r.contract.Pos = name, r.pos(n)
	r.namespace("contract", "_-").declare(name, r.pos(n))
	if name != strings.ToLower(name) {
		r.add(n, "NAME_INVALID", fmt.Sprintf("the contract name %.60q has capitals, but it names files and packages", name), "write it in lower case")
	}
}
