package tests

import (
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// A call is validated where it is encoded, and earlier if it would have to wait for a session.
func TestInvalidCallFailsAtOnceWithOrWithoutASession(t *testing.T) {
	broker := fitztest.Start(t)
	c := connect(t, broker)
	check := func() {
		t.Helper()
		if _, err := c.RPC().Call(t.Context(), "rpc://a/*", nil, nil); fitz.CodeOf(err) != sdk.CodeConfigInvalid {
			t.Errorf("a call of a pattern: %v", err)
		}
	}
	check()
	broker.Stop()
	check()
}
