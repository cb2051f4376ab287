package breaking

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/spec/schema"
)

// harmless lists, by reason, the keys of the schema that cannot break a released peer. An entry covers the keys below it.
// The keys that the fingerprint leaves out as documentation need no entry.
var harmless = map[string][]string{
	"it describes the specification, not the protocol": {"index"},
	"it shapes an SDK or a program, which check:compat compares": {
		"sdk", "options", "broker", "admin", "answer", "metrics", "errors.local", "bounds.bounds.least", "bounds.bounds.operator_may_change",
		"method", "domain.operations.method", "domain.client", "field.nullable", "field.fraction_of",
		"domain.operations.other_methods", "domain.operations.sdk_name", "domain.structs.method",
		"wire.capabilities.required", "domain.enums.values.fails_with"},
	"its rows join those of the shared files, where their keys are compared": {
		"domain.declares"},
	"it shapes the HTTP API, which TestEndpointsKeepWhatHTTPClientsUse compares": {
		"domain.http", "http_mapping", "domain.operations.sessionless", "errors.errors.http_status"},
	"it decides only what the broker logs": {"domain.operations.audit"},
	"it describes what a handler checks, which TestTokenCheckAgreesWithTheBroker compares": {
		"domain.operations.access.also", "domain.operations.access.unless", "domain.operations.access.calls"},
	"it decides only how a client waits": {
		"domain.operations.priority", "domain.operations.waits_for_data", "domain.operations.delays_drain"},
	"it decides only what a client's sync reports": {"domain.operations.stores"},
	"the fields that it expands to are compared":   {"domain.field_sets", "field.include"},
	"names do not travel": {
		"domain.domain", "domain.operations.other_reply.name", "routes.schemes.segments", "wire.capabilities.name",
		"wire.close_reasons.name"},
	"it is text for people": {
		"bounds.bounds.unit", "bounds.bounds.scope", "errors.errors.carried_by", "field.text", "wire.close_text_max",
		"wire.fixed_texts.bound"},
	"it allots numbers, and those in use are compared": {"range", "errors.ranges", "errors.errors.domain", "domain.extra_numbers", "wire.reserved"},
	"a client keeps the number of any error":           {"domain.operations.errors"},
	"any valid page size works":                        {"domain.operations.paged.size"},
	"it decides how the broker does its work": {
		"domain.handler", "domain.operations.checked_by_handler", "field.late", "bounds.bounds.share", "bounds.bounds.no_share"},
	"only a new variant has it, which TestLaterParts compares": {"domain.unions.variants.needs"},
	"the release's value decides how other keys are compared":  {"bounds.bounds.chosen_by", "domain.enums.closed"},
	"only users' domains have it, and TestStoredStructGainsOnlyTrailingOptionalFields compares it": {
		"domain.stored"},
	"it may have no field yet, and TestStoredFieldsOfARowOnlyGrow compares it": {
		"domain.stored_fields"},
	"fitzgen rejects any other value": {
		"wire.framing.byte_order", "wire.framing.record.type.narrow", "wire.framing.record.type.wide",
		"wire.framing.record.length.type", "routes.grammar.forbidden"},
}

// examples are edits of the first release, for compared keys that have no use which can be changed mechanically.
var examples = map[string]replace{
	"routes.grammar.segments":      {"routes.yaml", "segments: route_segments_max", "segments: queue_wait_secs_max"},
	"wire.answer_forms.negotiated": {"wire.yaml", "negotiated: coded", "negotiated: plain"},
	"wire.envelopes.success":       {"wire.yaml", "success: {status: 0", "success: {status: 7"},
	"domain.operations.envelope":   {queue, "envelope: coded", "envelope: plain"},
	"field.count":                  {lease, "type: list<lease_item>,", "type: list<lease_item>, count: u16,"},
	"field.max_bytes":              {queue, "name: body,", "name: body, max_bytes: route_bytes_max,"},
	"field.presence.when.field":    {session, "field: capabilities", "field: version"},
}

// use is one occurrence of a key in the specification.
type use struct {
	file       string
	key, value *yaml.Node
}

// keyIndex holds every key of the schemas, such as domain.operations.read_only, with its uses. The keys of a shared
// definition start with its name, as in field.unit.
type keyIndex struct {
	schemas map[string]map[string]any
	uses    map[string][]use
}

// walk visits a part of a schema together with a value that it governs, which may be an empty node.
func (x *keyIndex) walk(schemaFile string, part any, name, file string, n *yaml.Node) {
	s, _ := part.(map[string]any)
	if s == nil {
		return
	}
	if ref, ok := s["$ref"].(string); ok && strings.Contains(ref, "#/$defs/") { // any other is a key of another file, and visited there
		target, definition, _ := strings.Cut(ref, "#/$defs/")
		if target == "" {
			target = schemaFile
		}
		x.walk(target, x.schemas[target]["$defs"].(map[string]any)[definition], definition, file, n)
	}
	properties, _ := s["properties"].(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		if slices.Contains(load.DocumentationKeys(), key) {
			continue
		}
		full, value := name+"."+key, get(n, key)
		uses := x.uses[full]
		if i := slices.Index(n.Content, value); i > 0 {
			uses = append(uses, use{file, n.Content[i-1], value})
		}
		x.uses[full] = uses
		x.walk(schemaFile, properties[key], full, file, value)
	}
	patterns, _ := s["patternProperties"].(map[string]any)
	for _, member := range append(slices.Collect(maps.Values(patterns)), s["items"], s["additionalProperties"]) {
		for _, child := range append([]*yaml.Node{{}}, n.Content...) {
			x.walk(schemaFile, member, name, file, child)
		}
	}
	for _, keyword := range []string{"oneOf", "anyOf", "allOf"} {
		alternatives, _ := s[keyword].([]any)
		for _, alternative := range alternatives {
			x.walk(schemaFile, alternative, name, file, n)
		}
	}
}

