package arg

import (
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// WaitMax limits the flag --wait. It is far beyond every useful wait, and fits in a time.Duration.
const WaitMax = bounds.LeaseTTLSecsMax * time.Second

// CheckSeconds returns a usage error unless the flag with this name is a whole number of seconds
// from least to most (L-102).
func CheckSeconds(name string, d, least, most time.Duration) error {
	if d%time.Second != 0 {
		return cli.Usage("%s must be whole seconds, not %v", name, d)
	}
	if d < least || d > most {
		return cli.Usage("%s must be %v to %v, not %v", name, least, most, d)
	}
	return nil
}

// Milliseconds checks that a flag's duration is from 0 to most, and rounds it up to whole
// milliseconds.
func Milliseconds(flag string, d, most time.Duration) (time.Duration, error) {
	if d < 0 || d > most {
		return 0, cli.Usage("%s must be 0s to %s, not %v", flag, FormatDuration(most), d)
	}
	return (d + time.Millisecond - 1).Truncate(time.Millisecond), nil
}

// GivenDuration is like Milliseconds for a flag whose 0 has a meaning. It takes the flag's name
// without dashes, and returns nil if the flag is absent.
func GivenDuration(given cli.GivenFlags, name string, d, most time.Duration) (*time.Duration, error) {
	d, err := Milliseconds("--"+name, d, most)
	return IfGiven(given, name, d), err
}

// FormatDuration returns a duration as a flag takes it, in the largest unit that divides it.
func FormatDuration(d time.Duration) string {
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute} {
		if d > 0 && d%unit == 0 {
			return fmt.Sprintf("%d%c", int64(d/unit), "dhm"[i])
		}
	}
	return d.String()
}

// TimeAhead reads a time in RFC 3339 that is at most so far ahead, and rounds it up to whole
// milliseconds. It checks by this machine's clock, and the broker again by its own.
func TimeAhead(flag, text string, most time.Duration) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil || time.Until(at) > most {
		return at, cli.Usage("%s must be a time in RFC 3339 such as %s, at most %s ahead, not %.40q",
			flag, time.Now().UTC().Add(time.Hour).Format(time.RFC3339), FormatDuration(most), text)
	}
	return time.UnixMilli(max(at.Add(time.Millisecond-1).UnixMilli(), 0)), nil // the protocol has no time before 1970
}

// CheckKeyTTL checks the flag --ttl of a KV key.
func CheckKeyTTL(ttl time.Duration) error {
	if longest := bounds.KVTTLMsMax * time.Millisecond; ttl < 0 || ttl > longest {
		return cli.Usage("--ttl must be 0 to %v, not %v", longest, ttl)
	}
	return nil
}
