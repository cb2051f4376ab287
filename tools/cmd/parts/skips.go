package main

import (
	"regexp"
	"strings"
)

// skipPrefix starts a line in which a task says what it did not run.
const skipPrefix = "left out: "

// foreignSkip matches the lines in which other test runners than gotest report a skip.
var foreignSkip = regexp.MustCompile(strings.Join([]string{
	`^--- SKIP: `,              // go test -v
	`^ok \d+ .* # (SKIP|TODO)`, // node --test, in TAP format
	`^﹣ `,                      // node --test, in spec format
	`^(SKIPPED \[|XFAIL )`,     // pytest -ra
	`^test .* \.\.\. ignored`,  // cargo test
	` \[SKIP\]$`,               // xUnit
}, "|"))

// skipIn returns the skip that a line of output reports, if any.
func skipIn(line string) (string, bool) {
	skip, found := strings.CutPrefix(strings.TrimSpace(line), skipPrefix)
	return skip, found || foreignSkip.MatchString(skip)
}

// allowedSkips lists the skips that CI accepts, each with its reason.
var allowedSkips = regexp.MustCompile(strings.Join([]string{
	// A long test waits for a flag, and names the task that sets it. test:full includes the others.
	`\btest:(full|long|install|release|connectors)\b`,
	// These cases cannot run through a follower or over QUIC. conformance:sample runs them on a single broker.
	`^\d+ of \d+ cases, which need the broker's clock, settings or process$`,
	// These depend on the size of their bodies. conformance:sample runs them with small ones.
	`^(\d+|steps) of \d+ scenarios with large bodies, because `,
	// A container may lack the privilege, and .ci/run cannot grant it.
	`creating namespaces needs CAP_SYS_ADMIN`,
	// These depend on the kernel, and on the file system of the temporary directory.
	`^broker/store/disk \S+: the system (has no asynchronous calls|does not count the unwritten pages)`,
}, "|"))
