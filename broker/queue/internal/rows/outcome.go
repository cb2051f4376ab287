package rows

import "github.com/fitzwire/fitz/broker/store"

// Outcome is a row of store.QueueOutcomes: the completion of a job that a step names, or that had
// steps. A job with neither its own row nor an outcome counts as cancelled.
type Outcome struct {
	Path       string
	ID         uint64
	Attempts   uint32
	FinishedMs int64 // Unix time
	Result     []byte
	File       store.File // in place of a large Result; from format 14 on
}

// largeResultBit marks a large result in a number of 32 bits, such as the attempts in the row of an outcome.
const largeResultBit = 1 << 32

// Content returns the result.
func (o *Outcome) Content() Value { return Value{o.Result, o.File} }

// OutcomeKey returns the key of a job's outcome.
func OutcomeKey(family uint32, path string, id uint64) []byte {
	return store.QueueOutcomes.At(family, path, id)
}

// Save adds the row to a batch. It copies the result.
func (o *Outcome) Save(batch *store.Batch, family uint32) {
	attempts := uint64(o.Attempts) + flag(o.File.Present())*largeResultBit
	row := store.AppendNumbers(make([]byte, 0, 8+len(o.Result)), attempts, uint64(o.FinishedMs))
	saveWithValue(batch, OutcomeKey(family, o.Path, o.ID), o.Content().Append(row), o.File)
}

// DecodeOutcome undoes Save. The result aliases the row.
func DecodeOutcome(k store.Key, value []byte) (o Outcome, ok bool) {
	var attempts, finished uint64
	rest, ok := store.ReadNumbers(value, &attempts, &finished)
	result, valid := DecodeValue(rest, attempts&largeResultBit != 0)
	id, _ := k.Number()
	return Outcome{k.Name, id, uint32(attempts), int64(finished), result.Inline, result.File},
		ok && valid && id > 0 && ValidPath(k.Name) && attempts < 2*largeResultBit
}
