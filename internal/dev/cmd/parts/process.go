package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/fitzwire/fitz/internal/job"
)

// grace is how long the programs of a stopped task may take to exit before they are killed.
const grace = 15 * time.Second

// process is a part that was started.
type process struct {
	part
	began   time.Time
	printed output
	err     error // set when it has ended
}

// start runs a part, and sends it to ended afterwards.
func (r *runner) start(ctx context.Context, p part, ended chan<- *process) *process {
	started := &process{part: p, began: r.now()}
	started.printed, started.err = newOutput()
	go func() {
		if started.err == nil {
			started.err = execute(ctx, r.task, strings.Fields(p.Task), append(os.Environ(), p.environ...), started.printed.file)
		}
		ended <- started
	}()
	return started
}

// execute runs a program. Cancelling ctx ends its whole process group, because the task runner, go run and the test
// runners do not pass a signal on. The error is then the cause of ctx, however the program exits.
func execute(ctx context.Context, program string, args, environ []string, out *os.File) error {
	path, err := exec.LookPath(program)
	if err != nil {
		return err
	}
	if !job.Supported {
		cmd := exec.CommandContext(ctx, path, args...)
		cmd.Env, cmd.Stdout, cmd.Stderr = environ, out, out
		return cmd.Run()
	}
	running, err := job.Start(job.Options{Argv: append([]string{path}, args...), Env: environ, Stdout: out, Stderr: out})
	if err != nil {
		return err
	}
	select {
	case <-running.Exited():
		if code := running.Status().ExitCode(); code != 0 { // a build server that it leaves behind is not awaited
			return fmt.Errorf("exit status %d", code)
		}
		return nil
	case <-ctx.Done():
	}
	_ = running.Signal(os.Interrupt) // if this fails, Kill follows all the same
	select {
	case <-running.Exited():
	case <-time.After(grace):
	}
	_ = running.Kill()
	<-running.Exited()
	return context.Cause(ctx)
}
