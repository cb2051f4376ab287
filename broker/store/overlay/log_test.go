package overlay

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
)

// logContent returns the current log file.
func (s *site) logContent() []byte {
	return must(readLog(s.files, s.overlay.log.current.String(), false))
}

// openWith opens a directory in which the current log file has other content.
func (s *site) openWith(content []byte) (*Overlay, Recovery) {
	files := vfs.NewMem()
	f := must(files.Create(s.overlay.log.current.String(), vfs.WriteCategoryUnspecified))
	must(f.Write(bytes.Clone(content)))
	check(f.Close())
	return s.open(files)
}

// A power cut keeps any of the sectors that were written since the last fsync, whole or in part. The others still have
// the records of the file's earlier use, which with equal sizes begin just where the new ones would.
func TestTornAndReorderedSectorsLeaveAPrefix(t *testing.T) {
	const sector = 512
	for seed := range uint64(200) {
		s, random := newSite(t), rand.New(rand.NewPCG(seed, 0))
		write := func(sync bool) {
			s.write(sync, remove(s.written), set(s.written+1, 300+random.IntN(1+int(seed%2)*200)))
		}
		for range 20 {
			write(true)
		}
		<-s.overlay.Drain()
		write(true)
		synced, survivor := s.written, s.logContent()
		var ends []int64
		for n := range 8 {
			write(n == 7)
			ends = append(ends, s.overlay.log.offset+int64(len(s.overlay.log.buffer)))
		}
		written := s.logContent()
		for at := 0; at+sector <= len(survivor); at += sector {
			kept := [...]int{0, random.IntN(sector), sector, sector, sector, sector}[random.IntN(6)]
			copy(survivor[at:], written[at:at+kept])
		}
		want := synced
		for _, end := range ends {
			if bytes.Equal(survivor[:end], written[:end]) {
				want++
			}
		}
		o, found := s.openWith(survivor)
		if found.Last != want || found.Synced > synced {
			t.Fatalf("seed %d: %+v, want %d writes", seed, found, want)
		}
		expectKeys(t, o, want)

		// The intact records after the torn one must not follow the write that takes its number.
		check(o.Start())
		check(o.Apply(want+1, []store.Batch{{remove(want), set(0, 1)}}, true))
		check(o.Close())
		o, _ = s.open(o.options.FS)
		expectKeys(t, o, 0)
	}
}

func TestCorruptRecordInTheMiddleIsNeverTakenForTheEnd(t *testing.T) {
	s := newSite(t)
	s.write(true, set(1, 5))
	s.write(false, set(2, 5))
	s.write(true, remove(1))
	middle := len(s.logContent())
	s.write(true, set(3, 5))
	for bit := range 8 * middle {
		content := s.logContent()
		content[bit/8] ^= 1 << (bit % 8)
		if _, found := s.openWith(content); found.Last >= found.Synced {
			t.Fatalf("bit %d: %+v", bit, found)
		}
	}
}

func TestMissingLogIsShownByTheNextOne(t *testing.T) {
	s := newSite(t)
	s.write(true, set(1, 5))
	<-s.overlay.Drain()
	s.write(true, set(2, 5))
	s.last = 0 // the tables have lost the drain
	if _, found := s.openWith(nil); found != (Recovery{Last: 0, Synced: 1}) {
		t.Fatalf("%+v", found)
	}
}

// These bytes are in users' directories. See docs/development/change-a-layout.md.
func TestLogLayoutIsPinned(t *testing.T) {
	name := logName{first: 7, salt: 0xabc}
	r := record{number: 9, synced: 8, write: appendBatches(nil, []store.Batch{{
		{Verb: store.Set, Key: []byte("a"), Value: []byte("bc")},
		{Verb: store.Delete, Key: []byte("d"), Frees: 300},
		{Verb: store.DeleteRange, Key: []byte("e"), Value: []byte("f")},
	}})}
	const want = "writes-00000000000000000007-0000000000000abc.log " +
		"0000000000000abc000000000000000900000000000000080000000000000010c12940ce 016100026263016401ac020165020166"
	if got := fmt.Sprintf("%s %x %x", name, r.appendHeader(nil, name.salt), r.write); got != want {
		t.Errorf("got %s", got)
	}
}

// The last record is cut at each byte, with and without zeros after it, or has a wrong bit.
func TestTornRecordIsReported(t *testing.T) {
	s := newSite(t)
	s.write(true, set(1, 5))
	begin := len(s.logContent())
	s.write(true, set(2, 5))
	whole, name := s.logContent(), s.overlay.log.current.String()
	expect := func(content []byte, torn string) {
		t.Helper()
		if _, found := s.openWith(content); found.Torn != torn {
			t.Fatalf("%x: %+v", content, found)
		}
	}
	padded := func(content []byte) []byte { return append(bytes.Clone(content), make([]byte, 100)...) }
	expect(padded(whole), "")
	expect(padded(whole[:begin]), "")
	for at := begin; at < len(whole); at++ {
		flipped := bytes.Clone(whole)
		flipped[at] ^= 1
		expect(flipped, name)
		if len(bytes.Trim(whole[begin:at], "\x00")) > 0 {
			expect(whole[:at], name)
		}
		if at > begin && whole[at-1] != 0 && whole[at] != 0 {
			expect(padded(whole[:at]), name)
		}
	}
	s.last = 2 // the tables have the write, so nothing is discarded
	expect(whole[:len(whole)-1], "")
}
