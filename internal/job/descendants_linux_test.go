package job

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/internal/dev/e2e/pty"
)

// program prints its process ID, and runs until it gets a signal.
const program = `sh -c 'echo $$; exec sleep 1000'`

// otherGroups are scripts that run program in another process group.
var otherGroups = map[string]string{
	"timeout":     "timeout 1000 " + program + "; echo done",
	"orphan":      "timeout 1000 " + program + " &",
	"job control": "set -m; " + program + " &",
}

// startScript runs a script, and returns the process ID that it prints.
func startScript(t *testing.T, script string, stdin *os.File) (j *Job, pid int) {
	t.Helper()
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Fatal(err)
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	j, err = Start(Options{Argv: []string{bash, "-c", script}, Env: os.Environ(), Stdin: stdin, Stdout: w})
	_ = w.Close()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fscanln(r, &pid); err != nil {
		t.Fatal(err)
	}
	killAtEnd(t, pid)
	return j, pid
}

func killAtEnd(t *testing.T, pid int) {
	process, _ := os.FindProcess(pid) // it always succeeds on Unix
	t.Cleanup(func() { _ = process.Kill() })
}

func alive(pid int) bool { return exists(pid) && !isZombie(pid) }

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting for ", what)
		}
	}
}

// checkOtherGroups checks that each script lasts as long as its program, and that both ways to end it reach the program.
func checkOtherGroups(t *testing.T, stdin *os.File) {
	for name, script := range otherGroups {
		for _, end := range []func(*Job) error{(*Job).Terminate, (*Job).Kill} {
			j, pid := startScript(t, script, stdin)
			if name != "timeout" {
				<-j.Exited()
			}
			if !j.running() {
				t.Fatalf("%s: the command has ended before its program", name)
			}
			if err := end(j); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the end of "+name, func() bool {
				select {
				case <-j.Done():
					return true
				default:
					return false
				}
			})
			if alive(pid) {
				t.Fatalf("%s: the program has outlived the command", name)
			}
		}
	}
}

func TestOtherGroupsAreSignalledAndAwaited(t *testing.T) {
	_, bystander := startScript(t, otherGroups["orphan"], nil)
	checkOtherGroups(t, nil)
	if !alive(bystander) {
		t.Error("the program of a concurrent command has ended")
	}
}

// The test runs itself again as the leader of a session on a terminal.
func TestOtherGroupsOnATerminal(t *testing.T) {
	const inner = "FITZ_JOB_TEST_ON_TERMINAL"
	if os.Getenv(inner) == "" {
		master, slave, err := pty.Open()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _, _ = master.Close(), slave.Close() }()
		test := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		test.Env, test.Stdin = append(os.Environ(), inner+"=1"), slave
		test.SysProcAttr = &unix.SysProcAttr{Setsid: true, Setctty: true}
		if output, err := test.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		return
	}
	older := exec.Command("sleep", "1000") // as a shell leaves it to a program that it starts with exec
	older.SysProcAttr = &unix.SysProcAttr{Setpgid: true}
	if err := older.Start(); err != nil {
		t.Fatal(err)
	}
	killAtEnd(t, older.Process.Pid)
	checkOtherGroups(t, os.Stdin)
	if !alive(older.Process.Pid) {
		t.Error("a child that is older than the command has ended")
	}

	j, daemon := startScript(t, "setsid "+program+" &", os.Stdin)
	j.Wait()
	if !alive(daemon) {
		t.Error("the daemon has ended")
	}

	j, orphan := startScript(t, ": </dev/tty && (sh -c 'echo $$' &) && exec sleep 1000", os.Stdin)
	eventually(t, "the orphan to be reaped", func() bool { return !exists(orphan) })
	_ = j.Kill()
	j.Wait()
}

func init() {
	if os.Getenv(roleEnv) == "script" {
		if _, err := Start(Options{Argv: []string{"/bin/sh", "-c", os.Args[1]}, Env: os.Environ(), Stdout: os.Stdout}); err != nil {
			panic(err)
		}
		fmt.Println("started")
		forever()
	}
}

func TestOtherGroupsDieWithThisProcess(t *testing.T) {
	parent := exec.Command(os.Args[0], otherGroups["timeout"])
	parent.Env = environ("script")
	output, err := parent.StdoutPipe()
	if err == nil {
		err = parent.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	killAtEnd(t, parent.Process.Pid)
	lines := bufio.NewScanner(output)
	var pid int
	for range 2 { // the program's ID, and the sign that the guard knows the command
		_, _ = fmt.Sscan(expect(t, lines, ""), &pid)
	}
	killAtEnd(t, pid)
	_ = parent.Process.Kill()
	_ = parent.Wait()
	eventually(t, "the end of the program", func() bool { return !alive(pid) })
}
