package rows

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The bytes are those of released formats: a change here is a change of the data format.
func TestJobRowsKeepTheirBytes(t *testing.T) {
	grouped := Details{Priority: -3, DelayMs: 1500}
	grouped.SetExtras(Extras{Group: "g", Unique: "u", HasKeep: true})
	for _, c := range []struct {
		name    string
		job     Job
		numbers []uint64
		names   string
	}{
		{"plain", Job{Details: &Details{}, Size: 4}, []uint64{9, 4, 0, 0, 0}, ""},
		{"delayed", Job{Details: &Details{DelayMs: 2000}, State: Delayed}, []uint64{9, 0, 0, 1, 2}, ""},
		{
			"kept", Job{Details: &Details{Attempts: 2, HoldMs: 30, Losses: 1, Cause: SessionEnded}, State: Reserved, Token: 77},
			[]uint64{9, 0, 2, 3, 0, 0, 0, 0, 0, 1, 1, 0, 0, 30, 77}, "",
		},
		{
			"files", Job{Details: &Details{LargeBody: 70_000, Attached: true}},
			[]uint64{9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 70_000, 1}, "",
		},
		{
			"job control", Job{Details: &grouped},
			[]uint64{9, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 500, 0, 97, 1, 0, 0, 1, 1}, "gu",
		},
		{
			"stub", Job{Details: &Details{HoldMs: 30}, State: Reserved, Token: 77, Stub: true},
			[]uint64{9, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 30, 77, 0, 0, 0, 0, 100, 0, 0, 1, 0, 0}, "",
		},
	} {
		c.job.Family, c.job.Path, c.job.ID, c.job.DueMs = 1, "r/a/q", 5, 9
		var batch store.Batch
		c.job.Save(&batch)
		key, row := store.Split(batch[0].Key), batch[0].Value
		if want := append(store.AppendNumbers(nil, c.numbers...), c.names...); !bytes.Equal(row, want) {
			t.Errorf("%s: the row is %x, want %x", c.name, row, want)
		}
		if got, ok := DecodeJob(key, row); !ok || !reflect.DeepEqual(got, c.job) {
			t.Errorf("%s: decoded %+v, want %+v", c.name, got, c.job)
		}
		if _, ok := DecodeJob(key, row[:len(row)-1]); ok {
			t.Errorf("%s: a row that is cut short is accepted", c.name)
		}
	}
}

func TestAttemptsOfFormat1GetACause(t *testing.T) {
	j, ok := DecodeJob(store.Split(store.QueueMessages.At(1, "r/a/q", 5)), store.AppendNumbers(nil, 9, 0, 2, 0, 0))
	if !ok || j.Attempts != 2 || j.Cause != NotCompleted {
		t.Errorf("decoded %+v", j.Details)
	}
}

func TestExpiryNamesEveryRowOfItsRecord(t *testing.T) {
	r := &Record{ExpiryMs: 99, ReasonBytes: 3, QueueJobRecord: wire.QueueJobRecord{
		ID: 5, State: wire.QueueJobStateCancelled, Priority: -1, Group: "g", Result: []byte("done"),
		SentAt: 1, HasSentAt: true, FinishedAt: 2, HasFinishedAt: true,
	}}
	var saved, erased store.Batch
	r.Save(&saved, 1, "r/a/q")
	if got, ok := DecodeRecord(store.Split(saved[0].Key), saved[0].Value); !ok || !reflect.DeepEqual(got, r) {
		t.Errorf("decoded %+v, want %+v", got, r)
	}
	e, _ := DecodeExpiry(store.Split(saved[1].Key), saved[1].Value)
	e.Erase(&erased)
	for _, key := range [][]byte{saved[0].Key, saved[1].Key, ReasonKey(1, 5)} {
		if !slices.ContainsFunc(erased, func(op store.Op) bool { return bytes.Equal(op.Key, key) }) {
			t.Errorf("%x stays", key)
		}
	}
}

func TestOnlyAValidPolicyDecodes(t *testing.T) {
	for policy, valid := range map[fieldset.PolicySettings]bool{
		{Paused: true, Rate: 5, Burst: 2, KeepDead: 1000}: true,
		{Burst: 2}:                           false,
		{FirstBackoff: 9, LongestBackoff: 8}: false,
		{KeepFinished: math.MaxUint64}:       false,
	} {
		p := Policy{PolicySettings: policy}
		var batch store.Batch
		p.Save(&batch, 1, "r/a/q")
		if got, ok := DecodePolicy(store.Split(batch[0].Key), batch[0].Value); ok != valid || got != p {
			t.Errorf("%+v: decoded %+v, valid %t", p, got, ok)
		}
	}
}

func TestTimeOfAnIdempotencyKeyIsRoundedUp(t *testing.T) {
	for lifetimeSecs, want := range map[uint32]time.Time{0: time.UnixMilli(100_001), 60: time.Unix(101, 0)} {
		x := Idempotency{Sequence: 2, Used: time.Unix(100, 1), LifetimeSecs: lifetimeSecs}
		x.Receipt = Receipt{FirstID: 7, Duplicates: []wire.QueueDuplicate{{Entry: 1, MessageID: 3}}}
		got, ok := DecodeIdempotency(store.Key{Suffix: "k"}, x.Encode())
		x.Used = want
		if !ok || !reflect.DeepEqual(got, x) {
			t.Errorf("decoded %+v, want %+v", got, x)
		}
	}
}
