package domain

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/backup"
)

func TestStoredValuesOutlastARestartWithinTheirLimit(t *testing.T) {
	r := newRig(t)
	r.connect().put("x", "a").put("y", "b").put("z", "c").put("w", "d").put("x", "e").put("y", "").settled().
		expect("ok", "ok", "ok", "own: full", "ok", "ok")
	r.restart()
	r.expectUsage(map[string]int64{"words_max": 2})
	c := r.connect()
	c.get("x").get("y").get("z").get("w").expect("<e>", "<>", "<c>", "<>")
	c.family = 2
	c.get("x").expect("<>")
}

func TestNothingShowsAChangeBeforeItIsDurable(t *testing.T) {
	r := newRig(t)
	writer, waiter, stranger := r.subscriber(), r.connect().wait(time.Hour, "woken"), r.connect()
	stranger.family = 2
	resume := r.stall()
	writer.put("x", "a").get("x").do((*rigState).wake).put("x", "b").expect()
	waiter.expect()
	if r.Cancel(waiter, waiter.last) {
		t.Error("an answered request was cancelled")
	}
	stranger.get("x").expect("<>")
	resume()
	writer.expect("ok", "push a", "<a>", "ok", "ok", "push b")
	waiter.expect("woken")
	if writer.executing != 0 || waiter.executing != 0 {
		t.Errorf("%d and %d requests still execute", writer.executing, waiter.executing)
	}
}

func TestStalledStoreFailsRequestsAndPausesTimers(t *testing.T) {
	r := newRig(t)
	r.limits.DomainOutboxBytesMax = 1
	c, fired := r.subscriber(), false
	c.do(func(s *rigState) Result { return s.outcome(s.After(1, func() { fired = true })) }).expect("ok")
	resume := r.stall()
	c.put("x", "a").put("x", "b").expect("busy: storage behind: domain_outbox_bytes_max")
	r.advance(rigDeadline)
	c.expect("lost: " + TextStoreLate)
	early := fired
	resume()
	c.get("x").expect("push a", "<a>")
	if early || !fired {
		t.Errorf("the timer has fired during the stall: %t, and after it: %t", early, fired)
	}
}

func TestFailedWriteIsNeverAcknowledged(t *testing.T) {
	r := newRig(t)
	c := r.subscriber()
	c.put("x", "a").settled().expect("ok", "push a")
	resume := r.stall()
	c.put("x", "b").get("x").token()
	r.engine.ended.Store(true)
	resume()
	c.get("x").expect("busy: storage unavailable")
	r.advance(rigDeadline)
	c.expect("lost", "lost", "lost")
	r.restart()
	r.connect().get("x").expect("<a>")
}

func TestFailedCommandStoresAndAnnouncesNothing(t *testing.T) {
	for want, last := range map[string]string{
		"own: no": "",
		"busy: the value cannot be stored: no word": "a.b",
		"busy: the changes of one request exceed":   strings.Repeat("a", bounds.DomainBatchBytesMax),
	} {
		r := newRig(t)
		waiter := r.connect().wait(time.Hour, "woken")
		r.connect().put("x", "a").settled()
		c := r.subscriber().do(func(s *rigState) Result {
			s.words.Put(at("x"), "b")
			s.words.Delete(at("x"))
			s.words.Put(at("y"), "c")
			s.Notify(at("x"), push("changed"))
			s.wake()
			if last == "" {
				return Fail(codeOwn, "no")
			}
			s.words.Put(at("z"), last)
			return Reply(say("ok"))
		})
		c.get("x").get("y").settled().expect(want, "<a>", "<>")
		waiter.expect("busy")
		r.restart()
		r.connect().get("x").get("y").expect("<a>", "<>")
	}
}

func TestFullStoreRejectsOnlyGrowth(t *testing.T) {
	for want, fill := range map[string]func(*rig){
		"less than storage_reserve_bytes": func(r *rig) { r.engine.full.Store(true) },
		"the tenant has reached its storage_quota": func(r *rig) {
			r.quotas = store.Quotas{1: 1000}
			r.restart()
		},
	} {
		r := newRig(t)
		r.connect().put("x", strings.Repeat("a", 2000)).settled()
		fill(r)
		r.advance(time.Second)
		c := r.connect()
		c.put("y", "b").get("x").expect("busy: storage full: "+want, "<aaa")
		c.put("x", strings.Repeat("b", 2001)).expect("busy: storage full: " + want)
		c.put("x", strings.Repeat("b", 2000)).put("x", strings.Repeat("c", 1999)).settled().expect("ok", "ok")
		c.do(func(s *rigState) Result { return s.outcome(s.After(1, func() { s.words.Put(at("y"), "c") })) })
		r.advance(time.Second)
		c.get("y").put("x", "").token()
		c.settled().expect("ok", "<>", "ok", "ok")
		if !strings.Contains(r.log.String(), want) {
			t.Errorf("the timer's rejected change is not logged: %s", &r.log)
		}
		r.engine.full.Store(false)
		r.advance(time.Second)
		c.put("y", "b").settled().expect("ok")
	}
}

func TestUnloadedFamilyKeepsOnlyItsStoredValues(t *testing.T) {
	r := newRig(t)
	r.connect().do(func(s *rigState) Result {
		s.outcome(s.After(time.Second, func() { s.words.Put(at("x"), "by a timer") }))
		return s.outcome(s.After(time.Hour, func() { t.Error("the timer of an unloaded family has fired") }))
	})
	r.advance(time.Second)
	r.settle()
	r.env.Kits.Unload(1)
	r.expectUsage(nil)
	r.must(r.env.Kits.LoadFamily(1))
	r.advance(time.Hour)
	r.connect().get("x").expect("<by a timer>")
}

