package fields

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/input"
)

func TestKeysOfAMappingAreLimited(t *testing.T) {
	var text strings.Builder
	text.WriteString("endpoints:\n")
	for i := range input.YAMLKeysMax {
		fmt.Fprintf(&text, "  k%d: {}\n", i)
	}
	if _, err := Parse([]byte(text.String()), ""); err != nil {
		t.Fatal(err)
	}
	text.WriteString("  last: {}\n")
	_, err := Parse([]byte(text.String()), "")
	if want := "line 2: the mapping has 4097 keys, and a mapping of settings may have 4096"; err == nil || err.Error() != want {
		t.Fatalf("got %v, want %s", err, want)
	}
}
