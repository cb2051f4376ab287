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

// Unknown is the one member of the object that stands for an open union's unknown variant.
const Unknown = "(unknown)"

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
		changed := got != nil && !(keeps{}).all(Decode(meant), Decode(got), nil)
		misread := f.Effect == compat.Misreads // which changes the meaning, and not the JSON
		if meant == nil || got != nil && !misread && (f.Effect == compat.Rejects || !changed) {
			t.Errorf("%s: %s: the %s version %s %s? It reads %s, and the other %s", now.Name, f.Problem, f.Reader, f.Effect,
				f.Witness, got, meant)
		}
	}
	if report.Breaks() { // a break need not list what an order of deployment would solve
		return report.Findings
	}
	r := rand.New(rand.NewPCG(1, 0))
	for _, reader := range []compat.Version{compat.Old, compat.New} {
		onlyReads := reader == compat.Old && old.Entries[0].Kind != contract.Key
		k := keeps{newVariants: onlyReads, newFields: onlyReads}
		for i := 0; i < 20 && !reported[reader]; i++ {
			payload := encode(randomValue(r, versions[reader.Other()].Type("Root"), 5))
			got := read(versions[reader], payload)
			if got == nil || !k.all(Decode(payload), Decode(got), versions[reader].Type("Root")) {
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

// keeps says which losses are expected, besides what the reader's type has retired.
type keeps struct{ newFields, newVariants bool }

// all reports whether a reader has kept a value. Without a type it may lose nothing.
func (k keeps) all(sent, got any, t *contract.Type) bool {
	switch sent := sent.(type) {
	case object:
		got, _ := got.(object)
		if tag, unknown := got[Unknown].(string); unknown && t != nil {
			return k.newVariants || t.HasRetired(tag)
		}
		if t != nil && t.Kind == contract.Union {
			t = t.Variant(got[t.Tag].(string))
		}
		for name, value := range sent {
			if got[name] == nil && t != nil && (k.newFields || t.HasRetired(name)) {
				continue
			}
			if !k.all(value, got[name], inside(t, name)) {
				return false
			}
		}
		return got != nil
	case []any:
		got, _ := got.([]any)
		for i, item := range sent {
			if len(got) != len(sent) || !k.all(item, got[i], inside(t, "")) {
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
