package pages

import (
	"testing"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

func TestLayoutsShowTheUnitsOfDurationsAndTimes(t *testing.T) {
	for want, f := range map[string]*descriptor.Field{
		"u32":                                  {Kind: descriptor.Number, Field: &model.Field{Type: "u32", Unit: "items"}},
		"u32, seconds":                         {Kind: descriptor.Number, Field: &model.Field{Type: "u32", Unit: "s"}},
		"u64, milliseconds":                    {Kind: descriptor.Number, Field: &model.Field{Type: "u64", Unit: "ms"}},
		"u64, Unix time in milliseconds":       {Kind: descriptor.Number, Field: &model.Field{Type: "u64", Format: "unix_ms"}},
		"str, RFC 3339 time with milliseconds": {Kind: descriptor.Text, Field: &model.Field{Type: "string", Format: "rfc3339_ms"}},
	} {
		if got := typeWords(f); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMarkdown(t *testing.T) {
	for text, want := range map[string]string{
		"plain words, here.":  "plain words, here.",
		"a|b":                 `a\|b`,
		"snake_case _em_":     `snake_case \_em\_`,
		"`x` *y* [z](u) <b>":  "\\`x\\` \\*y\\* \\[z\\](u) \\<b\\>",
		"- item":              `\- item`,
		"1. first":            `1\. first`,
		"http://x www.y a@b":  `http\://x www\.y a\@b`,
		"lease://r/a/k":       "lease://r/a/k",
		"two\nlines":          "two lines",
		"S→C (`bad`) & ~ $x$": "S→C (\\`bad\\`) \\& \\~ \\$x\\$",
	} {
		if got := markdown(text); got != want {
			t.Errorf("%q became %q, not %q", text, got, want)
		}
	}
	for text, want := range map[string]string{"close `bad *` (1|2)": "close `bad *` (1\\|2)", "one ` alone": "one \\` alone", "": ""} {
		if got := prose(text); got != want {
			t.Errorf("%q became %q, not %q", text, got, want)
		}
	}
	for text, want := range map[string]string{"": "", "a": "`a`", "a`b": "``a`b``", "`a": "`` `a ``", "a|b": "`a\\|b`"} {
		if got := codeSpan(text); got != want {
			t.Errorf("%q became %q, not %q", text, got, want)
		}
	}
}
