package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/envnames"
	"github.com/fitzwire/fitz/internal/job"
)

// The test binary is fitz itself, or a command that fitz runs, when one of these is set.
const (
	mainEnv = "FITZ_TEST_MAIN"
	roleEnv = "FITZ_TEST_ROLE"
)

func TestMain(m *testing.M) {
	playUtility()
	if role := os.Getenv(roleEnv); role != "" && os.Getenv(mainEnv) == "" {
		play(role)
		return
	}
	if os.Getenv(mainEnv) != "" {
		_ = os.Unsetenv(mainEnv) // the command that fitz runs is not fitz
		main()
		return
	}
	if err := addUtilities(); err != nil {
		panic(err)
	}
	// The tests compare what fitz prints, and it warns about unknown variables that the caller's shell may have set.
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); len(envnames.Warnings([]string{entry})) > 0 {
			_ = os.Unsetenv(name)
		}
	}
	// The guard of a command that a test ran in this process is waited for until the process exits.
	const awaitGuard = "github.com/fitzwire/fitz/internal/job.(*guard).prepare.func1"
	// Wine may never return from sending a signal to a process that is exiting.
	const sendEvent = "github.com/fitzwire/fitz/internal/testenv/console.runHandlers"
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction(awaitGuard), goleak.IgnoreAnyFunction(sendEvent))
}

// play is what a command does that fitz runs. Each announces on stdout that it runs.
func play(role string) {
	word, arg, _ := strings.Cut(role, ":")
	fmt.Println("ready", os.Getpid())
	switch word {
	case "exit":
		code, _ := strconv.Atoi(arg)
		os.Exit(code)
	case "env":
		for _, name := range []string{"FITZ_ROUTE", "FITZ_KEY", "FITZ_FENCING_TOKEN", "FITZ_OWNER_ID", "FITZ_BROKER_LIFETIME"} {
			fmt.Println(name, os.Getenv(name))
		}
	case "signals": // prints the signals that it gets
		signals := make(chan os.Signal, 8)
		signal.Notify(signals, job.Forwarded...)
		fmt.Println("listening")
		for s := range signals {
			fmt.Println("got", job.SignalNumber(s))
		}
	case "stubborn": // prints the signals that it gets, too, and has a child that does the same
		child := exec.Command(os.Args[0])
		child.Env = append(os.Environ(), roleEnv+"=signals")
		child.Stdout = os.Stdout
		if err := child.Start(); err != nil {
			os.Exit(1)
		}
		play("signals")
	case "echo": // reads lines from the terminal
		signals := make(chan os.Signal, 8)
		signal.Notify(signals, os.Interrupt)
		go func() {
			for s := range signals {
				fmt.Println("got", job.SignalNumber(s))
			}
		}()
		for lines, line := bufio.NewReader(os.Stdin), ""; line != "end\n"; {
			line, _ = lines.ReadString('\n')
			fmt.Printf("read %q\n", line)
		}
	case "broker":
		playBroker(arg == "manual")
	case "wait": // an empty select would be ended by the runtime, which sees that nothing can wake it
		for {
			time.Sleep(time.Hour)
		}
	}
}

// fitzEnv is the environment of a fitz that a test starts, with a role for the command that it may run.
func fitzEnv(role string) []string {
	const noPause = "GORACE=atexit_sleep_ms=0" // of the race detector, before every exit
	return append(os.Environ(), noPause, mainEnv+"=1", roleEnv+"="+role)
}

