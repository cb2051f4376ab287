package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
)

// withPebbleLog are the formats of a node that has not switched to the overlay yet.
func withPebbleLog() store.History { return store.Formats()[:store.FirstFormatWithOverlay-1] }

// eachLog runs a test with the overlay's log and with Pebble's.
func eachLog(t *testing.T, test func(t *testing.T, formats store.History)) {
	t.Run("overlay", func(t *testing.T) { test(t, store.Formats()) })
	t.Run("pebble", func(t *testing.T) { test(t, withPebbleLog()) })
}

// fixedSpace always reports the same free space.
type fixedSpace struct {
	vfs.FS
	free uint64
}

func (d fixedSpace) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: d.free, TotalBytes: 1 << 40}, nil
}

// faultSequence is a directory whose processes end in one fault after another. Write n sets a counter to n, and
// overwrites one of a few keys, so that tables overlap and compactions delete them.
type faultSequence struct {
	testing.TB
	*rand.Rand
	formats store.History
	machine *storetest.Machine
	written uint64 // the last write that the directory may have
	owed    uint64 // the last write that was acknowledged or read
	faults  []storetest.Fault

	compacting bool // the last process has ended while it recorded a compaction
}

const sequenceKeys = 8

func sequenceWrite(n uint64) store.Batch {
	return store.Batch{{Key: keyOf(0), Value: store.AppendNumbers(nil, n)}, {Key: keyOf(1 + n%sequenceKeys), Value: noise(n, 9000)}}
}

func (s *faultSequence) process(faults ...storetest.Fault) *storetest.Process {
	s.faults = append(s.faults, faults[s.IntN(len(faults))])
	return storetest.NewProcess(s.machine, s.faults[len(s.faults)-1], s.Uint64())
}

// start opens the directory, and checks that it has a prefix of the writes with all that are owed.
func (s *faultSequence) start(p *storetest.Process, full bool) store.Engine {
	o := p.Options()
	if o.Formats = s.formats; full {
		o.FS = fixedSpace{o.FS, 0}
	}
	e, err := disk.Open(o)
	if err != nil {
		s.Fatalf("after %q: %v", s.faults, err)
	}
	var last uint64
	counter, _, err := e.Get(keyOf(0))
	store.ReadNumbers(counter, &last)
	if err != nil || last < s.owed || last > s.written {
		s.Errorf("after %q the last write is %d, want %d to %d: %v", s.faults, last, s.owed, s.written, err)
	}
	for n := last; n > 0 && n+sequenceKeys > last; n-- {
		want := sequenceWrite(n)[1]
		if got, _, err := e.Get(want.Key); !bytes.Equal(got, want.Value) {
			s.Errorf("after %q write %d of %d is missing: %v", s.faults, n, last, err)
		}
	}
	if !p.Ended() {
		s.owed, s.written = last, last
	}
	return e
}

func (s *faultSequence) stop(p *storetest.Process, e store.Engine) {
	if s.IntN(4) > 0 { // otherwise the fault may still happen during a clean stop, or after it
		p.End()
	}
	if err := e.Close(); err != nil || s.Failed() {
		s.Fatal("the sequence ends: ", err)
	}
	s.machine = p.End()
}

// serve runs a process until the first fault, which leaves something readable that is not durable.
func (s *faultSequence) serve() {
	p := s.process(storetest.Kill, storetest.FailedSync)
	e := s.start(p, false)
	switch s.IntN(6) {
	case 0:
		p.EndAtOperation(1 + s.IntN(80))
	case 1:
		p.EndAtSync(1+s.IntN(3), "MANIFEST")
	case 2, 3:
		p.EndAtSync(1+s.IntN(10), ".log")
	default:
		p.EndAtCompaction()
		s.compacting = true
	}
	for !p.Ended() {
		s.written++
		sync := s.IntN(4) > 0
		if err := e.Apply([]store.Batch{sequenceWrite(s.written)}, sync); err != nil {
			s.Error(err)
		}
		if sync && !p.Ended() {
			s.owed = s.written
		}
	}
	s.stop(p, e)
}

// recover runs a process that meets a fault during its start, or just after it has been read.
func (s *faultSequence) recover(faults ...storetest.Fault) {
	p := s.process(faults...)
	if s.compacting && s.formats.Latest() >= store.FirstFormatWithOverlay && s.IntN(3) > 0 {
		p.EndAfterTableRemoval()
	} else {
		p.EndAtOperation(1 + s.IntN(90))
	}
	s.compacting = false
	s.stop(p, s.start(p, s.IntN(4) == 0))
}

