package audit_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// open returns a log whose handler takes only errors, and a function that checks how often its
// output has a string.
func open(t *testing.T) (*audit.Log, *clock.Manual, func(int, string)) {
	out, c := &bytes.Buffer{}, clock.NewManual(time.Unix(1_700_000_000, 0))
	log := audit.New(slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelError})), c)
	return log, c, func(want int, text string) {
		t.Helper()
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("%q is logged %d times, want %d", text, got, want)
		}
	}
}

func TestFloodIsSummedUpAndHidesNobodyElse(t *testing.T) {
	log, c, expect := open(t)
	const flood = bounds.AuditSourceEventsMax + 7
	for n := range flood {
		who := audit.Actor{Family: 1, Subject: "loud", TokenID: fmt.Sprint(n), Session: fmt.Sprint(n), Remote: fmt.Sprint("192.0.2.1:", n)}
		log.Record(audit.Denial, who)
		log.Record(audit.AdminChange, audit.Actor{Admin: "script"})
	}
	log.Record(audit.Deletion, audit.Actor{Family: 1, Subject: "loud", Remote: "192.0.2.1:1"})
	log.Record(audit.Denial, audit.Actor{Family: 1, Subject: "quiet", Remote: "192.0.2.1:1"})
	expect(bounds.AuditSourceEventsMax, "msg=audit event=denial family=1 subject=loud")
	expect(flood, "admin=script")
	expect(1, "event=deletion")
	expect(1, "subject=quiet")
	c.Advance(time.Second)
	expect(1, "more audit events")
	expect(1, "event=denial family=1 subject=loud remote=192.0.2.1 count=7\n")
	log.Record(audit.Denial, audit.Actor{Family: 1, Subject: "loud", Remote: "192.0.2.1:1"})
	expect(bounds.AuditSourceEventsMax+1, "msg=audit event=denial family=1 subject=loud")
}

func TestFloodsWithoutATokenOrOfCancellationsHideNothing(t *testing.T) {
	log, _, expect := open(t)
	who := audit.Actor{Family: 1, Subject: "worker"}
	for range bounds.AuditSourceEventsMax + 2 {
		log.RecordRequest(wire.Audits[wire.TypeQueueRemove], who, "queue://r/a/k")
		log.Record(audit.AdminRead, audit.Actor{Remote: "192.0.2.1:1"})
	}
	log.RecordRequest(wire.Audits[wire.TypeQueuePurge], who, "queue://r/a/k")
	log.Flush()
	expect(1, "operation=queue.purge route=queue://r/a/k")
	expect(1, "operation=queue.cancel count=2")
	expect(bounds.AuditSourceEventsMax, "msg=audit event=admin_read")
}

func TestSourcesBeyondTheLimitAreCountedForTheirFamily(t *testing.T) {
	log, _, expect := open(t)
	for n := range bounds.AuditSourcesMax + 3 {
		log.Record(audit.SignIn, audit.Actor{Family: 1, Subject: fmt.Sprint(n)})
	}
	log.Record(audit.SignIn, audit.Actor{Family: 2, Subject: "other"})
	log.Flush()
	expect(bounds.AuditSourcesMax+1, "msg=audit ")
	expect(1, `"more audit events" event=sign_in family=1 count=3`)
}

func TestValuesCannotForgeOrSwellALine(t *testing.T) {
	log, _, expect := open(t)
	log.Record(audit.Denial, audit.Actor{Subject: "a\nmsg=audit"}, "route", strings.Repeat("Z", 2*bounds.AuditValueBytesMax))
	expect(1, "\n")
	expect(1, "="+strings.Repeat("Z", bounds.AuditValueBytesMax)+"…")
}

func TestRoutineRequestsGetOneLineASecondForEachRoute(t *testing.T) {
	log, c, expect := open(t)
	send, who := wire.Audits[wire.TypeQueueEnqueue], audit.Actor{Family: 1, Subject: "web"}
	for n := range 1000 {
		log.RecordRequest(send, who, fmt.Sprint("queue://r/a/", n%2))
	}
	expect(1, "route=queue://r/a/0")
	expect(1, "route=queue://r/a/1")
	c.Advance(time.Second)
	expect(1, "operation=queue.send count=998")
	for n := range 1000 {
		log.RecordRequest(send, who, fmt.Sprint("queue://r/b/", n))
	}
	expect(bounds.AuditSourceEventsMax, "route=queue://r/b/")
}

func TestRepeatedDefinitionsHideNoOtherRoute(t *testing.T) {
	log, _, expect := open(t)
	define, who := wire.Audits[wire.TypeScheduleDefine], audit.Actor{Family: 1, Subject: "loud"}
	for range bounds.AuditSourceEventsMax + 3 {
		log.RecordRequest(define, who, "schedule://r/a/noise/run")
	}
	for n := range bounds.AuditSourceRoutesMax {
		log.RecordRequest(define, who, fmt.Sprint("schedule://r/a/other/", n))
	}
	log.Flush()
	expect(bounds.AuditSourceEventsMax, "/noise/")
	expect(bounds.AuditSourceRoutesMax-1, "/other/")
	expect(1, "operation=schedule.define count=4")
}
