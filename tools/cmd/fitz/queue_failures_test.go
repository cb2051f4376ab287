package main

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// rejectWithTrace makes a dead letter of the next job.
func (s *site) rejectWithTrace(reason, causes, trace string) {
	s.t.Helper()
	const queue = "queue://r/a/k"
	client, err := fitz.Connect(s.t.Context(), s.proxy.url())
	if err != nil {
		s.t.Fatal(err)
	}
	defer client.Close()
	send := func(op sdk.PlainOperation) {
		if err := client.Request(s.t.Context(), op, queue, 0); err != nil {
			s.t.Fatal(err)
		}
	}
	var taken wire.QueueTakeReply
	take := &wire.QueueTakeRequest{Selector: queue, Reservation: 3600, Batch: 1, Settles: true}
	send(sdk.PlainOperation{Operation: &sdk.QueueTakeOperation, Request: take, Reply: &taken})
	d := taken.Deliveries[0]
	settle := &wire.QueueSettleRequest{Route: queue, Settlements: []wire.QueueSettlement{{
		MessageID: d.MessageID, Token: d.Token, SentAt: d.SentAt, Outcome: wire.QueueOutcomeReject,
		Reason: reason, HasReason: true, Causes: causes, HasCauses: true, Trace: trace, HasTrace: true,
	}}}
	send(sdk.PlainOperation{Operation: &sdk.QueueSettleOperation, Request: settle, Reply: &wire.QueueSettleReply{}})
}

func TestDeadLetterShowsItsCausesAndTrace(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send a"), "")
	s.rejectWithTrace("charge failed", "refused\ndb:5432", "at charge\n\tat \x1b[2Jhandle")
	got := strings.Join(strings.Fields(s.ok(onQueue("get 1"), "")), " ")
	if want := `: charge failed caused by refused db:5432 trace at charge at \u001b[2Jhandle`; !strings.HasSuffix(got, want) {
		t.Errorf("%s, want the end %s", got, want)
	}
	s.prints(onQueue("get 1 --json"), `"failures":[{"address":"127.0.0.1:`, `"attempt":1,"causes":"refused\ndb:5432"`, `"trace":"at charge`)
	s.prints("queue dead ls queue://r/a/k @", "charge failed (caused by refused; db:5432)")
	s.prints("queue dead ls queue://r/a/k @ --json", `"causes":"refused\ndb:5432"`, `"reason":"charge failed"`)
	s.prints(onQueue("search db:5432 @"), "charge failed (caused by refused; db:5432)")
}

func TestGetWithoutConsumeShowsTheRecordAlone(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("k", 48)
	s := newSite(t, "--auth", "token", "--hmac-secret-file", fileWith(t, secret), "--family", "acme=1")
	grant := func(permissions string) {
		s.environ = []string{"FITZ_JWT_HMAC_SECRET=" + secret}
		s.environ = []string{"FITZ_TOKEN=" + strings.TrimSpace(s.ok("token mint --family acme --permission "+permissions, ""))}
	}
	grant("queue://r/a/k#write")
	s.ok(onQueue("send a"), "")
	s.ok(onQueue("dead-letter 1"), "")
	grant("queue://r/a/k#await")
	code, record, notes := s.run(onQueue("get 1"), "")
	if code != exitOK || notes != "" || !strings.Contains(record, "last error") || strings.Contains(record, "failure") {
		t.Errorf("%d, %s, %s", code, record, notes)
	}
}
