package disk

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fitzwire/fitz/broker/store"
)

func applyTo(pairs map[string]string, op store.Op) {
	switch op.Verb {
	case store.Set:
		pairs[string(op.Key)] = string(op.Value)
	case store.Delete:
		delete(pairs, string(op.Key))
	case store.DeleteRange:
		maps.DeleteFunc(pairs, func(key, _ string) bool { return key >= string(op.Key) && key < string(op.Value) })
	}
}

func TestSortedGroupHasTheEffectOfItsBatches(t *testing.T) {
	keys := []string{"", "a", "a1", "a2", "b1", "b2", "\xff"}
	rapid.Check(t, func(t *rapid.T) {
		ranges := rapid.Bool().Draw(t, "ranges")
		verbs := []store.Verb{store.Set, store.Delete}
		if ranges {
			verbs = append(verbs, store.DeleteRange)
		}
		want := map[string]string{"a1": "old", "b2": "old"}
		got := maps.Clone(want)
		batches := make([]store.Batch, rapid.IntRange(0, 30).Draw(t, "batches"))
		for i := range batches {
			for range rapid.IntRange(0, 4).Draw(t, "operations") {
				op := store.Op{
					Verb:  rapid.SampledFrom(verbs).Draw(t, "verb"),
					Key:   []byte(rapid.SampledFrom(keys).Draw(t, "key")),
					Value: []byte(rapid.SampledFrom(keys).Draw(t, "value")),
				}
				batches[i] = append(batches[i], op)
				applyTo(want, op)
			}
		}
		ops := inKeyOrder(batches)
		for _, op := range ops {
			applyTo(got, *op)
		}
		if !maps.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
		if !ranges && (len(ops) > len(keys) || !slices.IsSortedFunc(ops, func(a, b *store.Op) int { return bytes.Compare(a.Key, b.Key) })) {
			t.Fatalf("%d operations are not sorted, or repeat keys", len(ops))
		}
	})
}
