package main

import (
	"os"
	"os/exec"
	"time"
)

// checkCompatibility runs the guard of ./task check:compat. Without the SDKs it checks the surfaces that need only Go.
func (r *release) checkCompatibility(noSDKs bool) error {
	args := []string{"run", "./internal/dev/cmd/sdkparity", "--quiet"}
	if noSDKs {
		args = append(args, "--only", "go,programs")
	}
	guard := exec.CommandContext(r.ctx, "go", args...)
	// The guard compiles the programs. With the release's settings, the host's build reuses that work.
	guard.Env = append(os.Environ(), r.host.environment("")...)
	guard.Dir, guard.Stdout, guard.Stderr = r.root, r.session, r.session
	guard.WaitDelay = 10 * time.Second // after a cancellation, a child of go run may hold the pipe open
	return guard.Run()
}
