package rows

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestShortagePrecedesTheLastErrorWithinTheLimitOfARecord(t *testing.T) {
	for _, c := range [][3]string{{"", "boom", "boom"}, {"full", "", "full"}, {"full", "boom", "full. An earlier error: boom"}} {
		if got := ShownError(c[0], c[1]); got != c[2] {
			t.Errorf("%q, want %q", got, c[2])
		}
	}
	got := ShownError("odd", strings.Repeat("é", bounds.QueueReasonBytesMax/2))
	if len(got) != bounds.QueueReasonBytesMax-1 || !utf8.ValidString(got) {
		t.Errorf("%d bytes: %q", len(got), got)
	}
}
