package e2e_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/connectors"
)

// requestLines returns the audit lines of a client's requests from their event on, without its identity.
func requestLines(log, identity string) (lines []string) {
	line := regexp.MustCompile(`msg=audit event=(\w+) ` + identity + ` session=\w+ remote=\S+ operation=(.*)`)
	for _, m := range line.FindAllStringSubmatch(strings.NewReplacer("\r", "", `"`, "").Replace(log), -1) {
		lines = append(lines, m[1]+" "+m[2])
	}
	return lines
}

//
func TestAuditNamesWhatRemovesDataOrOutlivesItsMaker(t *testing.T) {
	w, _ := withRoles(t, "--audit")
	c := w.signIn(w.jwt("ops", "contractor", "id-1", time.Hour,
		"stream://**", "queue://r/**", "queue://s/**#send", "schedule://r/**", "kv://**", "kv://fitz-connect/**"))
	var want []string
	ask := func(typ wire.MessageType, request rawclient.Encoder, lines ...string) {
		c.Request(1, typ, request)
		c.Expect(1, typ)
		want = append(want, lines...)
	}
	const q, cron, key = "queue://r/a/q", "schedule://r/a/s/run", "private"
	consumer := &wire.StreamCreateConsumerRequest{Queue: q, Selector: "stream://r/hr/*"}
	ask(wire.TypeStreamCreateConsumer, consumer, "definition stream.create_consumer route="+q+" selector=stream://r/hr/*")
	ask(wire.TypeStreamCreateConsumer, consumer)
	ask(wire.TypeStreamWatchConsumer, watchAfterRestore(q+"w", "stream://r/hr/*"),
		"definition stream.watch_consumer route="+q+"w selector=stream://r/hr/*")
	ask(wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: cron, Cron: "@daily", Payload: []byte(key)},
		"definition schedule.create route="+cron+" cron=@daily")
	ask(wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{Route: cron, Cron: "@hourly", Payload: []byte(key),
		Queue: q, HasQueue: true, Unique: key, HasUnique: true, Replace: true, HasReplace: true},
		"definition schedule.define route="+cron+" cron=@hourly queue="+q+" settings=Replace=true")
	var batch wire.ScheduleCreateBatchRequest
	for i := range bounds.AuditSourceEventsMax + 2 {
		batch.Entries = append(batch.Entries, wire.ScheduleEntry{Route: fmt.Sprint(cron, i), Cron: "@daily"})
		want = append(want, fmt.Sprint("definition schedule.create_many route=", cron, i, " cron=@daily"))
	}
	ask(wire.TypeScheduleCreateBatch, &batch)
	ask(wire.TypeScheduleCreateBatch, &wire.ScheduleCreateBatchRequest{Entries: []wire.ScheduleEntry{{Route: "schedule://denied/a/s/o"}}})

	send := wire.QueueEnqueueRequest{Route: q, Unique: key, HasUnique: true}
	ask(wire.TypeQueueEnqueue, &send)
	send.Replace, send.HasReplace = true, true
	ask(wire.TypeQueueEnqueue, &send, "deletion queue.send route="+q+" settings=Replace=true")
	send.Route = "queue://s/a/denied"
	ask(wire.TypeQueueEnqueue, &send)
	ask(wire.TypeQueueEnqueueBatch, &wire.QueueEnqueueBatchRequest{Route: q, Entries: []wire.QueueEntry{
		{}, {Unique: key, HasUnique: true, Replace: true, HasReplace: true}}},
		"deletion queue.send_many route="+q+" settings=Replace=true")
	ask(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{
		{Kind: wire.CommitPartKindRemove, Remove: wire.CommitPartRemove{Route: "kv://r/a/k", Key: []byte(key)}},
		{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{Route: q + "2"}},
		{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{Route: q, Unique: key, HasUnique: true, Replace: true, HasReplace: true}},
		{Kind: wire.CommitPartKindPut, Put: wire.CommitPartPut{Route: connectors.Definitions, Key: []byte(key)}}}},
		"deletion commit.apply route="+q+" settings=Replace=true", "definition connector.write route="+connectors.Definitions)
	ask(wire.TypeKVRead, &wire.KVReadRequest{Route: connectors.Definitions, Key: []byte(key)})
	schemeless := strings.TrimPrefix(connectors.Definitions, "kv://")
	ask(wire.TypeKVWrite, &wire.KVWriteRequest{Route: schemeless, Key: []byte(key), Verb: wire.KVVerbRemove},
		"definition connector.write route="+connectors.Definitions)
	ask(wire.TypeKVWrite, &wire.KVWriteRequest{Route: "kv://r/a/k", Key: []byte(key), Verb: wire.KVVerbRemove})

	ask(wire.TypeQueueRemove, &wire.QueueRemoveRequest{Route: q, MessageID: 9, Force: true, HasForce: true},
		"deletion queue.cancel route="+q+" id=9 settings=Force=true")
	ask(wire.TypeQueuePurge, &wire.QueuePurgeRequest{Route: q, FinishedOnly: true, HasFinishedOnly: true},
		"deletion queue.purge route="+q+" settings=FinishedOnly=true")
	ask(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: q, KeepDead: 1000, HasKeepDead: true},
		"policy_change queue.configure route="+q+" settings=KeepDead=1000")
	ask(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: q, Endings: "stream://r/a/s", HasEndings: true},
		"policy_change queue.configure route="+q+" endings=stream://r/a/s")
	ask(wire.TypeQueuePause, &wire.QueuePauseRequest{Route: q, Group: "g", HasGroup: true, Duration: 5, HasDuration: true},
		"policy_change queue.pause route="+q+" group=g settings=Duration=5")
	ask(wire.TypeQueueCancelGroup, &wire.QueueCancelGroupRequest{Route: q, Group: "g"},
		"deletion queue.cancel_group route="+q+" group=g")
	ask(wire.TypeQueueRetryDeadLetter, &wire.QueueRetryDeadLetterRequest{Route: q, MessageID: 9},
		"change queue.retry_dead route="+q+" id=9")
	ask(wire.TypeQueueDropDeadLetter, &wire.QueueDropDeadLetterRequest{Route: q, MessageID: 9},
		"deletion queue.drop_dead route="+q+" id=9")
	ask(wire.TypeStreamSetRetention, &wire.StreamSetRetentionRequest{Route: "stream://r/a/s"}) // it only reads
	w.Close()

	log := w.log.String()
	if got := requestLines(log, "family=2 subject=contractor token_id=id-1"); !slices.Equal(got, want) {
		t.Errorf("the audit has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if strings.Contains(log, key) {
		t.Error("the log has a key or a payload")
	}
}

// the paths come from the spec, so a new one is tested too.
func TestAuditOfEveryAdminPathNamesItsTenant(t *testing.T) {
	wholeBroker := []string{settings.AdminPathBackup, settings.AdminPathClusterHandover, settings.AdminPathPageSession}
	w, _ := withRoles(t, "--audit")
	for name, path := range settings.AdminPaths {
		tenant := "family"
		if path.Tenant != "" {
			tenant = path.Tenant
		}
		_ = w.request(rootToken, name+"?"+tenant+"=2").Body.Close() // it is recorded even if it fails
	}
	w.Close()
	log := w.log.String()
	for name, path := range settings.AdminPaths {
		event, family, effect := "admin_read", 2, ""
		if path.Changes {
			event, effect = "admin_change", " effect="+path.Audit
		}
		if slices.Contains(wholeBroker, name) {
			family = 0
		}
		line := regexp.MustCompile(fmt.Sprintf(`event=%s family=%d .* path=%s%s\r?\n`, event, family, regexp.QuoteMeta(name), effect))
		if logged := line.MatchString(log); logged != (path.Audit != "") {
			t.Errorf("%s has the audit %q; a line matches %v: %v", name, path.Audit, line, logged)
		}
	}
}
