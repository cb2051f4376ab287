package connectors

import "testing"

// A broker holds what earlier releases stored under these routes, so never change them.
func TestRoutesKeepTheirReleasedNames(t *testing.T) {
	for want, got := range map[string]string{
		"kv://fitz-connect/connectors/definitions": Definitions,
		"kv://fitz-connect/connectors/status":      Statuses,
		".identity":                                IdentityKey,
		"lease://fitz-connect/runners/NAME":        Lease("NAME"),
		"queue://fitz-connect/dead/NAME":           DeadLetters("NAME"),
	} {
		if got != want {
			t.Errorf("%s has become %s", want, got)
		}
	}
}
