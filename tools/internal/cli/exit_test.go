package cli

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// What an error means for the exit code, and that it is one line, whatever text of others it holds (L-10).
func TestReport(t *testing.T) {
	refusal := func(code fitz.Code) error { return &fitz.Error{Code: code, Text: "say\nso\x1b[2J"} }
	for _, c := range []struct {
		err  error
		code int
		line string
	}{
		{nil, ExitOK, ""},
		{&os.PathError{Op: "write", Path: "/dev/stdout", Err: syscall.EPIPE}, ExitOK, ""},
		{Exit(7), 7, ""},
		{Usage("--x is %d", 1), ExitUsage, "fitz: --x is 1\n"},
		{&Failure{Code: ExitNotFound, Err: refusal(fitz.CodeConnLost)}, ExitNotFound, `fitz: conn.lost: say\u000aso\u001b[2J` + "\n"},
		{refusal(fitz.CodeConfigInvalid), ExitUsage, `fitz: config.invalid: say\u000aso\u001b[2J` + "\n"},
		{refusal(fitz.CodeConnRefused), ExitUnavailable, ""},
		{refusal(fitz.CodeConnLost), ExitUnavailable, ""},
		{refusal(fitz.CodeConnGoaway), ExitUnavailable, ""},
		{refusal(fitz.CodeAuthRejected), ExitUnavailable, ""},
		{fmt.Errorf("listing: %w", refusal(fitz.CodeRequestTimeout)), ExitUnavailable, ""},
		{&fitz.Error{Code: fitz.CodeLeaseHeld, Retry: fitz.RetryBackoff}, ExitFailure, ""},
		{&fitz.Error{Code: fitz.CodeQueueFull, Retry: fitz.RetryBackoff}, ExitUnavailable, ""},
		{refusal(fitz.CodeProtocolViolation), ExitFailure, ""},
		{&fitz.LeaseLost{Route: "lease://r/a/k", Reason: fitz.LeaseLostExpired}, ExitLost, `fitz: lease.lost "lease://r/a/k": expired` + "\n"},
		{errors.New("other"), ExitFailure, "fitz: other\n"},
	} {
		var stderr bytes.Buffer
		if code := (&App{Stdio: Stdio{Stderr: &stderr}}).report(c.err); code != c.code {
			t.Errorf("%v: code %d, want %d", c.err, code, c.code)
		}
		silent := c.code == ExitOK || c.err != nil && strings.HasPrefix(c.err.Error(), "exit code")
		if got := stderr.String(); c.line != "" && got != c.line || silent != (got == "") || strings.Count(got, "\n") > 1 {
			t.Errorf("%v: %q", c.err, got)
		}
	}
}

func TestBrokenConnectionIsNoClosedOutput(t *testing.T) {
	a := &App{Stdio: Stdio{Stderr: t.Output()}}
	if code := a.report(&net.OpError{Op: "write", Net: "tcp", Err: os.NewSyscallError("write", syscall.EPIPE)}); code != ExitFailure {
		t.Errorf("exit code %d", code)
	}
}
