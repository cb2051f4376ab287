//go:build unix

package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// withFault is the environment name that makes the test binary a fitzd with the fault that it has as JSON.
const withFault = "FITZD_TEST_FAULT"

// fault is what is wrong with the machine of a process.
type fault struct {
	// Once the file Trigger exists, one operation of that kind fails, on a file whose name contains File.
	Trigger, File string
	Kind          errorfs.OpKind

	Size     uint64 // of the file system, of which Dir is all
	Dir      string
	ReadOnly bool // as under ProtectSystem=strict
	Nobody   bool // the user is that of the image

	Newer     bool // the program has one more format
	KillAtRow int  // its migration is killed at that row
}

func init() {
	var f fault
	if json.Unmarshal([]byte(os.Getenv(withFault)), &f) != nil {
		return
	}
	if f.Nobody && os.Geteuid() == 0 && syscall.Setuid(65532) != nil {
		panic("the user cannot be changed")
	}
	fitzd := program.Program{Name: "fitzd", FS: f.files(), Formats: f.formats()}
	os.Exit(fitzd.Run(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, program.Signals()))
}

func (f fault) files() vfs.FS {
	var spent atomic.Bool
	small := smallDisk{vfs.Default, f.Dir, f.Size}
	switch {
	case f.ReadOnly:
		return storetest.Watch(vfs.Default, func(op errorfs.Op) error { return &fs.PathError{Op: "open", Path: op.Path, Err: syscall.EROFS} })
	case f.Size > 0:
		return storetest.Watch(small, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && small.free() == 0 { // files are small, and a look at each write is slow
				return syscall.ENOSPC
			}
			return nil
		})
	case f.Trigger != "":
		return storetest.Watch(vfs.Default, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileSyncData {
				op.Kind = errorfs.OpFileSync
			}
			if _, err := os.Stat(f.Trigger); err == nil && op.Kind == f.Kind && strings.Contains(filepath.Base(op.Path), f.File) && !spent.Swap(true) {
				return syscall.EIO
			}
			return nil
		})
	}
	return nil
}

// smallDisk is a file system of that size with one data directory.
type smallDisk struct {
	vfs.FS
	dir  string
	size uint64
}

func (d smallDisk) free() uint64 {
	used := uint64(0)
	entries, _ := os.ReadDir(filepath.Join(d.dir, "db")) // it is made at the start
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			used += uint64(info.Sys().(*syscall.Stat_t).Blocks) * 512
		}
	}
	return d.size - min(used, d.size)
}

func (d smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: d.free(), TotalBytes: d.size}, nil
}

const (
	adminToken = "an-admin-token-of-some-length-0123456789"
	patience   = 5 * time.Minute
)

// process is a fitzd of its own.
type process struct {
	*testing.T
	command   *exec.Cmd
	addresses map[string]string // complete when started is closed
	log       output
	started   chan struct{}
	ended     chan struct{}
}

// launch starts a process in a working directory. It ends with the test.
func launch(t *testing.T, f fault, workDir string, args ...string) *process {
	t.Helper()
	p := &process{T: t, addresses: map[string]string{}, started: make(chan struct{}), ended: make(chan struct{})}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(f) // it has nothing that cannot be
	p.command = exec.Command(self, append([]string{"--tcp", "127.0.0.1:0", "--http", "off", "--admin", "127.0.0.1:0", "--log-format", "json"}, args...)...)
	for _, name := range []string{"command_deadline_control_ms", "command_deadline_kv_ms", "command_deadline_stream_ms", "connect_wait_ms", "drain_grace_ms", "heartbeat_ms"} {
		p.command.Args = append(p.command.Args, "--limit", fmt.Sprint(name, "=", time.Minute.Milliseconds())) // for a busy machine
	}
	p.command.Dir = workDir
	p.command.Env = []string{withFault + "=" + string(text), settings.SettingAdminToken.Env + "=" + adminToken, "GORACE=atexit_sleep_ms=0"}
	stderr, err := p.command.StderrPipe()
	if err == nil {
		err = p.command.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	go p.follow(stderr)
	t.Cleanup(p.kill)
	return p
}

func (p *process) follow(stderr io.Reader) {
	defer close(p.ended)
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		var line struct{ Msg, Listener, Address string }
		if json.Unmarshal(lines.Bytes(), &line); line.Msg != "session ended" { // what is no JSON has no message
			fmt.Fprintln(&p.log, lines.Text())
		}
		switch line.Msg {
		case "listening":
			p.addresses[line.Listener] = line.Address
		case "started":
			close(p.started)
		}
	}
	_ = p.command.Wait() // the status is in ProcessState
}

// serve returns a process that has started with a data directory.
func serve(t *testing.T, f fault, dir string, args ...string) *process {
	t.Helper()
	f.Dir = dir
	return launch(t, f, "", append([]string{"--data-dir", dir}, args...)...).await()
}

func (p *process) await() *process {
	p.Helper()
	select {
	case <-p.started:
	case <-p.ended:
		p.Fatalf("the start has failed:\n%s", &p.log)
	}
	return p
}

func (p *process) kill() {
	_ = p.command.Process.Kill() // it may have ended
	<-p.ended
}

