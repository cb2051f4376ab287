package kv

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// importedExpiry is what the members of a line say about the end of its key.
type importedExpiry struct {
	time time.Time
	ttl  time.Duration // negative for a key that is gone
}

// expiryMembers has a reader for each plain name under which other programs write an expiry.
var expiryMembers = func() map[string]func(*importedExpiry, json.RawMessage) error {
	members := map[string]func(*importedExpiry, json.RawMessage) error{}
	for name := range strings.FieldsSeq("expireat expiredat expireson expires expire expiry expiration expiretime " +
		"expirytime expirationtime expirydate expirationdate exp exat pxat pexpireat expiresatms expireatms") {
		members[name] = (*importedExpiry).readTime
	}
	for unit, names := range map[time.Duration]string{
		time.Second:      "ttl ttls ttlsec ttlsecs ttlseconds timetolive expiresin expirein expiresafter expirationttl ex",
		time.Millisecond: "ttlms ttlmillis ttlmilliseconds expiresinms pttl px",
	} {
		for name := range strings.FieldsSeq(names) {
			members[name] = func(e *importedExpiry, value json.RawMessage) error { return e.readTTL(value, unit) }
		}
	}
	return members
}()

// at returns when the key expires, or zero. A time wins over a TTL, which has aged since the line
// was written.
func (e importedExpiry) at(now time.Time) time.Time {
	if e.time.IsZero() && e.ttl != 0 {
		return now.Add(e.ttl)
	}
	return e.time
}

// scalar returns a JSON string without its quotes, nothing for null, and other values as written.
func scalar(value json.RawMessage) (text string) {
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return strings.TrimSpace(text)
}

var errTwoExpiries = errors.New("an earlier member gives another expiry")

const longestTTL = bounds.KVTTLMsMax * time.Millisecond

// UnmarshalJSON reads the member expires_at.
func (e *importedExpiry) UnmarshalJSON(value []byte) error { return e.readTime(value) }

func (e *importedExpiry) readTime(value json.RawMessage) error {
	at, err := parseExpiryTime(scalar(value))
	switch {
	case err != nil || at.IsZero():
		return err
	case time.Until(at) > longestTTL:
		return fmt.Errorf("%s is more than %d days ahead (kv_ttl_ms_max)", at.UTC().Format(time.RFC3339), longestTTL/(24*time.Hour))
	case !e.time.IsZero() && !e.time.Equal(at):
		return errTwoExpiries
	}
	e.time = at
	return nil
}

// parseExpiryTime reads the times that Python, JavaScript, Go and SQL databases print. It rejects
// what it would have to guess: a time without a zone, and a number that may be a TTL.
func parseExpiryTime(text string) (time.Time, error) {
	switch number, err := strconv.ParseFloat(text, 64); {
	case text == "" || err == nil && (number == 0 || number == -1):
		return time.Time{}, nil
	case err == nil && number >= 1e9 && number < 1e10:
		return time.UnixMilli(int64(number * 1000)), nil
	case err == nil && number >= 1e12 && number < 1e13:
		return time.UnixMilli(int64(number)), nil
	case err == nil:
		return time.Time{}, fmt.Errorf(`%.40s is not Unix time in seconds or milliseconds; call a time to live "ttl"`, text)
	}
	spaced := strings.ToUpper(text)
	if date := len(time.DateOnly); len(spaced) > date && spaced[date] == 'T' {
		spaced = spaced[:date] + " " + spaced[date+1:]
	}
	for _, clock := range []string{time.DateTime, "2006-01-02 15:04"} {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " -0700 MST", " UTC", " GMT"} {
			if at, err := time.Parse(clock+zone, spaced); err == nil {
				return at, nil
			}
		}
		if _, err := time.Parse(clock, spaced); err == nil {
			return time.Time{}, fmt.Errorf("%.40q has no time zone; add Z for UTC, or an offset such as +01:00", text)
		}
	}
	if at, err := time.Parse("Mon, 02 Jan 2006 15:04:05 GMT", text); err == nil {
		return at, nil
	}
	return time.Time{}, fmt.Errorf("%.40q is not a time such as 2030-01-02T15:04:05Z", text)
}

// readTTL reads a number of units, or a duration. As in Redis, -1 is no TTL and -2 a key that is gone.
func (e *importedExpiry) readTTL(value json.RawMessage, unit time.Duration) error {
	text := scalar(value)
	units, err := strconv.ParseFloat(text, 64)
	if text == "" || err == nil && (units == 0 || units == -1) {
		return nil
	}
	nanoseconds := units * float64(unit)
	if err != nil || math.IsNaN(units) {
		duration, err := time.ParseDuration(text)
		if err != nil {
			return fmt.Errorf(`%.40q is neither a number nor a duration such as "90m"`, text)
		}
		nanoseconds = float64(duration)
	}
	ttl := time.Duration(max(nanoseconds, -1))
	switch {
	case nanoseconds > float64(longestTTL):
		return fmt.Errorf(`%.40s is longer than %d days (kv_ttl_ms_max); call Unix time "expires_at"`, text, longestTTL/(24*time.Hour))
	case e.ttl != 0 && e.ttl != ttl:
		return errTwoExpiries
	}
	e.ttl = ttl
	return nil
}