func TestTokensRiseThroughRestartsMovesAndRestores(t *testing.T) {
	r, last := newRig(t), uint64(0)
	rises := func(family uint32, when string) {
		t.Helper()
		c := r.connect()
		c.family = family
		c.do(func(s *rigState) Result {
			for range bounds.DomainTokenBlock + 1 {
				token, err := s.Token()
				if token <= last || err != nil {
					t.Errorf("%s: %d follows %d: %v", when, token, last, err)
					break
				}
				last = token
			}
			return Reply(say("ok"))
		}).settled()
	}
	var export bytes.Buffer
	importElsewhere := func() {
		r.must(r.open(store.Memory(1 << 30)))
		input, err := backup.NewReader(bytes.NewReader(export.Bytes()))
		r.must(err)
		_, err = r.env.Store.For(2).Import(t.Context(), input, 1)
		r.must(err)
		r.must(r.env.Kits.LoadFamily(2))
	}
	start := r.clock.Wall()
	rises(1, "at first")
	r.clock.SetWall(start.Add(-time.Hour))
	r.restart()
	rises(1, "after a restart with an earlier clock")
	r.must(r.env.Store.For(1).Export(t.Context(), &export))
	importElsewhere()
	rises(2, "after a move to an earlier clock")
	r.clock.SetWall(start.Add(time.Second))
	importElsewhere()
	rises(2, "after a restore")
}

func TestMalformedRowsStopTheStartUntilTheyAreSalvaged(t *testing.T) {
	for _, row := range [][3]string{{"7", "vr/a/y", "no stop"}, {"7", "t", ""}, {"7", "other", "\x01"}, {"07", "t", "\x01"}} {
		r := newRig(t)
		r.connect().put("x", "a").settled()
		var batch store.Batch
		batch.Set(store.DomainRows.Key(1, row[0], []byte(row[1])), []byte(row[2]))
		batch.Set(store.DomainRows.Key(1, "201", []byte("vr/a/x")), []byte("of another domain"))
		e := r.engine.Engine
		r.must(e.Apply([]store.Batch{batch}, true))
		if r.open(e) == nil {
			t.Errorf("%q was loaded", row)
		}
		var lost []string
		repair := store.NewRepair(e, r.clock.Wall(), func(line string) { lost = append(lost, line) })
		r.env.Kits.validators.Salvage(repair)
		r.must(repair.Finish())
		r.restart()
		const want = "domain 201: 1 rows, which this broker keeps and does not serve\ndomain 7: 1 rows"
		if summary, err := r.env.Kits.Check(); len(lost) != 1 || summary != want || err != nil {
			t.Errorf("%q: lost %q, and kept %q: %v", row, lost, summary, err)
		}
	}
}

// Each command stores its number on two routes, and replies with a token. The power fails before each
// file operation, and after each reply.
func TestPowerCutKeepsAcknowledgedCommandsWhole(t *testing.T) {
	type cut struct {
		files   *vfs.MemFS
		replies int
	}
	r, files, random := newRig(t), vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 2))
	r.limits.StorageMemtableBytes, r.limits.StorageCacheBytes = 1<<16, 1<<20
	onDisk := func(files vfs.FS, work func()) {
		e, err := disk.Open(disk.Options{Dir: "data", Limits: &r.limits, FS: files, Fail: func(err error) { panic(err) }})
		r.must(err)
		r.must(r.open(e))
		work()
		r.must(r.open(store.Memory(1 << 20)))
		r.must(e.Close())
	}
	var (
		mu      sync.Mutex
		cuts    []cut
		replies int
	)
	c, tokens := r.connect(), []uint64{0}
	cutPower := func() {
		mu.Lock()
		defer mu.Unlock()
		replies += len(c.take())
		if replies > 0 {
			cuts = append(cuts, cut{files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * random.IntN(3), RNG: random}), replies})
		}
	}
	onDisk(errorfs.Wrap(files, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			cutPower()
		}
		return nil
	})), func() {
		for n := 1; n <= 6; n++ {
			c.do(func(s *rigState) Result {
				s.words.Put(at("x"), fmt.Sprint(n))
				token, err := s.Token()
				tokens = append(tokens, token)
				s.words.Put(at("y"), fmt.Sprint(n))
				return s.outcome(nil, err)
			}).settled()
			cutPower()
		}
	})
	if len(cuts) <= replies || replies != 6 {
		t.Fatalf("%d cuts and %d replies", len(cuts), replies)
	}
	for i, cut := range cuts {
		onDisk(cut.files, func() {
			got, token := r.connect().get("x").get("y").take(), r.connect().token()
			if got[0] != got[1] || strings.Trim(got[0], "<>") < fmt.Sprint(cut.replies) || token <= tokens[cut.replies] {
				t.Errorf("cut %d after %d replies: %q, and token %d follows %d", i, cut.replies, got, token, tokens[cut.replies])
			}
		})
	}
}

func TestFullTableCanBeSweptAfterARestart(t *testing.T) {
	r := newRig(t)
	r.connect().put("z", "c").put("x", "a").put("y", "b").settled()
	r.restart()
	r.connect().put("new", "d").do(func(s *rigState) Result {
		seen := ""
		for each, word := range s.words.All(&route.KV) {
			seen += each.Text() + "=" + word + " "
			s.words.Delete(each)
			s.words.Delete(at("y"))
		}
		return Reply(say(seen))
	}).put("new", "d").settled().expect("own: full", "kv://r/a/x=a kv://r/a/z=c ", "ok")
}