// brokerConfig returns the configuration of a broker on free ports.
func brokerConfig(t *testing.T, args ...string) *config.Config {
	t.Helper()
	args = append([]string{"--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0"}, args...)
	c, _, err := config.Load(args, func(string) string { return "" }, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// startBroker runs a broker on free ports until the test ends.
func startBroker(t *testing.T, args ...string) *broker.Broker {
	t.Helper()
	b, err := broker.Start(context.Background(), brokerConfig(t, args...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

func tcpURL(b *broker.Broker) string       { return "fitz://" + b.Addresses()["tcp"] }
func webSocketURL(b *broker.Broker) string { return "ws://" + b.Addresses()["http"] + "/ws" }

// eachTransport runs a test with a broker over TCP and WebSocket.
func eachTransport(t *testing.T, test func(t *testing.T, url string)) {
	t.Run("tcp", func(t *testing.T) { test(t, tcpURL(startBroker(t))) })
	t.Run("websocket", func(t *testing.T) { test(t, webSocketURL(startBroker(t))) })
}

// other is another client of the same broker.
func other(t *testing.T, url string) *fitz.LeaseClient {
	t.Helper()
	c, err := fitz.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c.Lease()
}

// take acquires a lease, and waits for it if it must.
func take(t *testing.T, c *fitz.LeaseClient, route, owner string) *fitz.Lease {
	t.Helper()
	lease, err := c.Acquire(t.Context(), route, time.Minute, &fitz.AcquireOptions{OwnerID: owner})
	if err != nil {
		t.Fatal(err)
	}
	return lease
}

func give(t *testing.T, lease *fitz.Lease) {
	t.Helper()
	if err := lease.Release(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func query(t *testing.T, c *fitz.LeaseClient, route string) fitz.LeaseInfo {
	t.Helper()
	info, err := c.Query(t.Context(), route)
	if err != nil {
		t.Fatal(err)
	}
	return info
}

// process is a running fitz.
type process struct {
	t      *testing.T
	cmd    *exec.Cmd
	stdout *bufio.Scanner
	stderr *strings.Builder
	closed sync.WaitGroup
	ended  bool
}

// runFitz starts fitz with a role for the command that it may run.
func runFitz(t *testing.T, role string, args ...string) *process {
	t.Helper()
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = fitzEnv(role)
	return startProcess(t, cmd)
}

func startProcess(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{t: t, cmd: cmd, stderr: &strings.Builder{}}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	errPipe, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p.stdout = bufio.NewScanner(out)
	p.closed.Go(func() { _, _ = io.Copy(p.stderr, errPipe) })
	t.Cleanup(func() {
		if !p.ended {
			_ = cmd.Process.Kill()
			p.wait()
		}
	})
	return p
}

// line reads the standard output up to a line with that beginning.
func (p *process) line(prefix string) string {
	p.t.Helper()
	for p.stdout.Scan() {
		if strings.HasPrefix(p.stdout.Text(), prefix) {
			return p.stdout.Text()
		}
	}
	p.t.Fatalf("output ended before %q; stderr: %s", prefix, p.errors())
	return ""
}

func (p *process) errors() string {
	p.closed.Wait()
	return p.stderr.String()
}

func (p *process) signal(s os.Signal) {
	p.t.Helper()
	if err := sendSignal(p.cmd.Process, s); err != nil {
		p.t.Fatal(err)
	}
}

// rest reads the output to its end.
func (p *process) rest() []string {
	var lines []string
	for p.stdout.Scan() {
		lines = append(lines, p.stdout.Text())
	}
	return lines
}

// wait reads the output to its end and returns the exit code, -1 when a signal ended the process.
func (p *process) wait() int {
	p.rest()
	p.closed.Wait()
	_ = p.cmd.Wait()
	p.ended = true
	return p.cmd.ProcessState.ExitCode()
}

// expectExit waits for the process.
func (p *process) expectExit(code int) {
	p.t.Helper()
	if got := p.wait(); got != code {
		p.t.Fatalf("exit code %d, want %d; stderr: %s", got, code, p.stderr)
	}
}

// proxy is between fitz and a broker.
type proxy struct {
	listener net.Listener
	target   string
	running  sync.WaitGroup

	mu       sync.Mutex
	conns    []net.Conn
	accepted int
	trap     *trap
	before   func()        // runs before any data is passed to the broker, with mu held
	frozen   chan struct{} // closed: nothing is passed on any more
	thawed   chan struct{}
}

func startProxy(t *testing.T, target string) *proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{listener: listener, target: target, frozen: make(chan struct{}), thawed: make(chan struct{})}
	p.running.Go(p.accept)
	t.Cleanup(func() {
		_ = listener.Close()
		close(p.thawed)
		p.cut()
		p.running.Wait()
	})
	return p
}

func (p *proxy) url() string { return "fitz://" + p.listener.Addr().String() }

func (p *proxy) accept() {
	for {
		near, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.mu.Lock()
		target := p.target
		p.mu.Unlock()
		far, err := net.Dial("tcp", target)
		if err != nil {
			_ = near.Close()
			continue
		}
		p.mu.Lock()
		p.accepted++
		p.conns = append(p.conns, near, far)
		p.mu.Unlock()
		link := &link{Conn: far, proxy: p}
		p.running.Go(func() { p.copy(near, link) })
		p.running.Go(func() { p.copy(link, near) })
	}
}

func (p *proxy) copy(to, from net.Conn) {
	defer func() { _ = to.Close() }()
	buffer := make([]byte, 4096)
	for {
		n, err := from.Read(buffer)
		select {
		case <-p.frozen:
			<-p.thawed
			return
		default:
		}
		if err != nil {
			return
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// freeze stops passing anything on; the connections stay open.
func (p *proxy) freeze() { close(p.frozen) }

// cut closes every connection.
func (p *proxy) cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		_ = c.Close()
	}
}

// trap ends the connection on which the next request of a type comes: in its place, or in place of its reply.
type trap struct {
	typ       wire.MessageType
	delivered bool
	then      func() // runs before the client can notice
}

// set sets a trap while no request is under way.
func (p *proxy) set(t trap) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trap = &t
}

// sprung reports whether the trap that was set has ended a connection.
func (p *proxy) sprung() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.trap == nil
}

// link is the connection of a proxy to the broker.
type link struct {
	net.Conn
	proxy  *proxy
	sent   []byte // since the last whole transport message, while there is a trap
	sprung atomic.Pointer[trap]
}

// beforeRequests makes f run before any data is passed to the broker. Nil ends that.
func (p *proxy) beforeRequests(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.before = f
}

func (l *link) Write(data []byte) (int, error) {
	l.proxy.mu.Lock()
	if l.proxy.before != nil {
		l.proxy.before()
	}
	l.proxy.mu.Unlock()
	if t := l.trapped(data); t != nil {
		if l.sprung.Store(t); !t.delivered {
			return len(data), l.Close() // which ends the read
		}
	}
	return l.Conn.Write(data)
}

func (l *link) Read(data []byte) (int, error) {
	n, err := l.Conn.Read(data)
	t := l.sprung.Load()
	if t == nil {
		return n, err
	}
	if t.then != nil {
		t.then()
	}
	return 0, net.ErrClosed
}

// trapped takes the trap when the data completes a request of its type.
func (l *link) trapped(data []byte) (t *trap) {
	p := l.proxy
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.trap == nil {
		return nil
	}
	const prefix = 4
	for l.sent = append(l.sent, data...); len(l.sent) >= prefix; {
		end := prefix + int(binary.BigEndian.Uint32(l.sent))
		if len(l.sent) < end {
			break
		}
		for record, rest, err := codec.NextRecord(l.sent[prefix:end]); err == nil; record, rest, err = codec.NextRecord(rest) {
			if wire.MessageType(record.Type) == p.trap.typ {
				t, p.trap = p.trap, nil
				return t
			}
		}
		l.sent = l.sent[end:]
	}
	return nil
}

func (p *proxy) connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.accepted
}

// soon fails a test that hangs. It is far more than a busy machine needs.
const soon = 2 * time.Minute

// retarget sends later connections to another broker.
func (p *proxy) retarget(target string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = target
}
