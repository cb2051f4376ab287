package rows

import (
	"math"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Ending is a row of store.QueueEndings: the end of a job on its way into a stream.
type Ending struct {
	Stream        string // its route, as the policy named it when the job ended
	ID            uint64
	State         wire.QueueJobState // completed, cancelled or dead
	Attempts      uint64
	FinishedMs    uint64 // Unix time
	Group, Unique string
	DeadOf, Error string
	Result        []byte
	ResultDropped bool
	ResultSize    uint64 // of a large result, which is dropped; from format 14 on, it is stored in place of that flag
}

func (e *Ending) strings() [5]*string {
	return [...]*string{&e.Stream, &e.Group, &e.Unique, &e.DeadOf, &e.Error}
}

// Encode returns the value of the row, which shares no memory with the ending.
func (e *Ending) Encode() []byte {
	value := store.AppendNumbers(nil, e.ID, uint64(e.State), e.Attempts, e.FinishedMs, max(flag(e.ResultDropped), e.ResultSize))
	for _, s := range e.strings() {
		value = append(store.AppendNumbers(value, uint64(len(*s))), *s...)
	}
	return append(value, e.Result...)
}

// DecodeEnding reads such a row. The result aliases the value.
func DecodeEnding(k store.Key, value []byte) (e Ending, ok bool) {
	var state, dropped, size uint64
	rest, ok := store.ReadNumbers(value, &e.ID, &state, &e.Attempts, &e.FinishedMs, &dropped)
	if !ok || state < uint64(wire.QueueJobStateDead) || state > uint64(wire.QueueJobStateCancelled) || dropped > bounds.QueueValueBytesMax {
		return e, false
	}
	if IsLarge(int(dropped)) {
		e.ResultSize = dropped
	} else if dropped > 1 {
		return e, false
	}
	for _, s := range e.strings() {
		if rest, ok = store.ReadNumbers(rest, &size); !ok || size > uint64(len(rest)) {
			return e, false
		}
		*s, rest = string(rest[:size]), rest[size:]
	}
	e.State, e.Result, e.ResultDropped = wire.QueueJobState(state), rest, dropped > 0
	number, numbered := k.Number()
	_, err := ParseEndings(e.Stream)
	return e, numbered && number <= math.MaxInt64 && err == nil && ValidPath(k.Name) &&
		len(rest) <= bounds.QueueResultBytesMax
}

// Gaps is a row of store.QueueEndingGaps: the endings of a queue that were not appended.
type Gaps struct {
	Count uint64
	AtMs  uint64 // Unix time of the latest
	Cause string // of the latest
}

// Save adds the row to a batch. A queue without gaps has none.
func (g Gaps) Save(batch *store.Batch, family uint32, path string) {
	key := store.QueueEndingGaps.Key(family, path, nil)
	if g.Count == 0 {
		batch.Delete(key)
		return
	}
	batch.Set(key, append(store.AppendNumbers(nil, g.Count, g.AtMs), g.Cause...))
}

// DecodeGaps reads such a row.
func DecodeGaps(k store.Key, value []byte) (g Gaps, ok bool) {
	rest, ok := store.ReadNumbers(value, &g.Count, &g.AtMs)
	g.Cause = string(rest)
	return g, ok && g.Count > 0 && ValidPath(k.Name) && k.Suffix == "" &&
		len(rest) <= bounds.QueueReasonBytesMax && utf8.Valid(rest)
}
