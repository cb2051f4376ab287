package fitz

import (
	"strconv"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// LeaseLostReason says why a lease was lost.
type LeaseLostReason string

// LeaseLost is how a lease ended that was not released.
type LeaseLost struct {
	Route, OwnerID string
	Reason         LeaseLostReason
	Err            error // cause, or nil
}

// Error describes the loss in one line.
func (e *LeaseLost) Error() string {
	return string(sdk.CodeLeaseLost) + " " + strconv.Quote(e.Route) + ": " + string(e.Reason)
}

// Unwrap returns the cause.
func (e *LeaseLost) Unwrap() error { return e.Err }

// Is reports whether target is ErrLeaseLost.
func (e *LeaseLost) Is(target error) bool { return target == sentinel(sdk.CodeLeaseLost) }

func (e *LeaseLost) meaning() *Error { return local(sdk.CodeLeaseLost, "", nil) }
