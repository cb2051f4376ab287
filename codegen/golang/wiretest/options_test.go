package wiretest

import (
	"testing"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// Invariant 12: a delay, an idempotency key and the other options of a message cost no bytes while they are unset.
func TestUnsetOptionsAreNotSent(t *testing.T) {
	const lengthBytes = 4
	m := wire.QueueEnqueueRequest{Route: "queue://r/a/q", Body: []byte("job")}
	encoded, err := m.AppendValue(nil)
	if want := lengthBytes + len(m.Route) + lengthBytes + len(m.Body); err != nil || len(encoded) != want {
		t.Errorf("a message without options has %d bytes instead of %d: %v", len(encoded), want, err)
	}
}
