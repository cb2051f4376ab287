package supervise

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/job"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// holding is one run of "lease acquire" or "kv hold". Its comments say lease for both.
type holding struct {
	*cli.App
	terms   Terms
	command []string
	env     []string // of the command, without the variables of the grant
	taker   Taker

	grant   Grant // once it is held
	telling sync.Mutex
}

// Taker acquires what Hold keeps: a lease, or a KV key.
type Taker interface {
	// Options returns the options that its client needs.
	Options() []fitz.Option
	// Take returns the grant. It calls waiting before it waits for another holder.
	Take(ctx context.Context, client *fitz.Client, waiting func()) (Grant, error)
}

// Grant is a lease or a KV key that a Taker has acquired.
type Grant struct {
	Handle
	// Token is the fencing token.
	Token uint64
	// Env has further environment variables for the program.
	Env []string
}

// Handle is what *fitz.Lease and *fitz.HeldKey have in common.
type Handle interface {
	Done() <-chan struct{}
	Err() error
	Deadline() time.Time
	Context(context.Context) (context.Context, context.CancelFunc)
	Release(context.Context) error
}

// event is something that happened to the lease, for programs.
type event struct {
	Event        string  `json:"event"`
	Route        string  `json:"route"`
	Key          *string `json:"key,omitempty"`
	OwnerID      string  `json:"owner_id,omitempty"`
	FencingToken *uint64 `json:"fencing_token,omitempty"`
	Reason       string  `json:"reason,omitempty"`
}

// Hold gets a lease or a KV key from the taker, and keeps it while the program argv runs. If argv
// is empty, it keeps it until fitz is interrupted.
func Hold(a *cli.App, t Terms, taker Taker, argv []string) error {
	command, err := resolveCommand(argv)
	if err != nil {
		return err
	}
	h := &holding{App: a, terms: t, command: command, taker: taker}
	if h.env, err = a.CommandEnviron(); err != nil {
		return err
	}
	return h.run()
}

func (h *holding) run() error {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, job.Forwarded...)
	defer signal.Stop(signals)
	// By default a write to a standard output or error that is not read any more ends the program, and the command with it. Here only
	// the write fails. Ignoring the signal would do the same, but the command would inherit that.
	unread := make(chan os.Signal, 1)
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	client, err := cli.UnlessSignal(h.Ctx, signals, func(ctx context.Context) (*fitz.Client, error) {
		return h.Connect(ctx, h.taker.Options()...)
	})
	if client == nil {
		return err
	}
	var warning sync.WaitGroup
	if h.terms.Key == nil { // a held key outlasts its session
		warning.Go(func() { h.warn(client) })
	}
	defer warning.Wait()
	defer func() { _ = client.Close() }() // this frees what is left
	if err != nil {
		return err
	}
	h.grant, err = cli.UnlessSignal(h.Ctx, signals, func(ctx context.Context) (Grant, error) {
		return h.taker.Take(ctx, client, func() { _ = h.tell(h.Stderr, "waiting", nil, "") }) // only a notice
	})
	if err != nil {
		return err // a late grant is released by the SDK (L-73)
	}
	if err := h.tell(h.Events(), "acquired", &h.grant.Token, ""); err != nil {
		_, failed := h.release()
		return errors.Join(err, failed)
	}
	if h.command == nil {
		return h.untilInterrupted(signals)
	}
	return h.withCommand(signals)
}

// warn reports that the broker will end the session, and the lease with it (W-67), until the client is closed.
func (h *holding) warn(client *fitz.Client) {
	for status := range client.StatusChanges(context.Background()) {
		if status.State == fitz.ConnDraining {
			_ = h.tell(h.Stderr, "going_away", nil, status.Reason.Error()) // only a warning
		}
	}
}

