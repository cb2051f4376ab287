package wrap

import (
	"slices"
	"strings"
	"testing"
)

func TestTextFillsLinesAndKeepsParagraphs(t *testing.T) {
	for text, want := range map[string][]string{
		" \n\t":                 nil,
		"one two three four":    {"ONE TWO", "THREE", "FOUR"},
		"just fits":             {"JUST FITS"},
		"a incomprehensible b":  {"A", "INCOMPREHENSIBLE", "B"},
		"\na\r\n  b\n\n\nc\n\n": {"A", "B", "", "C"},
	} {
		if got := Text(text, 9, strings.ToUpper); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestEscapesCountTowardsTheWidth(t *testing.T) {
	twice := func(word string) string { return word + word }
	if got := Text("a b", 4, twice); !slices.Equal(got, []string{"aa", "bb"}) {
		t.Errorf("got %q", got)
	}
}
