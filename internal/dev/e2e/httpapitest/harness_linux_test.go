package httpapitest

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

const root = "../../../../"

// rig is a set of stopped nodes with the HTTP API.
type rig struct {
	*testing.T
	*localcluster.Cluster
	ctx context.Context
}

func newRig(t *testing.T, nodes int, args ...string) *rig {
	r := &rig{T: t}
	fitzd, err := testtool.Build("broker/cmd/fitzd")
	r.must(err)
	r.Cluster, err = localcluster.New(fitzd, t.TempDir(), nodes)
	r.must(err)
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	r.ctx, r.Args = ctx, append(args, "--http-api")
	t.Cleanup(func() {
		cancel()
		r.Close()
		if t.Failed() {
			t.Log(r.Logs(20))
		}
	})
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// startSingle starts the first node as a single broker, and returns its HTTP URL.
func (r *rig) startSingle() string {
	n := r.Nodes[0]
	r.must(n.StartSingle())
	r.must(r.Await(r.ctx, func() error { return n.Ready(r.ctx) }))
	return urlOf(n)
}

func urlOf(n *localcluster.Node) string { return "http://" + n.Address(localcluster.PortHTTP) }

// queues connects the Go SDK to the first node.
func (r *rig) queues() *fitz.QueueClient {
	c, err := fitz.Connect(r.ctx, r.Nodes[0].URL())
	r.must(err)
	r.Cleanup(func() { _ = c.Close() })
	return c.Queue()
}

// command prepares a program in the rig's directory. It is killed with its children when the test ends.
func (r *rig) command(program string, args ...string) *exec.Cmd {
	cmd := localcluster.Command(r.ctx, testtool.Require(r, program), args...)
	cmd.Dir, cmd.Env = r.Dir, append(cmd.Env, "no_proxy=*")
	cmd.SysProcAttr.Setpgid = true
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// run returns the output of a program that must succeed.
func (r *rig) run(program string, args ...string) string {
	r.Helper()
	output, err := r.command(program, args...).CombinedOutput()
	if err != nil {
		r.Fatalf("%s: %v\n%s", program, err, output)
	}
	return string(output)
}

// background starts a program, and returns the lines of its output.
func (r *rig) background(program string, args ...string) *bufio.Scanner {
	cmd := r.command(program, args...)
	cmd.Stderr = os.Stderr
	output, err := cmd.StdoutPipe()
	r.must(err)
	r.must(cmd.Start())
	r.Cleanup(func() { _ = cmd.Wait() }) // it has been killed
	return bufio.NewScanner(output)
}

// awaitLine reads up to the next line that contains a text.
func (r *rig) awaitLine(lines *bufio.Scanner, text string) {
	r.Helper()
	for lines.Scan() {
		if strings.Contains(lines.Text(), text) {
			return
		}
	}
	r.Fatalf("the output ended without %s", text)
}

// expectResult waits until a job is completed.
func (r *rig) expectResult(queues *fitz.QueueClient, route string, id uint64, want string) {
	r.Helper()
	if job, err := queues.Wait(r.ctx, route, id, 2*time.Minute, nil); err != nil || string(job.Result) != want {
		r.Fatalf("job %d: %+v, %v; want the result %q", id, job, err, want)
	}
}
