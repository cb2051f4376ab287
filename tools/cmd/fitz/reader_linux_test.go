package main

import (
	"io"
	"testing"

	"github.com/fitzwire/fitz/tools/internal/cli"
)

func TestReceiveCompletesOnlyWhatThePipesReaderHasRead(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send --lines --max-attempts 1"), numbers(1, 6))
	output, stdout := pipe(t)
	ended := make(chan int)
	go func() {
		ended <- run(t.Context(), cli.Stdio{Args: s.args(onQueue("receive --count 0")), Stdout: stdout, Stderr: t.Output()})
	}()
	// The reader takes one message and half of the next, so that one is certainly in the pipe when the reader leaves.
	read := make([]byte, 3)
	if _, err := io.ReadFull(output, read); err != nil || string(read) != "1\n2" {
		t.Errorf("read %q, %v", read, err)
	}
	_ = output.Close()
	if code := <-ended; code != exitOK {
		t.Errorf("exit code %d", code)
	}
	s.steps(step{line: onQueue("receive --count 0"), out: numbers(2, 6)})
}
