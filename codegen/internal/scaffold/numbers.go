package scaffold

import (
	"errors"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
)

// How many message numbers and error codes a domain gets.
const (
	messagesPerDomain = 100
	codesPerDomain    = 1000
)

// numbers are those of a new domain.
type numbers struct {
	Number, Bit int
	firstCode   int
}

// Message returns the domain's message number with that offset.
func (n numbers) Message(offset int) int { return n.Number*messagesPerDomain + offset }

// Code returns the domain's error code with that offset.
func (n numbers) Code(offset int) int { return n.firstCode + offset }

// freeNumbers returns the lowest numbers of the users' ranges that nothing has.
func freeNumbers(spec *model.Spec) (n numbers, err error) {
	users := spec.UserRanges
	if users == nil {
		return n, errors.New("the index has no user_ranges to take its numbers from")
	}
	n.Number, err = firstFree("domain number", users.Domains, 1, func(number int) bool {
		return slices.ContainsFunc(spec.Domains, func(d *model.Domain) bool { return d.Number == number })
	})
	if err != nil {
		return n, err
	}
	n.Bit, err = firstFree("capability bit", users.Capabilities, 1, func(bit int) bool {
		return slices.ContainsFunc(spec.Wire.Capabilities, func(c *model.Capability) bool { return c.Bit == bit })
	})
	if err != nil {
		return n, err
	}
	n.firstCode, err = firstFree("block of error codes", users.Codes, codesPerDomain, func(first int) bool {
		return slices.ContainsFunc(spec.CodeRanges, func(r *model.CodeRange) bool {
			return int(r.From) < first+codesPerDomain && first <= int(r.To)
		})
	})
	return n, err
}

// firstFree returns the start of the first block of a range that is not taken.
func firstFree(what string, r *model.ReservedRange, size int, taken func(first int) bool) (int, error) {
	for first := r.From; first+size-1 <= r.To; first += size {
		if !taken(first) {
			return first, nil
		}
	}
	return 0, fmt.Errorf("no %s from %d to %d is free", what, r.From, r.To)
}
