package lines

import "testing"

func TestLegibleKeepsOnlyLineBreaksAndJoiners(t *testing.T) {
	for text, want := range map[string]string{
		"a\r\nb":                     "a \nb",
		"a\u2028b\u0085c\rd\x00\x1b": "a b c d  ",
		"a\u202eb\u200dc":            "a b\u200dc",
	} {
		if got := Legible(text); got != want {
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
