package stream_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// limitOption gives a limit to a SET_RETENTION.
type limitOption func(*wire.StreamSetRetentionRequest)

func age(seconds uint64) limitOption {
	return func(r *wire.StreamSetRetentionRequest) { r.MaxAge, r.HasMaxAge = seconds, true }
}

func size(n uint64) limitOption {
	return func(r *wire.StreamSetRetentionRequest) { r.MaxBytes, r.HasMaxBytes = n, true }
}

func limitsOf(path string, options ...limitOption) *wire.StreamSetRetentionRequest {
	r := &wire.StreamSetRetentionRequest{Route: scheme + path}
	for _, option := range options {
		option(r)
	}
	return r
}

func (c client) tryLimit(path string, options ...limitOption) wire.Code {
	c.t.Helper()
	return c.Call(wire.TypeStreamSetRetention, limitsOf(path, options...), nil)
}

// limit changes a setting, and returns the limits that apply as "age/bytes".
func (c client) limit(path string, options ...limitOption) string {
	c.t.Helper()
	var reply wire.StreamSetRetentionReply
	c.must(c.Call(wire.TypeStreamSetRetention, limitsOf(path, options...), &reply))
	return fmt.Sprint(reply.MaxAge, "/", reply.MaxBytes)
}

// settings returns what an operator sees of the settings.
func (w *world) settings() string {
	var texts []string
	equal(w.t, "listing", w.Stream().Settings(context.Background(), 1, w.selector("**"), func(s adminapi.RetentionSetting) bool {
		texts = append(texts, fmt.Sprint(strings.TrimPrefix(s.Route, scheme), "=", s.MaxAgeSeconds, "/", s.MaxBytes))
		return true
	}), nil)
	return strings.Join(texts, " ")
}

func (c client) deleteStream(path string) wire.Code {
	c.t.Helper()
	return c.Call(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: scheme + path}, nil)
}

// S-82
func TestOwnRetentionTakesEffectAtOnce(t *testing.T) {
	w := newWorld(t, nil)
	for _, body := range []string{"a", "b", "c", "d"} {
		w.write(log, body)
		w.write("r/a/other", body)
		w.Advance(10 * time.Second)
	}
	equal(t, "by age", w.limit(log, age(35)), "35/0")
	equal(t, "fetched", w.fetch(after(log, 0)).String(), "b c d @4/4 -1")
	equal(t, "metadata", w.info(log).Metadata.TTLSeconds, 35)
	w.Advance(6 * time.Second)
	equal(t, "removed without another write", w.first(log), 2)

	equal(t, "no age", w.limit(log, age(0)), "0/0")
	w.Advance(time.Hour)
	equal(t, "kept", w.fetch(after(log, 2)).String(), "c d @4/4")

	equal(t, "by size", w.limit(log, size(1)), "0/1")
	w.Advance(time.Second)
	equal(t, "listed", fmt.Sprint(w.list(1)[log].First, w.list(1)[log].MaxBytes), "3 1")
	equal(t, "the other stream", w.fetch(after("r/a/other", 0)).String(), "a b c d @4/4")
	w.Check()
}

// S-82
func TestOperatorsRulesLimitOwnRetention(t *testing.T) {
	w := newWorld(t, nil, "r/**=age=100s", "r/a/*=bytes=1000")
	equal(t, "nothing given", w.limit(log), "100/1000")
	equal(t, "older", w.tryLimit(log, age(101), size(5)), wire.CodeStreamInvalidSetting)
	equal(t, "larger", w.tryLimit(log, age(5), size(1001)), wire.CodeStreamInvalidSetting)
	equal(t, "after rejections", w.settings(), "")
	equal(t, "equal", w.limit(log, age(100), size(1000)), "100/1000")
	equal(t, "one limit", w.limit(log, age(50)), "50/1000")
	equal(t, "the other", w.limit(log, size(500)), "50/500")
	w.write(log, "a")

	w.Retain(rulesOf(t, "**=age=20s"))
	w.restart(25 * time.Second)
	equal(t, "tightened", w.limit(log, size(400)), "20/400")
	equal(t, "fetched", w.fetch(after(log, 0)).String(), "@1/1 -1")
	equal(t, "listed", w.list(1)[log].MaxAgeSeconds, 20)

	w.Retain(nil)
	w.restart(0)
	equal(t, "its own again", w.limit(log), "50/400")
	equal(t, "zero", w.limit(log, age(0), size(0)), "0/0")
	w.crash()
	equal(t, "after zero", w.settings(), "")
}

