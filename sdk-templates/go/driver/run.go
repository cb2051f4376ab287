// Package driver is the conformance driver of the Go SDK (docs/conformance/driver-protocol.md). It is built on the
// public SDK and the public test kit only, acts and reports, and decides nothing. It is no part of the SDK and may
// change at any time.
package driver

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	_ "github.com/fitzwire/fitz/generated/go/fitzquic" // the feature quic
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	lineMax     = 4 << 20                 // bytes of a command
	endPatience = 1500 * time.Millisecond // from the end of the input to bye, real time
)

// result is an object of an answer or an event.
type result = map[string]any

var hello = result{
	"protocol": 1, "name": "fitz-go", "version": wire.SpecVersion, "language": "go",
	"features": []string{
		"virtual", "real", "labels", "tcp", "ws", "lease", "scoped", "list", "sub", "obs", "vectors", "stats", "rng",
		"wall", "token", "tokens", "tls", "methods", "notice", "rpc", "kv", "queue", "stream", "schedule", "workers",
		"transfer", "levels", "kv_control", "kv_updates", "no_echo", "stream_control", "quic",
	},
}

// driver is one run of the driver.
type driver struct {
	log     io.Writer
	time    clocks
	context context.Context // ends with the input
	started int             // goroutines that are no work of a client
	group   sync.WaitGroup

	messages sync.Map // delivery by the id of its message
	recorder Recorder // nil without the feature opentelemetry

	mu      sync.Mutex
	out     *json.Encoder
	handles map[string]any
	counts  map[string]uint64 // events of each handle
	calls   map[uint64]context.CancelFunc
	bodies  map[string]chan error // of scoped forms that run: how they end
}

// Run runs the driver until in ends, and returns the exit code.
func Run(in io.Reader, out, log io.Writer) int { return run(in, out, log, nil) }

func run(in io.Reader, out, log io.Writer, recorder Recorder) int {
	ctx, cancel := context.WithCancel(context.Background())
	d := &driver{
		log: log, time: newClocks(), context: ctx, started: runtime.NumGoroutine(), out: json.NewEncoder(out),
		handles: map[string]any{}, counts: map[string]uint64{}, calls: map[uint64]context.CancelFunc{},
		bodies: map[string]chan error{}, recorder: recorder,
	}
	d.write("hello", d.greeting())
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, lineMax)
	var err error
	for err == nil && lines.Scan() {
		err = d.command(lines.Bytes())
	}
	cancel()
	d.end()
	if err = cmp.Or(err, lines.Err()); err != nil {
		d.write("fatal", result{"message": err.Error()})
		return 1
	}
	d.write("bye", nil)
	return 0
}

// end closes every client and waits until nothing runs any more, but not for long. Virtual time follows the real one
// from now on, because closing is bounded by it.
func (d *driver) end() {
	d.mu.Lock()
	for _, h := range d.handles {
		if c, ok := h.(*fitz.Client); ok {
			d.group.Go(func() { _ = c.Close() }) // it ends either way
		}
	}
	d.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		d.group.Wait()
	}()
	const step = 10 * time.Millisecond
	tick := time.NewTicker(step)
	defer tick.Stop()
	for range endPatience / step {
		select {
		case <-ended:
			return
		case <-tick.C:
			d.time.clock().Advance(step)
		}
	}
}

// write writes an event that belongs to no handle.
func (d *driver) write(event string, fields result) {
	line := result{"ev": event}
	maps.Copy(line, fields)
	d.mu.Lock()
	defer d.mu.Unlock()
	_ = d.out.Encode(line) // nobody reads any more: the end of the input follows
}

// emit writes an event of a handle.
func (d *driver) emit(of, event string, fields result) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.counts[of]++
	line := result{"ev": event, "of": of, "n": d.counts[of]}
	maps.Copy(line, fields)
	_ = d.out.Encode(line)
}

// call is one command.
type call struct {
	*driver `json:"-"`
	ID      uint64
	Cmd     string
	Client  string
	Of      string
	As      string
	Args    args

	options any // points to the SDK's options struct, if the specification declares one for the command
}

