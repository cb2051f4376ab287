package redis

import "testing"

// Redis holds what earlier releases wrote, so never change the values that this test expects.
func TestConsumerAndIDFieldKeepTheirReleasedNames(t *testing.T) {
	if reader != "runner" {
		t.Errorf("a source's pending entries belong to %s", reader)
	}
	if idField != "fitz-id" {
		t.Errorf("a sink stores a message's ID in %s", idField)
	}
}
