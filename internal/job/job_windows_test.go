package job

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/windows"

	"github.com/fitzwire/fitz/internal/testenv/console"
)

// With this variable set, the test binary plays a role instead of running tests.
const roleEnv = "FITZ_JOB_TEST_ROLE"

func TestMain(m *testing.M) {
	if role := os.Getenv(roleEnv); role != "" {
		play(role)
		return
	}
	os.Exit(m.Run())
}

func play(role string) {
	switch word, arg, _ := strings.Cut(role, ":"); word {
	case "exit":
		code, _ := strconv.Atoi(arg)
		os.Exit(code)
	case "args":
		_ = json.NewEncoder(os.Stdout).Encode(os.Args[1:])
	case "filter":
		_, _ = io.Copy(os.Stdout, os.Stdin)
		fmt.Fprint(os.Stderr, os.Getenv("Greeting"))
	case "stubborn": // prints its ID, and then each interrupt
		if arg == "enable" { // Wine 8 disables every event in a new group, and Windows only Ctrl-C
			_, _, _ = setConsoleCtrlHandler.Call(0, 0)
		}
		signals := make(chan os.Signal, 8)
		signal.Notify(signals, os.Interrupt)
		fmt.Println(os.Getpid())
		for range signals {
			fmt.Println("interrupted")
		}
	case "family": // starts a child that detaches itself as far as it can, and waits, or exits after its input
		for _, flags := range []uint32{windows.CREATE_BREAKAWAY_FROM_JOB, 0} {
			child := exec.Command(os.Args[0])
			child.Env, child.Stdout = environ("stubborn"), os.Stdout
			child.SysProcAttr = &syscall.SysProcAttr{CreationFlags: flags | windows.CREATE_NEW_PROCESS_GROUP}
			if child.Start() == nil {
				break
			}
		}
		if arg == "wait" {
			time.Sleep(time.Hour)
		}
		_, _ = io.Copy(io.Discard, os.Stdin)
	case "parent":
		j, err := Start(Options{Argv: os.Args[:1], Env: environ("family:wait"), Stdout: os.Stdout, Foreground: arg == "true"})
		if err != nil {
			panic(err)
		}
		j.Wait()
	}
}

func environ(role string) []string { return append(os.Environ(), roleEnv+"="+role) }

// start runs a command in a role, and returns its standard output and error.
func start(t *testing.T, role string, o Options) (*Job, *bufio.Reader) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if o.Argv == nil {
		o.Argv = os.Args[:1]
	}
	o.Env, o.Stdout, o.Stderr = append(environ(role), o.Env...), w, w
	j, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _, _ = j.Kill(), j.Wait(), r.Close() })
	return j, bufio.NewReader(r)
}

func readAll(output io.Reader) string {
	all, _ := io.ReadAll(output) // the comparison shows what is missing
	return string(all)
}

func readPID(t *testing.T, output io.Reader) (pid int) {
	t.Helper()
	if _, err := fmt.Fscanln(output, &pid); err != nil {
		t.Fatal(err)
	}
	return pid
}

// watch returns a function that reports whether a process exits within some milliseconds.
func watch(t *testing.T, pid int) func(milliseconds uint32) bool {
	t.Helper()
	process, err := windows.OpenProcess(windows.SYNCHRONIZE|windows.PROCESS_TERMINATE, false, uint32(pid))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = windows.TerminateProcess(process, 1), windows.CloseHandle(process) })
	return func(milliseconds uint32) bool {
		event, _ := windows.WaitForSingleObject(process, milliseconds)
		return event == windows.WAIT_OBJECT_0
	}
}

const aMinute = 60_000

// inBothModes runs a test with a leader and without.
func inBothModes(t *testing.T, test func(t *testing.T, foreground bool)) {
	for _, foreground := range []bool{false, true} {
		t.Run(fmt.Sprint("foreground=", foreground), func(t *testing.T) { test(t, foreground) })
	}
}

