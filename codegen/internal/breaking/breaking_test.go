package breaking

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

// The tests edit the spec of the first release, because it is small and never changes.
const specDir, firstRelease = "../../../spec", "testdata/spec"

var loadRelease = sync.OnceValues(func() (*model.Spec, error) { return load.Wire(os.DirFS(firstRelease), "fitz.yaml") })

func release(t *testing.T) *model.Spec {
	t.Helper()
	spec, err := loadRelease()
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

func sourcesOf(spec *model.Spec) fstest.MapFS {
	files := fstest.MapFS{}
	for name, text := range spec.Sources {
		files[name] = &fstest.MapFile{Data: text}
	}
	return files
}

// replace changes the first occurrence of a string in a file.
type replace struct{ file, from, to string }

func edited(t *testing.T, edits ...replace) *model.Spec {
	t.Helper()
	files := sourcesOf(release(t))
	for _, e := range edits {
		text := string(files[e.file].Data)
		if !strings.Contains(text, e.from) {
			t.Fatalf("%s does not contain %q", e.file, e.from)
		}
		files[e.file].Data = []byte(strings.Replace(text, e.from, e.to, 1))
	}
	spec, err := load.Wire(files, "fitz.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

const (
	queue, lease, session, stream = "domains/queue.yaml", "domains/lease.yaml", "domains/session.yaml", "domains/stream.yaml"

	enqueueDelay = "presence: tail_flag, doc: Time until it is ready.}\n"
	enqueueReply = "    reply:\n      - {name: message_id, type: u64, role: opaque, doc: The message.}\n"
	goawayEnd    = "above: cut, doc: Text for people.}\n"
)

var newCapability = replace{"wire.yaml", "capabilities:\n", "capabilities:\n  - {bit: 30, name: fresh, announced: true}\n"}

func appendField(file, after, field string) replace {
	return replace{file, after, after + "      - " + field + "\n"}
}

func addOperation(needs string) replace {
	return replace{queue, "operations:\n", "operations:\n  peek: {message: 290, request: [], reply: [], envelope: coded" + needs + "}\n"}
}

func limit(name string, from, to int) replace {
	return replace{"bounds.yaml", fmt.Sprintf("  %s:\n    {default: %d", name, from), fmt.Sprintf("  %s:\n    {default: %d", name, to)}
}

func TestCompatibleChangesPass(t *testing.T) {
	old := newPeer(t, release(t))
	for name, edits := range map[string][]replace{
		"additions behind a new capability": {newCapability, addOperation(", needs: fresh"),
			appendField(queue, enqueueDelay, "{name: key, type: u8, presence: tail_flag, needs: fresh}"),
			appendField(queue, enqueueReply, "{name: duplicate, type: bool, presence: tail, default: false, needs: fresh}")},
		"additions behind a capability that the release only reserved": {addOperation(", needs: transfer"),
			{"wire.yaml", "name: transfer, announced: false", "name: transfer, announced: true"}},
		"additions that a released peer ignores": {newCapability,
			{queue, "\nmessages:\n", "\nmessages:\n  hint: {message: 290, class: push, direction: to_client, fields: []}\n"},
			{"errors.yaml", "\nerrors:\n", "\nerrors:\n  QUEUE_PAUSED: {code: 4099, domain: queue, retry: backoff, class: QueueError}\n"},
			{stream, "    values:\n", "    values:\n      expired: {value: 9}\n"},
			appendField(session, goawayEnd, "{name: successor, type: u8, presence: tail_flag}"),
			appendField(session, "skips the rest.\"}\n", "{name: more, type: u8, presence: {when: {field: capabilities, bit: fresh}}}")},
		"names, docs and keys of a later schema": {
			{queue, "name: token,", "name: receipt,"}, {queue, "  extend:\n", "  prolong:\n    method: {anything: [1]}\n"},
			{queue, "Store one message.", "Stores a message."}, {lease, "      acquired:", "      granted:"},
			{queue, "name: ready, type: u64,", "name: ready, type: u64, unit: items,"},
			{"domains/kv.yaml", "name: start_exclusive,", "name: start_exclusive, needs: kv_scan_exclusive,"}},
		"wider limits and grammar of requests": {limit("queue_delay_secs_max", 31536000, 41536000),
			limit("stream_ingest_metadata_max", 4096, 8192), limit("subs_per_session_max", 1024, 2048),
			{"routes.yaml", `"L/**", `, `"L/**", "L/L/**", `}},
		"a subclass for a code": {{"errors.yaml", "class: QueueError", "class: QueueStale"},
			{"errors.yaml", "\nclasses:\n", "\nclasses:\n  QueueStale: {parent: QueueError}\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, f := range compareVersions(old.version, newPeer(t, edited(t, edits...)).version) {
				t.Error(f)
			}
		})
	}
}

func TestBreakingChangesAreFound(t *testing.T) {
	old := newPeer(t, release(t))
	for name, test := range map[string]struct {
		edit   replace
		rule   string
		breaks Peers
		at     string // the text at the finding's line and column
		shows  string // a part of the finding with its witness
	}{
		"field inserted into a reply": {appendField(queue, "doc: The reservation.}\n", "{name: attempts, type: u32}"),
			Layout, Both, "{name: attempts", "current:  rejected: messages: bad_count at byte 4"},
		"narrower integer": {replace{queue, "name: ready, type: u64", "name: ready, type: u32"},
			Layout, Both, "u32", "rejected: trailing"},
		"fields swapped": {replace{queue, "name: ready, type: u64, doc: Messages that can be reserved.}\n      - {name: delayed",
			"name: delayed, type: u64}\n      - {name: ready"}, Layout, Both, "{name: delayed", "delayed: 4, inflight: 6, ready: 5"},
		"bytes to string": {replace{queue, "type: bytes, bound: queue_body_max", "type: string, bound: queue_body_max"},
			Layout, Both, "string", "current:  rejected: body"},
		"other permission": {replace{queue, "level: read", "level: write"}, Meaning, OldClient, "{level", "needs access write"},
		"other error for a mistake": {replace{queue, "denied: QUEUE_UNAUTHORIZED", "denied: QUEUE_FULL"},
			ErrorClass, OldClient, "{malformed", "QUEUE_FULL is sent instead"},
		"renumbered domain": {replace{queue, "number: 2", "number: 9"}, Number, Both, "9", "domain: 2"},
		"field of a held struct": {replace{stream, "const: 241", "const: 242"},
			Limit, Both, "{name: marker", "filter.marker: bad_constant"},
		"required field behind a capability": {appendField(queue, enqueueReply, "{name: depth, type: u8, needs: fresh}"),
			Layout, Both, "{name: depth", "depth: truncated"},
		"required field where later bytes are ignored": {appendField(session, goawayEnd, "{name: node, type: u8}"),
			Layout, OldBroker, "{name: node", "node: truncated"},
		"request tail without a capability": {appendField(queue, enqueueDelay, "{name: key, type: u8, presence: tail_flag}"),
			Capability, OldBroker, "{name: key", "refuse QUEUE_BAD_REQUEST"},
		"reply tail behind a released capability": {
			appendField(queue, enqueueReply, "{name: depth, type: u8, presence: tail_flag, needs: lifecycle}"),
			Capability, OldClient, "{name: depth", "released: rejected: trailing at byte 12, violation protocol.violation"},
		"operation without a capability": {addOperation(""), Capability, OldBroker, "peek", "close unsupported_message_type"},
		"released operation behind a capability": {replace{queue, "message: 203\n", "message: 203\n    needs: fresh\n"},
			Capability, Both, "fresh", "not allowed without fresh"},
		"released field behind a capability": {replace{queue, "name: delay,", "name: delay, needs: fresh,"},
			Capability, Both, "fresh", "not allowed without fresh"},
		"renumbered message": {replace{queue, "message: 203", "message: 205"}, Number, Both, "205", "unsupported_message_type"},
		"renumbered error":   {replace{"errors.yaml", "code: 4001", "code: 4099"}, Number, Both, "4099", "an unknown code"},
		"moved capability":   {replace{"wire.yaml", "bit: 2,", "bit: 5,"}, Number, Both, "5", "bit 2 is never announced"},
		"envelope status":    {replace{"wire.yaml", "status: 2", "status: 3"}, Number, Both, "3", "bad_envelope"},
		"retry class": {replace{"errors.yaml", "4005, domain: queue, retry: backoff", "4005, domain: queue, retry: never"},
			ErrorClass, Both, "never", "QUEUE_FULL, class BrokerUnavailable, retry never"},
		"error class": {replace{"errors.yaml", "class: LeaseHeld", "class: LeaseError"}, ErrorClass, Both, "LeaseError", "is no LeaseHeld"},
		"error class parent": {replace{"errors.yaml", "LeaseHeld: {parent: LeaseError", "LeaseHeld: {parent: ServerError"},
			ErrorClass, Both, "ServerError", "is no LeaseError"},
		"answer form": {replace{queue, "envelope: coded", "envelope: plain"}, ErrorClass, OldClient, "plain", "sent as plain"},
		"value added to a closed enumeration": {replace{session, "    values:\n", "    values:\n      late: {value: 3}\n"},
			Enum, OldClient, "{value: 3}", "outcome: bad_enum"},
		"renumbered open enumeration": {replace{stream, "permission: {value: 2", "permission: {value: 7"}, Enum, Both, "7", "2 is unknown"},
		"new variant": {replace{stream, "    variants:\n", "    variants:\n      gone: {value: 9, fields: []}\n"},
			Enum, OldClient, "gone", "bad_enum"},
		"tighter range":      {limit("queue_delay_secs_max", 31536000, 60), Limit, OldClient, "60", "delay: out_of_range"},
		"tighter clamp":      {limit("queue_wait_secs_max", 30, 10), Limit, OldClient, "10", "10 is used"},
		"tighter size":       {limit("queue_body_max", 65495, 1000), Limit, OldClient, "1000", "body: over_bound"},
		"tighter routes":     {limit("route_bytes_max", 4096, 100), Limit, Both, "100", "too_long"},
		"tighter list bytes": {limit("lease_list_page_bytes_max", 60000, 50000), Limit, OldBroker, "50000", "items: over_bound"},
		"tighter session":    {limit("subs_per_session_max", 1024, 8), Limit, OldClient, "8", "witness:  9 "},
		"earlier eviction":   {limit("lease_snapshot_session_bytes_max", 33554432, 8), Limit, OldClient, "8", "witness:  9 "},
		"longer replies":     {limit("queue_batch_max", 1024, 2048), Limit, OldClient, "2048", "released: rejected: messages: over_bound"},
		"fewer segments":     {limit("route_segments_max", 64, 8), Grammar, OldClient, "8", "too_many_segments"},
		"removed shape":      {replace{"routes.yaml", `"*/L/L", `, ""}, Grammar, OldClient, "[L/L/L", `"stream://*/a/a"`},
		"reserved word":      {replace{"routes.yaml", "__area__", "__area__, all"}, Grammar, OldClient, "{from: 1", "reserved_segment"},
		"other depth":        {replace{"routes.yaml", "queue:    {depth: 3", "queue:    {depth: 4"}, Grammar, OldClient, "4", "(depth)"},
		"other wildcard":     {replace{"routes.yaml", `one: "*"`, `one: "+"`}, Grammar, OldClient, "separator", "wildcard_not_allowed"},
		"scheme required":    {replace{"routes.yaml", "schemeless: true", "schemeless: false"}, Grammar, OldClient, "false", "missing_scheme"},
		"selector to route": {replace{queue, "name: selector, type: selector", "name: selector, type: route"},
			Grammar, OldClient, "route", "wildcard_not_allowed"},
		"other unit":    {replace{queue, "delay, type: u64, unit: s", "delay, type: u64, unit: ms"}, Meaning, Both, "ms", "unit of delay changes from s to ms"},
		"other default": {replace{lease, "tail, default: 0", "tail, default: 5"}, Meaning, Both, "5", "wait is 5"},
		"fixed text":    {replace{"wire.yaml", "text: NotHeld", "text: Unheld"}, Meaning, OldClient, "Unheld", `message: "NotHeld"`},
	} {
		t.Run(name, func(t *testing.T) {
			current := edited(t, newCapability, test.edit)
			found := compareVersions(old.version, newPeer(t, current).version)
			var breaks Peers
			for _, f := range found {
				breaks |= f.Breaks
				line := strings.Split(string(current.Sources[f.Pos.File]), "\n")[f.Pos.Line-1]
				if f.Rule != test.rule || !strings.HasPrefix(line[f.Pos.Col-1:], test.at) || !f.Witness.differs() {
					t.Errorf("want %s at %q with a witness, got at %q:\n%s", test.rule, test.at, line[f.Pos.Col-1:], f)
				}
			}
			if breaks != test.breaks || !strings.Contains(fmt.Sprint(found), test.shows) {
				t.Errorf("want a break of %s that shows %q, got:\n%v", test.breaks, test.shows, found)
			}
		})
	}
}

func TestUnusableReleaseIsAnError(t *testing.T) {
	cyclic := edited(t, replace{queue, "name: token, type: u64", "name: token, type: reserved_message"})
	if _, err := Compare(cyclic, release(t)); err == nil || !strings.Contains(err.Error(), "contains itself") {
		t.Errorf("a struct that contains itself: %v", err)
	}
	files := sourcesOf(release(t))
	delete(files, queue)
	if _, err := load.Wire(files, "fitz.yaml"); err == nil || !strings.Contains(err.Error(), queue+" does not exist") {
		t.Errorf("a missing domain: %v", err)
	}
}

// Only the last release's spec is recorded, and it never changes: editing it would hide a break.
func TestReleasesAreUnchanged(t *testing.T) {
	last, err := releases.Last(specDir + "/..")
	if err != nil {
		t.Fatal(err)
	}
	got, want := map[string]string{}, map[string]string{last.Version: last.Digest}
	entries, err := fs.ReadDir(os.DirFS(specDir), "released")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		spec, err := load.Wire(os.DirFS(specDir), "released/"+e.Name()+"/fitz.yaml")
		if err != nil {
			t.Fatal(err)
		}
		sum := sha256.New()
		for _, name := range slices.Sorted(maps.Keys(spec.Sources)) {
			sum.Write(spec.Sources[name])
		}
		got[e.Name()] = fmt.Sprintf("%x", sum.Sum(nil)[:8])
	}
	if !maps.Equal(got, want) {
		t.Errorf("the recorded releases have the digests %v, want %v", got, want)
	}
}

// Later fields, variants with needs and signed ranges are compared as what they are on the wire.
func TestLaterParts(t *testing.T) {
	const rpc, token = "domains/rpc.yaml", "doc: The reservation.}\n"
	later := func(name, needs string) replace {
		return appendField(queue, token, "{name: "+name+", type: i32, min: -5, presence: flag, needs: "+needs+"}")
	}
	variant := func(needs string) replace {
		return replace{rpc, "    variants:\n", "    variants:\n      pause: {value: 9, fields: [], needs: " + needs + "}\n"}
	}
	first, second := []replace(nil), []replace{newCapability, later("rank", "fresh")}
	for name, test := range map[string]struct {
		old, current []replace
		want         string
	}{
		"later field behind a new capability":      {first, second, ""},
		"later field behind a released capability": {first, []replace{later("rank", "lifecycle")}, "not behind a new capability"},
		"second field in a released carrier":       {second, append(second[:2:2], later("lane", "fresh")), "inserted before rank"},
		"narrower signed range":                    {second, append(second[:2:2], replace{queue, "min: -5", "min: -4"}), "the value -5"},
		"variant behind a new capability":          {first, []replace{newCapability, variant("fresh")}, ""},
		"variant behind a released capability":     {first, []replace{variant("lifecycle")}, "rejects the new variant"},
		"released variant behind a capability": {
			first, []replace{newCapability, {rpc, "      give_up:\n", "      give_up:\n        needs: fresh\n"}}, "give_up needs fresh"},
	} {
		found := compareVersions(newPeer(t, edited(t, test.old...)).version, newPeer(t, edited(t, test.current...)).version)
		if (len(found) == 0) != (test.want == "") || !strings.Contains(fmt.Sprint(found), test.want) {
			t.Errorf("%s: want %q, got %v", name, test.want, found)
		}
	}
}
