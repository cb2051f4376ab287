package main

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/dev/shell"
)

// goModules are the folders of the modules that have tests.
var goModules = []string{".", "tools/connect", "tools/peers", "sdk-templates/go/adapters"}

// taskTests are the test files that only their task can run, with the dependencies that it installs.
var taskTests = []struct{ pattern, task string }{
	{"broker/page/test/*.test.ts", "page:test"},
	{"sdk-templates/python/test/test_django.py", "test:django"},
}

// job is a command that runs some of the changed tests.
type job struct {
	sdk     *languages.Language // the command runs in its folder, after its build; nil for the root
	command []string
	times   int
}

// String is the job's command line, to be run from the root.
func (j job) String() string {
	if j.sdk != nil {
		return "(cd " + j.sdk.Folder() + " && " + shell.Join(j.command) + ")"
	}
	return shell.Join(j.command)
}

// plan returns the jobs that run the tests in the changed files count times.
func plan(root fs.FS, files []string, count int, goFlags []string) ([]job, error) {
	jobs := goJobs(files, count, goFlags)
	for _, tests := range taskTests {
		if changed := matching(root, files, tests.pattern); len(changed) > 0 {
			jobs = append(jobs, job{times: count, command: []string{"./task", tests.task}})
			files = slices.DeleteFunc(slices.Clone(files), func(f string) bool { return slices.Contains(changed, f) })
		}
	}
	for i := range languages.Table {
		sdk := &languages.Table[i]
		for _, file := range files {
			command, err := sdk.TestsIn(root, file)
			if err != nil {
				return nil, err
			}
			if command != nil {
				jobs = append(jobs, job{sdk, command, count})
			}
		}
	}
	if ids := scenarios(root, files); len(ids) > 0 {
		jobs = append(jobs, job{times: count, command: []string{
			"go", "run", "./conformance/cmd/fitz-conformance", "run", "--programs", ".task/conformance",
			"--language", languages.All, "--quiet", "--scenario", strings.Join(ids, ","),
		}})
	}
	return jobs, nil
}

// goJobs leaves the choice of test functions to gotest, and the repetition to go test.
func goJobs(files []string, count int, flags []string) (jobs []job) {
	if !slices.ContainsFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") }) {
		return nil
	}
	for _, module := range goModules {
		jobs = append(jobs, job{times: 1, command: append([]string{
			"go", "run", "./tools/cmd/gotest", "-C", module, "-suite", "changed",
			"--", "-vet=off", "-timeout", "120m", "-count", strconv.Itoa(count),
		}, flags...)})
	}
	return jobs
}

// scenarios returns the ids of the scenarios among the files.
func scenarios(root fs.FS, files []string) (ids []string) {
	for _, file := range matching(root, files, "conformance/scenarios/*/*.yaml") {
		ids = append(ids, strings.TrimSuffix(path.Base(file), ".yaml"))
	}
	return ids
}

// matching returns the files that match a glob pattern, without the deleted ones.
func matching(root fs.FS, files []string, pattern string) []string {
	existing, _ := fs.Glob(root, pattern) // fails only for a malformed pattern
	return slices.DeleteFunc(existing, func(file string) bool { return !slices.Contains(files, file) })
}
