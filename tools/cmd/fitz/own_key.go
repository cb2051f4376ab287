package main

import (
	"fmt"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
)

// A command of "queue work" that sends a job with its own queue and unique key means that job as its successor. The send
// is a duplicate of the running job, so the series would end without an error.

// mayBeOwnKey reports whether the environment names a running job with this unique key. Under "lease acquire" and
// "kv hold", FITZ_ROUTE no longer names the job's queue.
func (a *app) mayBeOwnKey(key uniqueKey) bool {
	own := a.variable("FITZ_ROUTE")
	return key.name != "" && key.name == a.variable("FITZ_UNIQUE") && (own == key.queue || checkRoute(&route.Queue, own) != nil)
}

// checkOwnKey fails if the job that has a unique key is the one whose command this process is part of. The owner's ID
// tells that job from one with the same queue and key in another tenant or broker.
func (a *app) checkOwnKey(key uniqueKey, owner keyOwner) error {
	isOwn := a.variable("FITZ_MESSAGE_ID") == strconv.FormatUint(owner.id, 10)
	if owner.err != nil { // the client may not read the queue
		isOwn = a.variable("FITZ_ROUTE") == key.queue
	}
	if !isOwn || !a.mayBeOwnKey(key) {
		return nil
	}
	return &fitz.Error{Code: fitz.CodeJobOwnKey, Outcome: fitz.OutcomeRejected, Text: fmt.Sprintf(
		"the unique key %q is that of this command's own job, so nothing is stored; add --replace to send its successor", key.name)}
}
