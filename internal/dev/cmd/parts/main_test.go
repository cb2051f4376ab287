package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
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
		fmt.Println("left out: some\nnote: 3 of 9\nsummary: 7 tests\nmore output")
	case "long":
		fmt.Println("left out: runs in", os.Args[2])
	case "fails":
		fmt.Println("ok  \tpackage\nrepeat: go test ./x")
		os.Exit(3)
	case "edits":
		if err := os.WriteFile("code", []byte(os.Args[2]), 0o644); err != nil {
			os.Exit(1)
		}
	case "flaky":
		if os.Getenv("UNLUCKY") != "" {
			os.Exit(1)
		}
	case "environment":
		fmt.Println("note:", os.Getenv("GOFLAGS"), os.Getenv("FITZ_TEST_SEED"), "reuse="+os.Getenv("FITZ_TEST_REUSE"))
	case "waits":
		if slices.Contains(os.Args, "failed") {
			fmt.Println("repeat: go test ./y")
		}
		c, err := net.Dial("tcp", address)
		if err != nil {
			os.Exit(1)
		}
		fmt.Fprintln(c, os.Args[len(os.Args)-1])
		_, _ = io.Copy(io.Discard, c)
	}
}

func newRunner(out io.Writer) *runner {
	return &runner{out: out, task: os.Args[0], slots: 1, now: func() time.Time { return time.Date(2030, 1, 2, 3, 4, 0, 0, time.UTC) }}
}

// listen returns a function that waits for the next task "waits", and returns its connection and last argument.
func listen(t *testing.T) func() (net.Conn, string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	t.Setenv(addressVariable, l.Addr().String())
	return func() (c net.Conn, name string) {
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		if _, err := fmt.Fscanln(c, &name); err != nil {
			t.Fatal(err)
		}
		return c, name
	}
}

func TestParts(t *testing.T) {
	next := listen(t)
	var out bytes.Buffer
	alive, done := make(chan time.Time), make(chan error)
	r := newRunner(&out)
	r.alive = alive
	go func() { done <- r.run(t.Context(), named([]string{"one", "waits", "skips", "fails", "later"})) }()
	c, _ := next()
	alive <- time.Time{}
	_ = c.Close()
	if err := <-done; err == nil || err.Error() != "1 of 5 tasks failed" {
		t.Errorf("got error %v", err)
	}
	const want = `passed   one                             0.0 s
running  waits                           0.0 s  output of waits
passed   waits                           0.0 s
passed   skips                           0.0 s  3 of 9; 1 skipped
output of fails
repeat: go test ./x
FAILED   fails                           0.0 s
passed   later                           0.0 s
FAILED   all                             0.0 s

1 skipped:
  some

to repeat what failed:
  ./task fails  # exit status 3
    go test ./x

7 tests
parts: 4 passed, 1 failed
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestSecondRunInCIReportsAnUnlistedSkipOfTheFirst(t *testing.T) {
	t.Setenv(addressVariable, "unused")
	var out bytes.Buffer
	r := newRunner(&out)
	r.strict, r.reportFile = true, filepath.Join(t.TempDir(), "report")
	for _, names := range [][]string{{"one", "skips"}, {"one", "long test:full"}} {
		out.Reset()
		if err := r.run(t.Context(), named(names)); err == nil {
			t.Errorf("%q passed", names)
		}
	}
	const want = `passed   long test:full                  0.0 s  1 skipped
FAILED   all                             0.0 s

2 skipped:
  runs in test:full
  some

to repeat what failed:
  ./task skips  # CI allows only the skips in internal/dev/skips
    # skipped: some

7 tests
parts: 2 passed, 1 failed
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestListOfSkipsCanGoToAFile(t *testing.T) {
	t.Setenv(addressVariable, "unused")
	var out bytes.Buffer
	r := newRunner(&out)
	r.skipFile, r.closing = filepath.Join(t.TempDir(), "skips"), "next"
	if err := r.run(t.Context(), named([]string{"skips"})); err != nil {
		t.Fatal(err)
	}
	_, end, _ := strings.Cut(out.String(), "\n\n")
	if want := "7 tests\n1 skipped: see " + r.skipFile + "\nnext\nparts: 1 passed, 0 failed\n"; end != want {
		t.Errorf("got\n%swant\n%s", end, want)
	}
	if text, err := os.ReadFile(r.skipFile); string(text) != "some\n" {
		t.Errorf("the file has %q, %v", text, err)
	}
}

func TestNoParts(t *testing.T) {
	if err := (&runner{}).run(t.Context(), nil); err == nil {
		t.Error("a run without tasks counts as passed")
	}
}
