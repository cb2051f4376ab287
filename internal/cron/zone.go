package cron

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // a container image or a Windows machine has no zone files
)

// zonePrefix returns the zone that the first word of an expression names.
func zonePrefix(words []string) (name string, prefixed bool) {
	if len(words) == 0 {
		return "", false
	}
	key, name, found := strings.Cut(words[0], "=")
	return name, found && (strings.EqualFold(key, "CRON_TZ") || strings.EqualFold(key, "TZ"))
}

// WithZone returns an expression with the prefix for a zone. An empty zone changes nothing.
func WithZone(text, zone string) (string, error) {
	if zone == "" {
		return text, nil
	}
	if _, err := loadZone(zone); err != nil {
		return "", err
	}
	switch name, prefixed := zonePrefix(strings.Fields(text)); {
	case !prefixed:
		return "CRON_TZ=" + zone + " " + text, nil
	case name != zone:
		return "", fmt.Errorf("the expression has the time zone %q, but the option says %q", name, zone)
	}
	return text, nil
}

// zoneName matches IANA names. It excludes the files that only some machines have, such as localtime and
// posix/Europe/Berlin, because a stored schedule must mean the same on every machine.
var zoneName = regexp.MustCompile(`^[A-Z][\w+-]*(/[A-Z][\w+-]*)*$`)

// zones holds one *time.Location for each name, so that schedules share its memory and can be compared.
var zones sync.Map

func loadZone(name string) (*time.Location, error) {
	if zone, known := zones.Load(name); known {
		return zone.(*time.Location), nil
	}
	if zoneName.MatchString(name) && name != "Local" {
		name = strings.Clone(name)
		if loaded, err := time.LoadLocation(name); err == nil {
			zone, _ := zones.LoadOrStore(name, loaded)
			return zone.(*time.Location), nil
		}
	}
	return nil, fmt.Errorf("unknown time zone %q; use an IANA name such as Europe/Berlin", name)
}

func isZone(name string) bool {
	_, err := loadZone(name)
	return err == nil
}

// period is a range of Unix minutes, start <= t < end, in which a zone has one offset from UTC.
type period struct {
	start, end int64
	offset     int64 // minutes
	jump       int64 // minutes by which the local time jumped at start; negative if it repeats
}

func (s Schedule) periodOf(t int64) period {
	p := period{start: math.MinInt32, end: math.MaxInt64}
	if s.zone == nil {
		return p
	}
	at := time.Unix(t*60, 0).In(s.zone)
	p.offset = offsetOf(at)
	start, end := at.ZoneBounds()
	if !start.IsZero() {
		p.start = (start.Unix() + 59) / 60
		p.jump = p.offset - offsetOf(start.Add(-time.Second))
	}
	if !end.IsZero() {
		p.end = max((end.Unix()+59)/60, t+1) // ZoneBounds ends some leap years a day early
	}
	return p
}

func offsetOf(t time.Time) int64 {
	_, seconds := t.Zone()
	return int64(seconds / 60)
}

// settled returns the first minute that the jump at the start does not affect.
func (p period) settled() int64 { return p.start + max(-p.jump, 1) }
