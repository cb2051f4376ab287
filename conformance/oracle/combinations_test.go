package oracle

import (
	"fmt"
	"testing"
)

func TestManyOptionalFieldsDoNotMultiplyTheVectors(t *testing.T) {
	for fields, want := range map[int]int{3: 8, 8: 256, 9: 11, 20: 22} {
		var groups [][]option
		for i := range fields {
			groups = append(groups, []option{{"", func(Value) {}}, {fmt.Sprint("field", i), func(Value) {}}})
		}
		names := map[string]bool{}
		for _, c := range combinations(groups) {
			names[c.name] = true
		}
		if len(names) != want {
			t.Errorf("%d optional fields give %d combinations, want %d", fields, len(names), want)
		}
	}
}

func TestManyTailFieldsDoNotMultiplyTheVectors(t *testing.T) {
	for fields, want := range map[int]int{3: 15, tailsMax: 1023, 10: 75, 20: 250} {
		l := &layout{}
		for i := range fields {
			l.fields = append(l.fields, &field{name: fmt.Sprint("field", i), presence: tailFlagged})
		}
		if got := len((&maker{}).tailGroup(level{layout: l})); got != want {
			t.Errorf("%d tail fields give %d combinations, want %d", fields, got, want)
		}
	}
}
