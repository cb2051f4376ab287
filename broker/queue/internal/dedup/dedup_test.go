package dedup

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const path = "r/a/q"

func newKeys() (*Keys, *timer.Wheel) {
	limits := &bounds.Limits{QueueKeyMs: 1000, QueueKeysMax: 1, QueueLongKeysMax: 1, QueueIndexBytesMax: 1 << 20}
	wheel := &timer.Wheel{}
	return New(1, limits, wheel), wheel
}

func write(x *Keys, use Use, r rows.Receipt) store.Op {
	var batch store.Batch
	x.Write(&batch, path, use, r, 0, time.Unix(100, 0))
	return batch[0]
}

func TestSequencesAreResentNewOrAGap(t *testing.T) {
	x, _ := newKeys()
	write(x, Use{Name: "k"}, rows.Receipt{FirstID: 5})
	write(x, Use{Name: "k", Sequence: 1}, rows.Receipt{FirstID: 9})
	for sequence, want := range []struct {
		resent  bool
		firstID uint64
		code    wire.Code
	}{{true, 0, 0}, {true, 9, 0}, {false, 0, 0}, {false, 0, wire.CodeQueueSequenceGap}} {
		v := x.Check(path, Use{Name: "k", Sequence: uint64(sequence)}, 0)
		if v.Resent != want.resent || v.Receipt.FirstID != want.firstID || v.Code != want.code {
			t.Errorf("sequence %d: %+v", sequence, v)
		}
	}
	if v := x.Check(path, Use{Name: "k"}, clock.Instant(time.Second)); v.Resent || v.Code != 0 {
		t.Errorf("after its time: %+v", v)
	}
}

func TestEachKindHasItsOwnLimit(t *testing.T) {
	x, _ := newKeys()
	for _, lifetimeSecs := range []uint32{60, 0} {
		first, second := Use{fmt.Sprint(lifetimeSecs), 0, lifetimeSecs}, Use{"second", 0, lifetimeSecs}
		if v := x.Check(path, first, 0); v.Code != 0 {
			t.Errorf("%+v: %+v", first, v)
		}
		write(x, first, rows.Receipt{FirstID: 1})
		if v := x.Check(path, second, 0); v.Code != wire.CodeQueueFull {
			t.Errorf("%+v: %+v", second, v)
		}
	}
}

func TestOneQueueLeavesKeysForOthers(t *testing.T) {
	for _, lifetimeSecs := range []uint32{60, 0} {
		x, _ := newKeys()
		x.Limits.QueueKeysMax, x.Limits.QueueLongKeysMax = 160, 160
		use := func(n int) Use { return Use{fmt.Sprint(n), 0, lifetimeSecs} }
		taken := 0
		for ; x.Check(path, use(taken), 0).Code == 0; taken++ {
			write(x, use(taken), rows.Receipt{FirstID: 1})
		}
		if taken != 150 {
			t.Errorf("with the lifetime %d, a queue gets %d of 160 keys", lifetimeSecs, taken)
		}
		if v := x.Check("r/a/other", use(0), 0); v.Code != 0 {
			t.Errorf("another queue: %+v", v)
		}
		if v := x.Check(path, Use{"0", 1, lifetimeSecs}, 0); v.Code != 0 {
			t.Errorf("the next sequence of a known key: %+v", v)
		}
		x.Forget(path, "0")
		if v := x.Check(path, use(taken), 0); v.Code != 0 {
			t.Errorf("after an expiry: %+v", v)
		}
	}
}

func TestLoadedKeyKeepsItsChargeAndTheRestOfItsLifetime(t *testing.T) {
	x, _ := newKeys()
	use := Use{"k", 0, 60}
	charge := x.Check(path, use, 0).Charge(1)
	op := write(x, use, rows.Receipt{FirstID: 5, Duplicates: []wire.QueueDuplicate{{MessageID: 2}}})
	loaded, wheel := newKeys()
	row, _ := rows.DecodeIdempotency(store.Split(op.Key), op.Value)
	loaded.Load(store.Split(op.Key), row, 0, time.Unix(150, 0))
	if x.Bytes() != charge || loaded.Bytes() != charge {
		t.Errorf("%d and %d bytes, want %d", x.Bytes(), loaded.Bytes(), charge)
	}
	fired := slices.Collect(wheel.Expired(clock.Instant(time.Minute), 100))
	if len(fired) != 1 || fired[0].Due() != clock.Instant(10*time.Second) {
		t.Fatalf("fired %v", fired)
	}
	if batch := loaded.Expire(fired[0].(*Key)); !bytes.Equal(batch[0].Key, op.Key) || loaded.Bytes() != 0 {
		t.Errorf("deleted %x, and %d bytes are left", batch[0].Key, loaded.Bytes())
	}
}
