package contract

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/santhosh-tekuri/jsonschema/v5"
	"gopkg.in/yaml.v3"
)

func readTestdata(t testing.TB, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func parseValid(t testing.TB, text string) *Contract {
	t.Helper()
	c, found := Parse("f.yaml", []byte(text))
	if len(found) > 0 {
		t.Fatalf("%.300q has errors:\n%s", text, found)
	}
	return c
}

// outline writes what a contract means, without positions.
func outline(c *Contract) string {
	var b strings.Builder
	for _, t := range c.Types {
		fmt.Fprintf(&b, "%s %s %q %s=%s open=%t:", t.Kind, t.Name, t.Description, t.Tag, t.TagValue, t.Open)
		for _, f := range t.Fields {
			fmt.Fprintf(&b, " %s%s(%s)", f.Name, map[bool]string{false: "?"}[f.Required], f.Type)
		}
		fmt.Fprintln(&b, "", t.choices())
	}
	for _, e := range c.Entries {
		fmt.Fprint(&b, e.Kind, " ", e.Name, " ", e.Route.Selector(), " ", e.Route.Exact(), " ", e.Payload, " ", e.Result)
		for _, s := range []*Settings{e.Policy, e.Retention} {
			for i := 0; s != nil && i < len(s.All); i++ {
				if s.All[i].Given {
					fmt.Fprintf(&b, " %s=%s", s.All[i].Name, s.All[i].Text())
				}
			}
		}
		fmt.Fprintln(&b)
	}
	for _, s := range c.Schedules {
		fmt.Fprintln(&b, s.Route.Text, s.Cron, s.Queue, string(s.Job))
	}
	for _, s := range c.Services {
		for _, use := range s.Uses {
			fmt.Fprintln(&b, s.Name, use.Verb, use.Entry.Name)
		}
	}
	return b.String()
}

func TestExampleIsResolved(t *testing.T) {
	got := outline(parseValid(t, readTestdata(t, "shop.yaml")))
	for _, want := range []string{
		`object Mail "" = open=false: from(string) to(list of string) attachment?(base64)`,
		`object Receipt "" = open=false: messageId(int64) sentAt(date-time)`,
		`object Placed "" kind=placed open=false: items(map of int32) placed`,
		`union OrderEvent "" kind= open=true: placed or cancelled`,
		"queues mail queue://shop/mail/* [queue://shop/mail/eu queue://shop/mail/us] Mail Receipt rate=50 max_attempts=5 keep_dead=168h\n",
		"streams orders stream://shop/orders/* [] OrderEvent <nil>\n",
		"consumers invoices queue://shop/billing/invoices [queue://shop/billing/invoices] OrderEvent <nil> max_attempts=10\n",
		`schedule://shop/mail/digest/daily 0 7 * * * queue://shop/mail/eu {"from":"shop@example.com","to":["team@example.com"]}`,
		"web awaits mail\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func TestFileReadsTheSameHoweverItIsSaved(t *testing.T) {
	const plain = head + `types:
  T:
    description: |
      A smile 😀,
      and a/b.
    type: object
    properties: {a: {type: string}, b: {type: string}}
queues:
  p: {job: T, policy: {max_attempts: 3, rate: 5}, route: "queue://a/b/p"}
  q: {job: T, policy: {max_attempts: 4, rate: 5}, route: "queue://a/b/q"}
`
	const asJSON = `{"$schema":"s.json","contract":"a","format":1,
	"types": {"T": {"description": "A smile \ud83d\ude00,\nand a\/b.", "type": "object",
		"properties": {"a": {"type": "string"}, "b": {"type": "string", "description": null}}}},
	"queues": {
		"p": {"job": "T", "policy": {"max_attempts": 3, "rate": 5}, "route": "queue://a/b/p"},
		"q": {"job": "T", "policy": {"max_attempts": 4, "rate": "5"}, "route": "queue://a/b/q"}},
	"keys": null}`
	const anchored = head + `x-text: &text {type: string}
x-usual: &usual {max_attempts: 3}
x-slow: &slow {max_attempts: 9, rate: 5}
types:
  T: {description: "A smile 😀,\nand a/b.", type: object, properties: {a: *text, b: *text}}
queues:
  p: &p {job: T, policy: {<<: [*usual, *slow]}, route: "queue://a/b/p"}
  q: {route: "queue://a/b/q", <<: *p, policy: {<<: *slow, max_attempts: 4}}
`
	crlf := strings.ReplaceAll(plain, "\n", "\r\n")
	want := outline(parseValid(t, plain))
	for name, text := range map[string]string{
		"BOM": "\ufeff" + plain, "CRLF": crlf, "UTF-16LE": inUTF16(crlf, binary.LittleEndian), "UTF-16BE": inUTF16(plain, binary.BigEndian),
		"JSON": asJSON, "JSON with a BOM": "\ufeff" + asJSON, "anchors": anchored, "tab after a colon": strings.ReplaceAll(plain, ": ", ":\t"),
		"document markers": "---\n" + plain + "---\n", "empty section": plain + "keys:\n",
	} {
		if got := outline(parseValid(t, text)); got != want {
			t.Errorf("%s: got\n%swant\n%s", name, got, want)
		}
	}
}

func TestLoadTellsAnUnreadableFileFromAnInvalidOne(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f.yaml")
	if _, _, err := Load(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, FileBytesMax+1)); err != nil {
		t.Fatal(err)
	}
	if _, found, err := Load(path); err != nil || !strings.Contains(found.String(), "LIMIT: the file is larger than 8 MiB") {
		t.Errorf("a large file: %s, %v", found, err)
	}
}

func TestJobBecomesExactJSON(t *testing.T) {
	c := parseValid(t, strings.Replace(readTestdata(t, "probe.yaml"), "\nkeys:", `
queues: {q: {route: "queue://a/b/c", job: All}}
schedules:
  s:
    route: schedule://a/b/c/d
    cron: CRON_TZ=Europe/Berlin 0 7 * * *
    to: q
    job: {small: ~, tags: ["<é>", no], from: 2030-01-31, bigId: 9223372036854775807, flag: True, at: 2030-01-31T09:00:00Z, pay: {kind: cash}}
keys:`, 1))
	want := `{"tags":["<é>","no"],"from":"2030-01-31","bigId":9223372036854775807,"flag":true,"at":"2030-01-31T09:00:00Z","pay":{"kind":"cash"}}`
	if got := string(c.Schedules[0].Job); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestValidateAgreesWithTheProbeBodies(t *testing.T) {
	all := parseValid(t, readTestdata(t, "probe.yaml")).Type("All")
	rejected := 0
	for line := range strings.Lines(readTestdata(t, "probe-bodies.jsonl")) {
		var probe struct{ Expect, Name, Body string }
		if err := json.Unmarshal([]byte(line), &probe); err != nil {
			t.Fatal(err)
		}
		err := all.Validate([]byte(probe.Body))
		if (err == nil) != strings.HasPrefix(probe.Expect, "read") {
			t.Errorf("%s: expected %s, got %v", probe.Name, probe.Expect, err)
		}
		if err != nil {
			rejected++
		}
	}
	if rejected == 0 {
		t.Error("no body is invalid")
	}
	err := all.Validate([]byte(`{"from": "a", "tags": [], "children": [{"from": "b", "tags": [], "counts": {"x": null}}]}`))
	if want := (&ValueError{`$.children[0].counts["x"]`, "expected a number, not null"}); !reflect.DeepEqual(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

func TestWords(t *testing.T) {
	for name, want := range map[string]string{
		"sentAt": "sent_at", "sent-at": "sent_at", "SENT_AT": "sent_at", "HTTPServer2": "http_server2", "userID": "user_id",
		"last4Digits": "last4_digits", "@type": "type", "a..b": "a_b", "größe": "gr_e", "+": "",
	} {
		if got := Snake(name); got != want {
			t.Errorf("Snake(%q) is %q, want %q", name, got, want)
		}
	}
	if got := Pascal("low_stock") + " " + Camel("Low-stock"); got != "LowStock lowStock" {
		t.Error(got)
	}
}

func TestEditorSchemaAgreesWithLoad(t *testing.T) {
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("schema.json", bytes.NewReader(JSONSchema())); err != nil {
		t.Fatal(err)
	}
	schema, err := compiler.Compile("schema.json")
	if err != nil {
		t.Fatal(err)
	}
	validate := func(text string) error {
		var document any
		if err := yaml.Unmarshal([]byte(text), &document); err != nil {
			t.Fatalf("%.300s: %v", text, err)
		}
		return schema.Validate(document)
	}
	for _, text := range []string{readTestdata(t, "shop.yaml"), readTestdata(t, "probe.yaml"), everySetting(), withFreeJSON,
		head + "x-a: [1]\nkeys:\n"} {
		parseValid(t, text)
		if err := validate(text); err != nil {
			t.Errorf("%.300s: %#v", text, err)
		}
	}
	for _, test := range invalid {
		if len(test.file) > 1000 {
			continue
		}
		text := strings.Replace(test.file, "»", "", 1)
		_, found := Parse("f.yaml", []byte(text))
		if slices.ContainsFunc([]string{"KEY_UNKNOWN", "KEY_MISSING", "SHAPE", "FORMAT"}, found.Has) && validate(text) == nil {
			t.Errorf("the schema accepts %s, although %s", text, found)
		}
	}
	if bytes.Contains(JSONSchema(), []byte(`"description": ""`)) {
		t.Error("a key has no help")
	}
}

// FuzzParse checks that any file yields either complete findings or a contract that is whole.
func FuzzParse(f *testing.F) {
	f.Add(readTestdata(f, "shop.yaml"))
	f.Add(readTestdata(f, "probe.yaml"))
	for _, test := range invalid {
		if len(test.file) < 1000 {
			f.Add(strings.Replace(test.file, "»", "", 1))
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, found := Parse("f.yaml", []byte(text))
		if (c == nil) == (len(found) == 0) {
			t.Fatalf("contract %v with findings %s", c, found)
		}
		for _, f := range found {
			if f.Pos.File != "f.yaml" || f.Rule == "" || f.Problem == "" || f.Mend == "" {
				t.Errorf("incomplete: %#v", f)
			}
		}
		if c == nil {
			return
		}
		for _, named := range c.Types {
			if !named.Kind.named() || (named.Tag != "") != (named.Union != nil || len(named.Variants) > 0) {
				t.Errorf("incomplete type %#v", named)
			}
			for _, field := range named.Fields {
				for part := field.Type; part != nil; part = part.Elem {
					if keywords[part.Kind] == nil || part.Kind.named() != part.Named() {
						t.Errorf("incomplete field %#v", field)
					}
				}
			}
		}
		for _, e := range c.Entries {
			if e.Payload == nil || !e.Payload.Named() || e.Route.Segments == nil || e.Policy != nil && e.Route.Exact() == nil {
				t.Errorf("incomplete entry %#v", e)
			}
		}
		for _, s := range c.Schedules {
			if err := s.To.Payload.Validate(s.Job); err != nil {
				t.Errorf("the job %s: %v", s.Job, err)
			}
		}
	})
}

func TestExamplesOfTheReferenceAreValid(t *testing.T) {
	blocks := strings.Split(readTestdata(t, "../../../docs/reference/contract.md"), "```yaml\n")[1:]
	if len(blocks) == 0 {
		t.Error("the page has no example")
	}
	for _, block := range blocks {
		example, _, _ := strings.Cut(block, "```")
		if !strings.HasPrefix(example, "contract:") {
			example = head + example
		}
		parseValid(t, example)
	}
}