// ST-17: a process is killed or its fsync fails, and the power fails during a later start, also one on a full disk.
// The directory opens with every write that was acknowledged or read.
//
//fitz:tier bulky
func TestPowerCutDuringRecoveryFromAnotherFault(t *testing.T) {
	eachSeed(t, func(tb testing.TB, seed uint64) {
		s := &faultSequence{TB: tb, Rand: rand.New(rand.NewPCG(seed, 0)), formats: store.Formats(), machine: storetest.NewMachine()}
		if seed%4 == 3 {
			s.formats = withPebbleLog()
		}
		s.recover(storetest.Kill, storetest.FailedSync) // while the directory is created
		for range 3 {
			s.serve()
			if s.IntN(3) == 0 {
				s.recover(storetest.Kill, storetest.FailedSync)
			}
			s.recover(storetest.PowerCut, storetest.PowerCutKeepingNames, storetest.PowerCutKeepingNames, storetest.PowerCutKeepingNothing)
		}
		p := s.process(storetest.Kill)
		s.stop(p, s.start(p, false))
	})
}

// ST-17: a start is killed at each of its operations, so that the next finds names that are not durable. That one must
// neither rest a write on them, nor leave the mark of an earlier clean stop to come back.
func TestStartSyncsTheNamesThatAKilledStartHasLeft(t *testing.T) {
	stopped := storetest.NewMachine()
	e := must(disk.Open(storetest.NewProcess(stopped, storetest.Kill, 0).Options()))
	if err := errors.Join(e.(store.CleanStops).MarkCleanStop(), e.Close(), must(stopped.OpenDir("data")).Sync()); err != nil {
		t.Fatal(err)
	}
	for _, before := range []*storetest.Machine{storetest.NewMachine(), stopped} {
		for n, interrupted := 1, true; interrupted; n++ {
			p := storetest.NewProcess(before.AfterKill(), storetest.Kill, 0)
			p.EndAtOperation(n)
			e := must(disk.Open(p.Options()))
			interrupted = p.Ended()
			p = storetest.NewProcess(p.End(), storetest.PowerCutKeepingNothing, 0)
			must(readAll(e))

			e = must(disk.Open(p.Options()))
			write(t, e, 1, []byte("value"))
			p = storetest.NewProcess(p.End(), storetest.Kill, 0)
			must(readAll(e))

			e = must(disk.Open(p.Options()))
			if clean, found := e.(store.CleanStops).FollowsCleanStop(), must(readAll(e)); clean || len(found) != 1 {
				t.Fatalf("killed at operation %d: %d pairs, follows a clean stop: %t", n, len(found), clean)
			}
		}
	}
}

// ST-17: a start does not offer a packed file whose fsync has failed, because a row could then name it.
func TestPackWhoseSyncFailedIsReadFromTheDisk(t *testing.T) {
	const pack = "data/attachments/pack-0000000001.open"
	m := storetest.NewMachine()
	e := must(disk.Open(storetest.NewProcess(m, storetest.Kill, 0).Options()))
	defer e.Close()
	f := must(e.Directory().Packs().Create(1))
	defer f.Close()
	must(f.WriteAt(noise(0, 40_000), 0))
	for seed := range uint64(4) {
		next := m.AfterFailedSync(pack, rand.New(rand.NewPCG(seed, 0)))
		must(readAll(must(disk.Open(storetest.NewProcess(next, storetest.Kill, 0).Options()))))
		if contents(next)[pack] != contents(next.AfterPowerCut(storetest.PowerCutKeepingNothing, rand.New(rand.NewPCG(seed, 1))))[pack] {
			t.Fatalf("seed %d: the start reads bytes that a power cut takes", seed)
		}
	}
}

// ST-18: the count of synced writes reaches the disk without a further write or a stop, and shows a log that is cut.
func TestLogThatLostItsEndInAPowerCutIsRejected(t *testing.T) {
	eachLog(t, func(t *testing.T, formats store.History) {
		live := vfs.NewCrashableMem()
		o := withFormats(live, formats)
		o.MaintainEvery = time.Millisecond
		e := must(disk.Open(o))
		defer e.Close()
		for n := range uint64(10) {
			write(t, e, n, noise(n, 100))
		}
		await(t, "the fsync of VERSION", func() bool {
			return contents(clone(live, 0))["data/VERSION"] == contents(live)["data/VERSION"]
		})
		files := clone(live, 0)
		log := rewriteLog(files, func(content string) string { return content[:strings.Index(content, string(noise(9, 100)))] })
		_, err := disk.Open(withFormats(files, formats))
		expectRefused(t, err, log, "1 of 10 writes are missing")
	})
}

// ST-18: a start counts the writes that it has recovered, although no earlier process could.
func TestRecoveredWritesAreCounted(t *testing.T) {
	live := vfs.NewCrashableMem()
	o := directory(live)
	o.MaintainEvery = time.Hour
	first := must(disk.Open(o))
	defer first.Close()
	write(t, first, 1, []byte("value"))
	files := clone(live, 0)
	defer must(disk.Open(directory(files))).Close()
	if count := contents(clone(files, 0))["data/VERSION"]; count != contents(live)["data/VERSION"] {
		t.Errorf("the disk has %q", count)
	}
}

