package filestore

import (
	"bytes"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// counted is a directory that knows how many files are open, and can fail their syncs.
type counted struct {
	Memory
	open, most atomic.Int64
	failSync   atomic.Bool
}

type countedFile struct {
	File
	of *counted
}

func (c *counted) count(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	if n := c.open.Add(1); n > c.most.Load() {
		c.most.Store(n)
	}
	return countedFile{f, c}, nil
}

func (c *counted) Create(name Name) (File, error) { return c.count(c.Memory.Create(name)) }

func (c *counted) Open(name Name, finished bool) (File, error) {
	return c.count(c.Memory.Open(name, finished))
}

func (f countedFile) Close() error {
	f.of.open.Add(-1)
	return nil
}

var errSync = errors.New("the sync has failed")

func (f countedFile) SyncData() error {
	if f.of.failSync.Swap(false) {
		return errSync
	}
	return nil
}

func open(t *testing.T, openMax int64) (*Store, *counted) {
	limits, dir := bounds.Default(), &counted{}
	limits.AttachmentOpenMax = openMax
	s := New(&limits, clock.NewManual(time.Time{}))
	if err := s.Open(dir); err != nil {
		t.Fatal(err)
	}
	return s, dir
}

func blockOf(name Name, number uint32, length int) Block {
	data := bytes.Repeat([]byte{name.ID[0], byte(number)}, dataBytes/2)[:length]
	return NewBlock(nil, Checksum(number, data), data)
}

func write(s *Store, name Name, fullBlocks uint32) error {
	w, err := s.Create(name)
	for n := uint32(0); n < fullBlocks && err == nil; n++ {
		err = w.Append(blockOf(name, n, dataBytes))
	}
	if err != nil {
		return err
	}
	return errors.Join(w.Append(blockOf(name, fullBlocks, 3)), w.Finish())
}

// T-14
func TestMoreTransfersThanOpenFiles(t *testing.T) {
	const most = 2
	s, dir := open(t, most)
	var transfers sync.WaitGroup
	for id := range byte(8) {
		transfers.Go(func() {
			name := Name{1, [16]byte{id}}
			err := errors.Join(write(s, name, 5), s.Each(name, func(n uint32, b Block) error {
				if !bytes.Equal(b, blockOf(name, n, len(b.Data()))) {
					return errors.New("a block of another file")
				}
				return nil
			}))
			if err != nil {
				t.Error(err)
			}
		})
	}
	transfers.Wait()
	s.Close()
	if dir.most.Load() > most || dir.open.Load() != 0 {
		t.Errorf("up to %d files were open, and %d still are", dir.most.Load(), dir.open.Load())
	}
}

// T-15
func TestFailedSyncOfAnEvictedFileFailsItsWriter(t *testing.T) {
	s, dir := open(t, 1)
	evicted := Name{1, [16]byte{1}}
	w, _ := s.Create(evicted)
	err := w.Append(blockOf(evicted, 0, dataBytes))
	dir.failSync.Store(true)
	if err = errors.Join(err, write(s, Name{1, [16]byte{2}}, 0), w.Append(blockOf(evicted, 1, 0))); err != nil {
		t.Fatal(err)
	}
	if err := w.Finish(); !errors.Is(err, errSync) {
		t.Errorf("Finish returns %v", err)
	}
}

// T-12: a survey cannot see a row that is written while it runs, and one that fails has seen nothing.
func TestSurveyKeepsWhatItCannotHaveSeen(t *testing.T) {
	s, _ := open(t, 1)
	name, hold := Name{1, [16]byte{1}}, s.NewHold()
	err := write(s, name, 0)
	s.Confirm(name)
	if err = errors.Join(err, hold.Add(name, 3)); err != nil {
		t.Fatal(err)
	}
	for i, scan := range []func() error{
		func() error { return nil },
		func() error { hold.Release(); return nil },
		func() error { return errSync },
		func() error { return nil },
	} {
		_ = s.Survey(func(func(Name, uint64)) error { return scan() })
		if owned := s.files[name].owned; owned != (i < 3) {
			t.Errorf("after survey %d it is %v that the file may have an owner", i, owned)
		}
	}
}

func TestMissingFileCanBeReplaced(t *testing.T) {
	s, _ := open(t, 1)
	name := Name{1, [16]byte{1}}
	_ = s.Survey(func(own func(Name, uint64)) error {
		own(name, 3)
		return nil
	})
	for range 2 {
		if _, err := s.Read(name, 0, make([]byte, BlockBytes)); !errors.As(err, new(*Damage)) || len(s.Missing()) != 1 {
			t.Errorf("a read gives %v, and %v are missing", err, s.Missing())
		}
		if err := errors.Join(write(s, name, 0), s.NewHold().Add(name, 3), s.Discard(name)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnlyCanonicalNamesAreFiles(t *testing.T) {
	name := Name{258, [16]byte{0xab, 15: 1}}
	if got, ok := ParseName(name.String()); !ok || got != name {
		t.Errorf("%v is read as %v", name, got)
	}
	for _, text := range []string{"", "lost+found", name.String() + ".part", "0" + name.String(), name.String()[:20]} {
		if _, ok := ParseName(text); ok {
			t.Errorf("%q is taken for a file", text)
		}
	}
}

func TestKeptFileOutlastsItsIdleTime(t *testing.T) {
	s, _ := open(t, 8)
	name := Name{Family: 1, ID: [16]byte{1}}
	w, err := s.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	end := s.Keep(name)
	if err := errors.Join(w.Append(blockOf(name, 0, 10)), w.Finish()); err != nil {
		t.Fatal(err)
	}
	s.clock.(*clock.Manual).Advance(s.idleTime())
	remains := func() bool {
		s.round(&sweeper{}, false)
		_, found := s.Size(name)
		return found
	}
	if !remains() {
		t.Fatal("the sweep has removed a kept file")
	}
	if end(); remains() {
		t.Error("the file is still kept")
	}
}
