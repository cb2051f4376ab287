// Command fitz-up runs a broker with something to look at: fitzd, the shop of docs/guides/example-shop.md and the fleet
// of the demo, in the foreground.
//
// Its arguments go to fitzd. It ends everything that it started when it is interrupted, and when the broker ends by
// itself. A broker that is killed is started again at the same addresses, so that the fleet can be seen to come back.
//
// After its description it prints only warnings and what a user has caused. With --verbose it also prints the fleet's
// events and the broker's log.
//
// With --cluster DIR as its first arguments, it runs three nodes whose data is in DIR, and reports each new leader.
//
// A worker that ends is reported, together with the command that starts another one, and not started again: what there
// is to see is that the others take over what it held. Whoever kills one worker after the other is left with those of
// the demo itself, and the fleet shares everything among them.
//
// Each language of FITZ_LANGUAGES except Go has one more worker, which has its name and joins as soon as its SDK is
// built. all means every language whose toolchain is there. For them the command is started in the root of the source
// tree.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/version"
)

// demoWorkers are the workers of the fleet that are processes of their own, to be killed.
var demoWorkers = []string{"ada", "grace", "linus"}

// demoArgs are the arguments of the demo that shows the fleet, and adds to it workers that come, go and are killed.
var demoArgs = []string{"demo", "--workers", "2", "--churn", "20s"}

// shopRetention keeps the sales of the shop from growing. It names no age, which would remove sales that are not booked
// yet while nothing runs.
const shopRetention = "stream://shop/sales/*=bytes=5000"

// Times of the start and of an orderly end.
const (
	startTimeout = 15 * time.Second
	pollInterval = 20 * time.Millisecond
	drainTimeout = 2 * time.Second // then the broker is asked a second time, which ends its grace (W-37)
	killTimeout  = 5 * time.Second
)

// addresses is what fitzd writes once all its listeners accept.
type addresses struct {
	TCP   string `json:"tcp"`
	HTTP  string `json:"http"`
	Admin string `json:"admin"`
}

func main() {
	// By default a write that is not read any more would end this program alone, and leave behind what it started.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGPIPE)
	defer stop()
	code, err := run(ctx, os.Args[1:], os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, "up:", err)
	}
	os.Exit(code)
}

