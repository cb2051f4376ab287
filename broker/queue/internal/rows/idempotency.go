package rows

import (
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Receipt has the ids of a request's jobs. They are consecutive, except for those of the jobs that
// a unique key made duplicates.
type Receipt struct {
	FirstID    uint64
	Duplicates []wire.QueueDuplicate
}

// OnlyID returns the id of a request's only job, or that of the job which it duplicates.
func (r Receipt) OnlyID() uint64 {
	if len(r.Duplicates) > 0 && r.Duplicates[0].Entry == 0 {
		return r.Duplicates[0].MessageID
	}
	return r.FirstID
}

// Idempotency is a row of store.QueueKeys: the latest request that used an idempotency key.
type Idempotency struct {
	Receipt
	Sequence     uint64
	Used         time.Time
	LifetimeSecs uint32 // 0 for an ordinary key
}

// A stamp is the third number of the row. For an ordinary key it is the time of use in Unix
// milliseconds. For a key with a lifetime it has the bit longStamp, below that the lifetime, and in
// the lowest stampTimeBits that time in seconds.
const (
	longStamp     = 1 << 62
	stampTimeBits = 36
)

// Encode rounds the time up, so that a restart never shortens the lifetime.
func (x Idempotency) Encode() []byte {
	stamp := uint64(x.Used.Add(time.Millisecond - 1).UnixMilli())
	if x.LifetimeSecs > 0 {
		stamp = longStamp | uint64(x.LifetimeSecs)<<stampTimeBits | uint64(max(x.Used.Add(time.Second-1).Unix(), 0))
	}
	row := store.AppendNumbers(nil, x.Sequence, x.FirstID, stamp)
	for _, d := range x.Duplicates {
		row = store.AppendNumbers(row, uint64(d.Entry), d.MessageID)
	}
	return row
}

// DecodeIdempotency undoes Encode. It does not validate the path.
func DecodeIdempotency(k store.Key, value []byte) (x Idempotency, ok bool) {
	var stamp uint64
	rest, ok := store.ReadNumbers(value, &x.Sequence, &x.FirstID, &stamp)
	for ok && len(rest) > 0 {
		var entry, id uint64
		rest, ok = store.ReadNumbers(rest, &entry, &id)
		x.Duplicates = append(x.Duplicates, wire.QueueDuplicate{Entry: uint32(entry), MessageID: id})
		ok = ok && entry < bounds.QueueBatchMax && id > 0 && len(x.Duplicates) <= bounds.QueueBatchMax
	}
	x.Used = time.UnixMilli(int64(stamp))
	if stamp/longStamp == 1 {
		x.Used, x.LifetimeSecs = time.Unix(int64(stamp%(1<<stampTimeBits)), 0), uint32(stamp%longStamp>>stampTimeBits)
	}
	return x, ok && x.FirstID > 0 && k.Suffix != "" && len(k.Suffix) <= bounds.QueueKeyBytesMax
}
