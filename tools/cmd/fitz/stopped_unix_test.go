//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/internal/job"
)

// A fitz that is stopped ends nothing, so that the command goes on without a lease: only the fencing token tells the resource. As soon as
// fitz is continued, the group gets SIGKILL; nothing else comes before.
func TestStoppedBeyondTheTTL(t *testing.T) {
	t.Parallel() // it mostly waits
	url := tcpURL(startBroker(t))
	c := other(t, url)
	before := take(t, c, "lease://r/a/other", "other").FencingToken()
	f := runFitz(t, "signals", command(url, "--ttl", "2s")...)
	var pid int
	_, _ = fmt.Sscanf(f.line("ready"), "ready %d", &pid)
	f.line("listening")
	f.signal(unix.SIGSTOP)
	if token := take(t, c, leased, "next").FencingToken(); token != before+2 { // as soon as the ttl is over
		t.Errorf("fencing token %d", token)
	}
	if err := unix.Kill(pid, unix.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	f.line(fmt.Sprint("got ", int(unix.SIGUSR1)))
	f.signal(unix.SIGCONT)
	if rest := f.rest(); len(rest) > 0 {
		t.Errorf("the command wrote %q after fitz was continued", rest)
	}
	f.expectExit(exitLost)
	if got := f.errors(); got != "fitz: lost "+leased+": expired\n" {
		t.Errorf("stderr %q", got)
	}
	if got := query(t, c, leased); got.OwnerID != "next" {
		t.Errorf("%+v", got)
	}
}

// A worker that was stopped sees the end of a reservation and of its command at the same moment.
func TestLateSuccessOfACommandCounts(t *testing.T) {
	t.Parallel()
	run := func(script string, beforeCancel func(output *os.File)) (rest string, err error) {
		w := &worker{app: &app{}}
		w.environ, w.log = os.Environ(), &workerLog{}
		if w.command, err = resolveCommand([]string{"sh", "-c", script}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		err = w.run(ctx, nil, func(output io.Reader) error {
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
		var failed *commandError
		if _, err := run(script, beforeCancel); !errors.As(err, &failed) || !failed.cancelled {
			t.Errorf("%q was killed, but its result is %v", script, err)
		}
	}
}
