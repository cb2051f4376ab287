package store_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var pin = flag.Bool("pin", false, "write the layout file of a new format; an existing one is never replaced")

const layoutGuide = "docs/development/change-a-layout.md"

// ST-09: the bytes of every table, of the file VERSION and of a backup are pinned for each format.
func TestLayoutsArePinned(t *testing.T) {
	format := store.Formats().Latest()
	got, name := layouts(t), fmt.Sprintf("testdata/layout-%d.txt", format)
	want, err := os.ReadFile(name)
	if *pin && errors.Is(err, fs.ErrNotExist) {
		want, err = []byte(got), os.WriteFile(name, []byte(got), 0o644)
	}
	if err != nil {
		t.Fatalf("%v; see %s", err, layoutGuide)
	}
	if got == string(want) {
		return
	}
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(string(want), "\n")
	for _, line := range wantLines {
		if !slices.Contains(gotLines, line) {
			t.Log("- " + line)
		}
	}
	for _, line := range gotLines {
		if !slices.Contains(wantLines, line) {
			t.Log("+ " + line)
		}
	}
	t.Errorf("the stored bytes differ from format %d. Do not edit %s: add a format, see %s", format, name, layoutGuide)
}

// layouts returns a line for each stored row of a fixed history, and for the bytes around the tables.
func layouts(t *testing.T) string {
	w := storetest.New(t, storetest.Options{
		Limits:    func(l *bounds.Limits) { l.QueueAttemptsMax = 3 },
		Retention: stream.Rules{must(stream.ParseRule("stream://r/a/s", "bytes=40"))},
	})
	writeEveryLayout(t, w)
	w.Check()
	var out strings.Builder
	formats := store.Formats()
	missing := formats.Written(formats.Latest())
	for key, value := range w.Store.Scan([]byte{1}, []byte{0xff}, false, new(error)) {
		fmt.Fprintf(&out, "%c %x = %x\n", key[0], key[1:], value)
		missing = slices.DeleteFunc(missing, func(t store.Table) bool { return t == store.Table(key[0]) })
	}
	if len(missing) > 0 {
		t.Errorf("writeEveryLayout stores no row in the tables %q", missing)
	}
	describeIdentity(t, &out)
	describeFiles(t, &out)
	fmt.Fprintf(&out, "backup = %x\n", backupOf(pairs{"k1": "one", "k2": ""}))
	var empty bytes.Buffer
	if err := storetest.New(t, storetest.Options{Memory: true}).Store.Backup(t.Context(), &empty); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(&out, "backup of a new store = %x\n", empty.Bytes())

	files := vfs.NewMem()
	e := must(disk.Open(directory(files)))
	defer e.Close()
	write(t, e, 1, nil)
	write(t, e, 2, nil)
	err := e.Scan([]byte{0}, []byte{1}, false, func(key, value []byte) bool {
		fmt.Fprintf(&out, "engine %x = %x\n", key, value)
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	all := contents(files)
	fmt.Fprintf(&out, "VERSION = %q\n", all["data/VERSION"])
	for name, content := range all {
		for line := range strings.Lines(content) {
			if strings.Contains(name, "OPTIONS") && strings.Contains(line, "format_major_version") {
				fmt.Fprintf(&out, "pebble %s\n", strings.TrimSpace(line))
			}
		}
	}
	return out.String()
}

// writeEveryLayout stores each kind of row. The fields of a row get different values, so that
// swapping any two of them changes the bytes.
func writeEveryLayout(t *testing.T, w *storetest.World) {
	var s *storetest.Session
	connect := func() {
		s = w.Session()
		s.FamilyNumber = 0x0102
	}
	call := func(typ wire.MessageType, request domain.Message, reply storetest.Decoder) {
		t.Helper()
		if code := s.Call(typ, request, reply); code != 0 {
			t.Fatalf("%v: %v", typ, code)
		}
	}
	connect()

	var tx wire.KVBeginReply
	call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: "kv://r/a/k", Mode: wire.KVTxModeReadWrite, Persistence: wire.KVPersistenceSync}, &tx)
	call(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx.Tx, Route: "kv://r/a/k", Key: []byte("key"), Value: []byte("value")}, nil)
	call(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: tx.Tx, Route: "kv://r/a/k"}, nil)
	call(wire.TypeKVWrite, &wire.KVWriteRequest{Route: "kv://r/a/k", Key: []byte("expiring"), Value: []byte("soon"), TTL: 86400000, HasTTL: true}, nil)

	call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: "queue://r/a/dead", Body: []byte("poison")}, nil)
	for range w.Limits.QueueAttemptsMax {
		call(wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: "queue://r/a/dead", Reservation: 1}, nil)
		w.Advance(time.Second)
	}
	call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: "queue://r/a/q", Body: []byte("ready")}, nil)
	call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: "queue://r/a/q", Body: []byte("delayed"), Delay: 3600, HasDelay: true}, nil)
	writeJobLayouts(t, w, s)

	call(wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{
		Route: "schedule://r/a/s/o", Cron: "* * * * *", Mode: wire.ScheduleDeliveryModeSingle, Payload: []byte("payload")}, nil)
	w.Advance(time.Minute) // claims a minute
	writeScheduleTarget(w, call)

	next := map[string]uint64{}
	appendRecords := func(route string, count int) {
		var begun wire.StreamBeginReply
		call(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route}, &begun)
		for range count {
			call(wire.TypeStreamAppend, &wire.StreamAppendRequest{
				AppendSession: begun.AppendSession, ExpectedOffset: next[route], Body: []byte("body"),
				Metadata: []byte("met"), HasMetadata: true, Discriminator: "di", HasDiscriminator: true}, nil)
			next[route]++
		}
		call(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: begun.AppendSession, Sync: true}, nil)
		w.Advance(time.Second)
	}
	for _, route := range []string{"stream://other/a/s", "stream://r/other/s", "stream://r/a/other"} { // so that the four offsets differ
		appendRecords(route, 1)
	}
	appendRecords("stream://r/a/s", 2)
	appendRecords("stream://r/a/s", 2)
	w.Restart(-5 * time.Second) // the next record is created before the time from which it ages
	connect()
	appendRecords("stream://r/a/s", 1) // retention removes the first record
	writeControlLayouts(t, s)
	writeOrderLayouts(t, w, s)
	writeHoldLayouts(t, s)
	writeStreamControlLayouts(t, s)
	writeConsumerLayouts(t, s)
	writePassedStreamLayouts(t, s)
	w.Settle()
	writeRevocationLayouts(w)
	writeFamilyLayouts(t, w)
	writeDomainLayouts(t, w, s)
	writeLeaseLayouts(t, w, s.FamilyNumber)
	writeFileLayouts(t, w, s.FamilyNumber)
	writeSteeringLayouts(t, w, s)
	writeFlowLayouts(t, s)
	writeScopeLayouts(t, s)
	writeStateLayouts(t, s)
	writeHistoryLayouts(t, w, s)
	writeValueLayouts(t, w, s)
	writeResultLayouts(t, w, s)
	writeJournalLayouts(t, s)
	writeLifeLayouts(t, s)
	writeDeletionLayouts(t, w, s) // last, since it leaves a deletion unfinished
}

