package flows

import (
	"bufio"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

const (
	root     = "../.."
	orders   = "queue://flows/test/orders"
	children = "queue://flows/test/children"
	// patience limits every wait of a test. It is far longer than any takes on a busy machine.
	patience = 3 * time.Minute
)

// sdk is the worker of one SDK, and what its language allows.
type sdk struct {
	name         string
	command, env []string
	ordered      bool // the branches of all begin in order, and the handler reacts to each result before the next
	cancels      bool // a handler can cancel a step
}

// eachSDK builds the workers of the chosen languages, and runs a test for each. The tests mostly wait, so they overlap.
func eachSDK(t *testing.T, test func(*testing.T, sdk)) {
	t.Parallel()
	chosen, missing, err := languages.FromEnvironment(t.Context())
	check(t, err)
	for _, reason := range missing {
		t.Run("missing", func(t *testing.T) { t.Skip(reason) })
	}
	for _, l := range chosen {
		for _, s := range workerCache.get(l.Name, func() []sdk { return buildWorkers(t, l) }) {
			t.Run(s.name, func(t *testing.T) { test(t, s) })
		}
	}
}

// cache keeps what the first of several concurrent tests has built, so no build replaces a program that is running.
type cache[T any] struct {
	mu    sync.Mutex
	built map[string]T
}

var (
	workerCache  = cache[[]sdk]{built: map[string][]sdk{}}
	programCache = cache[string]{built: map[string]string{}}
)

func (c *cache[T]) get(name string, build func() T) T {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.built[name]; !known {
		c.built[name] = build()
	}
	return c.built[name]
}

func buildWorkers(t *testing.T, l *languages.Language) []sdk {
	if l.Name == languages.Go {
		return []sdk{goWorker(t)}
	}
	dir, err := filepath.Abs(root)
	check(t, err)
	check(t, l.Prepare(t.Context(), dir, t.Output()))
	workers := []sdk{{
		name: l.Name, command: append(slices.Clone(l.Driver), "flows"), env: l.DriverEnv,
		ordered: true, cancels: l.Name == "python" || l.Name == "rust",
	}}
	if l.Name == "python" {
		workers = append(workers, sdk{name: "python-blocking", command: append(slices.Clone(l.Driver), "blocking-flows")})
	}
	return workers
}

func goWorker(t *testing.T) sdk {
	return sdk{name: languages.Go, command: []string{build(t, "conformance/flows/goworker")}, cancels: true}
}

func build(t *testing.T, program string) string {
	return programCache.get(program, func() string {
		path, err := testtool.Build(program)
		check(t, err)
		return path
	})
}

// site is a broker with a disk, a world, and a client for the test.
type site struct {
	*world
	sdk    sdk
	broker *brokerproc.Broker // nil for a cluster
	url    string
	queue  *fitz.QueueClient
	log    *workerLog  // of the worker that was started last
	worker *os.Process // likewise
}

func startSite(t *testing.T, s sdk, brokerArgs ...string) *site {
	return startSiteWith(t, s, build(t, "broker/cmd/fitzd"), brokerArgs...)
}

func startSiteWith(t *testing.T, s sdk, program string, args ...string) *site {
	broker, err := brokerproc.Start(t.Context(), brokerproc.Options{Command: []string{program}, Args: args, StartTimeout: patience})
	check(t, err)
	t.Cleanup(broker.Close)
	x := connectSite(t, s, "tcp://"+broker.Address(brokerproc.TCP))
	x.broker = broker
	return x
}

// connectSite returns the site of a broker or cluster that is running.
func connectSite(t *testing.T, s sdk, url string) *site {
	x := &site{world: startWorld(t), sdk: s, url: url}
	client, err := fitz.Connect(t.Context(), url, fitz.WithLimits(fitz.Limits{RequestTimeout: patience}))
	check(t, err)
	t.Cleanup(func() { _ = client.Close() })
	x.queue = client.Queue()
	for _, route := range []string{orders, children} {
		check(t, x.queue.Configure(t.Context(), route, &fitz.QueueConfigureOptions{
			FirstBackoff: new(10 * time.Millisecond), LongestBackoff: new(100 * time.Millisecond), KeepFinished: new(time.Hour),
		}))
	}
	return x
}

// startWorker returns once a worker consumes. The test shows its log if it fails.
func (x *site) startWorker(t *testing.T) (kill func()) { return x.startWorkerAt(t, x.url) }

func (x *site) startWorkerAt(t *testing.T, url string) (kill func()) {
	cmd := exec.Command(x.sdk.command[0], slices.Concat(x.sdk.command[1:], []string{url, x.listener.Addr().String()})...)
	log := &workerLog{grown: make(chan struct{}, 1)}
	x.log = log
	cmd.Dir, cmd.Env, cmd.Stderr = root, append(os.Environ(), x.sdk.env...), log
	_, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	x.worker = cmd.Process
	kill = func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	}
	t.Cleanup(func() {
		kill()
		if t.Failed() {
			text := log.String()
			t.Logf("the end of the worker's log:\n%s", text[max(len(text)-4000, 0):])
		}
	})
	if line, err := bufio.NewReader(out).ReadString('\n'); strings.TrimSpace(line) != "ready" {
		t.Fatalf("the worker printed %q: %v", line, err)
	}
	return kill
}

