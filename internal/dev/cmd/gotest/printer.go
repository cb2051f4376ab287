package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/dev/passes"
	"github.com/fitzwire/fitz/internal/dev/skips"
	"github.com/fitzwire/fitz/internal/shell"
)

// event is a line of go test -json.
type event struct {
	Time                          time.Time
	Elapsed                       float64
	Action, Package, Test, Output string
}

// printer turns events into the output of go test without -v, plus the "left out:" and "repeat:" lines that
// internal/dev/cmd/parts collects.
type printer struct {
	command
	call
	held   map[string][]event // by package: the output of tests that are still running, and of the package itself
	ended  map[string]bool    // by package: a test's result was printed, and its event has yet to come
	failed []string           // packages for which a command was printed
	empty  []string           // packages whose tests were all filtered out

	skipped map[string][]string                // by package
	passed  func(pkg string, skipped []string) // called for each package that passes; may be nil
	forget  func(pkg string)                   // called for each failure in a package; may be nil
	resumed map[string]time.Time               // when each test last started or continued
	times   budget.Times
}

func (p *printer) read(events io.Reader) error {
	p.held, p.skipped, p.resumed = map[string][]event{}, map[string][]string{}, map[string]time.Time{}
	p.ended = map[string]bool{}
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) == nil {
			p.handle(p.attribute(e))
		} else {
			_, _ = p.out.Write(line)
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

var (
	progress = regexp.MustCompile(`^(=== (RUN|PAUSE|CONT|NAME)|\s*--- SKIP)`)
	logStart = regexp.MustCompile(`(?m)^\s*\S+\.go:\d+: (left out: )?`)
)

// attribute gives output that follows a test's pass or skip to the package. go test gives it to that test, whose output
// is dropped, even if it is the stack dump of a timeout or a crash.
func (p *printer) attribute(e event) event {
	switch {
	case e.Action != "output":
		delete(p.ended, e.Package)
	case strings.HasPrefix(e.Output, "--- PASS: "+e.Test+" ("), strings.HasPrefix(e.Output, "--- SKIP: "+e.Test+" ("):
		p.ended[e.Package] = true
	case p.ended[e.Package]:
		e.Test = ""
	}
	return e
}

func (p *printer) handle(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(p.out, e.Output)
	case "output":
		if e.Test == "" && strings.HasSuffix(e.Output, " [no tests to run]\n") {
			p.empty = append(p.empty, e.Package)
		}
		if e.Test == "" && strings.HasPrefix(e.Output, "ok  \t") || p.show != "" && strings.Contains(e.Output, p.show) {
			fmt.Fprint(p.out, e.Output)
		} else if !progress.MatchString(e.Output) {
			p.held[e.Package] = append(p.held[e.Package], e)
		}
	case "run", "cont":
		p.resumed[e.Package+" "+e.Test] = e.Time
	case "pass":
		p.take(e)
		if name := e.Package + " " + e.Test; e.Test == "" && p.passed != nil {
			p.passed(e.Package, p.skipped[e.Package])
		} else if e.Test != "" && !strings.Contains(e.Test, "/") {
			p.times[name] = max(e.Elapsed, e.Time.Sub(p.resumed[name]).Seconds()) // Elapsed omits parallel subtests
		}
	case "skip":
		logged := logStart.Split(p.take(e), -1)
		if e.Test != "" { // otherwise the package has no tests
			reason := strings.Join(strings.Fields(logged[len(logged)-1]), " ")
			skip := fmt.Sprintf("%s %s: %s", strings.TrimPrefix(e.Package, modulePath), e.Test, reason)
			p.skipped[e.Package] = append(p.skipped[e.Package], skip)
			fmt.Fprintln(p.out, skips.Prefix+skip)
		}
	case "fail":
		if p.forget != nil {
			p.forget(e.Package)
		}
		fmt.Fprint(p.out, p.take(e))
		// A package fails without a failed test if it does not build, times out or leaks a goroutine.
		if !strings.Contains(e.Test, "/") && (e.Test != "" || !slices.Contains(p.failed, e.Package)) {
			p.failed = append(p.failed, e.Package)
			fmt.Fprintln(p.out, "repeat:", p.repeat(e))
		}
	}
}

// take removes and returns the held output of the test or package that has ended.
func (p *printer) take(ended event) string {
	var text strings.Builder
	p.held[ended.Package] = slices.DeleteFunc(p.held[ended.Package], func(e event) bool {
		taken := ended.Test == "" || e.Test == ended.Test
		if taken {
			text.WriteString(e.Output)
		}
		return taken
	})
	return text.String()
}

const modulePath = "github.com/fitzwire/fitz/"

// taskVariables are the variables that tasks set for tests.
var taskVariables = append([]string{languages.Variable, "FITZ_SCHEDULES", "FITZ_REQUESTS"}, passes.SeedVariables...)

// repeat returns the shell command that runs a failed test or package again.
func (p *printer) repeat(e event) string {
	words := []string{"go", "test"}
	if os.Getenv("GOOS") == "windows" && runtime.GOOS != "windows" {
		words = slices.Insert(words, 0, "tools/tasks/wine.sh", "--with")
	}
	for _, name := range taskVariables {
		if value := os.Getenv(name); value != "" {
			words = slices.Insert(words, 0, name+"="+value)
		}
	}
	if p.dir != "." {
		words = append(words, "-C", p.dir)
	}
	words = append(append(words, e.Package), p.flags...)
	if e.Test != "" {
		words = append(words, "-run", "^"+e.Test+"$")
	}
	return shell.Join(words)
}
