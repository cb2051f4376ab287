package kindtest

import (
	"errors"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// TwoTenants checks that a second tenant cannot share the position of a source, and can take it over. The source's stream
// or topic is empty, and put adds a message to it.
func (d Direct) TwoTenants(t *testing.T, settings string, put func(body string)) {
	t.Helper()
	first, second := d, d
	first.Tenant, second.Tenant = "FIRST", "SECOND"
	expectDenial := func(other Direct, owner string) {
		t.Helper()
		_, err := other.OpenSource(t, settings)
		if !errors.Is(err, kind.ErrDenied) || !strings.Contains(err.Error(), `take_over: "`+owner+`"`) {
			t.Fatalf("%s opens the position of %s: %v", other.Tenant, owner, err)
		}
	}
	source := first.Source(t, settings)
	expectDenial(second, "FIRST") // before any message has moved
	put("1")
	Check(t, source.Ack(Context(t), Expect(t, source, "1")))
	AwaitLag(t, source, 0)
	Check(t, source.Close())
	expectDenial(second, "FIRST")

	Check(t, second.Source(t, settings+", take_over: FIRST").Close())
	expectDenial(first, "SECOND")
	put("2")
	Expect(t, second.Source(t, settings), "2")
}