// tell reports an event. With a command, only what people must know.
func (h *holding) tell(w io.Writer, name string, token *uint64, reason string) error {
	h.telling.Lock()
	defer h.telling.Unlock()
	if h.JSON {
		return h.PrintJSON(w, event{name, h.terms.Route, h.terms.Key, h.terms.Owner, token, reason})
	}
	route := display.Text(h.terms.Route)
	line := name + " " + route + " as " + display.Text(h.terms.Owner)
	if h.terms.Key != nil {
		route += " " + payload.Encoding{}.Word(*h.terms.Key)
		line = name + " " + route
	}
	switch {
	case name == "acquired" && h.command != nil, name == "released":
		return nil
	case name == "waiting":
		line = "fitz: waiting for " + route
	case name == "waiting_for_processes":
		line = "fitz: the command has exited; waiting for the rest of " + reason + " before releasing " + route
	case name == "lost":
		line = "fitz: lost " + route + ": " + display.Text(reason)
	case name == "going_away":
		line = "fitz: the broker is going away: " + display.Text(reason)
	case token != nil:
		line += ", fencing token " + strconv.FormatUint(*token, 10)
	}
	_, err := io.WriteString(w, line+"\n")
	return err
}

// tellLost reports why the lease is lost. The exit code reports it too, so that nothing is left to do when this cannot be read.
func (h *holding) tellLost(cause error) {
	reason := string(fitz.LeaseLostExpired) // of a lease that could not be renewed so far
	if cli.JWTExpired(cause) {
		reason = "the JWT has expired"
	} else if lost := (*fitz.LeaseLost)(nil); errors.As(cause, &lost) {
		reason = string(lost.Reason)
	} else if lost := (*fitz.Error)(nil); errors.As(cause, &lost) {
		reason = lost.Text
	}
	_ = h.tell(h.Stderr, "lost", nil, reason)
}

// untilInterrupted holds the lease without a command.
func (h *holding) untilInterrupted(signals <-chan os.Signal) error {
	select {
	case <-h.grant.Done():
	case <-signals:
	case <-h.Ctx.Done():
	}
	lost, err := h.release()
	if lost {
		return cli.Exit(cli.ExitLost)
	}
	return err
}

// release gives the lease back, and reports whether it was lost before. Without an answer the end of the session does.
func (h *holding) release() (lost bool, err error) {
	failed := h.grant.Release(context.WithoutCancel(h.Ctx))
	switch {
	case errors.Is(h.grant.Err(), fitz.ErrLeaseLost):
		h.tellLost(h.grant.Err())
		return true, nil
	case errors.Is(failed, fitz.ErrKVHoldLost):
		h.tellLost(failed)
		return true, nil
	case failed != nil:
		h.Note("release: %v", failed)
		return false, nil
	}
	return false, h.tell(h.Events(), "released", nil, "")
}

// headStart is how much before the local deadline the command is gone: from the deadline on the SDK may give the lease back.
const headStart = 20 * time.Millisecond

// left is the time for which the command may run at most, until just before the local deadline (L-95), on the clock of the SDK, which runs
// on while the machine is suspended where it can. It is valid after a loss, too.
func (h *holding) left() time.Duration { return time.Until(h.grant.Deadline()) - headStart }

// held reports whether the command may run: the lease is held, and there is time to end the command before it is not (L-104).
func (h *holding) held() bool { return h.grant.Err() == nil && h.left() > h.terms.lead }

// look is how long to wait at most before looking at the clock again: timers may stop while the machine is suspended, so that a
// long one would fire late (L-104).
const look = time.Second

