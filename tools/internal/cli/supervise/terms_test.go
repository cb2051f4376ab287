package supervise

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// The default of --kill-after fits every ttl.
func TestDefaultKillAfter(t *testing.T) {
	for _, ttl := range []time.Duration{time.Second, 2 * time.Second, 10 * time.Second, time.Hour} {
		terms := Terms{TTL: ttl}
		err := terms.SetLead(nil)
		if err != nil || terms.lead <= 0 || terms.lead > longestLead(ttl) || terms.lead > fitz.DefaultKillAfter {
			t.Errorf("%v: %v, %v", ttl, terms.lead, err)
		}
	}
}

// L-95, L-96: whatever the ttl is, the longest lead leaves time between the latest regular renewal and the loss.
func TestLongestLead(t *testing.T) {
	for ttl := time.Second; ttl < time.Hour; ttl += time.Second {
		margin := min(max(ttl/10, 250*time.Millisecond), 5*time.Second)
		latest := time.Duration(float64(ttl) / 3 * 1.1)
		if left := ttl - margin - longestLead(ttl) - latest; left <= 0 || longestLead(ttl) <= 0 {
			t.Fatalf("%v: %v left, lead %v", ttl, left, longestLead(ttl))
		}
	}
}

// A command has the lead to end, never more than what is left until the deadline (L-95), and nothing after it.
func TestGrace(t *testing.T) {
	terms := Terms{lead: 2 * time.Second}
	for left, want := range map[time.Duration]time.Duration{
		time.Hour: 2 * time.Second, 2 * time.Second: 2 * time.Second, 1500 * time.Millisecond: 1500 * time.Millisecond, 0: 0, -time.Second: 0,
	} {
		if got := terms.grace(left); got != want {
			t.Errorf("%v left: %v, want %v", left, got, want)
		}
	}
}