// ST-18: a write waits for one fsync.
func TestWriteDoesNotWaitForTheSyncOfVersion(t *testing.T) {
	hung, resume := make(chan struct{}, 1), make(chan struct{})
	var serving atomic.Bool
	o := directory(storetest.Watch(vfs.NewMem(), func(op errorfs.Op) error {
		if serving.Load() && op.Kind == errorfs.OpFileSyncData && op.Path == "data/VERSION" {
			serving.Store(false)
			hung <- struct{}{}
			<-resume
		}
		return nil
	}))
	o.MaintainEvery = time.Millisecond
	e := must(disk.Open(o))
	defer e.Close()
	defer close(resume)
	serving.Store(true)
	write(t, e, 1, []byte("value"))
	<-hung
	write(t, e, 2, []byte("value"))
}

// rewriteLog changes the newest log, and returns its path.
func rewriteLog(files vfs.FS, change func(content string) string) string {
	all := contents(files)
	names := logs(all)
	replace(files, names[len(names)-1], change(all[names[len(names)-1]]))
	return names[len(names)-1]
}

func inTable(files vfs.FS, part string) bool {
	for name, content := range contents(files) {
		if strings.HasSuffix(name, ".sst") && strings.Contains(content, part) {
			return true
		}
	}
	return false
}

// startWarnings returns the warnings of a start and a stop, and the number of pairs.
func startWarnings(o disk.Options) (warnings string, count int) {
	var log bytes.Buffer
	o.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	o.FS = fixedSpace{o.FS, 1 << 40}
	count = len(must(readAll(must(disk.Open(o)))))
	return log.String(), count
}

// ST-18: a start warns of a torn record, and not of the zeros or stale records that follow an intact log.
func TestStartWarnsOfATornRecordOnly(t *testing.T) {
	eachLog(t, func(t *testing.T, formats store.History) {
		live := vfs.NewCrashableMem()
		o := withFormats(live, formats)
		o.MaintainEvery = time.Hour // so that VERSION knows of no write
		e := must(disk.Open(o))
		defer e.Close()
		torn := 0
		for n := range uint64(25) { // enough to reuse logs
			value := noise(n, 7000+int(n)*50)
			write(t, e, n%4, value)
			await(t, "the tables", func() bool { return !e.Rest() })
			if n%4 > 0 {
				continue
			}
			if warnings, _ := startWarnings(withFormats(clone(live, 0), formats)); warnings != "" {
				t.Fatalf("an intact directory after write %d: %s", n, warnings)
			}
			files, end := clone(live, 0), string(value[len(value)-16:])
			if inTable(files, end) {
				continue
			}
			log := rewriteLog(files, func(content string) string { return strings.Replace(content, end, string(make([]byte, 16)), 1) })
			warnings, _ := startWarnings(withFormats(files, formats))
			if want := fmt.Sprintf(`msg="a torn record is discarded" file=%s last_write=%d`, log, n); !strings.Contains(warnings, want) {
				t.Fatalf("the warnings are %q, want %s", warnings, want)
			}
			if again, _ := startWarnings(withFormats(files, formats)); again != "" {
				t.Fatalf("the next start warns too: %s", again)
			}
			torn++
		}
		if torn < 3 {
			t.Fatalf("only %d records were torn", torn)
		}
	})
}

func TestStartWarnsOfATornManifest(t *testing.T) {
	files, all := filled(t)
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(contents(files))), func(name string) bool { return !strings.Contains(name, "MANIFEST") })
	manifest := names[len(names)-1]
	replace(files, manifest, contents(files)[manifest]+contents(files)[manifest][:20])
	if warnings, count := startWarnings(directory(files)); !strings.Contains(warnings, "file="+manifest) || count != len(all) {
		t.Errorf("%d of %d pairs, and the warnings %q", count, len(all), warnings)
	}
}

// ST-19: after a clean stop and a power cut, the tables alone have every write, even a buffered one.
func TestCleanStopLeavesNothingOnlyInTheLog(t *testing.T) {
	eachLog(t, func(t *testing.T, formats store.History) {
		live := vfs.NewCrashableMem()
		e := must(disk.Open(withFormats(live, formats)))
		write(t, e, 1, []byte("synced"))
		if err := e.Apply([]store.Batch{{{Key: keyOf(2), Value: []byte("buffered")}}}, false); err != nil {
			t.Fatal(err)
		}
		must(readAll(e))
		files := clone(live, 0)
		for _, log := range logs(contents(files)) {
			replace(files, log, "")
		}
		if warnings, count := startWarnings(withFormats(files, formats)); warnings != "" || count != 2 {
			t.Errorf("%d of 2 pairs, and the warnings %q", count, warnings)
		}
	})
}

// ST-19: a stop on a full disk succeeds, and says that it needs the log.
func TestStopOnAFullDiskKeepsTheLog(t *testing.T) {
	var log bytes.Buffer
	files := newSharedDisk(1 << 40)
	o := directory(files)
	o.Log = slog.New(slog.NewTextHandler(&log, nil))
	e := must(disk.Open(o))
	write(t, e, 1, []byte("value"))
	files.full.Store(true)
	must(readAll(e))
	if found := must(readAll(must(disk.Open(directory(files))))); len(found) != 1 || !strings.Contains(log.String(), "stay in the log") {
		t.Errorf("%d pairs, and the log %q", len(found), log.String())
	}
}
