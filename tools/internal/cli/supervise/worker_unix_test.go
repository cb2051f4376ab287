//go:build unix

package supervise

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/internal/job"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// A worker that was stopped sees the end of a reservation and of its command at the same moment.
func TestLateSuccessOfACommandCounts(t *testing.T) {
	t.Parallel()
	run := func(script string, beforeCancel func(output *os.File)) (rest string, err error) {
		w := &Worker{App: &cli.App{}}
		w.Environ, w.Log = os.Environ(), &Log{}
		if w.command, err = resolveCommand([]string{"sh", "-c", script}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		err = w.Run(ctx, nil, func(output io.Reader) error {
			beforeCancel(output.(*os.File))
			cancel()
			data, _ := io.ReadAll(output) // a kill closes it
			rest = string(data)
			return nil
		})
		return rest, err
	}
	ended := func(output *os.File) {
		poll(t, "the end of the output", func() bool { return job.WritersGone(output) })
	}
	exited := func(output *os.File) {
		var pid int
		if _, err := fmt.Fscanln(output, &pid); err != nil {
			t.Fatal(err)
		}
		ended(output)
		poll(t, "the command's exit", func() bool { return unix.Kill(pid, 0) != nil })
	}
	if rest, err := run("echo $$; echo done", exited); err != nil || rest != "done\n" {
		t.Errorf("output %q, error %v", rest, err)
	}
	for script, beforeCancel := range map[string]func(*os.File){
		"exec sleep 1000 >&-":      ended,
		"sleep 1000 >&- & echo $$": exited,
		"sleep 1000 & echo":        func(output *os.File) { _, _ = output.Read(make([]byte, 1)) },
	} {
		var failed *CommandError
		if _, err := run(script, beforeCancel); !errors.As(err, &failed) || !failed.Cancelled {
			t.Errorf("%q was killed, but its result is %v", script, err)
		}
	}
}

// poll waits for something that another process does.
func poll(t *testing.T, what string, is func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !is(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("waited in vain for " + what)
		}
	}
}
