package display

import "testing"

// Lines are cleared to their end and nothing scrolls.
func TestFrame(t *testing.T) {
	if got := Frame([]string{"a", "b"}); got != "\x1b[Ha\x1b[K\r\nb\x1b[K\x1b[J" {
		t.Fatalf("%q", got)
	}
}
