// Package testtool finds and builds the programs that tests need.
package testtool

import (
	"os/exec"
	"testing"
)

// Require returns the path of a program, or skips the test if it is not installed. In CI, internal/dev/cmd/parts counts that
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
