package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

const addressVariable = "PARTS_TEST_ADDRESS"

// TestMain makes the test program its own task runner. The task "waits" ends when the test closes its connection.
func TestMain(m *testing.M) {
	address := os.Getenv(addressVariable)
	if address == "" {
		os.Exit(m.Run())
	}
	name := os.Args[1]
	fmt.Println("output of", name)
	switch name {
	case "skips":
		fmt.Println("left out: some\nnote: 3 of 9\nmore output")
	case "long":
		fmt.Println("left out: runs in", os.Args[2])
	case "fails":
		fmt.Println("ok  \tpackage\nrepeat: go test ./x")
		os.Exit(3)
	case "waits":
		c, err := net.Dial("tcp", address)
		if err != nil {
			os.Exit(1)
		}
		_, _ = io.Copy(io.Discard, c)
	}
}

func TestParts(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	t.Setenv(addressVariable, l.Addr().String())
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	alive, done := make(chan time.Time), make(chan error)
	r := runner{out: &out, task: program, alive: alive, since: func(time.Time) time.Duration { return 1500 * time.Millisecond }}
	go func() { done <- r.run(t.Context(), []string{"one", "waits", "skips", "fails", "later"}) }()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	alive <- time.Time{}
	_ = c.Close()
	if err := <-done; err == nil || err.Error() != "1 of 5 tasks failed" {
		t.Errorf("got error %v", err)
	}
	const want = `passed   one                             1.5 s
running  waits                           1.5 s  output of waits
passed   waits                           1.5 s
passed   skips                           1.5 s  3 of 9; 1 skipped
output of fails
repeat: go test ./x
FAILED   fails                           1.5 s
passed   later                           1.5 s
FAILED   all                             1.5 s

1 skipped
  some

1 failed
  ./task fails  # exit status 3
    go test ./x
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestSecondRunInCIReportsAnUnlistedSkipOfTheFirst(t *testing.T) {
	t.Setenv(addressVariable, "unused")
	var out bytes.Buffer
	r := runner{out: &out, task: os.Args[0], since: func(time.Time) time.Duration { return 0 }}
	r.strict, r.reportFile = true, filepath.Join(t.TempDir(), "report")
	for _, names := range [][]string{{"one", "skips"}, {"one", "long test:full"}} {
		out.Reset()
		if err := r.run(t.Context(), names); err == nil {
			t.Errorf("%q passed", names)
		}
	}
	const want = `passed   long test:full                  0.0 s  1 skipped
FAILED   all                             0.0 s

2 skipped
  runs in test:full
  some

1 failed
  ./task skips  # CI allows only the skips in tools/cmd/parts/skips.go
    # skipped: some
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestSkipsOfEveryTestRunnerAreFound(t *testing.T) {
	for line, want := range map[string]bool{
		"    ok 3 - sockets # SKIP":              true,
		"﹣ sockets (0.1ms) # no Linux":           true,
		"SKIPPED [1] test/test_x.py:3: no tool":  true,
		"test package::builds ... ignored, slow": true,
		"    Tests.UnixTests.Connects [SKIP]":    true,
		"--- SKIP: TestFaults (0.00s)":           true,
		"# skipped 0":                            false,
		"test result: ok. 3 passed; 0 ignored":   false,
		"test unknown_fields_are_ignored ... ok": false,
	} {
		if _, got := skipIn(line); got != want {
			t.Errorf("%q: got %v", line, got)
		}
	}
}

func TestNoParts(t *testing.T) {
	if err := (&runner{}).run(t.Context(), nil); err == nil {
		t.Error("a run without tasks counts as passed")
	}
}

// The tasks of languages are run for those that were changed, and the last line names the others.
func TestLanguages(t *testing.T) {
	before := languages.Table
	t.Cleanup(func() { languages.Table = before })
	languages.Table = []languages.Language{
		{Name: languages.Go}, {Name: "same"}, {Name: "new"}, {Name: "absent", Tools: []languages.Tool{{Name: "tool-of-nobody"}}},
	}
	root := t.TempDir()
	git := func(args ...string) {
		t.Helper()
		settings := []string{"-C", root, "-c", "user.name=n", "-c", "user.email=n@example.com", "-c", "commit.gpgsign=false"}
		if out, err := exec.Command("git", append(settings, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	for _, name := range []string{"generated/new", "sdk-templates/absent"} {
		if err := os.MkdirAll(filepath.Join(root, name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, name, "file"), nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	check := func(name, ci, wantChosen, wantLeft, fails string) {
		t.Helper()
		t.Setenv("CI", ci)
		chosen, left, err := choose(t.Context(), root)
		if strings.Join(chosen, " ") != wantChosen || strings.Join(left, ", ") != wantLeft || (err == nil) != (fails == "") ||
			err != nil && !strings.Contains(err.Error(), fails) {
			t.Errorf("%s: %q, %q, %v", name, chosen, left, err)
		}
	}
	check("without history", "", "go same new", "absent: tool-of-nobody not found", "")
	git("init", "-q", "-b", "main")
	git("commit", "-q", "--allow-empty", "-m", "one")
	git("commit", "-q", "--allow-empty", "-m", "two")
	check("with history", "", "go new", "same: not changed, absent: tool-of-nobody not found", "")
	check("in CI", "true", "", "", "absent: tool-of-nobody not found")

	if got := expand([]string{"a", "sdk:*", "b"}, []string{"go", "x", "y"}); !slices.Equal(got, []string{"a", "sdk:x", "sdk:y", "b"}) {
		t.Error(got)
	}
	const want = "x: not changed, y: z not found; run ./task test:x test:y"
	if got := leftOut([]string{"x: not changed", "y: z not found"}); got != want {
		t.Error(got)
	}
}
