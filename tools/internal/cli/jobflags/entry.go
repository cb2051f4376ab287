package jobflags

import (
	"cmp"
	"regexp"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
)

// Child has the flags that make jobs the children of another job, in "queue send" and in its line
// in "fitz commit".
type Child struct {
	Parent       arg.Bytes `placeholder:"ROUTE#ID/STEP" help:"Send children: the jobs become this step of that job, which can wait for them."`
	AllowFailure bool      `name:"allow-failure" help:"With --parent, dead and cancelled children count as ended, and do not make the parent a dead letter."`
}

// parentForm ends the route at its third segment, so that a step's name may contain # and /.
var parentForm = regexp.MustCompile(`(?s)^([^/]*//[^/]*/[^/]*/[^/]*)#([0-9]+)/(.*)$`)

// ParentStep returns the step that --parent names, or nil.
func (c Child) ParentStep() (*fitz.QueueParent, error) {
	if !c.Parent.Given {
		return nil, nil
	}
	malformed := cli.Usage("--parent must be ROUTE#ID/STEP, such as queue://acme/shop/orders#7/pack, not %.200q", c.Parent.Value)
	parts := parentForm.FindStringSubmatch(c.Parent.Value)
	if parts == nil {
		return nil, malformed
	}
	id, err := strconv.ParseUint(parts[2], 10, 64)
	if err != nil {
		return nil, malformed
	}
	step, err := CheckStep(arg.Bytes{Value: parts[3], Given: true})
	if err := cmp.Or(arg.CheckRoute(&route.Queue, parts[1]), err); err != nil {
		return nil, cli.Usage("--parent: %w", err)
	}
	return &fitz.QueueParent{Route: parts[1], ID: id, Step: step}, nil
}

// Entry has the flags of a job that "queue send" shares with its line in "fitz commit".
type Entry struct {
	Delay  time.Duration `placeholder:"DURATION" help:"Time until the message can be received."`
	At     *string       `placeholder:"TIME" help:"When the message can be received, in RFC 3339 (YYYY-MM-DDThh:mm:ssZ). A past time means now."`
	Header []arg.Bytes   `sep:"none" placeholder:"NAME=VALUE" help:"A header of the message. Repeat the flag for several."`
	Job    Options       `embed:""`
}

// QueueEntry checks the flags and returns them as the options of a job.
func (c *Entry) QueueEntry(given cli.GivenFlags) (e fitz.QueueEntry, err error) {
	if e, err = c.Job.QueueEntry(given, DelayMax); err != nil {
		return e, err
	}
	if e.Delay, err = arg.Milliseconds("--delay", c.Delay, DelayMax); err != nil {
		return e, err
	}
	if e.ExpiresAfter > 0 && e.ExpiresAfter <= e.Delay {
		return e, cli.Usage("--expires must be longer than --delay, because both count from sending")
	}
	if e.RunAt, err = c.runAt(); err != nil {
		return e, err
	}
	e.Headers, err = arg.ParseHeaders(c.Header)
	return e, err
}

// runAt returns the time of --at, or the zero time.
func (c *Entry) runAt() (time.Time, error) {
	if c.At == nil {
		return time.Time{}, nil
	}
	at, err := arg.TimeAhead("--at", *c.At, DelayMax)
	switch {
	case err != nil:
		return at, err
	case c.Delay > 0:
		return at, cli.Usage("--at and --delay cannot be used together")
	case c.Job.Expires > 0 && c.Job.Expires <= time.Until(at):
		return at, cli.Usage("--expires must end after --at, and counts from sending")
	}
	return at, nil
}