// expectExit waits for the end, and checks the status and that the last line has the texts.
func (p *process) expectExit(status int, texts ...string) {
	p.Helper()
	select {
	case <-p.ended:
	case <-time.After(patience):
		p.Fatalf("the process has not ended:\n%s", &p.log)
	}
	lines := strings.Split(strings.TrimSpace(p.log.String()), "\n")
	right := p.command.ProcessState.ExitCode() == status && (status != program.ExitConfig || len(lines) == 1)
	for _, text := range texts {
		right = right && strings.Contains(lines[len(lines)-1], text)
	}
	if !right {
		p.Fatalf("%v, want status %d and %q:\n%s", p.command.ProcessState, status, texts, &p.log)
	}
}

func (p *process) stop() {
	p.Helper()
	_ = p.command.Process.Signal(syscall.SIGTERM) // expectExit shows a process that has ended before
	p.expectExit(program.ExitDone, "stopped")
}

// admin returns the status and the body of a page.
func admin(t *testing.T, address, path string) (int, []byte) {
	t.Helper()
	request, err := http.NewRequest(http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+adminToken)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, body
}

func (p *process) status() (s adminapi.Status) {
	p.Helper()
	if _, body := admin(p.T, p.addresses["admin"], settings.AdminPathStatus); json.Unmarshal(body, &s) != nil {
		p.Fatalf("status %s", body)
	}
	return s
}

// until polls the status of the process.
func (p *process) until(what string, is func(adminapi.Status) bool) {
	p.Helper()
	for deadline := time.Now().Add(patience); !is(p.status()); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			p.Fatalf("not %s: %+v", what, p.status())
		}
	}
}

// checkData runs fitzd check, and returns what it prints.
func checkData(t *testing.T, dir string) string {
	t.Helper()
	code, stdout, stderr := command(t, "check", dir)
	if code != program.ExitDone || !strings.HasSuffix(stdout, " is intact\n") {
		t.Fatalf("fitzd check: exit %d\n%s%s", code, stdout, stderr)
	}
	return stdout
}

// errGone is the error of a request whose broker has ended.
var errGone = errors.New("the connection has ended")

// refusal is the error of a request that was answered with a code.
type refusal struct{ wire.Refusal }

func (r refusal) Error() string { return fmt.Sprintf("refused with %d: %s", r.Code, r.Message) }

// caller is a negotiated session that keeps its first error, and sends nothing after it.
type caller struct {
	*rawclient.Client
	tb  testing.TB
	err error
}

func dial(tb testing.TB, address string) *caller {
	nc, err := net.Dial("tcp", address)
	if err != nil {
		return &caller{err: fmt.Errorf("%w: %w", errGone, err)}
	}
	c := &caller{Client: rawclient.New(tb, nc), tb: tb}
	hello := rawclient.Encode(tb, wire.TypeClientHello, &wire.ClientHello{Capabilities: wire.CapLifecycle, SDKName: "raw", SDKVersion: "1"})
	c.exchange(append(rawclient.Record(wire.TypeConnect, nil), hello...))
	return c
}

func (p *process) dial() *caller { return dial(p.T, p.addresses["tcp"]) }

func (c *caller) close() {
	if c.Client != nil {
		_ = c.Conn.(*net.TCPConn).SetLinger(0) // so many connections would use up the ports
		_ = c.Conn.Close()
	}
}

func (c *caller) exchange(records []byte) (received rawclient.Received) {
	var payload []byte
	err := c.TryRaw(c.Framed(records))
	if err == nil {
		payload, err = c.Read()
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.err = err
	} else if err != nil {
		c.err = fmt.Errorf("%w: %w", errGone, err)
	} else {
		received, c.err = rawclient.Split(payload)
	}
	return received
}

// call reports whether a request has succeeded. reply may be nil.
func (c *caller) call(typ wire.MessageType, request rawclient.Encoder, reply storetest.Decoder) bool {
	if c.err != nil {
		return false
	}
	switch received := c.exchange(rawclient.Encode(c.tb, typ, request)); {
	case c.err != nil:
	case received.Type != typ:
		c.err = fmt.Errorf("%v is answered with %v", typ, received.Type)
	case received.Value[0] != 0:
		r, _ := wire.DecodeRefusal(received.Value)
		c.err = refusal{r}
	case reply != nil:
		c.err = reply.DecodeValue(received.Value)
	}
	return c.err == nil
}

// expectRefusal checks and forgets the error.
func (c *caller) expectRefusal(code wire.Code, text string) {
	c.tb.Helper()
	var r refusal
	if !errors.As(c.err, &r) || wire.Code(r.Code) != code || !strings.Contains(r.Message, text) {
		c.tb.Fatalf("%v, want %v with %q", c.err, code, text)
	}
	c.err = nil
}

func (c *caller) expectSuccess() {
	c.tb.Helper()
	if c.err != nil {
		c.tb.Fatal(c.err)
	}
}

// useVolatile takes a lease, publishes a notice and makes a call.
func (c *caller) useVolatile() {
	c.tb.Helper()
	c.call(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: "lease://r/a/k", OwnerID: "o", TTL: 30}, nil)
	c.call(wire.TypeNoticeSubscribe, &wire.NoticeSubscribeRequest{Pattern: "notice://a"}, nil)
	c.call(wire.TypeRPCSubscribeWorker, &wire.RPCSubscribeWorkerRequest{Pattern: "rpc://a", MaxConcurrent: 1}, nil)
	c.expectSuccess()
	c.Request(0, wire.TypeNoticePublish, &wire.NoticePublishRequest{Route: "notice://a"})
	c.Expect(0, wire.TypeNoticeNotify)
	c.Request(0, wire.TypeRPCCall, &wire.RPCCallRequest{Route: "rpc://a"})
	c.Expect(0, wire.TypeRPCInvoke)
}