func TestExitCodesKeepAllTheirBits(t *testing.T) {
	inBothModes(t, func(t *testing.T, foreground bool) {
		for _, code := range []int{0, 3, 70000, 0xC000013A} {
			if j, _ := start(t, fmt.Sprint("exit:", code), Options{Foreground: foreground}); j.Wait().ExitCode() != code {
				t.Errorf("%#x became %#x", code, j.Wait().ExitCode())
			}
		}
	})
}

func TestCommandGetsItsFilesAndTheLastValueOfAVariable(t *testing.T) {
	inBothModes(t, func(t *testing.T, foreground bool) {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		const input = "a\r\nb\n\x1a\x00\xff"
		_, output := start(t, "filter", Options{Stdin: r, Env: []string{"GREETING=old", "greeting=grüß 😀"}, Foreground: foreground})
		_, _ = w.WriteString(input)
		_ = w.Close()
		if got := readAll(output); got != input+"grüß 😀" {
			t.Errorf("%q", got)
		}
	})
}

func TestFileThatIsNoProgramCannotRun(t *testing.T) {
	name := filepath.Join(t.TempDir(), "missing.exe")
	if _, err := Start(Options{Argv: []string{name}}); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
	j, output := start(t, "", Options{Argv: []string{name}, Foreground: true})
	if got := readAll(output); j.Wait().ExitCode() != notRunnableCode || !strings.Contains(got, name) {
		t.Errorf("%+v: %s", j.Wait(), got)
	}
}

func TestCommandLastsUntilItsChildrenHaveExited(t *testing.T) {
	inBothModes(t, func(t *testing.T, foreground bool) {
		waiting := make(chan string, 1)
		j, output := start(t, "family:exit", Options{Foreground: foreground, Waiting: func(group string) { waiting <- group }})
		child := readPID(t, output)
		exits := watch(t, child)
		select {
		case <-waiting:
		case <-j.Done():
			t.Fatal("the command is done while its child runs")
		}
		if exits(0) || j.OutputEnded(nil) {
			t.Fatal("the child was killed, or does not count")
		}
		process, err := os.FindProcess(child)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = process.Kill(), process.Release() // Wait shows whether it worked
		if got := j.Wait().ExitCode(); got != 0 || !j.OutputEnded(nil) {
			t.Errorf("exit code %d, or the output has not ended", got)
		}
	})
}

func TestKillEndsTheChildren(t *testing.T) {
	inBothModes(t, func(t *testing.T, foreground bool) {
		for role, code := range map[string]int{"family:wait": 137, "family:exit": 0} {
			j, output := start(t, role, Options{Foreground: foreground})
			exits := watch(t, readPID(t, output))
			if code == 0 {
				<-j.Exited()
			}
			_ = j.Kill()
			if got := j.Wait().ExitCode(); got != code || !exits(aMinute) {
				t.Errorf("%s: exit code %d, or the child still runs", role, got)
			}
		}
	})
}

func TestChildrenEndWhenThisProcessIsKilled(t *testing.T) {
	inBothModes(t, func(t *testing.T, foreground bool) {
		parent := exec.Command(os.Args[0])
		parent.Env = environ(fmt.Sprint("parent:", foreground))
		output, err := parent.StdoutPipe()
		if err := errors.Join(err, parent.Start()); err != nil {
			t.Fatal(err)
		}
		exits := watch(t, readPID(t, output))
		_, _ = parent.Process.Kill(), parent.Wait()
		if !exits(aMinute) {
			t.Error("the grandchild still runs")
		}
	})
}

func replaceSendEvent(t *testing.T, send func(event, group uint32) error) {
	sendEvent = send
	t.Cleanup(func() { sendEvent = windows.GenerateConsoleCtrlEvent })
}

