package auth

import (
	"crypto/sha256"
	"sync"
	"time"
)

// Verified remembers the JWTs that gates have admitted, for HTTP clients, which present theirs with every request.
// An admission is forgotten when its JWT expires, or when its gate loads keys or principals. Revocations are not a
// gate's business, so the caller checks them each time. It is safe for concurrent use.
type Verified struct {
	bytesMax int64

	mu    sync.RWMutex
	known map[presentation]remembered
	bytes int64 // of the JWTs in known, to which the size of their permissions is proportional
}

// presentation is everything that a gate's answer depends on, apart from its version and the time.
type presentation struct {
	gate   Gate
	proved Identity
	token  digest
}

type remembered struct {
	Admission
	version uint64
	since   time.Time // a clock that is set back may precede nbf
	bytes   int64
}

// NewVerified returns a memory for JWTs of bytesMax bytes in total.
func NewVerified(bytesMax int64) *Verified {
	return &Verified{bytesMax: bytesMax, known: map[presentation]remembered{}}
}

// Check returns what gate.Check returns at the time now.
func (v *Verified) Check(gate Gate, proved Identity, token []byte, now time.Time) (Admission, Reason) {
	key := presentation{gate, proved, sha256.Sum256(token)}
	version := gate.Version() // before the check, so that a reload during it is not missed
	v.mu.RLock()
	last, found := v.known[key]
	v.mu.RUnlock()
	if found && last.version == version && now.Before(last.Expires) && now.UnixNano() >= last.since.UnixNano() {
		return last.Admission, ""
	}
	admission, reason := gate.Check(proved, token)
	if reason == "" && !admission.Expires.IsZero() {
		v.remember(key, remembered{admission, version, now, int64(len(token))})
	}
	return admission, reason
}

// remember stores an admission, and forgets random ones until the rest fits.
func (v *Verified) remember(key presentation, entry remembered) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.bytes += entry.bytes - v.known[key].bytes
	v.known[key] = entry
	for other, forgotten := range v.known {
		if v.bytes <= v.bytesMax {
			return
		}
		v.bytes -= forgotten.bytes
		delete(v.known, other)
	}
}
