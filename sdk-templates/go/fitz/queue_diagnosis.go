package fitz

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// diagnosis is what a retry or a rejection says about its error beyond the reason.
type diagnosis struct{ causes, trace string }

// diagnose returns the causes and the trace of an error, which may be nil. It calls the program's methods, so the lock
// is not held.
func (k *QueueConsumer) diagnose(err error) diagnosis {
	if err == nil || k.options.NoTraces {
		return diagnosis{}
	}
	var w errorWalk
	w.visit(err, false)
	trace := w.stack
	if trace == "" {
		trace = w.verbose
	}
	return diagnosis{
		causes: joinCauses(w.causes),
		trace:  codec.CutMiddle(strings.ToValidUTF8(trace, "\uFFFD"), bounds.QueueTraceBytesMax),
	}
}

// causeBytesMax is the length to which each cause is cut if they do not all fit.
const causeBytesMax = 255

// joinCauses returns the lines within queue_reason_bytes_max. The last one always stays, because it is the root cause.
func joinCauses(lines []string) string {
	whole := strings.ToValidUTF8(strings.Join(lines, "\n"), "\uFFFD")
	if len(whole) <= bounds.QueueReasonBytesMax {
		return whole
	}
	front, root := "", fitText(lines[len(lines)-1], causeBytesMax)
	for _, line := range lines[:len(lines)-1] {
		line = fitText(line, causeBytesMax) + "\n"
		if len(front)+len(line)+len(root) > bounds.QueueReasonBytesMax {
			break
		}
		front += line
	}
	return front + root
}

// addToStep returns a FAIL_STEP with the diagnosis, unless that is too large for the session.
func (d diagnosis) addToStep(bare wire.QueueFailStepRequest, s *session) wire.QueueFailStepRequest {
	request := bare
	request.Causes, request.HasCauses = d.causes, d.causes != ""
	request.Trace, request.HasTrace = d.trace, d.trace != ""
	value, err := request.AppendValue(nil)
	if err != nil || len(value) > s.valueMax() {
		return bare
	}
	return request
}

// addTo returns a settlement with the diagnosis, if it is a retry or a rejection.
func (d diagnosis) addTo(s wire.QueueSettlement) wire.QueueSettlement {
	if s.Outcome == wire.QueueOutcomeRetry || s.Outcome == wire.QueueOutcomeReject {
		s.Causes, s.HasCauses = d.causes, d.causes != ""
		s.Trace, s.HasTrace = d.trace, d.trace != ""
	}
	return s
}

// walkedErrorsMax ends the walk of an error that wraps new errors forever.
const walkedErrorsMax = 256

var lineBreaks = strings.NewReplacer("\r\n", " ", "\n", " ", "\r", " ")

// errorWalk visits an error and those that it wraps or groups, depth first.
type errorWalk struct {
	seen    []error
	causes  []string
	stack   string // of the outermost panic
	verbose string // the outermost %+v that is not just its error's message
}

// visit walks an error. It adds a line for that error itself only if isCause is set.
func (w *errorWalk) visit(err error, isCause bool) {
	if err == nil || len(w.seen) == walkedErrorsMax || w.hasSeen(err) {
		return
	}
	w.seen = append(w.seen, err)
	switch own := err.(type) {
	case *finalError:
		w.visit(own.error, isCause)
	case *escapedFailure:
		w.visit(own.causes[0], isCause)
		w.visitCauses(own.causes[1:])
	case *crash:
		if w.stack == "" {
			w.stack = own.stack
		}
		w.describe(err, isCause)
		value, _ := own.cause.(error)
		w.visit(value, false) // the crash has its message
	default:
		w.describe(err, isCause)
		w.visitCauses(wrappedBy(err))
	}
}

func (w *errorWalk) visitCauses(causes []error) {
	for _, cause := range causes {
		w.visit(cause, true)
	}
}

// hasSeen compares only pointers, because comparing other errors can panic.
func (w *errorWalk) hasSeen(err error) bool {
	return reflect.TypeOf(err).Kind() == reflect.Pointer && slices.Contains(w.seen, err)
}

func (w *errorWalk) describe(err error, isCause bool) {
	message := fmt.Sprint(err) // which survives a nil pointer
	if isCause {
		w.causes = append(w.causes, lineBreaks.Replace(message))
	}
	if _, formats := err.(fmt.Formatter); formats && w.verbose == "" {
		if verbose := fmt.Sprintf("%+v", err); verbose != message {
			w.verbose = verbose
		}
	}
}

// wrappedBy returns the errors that err wraps or groups.
func wrappedBy(err error) []error {
	defer func() { _ = recover() }() // err may be a nil pointer
	switch e := err.(type) {
	case interface{ Unwrap() error }:
		return []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		return e.Unwrap()
	}
	return nil
}
