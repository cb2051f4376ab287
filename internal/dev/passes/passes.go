// Package passes records which tests have passed with which inputs, so that CI need not run them again.
//
// A key is a hash of a command, the machine's toolchains and variables, and every file of the tree that the command
// does not declare irrelevant. A new file therefore counts. Computing the keys reads the whole tree once. A record is one
// small file in the user's cache directory, which is renamed into place, so runs need no lock.
package passes

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fitzwire/fitz/internal/dev/skips"
)

// These variables direct the test tools, and are no inputs of a test.
const (
	// ReuseVariable makes a Go suite record the passes of single packages. If it is "true", the suite also reuses them.
	ReuseVariable = "FITZ_TEST_REUSE"
	// ReportVariable names a file that joins several runs into one: each continues the report that it finds there.
	ReportVariable = "FITZ_TEST_REPORT"
	// StoreVariable names another directory for the passes, such as one that a CI service keeps between runs.
	StoreVariable = "FITZ_TEST_PASSES"
)

// SeedVariables seed the random tests: Go's rapid tests, and all others.
var SeedVariables = []string{"RAPID_SEED", "FITZ_TEST_SEED"}

var ownVariables = append([]string{ReuseVariable, ReportVariable, StoreVariable}, SeedVariables...)

// Pass is the record of a run that passed.
type Pass struct {
	At     time.Time
	Skips  []string // the tests that it left out, which a run that reuses it lists again
	Output string   `json:",omitempty"` // its result, if later steps need that
}

// Store is a directory of passes. Deleting it only makes everything run again.
type Store struct{ Dir string }

// Open returns the user's store.
func Open() (Store, error) {
	if dir := os.Getenv(StoreVariable); dir != "" {
		return Store{dir}, nil
	}
	cache, err := os.UserCacheDir()
	return Store{filepath.Join(cache, "fitz", "passes")}, err
}

// Find returns the pass with a key. A record that cannot be read is no pass.
func (s Store) Find(key string) (p Pass, found bool) {
	text, err := os.ReadFile(filepath.Join(s.Dir, key))
	return p, err == nil && json.Unmarshal(text, &p) == nil && !p.At.IsZero()
}

// Last returns when something last passed with any inputs, or the zero time.
func (s Store) Last(name string) time.Time {
	p, _ := s.Find(lastKey(name))
	return p.At
}

func lastKey(name string) string { return fmt.Sprintf("last-%x", sha256.Sum256([]byte(name))) }

// Save records a pass, unless it skipped a test that CI requires.
func (s Store) Save(name, key string, p Pass) error {
	if slices.ContainsFunc(p.Skips, func(skip string) bool { return !skips.Allowed(skip) }) {
		return nil
	}
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.Dir, 0o755); err != nil {
		return err
	}
	return errors.Join(s.write(key, text), s.write(lastKey(name), text))
}

// Forget removes a pass after a run with the same inputs has failed, so that the next run does not hide the failure.
func (s Store) Forget(key string) error {
	if err := os.Remove(filepath.Join(s.Dir, key)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (s Store) write(key string, text []byte) error {
	f, err := os.CreateTemp(s.Dir, "new-")
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), filepath.Join(s.Dir, key))
}
