// Package testtool finds and builds the programs that tests need.
package testtool

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"testing"
)

// Require returns the path of a program, or skips the test if it is not installed. In CI, tools/cmd/parts counts that
// skip as a failure. Require also searches /usr/sbin, where Debian installs servers.
func Require(t testing.TB, name string) string {
	t.Helper()
	for _, candidate := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	t.Skipf("%s is not installed", name)
	return ""
}

// Seed returns the seed of a random test: FITZ_TEST_SEED, which ./task test and CI set, or else a random one.
func Seed(t testing.TB) uint64 {
	t.Helper()
	text := os.Getenv("FITZ_TEST_SEED")
	if text == "" {
		return rand.Uint64()
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("FITZ_TEST_SEED: %v", err)
	}
	return seed
}
