package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

// cores is how many cores a measured test gets.
const cores = 2

// checkTests returns a line for each test that costs more CPU time than the limit twice in a row. It measures only those
// that ran long enough to have done so.
func checkTests(out io.Writer, times budget.Times, limit time.Duration, cost func(pkg, test string) (time.Duration, error),
) (faults []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(times)) {
		if times[name]*cores <= limit.Seconds() {
			continue
		}
		pkg, test, _ := strings.Cut(name, " ")
		took, err := cost(pkg, test)
		if err == nil && took > limit {
			took, err = cost(pkg, test)
		}
		if err != nil {
			return nil, err
		}
		ratio := took.Seconds() / limit.Seconds()
		fmt.Fprintf(out, "%.2f %s\n", ratio, name)
		if took > limit {
			faults = append(faults, fmt.Sprintf("%s costs %.1f times as much CPU time as compiling net/http, and is not listed as slow",
				name, ratio))
		}
	}
	return faults, nil
}

// meter measures the CPU time of commands, including that of the programs that they start.
type meter struct {
	ctx      context.Context
	dir      string
	programs map[string]testProgram // by package
}

type testProgram struct{ path, dir string }

func newMeter(ctx context.Context) (*meter, error) {
	dir, err := os.MkdirTemp("", "fitz-budget-")
	return &meter{ctx: ctx, dir: dir, programs: map[string]testProgram{}}, err
}

func (m *meter) close() { _ = os.RemoveAll(m.dir) }

func cpuTime(cmd *exec.Cmd) (time.Duration, error) {
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS="+strconv.Itoa(cores), "GOGC=100")
	if _, err := output(cmd); err != nil {
		return 0, err
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}

// yardstick returns what compiling net/http costs. A new value for the compiler's unused flag -D defeats Go's cache.
func (m *meter) yardstick() (time.Duration, error) {
	if _, err := output(exec.CommandContext(m.ctx, "go", "build", "net/http")); err != nil { // its dependencies must not count
		return 0, err
	}
	return cpuTime(exec.CommandContext(m.ctx, "go", "build", "-gcflags=net/http=-D="+rand.Text(), "net/http"))
}

// cost returns what one test costs when it runs alone.
func (m *meter) cost(pkg, test string) (time.Duration, error) {
	program, built := m.programs[pkg]
	if !built {
		dir, err := output(exec.CommandContext(m.ctx, "go", "list", "-find", "-f", "{{.Dir}}", pkg))
		if err != nil {
			return 0, err
		}
		program = testProgram{filepath.Join(m.dir, fmt.Sprint(len(m.programs), ".test.exe")), strings.TrimSpace(string(dir))}
		if _, err := output(exec.CommandContext(m.ctx, "go", "test", "-c", "-vet=off", "-o", program.path, pkg)); err != nil {
			return 0, err
		}
		m.programs[pkg] = program
	}
	cmd := exec.CommandContext(m.ctx, program.path, "-test.short", "-test.timeout=10m", "-test.run=^"+test+"$")
	cmd.Dir = program.dir
	return cpuTime(cmd)
}
