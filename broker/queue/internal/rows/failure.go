package rows

import (
	"math"
	"slices"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// FailureCount numbers the stored failures of a job from 1. The first keeps its row, and the later ones take turns
// in the other rows. So that it fits one byte, it continues with 2 after a whole number of turns.
type FailureCount uint8

const (
	latestFailures = bounds.QueueFailuresMax - 1
	failureCycle   = (math.MaxUint8 - 1) / latestFailures * latestFailures
)

// Next returns the number of the next failure.
func (c FailureCount) Next() FailureCount {
	if c > failureCycle {
		return 2
	}
	return c + 1
}

// slot returns the last byte of the key of the failure with this number.
func (c FailureCount) slot() byte {
	if c <= 1 {
		return 0
	}
	return byte(1 + (c-2)%latestFailures)
}

// Key returns the key of a job's failure with this number.
func (c FailureCount) Key(family uint32, path string, id uint64) []byte {
	return append(FailuresKey(family, path, id), c.slot())
}

// FailuresKey returns the key that directly precedes those of a job's failures.
func FailuresKey(family uint32, path string, id uint64) []byte {
	return store.QueueFailures.At(family, path, id)
}

// EraseFailures adds the deletion of all failures of a job with so many to a batch. A count that has started again looks
// like a small one, so a second failure stands for all.
func EraseFailures(batch *store.Batch, family uint32, path string, id uint64, count FailureCount) {
	if count > 1 {
		count = bounds.QueueFailuresMax
	}
	for n := FailureCount(1); n <= count; n++ {
		batch.Delete(n.Key(family, path, id))
	}
}

// Covers reports whether EraseFailures with this count deletes the failure with a number.
func (c FailureCount) Covers(number FailureCount) bool { return c > 1 || c == number }

// Failure is a row of store.QueueFailures.
type Failure struct {
	wire.QueueJobFailure
	Path   string
	JobID  uint64
	Number FailureCount
}

func (f *Failure) texts() [5]*string {
	return [...]*string{&f.Service, &f.Address, &f.Reason, &f.Causes, &f.Trace}
}

var failureTextLimits = [...]uint64{
	bounds.ServiceNameMax, bounds.ServiceNameMax, bounds.QueueReasonBytesMax, bounds.QueueReasonBytesMax, bounds.QueueTraceBytesMax,
}

// Encode returns the row's value: three numbers, and then each text behind its length.
func (f *Failure) Encode() []byte {
	row := store.AppendNumbers(nil, uint64(f.Number), f.FailedAt, uint64(f.Attempt))
	for _, text := range f.texts() {
		row = append(store.AppendNumbers(row, uint64(len(*text))), *text...)
	}
	return row
}

// failedJob returns the ID in the key of a failure.
func failedJob(k store.Key) (id uint64, ok bool) {
	if !ValidPath(k.Name) || len(k.Suffix) != 9 {
		return 0, false
	}
	return store.Key{Suffix: k.Suffix[:8]}.Number()
}

// DecodeFailure undoes Encode.
func DecodeFailure(k store.Key, value []byte) (f Failure, ok bool) {
	var number, attempt uint64
	id, validKey := failedJob(k)
	rest, ok := store.ReadNumbers(value, &number, &f.FailedAt, &attempt)
	f.Path, f.JobID, f.Number, f.Attempt = k.Name, id, FailureCount(number), uint32(attempt)
	if !ok || !validKey || number == 0 || number > failureCycle+1 || attempt > math.MaxUint32 || k.Suffix[8] != f.Number.slot() {
		return Failure{}, false
	}
	for i, text := range f.texts() {
		var size uint64
		rest, ok = store.ReadNumbers(rest, &size)
		if !ok || size > min(failureTextLimits[i], uint64(len(rest))) || !utf8.Valid(rest[:size]) {
			return Failure{}, false
		}
		*text, rest = string(rest[:size]), rest[size:]
	}
	return f, len(rest) == 0
}

// SortFailures orders the failures of one job, the oldest first.
func SortFailures(failures []Failure) {
	slices.SortFunc(failures, func(a, b Failure) int {
		distance := int(a.Number) - int(b.Number)
		if a.Number > 1 && b.Number > 1 && max(distance, -distance) > failureCycle/2 { // the count has started again
			return -distance
		}
		return distance
	})
}
