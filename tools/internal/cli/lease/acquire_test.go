package lease

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// L-10: owners that fitz makes up are different and tell where it runs; C-40: none begins as those of old brokers do.
func TestDefaultOwner(t *testing.T) {
	a, b := DefaultOwner(), DefaultOwner()
	if a == b || !strings.Contains(a, fmt.Sprint(os.Getpid())) || strings.HasPrefix(a, "session:") {
		t.Fatalf("%q, %q", a, b)
	}
	for _, most := range []int{bounds.LeaseOwnerBytesMax, 60, 30} { // the specification may be changed
		for _, host := range []string{"h", strings.Repeat("h", 600), strings.Repeat("\u00e4", 300)} {
			if got := ownerOn(host, most); len(got) > most || !utf8.ValidString(got) {
				t.Errorf("%d bytes: %q", most, got)
			}
		}
	}
}
