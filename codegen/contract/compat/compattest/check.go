package compattest

import (
	"bytes"
	"encoding/json"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/compat"
)

// Reader reads a payload as the contract's type Root, and returns what it writes back, or nil if it rejects it.
type Reader func(c *contract.Contract, payload []byte) []byte

// Check tests the verdicts of two versions: every witness has its effect, and without a finding for
// a direction no random payload has one. It returns the findings.
func Check(t *testing.T, old, now *contract.Contract, read Reader) []compat.Finding {
	t.Helper()
	report, err := compat.Compare(old, now)
	if err != nil {
		t.Fatal(err)
	}
	// The reader has only the type Root, and an edit can leave other types outside it.
	report.Findings = slices.DeleteFunc(report.Findings, func(f compat.Finding) bool { return f.Part == compat.StepPart })
	versions := map[compat.Version]*contract.Contract{compat.Old: old, compat.New: now}
	reported := map[compat.Version]bool{}
	for _, f := range report.Findings {
		reported[f.Reader] = true
		if f.Witness == nil {
			if !strings.Contains(f.Problem, "retired") {
				t.Errorf("%s: no witness for %q", now.Name, f.Problem)
			}
			continue
		}
		meant, got := read(versions[f.Reader.Other()], f.Witness), read(versions[f.Reader], f.Witness)
		shown := map[compat.Effect]bool{
			compat.Changes:  !keeps(Decode(meant), Decode(got), nil),
			compat.Ignores:  hides(Decode(got), versions[f.Reader].Type("Root")),
			compat.Misreads: true, // it changes the meaning, and not the JSON
		}
		if meant == nil || got != nil && !shown[f.Effect] {
			t.Errorf("%s: %s: the %s version %s %s? It reads %s, and the other %s", now.Name, f.Problem, f.Reader, f.Effect,
				f.Witness, got, meant)
		}
	}
	if report.Breaks() { // a break need not list what an order of deployment would solve
		return report.Findings
	}
	r := rand.New(rand.NewPCG(1, 0))
	for _, reader := range []compat.Version{compat.Old, compat.New} {
		root := versions[reader].Type("Root")
		for i := 0; i < 20 && !reported[reader]; i++ {
			payload := encode(randomValue(r, versions[reader.Other()].Type("Root"), 5))
			got := read(versions[reader], payload)
			if got == nil || !keeps(Decode(payload), Decode(got), root) || reader == compat.New && hides(Decode(got), root) {
				t.Errorf("%s: no finding, but the %s version reads %s as %s", now.Name, reader, payload, got)
				break
			}
		}
	}
	return report.Findings
}

// Decode returns JSON as maps and slices, with every digit of its numbers.
func Decode(text []byte) (value any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&value) // a rejected payload is nil
	return value
}

// hides reports whether a value has a member or a variant that its type neither declares nor has retired.
func hides(value any, t *contract.Type) bool {
	if t == nil || t.Kind == contract.JSON {
		return false
	}
	switch value := value.(type) {
	case []any:
		return slices.ContainsFunc(value, func(item any) bool { return hides(item, t.Elem) })
	case object:
		if tag, _ := value[t.Tag].(string); t.Kind == contract.Union {
			return t.Variant(tag) == nil && !t.HasRetired(tag) || hides(value, t.Variant(tag))
		}
		for name, member := range value {
			if inside(t, name) == nil && name != t.Tag || hides(member, inside(t, name)) {
				return true
			}
		}
	}
	return false
}

// keeps reports whether a reader has kept a value, except the fields that its type has retired.
// Without a type it may lose nothing.
func keeps(sent, got any, t *contract.Type) bool {
	switch sent := sent.(type) {
	case object:
		got, _ := got.(object)
		if t != nil && t.Kind == contract.Union {
			t = t.Variant(got[t.Tag].(string))
		}
		for name, value := range sent {
			if got[name] == nil && t != nil && t.HasRetired(name) {
				continue
			}
			if !keeps(value, got[name], inside(t, name)) {
				return false
			}
		}
		return got != nil
	case []any:
		got, _ := got.([]any)
		for i, item := range sent {
			if len(got) != len(sent) || !keeps(item, got[i], inside(t, "")) {
				return false
			}
		}
		return got != nil
	case json.Number:
		got, _ := got.(json.Number)
		a, _ := new(big.Rat).SetString(string(sent))
		b, ok := new(big.Rat).SetString(string(got))
		return ok && a.Cmp(b) == 0
	case string:
		got, _ := got.(string)
		a, errA := time.Parse(time.RFC3339, sent)
		b, errB := time.Parse(time.RFC3339, got)
		return sent == got || errA == nil && errB == nil && a.Equal(b)
	}
	return sent == got
}

// inside returns the type of an item or member, or nil.
func inside(t *contract.Type, name string) *contract.Type {
	if t == nil {
		return nil
	}
	if f := t.Field(name); f != nil {
		return f.Type
	}
	return t.Elem
}
