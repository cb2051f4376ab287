package kind

import (
	"context"
	"errors"
	"time"
)

// SinkSpec is the sink of a definition.
type SinkSpec interface {
	// Claim returns the most that a connection can prove, without connecting.
	Claim() Proof
	// Open connects and probes the server. ctx limits only the opening.
	Open(ctx context.Context, e *Endpoint) (Sink, error)
}

// Patient is a SinkSpec whose server may work on a message for a long time. Each Send is independent of the others.
type Patient interface {
	// Patience returns how long a Send may take, up to PatienceMax, or 0 if the runner's usual limits suffice.
	Patience() time.Duration
}

// PatienceMax is the longest that serverless platforms commonly let a function run.
const PatienceMax = 15 * time.Minute

// Sink is a connection to which messages are sent. It only classifies failures: what is retried, and when, is the
// runner's decision.
type Sink interface {
	// Proof returns what this connection proves.
	Proof() Proof
	// Life ends, with the reason as its cause, when the connection has closed or a keep-alive has failed, even if
	// nothing is being sent.
	Life() context.Context
	// OrderKey returns the name of the sequence in which a message must keep its place, or "" if there is none. Send is
	// called for a message once the previous Send of its sequence has returned or called Message.Placed.
	OrderKey(m Message) string
	// Send returns nil once the server has acknowledged the message, and returns when ctx ends. Up to
	// Options.InFlight calls run at a time. An error that has none of the marks below means that the server is gone,
	// and that the message may have arrived.
	Send(ctx context.Context, m Message) error
	// Close ends the connection, after every Send has returned.
	Close() error
}

// Pipelined implements OrderKey for a sink that writes all messages to one ordered connection. Its Send calls
// Message.Placed, so keeping the order of the whole queue costs no round trips.
type Pipelined struct{}

// OrderKey puts all messages into one sequence.
func (Pipelined) OrderKey(Message) string { return "all" }

// The marks of a failed Send, for errors.Is. An at-most-once sink marks an error only if the message has certainly not
// arrived, because the runner may then send it again.
var (
	ErrBusy        = errors.New("busy")
	ErrUnavailable = errors.New("unavailable")
	ErrOverdue     = errors.New("overdue")
	ErrRetry       = errors.New("to be retried")
	ErrRejected    = errors.New("rejected")
	ErrDenied      = errors.New("denied")
)

// Busy marks the error of a server that has no room now. The message is sent again without using an attempt, and
// fewer are sent at a time. If the server names a time to wait, nothing is sent until it has passed.
func Busy(err error, wait time.Duration) error { return marked{err, ErrBusy, wait} }

// Unavailable marks an error that usually means a busy server, but that one message can also cause, such as a full subject.
// It counts as Busy, until the same message has failed repeatedly while others passed. It then counts as Retry.
func Unavailable(err error) error { return marked{err, ErrUnavailable, 0} }

// Overdue marks a send without the server's own answer, as after a timeout or a gateway's error. The server may be
// overloaded, so the first of a delivery counts as Busy. The second counts as Retry, because the server may work on each.
func Overdue(err error) error { return Retry(marked{err, ErrOverdue, 0}) }

// Retry marks the error of a message that may be sent later. The message uses an attempt and waits for the queue's
// backoff, while other messages continue.
func Retry(err error) error { return marked{err, ErrRetry, 0} }

// Reject marks the error of a message that can never be sent. The message becomes a dead letter.
func Reject(err error) error { return marked{err, ErrRejected, 0} }

// Deny marks an error that would hit every message, such as a missing permission. The message stays in the queue, and
// the sink stops until a probe passes. A long run of Retry and Reject without a success has the same effect.
func Deny(err error) error { return marked{err, ErrDenied, 0} }

// IsGone reports whether the error of a Send has no mark, and so means that the server is gone.
func IsGone(err error) bool {
	_, isMarked := errors.AsType[marked](err)
	return !isMarked
}

// WaitOf returns the time that the server of a Busy error has asked to wait, or 0.
func WaitOf(err error) time.Duration {
	m, _ := errors.AsType[marked](err)
	return m.wait
}

type marked struct {
	error
	mark error
	wait time.Duration
}

func (m marked) Unwrap() []error { return []error{m.error, m.mark} }
