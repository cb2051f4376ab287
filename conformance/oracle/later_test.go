package oracle

import (
	"encoding/hex"
	"io/fs"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"gopkg.in/yaml.v3"
)

// overlay is the project's spec with some files replaced.
type overlay struct{ changed fstest.MapFS }

func (o overlay) Open(name string) (fs.File, error) {
	if o.changed[name] != nil {
		return o.changed.Open(name)
	}
	return os.DirFS(specDir).Open(name)
}

// trial returns a spec whose only domain is testdata/trial.yaml.
func trial(t *testing.T) *Spec {
	t.Helper()
	read := func(name string) []byte {
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return content
	}
	var index map[string]any
	if err := yaml.Unmarshal(read(specDir+"/fitz.yaml"), &index); err != nil {
		t.Fatal(err)
	}
	index["files"].(map[string]any)["domains"] = []string{"trial.yaml"}
	content, err := yaml.Marshal(index)
	if err != nil {
		t.Fatal(err)
	}
	return loaded(t, overlay{fstest.MapFS{"fitz.yaml": {Data: content}, "trial.yaml": {Data: read("testdata/trial.yaml")}}})
}

func trialRecord(t *testing.T, s *Spec, message, digits string) []byte {
	t.Helper()
	value, err := hex.DecodeString(strings.ReplaceAll(digits, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	number, _ := s.Number(message)
	return s.record(number, value)
}

// The bytes are worked out from the protocol's rules, not by a codec.
func TestSetsLaterFieldsAndSignedIntegersHaveTheirBytes(t *testing.T) {
	s := trial(t)
	one := uint64(1)
	for _, c := range []struct {
		message, digits string
		value           Value
	}{
		{"trial.one", "01 8000000000000000", item("plain", one, "delta", int64(math.MinInt64))},
		{"trial.one", "01 ffffffffffffffff 0100 0107 01fffffffb", // by capability: jobs, levels, workers
			item("plain", one, "delta", int64(-1), "urgent", false, "level", uint64(7), "weight", int64(-5))},
		{"trial.many", "00000001 01", item("items", []any{item("plain", one)})},
		{"trial.many", "00000002 01 01  01 00000001 00000001 010000000161 0101  00  01 00000001 00000000 0100000005",
			item("items", []any{item("plain", one, "weight", int64(5)), item("plain", one, "note", "a", "urgent", true)})},
		{"trial.walk", "00000002 00 0101  00  01 00000001 00000001 01fffffffe",
			item("steps", []any{item(Variant, "stop"), item(Variant, "go", "plain", one, "weight", int64(-2))})},
	} {
		record := trialRecord(t, s, c.message, c.digits)
		if got, err := s.Encode(c.message, Request, c.value); err != nil || !reflect.DeepEqual(got, record) {
			t.Errorf("%v is encoded as %x, %v; want %x", c.value, got, err, record)
		}
		if got, mistake := s.Decode(Up, record); mistake != nil || !reflect.DeepEqual(got.Value, c.value) {
			t.Errorf("%s is decoded as %v, %v; want %v", c.digits, got.Value, mistake, c.value)
		}
		covered(t, s.Annotate(Up, record), len(record))
	}
}

func TestMalformedCarriersAndSignedIntegersAreOutOfRange(t *testing.T) {
	s := trial(t)
	for _, c := range []struct {
		message, digits, field string
		offset                 int
	}{
		{"trial.many", "00000001 01  01 00000001 00000001 00 0101", "items_jobs", 11},
		{"trial.many", "00000002 01 01  01 00000002 00000001 00 0101 00000001 00 0101", "items_jobs", 12},
		{"trial.many", "00000002 01 01  01 00000002 00000001 00 0101 00000000 00 0101", "items_jobs", 12},
		{"trial.walk", "00000001 00  01 00000001 00000000 0101", "steps_jobs", 11},
		{"trial.one", "01 0000000000000001 00 00 01fffffffa", "weight", 17},
		{"trial.one", "01 0000000000000001 00 00 0100000006", "weight", 17},
	} {
		_, mistake := s.Decode(Up, trialRecord(t, s, c.message, c.digits))
		if mistake == nil || mistake.Class != OutOfRange || mistake.Field != c.field || mistake.Offset != c.offset {
			t.Errorf("%s: %v, want %s out of range at byte %d", c.digits, mistake, c.field, c.offset)
		}
	}
}

func TestVectorsShowLaterFieldsAndSignedIntegers(t *testing.T) {
	s := trial(t)
	vectors, err := s.DomainVectors("trial")
	if err != nil {
		t.Fatal(err)
	}
	everyFieldIsShown(t, s, map[string]VectorFile{"trial.json": {Vectors: vectors}})
	got := map[string]string{}
	for _, v := range vectors {
		got[v.ID] = string(v.Class)
		if v.Verdict == Accept {
			got[v.ID] = map[bool]string{true: "canonical", false: "alternative"}[v.Canonical]
		}
	}
	for id, want := range map[string]string{
		"one.request/min-delta":                             "canonical",
		"one.request/zero-delta":                            "zero",
		"one.request/below-weight":                          "out_of_range",
		"many.request/all-later-fields":                     "canonical",
		"many.request/items_jobs/first-and-third-item":      "canonical",
		"many.request/items_jobs/no-elements":               "alternative",
		"many.request/items_workers/element-without-fields": "alternative",
		"many.request/above-items_jobs.note":                "over_bound",
		"many.reply/items_jobs/index-twice":                 "out_of_range",
		"many.reply/items_workers/index-after-items":        "out_of_range",
		"many.reply/trailing":                               "trailing",
		"walk.request/steps_jobs.stop/foreign-urgent":       "out_of_range",
	} {
		if got["trial."+id] != want {
			t.Errorf("%s is %q, want %s", id, got["trial."+id], want)
		}
	}
}

func TestCapabilitiesAbove31AreSentOnlyWhenSet(t *testing.T) {
	for _, c := range []struct{ before, high, low Value }{
		{item(), item("capabilities", uint64(5), moreCapabilities, uint64(1<<16)), item("capabilities", uint64(5))},
		{
			item("lifecycle", item()),
			item("capabilities", uint64(5), "lifecycle", item(moreCapabilities, uint64(1<<16))),
			item("capabilities", uint64(5), "lifecycle", item()),
		},
	} {
		hello := c.before
		if SetCapabilities(hello, 1<<48|5); !reflect.DeepEqual(hello, c.high) || Capabilities(hello) != 1<<48|5 {
			t.Errorf("with bit 48: %v, want %v", hello, c.high)
		}
		if SetCapabilities(hello, 5); !reflect.DeepEqual(hello, c.low) || Capabilities(hello) != 5 {
			t.Errorf("without bit 48: %v, want %v", hello, c.low)
		}
	}
}
