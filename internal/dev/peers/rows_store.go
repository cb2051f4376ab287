package main

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

func storeRows() []row {
	return []row{{
		claim: claim{Name: "store-64", Work: "synced store writes, 64 writers", Peer: "a plain file", Operation: "write", Durable: true,
			NoRelease: noBroker},
		ours: submitting(openStore), peer: submitting(openFloor),
	}}
}

// A submitter sends the outcome of a write to done when that is flushed.
type submitter func(key, value []byte, done chan<- error)

func submitting(open func(*bench) (submitter, error)) setup {
	return func(b *bench) (*load, error) {
		submit, err := open(b)
		if err != nil {
			return nil, err
		}
		l, err := writing(func(_ *bench, _ *server, name string) (writer, error) {
			done := make(chan error, 1)
			return func(number, _ int) error {
				submit(store.StreamRecords.At(1, name, uint64(number)), record(number), done)
				return <-done
			}, nil
		}, crowd, 1)(b, nil)
		l.drain = (&server{pid: os.Getpid()}).awaitIdle
		return l, err
	}
}

func openStore(b *bench) (submitter, error) {
	limits := bounds.Default()
	engine, err := openDisk(filepath.Join(b.dir, "store"), &limits)
	if err != nil {
		return nil, err
	}
	s := store.New(&limits, clock.System(), metrics.NewStorage(prometheus.NewRegistry()), exit)
	b.cleanup(s.Close)
	return func(key, value []byte, done chan<- error) {
		s.Submit(store.Change{Batch: store.Batch{{Key: key, Value: value}}, Done: func() { done <- nil }})
	}, s.Open(engine)
}

func openFloor(b *bench) (submitter, error) {
	type write struct {
		key, value []byte
		done       chan<- error
	}
	f, err := os.Create(filepath.Join(b.dir, "floor"))
	if err != nil {
		return nil, err
	}
	b.cleanup(func() { _ = f.Close() })
	waiting := make(chan write, crowd)
	go func() {
		var group []write
		var data []byte
		for {
			select {
			case w := <-waiting:
				group, data = append(group[:0], w), data[:0]
			case <-b.ctx.Done():
				return
			}
			runtime.Gosched() // the other writers join this flush
			for len(waiting) > 0 {
				group = append(group, <-waiting)
			}
			for _, w := range group {
				data = append(append(data, w.key...), w.value...)
			}
			err := appendAndFlush(f, data)
			for _, w := range group {
				w.done <- err
			}
		}
	}()
	return func(key, value []byte, done chan<- error) { waiting <- write{key, value, done} }, nil
}

func appendAndFlush(f *os.File, data []byte) error {
	if _, err := f.Write(data); err != nil {
		return err
	}
	return unix.Fdatasync(int(f.Fd()))
}

// flushTime returns the median nanoseconds in which a record is appended and flushed where the servers have their data.
func flushTime() (float64, error) {
	const samples = 101
	f, err := os.CreateTemp("", tempPrefix)
	if err != nil {
		return 0, err
	}
	times := make([]float64, samples)
	for i := 0; i < samples && err == nil; i++ {
		began := time.Now()
		err = appendAndFlush(f, record(i))
		times[i] = float64(time.Since(began))
	}
	return median(times), errors.Join(err, f.Close(), os.Remove(f.Name()))
}

// tempInMemory reports whether that is no disk.
func tempInMemory() (bool, error) {
	var fs unix.Statfs_t
	err := unix.Statfs(os.TempDir(), &fs)
	return fs.Type == unix.TMPFS_MAGIC, err
}
