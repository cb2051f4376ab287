package jobflags

import (
	"fmt"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
)

// A command of "queue work" that sends a job with its own queue and unique key means that job as its successor. The send
// is a duplicate of the running job, so the series would end without an error.

// mayBeOwnKey reports whether the environment names a running job with this unique key. Under "lease acquire" and
// "kv hold", FITZ_ROUTE no longer names the job's queue.
func mayBeOwnKey(a *cli.App, key UniqueKey) bool {
	own := a.Getenv("FITZ_ROUTE")
	return key.Name != "" && key.Name == a.Getenv("FITZ_UNIQUE") && (own == key.Queue || arg.CheckRoute(&route.Queue, own) != nil)
}

// CheckOwnKey fails if a program that "fitz queue work" runs would send a duplicate of its own job.
// The owner's ID tells that job from one with the same queue and key in another tenant or broker.
func CheckOwnKey(a *cli.App, key UniqueKey, owner KeyOwner) error {
	isOwn := a.Getenv("FITZ_MESSAGE_ID") == strconv.FormatUint(owner.ID, 10)
	if owner.Err != nil { // the client may not read the queue
		isOwn = a.Getenv("FITZ_ROUTE") == key.Queue
	}
	if !isOwn || !mayBeOwnKey(a, key) {
		return nil
	}
	return &fitz.Error{Code: fitz.CodeJobOwnKey, Outcome: fitz.OutcomeRejected, Text: fmt.Sprintf(
		"the unique key %q is that of this command's own job, so nothing is stored; add --replace to send its successor", key.Name)}
}

// UniqueKey is a job's unique key, with the route of its queue. Name is empty if there is no such
// key.
type UniqueKey struct{ Queue, Name string }

// KeyOwner is the result of asking which unfinished job has a unique key.
type KeyOwner struct {
	// ID is that job's ID, or 0 if there is none.
	ID uint64
	// Err is why the owner is unknown, or nil.
	Err error
}