// withCommand runs the command while the lease is held, and keeps the lease until its whole group has exited.
func (h *holding) withCommand(signals <-chan os.Signal) error {
	stdout, _ := h.Stdout.(*os.File)
	stderr, _ := h.Stderr.(*os.File)
	lost := make(chan struct{})
	_, finished := h.grant.Context(context.Background()) // so that the client stays with a stopping broker until then (L-109)
	defer finished()
	if !h.held() { // before anything relied on it
		h.tellLost(h.grant.Err())
		return cli.Exit(cli.ExitLost)
	}
	j, err := job.Start(job.Options{
		Argv: h.command, Env: h.commandEnv(), Stdin: h.Stdin, Stdout: stdout, Stderr: stderr, Foreground: true,
		Resume:  func() bool { return h.heldAgain(lost) },
		Waiting: func(group string) { _ = h.tell(h.Stderr, "waiting_for_processes", nil, group) }, // only a notice
	})
	if err != nil {
		_, failed := h.release()
		return errors.Join(&cli.Failure{Code: cli.ExitNotRunnable, Err: err}, failed)
	}
	stop := &stopper{job: j, grace: h.terms.lead}
	if !h.supervise(j, stop, signals) {
		close(lost)
		h.endCommand(j, signals)
		return cli.Exit(cli.ExitLost)
	}
	code := stop.exitCode(j.Wait())
	if lost, _ := h.release(); lost { // what fails is reported there; the status is that of the command (L-106)
		return cli.Exit(cli.ExitLost)
	}
	return cli.Exit(code)
}

// heldAgain reports whether a command that was stopped may go on. While its deadline is over, a renewal that is under way can still save
// the lease; otherwise it counts as lost within moments.
func (h *holding) heldAgain(lost <-chan struct{}) bool {
	const again = 20 * time.Millisecond
	ticker := time.NewTicker(again)
	defer ticker.Stop()
	for !h.held() {
		select {
		case <-lost:
			return false
		case <-ticker.C:
		}
	}
	return true
}

// commandEnv is the environment of the command.
func (h *holding) commandEnv() []string {
	common := []string{"FITZ_ROUTE=" + h.terms.Route, "FITZ_FENCING_TOKEN=" + strconv.FormatUint(h.grant.Token, 10)}
	return slices.Concat(h.env, common, h.grant.Env)
}

// supervise passes signals on until the command's group has ended. False: the lease is lost, or too near to its deadline. A command whose end is
// noticed only after that counts as one that ran without the lease: its end is unknown.
func (h *holding) supervise(j *job.Job, stop *stopper, signals <-chan os.Signal) bool {
	stopped := h.Ctx.Done()
	for h.held() {
		timer := time.NewTimer(min(h.left()-h.terms.lead, look))
		select {
		case <-j.Done():
			timer.Stop()
			return h.grant.Err() == nil
		case s := <-signals:
			stop.pass(s)
		case <-stop.overdue:
			_ = j.Kill()
		case <-stopped:
			stopped = nil
			_ = j.Terminate()
		case <-h.grant.Done():
		case <-timer.C:
		}
		timer.Stop()
	}
	select {
	case <-j.Done(): // in the last moment
		return h.grant.Err() == nil
	default:
		return false
	}
}

// endCommand ends the command because the lease is being lost: SIGTERM, and SIGKILL after the lead, at the deadline at the latest. After the
// deadline there is only SIGKILL, which also ends a stopped group without letting it run again. The signal comes before anything else.
func (h *holding) endCommand(j *job.Job, signals <-chan os.Signal) {
	over := time.Now().Add(h.terms.grace(h.left()))
	left := func() time.Duration { return min(time.Until(over), h.left()) } // the latter counts time in which the machine is suspended
	if left() > 0 {
		_ = j.Terminate()
	} else {
		_ = j.Kill()
	}
	told := make(chan struct{})
	go func() { // the reader may hang, and the command must end all the same
		defer close(told)
		h.tellLost(h.grant.Err())
	}()
	for left() > 0 {
		timer := time.NewTimer(min(left(), look))
		select {
		case <-j.Done():
			over = time.Now()
		case s := <-signals:
			_ = j.Signal(s)
		case <-timer.C:
		}
		timer.Stop()
	}
	_ = j.Kill() // nothing that the command started may go on without the lease
	select {
	case <-j.Done():
	case <-time.After(cli.SignalPatience): // a process of another user cannot be killed, and there is no lease to keep for it
	}
	<-told
}