// job is a flow that was sent.
type job struct {
	*record
	t    *testing.T
	site *site
	id   uint64
}

func (b behaviours) answer(c call) answer {
	if behave := b[c.Step]; behave != nil {
		return behave(c)
	}
	return succeed(c)
}

// start sends a flow whose program is a scope with some ops.
func (x *site) start(t *testing.T, b behaviours, body ...Op) *job {
	return x.send(t, 0, b.answer, scope(body...))
}

func (x *site) send(t *testing.T, maxAttempts uint32, behave func(call) answer, ops ...Op) *job {
	r, body := x.add(behave, ops...)
	id, err := x.queue.Send(t.Context(), orders, []byte(body), &fitz.SendOptions{MaxAttempts: maxAttempts})
	check(t, err)
	return &job{record: r, t: t, site: x, id: id}
}

// child returns the body of a job whose flow has one step.
func (x *site) child(behave func(call) answer) string {
	_, body := x.add(behave, scope(step("work")))
	return body
}

// end returns the job's record once it has ended, and checks that no run has contradicted another.
func (j *job) end() fitz.QueueJobRecord {
	j.t.Helper()
	r, err := j.site.queue.Wait(j.t.Context(), orders, j.id, patience, nil)
	check(j.t, err)
	j.checkConsistent(j.t)
	return r
}

// await returns the job's record once that passes a test, the job has ended, or the test's patience has. The broker
// reports only a job's end, so the waits are short.
func (j *job) await(done func(fitz.QueueJobRecord) bool) fitz.QueueJobRecord {
	j.t.Helper()
	for deadline := time.Now().Add(patience); ; {
		r, err := j.site.queue.Wait(j.t.Context(), orders, j.id, 50*time.Millisecond, nil)
		check(j.t, err)
		if done(r) || !r.FinishedAt.IsZero() || time.Now().After(deadline) {
			return r
		}
	}
}

// awaitCall returns once a step's function has been called.
func (j *job) awaitCall(step string) {
	j.t.Helper()
	ctx, cancel := context.WithTimeout(j.t.Context(), patience)
	defer cancel()
	if j.site.until(ctx, func(int) bool { return j.callsOf(step) > 0 }) != nil {
		j.t.Fatalf("the job has not called %q, but %q", step, j.effects())
	}
}

// waitsFor returns once the job is suspended at a step.
func (j *job) waitsFor(step string) {
	j.t.Helper()
	r := j.await(func(r fitz.QueueJobRecord) bool { return r.AwaitedStep == step })
	if r.AwaitedStep != step {
		j.t.Fatalf("the job is %s with the error %q, and does not wait for %q", r.State, r.LastError, step)
	}
}

