package fitz

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Code names an error, which the broker has returned or the SDK has detected. If the broker sends no code, it is the
// name of the domain. If the SDK does not know the code, it is its number.
type Code string

// Retry says when a failed operation may be retried.
type Retry string

// Outcome says what a failed operation did.
type Outcome string

// Class is the kind of an error, which is the same in every SDK. Other languages use it as the error's type.
type Class string

// ClassOf returns the class of an error of this package, ClassServerError for a code that the SDK does not know, and
// the empty class for any other error, that of a context for example.
func ClassOf(err error) Class {
	code := CodeOf(err)
	var e *Error
	// Of SUBSCRIBE, and of nothing else, LEASE_BAD_REQUEST means that a registration cap is reached (errors.md section
	// 3).
	if code == sdk.CodeLeaseBadRequest && errors.As(err, &e) && e.fromBroker && e.Op == sdk.OpLeaseSubscribe {
		return sdk.ClassSubscriptionLimit
	}
	if class, ok := sdk.CodeClasses[string(code)]; ok || code == "" {
		return Class(class)
	}
	return sdk.ClassServerError
}

// sentinel is an error that every error of that code is.
type sentinel Code

// Error returns the code.
func (s sentinel) Error() string { return string(s) }

func (s sentinel) meaning() *Error { return local(Code(s), "", nil) }

// Error is an error response of the broker, or a failure that the SDK has detected.
type Error struct {
	Code    Code
	Number  uint32 // the broker's numeric code, or 0 if it sent none
	Retry   Retry
	Outcome Outcome
	Op      string // operation, for example lease.acquire
	Route   string // route or selector of the operation, if it has one
	Text    string // text for people
	Err     error  // cause, or nil

	fromBroker bool
	part       int // of a commit, counted from 1; 0: none
}