// indexKeys reads the schemas, and finds their keys in the editor's files.
func indexKeys(t *testing.T, e *editor) map[string][]use {
	x := &keyIndex{schemas: map[string]map[string]any{}, uses: map[string][]use{}}
	names, _ := fs.Glob(schema.Files, "*.schema.json")
	for _, name := range names {
		text, _ := schema.Files.ReadFile(name)
		var doc map[string]any
		if err := json.Unmarshal(text, &doc); err != nil {
			t.Fatal(err)
		}
		x.schemas[name] = doc
	}
	for _, name := range names {
		kind := strings.TrimSuffix(name, ".schema.json")
		x.walk(name, x.schemas[name], kind, "", &yaml.Node{})
		for _, file := range slices.Sorted(maps.Keys(e.files)) {
			if file == kind+".yaml" || kind == "domain" && path.Dir(file) == "domains" {
				x.walk(name, x.schemas[name], kind, file, e.open(file))
			}
		}
	}
	return x.uses
}

// change replaces one node.
type change struct {
	node *yaml.Node
	to   yaml.Node
}

// changes returns ways to change a use: another limit, number or width, the value of another use, and leaving the key out.
func (u use) changes(spec *model.Spec, all []use) []change {
	var out []change
	set := func(n *yaml.Node, text string) {
		out = append(out, change{n, yaml.Node{Kind: yaml.ScalarNode, Value: text}})
	}
	if spec.Bound(u.value.Value) != nil {
		set(u.value, "route_segments_max")
		set(u.value, "route_bytes_max")
		return out
	}
	if n, err := strconv.Atoi(u.value.Value); err == nil {
		set(u.value, fmt.Sprint(n/2))
		set(u.value, fmt.Sprint(n+1))
	}
	if widths[u.value.Value] > 0 {
		set(u.value, "u64")
	}
	if i := slices.IndexFunc(all, func(other use) bool { return other.file == u.file && other.value.Value != u.value.Value }); i >= 0 {
		out = append(out, change{u.value, *all[i].value})
	}
	set(u.key, "left_out")
	set(u.value, "other")
	return out
}

// versionOf loads the editor's specification with one file as it is edited. To save time it leaves out the domains that an
// edit of that file cannot concern.
func versionOf(e *editor, spec *model.Spec, file string) (*version, error) {
	edited := &editor{t: e.t, files: sourcesOf(spec), docs: map[string]*yaml.Node{file: e.open(file)}}
	if path.Dir(file) == "domains" {
		domains := []string{session, file}
		if file == session {
			domains[1] = lease
		}
		for i := 0; i < len(domains); i++ { // and those whose field sets they include
			for _, d := range spec.Domains {
				included := func(set *model.FieldSet) bool {
					return strings.Contains(string(spec.Sources[domains[i]]), "include: "+set.Name+"}")
				}
				if name := "domains/" + d.Name + ".yaml"; slices.ContainsFunc(d.Sets, included) && !slices.Contains(domains, name) {
					domains = append(domains, name)
				}
			}
		}
		edited.set(get(edited.open("fitz.yaml"), "files"), "domains", showSet(domains))
	}
	loaded, err := edited.load()
	if err != nil {
		return nil, err
	}
	return newVersion(loaded)
}

// A key counts as compared only if changing one of its uses produces a finding.
func TestEveryKeyIsComparedOrHarmless(t *testing.T) {
	spec, err := load.Wire(os.DirFS(specDir), "fitz.yaml")
	if err != nil {
		t.Fatal(err)
	}
	e := &editor{t: t, files: sourcesOf(spec), docs: map[string]*yaml.Node{}}
	uses := indexKeys(t, e)
	for key := range maps.Clone(uses) {
		for dot := strings.LastIndex(key, "."); dot > 0; dot = strings.LastIndex(key[:dot], ".") {
			delete(uses, key[:dot]) // a mapping is covered by its keys
		}
	}
	for _, entry := range slices.Concat(slices.Collect(maps.Values(harmless))...) {
		before := len(uses)
		maps.DeleteFunc(uses, func(key string, _ []use) bool { return strings.HasPrefix(key+".", entry+".") })
		if len(uses) == before {
			t.Errorf("%s is listed as harmless, but is no key of the schema", entry)
		}
	}
	unchanged := map[string]*version{}
	for file := range e.docs {
		if unchanged[file], err = versionOf(e, spec, file); err != nil {
			t.Fatal(err)
		}
		if found := compareVersions(unchanged[file], unchanged[file]); len(found) > 0 {
			t.Fatalf("the specification breaks itself: %v", found)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(uses)) {
		t.Run(key, func(t *testing.T) {
			if edit, ok := examples[key]; ok {
				if found, err := Compare(release(t), edited(t, edit)); len(found) == 0 {
					t.Errorf("the example is not reported: %v", err)
				}
				return
			}
			for _, u := range uses[key][:min(len(uses[key]), 12)] {
				for _, c := range u.changes(spec, uses[key]) {
					before := *c.node
					*c.node = c.to
					changed, err := versionOf(e, spec, u.file)
					*c.node = before
					if err != nil {
						t.Log(err)
					} else if len(compareVersions(unchanged[u.file], changed)) > 0 || len(compareVersions(changed, unchanged[u.file])) > 0 {
						return
					}
				}
			}
			t.Errorf("no change of its %d uses is reported; compare the key, or list it as harmless", len(uses[key]))
		})
	}
}