// run returns the exit code of the command: that of fitzd when it ends by itself, 0 after an interrupt.
func run(ctx context.Context, brokerArgs []string, out io.Writer) (int, error) {
	if slices.Equal(brokerArgs, []string{"--version"}) {
		return 0, version.Of("fitz-up", wire.SpecVersion, wire.SpecFingerprint).Write(out, false)
	}
	self, err := os.Executable()
	if err != nil {
		return 1, err
	}
	bin := filepath.Dir(self)
	scratch, err := os.MkdirTemp("", "fitz-up-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(scratch)
	verbose := slices.Contains(brokerArgs, verboseFlag)
	brokerArgs = slices.DeleteFunc(slices.Clone(brokerArgs), func(arg string) bool { return arg == verboseFlag })
	up := &stack{bin: bin, scratch: scratch, out: out, verbose: verbose, brokers: []*broker{{title: "the broker", args: brokerArgs}}}
	up.adminToken, up.tokenFile = newAdminToken(brokerArgs), adminTokenFile(brokerArgs)
	if len(brokerArgs) >= 2 && brokerArgs[0] == "--cluster" {
		up.clusterDir = brokerArgs[1]
		if up.brokers, err = up.prepareCluster(ctx, brokerArgs[2:]); err != nil {
			return 1, err
		}
	}
	defer up.end()
	return up.run(ctx)
}

// stack is what runs.
type stack struct {
	bin, scratch string
	clusterDir   string // empty for a single broker
	adminToken   string // empty if the user's configuration decides
	tokenFile    string // the user's admin token file, if any
	out          io.Writer
	verbose      bool
	brokers      []*broker
	demo         *process
	workers      []*worker
}

// broker is the single broker, or one node of the cluster.
type broker struct {
	title    string
	args     []string
	at       addresses
	*process // nil before its first start
}

// url returns the addresses of all brokers as clients take them.
func (s *stack) url() string {
	var urls []string
	for _, b := range s.brokers {
		urls = append(urls, "fitz://"+b.at.TCP)
	}
	return strings.Join(urls, ",")
}

// worker is a worker of the fleet that is a process of its own, to be killed, or the shop.
type worker struct {
	name, again string // again is the command that starts another one
	*process
}

// end ends everything, the brokers last.
func (s *stack) end() {
	var ending sync.WaitGroup
	for _, w := range s.workers {
		ending.Go(w.end)
	}
	if s.demo != nil {
		ending.Go(s.demo.end)
	}
	ending.Wait()
	for _, b := range s.brokers {
		if b.process != nil {
			ending.Go(b.end)
		}
	}
	ending.Wait()
}

func (s *stack) run(ctx context.Context) (int, error) {
	written, missing, err := languages.FromEnvironment(ctx)
	if err != nil {
		return 1, err
	}
	for _, b := range s.brokers {
		if err := s.startBroker(ctx, b); err != nil {
			return b.exitCode(1), err
		}
	}
	if s.clusterDir != "" {
		if err := s.awaitLeader(ctx); err != nil {
			return 1, err
		}
	}
	for _, name := range demoWorkers {
		s.addWorker(name, s.fitzName(), s.fitz("demo", "--worker", "--name", name))
	}
	s.addWorker("shop", filepath.Join(filepath.Base(s.bin), "shop"), exec.Command(filepath.Join(s.bin, "shop")))
	s.describe()
	for _, why := range missing {
		fmt.Fprintln(s.out, "up     no worker in", why)
	}
	show := s.fitz(append(demoArgs[:len(demoArgs):len(demoArgs)], "--url", s.url())...)
	show.Stdout = s.fleetOutput()
	s.demo = start(show)
	return s.watch(ctx, written)
}

// addWorker starts a worker. Program is how people call its program here.
func (s *stack) addWorker(name, program string, cmd *exec.Cmd) *worker {
	cmd.Env = append(os.Environ(), fitz.EnvURL+"="+s.url())
	w := &worker{name, strings.Join(append([]string{program}, cmd.Args[1:]...), " "), start(cmd)}
	s.workers = append(s.workers, w)
	return w
}

func (s *stack) fitz(args ...string) *exec.Cmd {
	return exec.Command(filepath.Join(s.bin, "fitz"), args...)
}

// startBroker starts a broker, at the addresses that it had before, and waits until it accepts.
func (s *stack) startBroker(ctx context.Context, b *broker) error {
	file := filepath.Join(s.scratch, "addresses.json")
	defer os.Remove(file) // the next start must not find it
	log, level := s.brokerLog()
	args := slices.Concat([]string{"--addresses-file", file, "--" + settings.SettingStreamRetention.Flag, shopRetention}, level, b.args)
	args = append(args, "--"+settings.SettingHTTPApi.Flag)
	for flag, address := range map[string]string{"--tcp": b.at.TCP, "--http": b.at.HTTP, "--admin": b.at.Admin} {
		if address != "" {
			args = append(args, flag, address)
		}
	}
	fitzd := exec.Command(filepath.Join(s.bin, "fitzd"), args...)
	fitzd.Stdout, fitzd.Stderr, fitzd.Env = os.Stderr, log, s.brokerEnvironment()
	b.process = start(fitzd)
	at, err := waitForAddresses(ctx, file, b.process)
	switch {
	case errors.Is(err, errNotStarted) && s.clusterDir != "":
		return fmt.Errorf("%s did not start; beside another broker it needs other ports: "+
			"./task up:cluster -- --tcp localhost:0 --http localhost:0 --admin localhost:0", b.title)
	case err != nil:
		return err
	}
	b.at = at
	return nil
}

var errNotStarted = errors.New("the broker did not start; beside another one it needs its own ports and data: " +
	"./task up -- --tcp localhost:5191 --http localhost:5190 --admin localhost:5192 --data-dir .task/up")

// watch waits for an interrupt or for the end of the broker or of the demo, reports when a worker ends, and starts a
// broker again that was killed.
func (s *stack) watch(ctx context.Context, written []*languages.Language) (int, error) {
	ended, built := make(chan *worker), make(chan *languages.Language)
	var waiters sync.WaitGroup
	defer waiters.Wait()
	working, stop := context.WithCancel(ctx)
	defer stop()
	follow := func(w *worker) { waiters.Go(func() { sendAfter(working, w.done, ended, w) }) }
	for _, w := range s.workers {
		follow(w)
	}
	died, due, leaders := make(chan *broker), make(chan *broker), make(chan string)
	followBroker := func(b *broker) {
		done := b.done // a restart replaces it
		waiters.Go(func() { sendAfter(working, done, died, b) })
	}
	for _, b := range s.brokers {
		followBroker(b)
	}
	downtime, after := time.Duration(0), ""
	if s.clusterDir != "" {
		downtime, after = nodeDowntime, fmt.Sprint(" in ", nodeDowntime)
		admins := s.admins()
		report := func(err *statusError) { fmt.Fprintln(s.out, "up    ", err) }
		waiters.Go(func() { s.followLeader(working, admins, leaders, report) })
	}
	waiters.Go(func() { s.build(working, written, built) })
	address := s.url()
	waiters.Go(func() { keepRunning(working, "mailer", runMailer, address, s.out) })
	waiters.Go(func() { keepRunning(working, "order flow", runOrder, address, s.out) })
	for {
		select {
		case l := <-built:
			w := s.addWorker(l.Name, l.Up[0], exec.Command(l.Up[0], slices.Concat(l.Up[1:], []string{l.Name})...))
			fmt.Fprintf(s.out, "up     worker %s is process %d\n", w.name, w.pid())
			follow(w)
		case <-ctx.Done():
			fmt.Fprintln(s.out, "stopping")
			return 0, nil
		case <-s.demo.done:
			return s.demo.exitCode(1), fmt.Errorf("the demo ended (%v)", s.demo.state())
		case w := <-ended:
			fmt.Fprintf(s.out, "up     worker %s ended (%v); start another one: %s\n", w.name, w.state(), w.again)
		case b := <-died:
			if !b.killed() {
				return b.exitCode(1), errors.New(b.title + " ended")
			}
			fmt.Fprintf(s.out, "up     %s ended (%v) and is started again%s\n", b.title, b.state(), after)
			waiters.Go(func() { sendAfter(working, time.After(downtime), due, b) })
		case b := <-due:
			if err := s.startBroker(ctx, b); err != nil {
				return b.exitCode(1), err
			}
			fmt.Fprintf(s.out, "up     %s runs again, process %d\n", b.title, b.pid())
			followBroker(b)
		case name := <-leaders:
			s.announceLeader(name)
		}
	}
}

// build sends every language except Go whose SDK is built.
func (s *stack) build(ctx context.Context, written []*languages.Language, built chan<- *languages.Language) {
	for _, l := range written {
		if l.Name == languages.Go {
			continue
		}
		if err := l.Prepare(ctx, ".", s.out); err == nil {
			send(ctx, built, l)
		} else if ctx.Err() == nil {
			fmt.Fprintf(s.out, "up     no worker in %s: %v\n", l.Name, err)
		}
	}
}

// send gives up when ctx ends.
func send[T any](ctx context.Context, to chan<- T, v T) {
	select {
	case to <- v:
	case <-ctx.Done():
	}
}

// sendAfter sends v once event has happened, unless ctx ends.
func sendAfter[E, T any](ctx context.Context, event <-chan E, to chan<- T, v T) {
	select {
	case <-event:
		send(ctx, to, v)
	case <-ctx.Done():
	}
}

func waitForAddresses(ctx context.Context, file string, broker *process) (addresses, error) {
	timeout := time.NewTimer(startTimeout)
	defer timeout.Stop()
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for {
		select {
		case <-ctx.Done():
			return addresses{}, errors.New("interrupted before the broker was ready")
		case <-broker.done:
			return addresses{}, errNotStarted
		case <-timeout.C:
			return addresses{}, fmt.Errorf("the broker was not ready within %v", startTimeout)
		case <-poll.C:
		}
		text, err := os.ReadFile(file)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return addresses{}, err
		}
		var at addresses
		if err := json.Unmarshal(text, &at); err != nil {
			return addresses{}, fmt.Errorf("addresses of the broker: %w", err)
		}
		return at, nil
	}
}