// Error describes the error in one line.
func (e *Error) Error() string {
	text := string(e.Code)
	if e.Number != 0 {
		text += " (" + strconv.FormatUint(uint64(e.Number), 10) + ")"
	}
	if e.Op == sdk.OpCommit { // which has no route of its own
		text = e.Op + ": " + text
	} else if e.Op != "" {
		text = e.Op + " " + strconv.Quote(e.Route) + ": " + text
	}
	if e.Text != "" {
		text += ": " + e.Text
	}
	return text
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Is reports whether target is the variable of the code of e.
func (e *Error) Is(target error) bool { return target == sentinel(e.Code) }

// Class returns the class of the error. ClassOf does the same for any error.
func (e *Error) Class() Class { return ClassOf(e) }

// FromBroker reports whether the broker returned the error. Otherwise the SDK detected it.
func (e *Error) FromBroker() bool { return e.fromBroker }

// Part returns the index, from 0, of the part for which a commit has failed. It returns false for any other error.
func (e *Error) Part() (index int, ok bool) { return max(e.part-1, 0), e.part > 0 }

func (e *Error) meaning() *Error { return e }

// meaningOf returns the code of err and what follows from it; an empty Error when err is none of this package.
func meaningOf(err error) *Error {
	if err == nil { // the usual case allocates nothing
		return &noMeaning
	}
	var coded interface {
		error
		meaning() *Error
	}
	if errors.As(err, &coded) {
		return coded.meaning()
	}
	return &noMeaning
}

// noMeaning is the empty Error. It is shared, and never changed.
var noMeaning Error

// CodeOf returns the code of an error of this package, the empty code of any other error.
func CodeOf(err error) Code { return meaningOf(err).Code }

// RetryOf returns when something that failed with an error of this package may be tried again; empty for any other
// error.
func RetryOf(err error) Retry { return meaningOf(err).Retry }

// OutcomeOf returns what an operation did that failed with an error of this package; empty for any other error, and for
// the end of a lease or of a subscription, which is no operation.
func OutcomeOf(err error) Outcome { return meaningOf(err).Outcome }

// SubscriptionLostReason says why a subscription ended.
type SubscriptionLostReason string

// SubscriptionLost is how a subscription ended that was not closed. What changed since is not known: subscribe again,
// then list again.
type SubscriptionLost struct {
	Selector string
	Reason   SubscriptionLostReason
	Dropped  uint64 // notifications that were dropped, as far as known
	Err      error  // cause, or nil
}

// Error describes the end in one line.
func (e *SubscriptionLost) Error() string {
	text := string(sdk.CodeSubLost) + " " + strconv.Quote(e.Selector) + ": " + string(e.Reason)
	if e.Dropped > 0 {
		text += ", " + strconv.FormatUint(e.Dropped, 10) + " dropped"
	}
	return text
}

// Unwrap returns the cause.
func (e *SubscriptionLost) Unwrap() error { return e.Err }

// Is reports whether target is ErrSubLost.
func (e *SubscriptionLost) Is(target error) bool { return target == sentinel(sdk.CodeSubLost) }

func (e *SubscriptionLost) meaning() *Error { return local(sdk.CodeSubLost, "", nil) }

// local makes an error of a condition that the SDK finds by itself.
func local(code Code, message string, cause error) *Error {
	c := sdk.Conditions[string(code)]
	return &Error{
		Code: code, Retry: Retry(c.Retry), Outcome: Outcome(c.Outcome), Text: message, Err: cause,
	}
}

// invalid is config.invalid because of err.
func invalid(err error) *Error { return local(sdk.CodeConfigInvalid, err.Error(), err) }

// violation is a mistake of the broker, which ends the session.
func violation(what string, cause error) *Error {
	if cause != nil {
		what += ": " + cause.Error()
	}
	return local(sdk.CodeProtocolViolation, what, cause)
}

// but returns e with another outcome.
func (e *Error) but(outcome Outcome) *Error {
	other := *e
	other.Outcome = outcome
	return &other
}

// in returns err with the operation that it belongs to, unless it has one.
func in(op, route string, err error) error {
	e, ok := err.(*Error)
	if !ok || e.Op != "" {
		return err
	}
	named := *e
	named.Op, named.Route = op, route
	return &named
}

// refused makes an error of an error reply. Its code is never guessed from its text.
func refused(typ wire.MessageType, refusal wire.Refusal) *Error {
	e := &Error{
		Number: uint32(refusal.Code), Retry: sdk.RetryNever, Outcome: sdk.OutcomeRejected, Text: refusal.Message,
		fromBroker: true,
	}
	info, known := refusal.Code.Info()
	switch {
	case !refusal.HasCode:
		message, _ := wire.LookupMessage(typ)
		e.Code = Code(message.Domain)
	case known:
		e.Code, e.Retry, e.Outcome = Code(info.Text), Retry(info.Retry), Outcome(info.Outcome)
	default:
		e.Code, e.Outcome = Code(refusal.Code.String()), sdk.OutcomeUnknown
	}
	return e
}

// ownRefusal is a refusal that the client knows without asking (L-99).
func ownRefusal(code wire.Code, message string) *Error {
	// The type of the message matters only without a code.
	e := refused(0, wire.Refusal{Code: code, HasCode: true, Message: message})
	e.fromBroker = false
	return e
}

// passes reports whether what failed with err may succeed later without a change of the application.
func passes(err error) bool {
	switch RetryOf(err) {
	case sdk.RetryBackoff, sdk.RetryImmediate, sdk.RetryReconnect:
		return true
	}
	return CodeOf(err) == sdk.CodeRequestTimeout
}

// worthResending is passes, except for the errors that only another broker would repair.
func worthResending(err error) bool {
	code := CodeOf(err)
	return passes(err) && code != sdk.CodeProtocolViolation && code != sdk.CodeConnUnsupported
}

func isSessionLoss(err error) bool {
	code := CodeOf(err)
	return code == sdk.CodeConnLost || code == sdk.CodeConnGoaway
}

// isContext reports whether err is the error of a context.
func isContext(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// tokenForm finds what looks like a signed token: three parts, the first of which begins like the encoding of a JSON
// object.
var tokenForm = regexp.MustCompile(`ey[A-Za-z0-9_-]{6,}\.[A-Za-z0-9_-]+\.[A-Za-z0-9_-]*`)

// Texts without what is hidden in them have hidden in its place. A token of up to shortToken bytes is not looked for,
// because it would be found in words.
const (
	hidden     = "..."
	shortToken = 4
)

// hide returns a text without the token and without anything that looks like one: tokens are never shown (E-03), and
// whoever made the text is not known to keep to that.
func hide(text, token string) string {
	if len(token) > shortToken {
		text = strings.ReplaceAll(text, token, hidden)
	}
	return tokenForm.ReplaceAllString(text, hidden)
}

// guarded makes an error of the error of something that knows the token.
func guarded(code Code, err error, token string) *Error {
	text := hide(err.Error(), token)
	return local(code, text, &discreet{text, err})
}

// discreet is the error of something that knows the token, with a text that does not show it. It compares like the
// error itself, which it does not hand out. The end of a context in it is none of the caller's.
type discreet struct {
	text  string
	cause error
}

func (d *discreet) Error() string        { return d.text }
func (d *discreet) Is(target error) bool { return !isContext(target) && errors.Is(d.cause, target) }
func (d *discreet) As(target any) bool   { return errors.As(d.cause, target) }
