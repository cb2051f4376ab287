package lines

import (
	"slices"
	"strings"
	"testing"
)

func TestWrap(t *testing.T) {
	for text, want := range map[string][]string{
		" \n\t":                      nil,
		"one two three four":         {"ONE TWO", "THREE", "FOUR"},
		"a incomprehensible b":       {"A", "INCOMPREHENSIBLE", "B"},
		"\na\r\nb\n\n\nc\n\n":        {"A", "B", "", "C"},
		"a\u2028b\u0085c\rd\x00\x1b": {"A B C D"},
		"a\u202eb\u200dc":            {"A B\u200dC"},
	} {
		if got := Wrap(text, 9, strings.ToUpper); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestSelectKeepsThePartsForItsKindOfContract(t *testing.T) {
	const prelude = "a\n\t//if json\nb\n\t//else\nc\n\t//end\nd\n//if json\r\ne\n//end\n"
	for hasJSON, want := range map[bool]string{true: "a\nb\nd\ne\n", false: "a\nc\nd\n"} {
		if got := Select(prelude, hasJSON); got != want {
			t.Errorf("%t: got %q, want %q", hasJSON, got, want)
		}
	}
}
