package store

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// Remedy tells an operator what to do about corruption.
const Remedy = "copy what is intact with fitzd salvage, or restore a backup with fitzd restore"

// Corruption is the error of stored data that is not as it was written. It fails the request that
// read the data, and nothing else (ST-13). Its text can name files and keys of any family, so it is
// for operators only.
type Corruption struct {
	File string // empty if the files are intact, but their rows contradict each other
	What string
}

func (c *Corruption) Error() string {
	if c.File == "" {
		return c.What + "; " + Remedy
	}
	return c.File + " is corrupt: " + c.What + "; " + Remedy
}

// IsCorruption reports whether an error is or wraps a Corruption.
func IsCorruption(err error) bool { return errors.As(err, new(*Corruption)) }

// Damage is the error of a pair that breaks an invariant of its domain. A domain that finds one
// while it serves calls Store.Corrupt instead.
func Damage(key []byte) error {
	return &Corruption{What: fmt.Sprintf("the entry %.200q is missing or contradicts others", key)}
}

// Corrupt is Damage, and also logs and counts it.
func (s *Store) Corrupt(key []byte) error { return s.checked(Damage(key)) }

// checked returns the error of a read after logging and counting it, if it is corruption. Any other
// error ends the process (ST-05).
func (s *Store) checked(err error) error {
	if err == nil {
		return nil
	}
	c, corrupt := errors.AsType[*Corruption](err)
	if !corrupt {
		s.Fail(err)
	}
	s.metrics.CorruptionsTotal.Inc()
	if s.findings.add(c, s.clock.Now()) {
		s.Log.Error("stored data is corrupt", "error", c)
	}
	return c
}

// Clients retry, so a corrupt file is logged at most once in logInterval, and at most loggedMax
// files are.
const (
	logInterval = time.Minute
	loggedMax   = 16
)

// findings is the corruption that was found since the start.
type findings struct {
	mu     sync.Mutex
	first  string
	logged map[string]bool // by file, in the interval that ends at until
	until  clock.Instant
}

// add reports whether a finding is to be logged.
func (f *findings) add(c *Corruption, now clock.Instant) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.first = cmp.Or(f.first, c.Error())
	if f.logged == nil || now >= f.until {
		f.logged, f.until = map[string]bool{}, now.Add(logInterval)
	}
	if f.logged[c.File] || len(f.logged) == loggedMax {
		return false
	}
	f.logged[c.File] = true
	return true
}

// text describes the first finding. It is empty if there is none.
func (f *findings) text() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.first
}
