package engine

import (
	"strings"
	"testing"
)

func TestPaddingShowsEveryChange(t *testing.T) {
	const size, block = 100_000, 61_440
	for _, body := range []string{"", "a", "\x00\xff", strings.Repeat("7", size-lengthDigits)} {
		if got, err := unpad(pad(body, size), size); got != body || err != nil {
			t.Errorf("a body of %d bytes has %d afterwards: %v", len(body), len(got), err)
		}
	}
	a, b := pad("a", size), pad("b", size)
	flipped := func(at int) string { return a[:at] + string(a[at]^1) + a[at+1:] }
	for name, changed := range map[string]string{
		"empty": "", "without padding": "a", "the first block": a[:block], "longer": a + "0",
		"a block of another body": a[:block] + b[block:],
		"a bit of the body":       flipped(0), "a bit of the filler": flipped(block), "a bit of the length": flipped(size - 1),
		"a length beyond the end": a[:size-lengthDigits] + "99999999",
	} {
		if _, err := unpad(changed, size); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
