package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"
)

const (
	// restartName selects the start after a kill as if it were a row.
	restartName = "restart"
	// restartGigabytes is the size of the published restart and transfers.
	restartGigabytes = 10
	gigabyte         = 1e9
)

// A restart is the outcome of a start after a kill.
type restart struct {
	Gigabytes float64 // of values and records
	Messages  int
	OnDisk    int64
	Took, CPU time.Duration
}

// Summary describes the measurement.
func (r *restart) Summary() string {
	return fmt.Sprintf("Killed with %g GB of values and records and %s queued messages (%s on disk), "+
		"the broker served all three again after %s, using %s of CPU.",
		r.Gigabytes, count(float64(r.Messages)), scaled(float64(r.OnDisk), "B", "kB", "MB", "GB"),
		nanoseconds(float64(r.Took)), nanoseconds(float64(r.CPU)))
}

func (rep *report) measureRestart(b *bench) error {
	r := new(restart)
	b.broker = b.fitzd
	if err := r.measure(b); err != nil {
		return err
	}
	fmt.Printf("%s: %s\n", restartName, r.Summary())
	rep.Restart = r
	return nil
}

func (r *restart) measure(b *bench) error {
	*r = restart{Gigabytes: b.gigabytes, Messages: b.largest}
	s, err := b.startIn(fitzServer, b.dir)
	if err == nil {
		err = b.stockUp(enqueueFitz, s, stockName, r.Messages)
	}
	if err != nil {
		return err
	}
	put, putErr := putFitz(b, s, stockName)
	add, err := appendFitz(b, s, stockName)
	err = errors.Join(putErr, err)
	written := 0
	for ; float64(2*written*recordBytes) < r.Gigabytes*gigabyte && err == nil; written += fillBatch {
		err = errors.Join(put(written, fillBatch), add(written, fillBatch))
	}
	if err != nil {
		return err
	}
	s.kill()
	if r.OnDisk, err = bytesBelow(b.dir); err != nil {
		return err
	}
	began := time.Now()
	if s, err = b.startIn(fitzServer, b.dir); err == nil {
		err = b.findAgain(s, written)
	}
	if err != nil {
		return err
	}
	r.Took = time.Since(began)
	r.CPU, err = cpuTime(s.pid)
	return err
}

// findAgain reads the last value, the last record and the first message.
func (b *bench) findAgain(s *server, written int) error {
	get, getErr := readKeyFitz(b, s, stockName)
	c, err := b.dialFitz(s)
	if err := errors.Join(getErr, err); err != nil {
		return err
	}
	log := logReader{fitzConn: c, selector: streamRoute(stockName), position: written - 1}
	if err := errors.Join(get(written-1), log.readTo(written)); err != nil {
		return err
	}
	body, err := (&fitzQueue{fitzConn: c}).reserve()
	return errors.Join(err, expectRecord(body, 0))
}

func bytesBelow(dir string) (sum int64, _ error) {
	err := filepath.Walk(dir, func(_ string, file fs.FileInfo, err error) error {
		if err == nil {
			sum += file.Size()
		}
		return err
	})
	return sum, err
}
