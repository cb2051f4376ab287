package e2e_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestAuditNamesWhoDidWhat(t *testing.T) {
	w, _ := withRoles(t, "--audit")
	jwt := w.jwt("ops", "billing", "id-1", time.Hour, "stream://**", "queue://**", "schedule://**", "kv://r/a/k")
	c := w.signIn(jwt)
	ask := func(typ wire.MessageType, request rawclient.Encoder) {
		c.Request(1, typ, request)
		c.Expect(1, typ)
	}
	const denials = bounds.AuditSourceEventsMax + 5
	for range denials {
		ask(wire.TypeKVRead, &wire.KVReadRequest{Route: "kv://r/hr/salaries", Key: []byte("private")})
	}
	ask(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobQueue, Body: []byte("private")})
	ask(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: jobQueue, Paused: true, HasPaused: true, HasConcurrency: true})
	ask(wire.TypeStreamSetRetention, &wire.StreamSetRetentionRequest{Route: "stream://r/a/ledger", MaxAge: 60, HasMaxAge: true})
	ask(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: jobQueue, MessageID: 1})
	ask(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: jobQueue})
	ask(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: "stream://r/a/ledger"})
	ask(wire.TypeStreamUpdateConsumer, &wire.StreamUpdateConsumerRequest{Queue: jobQueue, Selector: "stream://**"})
	ask(wire.TypeStreamSeekConsumer, &wire.StreamSeekConsumerRequest{Queue: jobQueue, Position: 7, HasPosition: true})
	ask(wire.TypeStreamDeleteConsumer, &wire.StreamDeleteConsumerRequest{Queue: jobQueue})
	ask(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: "schedule://r/a/s/o"})
	ask(wire.TypeKVBegin, &wire.KVBeginRequest{Route: "kv://r/a/k", Mode: wire.KVTxModeReadWrite})
	ask(wire.TypeKVDeleteRange, &wire.KVDeleteRangeRequest{Tx: 1, Route: "kv://r/a/k", Start: []byte("private"), End: []byte("z")})

	forged := w.knock(mintWith(t, "another secret", "dev", "kv://**")) // of the subject someone
	forged.Expect(0, wire.TypeGoaway)
	_ = forged.Conn.Close()
	w.expect(http.StatusUnauthorized, "private-guess", settings.AdminPathBackup)
	w.expect(http.StatusUnauthorized, "private-guess", "/private?private")
	w.expect(http.StatusForbidden, tokenOf("viewer", "all"), settings.AdminPathBackup)
	w.expect(http.StatusOK, tokenOf("viewer", "all"), settings.AdminPathStatus)
	w.expect(http.StatusOK, tokenOf("operator", "all"), settings.AdminPathKVKeys+"?family=2&route=kv://r/a/k&prefix=private&token=private")
	w.expect(http.StatusOK, tokenOf("operator", "2"), settings.AdminPathRevocationAdd+"?claim=sub&value=billing")
	c.ExpectClose(wire.CloseAccessWithdrawn)
	w.expectRevoked(jwt)
	w.Close()

	log := strings.NewReplacer("\r", "", `"`, "").Replace(w.log.String())
	log = regexp.MustCompile(`(session=[0-9a-f]{16} )?remote=127\.0\.0\.1:\d+`).ReplaceAllString(log, "FROM")
	const client = " family=2 subject=billing token_id=id-1 FROM "
	lines := 0
	for line, want := range map[string]int{
		"sign_in" + client + "listener=http with=connect":                                                                                       1,
		"denial" + client + "access=read route=kv://r/hr/salaries":                                                                              bounds.AuditSourceEventsMax,
		"policy_change" + client + "operation=queue.configure route=" + jobQueue + " settings=Paused=true Concurrency=0":                        1,
		"policy_change" + client + "operation=stream.set_retention route=stream://r/a/ledger settings=MaxAge=60":                                1,
		"deletion" + client + "operation=queue.cancel route=" + jobQueue + " id=1":                                                              1,
		"deletion" + client + "operation=queue.purge route=" + jobQueue:                                                                         1,
		"deletion" + client + "operation=stream.delete route=stream://r/a/ledger":                                                               1,
		"policy_change" + client + "operation=stream.update_consumer route=" + jobQueue + " selector=stream://**":                               1,
		"policy_change" + client + "operation=stream.seek_consumer route=" + jobQueue + " settings=Position=7":                                  1,
		"deletion" + client + "operation=stream.delete_consumer route=" + jobQueue:                                                              1,
		"deletion" + client + "operation=schedule.cancel route=schedule://r/a/s/o":                                                              1,
		"deletion" + client + "operation=kv.delete_range route=kv://r/a/k":                                                                      1,
		"withdrawal" + client + "reason=token revoked":                                                                                          1,
		"rejection" + client + "listener=http reason=token revoked":                                                                             1,
		"rejection family=0 FROM listener=http reason=signature not valid":                                                                      1,
		"admin_rejection family=0 FROM path=/v1/backup reason=token":                                                                            1,
		"admin_rejection family=0 FROM reason=token":                                                                                            1,
		"admin_denial family=0 admin=viewer.all FROM role=viewer path=/v1/backup reason=role":                                                   1,
		"admin_read family=2 admin=operator.all FROM role=operator path=/v1/kv/keys route=kv://r/a/k":                                           1,
		"admin_change family=2 admin=operator.2 FROM role=operator path=/v1/revocations/add query=claim=sub&value=billing effect=policy_change": 1,
	} {
		lines += want
		if got := strings.Count(log, "msg=audit event="+line+"\n"); got != want {
			t.Errorf("%d lines %q, want %d", got, line, want)
		}
	}
	summary := fmt.Sprint("msg=more audit events event=denial family=2 subject=billing remote=127.0.0.1 count=", denials-bounds.AuditSourceEventsMax)
	if strings.Count(log, "msg=audit ") != lines || !strings.Contains(log, summary) {
		t.Error("there are other events, or no summary")
	}
	for _, secret := range append(strings.Split(string(jwt), "."), "private", "secret-of", "someone", tokenSecret) {
		if strings.Contains(log, secret) {
			t.Errorf("the log has %q", secret)
		}
	}
	if t.Failed() {
		t.Log(log)
	}
}
