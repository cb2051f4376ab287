package main

import (
	"bytes"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/internal/dev/e2e/pty"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// terminal is a pseudo terminal whose output a test reads.
type terminal struct {
	t      *testing.T
	master *os.File
	shown  bytes.Buffer
}

// onTerminal runs fitz as the leader of a session on a terminal of its own.
func onTerminal(t *testing.T, role string, args ...string) (*exec.Cmd, *terminal) {
	t.Helper()
	master, slave, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	if err := pty.Resize(slave, 60, 6); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = fitzEnv(role)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = slave, slave, slave
	cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = slave.Close()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = master.Close()
	})
	return cmd, &terminal{t: t, master: master}
}

// until reads what is shown until it contains the text, and forgets everything up to it.
func (v *terminal) until(text string) string {
	v.t.Helper()
	buffer := make([]byte, 4096)
	for !strings.Contains(v.shown.String(), text) {
		n, err := v.master.Read(buffer)
		v.shown.Write(buffer[:n])
		if err != nil {
			v.t.Fatalf("%v before %q was shown: %q", err, text, v.shown.String())
		}
	}
	before, after, _ := strings.Cut(v.shown.String(), text)
	v.shown.Reset()
	v.shown.WriteString(after)
	return before + text
}

func (v *terminal) write(text string) {
	v.t.Helper()
	if _, err := v.master.WriteString(text); err != nil {
		v.t.Fatal(err)
	}
}

// On a terminal the view is a table that fits it and follows the broker; the interrupt key ends it and shows the cursor again.
func TestWatchOnATerminal(t *testing.T) {
	url := tcpURL(startBroker(t))
	c := other(t, url)
	cmd, v := onTerminal(t, "", "lease", "watch", "lease://r/**", "--url", url)
	v.until(display.HideCursor)
	v.until("0 held")
	taken := take(t, c, leased, "me")
	v.until("1 held")
	v.until(leased + "  me")
	for _, name := range []string{"lease://r/a/x", "lease://r/a/y", "lease://r/a/z"} {
		take(t, c, name, "me")
	}
	v.until("… and 2 more") // six rows
	give(t, taken)
	v.until("3 held")
	v.write("\x03")
	v.until(display.ShowCursor)
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
}

// A command that reads the terminal works, the interrupt key reaches it, and its status is that of fitz.
func TestCommandOnATerminal(t *testing.T) {
	url := tcpURL(startBroker(t))
	cmd, v := onTerminal(t, "echo", command(url, "--ttl", "30s")...)
	v.until("ready")
	v.write("hello\n")
	v.until(`read "hello\n"`)
	v.write("\x03")
	v.until("got 2")
	v.write("end\n")
	v.until(`read "end\n"`)
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
}

// On a terminal the demo is a table that is redrawn; the interrupt key ends it and shows the cursor again.
func TestDemoOnATerminal(t *testing.T) {
	cmd, v := onTerminal(t, "", "demo", "--url", tcpURL(startBroker(t)), "--round", "100ms", "--workers", "1", "--resources", "3", "--churn", "0")
	v.until(display.HideCursor)
	v.until("1 workers, 3 of 3 held, 3 to 3 each")
	v.until("RESOURCES")
	v.until("3  0 1 2")
	v.write("\x03")
	v.until(display.ShowCursor)
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
}

// A terminal gets no control character of a value, and no backup.
func TestValuesOnATerminal(t *testing.T) {
	s := newSite(t)
	s.ok("kv put kv://r/a/k a -", "one\n\ttwo\x1b[2J\xff")
	_, v := onTerminal(t, "", s.args("kv get kv://r/a/k a")...)
	v.until("one\r\n\ttwo" + `\u001b[2J\xff` + "\r\n")
	_, v = onTerminal(t, "", s.args("backup - @")...)
	v.until("cannot write a backup to a terminal")
}

func TestTerminalShowsTheProgressOfAnUpload(t *testing.T) {
	t.Parallel()
	cmd, screen := onTerminal(t, "", "--url", tcpURL(startBroker(t)), "queue", "send", "queue://r/a/k", "--attach", "-")
	if _, err := screen.master.WriteString("abc\n"); err != nil {
		t.Fatal(err)
	}
	screen.until("\rsending 4 B, ")
	if _, err := screen.master.WriteString("\x04"); err != nil { // the end of the input
		t.Fatal(err)
	}
	screen.until("\r" + display.ClearLine)
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

// A script's background program ignores the interrupt key, so the key must reach fitz once the script has exited.
func TestInterruptKeyEndsWhatAScriptHasLeft(t *testing.T) {
	t.Parallel()
	cmd, v := onTerminal(t, "", newSite(t).args("lease acquire "+leased+script("sleep 1000 &"))...)
	v.until(waitsForTheRest)
	v.write("\x03")
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != exitSignal+int(unix.SIGINT) {
		t.Fatal(err)
	}
}

func TestStopKeyStopsWhatAScriptHasLeft(t *testing.T) {
	t.Parallel()
	cmd, v := onTerminal(t, "", newSite(t).args("lease acquire "+leased+" --ttl 1h"+script("sleep 1000 & echo $!"))...)
	program, err := strconv.Atoi(strings.TrimSpace(v.until("\n")))
	if err != nil {
		t.Fatal(err)
	}
	v.until(waitsForTheRest)
	v.write("\x1a")
	awaitState(t, program, 'T')
	awaitState(t, cmd.Process.Pid, 'T')
	send(t, cmd.Process.Pid, unix.SIGCONT)
	awaitState(t, program, 'S')
}

// timeout starts a process group of its own, which the terminal's keys do not reach.
func TestStopKeyAndSignalsReachAnotherGroup(t *testing.T) {
	t.Parallel()
	text := `timeout 1000 sh -c 'echo $$; exec sleep 1000'; echo done`
	cmd, v := onTerminal(t, "", newSite(t).args("lease acquire "+leased+" --ttl 1h"+script(text))...)
	program, err := strconv.Atoi(strings.TrimSpace(v.until("\n")))
	if err != nil {
		t.Fatal(err)
	}
	v.write("\x1a")
	awaitState(t, program, 'T')
	awaitState(t, cmd.Process.Pid, 'T')
	send(t, cmd.Process.Pid, unix.SIGCONT)
	awaitState(t, program, 'S')
	send(t, cmd.Process.Pid, unix.SIGTERM)
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != terminatedCode {
		t.Error(err)
	}
	if unix.Kill(program, 0) == nil {
		t.Error("the program has outlived the lease")
	}
}
