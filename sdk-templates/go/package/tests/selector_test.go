package tests

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func parse(t *testing.T, text string) fitz.Selector {
	t.Helper()
	s, err := fitz.ParseSelector(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Routes.md section 3: the first check that fails decides, and its word is what the error begins with.
func TestSelectorSaysWhatIsWrong(t *testing.T) {
	for text, reason := range map[string]string{
		"":                                     "missing_scheme",
		"a/b/c":                                "missing_scheme",
		"LEASE://a/b/c":                        "wrong_scheme",
		"other://a/b/c":                        "wrong_scheme",
		"lease://":                             "empty_path",
		"lease://a//c":                         "empty_segment",
		"lease://a/b\x00/c":                    "control_character",
		"lease://a/b/doc*":                     "partial_wildcard",
		"lease://a/**/**":                      "adjacent ** segments are not allowed",
		"lease://a/b":                          "depth",
		"schedule://a/b/c":                     "depth",
		"stream://r/__area__/k":                "reserved_segment",
		"stream://r/a/**":                      "shape",
		"lease://a/b/\xff":                     "invalid_utf8",
		"lease://" + strings.Repeat("x", 5000): "too_long",
	} {
		s, err := fitz.ParseSelector(text)
		var e *fitz.Error
		if !errors.As(err, &e) || e.Code != fitz.CodeConfigInvalid || !strings.HasPrefix(e.Text, reason) || s != (fitz.Selector{}) {
			t.Errorf("%.40q: %v, want %s", text, err, reason)
		}
	}
}

// matching and containment, of any scheme.
func TestSelectorMatchesAndContains(t *testing.T) {
	for _, c := range []struct {
		selector, route string
		want            bool
	}{
		{"lease://acme/renderers/*", "lease://acme/renderers/a", true},
		{"lease://acme/renderers/*", "lease://acme/renderer/a", false},
		{"lease://**/renderers/**", "lease://renderers/renderers/renderers", true},
		{"lease://acme/renderers/*", "lease://acme/renderers/*", false}, // no concrete route
		{"lease://acme/renderers/*", "kv://acme/renderers/a", false},
		{"lease://acme/renderers/*", "", false},
		{"notice://a/**", "notice://a", true},
		{"kv://r/a/*", "r/a/k", true},
	} {
		if got := parse(t, c.selector).Matches(c.route); got != c.want {
			t.Errorf("%s, %s: %v", c.selector, c.route, got)
		}
	}
	for _, c := range []struct {
		s, other string
		want     bool
	}{
		{"lease://acme/**", "lease://acme/renderers/*", true},
		{"lease://acme/renderers/*", "lease://acme/**", false},
		{"lease://**/a/**/b", "lease://*/a/b", true},
		{"lease://**", "kv://r/a/k", false},
		{"notice://a/**", "notice://a/*/c", true},
	} {
		if got := parse(t, c.s).Contains(parse(t, c.other)); got != c.want {
			t.Errorf("%s, %s: %v", c.s, c.other, got)
		}
	}
	var zero fitz.Selector
	if zero.Matches("lease://a/b/c") || zero.Contains(zero) || zero.String() != "" {
		t.Error("the zero selector is something")
	}
}

func TestSelectorMarshalsAsItsText(t *testing.T) {
	const text = `["lease://a/**",""]`
	var selectors []fitz.Selector
	if err := json.Unmarshal([]byte(text), &selectors); err != nil || !selectors[0].Matches("lease://a/b/c") {
		t.Fatal(selectors, err)
	}
	if got, err := json.Marshal(selectors); string(got) != text {
		t.Errorf("%s, %v", got, err)
	}
	wantCode(t, json.Unmarshal([]byte(`["lease://a*"]`), &selectors), fitz.ErrConfigInvalid)
}
