package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/tools/internal/cli"
)

// serveScript serves rpc://demo/** with a shell script that has the last segment of the route in $leaf.
func serveScript(t *testing.T, url, script string) *process {
	needsUnix(t, "sh")
	p := runFitz(t, "", "rpc", "serve", "rpc://demo/**", "--json", "--url", url, "--", "sh", "-c", "leaf=${FITZ_ROUTE##*/}; "+script)
	p.line(`{"serving"`)
	return p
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

func TestCalls(t *testing.T) {
	url := tcpURL(startBroker(t))
	serveScript(t, url, `case $leaf in cat) cat;; much) head -c 300000 /dev/zero;; fail) printf half; exit 3;; slow) sleep 600;; esac`)
	for _, c := range []struct {
		args         string
		code         int
		out, message string
	}{
		{"demo/cat \xfe\x01", exitOK, "\xfe\x01", ""},
		{"demo/cat \xfe --json", exitOK, `{"body_base64":"/g=="}` + "\n", ""},
		{"demo/much " + strings.Repeat("x", 65000), exitOK, strings.Repeat("\x00", 300000), ""},
		{"demo/fail", exitFailure, "half", "exit status 3"},
		{"demo/slow --timeout 1s", exitLost, "", "timeout"},
		{"other", exitUnavailable, "", "rpc.route_not_registered"},
		{"*", exitUsage, "", "wildcard_not_allowed"},
	} {
		code, out, message := inProcess(strings.Split("--url "+url+" rpc call rpc://"+c.args, " ")...)
		if code != c.code || out != c.out || !strings.Contains(message, c.message) {
			t.Errorf("%.30q: exit code %d, output %.30q, %s", c.args, code, out, message)
		}
	}
}

func TestEndsOfACall(t *testing.T) {
	needsUnix(t, "sh")
	begin := func(t *testing.T) (worker, caller *process, url, gate string, command int) {
		url, gate = tcpURL(startBroker(t)), filepath.Join(t.TempDir(), "gate")
		if err := mkfifo(gate); err != nil {
			t.Fatal(err)
		}
		worker = serveScript(t, url, `[ $leaf = wait ] && echo pid $$ && exec cat `+gate)
		caller = runFitz(t, "", "rpc", "call", "rpc://demo/wait", "--url", url)
		command, err := strconv.Atoi(strings.TrimPrefix(caller.line("pid "), "pid "))
		if err != nil {
			t.Fatal(err)
		}
		return worker, caller, url, gate, command
	}
	t.Run("cancelled", func(t *testing.T) {
		worker, caller, _, _, command := begin(t)
		caller.signal(syscall.SIGTERM)
		if worker.line(`{"ok":false,"result":"cancelled"`); kill(command, 0) == nil {
			t.Error("the command still runs")
		}
	})
	t.Run("worker killed", func(t *testing.T) {
		worker, caller, _, _, command := begin(t)
		worker.signal(syscall.SIGKILL)
		if caller.expectExit(exitLost); !strings.Contains(caller.errors(), "rpc.worker_not_found") {
			t.Error(caller.errors())
		}
		_ = kill(command, syscall.SIGKILL) // only Linux does that by itself
	})
	t.Run("worker drained", func(t *testing.T) {
		worker, caller, url, gate, _ := begin(t)
		worker.signal(syscall.SIGTERM)
		poll(t, "the end of the registration", func() bool {
			code, _, _ := inProcess("rpc", "call", "rpc://demo/other", "--url", url)
			return code == exitUnavailable
		})
		if err := os.WriteFile(gate, []byte("done\n"), 0); err != nil {
			t.Fatal(err)
		}
		caller.line("done")
		caller.expectExit(exitOK)
		worker.expectExit(exitOK)
	})
}

func TestWorkerWhoseLogIsNotRead(t *testing.T) {
	url := tcpURL(startBroker(t))
	unread, stderr := io.Pipe()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan int)
	go func() {
		ended <- run(ctx, cli.Stdio{Args: []string{"rpc", "serve", "rpc://a", "--url", url, "--", "true"}, Stderr: stderr})
	}()
	_, _ = unread.Read(make([]byte, 1)) // it serves
	if code, _, message := inProcess("rpc", "call", "rpc://a", "--url", url); code != exitOK {
		t.Error(message)
	}
	_ = unread.Close()
	stop()
	<-ended
}