// command starts what a line asks for. An error means that the line is no command.
func (d *driver) command(line []byte) error {
	c := &call{driver: d}
	line, badOption := c.takeOptions(line)
	folded := keys.ReplaceAllFunc(line, func(key []byte) []byte { return bytes.ReplaceAll(key, []byte("_"), nil) })
	decoder := json.NewDecoder(bytes.NewReader(folded))
	decoder.DisallowUnknownFields()
	bad := cmp.Or(decoder.Decode(c), badOption)
	if bad == nil && c.Args.Values != nil { // the keys of a method's values keep their underscores
		var exact struct {
			Args struct{ Values map[string]any }
		}
		bad = json.Unmarshal(line, &exact)
		c.Args.Values = exact.Args.Values
	}
	if bad == nil && (c.Args.Parts != nil || c.Args.Entries != nil || c.Args.Headers != nil || c.Args.Options != nil) {
		// and so do headers and options
		bad = exactKeys(line, &c.Args)
	}
	if c.ID == 0 {
		return fmt.Errorf("not a command: %w", cmp.Or(bad, errors.New("no id")))
	}
	do := commands[c.Cmd]
	switch {
	case do == nil:
		bad = &failure{"Unsupported", "driver.unsupported", c.Cmd}
	case bad != nil:
		bad = mistake("%v", bad)
	}
	ctx, cancel := context.WithCancel(d.context)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls[c.ID] = cancel
	d.group.Go(func() {
		var ok result
		err := bad
		if err == nil {
			ok, err = do(ctx, c)
		}
		cancel()
		d.answer(c.ID, ok, err)
	})
	return nil
}

func (d *driver) answer(id uint64, ok result, err error) {
	line := result{"id": id}
	switch {
	// as the language signals it, and nothing of the SDK around it
	case errors.Is(err, context.Canceled) && fitz.ClassOf(err) == "":
		line["cancelled"] = true
	case err != nil:
		line["err"] = describe(err)
	case ok == nil:
		line["ok"] = result{}
	default:
		line["ok"] = ok
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.calls, id)
	if err := d.out.Encode(line); err != nil { // a value that no JSON can hold is a mistake of this program
		_ = d.out.Encode(result{"ev": "fatal", "message": err.Error()})
	}
}

// cancelCall ends a running command as Go does: its context ends.
func cancelCall(_ context.Context, c *call) (result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cancel, found := c.calls[c.Args.ID]
	if found {
		cancel()
	}
	return result{"found": found}, nil
}

// keep makes a handle known under the name that the runner has given it.
func (c *call) keep(handle any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handles[c.As] = handle
}

// on makes a command of what is done to a handle of one type.
func on[T any](
	do func(ctx context.Context, c *call, handle T) (result, error),
) func(context.Context, *call) (result, error) {
	return func(ctx context.Context, c *call) (result, error) {
		name := cmp.Or(c.Of, c.Client)
		c.mu.Lock()
		handle, ok := c.handles[name].(T)
		c.mu.Unlock()
		if !ok {
			return nil, mistake("there is no such handle: %q", name)
		}
		return do(ctx, c, handle)
	}
}

// failure is a mistake of the runner, or what the driver cannot do.
type failure struct{ class, code, message string }

func (f *failure) Error() string { return f.message }

func mistake(format string, args ...any) error {
	return &failure{"DriverError", "driver.mistake", fmt.Sprintf(format, args...)}
}

// describe is an error as runners read it.
func describe(err error) result {
	out := result{"class": fitz.ClassOf(err), "code": fitz.CodeOf(err), "message": err.Error(), "wire": false}
	var own *failure
	var lost *fitz.LeaseLost
	var ended *fitz.SubscriptionLost
	var e *fitz.Error
	switch {
	case errors.As(err, &own):
		out["class"], out["code"] = own.class, own.code
		return out
	case errors.Is(err, fitz.ErrReleased):
		out["class"], out["code"] = "Released", "lease.released"
		return out
	case fitz.CodeOf(err) == "":
		out["class"], out["code"] = "Native", "native"
		return out
	case errors.As(err, &lost):
		out["reason"], out["route"] = lost.Reason, lost.Route
	case errors.As(err, &ended):
		out["reason"], out["dropped"] = ended.Reason, ended.Dropped
	case errors.As(err, &e):
		out["wire"], out["operation"], out["text"] = e.FromBroker(), e.Op, e.Text
		if e.Number != 0 {
			out["number"] = e.Number
		}
		if part, ok := e.Part(); ok {
			out["part"] = part
		}
	}
	out["retry"], out["outcome"] = fitz.RetryOf(err), fitz.OutcomeOf(err)
	return out
}