// S-82
func TestOwnRetentionOutlastsRecordsCrashesAndBackups(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamsPerFamilyMax = 1 })
	w.limit(log, age(10))
	w.write(log, "a")
	w.crash()
	w.Advance(11 * time.Second)
	equal(t, "removed without a request", w.first(log), 1)
	w.write("r/a/other", "takes the slot")
	w.must(w.deleteStream("r/a/other"))

	var backup bytes.Buffer
	equal(t, "backup", w.Store.Backup(t.Context(), &backup), nil)
	w.limit(log, age(99))
	w.Restore(backup.Bytes())
	w.client = w.connect()
	equal(t, "restored", w.settings(), log+"=10/0")
	w.write(log, "b")
	w.Advance(11 * time.Second)
	equal(t, "removed after the restore", w.first(log), 2)
	w.Check()
}

// S-82
func TestDeleteRemovesOwnRetention(t *testing.T) {
	w := newWorld(t, nil)
	w.write(log, "a")
	for _, path := range []string{log, "r/a/open", "r/a/unknown"} {
		w.limit(path, age(10))
	}
	w.begin("r/a/open")
	equal(t, "with an append session", w.deleteStream("r/a/open"), wire.CodeStreamSessionAlreadyActive)
	w.must(w.deleteStream(log))
	w.must(w.deleteStream("r/a/unknown"))
	equal(t, "settings", w.settings(), "r/a/open=10/0")
	w.crash()
	equal(t, "after a crash", w.settings(), "r/a/open=10/0")
}

// S-82, ST-04: no reply shows a setting that a crash could undo.
func TestOwnRetentionIsDurableBeforeItIsShown(t *testing.T) {
	w := newWorld(t, nil)
	w.write(log, "a")
	w.limit("r/a/unknown", age(1))
	w.Advance(time.Minute)
	w.Stall()
	forget := &wire.StreamDeleteRequest{Route: scheme + "r/a/unknown"}
	requests := []*storetest.Request{
		w.Send(wire.TypeStreamSetRetention, limitsOf(log, age(1))), w.Send(wire.TypeStreamSetRetention, limitsOf(log, age(1))),
		w.sendFetch(after(log, 0)), w.Send(wire.TypeStreamDelete, forget), w.Send(wire.TypeStreamDelete, forget),
	}
	w.Settle()
	for i, r := range requests {
		equal(t, fmt.Sprint("request ", i, " is answered"), r.Answered(), false)
	}
	w.Resume()
	for _, r := range requests {
		w.must(r.Result(nil))
	}
}

// S-82
func TestOwnRetentionIsLimitedAndAWayOutOfAFullDisk(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.StreamRetentionFamilyBytesMax = 2 * int64(len(scheme+log)+128) })
	w.write(log, "a", "b")
	w.Fill(true)
	w.Advance(time.Second)
	equal(t, "append", w.store(log, headed("", "c")), wire.CodeStreamBusy)
	w.limit(log, size(1))
	w.Advance(time.Second)
	equal(t, "first", w.first(log), 1)
	w.Fill(false)

	w.limit("r/a/y", age(1))
	w.restart(0)
	equal(t, "a third", w.tryLimit("r/a/z", age(1)), wire.CodeStreamBusy)
	equal(t, "a change", w.limit("r/a/y", age(2)), "2/0")
	other := w.connect()
	other.FamilyNumber = 2
	equal(t, "another family", other.limit(log, age(3)), "3/0")
	w.limit("r/a/y", age(0))
	w.limit("r/a/z", age(1))
	equal(t, "settings", w.settings(), "r/a/x=0/1 r/a/z=1/0")
}

// CL-23
func TestOwnRetentionWaitsWhileRetentionIsPaused(t *testing.T) {
	w := newWorld(t, nil)
	paused := true
	w.Stream().RetentionPaused = func() bool { return paused }
	w.write(log, "a", "b")
	w.limit(log, size(1))
	w.Advance(5 * time.Second)
	equal(t, "paused", w.first(log), 0)
	paused = false
	w.Advance(5 * time.Second)
	equal(t, "resumed", w.first(log), 1)
}

// ST-16
func TestSalvageDiscardsAMalformedSetting(t *testing.T) {
	w := newWorld(t, nil)
	w.limit(log, age(5))
	var damage store.Batch
	for path, value := range map[string][]byte{"r/a/cut": {5}, "r/a/empty": {0, 0}, "r/a/long": {5, 5, 5}, "r/*/x": {5, 5}} {
		damage.Set(store.StreamRetention.Key(1, path, nil), value)
	}
	equal(t, "losses", len(w.Repair(damage)), len(damage))
	equal(t, "settings", w.settings(), log+"=5/0")
}
