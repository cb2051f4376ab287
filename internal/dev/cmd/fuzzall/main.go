// Command fuzzall runs every fuzz target of the module, because go test -fuzz takes only one. A target that fails does
// not stop the others.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
)

type options struct {
	fuzztime, only string
	jobs           int
	out            io.Writer
}

func main() {
	o := options{out: os.Stdout}
	flag.StringVar(&o.fuzztime, "fuzztime", "30s", "time for each target, or a number of executions beyond its seeds: `Nx`")
	flag.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "workers for each target")
	flag.StringVar(&o.only, "only", "", "run only targets whose name contains this text")
	module := flag.String("C", ".", "the `folder` of the module")
	flag.Parse()
	if err := o.run(*module); err != nil {
		fmt.Fprintln(os.Stderr, "fuzzall:", err)
		os.Exit(1)
	}
}

var (
	// listed matches what go test -list prints for a package: its targets among any output of TestMain, and then its name.
	listed  = regexp.MustCompile(`(?ms)(^Fuzz\w*$.*?)^ok  \t(\S+)`)
	targets = regexp.MustCompile(`(?m)^Fuzz\w*$`)
	seeds   = regexp.MustCompile(`coverage: \d+/(\d+) completed`)
	// atDeadline matches how Go 1.26 may report that the time is over. No input has failed then.
	atDeadline = regexp.MustCompile(`--- FAIL: \w+ \([\d.]+s\)\n\s+context deadline exceeded\n\s*FAIL\n`)
)

func (o options) run(root string) error {
	test := func(args ...string) ([]byte, error) {
		return exec.Command("go", append([]string{"test", "-C", root, "-vet=off"}, args...)...).CombinedOutput()
	}
	list, err := test("-list", "^Fuzz.*"+regexp.QuoteMeta(strings.TrimPrefix(o.only, "Fuzz")), "./...")
	if err != nil {
		return fmt.Errorf("%w\n%s", err, list)
	}
	packages := listed.FindAllStringSubmatch(string(list), -1)
	if len(packages) == 0 {
		return fmt.Errorf("no fuzz target has a name with %q in it", o.only)
	}
	var failures []error
	for _, p := range packages {
		for _, target := range targets.FindAllString(p[1], -1) {
			out, err := beyondSeeds(o.fuzztime, func(fuzztime string) ([]byte, error) {
				return test(p[2], "-run=^$", "-fuzz=^"+target+"$", "-fuzztime="+fuzztime, "-fuzzminimizetime=1x", fmt.Sprint("-parallel=", o.jobs))
			})
			state := "ok"
			if err != nil && !atDeadline.Match(out) {
				state, failures = "FAILED", append(failures, fmt.Errorf("%s in %s: %w\n%s", target, p[2], err, out))
			}
			fmt.Fprintln(o.out, "fuzz", target, p[2], state)
		}
	}
	return errors.Join(failures...)
}

// beyondSeeds fuzzes for a duration, or for a number of new inputs. Go counts the seeds as
// executions, so they could use up the number. A run of one execution shows how many there are.
func beyondSeeds(fuzztime string, fuzz func(fuzztime string) ([]byte, error)) ([]byte, error) {
	digits, counted := strings.CutSuffix(fuzztime, "x")
	count, err := strconv.Atoi(digits)
	if !counted || err != nil || count < 1 {
		return fuzz(fuzztime) // Go rejects an invalid value
	}
	out, err := fuzz("1x")
	if err != nil {
		return out, err
	}
	if found := seeds.FindSubmatch(out); found != nil {
		n, _ := strconv.Atoi(string(found[1])) // they are digits
		count += n
	}
	return fuzz(fmt.Sprintf("%dx", count))
}