// fitzName is the command line tool as people call it here.
func (s *stack) fitzName() string { return filepath.Join(filepath.Base(s.bin), "fitz") }

func (s *stack) describe() {
	first := s.brokers[0]
	kill := fmt.Sprintf("kill -9 %-39d   # the broker dies and is started again; no order is lost", first.pid())
	if s.clusterDir == "" {
		fmt.Fprintf(s.out, `
The broker runs. Its data stays in ./fitz-data, unless you have named another place.
  console    http://%s/
  TCP        fitz://%s
  WebSocket  ws://%s/ws
  HTTP API   http://%[3]s/v1/openapi.json
  admin      http://%[1]s   (/healthz /readyz /metrics /v1/status)
`, first.at.Admin, first.at.TCP, first.at.HTTP)
	} else {
		s.describeCluster()
		kill = fmt.Sprintf("%-47s   # the leader, and how far each node lags", s.fitzName()+" cluster status")
	}
	fmt.Fprint(s.out, s.tokenLine(), `
A shop uses all seven domains (docs/guides/example-shop.md), and a fleet shares the leases lease://demo/fleet/...
`)
	for _, w := range s.workers {
		fmt.Fprintf(s.out, "  %-6s process %d\n", w.name, w.pid())
	}
	fmt.Fprintf(s.out, `
One job fails into the dead letters. Open the console to read why, and retry it.
A flow in queue://demo/flow/orders waits there for your approval. Or try in another terminal:
  export FITZ_URL=%[1]s FITZ_ADMIN_URL=http://%[5]s%[6]s
  %[2]s queue send queue://shop/orders/tea '{"quantity":100}'   # an order; the tab Notices reports its sale
  %[2]s kv watch kv://shop/office/books                         # the books of the shop, as they change
  kill -9 %-39[3]d   # a worker dies and stays away; the others take what it held
  %[4]s

%[7]s`, s.url(), s.fitzName(), s.workers[0].pid(), kill, first.at.Admin, s.tokenExport(), s.lastLines())
}