// ST-09: a table that no format adds would be rejected by fitzd restore.
func TestEveryTableBelongsToAFormat(t *testing.T) {
	var added []store.Table
	for _, f := range store.Formats() {
		added = append(added, f.Adds...)
	}
	declared := 0
	for _, name := range must(filepath.Glob("*.go")) {
		ast.Inspect(must(parser.ParseFile(token.NewFileSet(), name, nil, 0)), func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || fmt.Sprint(spec.Type) != "Table" || len(spec.Values) == 0 {
				return true
			}
			declared++
			if letter := must(strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)); !slices.Contains(added, store.Table(letter[0])) {
				t.Errorf("no format adds the table %s; see %s", spec.Names[0], layoutGuide)
			}
			return true
		})
	}
	slices.Sort(added)
	if len(added) != declared || len(slices.Compact(added)) != declared {
		t.Errorf("%d tables are declared, and the formats add %q: each needs a byte of its own", declared, added)
	}
}

// writeScheduleTarget stores a definition with a queue, three misses and a job.
func writeScheduleTarget(w *storetest.World, call func(wire.MessageType, domain.Message, storetest.Decoder)) {
	call(wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{
		Route: "schedule://r/a/s/job", Cron: "* * * JAN *", TimeZone: "Asia/Tokyo", HasTimeZone: true, Payload: []byte("job"),
		Queue: "queue://r/a/scheduled", HasQueue: true, Missed: wire.ScheduleMissedPolicySkip, HasMissed: true,
	}, nil)
	w.Clock.SetWall(w.Clock.Wall().Add(4 * time.Minute))
	w.Advance(time.Second)
}
