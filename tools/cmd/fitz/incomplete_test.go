package main

import (
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

func TestClosedOutputFailsACommandThatItLeavesIncomplete(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("kv put kv://r/a/k name tea --attach -", "file")
	for line, input := range map[string]string{
		"kv export kv://r/a/k":                        "",
		"kv get kv://r/a/k name --attachment-to -":    "",
		"kv import kv://r/a/copy --json":              `{"key":"a","value":""}`,
		"queue send queue://r/a/k --lines --json":     "a\n",
		"stream append stream://r/a/k --lines --json": "a\n",
	} {
		stdin, err := os.Open(fileWith(t, input))
		if err != nil {
			t.Fatal(err)
		}
		var told strings.Builder
		code := run(t.Context(), stdio{s.args(line), nil, stdin, brokenPipe{}, &told})
		if _ = stdin.Close(); code != exitFailure || !regexp.MustCompile("the output was closed|the sink failed").MatchString(told.String()) {
			t.Errorf("%s: exit code %d: %s", line, code, &told)
		}
	}
}

func TestBrokenConnectionIsNoClosedOutput(t *testing.T) {
	a := &app{stdio: stdio{stderr: t.Output()}}
	if code := a.report(&net.OpError{Op: "write", Net: "tcp", Err: os.NewSyscallError("write", syscall.EPIPE)}); code != exitFailure {
		t.Errorf("exit code %d", code)
	}
}
