package kubetest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

const (
	root  = "../../../.."
	chart = root + "/deploy/helm"
	// patience is how long any one event may take on a loaded machine.
	patience = 4 * time.Minute
)

func TestMain(m *testing.M) {
	if os.Getenv(workerVariable) != "" {
		os.Exit(runWorker())
	}
	os.Exit(m.Run())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	must(t, err)
	return string(text)
}

// await polls other processes until something has happened.
func await(t testing.TB, what string, happened func() bool) {
	t.Helper()
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.Now().Add(patience); !happened(); <-poll.C {
		if t.Failed() || time.Now().After(deadline) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

func onlyInFull(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("test:kubernetes:full runs it, as a part of test:full")
	}
}

// kubernetesProgram returns the path of helm, etcd or a server of Kubernetes, which micromamba installs at the first use.
func kubernetesProgram(t testing.TB, name string) string {
	t.Helper()
	dir := testtool.Downloads(t, "kubernetes", func(dir string) *exec.Cmd {
		return exec.Command(testtool.Require(t, "micromamba"), "create", "-y", "-q", "-p", dir, "--override-channels",
			"-c", "conda-forge", "kubernetes-helm=4.2", "kubernetes-server=1.34", "etcd=3.4")
	})
	return filepath.Join(dir, "bin", name)
}

func build(t testing.TB, program string) string {
	t.Helper()
	path, err := testtool.Build(program)
	must(t, err)
	return path
}

// goBuild builds a program that testtool.Build cannot.
func goBuild(t testing.TB, module string, args ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	args = append([]string{"build", "-C", filepath.Join(root, module), "-buildvcs=false", "-o", path}, args...)
	if out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// buildNextFormat returns a fitzd with one more data format than today's.
func buildNextFormat(t testing.TB) string {
	t.Helper()
	const declaration = "func Formats() History {"
	original, err := filepath.Abs(root + "/broker/store/format.go")
	must(t, err)
	before, after, found := strings.Cut(read(t, original), declaration)
	if !found {
		t.Fatalf("%s does not declare Formats", original)
	}
	source, overlay := filepath.Join(t.TempDir(), "formats.go"), filepath.Join(t.TempDir(), "overlay.json")
	next := declaration + " return append(today(), Format{LeadsPrevious: true}) }\nfunc today() History {"
	must(t, os.WriteFile(source, []byte(before+next+after), 0o600))
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{original: source}})
	must(t, err)
	must(t, os.WriteFile(overlay, replace, 0o600))
	return goBuild(t, ".", "-overlay", overlay, "./broker/cmd/fitzd")
}

// The addresses of one run share a random prefix, so that the chart's own ports are free on them.
var (
	subnet    = 1 + rand.IntN(254)
	addresses atomic.Int32
	firstHost = rand.Int32N(200)
)

func newAddress() string {
	n := addresses.Add(1)
	return fmt.Sprintf("127.%d.%d.%d", subnet, firstHost+n/250, 1+n%250)
}

// output collects what processes write. It is safe for concurrent use.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (o *output) tail() string {
	lines := strings.Split(o.String(), "\n")
	return strings.Join(lines[max(0, len(lines)-40):], "\n")
}

// command returns a command that inherits no variable, and does not outlive the tests.
func command(env []string, program string, args ...string) *exec.Cmd {
	c := exec.Command(program, args...)
	c.Env, c.SysProcAttr = append([]string{}, env...), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return c
}

// serve runs a server until the test ends.
func serve(t *testing.T, program string, args ...string) {
	t.Helper()
	c, log, exited := command([]string{"GOGC=400"}, kubernetesProgram(t, program), args...), &output{}, make(chan struct{})
	c.Stdout, c.Stderr = log, log
	must(t, c.Start())
	go func() {
		defer close(exited)
		if err := c.Wait(); t.Context().Err() == nil {
			t.Errorf("%s has exited: %v\n%s", program, err, log.tail())
		}
	}()
	t.Cleanup(func() {
		_ = c.Process.Kill() // it may have exited
		<-exited
	})
}
