package windowstest

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/windows"
)

// TestMain plays a command for fitz, if its first argument names one. A bare Windows has none of them.
func TestMain(m *testing.M) {
	switch strings.Join(os.Args[1:], " ") {
	case "sleep":
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
		fmt.Println("sleeping")
		time.Sleep(time.Hour)
	case "measure": // reads as many bytes of the attachment as its input says
		var limit int64
		_, _ = fmt.Scan(&limit)
		attachment, _ := os.Open(os.Getenv("FITZ_ATTACHMENT")) // a nil file fails below
		fmt.Println(io.Copy(io.Discard, io.LimitReader(attachment, limit)))
	case "reopen": // opens the attachment twice, as a program does that first checks that it exists
		_, first := os.Open(os.Getenv("FITZ_ATTACHMENT"))
		_, second := os.Open(os.Getenv("FITZ_ATTACHMENT"))
		fmt.Println(first == nil, second == nil)
	default:
		os.Exit(m.Run())
	}
}

func TestWorkerOnAPipeAndDataAfterAKill(t *testing.T) {
	s := newSite(t)
	broker := s.serve()
	large := strings.Repeat(strings.Repeat("x", 999)+"\n", 3000) + "end"
	values := map[string]string{"small": "blue", "packed": large[len(large)-100_000:], "large": large}
	for key, value := range values {
		s.fitzWith(value, "kv", "put", "kv://acme/config/web", key, "-").exits(0)
	}
	s.fitz("queue send queue://acme/jobs/mail hello").exits(0)
	worker := s.fitz("queue work queue://acme/jobs/mail --json --",
		"cmd", "/c", "echo %FITZ_ROUTE% %FITZ_ATTEMPT%& if %FITZ_ATTEMPT%==1 exit 3")
	worker.await(`"result":"exit status 3"`)
	worker.await(`"ok":true`)
	worker.send(windows.CTRL_C_EVENT)
	if got := worker.exits(0); !strings.Contains(got, "queue://acme/jobs/mail 2") {
		t.Error(got)
	}
	s.fitz("queue send queue://acme/jobs/mail kept").exits(0)
	if got := s.fitzd("check", s.dir).exits(1); !strings.Contains(got, "another process owns the data") {
		t.Error(got)
	}

	broker.kill()
	s.fitzd("check", s.dir).exits(0)
	s.serve()
	for key, value := range values {
		s.prints(value, "kv get kv://acme/config/web "+key)
	}
	s.prints("kept", "queue receive queue://acme/jobs/mail") // the completed job would come first
}

func TestCommandsRunUnderAHoldAndEndWithIt(t *testing.T) {
	s := newSite(t)
	broker := s.serve()
	const acquire = "lease acquire lease://acme/renderers/1 --wait 1m --" // the README's first command
	printed := s.fitz(acquire, "cmd", "/c", "echo", "%FITZ_ROUTE%", "%FITZ_FENCING_TOKEN%").exits(0)
	if !regexp.MustCompile(`^lease://acme/renderers/1 \d{16}$`).MatchString(printed) {
		t.Errorf("the command printed %q", printed)
	}
	s.fitz("kv hold kv://acme/config/web leader --", "cmd", "/c", "exit 300").exits(300)

	holder := s.fitz(acquire, "cmd", "/c", os.Args[0], "sleep")
	holder.await("sleeping")
	holder.kill()

	holder = s.fitz(acquire, "cmd", "/c", os.Args[0], "sleep")
	holder.await("sleeping")
	broker.kill()
	holder.exits(75)
}

func TestWorkerRejectsOnAnyExitCode(t *testing.T) {
	s := newSite(t)
	s.serve()
	s.fitz("queue send queue://acme/jobs/setup x").exits(0)
	s.fitz("queue work queue://acme/jobs/setup --reject-on 1603,0xC0000005 --undecodable-on 3010 --",
		"cmd", "/c", "exit 1603").await("exit status 1603")
	s.fitz("queue wait queue://acme/jobs/setup 1").exits(3)
}

// No broker runs, so the worker must exit before it connects, and can use up no job's attempts.
func TestWorkerDoesNotStartWithAScriptThatWindowsCannotRun(t *testing.T) {
	s := newSite(t)
	t.Chdir(s.dir)
	if err := os.WriteFile("mail.py", []byte("print(1)"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := s.fitz(`queue work queue://acme/jobs/mail -- .\mail.py`).exits(126); !strings.Contains(got, "interpreter") {
		t.Error(got)
	}
}

func TestErrorsNameTheWayOut(t *testing.T) {
	s := newSite(t)
	t.Chdir(t.TempDir())
	principals := "principals: [{sid: S-1-5-21-1-2-3-4, family: 1, permissions: ['kv://**']}]"
	for name, content := range map[string]string{"render.cmd": "", "principals.yaml": principals} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.fitz("lease acquire lease://acme/renderers/1 -- render").await(`write .\render`)

	s.fitzd("--data-dir", s.dir, "--pipe", s.pipe, "--tcp", "off", "--http", "off", "--admin", "off",
		"--auth", "peer", "--principals-file", "principals.yaml").await("msg=started")
	s.fitz("kv get kv://acme/config/web key").await("add it to the broker's --principals-file")
}

func TestCommandsServeCallsAndReadAttachments(t *testing.T) {
	s := newSite(t)
	s.serve()
	s.fitz("rpc serve rpc://acme/measure --attachments --", os.Args[0], "measure").await("serving")
	for _, c := range []struct{ size, limit int }{{3 << 20, 1 << 30}, {3 << 20, 10}, {0, 10}} {
		caller := s.fitzWith(strings.Repeat("x", c.size), "rpc", "call", "rpc://acme/measure", fmt.Sprint(c.limit), "--attach", "-")
		if got := caller.exits(0); got != fmt.Sprint(min(c.size, c.limit), " <nil>") {
			t.Errorf("%+v: %s", c, got)
		}
	}

	s.fitz("rpc serve rpc://acme/sleep --", os.Args[0], "sleep").await("serving")
	s.fitz("rpc call rpc://acme/sleep --timeout 1s").exits(75)
}

func TestSecondOpenOfAnAttachmentFailsInsteadOfReadingNothing(t *testing.T) {
	s := newSite(t)
	s.serve()
	s.fitz("rpc serve rpc://acme/reopen --attachments --", os.Args[0], "reopen").await("serving")
	for range 5 { // a second open would race with the listener's close
		if got := s.fitzWith("hello", "rpc", "call", "rpc://acme/reopen", "x", "--attach", "-").exits(0); got != "true false" {
			t.Fatalf("the opens succeed: %s", got)
		}
	}
}

func TestBrokerDrains(t *testing.T) {
	for name, events := range map[string][]uint32{
		"until a second Ctrl-C":           {windows.CTRL_C_EVENT, windows.CTRL_C_EVENT},
		"briefly after a console's close": {windows.CTRL_CLOSE_EVENT},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			broker := s.serve()
			holder := s.fitz("lease acquire lease://acme/renderers/1 --", os.Args[0], "sleep")
			holder.await("sleeping")
			broker.send(events[0])
			holder.await("the broker is going away")
			for _, event := range events[1:] {
				broker.send(event)
			}
			broker.await("msg=stopped")
			broker.exits(0)
		})
	}
}
