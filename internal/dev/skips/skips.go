// Package skips finds the skips in the output of test runners, and lists those that CI accepts.
package skips

import (
	"regexp"
	"strings"
)

// Prefix starts a line in which a task says what it did not run.
const Prefix = "left out: "

// foreign matches the lines in which other test runners than gotest report a skip.
var foreign = regexp.MustCompile(strings.Join([]string{
	`^--- SKIP: `,              // go test -v
	`^ok \d+ .* # (SKIP|TODO)`, // node --test, in TAP format
	`^﹣ `,                      // node --test, in spec format
	`^(SKIPPED \[|XFAIL )`,     // pytest -ra
	`^test .* \.\.\. ignored`,  // cargo test
	` \[SKIP\]$`,               // xUnit
}, "|"))

// In returns the skip that a line of output reports, if any.
func In(line string) (string, bool) {
	skip, found := strings.CutPrefix(strings.TrimSpace(line), Prefix)
	return skip, found || foreign.MatchString(skip)
}

// Allowed reports whether CI accepts a skip.
func Allowed(skip string) bool { return allowed.MatchString(skip) }

// allowed lists the skips that CI accepts, each with its reason.
var allowed = regexp.MustCompile(strings.Join([]string{
	// A long test waits for a flag, and names the task that sets it. test:full includes the others.
	`\btest:(full|long|install|release|connectors)\b`,
	// These cases cannot run through a follower or over QUIC. conformance:sample runs them on a single broker.
	`^\d+ of \d+ cases, which need the broker's clock, settings or process$`,
	// These depend on the size of their bodies. conformance:sample runs them with small ones.
	`^(\d+|steps) of \d+ scenarios with large bodies, because `,
	// A container may lack the privilege, and .ci/run cannot grant it.
	`creating namespaces needs CAP_SYS_ADMIN`,
	// These need something that Wine lacks, and name it. The other parts run them on Linux.
	`^\S+ \S+: not under Wine: it needs `,
	// These depend on the kernel, and on the file system of the temporary directory.
	`^broker/store/disk \S+: the system (has no asynchronous calls|does not count the unwritten pages)`,
}, "|"))