// completes checks the functions that were called, and what the last one's run had seen.
func (j *job) completes(effects, trace string) {
	j.t.Helper()
	j.endsAs(fitz.QueueJobStateCompleted, effects, trace)
}

// endsCancelled is completes for a job with a graceful cancel.
func (j *job) endsCancelled(effects, trace string) {
	j.t.Helper()
	j.endsAs(fitz.QueueJobStateCancelled, effects, trace)
}

func (j *job) endsAs(state fitz.QueueJobState, effects, trace string) {
	j.t.Helper()
	if r := j.end(); r.State != state {
		j.t.Fatalf("the job is %s with the error %q, after %q", r.State, r.LastError, j.effects())
	}
	equal(j.t, j.effects(), effects)
	equal(j.t, j.lastTrace(), trace)
}

// dies checks that the job becomes a dead letter with its first failed attempt, and that its reason has some parts.
func (j *job) dies(reason ...string) {
	j.t.Helper()
	r := j.end()
	missing := slices.ContainsFunc(reason, func(part string) bool { return !strings.Contains(r.LastError, part) })
	if r.State != fitz.QueueJobStateDead || r.Attempts != 1 || missing {
		j.t.Fatalf("the job is %s after %d attempts and %q, with the error %q; want a dead letter with %q",
			r.State, r.Attempts, j.effects(), r.LastError, reason)
	}
}

func isDiverged(r fitz.QueueJobRecord) bool {
	return slices.ContainsFunc(r.Waits, func(w fitz.QueueJobWait) bool { return w.Cause == "diverged" })
}

// diverges returns the job's error once it is delayed for a divergence, and checks that the error names some steps.
func (j *job) diverges(steps ...string) string {
	j.t.Helper()
	r := j.await(isDiverged)
	unnamed := slices.ContainsFunc(steps, func(step string) bool { return !strings.Contains(r.LastError, strconv.Quote(step)) })
	if !isDiverged(r) || r.State != fitz.QueueJobStateDelayed || unnamed {
		j.t.Fatalf("the job is %s after %q, with the error %q; want a divergence that names %q", r.State, j.effects(), r.LastError, steps)
	}
	return r.LastError
}

// runNow skips the job's delay. If that has already passed, it skips the next one.
func (j *job) runNow(options *fitz.QueueRescheduleOptions) {
	j.t.Helper()
	for {
		if r := j.await(func(r fitz.QueueJobRecord) bool { return r.State == fitz.QueueJobStateDelayed }); r.State != fitz.QueueJobStateDelayed {
			return
		}
		err := j.site.queue.Reschedule(j.t.Context(), orders, j.id, options)
		if !errors.Is(err, fitz.ErrQueueMessageNotWaiting) && !errors.Is(err, fitz.ErrQueueMessageNotFound) {
			check(j.t, err)
			return
		}
	}
}

// retryWith retries a dead letter with other ops in its scope.
func (j *job) retryWith(body ...Op) {
	j.t.Helper()
	j.setProgram(scope(body...))
	check(j.t, j.site.queue.RetryDead(j.t.Context(), orders, j.id, nil))
}

func (j *job) signal(name, value string) {
	j.t.Helper()
	_, err := j.site.queue.Signal(j.t.Context(), orders, j.id, name, []byte(value), nil)
	check(j.t, err)
}

func (j *job) endWait() {
	j.t.Helper()
	check(j.t, j.site.queue.Reschedule(j.t.Context(), orders, j.id, &fitz.QueueRescheduleOptions{EndWait: true}))
}

// steps returns the names of the stored steps, with the value or the failure of each that has one.
func (j *job) steps() string {
	j.t.Helper()
	var steps []string
	for s, err := range j.site.queue.Steps(j.t.Context(), orders, j.id, nil) {
		check(j.t, err)
		switch {
		case s.Failure != nil:
			s.Name += "!" + s.Failure.Reason
		case s.Value != nil:
			s.Name += "=" + string(s.Value)
		}
		steps = append(steps, s.Name)
	}
	return strings.Join(steps, " ")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}