// args are the arguments of all commands, apart from the options that takeOptions decodes.
type args struct {
	URL, Mode, Route, Selector, CursorOf, Dir, Fail      string
	Bytes                                                hexBytes
	Crash                                                bool
	TokenFile, CAFile, ServerName, ClientCert, ClientKey string
	OwnerID, Token                                       *string // nil: not given
	Method                                               string
	Values, Options                                      map[string]any
	Tokens                                               []any
	WaitForBroker, ManualRenew, Heed, Paused             bool
	ID, Request                                          uint64
	N                                                    *int
	InFlight, StatusEvents, PageSize                     int
	QueueBytes, MaxFrame                                 int64
	ConnectTimeoutMs, RequestTimeoutMs, CloseTimeoutMs   ms
	TTLMs, TimeoutMs                                     ms
	WallShiftMs, ToMs, Seed                              ms

	// Of the durable domains.
	Key, Prefix, End, Metadata                         hexBytes
	Start                                              string // in hex
	ReadOnly, Buffered, Reverse, Stuck, Follow, Single bool
	Type, Cron, Reason, Text                           string
	Entries                                            []args
	Message, Offset                                    u64
	DelayMs, ReservationMs                             ms
	Version                                            u64
	IfVersion, ExpectedOffset                          *u64

	// Of commits.
	Parts                 []args
	Fence                 *args
	Kind, Lease, Lifetime string
	FencingToken          u64
	Headers               map[string]string
	MaxAttempts           uint32
	ExpiresAfterMs        ms

	// Of attachments and the outbox.
	Attachment              *attachment
	Source                  string
	Hold, Download, Discard bool
	BodyMax                 int64
	Transfers               int
	Level                   fitz.Level
	Number, Zeros           u64

	// Of the feature workers.
	Naive, Jump, Events bool
	ServiceName         string

	OpenTelemetry bool // of the feature opentelemetry

	// Of the features kv_control and stream_control.
	WaitMs *ms // nil: not given
	Queue  limitOrRoute
	Keys   []hexBytes
	Amount ms // any signed number

	// Of flows.
	Name, Step   string
	AllowFailure bool
	After        []int
	Parent       *args
}

// limitOrRoute is the argument queue: a limit of client.connect, or a route of stream.consume.
type limitOrRoute struct {
	limit int
	route string
}

// UnmarshalJSON is part of json.Unmarshaler.
func (q *limitOrRoute) UnmarshalJSON(text []byte) error {
	if bytes.HasPrefix(text, []byte(`"`)) {
		return json.Unmarshal(text, &q.route)
	}
	return json.Unmarshal(text, &q.limit)
}

// wait returns the argument wait_ms, or 0.
func (a *args) wait() time.Duration { return cmp.Or(a.WaitMs, new(ms)).duration() }

// keys are those of a line. Without underscores they are the names of fields of Go.
var keys = regexp.MustCompile(`"[a-z_]+":`)

type hexBytes []byte

// UnmarshalText is part of encoding.TextUnmarshaler.
func (b *hexBytes) UnmarshalText(text []byte) (err error) {
	*b, err = hex.AppendDecode(nil, text)
	return err
}

// ms is a whole number of milliseconds, also as decimal text.
type ms int64

// UnmarshalJSON is part of json.Unmarshaler.
func (m *ms) UnmarshalJSON(text []byte) error {
	return json.Unmarshal([]byte(strings.Trim(string(text), `"`)), (*int64)(m))
}

func (m ms) duration() time.Duration { return time.Duration(m) * time.Millisecond }

// u64 is a number of 64 bits, also as decimal text.
type u64 uint64

// UnmarshalJSON is part of json.Unmarshaler.
func (n *u64) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(bytes.Trim(text, `"`), (*uint64)(n))
}
