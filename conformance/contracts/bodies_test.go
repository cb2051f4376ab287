package contracts

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// The keyspace that probes read and write, and their permission.
const (
	shelf      = "kv://probe/all/a"
	everyShelf = "kv://probe/**#*"
)

// vectors is testdata/bodies.yaml.
type vectors struct {
	Valid   []struct{ Name, Body, Writes string }
	Exact   []struct{ Name, Body, Writes string }
	Invalid map[string]string
}

func testBodies(t *testing.T, w *workspace) {
	var v vectors
	check(t, yaml.Unmarshal([]byte(read(t, "testdata/bodies.yaml")), &v))
	if len(v.Valid) == 0 || len(v.Exact) == 0 || len(v.Invalid) == 0 {
		t.Fatal("a section of the vectors is empty")
	}
	v.Valid = append(v.Valid, struct{ Name, Body, Writes string }{Name: "100 levels", Body: nested(49)})
	v.Exact = append(v.Exact, struct{ Name, Body, Writes string }{Name: "100 levels with free JSON", Body: nestedJSON("free", 99)},
		struct{ Name, Body, Writes string }{Name: "100 levels with an unknown member", Body: nestedJSON("new", 99)})
	b := startBroker(t)
	p := w.startProbe(t, b, everyShelf)
	probeReads := func(t *testing.T, body string) answer {
		_, err := b.client.KV().Set(t.Context(), shelf, "in", []byte(body), nil)
		check(t, err)
		return p.ask(t, "read", "a", "in")
	}
	probeRewrites := func(t *testing.T, name, body string) []byte {
		if got := probeReads(t, body); got.String() != "ok" {
			t.Fatalf("reading %s: %v", body, got)
		}
		p.expect(t, "ok", "write", name)
		written, _, err := b.client.KV().Get(t.Context(), shelf, name)
		check(t, err)
		return written
	}
	for _, exact := range v.Exact {
		t.Run(exact.Name, func(t *testing.T) {
			if written, want := probeRewrites(t, exact.Name, exact.Body), cmp.Or(exact.Writes, exact.Body); string(written) != want {
				t.Errorf("wrote %s, want %s", written, want)
			}
		})
	}
	for _, valid := range v.Valid {
		t.Run(valid.Name, func(t *testing.T) {
			written := probeRewrites(t, valid.Name, valid.Body)
			if want := cmp.Or(valid.Writes, valid.Body); !reflect.DeepEqual(values(t, written), values(t, []byte(want))) {
				t.Errorf("wrote %s, want %s", written, want)
			}
		})
	}
	// A reader may take a body that is too deep for another language, but must not write it.
	for name, body := range map[string]string{
		"102 levels": nested(50), "101 levels with free JSON": nestedJSON("free", 100), "101 levels with an unknown member": nestedJSON("new", 100),
	} {
		got := probeReads(t, body)
		if got.String() == "ok" {
			got = p.ask(t, "write", "deep")
		}
		if !got.fails(fitz.CodePayloadInvalid) {
			t.Errorf("%s: %v, want payload.invalid", name, got)
		}
	}
	lenient := leniencies(t, w.language)
	for name, body := range v.Invalid {
		got := probeReads(t, body)
		if lenient[name] != "" && got.String() != "ok" {
			t.Errorf("%s is listed as a leniency, but: %v", name, got)
		}
		if lenient[name] == "" && !got.fails(fitz.CodePayloadInvalid) {
			t.Errorf("%s: reading %s: %v, want payload.invalid", name, body, got)
		}
		delete(lenient, name)
	}
	if len(lenient) > 0 {
		t.Errorf("these leniencies name no invalid body: %v", lenient)
	}
}

// nested returns a body with 2*ancestors + 2 levels of objects and lists. Its innermost strings have
// brackets, which do not count.
func nested(ancestors int) string {
	return strings.Repeat(`{"from":"a","tags":[],"children":[`, ancestors) + `{"from":"\"[{\\","tags":["[{"]}` + strings.Repeat("]}", ancestors)
}

// nestedJSON returns a body whose member has the given levels of lists.
func nestedJSON(member string, levels int) string {
	return `{"from":"a","tags":[],"` + member + `":` + strings.Repeat("[", levels) + `"[{"` + strings.Repeat("]", levels) + "}"
}

// leniencies returns why a language accepts invalid bodies, by their names.
func leniencies(t *testing.T, language string) (reasons map[string]string) {
	text, err := os.ReadFile(filepath.Join("testdata", language, "lenient.yaml"))
	if !errors.Is(err, fs.ErrNotExist) {
		check(t, errors.Join(err, yaml.Unmarshal(text, &reasons)))
	}
	return reasons
}

// values parses a body of the type All. Integers keep their spelling, other numbers their bits, and
// times their millisecond.
func values(t *testing.T, body []byte) (tree any) {
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	if err := decoder.Decode(&tree); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	return normalize(t, "", tree)
}

func normalize(t *testing.T, field string, tree any) any {
	switch value := tree.(type) {
	case map[string]any:
		for name, member := range value {
			value[name] = normalize(t, name, member)
		}
	case []any:
		for i, item := range value {
			value[i] = normalize(t, field, item)
		}
	case json.Number:
		if field == "real" || field == "grid" {
			number, err := value.Float64()
			check(t, err)
			return math.Float64bits(number)
		}
	case string:
		if field == "at" {
			instant, err := time.Parse(time.RFC3339, value)
			check(t, err)
			return instant.UnixMilli()
		}
	}
	return tree
}

// testWriters checks that no invalid value that a program can build reaches the broker.
func testWriters(t *testing.T, w *workspace) {
	b := startBroker(t)
	p := w.startProbe(t, b, everyShelf)
	for n := 0; ; n++ {
		key := strconv.Itoa(n)
		got := p.ask(t, "invalid", key, key)
		if got.String() == "none" && n > 0 {
			return
		}
		written, found, err := b.client.KV().Get(t.Context(), shelf, key)
		check(t, err)
		if found || !got.fails(fitz.CodePayloadInvalid) {
			t.Fatalf("invalid value %d: %v, and wrote %q; want payload.invalid", n, got, written)
		}
	}
}

func testParameters(t *testing.T, w *workspace) {
	p := w.startProbe(t, startBroker(t), everyShelf)
	for _, value := range []string{"", "a/b", "/", "*", "**", "a*"} {
		if got := p.ask(t, "read", value, "key"); !got.fails(fitz.CodeConfigInvalid) || !strings.Contains(got.String(), "shelf") {
			t.Errorf("%q: %v, want config.invalid that names shelf", value, got)
		}
	}
	for _, value := range []string{"a", "17", "a b", "{shelf}", "$&%s"} {
		p.expect(t, "ok", "read", value, "key")
	}
}
