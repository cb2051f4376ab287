package doctest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	runnerFile = `endpoints: {hook: {kind: webhook, url: %q, queues: ["queue://acme/installed/out"]}}`
	definition = `{name: out, sink: {kind: webhook, endpoint: hook}, queue: "queue://acme/installed/out"}`
)

// tryRunner has an installed prefix/bin/fitz-connect move a message from the broker to a webhook. It reloads and stops
// the runner as its systemd unit does.
func tryRunner(t *testing.T, prefix, url string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), toolTimeout)
	defer cancel()
	bodies := make(chan string)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a short read fails the comparison
		select {
		case bodies <- string(body):
		case <-r.Context().Done():
		}
	}))
	defer hook.Close()

	folder, program, env := t.TempDir(), filepath.Join(prefix, "bin/fitz-connect"), []string{"FITZ_URL=" + url}
	shell(t, folder, env, `echo "$2" >runner.yaml; echo "$3" >out.yaml; "$1" apply out.yaml`,
		program, fmt.Sprintf(runnerFile, hook.URL), definition)
	runner := exec.CommandContext(ctx, program, "run", "--config", "runner.yaml")
	runner.Dir, runner.Env, runner.Stderr = folder, append(os.Environ(), env...), t.Output()
	must := func(err error) {
		t.Helper()
		if err != nil {
			cancel() // kills the runner, whose request hook.Close would wait for
			t.Fatalf("%s: %v", program, err)
		}
	}
	must(runner.Start())
	client, err := fitz.Connect(ctx, url)
	must(err)
	defer client.Close()
	move := func(body string) {
		t.Helper()
		_, err := client.Queue().Send(ctx, "queue://acme/installed/out", []byte(body), nil)
		must(err)
		select {
		case got := <-bodies:
			if got != body {
				t.Errorf("the webhook got %q, want %q", got, body)
			}
		case <-ctx.Done():
			must(ctx.Err())
		}
	}
	move("before the reload")
	must(runner.Process.Signal(syscall.SIGHUP))
	move("after the reload")
	must(runner.Process.Signal(syscall.SIGTERM))
	must(runner.Wait())
}
