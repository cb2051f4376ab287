package timer

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// Reminder limits a warning about a lasting condition to one a minute. The zero value is due.
type Reminder struct{ next clock.Instant }

// Take reports whether the warning is due, and then starts the next minute.
func (r *Reminder) Take(now clock.Instant) bool {
	if now < r.next {
		return false
	}
	r.next = now.Add(time.Minute)
	return true
}
