//lint:file-ignore U1000 The generated methods use these, as far as the specification needs them.

package fitz

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// encoder converts the arguments of a generated method to their wire form, and keeps the first error.
type encoder struct {
	op    *sdk.Operation
	route string        // that errors name
	wait  time.Duration // for which the broker may park the request
	err   error
}

func (e *encoder) check(err error) {
	if err != nil && e.err == nil {
		e.err = in(e.op.Name, e.route, invalid(err))
	}
}

// within makes errors name the route of a struct, until the returned function is called.
func (e *encoder) within(route string) (leave func()) {
	outer := e.route
	e.route = route
	return func() { e.route = outer }
}

// ask sends the request of a generated method, unless an argument was invalid.
func (b baseService) ask(ctx context.Context, e *encoder, request sdk.Message, reply sdk.Reply) error {
	if e.err != nil {
		return e.err
	}
	return b.engine.poll(ctx, e.op, e.route, request, reply, e.wait)
}

// encodeRoute checks a route or selector that the connection core does not check.
func encodeRoute[Parsed any](e *encoder, parse func(string) (Parsed, error), text string) string {
	_, err := parse(text)
	e.check(err)
	return text
}

func encodeSwitch[Enum ~uint8 | ~uint16 | ~uint32 | ~uint64](on bool) Enum {
	if on {
		return 1
	}
	return 0
}

func encodeDuration[T sdk.Number](e *encoder, name string, d time.Duration, unitMs int) T {
	units, err := sdk.Units[T](name, d, unitMs)
	e.check(err)
	return units
}

// encodeSplit rounds a duration of at most mostSeconds up to milliseconds, and returns its whole seconds and the rest.
func encodeSplit[Seconds, Fraction sdk.Number](
	e *encoder, name string, d time.Duration, mostSeconds Seconds,
) (Seconds, Fraction) {
	seconds, fraction := ceilMs(d)/uint64(secondMs), ceilMs(d)%uint64(secondMs)
	if d < 0 || seconds+min(fraction, 1) > uint64(mostSeconds) {
		e.check(fmt.Errorf("%s must be from 0 to %d s, not %v", name, mostSeconds, d))
	}
	return Seconds(seconds), Fraction(fraction)
}

func encodeInstant(e *encoder, name string, t time.Time) uint64 {
	if t.UnixMilli() < 0 {
		e.check(fmt.Errorf("%s must not be before 1970, not %v", name, t))
	}
	return uint64(t.UnixMilli())
}

func decodeInstant(unixMs uint64) time.Time { return time.UnixMilli(int64(min(unixMs, math.MaxInt64))) }

func encodeWord[Word ~string, Enum any](e *encoder, name string, word Word, numbers map[Word]Enum) Enum {
	number, known := numbers[word]
	if !known {
		e.check(fmt.Errorf("%s must be one of %v, not %q", name, slices.Sorted(maps.Keys(numbers)), word))
	}
	return number
}

// decodeWord returns the word of a number. The codec has rejected unknown ones.
func decodeWord[Word ~string, Enum comparable](number Enum, numbers map[Word]Enum) Word {
	for word, n := range numbers {
		if n == number {
			return word
		}
	}
	return ""
}

// encodePairs lists the entries of a map by key, so that equal maps give equal requests.
func encodePairs[Pair any](entries map[string]string, pair func(key, value string) Pair) []Pair {
	return sdk.Convert(slices.Sorted(maps.Keys(entries)), func(key string) Pair { return pair(key, entries[key]) })
}

func decodePairs[Pair any](pairs []Pair, split func(Pair) (key, value string)) map[string]string {
	entries := make(map[string]string, len(pairs))
	for _, pair := range pairs {
		key, value := split(pair)
		entries[key] = value
	}
	return entries
}

func decodePresent[T any](value T) *T { return &value }

// listingPage is one reply of a paged method.
type listingPage[Item any, Cursor comparable] struct {
	items   []Item
	more    bool
	next    Cursor
	hasNext bool
}

// paged yields the items of a listing, and fetches each page when the loop reaches it. An error is yielded once, last.
func paged[Item any, Cursor comparable](
	e *encoder, fetch func(cursor Cursor, resumed bool) (listingPage[Item, Cursor], error),
) iter.Seq2[Item, error] {
	return sequence(func(yield func(Item) bool) error {
		var cursor Cursor
		for resumed := false; ; resumed = true {
			page, err := fetch(cursor, resumed)
			if err != nil {
				return err
			}
			for _, item := range page.items {
				if !yield(item) {
					return nil
				}
			}
			if !page.more {
				return nil
			}
			if !page.hasNext || any(page.next) == "" || resumed && page.next == cursor {
				return in(e.op.Name, e.route, violation("the page cursor does not advance", nil))
			}
			cursor = page.next
		}
	})
}
