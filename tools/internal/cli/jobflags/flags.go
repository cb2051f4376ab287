// Package jobflags has the flags that describe a queue job, and their checks. "fitz queue send",
// "fitz schedule create" and the lines of "fitz commit" all send jobs, and take the same flags.
package jobflags

import (
	"cmp"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
)

const (
	priorityMax = bounds.QueuePriorityMax // its negative is the lowest priority
	// KeepMax limits how long the record of a finished job is kept.
	KeepMax = bounds.QueueKeepMsMax * time.Millisecond
	// DelayMax limits a job's delay and its expiry.
	DelayMax = bounds.QueueDelaySecsMax * time.Second
)

// Options has the flags of a job that "queue send" shares with "schedule create".
type Options struct {
	MaxAttempts  uint32        `name:"max-attempts" placeholder:"N" help:"Make the job a dead letter after N failed attempts, instead of the queue's or the broker's limit."`
	Expires      time.Duration `placeholder:"DURATION" help:"Make the job a dead letter if it still waits this long after sending."`
	Priority     int           `placeholder:"N" help:"From -100 to 100 (default 0). Higher ones are delivered first. Write a negative one as --priority=-5."`
	Group        arg.Bytes     `placeholder:"GROUP" help:"Jobs of one group run one at a time, in the order of sending."`
	Unique       arg.Bytes     `placeholder:"KEY" help:"Store nothing while an unfinished job of the queue has this key."`
	Replace      bool          `help:"With --unique, cancel the waiting jobs with the key and store this one. It needs write permission."`
	KeepFinished time.Duration `name:"keep-finished" placeholder:"DURATION" help:"Keep the job's record this long after it has finished, instead of the queue's setting. With 0, keep none."`

	DefaultKeepFinished time.Duration `name:"default-keep-finished" placeholder:"DURATION" help:"Keep the job's record this long if neither the job nor the queue has --keep-finished."`
}

// QueueEntry checks the flags and returns them as the options of a job. expiresMax limits
// --expires.
func (f *Options) QueueEntry(given cli.GivenFlags, expiresMax time.Duration) (e fitz.QueueEntry, err error) {
	if err := CheckPriority(f.Priority); err != nil {
		return e, err
	}
	if f.Replace && !f.Unique.Given {
		return e, cli.Usage("--replace needs --unique")
	}
	e = fitz.QueueEntry{MaxAttempts: f.MaxAttempts, Priority: int32(f.Priority), Replace: f.Replace}
	var errs [5]error
	e.ExpiresAfter, errs[0] = arg.Milliseconds("--expires", f.Expires, expiresMax)
	e.Group, errs[1] = CheckGroup(f.Group)
	e.Unique, errs[2] = CheckName("--unique", f.Unique, bounds.QueueUniqueBytesMax)
	e.KeepFinished, errs[3] = arg.GivenDuration(given, "keep-finished", f.KeepFinished, KeepMax)
	e.DefaultKeepFinished, errs[4] = arg.Milliseconds("--default-keep-finished", f.DefaultKeepFinished, KeepMax)
	return e, cmp.Or(errs[:]...)
}

// CheckName checks a name such as a group or a unique key, and returns the empty string if it is
// absent. It rejects an empty name, because an unset shell variable must not turn the option off.
func CheckName(flag string, name arg.Bytes, most int) (string, error) {
	switch {
	case !name.Given:
		return "", nil
	case len(name.Value) == 0 || len(name.Value) > most:
		return "", cli.Usage("%s must have 1 to %d bytes, not %d", flag, most, len(name.Value))
	case !utf8.ValidString(name.Value):
		return "", cli.Usage("%s is not UTF-8", flag)
	}
	return name.Value, nil
}

// CheckGroup checks the flag --group, and returns the empty string if it is absent.
func CheckGroup(flag arg.Bytes) (string, error) {
	return CheckName("--group", flag, bounds.QueueGroupBytesMax)
}

// CheckPriority checks the range of the flag --priority.
func CheckPriority(priority int) error {
	if priority < -priorityMax || priority > priorityMax {
		return cli.Usage("--priority must be from %d to %d, not %d", -priorityMax, priorityMax, priority)
	}
	return nil
}

// CheckStep checks the name of a step, if one is given.
func CheckStep(name arg.Bytes) (string, error) {
	return CheckName("a step's name", name, bounds.QueueStepNameBytesMax)
}
