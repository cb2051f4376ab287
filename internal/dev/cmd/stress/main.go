// Command stress repeats Go tests to find flaky ones. Given a package, it runs several copies of its tests at a time
// with golang.org/x/tools/cmd/stress, so that they compete for the cores. Without one, it repeats the tests that the
// latest change added or edited in the root module. Other arguments after -- are those of go test.
//
//	stress -count 20 -- ./broker/lease -run TestRenew
package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

func main() {
	count := flag.Int("count", 20, "how often to run each test")
	flag.Parse()
	if err := stress(*count, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
		os.Exit(1)
	}
}

func stress(count int, args []string) error {
	if count < 1 {
		return fmt.Errorf("the count is %d, and must be at least 1", count)
	}
	if !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "./") }) {
		changed := []string{"run", "./internal/dev/cmd/gotest", "-suite", "changed", "--", "-vet=off", "-timeout", "120m", "-count", strconv.Itoa(count)}
		return run(append(changed, args...)...)
	}
	// x/tools' stress hides what a passing test prints. This run lists the skips, and fails if -run matches no test.
	if err := run(append([]string{"run", "./internal/dev/cmd/gotest", "--", "-vet=off", "-timeout", "120m", "-count", "1"}, args...)...); err != nil {
		return err
	}
	program, err := filepath.Abs(".task/bin/stress")
	if err != nil {
		return err
	}
	if err := run("-C", "tools/deps", "build", "-o", program, "golang.org/x/tools/cmd/stress"); err != nil {
		return err
	}
	if slices.Contains(args, "-race") { // in gotest's mode, so nothing is compiled twice
		args = append([]string{"-tags=pebblegozstd"}, args...)
		if err := os.Setenv("CGO_ENABLED", "1"); err != nil {
			return err
		}
	}
	repeat := fmt.Sprintf("'%s' -count %d -p %d", program, count, 2*runtime.NumCPU())
	return run(append([]string{"test", "-vet=off", "-timeout", "120m", "-count", "1", "-exec", repeat}, args...)...)
}

func run(goArgs ...string) error {
	cmd := exec.Command("go", goArgs...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}
