package queue

import (
	"fmt"
	"testing"
)

func TestCommandInheritsNoHeaders(t *testing.T) {
	if got := fmt.Sprint(withoutHeaders([]string{"FITZ_HEADER_A=1", "FITZ_URL=u"})); got != "[FITZ_URL=u]" {
		t.Errorf("a command inherits %s", got)
	}
}
