package sdk

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// Operation is what is known of a request before it is sent.
type Operation struct {
	Name     string // for example lease.acquire
	Domain   string
	Type     wire.MessageType
	ReadOnly bool                    // it changes nothing, so that it may be sent again
	Check    func(text string) error // reports what is wrong with the route or selector of a request

	// Needs returns the capabilities that a broker must have for a request. It is nil if no request needs any.
	Needs func(request Message) wire.Capabilities
	// Shortened returns a copy of a request that waits only so long, for a resend. If it has the field known_for,
	// waited is added to that. It is nil unless the operation is a generated long poll that changes nothing.
	Shortened func(request Message, wait, waited time.Duration) Message
}

// NeedsOf returns the capabilities that a broker must have for a request.
func (op *Operation) NeedsOf(request Message) wire.Capabilities {
	if op.Needs == nil {
		return 0
	}
	return op.Needs(request)
}

// Named returns a copy of the operation with the name that errors and spans have for another of its methods.
func (op Operation) Named(name string) *Operation {
	op.Name = name
	return &op
}

// Needing returns a copy of the operation whose requests also need these capabilities.
func (op *Operation) Needing(capabilities wire.Capabilities) *Operation {
	stricter := *op
	stricter.Needs = func(request Message) wire.Capabilities { return op.NeedsOf(request) | capabilities }
	return &stricter
}

// Feed is how the registrations of a domain are made and ended.
type Feed struct {
	Subscribe, Unsubscribe *Operation
	ByID                   bool // End needs the id
	Begin                  func(selector string) Message
	Reply                  func() (reply Reply, id *uint64)
	End                    func(selector string, id uint64) Message
}

// Message is a request.
type Message interface {
	AppendValue(dst []byte) ([]byte, error)
}

// Reply is the reply to a request.
type Reply interface {
	DecodeValue(value []byte) error
}

// Caller carries out operations.
type Caller interface {
	// Exchange sends a request and reads its last reply. route is its route or selector, empty when it has none. Where reply is nil a
	// success is not answered, and Exchange returns as soon as the request is sent.
	Exchange(ctx context.Context, op *Operation, route string, request Message, reply Reply) error
}

// Backoff is a growing delay with equal jitter: half of it is fixed, half is drawn.
type Backoff struct {
	First, Cap time.Duration
	Factor     float64
}

// Number is a number on the wire.
type Number interface {
	uint8 | uint16 | uint32 | uint64
}

// Units returns a time of a generated method in the unit of its field. It is never rounded (L-102).
func Units[T Number](name string, d time.Duration, unitMs int) (T, error) {
	unit := time.Duration(unitMs) * time.Millisecond
	if units := T(d / unit); d >= 0 && time.Duration(units)*unit == d {
		return units, nil
	}
	return 0, fmt.Errorf("%s must be a multiple of %v that fits its field, not %v", name, unit, d)
}

// Time returns the time of a field, or the longest that there is.
func Time[T Number](units T, unitMs int) time.Duration {
	unit := time.Duration(unitMs) * time.Millisecond
	return time.Duration(min(uint64(units), uint64(math.MaxInt64/unit))) * unit
}

// Convert returns a new list with each item converted.
func Convert[From, To any](items []From, convert func(From) To) []To {
	out := make([]To, len(items))
	for i, item := range items {
		out[i] = convert(item)
	}
	return out
}

// setRest sets the wait of a long poll in its unit, rounded up, and to no less than least.
//
//lint:ignore U1000 The generated operations use it.
func setRest[T Number](field *T, wait time.Duration, unitMs int, least T) {
	unit := time.Duration(unitMs) * time.Millisecond
	*field = max(T((wait+unit-1)/unit), least)
}
