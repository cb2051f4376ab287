package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

func planned(t *testing.T, root fs.FS, files ...string) string {
	t.Helper()
	jobs, err := plan(root, files, 3, []string{"-race"})
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for _, j := range jobs {
		fmt.Fprintf(&out, "%d %v\n", j.times, j)
	}
	return out.String()
}

func TestPlanHasTheChangedTestsOfEveryLanguage(t *testing.T) {
	root := fstest.MapFS{
		"broker/a_test.go":                             {},
		"conformance/scenarios/kv/KV-1.yaml":           {},
		"conformance/scenarios/rpc/RPC-1.yaml":         {},
		"conformance/scenarios/schema.json":            {},
		"sdk-templates/typescript/test/queue.test.ts":  {Data: []byte(`import { test } from "node:test";`)},
		"sdk-templates/typescript/test/fitzd.ts":       {Data: []byte(`import { after } from "node:test";`)},
		"sdk-templates/python/test/test_block.py":      {Data: []byte("async def test_a():")},
		"sdk-templates/python/test/faults.py":          {Data: []byte("def cut():")},
		"sdk-templates/python/README.md.tmpl":          {Data: []byte("def test_a():")},
		"sdk-templates/rust/tests/sdk/process/unix.rs": {Data: []byte("#[tokio::test(start_paused = true)]")},
		"sdk-templates/rust/tests/sdk/main.rs":         {Data: []byte("#[cfg(test)]")},
		"sdk-templates/dotnet/test/JobTests.cs":        {Data: []byte("    [Theory]")},
		"sdk-templates/dotnet/test/RealBroker.cs":      {},
	}
	files := append(slices.Sorted(maps.Keys(root)), "conformance/scenarios/kv/GONE.yaml", "sdk-templates/python/test/test_gone.py")
	root["conformance/scenarios/kv/UNCHANGED.yaml"] = &fstest.MapFile{}
	const want = `1 go run ./tools/cmd/gotest -C . -suite changed -- -vet=off -timeout 120m -count 3 -race
1 go run ./tools/cmd/gotest -C tools/connect -suite changed -- -vet=off -timeout 120m -count 3 -race
1 go run ./tools/cmd/gotest -C tools/peers -suite changed -- -vet=off -timeout 120m -count 3 -race
1 go run ./tools/cmd/gotest -C sdk-templates/go/adapters -suite changed -- -vet=off -timeout 120m -count 3 -race
3 (cd sdk-templates/typescript && node --test --test-timeout=600000 dist/test/queue.test.js)
3 (cd sdk-templates/python && ../../.task/python/bin/python -m pytest -ra --long test/test_block.py)
3 (cd sdk-templates/rust && cargo test --locked --all-features --tests -- unix::)
3 (cd sdk-templates/dotnet && dotnet run -c Release --project test -- -class '*.JobTests')
3 go run ./conformance/cmd/fitz-conformance run --programs .task/conformance --language all --quiet --scenario KV-1,RPC-1
`
	if got := planned(t, root, files...); got != want {
		t.Errorf("got:\n%s", got)
	}
	if got := planned(t, root, "broker/a.go", "docs/README.md"); got != "" {
		t.Errorf("without changed tests:\n%s", got)
	}
}

func TestEveryTestFileOfTheSDKsIsRecognized(t *testing.T) {
	root := os.DirFS("../../..")
	patterns := map[string]string{
		"typescript": "test/*.test.ts", "python": "test/test_*.py", "rust": "tests/sdk/*.rs", "dotnet": "test/*Tests.cs",
	}
	for _, sdk := range languages.Table[1:] {
		files, err := fs.Glob(root, sdk.Folder()+"/"+patterns[sdk.Name])
		if err != nil || len(files) == 0 {
			t.Errorf("%s: no test files: %v", sdk.Name, err)
		}
		for _, file := range files {
			if planned(t, root, file) == "" && !strings.HasSuffix(file, "/main.rs") {
				t.Errorf("%s is not recognized", file)
			}
		}
	}
}

func TestPageAndDjangoTestsRunOnlyInTheirTasks(t *testing.T) {
	got := planned(t, os.DirFS("../../.."),
		"broker/page/test/console.test.ts", "broker/page/test/page.test.ts", "sdk-templates/python/test/test_django.py")
	if got != "3 ./task page:test\n3 ./task test:django\n" {
		t.Errorf("got:\n%s", got)
	}
}

func TestFailureIsNotRetriedAndHidesNoOtherJob(t *testing.T) {
	jobs := []job{{command: []string{"flaky"}, times: 5}, {command: []string{"sound"}, times: 3}}
	runs := map[string]int{}
	var out strings.Builder
	err := repeat(t.Context(), &out, jobs, func(j job) error {
		runs[j.String()]++
		if j.String() == "flaky" && runs["flaky"] == 2 {
			return errors.New("exit status 1")
		}
		return nil
	})
	if err == nil || runs["flaky"] != 2 || runs["sound"] != 3 {
		t.Errorf("runs %v, error %v", runs, err)
	}
	if !strings.HasSuffix(out.String(), "repeat: flaky  # run 2: exit status 1\n") {
		t.Errorf("got:\n%s", &out)
	}
}

func TestEachNeededSDKIsBuiltOnceAndAMissingOneIsReported(t *testing.T) {
	needed := &languages.Language{Name: "needed"}
	missing := &languages.Language{Name: "missing", Tools: []languages.Tool{{Name: "cc", Least: "2"}}}
	jobs := []job{{nil, []string{"a"}, 1}, {needed, []string{"b"}, 1}, {needed, []string{"c"}, 1}, {missing, []string{"d"}, 1}}
	var out strings.Builder
	ready, err := prepare(&out, jobs, []*languages.Language{{Name: "unchanged"}, needed}, func(sdk *languages.Language) error {
		fmt.Fprintln(&out, "built", sdk.Name)
		return nil
	})
	if err != nil || fmt.Sprint(ready) != fmt.Sprint(jobs[:3]) {
		t.Errorf("jobs %v, error %v", ready, err)
	}
	if out.String() != "built needed\nleft out: (cd sdk-templates/missing && d): needs [cc 2 or newer]\n" {
		t.Errorf("got:\n%s", &out)
	}
}
