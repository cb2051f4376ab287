package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"

	group "github.com/fitzwire/fitz/tools/internal/cli/job"
)

// grace is how long a cancelled command may take to exit before it is killed.
const grace = 15 * time.Second

// run runs the job once. Cancelling ctx terminates its whole process group, because go run and the test runners do not
// pass a signal on to their children.
func (j job) run(ctx context.Context, out *os.File) error {
	if !group.Supported {
		cmd := exec.CommandContext(ctx, j.command[0], j.command[1:]...)
		cmd.Stdout, cmd.Stderr = out, out
		if j.sdk != nil {
			cmd.Dir = j.sdk.Folder()
		}
		return cmd.Run()
	}
	sh, err := exec.LookPath("sh")
	if err != nil {
		return err
	}
	running, err := group.Start(group.Options{Argv: []string{sh, "-c", j.String()}, Env: os.Environ(), Stdout: out, Stderr: out})
	if err != nil {
		return err
	}
	select {
	case <-running.Exited():
	case <-ctx.Done():
		defer time.AfterFunc(grace, func() { _ = running.Kill() }).Stop()
		if err := running.Terminate(); err != nil {
			return err
		}
	}
	if code := running.Wait().ExitCode(); code != 0 {
		return fmt.Errorf("exit status %d", code)
	}
	return nil
}