// process is one child in its own process group, so that a terminal's interrupt reaches only this command, which then
// ends them in order.
type process struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when it ended or could not be started
	err  error         // valid after done
}

func start(cmd *exec.Cmd) *process {
	p := &process{cmd: cmd, done: make(chan struct{})}
	if cmd.Stderr == nil {
		cmd.Stderr = os.Stderr
	}
	p.cmd.SysProcAttr = ownGroup()
	if err := p.cmd.Start(); err != nil {
		p.err = err
		fmt.Fprintln(os.Stderr, "up:", err)
		close(p.done)
		return p
	}
	go func() {
		p.err = p.cmd.Wait()
		close(p.done)
	}()
	return p
}

func (p *process) pid() int {
	if p.cmd.Process == nil {
		return 0
	}
	return p.cmd.Process.Pid
}

// state describes an ended process.
func (p *process) state() string {
	if p.cmd.ProcessState == nil {
		return p.err.Error()
	}
	return p.cmd.ProcessState.String()
}

// killed reports whether a signal ended the process that it did not handle.
func (p *process) killed() bool {
	return p.cmd.ProcessState != nil && p.cmd.ProcessState.ExitCode() == -1
}

// exitCode is the exit code of an ended process, or other when it still runs, never ran or died of a signal.
func (p *process) exitCode(other int) int {
	select {
	case <-p.done:
	default:
		return other
	}
	if p.cmd.ProcessState == nil || p.cmd.ProcessState.ExitCode() <= 0 {
		return other
	}
	return p.cmd.ProcessState.ExitCode()
}

// end asks the process to end, asks again, and kills it; it returns when the process is gone.
func (p *process) end() {
	if p.cmd.Process == nil {
		return
	}
	steps := []struct {
		signal syscall.Signal
		wait   time.Duration
	}{{syscall.SIGTERM, drainTimeout}, {syscall.SIGTERM, killTimeout}, {syscall.SIGKILL, killTimeout}}
	for _, step := range steps {
		if p.exited(0) {
			return
		}
		_ = p.cmd.Process.Signal(step.signal) // it may have ended meanwhile
		if p.exited(step.wait) {
			return
		}
	}
}

func (p *process) exited(within time.Duration) bool {
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-p.done:
		return true
	default:
	}
	select {
	case <-p.done:
		return true
	case <-timer.C:
		return false
	}
}
