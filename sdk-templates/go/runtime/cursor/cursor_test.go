package cursor

import (
	"math"
	"strings"
	"testing"
)

const selector = "stream://acme/a@b/x-1"

func TestTextIsParsedBack(t *testing.T) {
	for text, c := range map[string]Cursor{
		"":                {},
		"7":               {Position: 7},
		"3-0@" + selector: {DataID: 3},
		"3-7@" + selector: {DataID: 3, Position: 7},

		"18446744073709551615-18446744073709551615@" + selector: {DataID: math.MaxUint64, Position: math.MaxUint64},
	} {
		if got := c.Text(selector); got != text {
			t.Errorf("%+v is written as %q, want %q", c, got, text)
		}
		if got, err := Parse(text, selector); got != c || err != nil {
			t.Errorf("%q is read as %+v, %v", text, got, err)
		}
	}
}

func TestOtherStringsAreRejected(t *testing.T) {
	texts := []string{"-1", "+1", " 1", "1.0", "1_0", "18446744073709551616", "3-7", "7 3"}
	for _, head := range []string{"", "3", "3-", "-7", "0-7", "3-x", "3-7-", "3-7-8", "3-18446744073709551616"} {
		texts = append(texts, head+"@"+selector)
	}
	for _, text := range texts {
		if got, err := Parse(text, selector); err == nil || !strings.Contains(err.Error(), "is not the cursor") {
			t.Errorf("%q is read as %+v, %v", text, got, err)
		}
	}
}

func TestCursorOfAnotherSelectorNamesBoth(t *testing.T) {
	_, err := Parse("3-7@stream://acme/**", selector)
	if err == nil || !strings.Contains(err.Error(), `"stream://acme/**", not to "`+selector) {
		t.Error(err)
	}
}
