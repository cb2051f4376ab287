package main

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// contents.txt has a header and one sorted line for each fact. The workload makes the lines from what
// it sent, and the test from what a broker returns. Committed fixtures depend on the form of each
// line: add new kinds of lines, and leave these as they are.

const header = "# Written by %s. Do not edit.\nwritten %s\nhighest message id %d\n"

// probes are the times after the writing at which a broker is asked for its ready messages.
var probes = []time.Duration{0, 23 * time.Hour, 25 * time.Hour, 364 * 24 * time.Hour, 366 * 24 * time.Hour}

// discriminators are those that the workload uses. A reader can only find them with a filter.
var discriminators = []string{"created", "größe \"✓\"", strings.Repeat("d", 512)}

// show quotes short bytes, and abbreviates long ones to their size and a hash.
func show[T string | []byte](value T) string {
	if len(value) <= 64 {
		return fmt.Sprintf("%+q", value)
	}
	sum := sha256.Sum256([]byte(value))
	return fmt.Sprintf("(%d bytes, sha256 %x)", len(value), sum[:8])
}

// record is a stream record.
type record struct {
	body, metadata []byte
	discriminator  string
	route          string
	offsets        [4]uint64 // in the family, realm, area and stream
	createdMs      uint64
}

// scopes returns the selectors of the realm, area and stream of a route.
func scopes(route string) [3]string {
	segments := strings.Split(strings.TrimPrefix(route, "stream://"), "/")
	return [3]string{"stream://" + segments[0] + "/*/*", "stream://" + segments[0] + "/" + segments[1] + "/*", route}
}

// message is a queue message.
type message struct {
	route    string
	id       uint64
	body     []byte
	attempts uint32
	readyBy  time.Duration // the first probe that gets it
	deadDue  string        // the due time of a dead letter; empty for any other message
}

// facts collects the lines of one family.
type facts struct {
	number uint32
	lines  []string
}

func (f *facts) add(format string, args ...any) {
	f.lines = append(f.lines, fmt.Sprintf("family %d ", f.number)+fmt.Sprintf(format, args...))
}

func (f *facts) addPair(route string, key, value []byte) {
	f.add("kv %s key %s value %s", show(route), show(key), show(value))
}

// addMessages takes the messages of each queue in the order of their delivery.
func (f *facts) addMessages(messages []*message) {
	delivered := map[string]int{}
	for _, m := range messages {
		state := "dead, due " + m.deadDue
		if m.deadDue == "" {
			delivered[m.route]++
			state = fmt.Sprintf("delivery %d, ready by %v", delivered[m.route], m.readyBy)
		}
		f.add("queue %s id %d body %s attempts %d %s", show(m.route), m.id, show(m.body), m.attempts, state)
	}
}

func (f *facts) addRecord(r record) {
	f.add("record %s offsets %v created %d discriminator %s metadata %s body %s",
		show(r.route), r.offsets, r.createdMs, show(r.discriminator), show(r.metadata), show(r.body))
}

// addScope takes the offsets in the realm of the records that a selector reads.
func (f *facts) addScope(selector string, offsets []uint64) {
	f.add("scope %s reads %v", show(selector), offsets)
}

func (f *facts) addStream(route string, first, next, bytes uint64) {
	f.add("stream %s first %d next %d bytes %d", show(route), first, next, bytes)
}

// addNextOffsets takes the offsets in realm, area and stream that an append gets, when one record is
// appended to each stream in the order of the routes.
func (f *facts) addNextOffsets(route string, offsets [3]uint64) {
	f.add("stream %s continues at %v", show(route), offsets)
}

func (f *facts) addSchedule(e wire.ScheduleEntry) {
	f.add("schedule %s cron %s mode %d payload %s", show(e.Route), show(e.Cron), uint8(e.Mode), show(e.Payload))
}

func (f *facts) addClaim(minute time.Time) {
	f.add("schedules have fired at %s", minute.UTC().Format(time.RFC3339))
}

func joinLines(lines []string) string {
	return strings.Join(slices.Sorted(slices.Values(lines)), "\n") + "\n"
}
