package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// The workload is the awkward data of a fixture. It must leave a row in every table, so a new format
// extends it. Both families use the same routes, with different contents.

const attemptsMax = 3

// pattern returns n bytes that take every value, differ between families and compress well.
func (f *family) pattern(n int) []byte {
	content := make([]byte, n)
	for i := range content {
		content[i] = byte(i + int(f.number))
	}
	return content
}

func (f *family) text(s string) []byte { return fmt.Appendf(nil, "%s in family %d", s, f.number) }

// awkwardPaths sort next to each other, need escaping elsewhere, or are long.
var awkwardPaths = []string{"acme/app/a", "acme/app/a b", "acme/app/aa", "acme/ap/pa", "größe/日本語/🙂 %00?#:\"\\", "acme/long/" + strings.Repeat("x", 4000)}

// writeFirst writes what ends up in table files.
func (f *family) writeFirst() {
	const kv = "kv://acme/app/main"
	f.put(kv, "", f.text("the empty key"))
	for _, key := range []string{"\x00", "\x00\x00", "a", "a\x00", "a\x00b", "\xff", "\xff\xff", "\xc3\x28", "line\r\nbreak"} {
		f.put(kv, key, f.text(key))
	}
	f.put(kv, "empty", nil)
	f.put(kv, string(f.pattern(16384)), f.text("the longest key"))
	f.put(kv, "largest", f.pattern(65515-len(kv)-len("largest")))
	for _, key := range []string{"overwritten", "deleted", "range 1", "range 2", "range 3"} {
		f.put(kv, key, f.text("old"))
	}
	f.put("kv://acme/app/emptied", "deleted", nil)

	const queue = "queue://acme/app/main"
	f.send(queue, nil, 0)
	f.send(queue, f.text("in a day"), 24*time.Hour)
	f.send(queue, f.pattern(65495-len(queue)), 0)
	f.send(queue, f.text("in a year"), 365*24*time.Hour)
	f.send(queue, []byte{0, 0xff, 0}, 0)
	f.fail(f.send("queue://acme/app/failing", f.text("poison"), 0), attemptsMax)
	f.send("queue://acme/app/completed", f.text("completed"), 0)

	const stream = "stream://acme/app/main"
	f.commit(stream, record{}, record{body: f.text("second"), metadata: []byte{0, 0xff}, discriminator: discriminators[0]})
	f.commit("stream://acme/app/trimmed", record{body: f.text("dropped")}, record{body: f.text("dropped too")}, record{body: f.text("kept")})
	f.commit(stream, record{body: f.pattern(65403 - len(stream) - 300), metadata: f.pattern(300)})
	f.commit("stream://gone/app/emptied", record{body: f.text("dropped")}, record{})

	const schedule = "schedule://acme/app/main/"
	f.define(schedule+"replaced", "0 0 1 1 *", wire.ScheduleDeliveryModeBroadcast, f.text("old"))
	f.define(schedule+"cancelled", "0 0 1 1 *", wire.ScheduleDeliveryModeBroadcast, nil)
	f.define(schedule+"leap", "59 23 29 2 *", wire.ScheduleDeliveryModeSingle, nil)
	f.define(schedule+"largest", "0 0 1 1 *", wire.ScheduleDeliveryModeBroadcast, f.pattern(61000-len(schedule+"largest0 0 1 1 *")))

	for _, path := range awkwardPaths {
		f.put("kv://"+path, "key", f.text(path))
		f.send("queue://"+path, f.text(path), 0)
		f.commit("stream://"+path, record{body: f.text(path), discriminator: discriminators[1]})
		f.define("schedule://"+path+"/run", "*/15 9-17 1,15 * 1-5", wire.ScheduleDeliveryModeSingle, f.text(path))
	}
}

// writeSecond changes that data after a restart, so that the log overrides the table files.
func (f *family) writeSecond() {
	const kv = "kv://acme/app/main"
	f.put(kv, "overwritten", f.text("new"))
	f.delete(kv, "deleted")
	f.delete("kv://acme/app/emptied", "deleted")
	f.deleteRange(kv, "range 1", "range 3")
	f.putExpiring(kv, "expiring", f.text("has a time to live"))

	f.complete("queue://acme/app/completed")
	f.send("queue://acme/app/main", f.text("after the restart"), 0)
	f.fail(f.send("queue://acme/app/failing", f.text("failed once"), 0), 1)
	f.writeJobs()
	f.send("queue://acme/app/held", f.text("reserved at the kill"), 0)
	f.send("queue://acme/app/completed", f.text("has the highest id"), 0)
	f.complete("queue://acme/app/completed")

	f.commit("stream://acme/app/main", record{metadata: f.text("no body")}, record{body: f.text("last"), discriminator: discriminators[2]})
	f.drop("stream://acme/app/trimmed", 2) // within a commit
	f.drop("stream://gone/app/emptied", 2)
	f.writeDeletions()

	const schedule = "schedule://acme/app/main/"
	f.define(schedule+"replaced", "30 4 * * 0", wire.ScheduleDeliveryModeSingle, f.text("new"))
	f.cancel(schedule + "cancelled")
	f.define(schedule+"tick", "* * * * *", wire.ScheduleDeliveryModeBroadcast, f.text("tick"))
}

// leaveInFlight opens a session with work that the backup and the kill must leave no trace of.
func (f *family) leaveInFlight() {
	const kv = "kv://acme/app/main"
	c := f.site.dial(f.number)
	f.inFlight = c
	var begun wire.KVBeginReply
	c.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: kv, Mode: wire.KVTxModeReadWrite}, &begun)
	c.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: begun.Tx, Route: kv, Key: []byte("uncommitted")}, nil)
	c.beginAppend("stream://acme/app/uncommitted", 0, record{body: f.text("uncommitted")})
	c.reserve("queue://acme/app/held")
}

// writeAndDelete leaves the contents as they are, with writes in the log.
func (f *family) writeAndDelete() {
	f.put("kv://acme/app/main", "transient", f.text("transient"))
	f.delete("kv://acme/app/main", "transient")
}
