//go:build unix

// Package connecttest tests connectors with real processes on loopback: a broker, runners and a foreign server.
package connecttest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/tools/connect/internal/cli"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// The connector of a rig, and its queue.
const (
	Name  = "c"
	Queue = "queue://test/connect/q"
)

const runnerVariable = "FITZ_TEST_CONNECT_RUNNER"

var kinds []kind.Kind

// Main runs the tests of a package. The test program is also its own fitz-connect, with only these kinds.
func Main(m *testing.M, tested ...kind.Kind) {
	kinds = tested
	if os.Getenv(runnerVariable) != "" {
		cli.Main(kinds...)
	}
	os.Exit(m.Run())
}

// root returns the root of the source tree.
var root = sync.OnceValue(func() string {
	dir, _ := os.Getwd() // without it, the first use of a path fails
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "Taskfile.yml")); err == nil {
			break
		}
	}
	return dir
})

var buildBroker = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("FITZ_BROKER_BINARY"); path != "" {
		return path, nil
	}
	return testtool.Build("broker/cmd/fitzd")
})

// Rig is a broker with a client, and the file of its runners.
type Rig struct {
	Broker  Server
	URL     string
	Client  *fitz.Client
	Metrics string // the address of the first runner's metrics

	t        testing.TB
	endpoint string
	runners  int
}

// Server is something that a test can kill.
type Server interface {
	Kill()
	Start()
	Freeze()
	Thaw()
}

// NewRig starts a broker with a data directory. endpoint is a YAML mapping in braces, which gets the name e and may be
// used with Queue.
func NewRig(t testing.TB, endpoint string, brokerArgs ...string) *Rig {
	t.Helper()
	address := Address(t)
	args := append([]string{"--tcp", address, "--http", "off", "--admin", "off"}, brokerArgs...)
	if !strings.Contains(strings.Join(brokerArgs, " "), "memory") {
		args = append(args, "--data-dir", t.TempDir())
	}
	return newRig(t, endpoint, StartServer(t, address, brokerProgram(t), args...), "fitz://"+address)
}

func brokerProgram(t testing.TB) string {
	t.Helper()
	path, err := buildBroker()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func newRig(t testing.TB, endpoint string, broker Server, url string) *Rig {
	t.Helper()
	client, err := fitz.Connect(t.Context(), url, fitz.WithWaitForBroker(), fitz.WithLimits(fitz.Limits{RequestTimeout: patience}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return &Rig{Broker: broker, URL: url, Client: client, Metrics: Address(t), t: t, endpoint: endpoint}
}

// File writes a file that lasts for the test, and returns its path.
func File(t testing.TB, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file.yaml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// with adds settings to a YAML mapping in braces.
func with(mapping, settings string) string {
	return "{" + settings + ", " + strings.TrimPrefix(strings.TrimSpace(mapping), "{")
}

// StartRunner starts a further runner.
func (r *Rig) StartRunner() *Process {
	r.t.Helper()
	file := "endpoints:\n  e: " + with(r.endpoint, `queues: ["`+Queue+`"]`) + "\n"
	if r.runners == 0 {
		file += "metrics: " + r.Metrics + "\n"
	}
	r.runners++
	program, err := os.Executable()
	if err != nil {
		r.t.Fatal(err)
	}
	p := &Process{Args: []string{program, "run", "--url", r.URL, "--config", File(r.t, file)}, Env: []string{runnerVariable + "=1"}}
	p.Launch(r.t)
	return p
}

// CLI runs a command of fitz-connect, and returns both its outputs and its exit code.
func (r *Rig) CLI(args ...string) (output string, code int) {
	var out bytes.Buffer
	code = cli.Run(r.t.Context(), kinds, append([]string{"--url", r.URL}, args...), &out, &out)
	return out.String(), code
}

// RemovalNote is what rm writes to standard error before its result.
const RemovalNote = "fitz-connect: removed the definition of " + Name + " in tenant 1\n"

// Apply applies a definition, to which it adds Name and Queue.
func (r *Rig) Apply(definition string) {
	r.t.Helper()
	if out, code := r.CLI("apply", File(r.t, "name: "+Name+"\nqueue: "+Queue+"\n"+definition)); code != 0 {
		r.t.Fatal(out)
	}
}

// Await is the function of that name.
func (r *Rig) Await(what string, done func() bool) {
	r.t.Helper()
	Await(r.t, what, done)
}

// AwaitStatus returns the connector's status once it fits.
func (r *Rig) AwaitStatus(fits func(adminapi.Connector) bool) (s adminapi.Connector) {
	r.t.Helper()
	if !eventually(func() bool {
		value, _, err := r.Client.KV().Get(r.t.Context(), connectors.Statuses, Name)
		s = connectors.Read(Name, value, time.Now())
		return err == nil && fits(s)
	}) {
		r.t.Fatalf("the status is still %+v", s)
	}
	return s
}

// AwaitState returns the connector's status once it has a state.
func (r *Rig) AwaitState(state string) adminapi.Connector {
	r.t.Helper()
	return r.AwaitStatus(func(s adminapi.Connector) bool { return s.State == state })
}

// Messages returns the messages of a queue, in every state.
func (r *Rig) Messages(queue string) []fitz.QueueMessageInfo {
	r.t.Helper()
	messages, err := r.peek(queue)
	if err != nil {
		r.t.Fatal(err)
	}
	return messages
}

func (r *Rig) peek(queue string) (messages []fitz.QueueMessageInfo, err error) {
	for m, err := range r.Client.Queue().Peek(r.t.Context(), queue, nil) {
		if err != nil {
			return nil, err
		}
		messages = append(messages, m)
	}
	return messages, nil
}

// AwaitMessages returns the messages of a queue that are in a state, once there are at least count.
func (r *Rig) AwaitMessages(queue string, state fitz.QueueMessageState, count int) (found []fitz.QueueMessageInfo) {
	r.t.Helper()
	r.Await(fmt.Sprintf("%d %s messages in %s", count, state, queue), func() bool {
		found = nil
		for _, m := range r.Messages(queue) {
			if m.State == state {
				found = append(found, m)
			}
		}
		return len(found) >= count
	})
	return found
}

// Send puts messages into Queue.
func (r *Rig) Send(bodies ...string) {
	r.t.Helper()
	for _, body := range bodies {
		if _, err := r.Client.Queue().Send(r.t.Context(), Queue, []byte(body), nil); err != nil {
			r.t.Fatal(err)
		}
	}
}

// needLinux skips a test that needs several loopback hosts.
func needLinux(t testing.TB) {
	if runtime.GOOS != "linux" {
		t.Skip("left out: a local cluster needs Linux")
	}
}