func TestTerminateAsksTheGroupAndKillsOnlyWithoutAConsole(t *testing.T) {
	inBothModes(t, func(t *testing.T, foreground bool) {
		j, output := start(t, "stubborn:enable", Options{Foreground: foreground})
		pid := readPID(t, output)
		replaceSendEvent(t, func(event, group uint32) (err error) {
			if event != windows.CTRL_BREAK_EVENT || (int(group) == pid) == foreground {
				t.Errorf("event %d for group %d, and the command is %d", event, group, pid)
			}
			for _, member := range slices.Compact([]int{int(group), pid}) {
				err = errors.Join(err, console.Send(member, event))
			}
			return err
		})
		for range 2 { // the leader survives the first
			err := j.Terminate()
			if line, _ := output.ReadString('\n'); err != nil || line != "interrupted\n" {
				t.Fatalf("%q, %v", line, err)
			}
		}
		replaceSendEvent(t, func(uint32, uint32) error { return windows.ERROR_INVALID_HANDLE })
		if err := j.Terminate(); err != nil || j.Wait().ExitCode() != 137 {
			t.Errorf("%+v, %v", j.Wait(), err)
		}
	})
}

func TestCtrlCReachesACommandInTheForegroundOnce(t *testing.T) {
	j, output := start(t, "stubborn", Options{Foreground: true})
	if err := console.Send(readPID(t, output), windows.CTRL_C_EVENT); err != nil {
		t.Fatal(err)
	}
	if line, err := output.ReadString('\n'); line != "interrupted\n" {
		t.Fatalf("%q, %v", line, err)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, Forwarded...)
	defer signal.Stop(signals)
	_, _, _ = setConsoleCtrlHandler.Call(0, 0) // in case this process has inherited ignoring it
	for event, want := range map[uint32]int{windows.CTRL_C_EVENT: 0, windows.CTRL_BREAK_EVENT: 1} {
		sent := 0
		replaceSendEvent(t, func(uint32, uint32) error {
			sent++
			return nil
		})
		if err := console.Send(os.Getpid(), event); err != nil {
			t.Fatal(err)
		}
		if err := j.Signal(<-signals); err != nil || sent != want {
			t.Errorf("event %d was passed on %d times, %v", event, sent, err)
		}
	}
}

func TestArgumentsStayText(t *testing.T) {
	batch := filepath.Join(t.TempDir(), "a batch.CMD")
	if err := os.WriteFile(batch, []byte("@\""+os.Args[0]+"\" %*\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	shell, err := exec.LookPath("cmd")
	if err != nil {
		t.Fatal(err)
	}
	words := []string{"plain", "", "two words", "a&echo", "b|c", ">file", "(x)", "a,b;c=d", "!PATH!", `C:\my dir\`, `end\`}
	for name, c := range map[string]struct{ command, args []string }{
		"program":    {os.Args[:1], append([]string{`say "hi"`, `\"`, "%PATH%", "a^b", "line\nbreak", "grüß"}, words...)},
		"batch file": {[]string{batch}, words},
		"cmd":        {[]string{shell, "/c", os.Args[0]}, words},
	} {
		inBothModes(t, func(t *testing.T, foreground bool) {
			_, output := start(t, "args", Options{Argv: slices.Concat(c.command, c.args), Foreground: foreground})
			var got []string
			if text := readAll(output); json.Unmarshal([]byte(text), &got) != nil || !slices.Equal(got, c.args) {
				t.Errorf("%s got %s", name, text)
			}
		})
	}
	_, output := start(t, "", Options{Argv: []string{shell, "/c", `echo "a b"& echo %Greeting%`}, Env: []string{"Greeting=hi"}})
	if got := readAll(output); got != "\"a b\"\r\nhi\r\n" {
		t.Errorf("a script printed %q", got)
	}
}

func TestArgumentsThatCmdWouldInterpretAreRejected(t *testing.T) {
	for _, argv := range [][]string{
		{`C:\x.bat`, `a"&calc`}, {`C:\x.cmd`, "%PATH%"}, {`C:\x.BAT. .`, "a\nb"}, {`C:\%x%.bat`},
		{`C:\Windows\CMD.EXE`, "/C", "echo", `a"b`},
	} {
		if err := Check(argv); err == nil || !strings.Contains(err.Error(), "would interpret") {
			t.Errorf("%q: %v", argv, err)
		}
	}
}
