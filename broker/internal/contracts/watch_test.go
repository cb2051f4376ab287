package contracts

import (
	"os"
	"path/filepath"
	"testing"
)

// A half-written file may be a valid contract, and applying it would prune the rest.
func TestStateWithinASaveIsNotTaken(t *testing.T) {
	f := &file{path: filepath.Join(t.TempDir(), "shop.yaml"), settled: state{content: "old"}}
	const missing = ""
	for i, step := range []struct {
		content string
		settles bool
	}{{"old", false}, {missing, false}, {"ne", false}, {"new", false}, {"new", true}, {"new", false}, {missing, false}, {missing, true}} {
		err := os.RemoveAll(f.path)
		if step.content != missing {
			err = os.WriteFile(f.path, []byte(step.content), 0o600)
		}
		if got := f.settlesOnChange(); err != nil || got != step.settles {
			t.Errorf("read %d of %q: %v, %v", i, step.content, got, err)
		}
	}
}
