package e2e_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	routes "github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// checkedCase is a request, and how an operator describes it to fitz token check.
type checkedCase struct {
	record  []byte
	targets []string
	with    []string
	// prepare is a request that a session with every permission makes first.
	prepare []byte
}

// flowQueue has the broker's first job, which the cases use as a parent.
const flowQueue = "queue://r/a/flow"

// casesOfHandlers returns the requests whose access a handler decides, with each of their conditions.
func casesOfHandlers(t *testing.T) map[wire.MessageType][]checkedCase {
	const q, s, k, cron = "queue://r/a/q", "stream://r/a/s", "kv://r/a/k", "schedule://r/a/s/run"
	cases := map[wire.MessageType][]checkedCase{}
	var prepare []byte
	add := func(typ wire.MessageType, request rawclient.Encoder, with string, targets ...string) {
		cases[typ] = append(cases[typ], checkedCase{rawclient.Encode(t, typ, request), targets, strings.Fields(with), prepare})
	}
	add(wire.TypeKVBegin, &wire.KVBeginRequest{Route: k, Mode: wire.KVTxModeReadWrite}, "", k)
	add(wire.TypeKVBegin, &wire.KVBeginRequest{Route: k, Mode: wire.KVTxModeReadOnly}, "read_only", k)
	add(wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{Route: cron, Cron: "@daily"}, "", cron)
	add(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: q, HasEndings: true}, "", q)
	add(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: q, Endings: s, HasEndings: true}, "", q, s)
	commit := func(part wire.CommitPart, with, target string) {
		add(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{part}}, with, target)
	}
	for with, replace := range map[string]bool{"": false, "replace": true} {
		add(wire.TypeQueueEnqueue,
			&wire.QueueEnqueueRequest{Route: q, Unique: "u", HasUnique: true, Replace: replace, HasReplace: replace}, with, q)
		add(wire.TypeQueueEnqueueBatch, &wire.QueueEnqueueBatchRequest{Route: q, Entries: []wire.QueueEntry{
			{}, {Unique: "u", HasUnique: true, Replace: replace, HasReplace: replace}}}, with, q)
		add(wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{Route: cron, Cron: "@daily", Queue: q, HasQueue: true,
			Unique: "u", HasUnique: true, Replace: replace, HasReplace: replace}, with, cron, q)
		commit(wire.CommitPart{Kind: wire.CommitPartKindSend,
			Send: wire.CommitPartSend{Route: q, Unique: "u", HasUnique: true, Replace: replace, HasReplace: replace}}, with, q)
	}
	key := []byte("k")
	put := wire.CommitPart{Kind: wire.CommitPartKindPut, Put: wire.CommitPartPut{Route: k, Key: key}}
	commit(put, "", k)
	commit(wire.CommitPart{Kind: wire.CommitPartKindInsert, Insert: wire.CommitPartInsert{Route: k, Key: key}}, "", k)
	commit(wire.CommitPart{Kind: wire.CommitPartKindRemove, Remove: wire.CommitPartRemove{Route: k, Key: key}}, "", k)
	commit(wire.CommitPart{Kind: wire.CommitPartKindIncrement, Increment: wire.CommitPartIncrement{Route: k, Key: key}}, "", k)
	commit(wire.CommitPart{Kind: wire.CommitPartKindCheck, Check: wire.CommitPartCheck{Route: k, Key: key}}, "check", k)
	commit(wire.CommitPart{Kind: wire.CommitPartKindAppend, Append: wire.CommitPartAppend{Route: s}}, "", s)
	commit(wire.CommitPart{Kind: wire.CommitPartKindComplete, Complete: wire.CommitPartComplete{Route: q, MessageID: 1}}, "complete", q)
	add(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{put},
		Fence: wire.CommitFence{Route: "lease://r/a/l", FencingToken: 1}, HasFence: true}, "", k, "lease://r/a/l")
	for _, target := range []string{q, s, k, "rpc://r/a"} {
		add(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: target}, "", target)
	}
	add(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: q, Value: true, HasValue: true}, "value", q)

	parent := wire.QueueParent{Route: flowQueue, ID: 1, Step: "children"}
	child := &wire.QueueEnqueueRequest{Route: flowQueue, Parent: parent, HasParent: true}
	add(wire.TypeQueueEnqueue, child, "parent", flowQueue)
	add(wire.TypeQueueEnqueueBatch, &wire.QueueEnqueueBatchRequest{Route: flowQueue, Entries: []wire.QueueEntry{{}},
		Parent: parent, HasParent: true}, "parent", flowQueue)
	commit(wire.CommitPart{Kind: wire.CommitPartKindSend,
		Send: wire.CommitPartSend{Route: flowQueue, Parent: wire.CommitParent(parent), HasParent: true}}, "parent", flowQueue)
	prepare = rawclient.Encode(t, wire.TypeQueueEnqueue, child)
	add(wire.TypeQueueStepJobs, &wire.QueueStepJobsRequest{Route: flowQueue, MessageID: parent.ID, Name: parent.Step}, "", flowQueue)

	create, remove := &wire.StreamCreateConsumerRequest{Queue: q, Selector: s}, &wire.StreamDeleteConsumerRequest{Queue: q}
	prepare = rawclient.Encode(t, wire.TypeStreamDeleteConsumer, remove)
	add(wire.TypeStreamCreateConsumer, create, "", s, q)
	watch := watchAfterRestore(q, s)
	add(wire.TypeStreamWatchConsumer, watch, "", s, q)
	prepare = rawclient.Encode(t, wire.TypeStreamCreateConsumer, create)
	add(wire.TypeStreamCreateConsumer, create, "existing", s, q)
	add(wire.TypeStreamWatchConsumer, watch, "existing", s, q)
	add(wire.TypeStreamUpdateConsumer, &wire.StreamUpdateConsumerRequest{Queue: q, Selector: s}, "", s, q)
	add(wire.TypeStreamSeekConsumer, &wire.StreamSeekConsumerRequest{Queue: q}, "", q, s)
	add(wire.TypeStreamDeleteConsumer, remove, "", q)
	add(wire.TypeStreamConsumerInfo, &wire.StreamConsumerInfoRequest{Queue: q}, "", q)
	return cases
}

// watchAfterRestore returns a watch whose receipt is from other data, so that it creates a missing consumer.
func watchAfterRestore(queue, selector string) *wire.StreamWatchConsumerRequest {
	receipt := store.AppendNumbers(nil, 1, 1)
	return &wire.StreamWatchConsumerRequest{Queue: queue, Selector: selector, Receipt: receipt, HasReceipt: true}
}

// dialWith opens a session that has every capability and the given permissions.
func dialWith(t *testing.T, b *broker.Broker, permissions ...string) *rawclient.Client {
	c := rawclient.Dial(t, rawclient.TCP, brokertest.Address(b, rawclient.TCP))
	c.Send(rawclient.Record(wire.TypeConnect, mint(t, "dev", permissions...)))
	c.Expect(0, wire.TypeServerHello)
	c.Request(0, wire.TypeClientHello, &wire.ClientHello{Capabilities: ^wire.Capabilities(0), SDKName: "raw"})
	return c
}

// grantSets returns every combination of one choice of grants for each target's scheme.
func grantSets(targets []string) [][]string {
	narrow := map[string][]string{"queue": {"send", "consume", "await", "send consume"}, "rpc": {"call", "serve"}}
	sets := [][]string{{"notice://elsewhere#read"}} // a JWT needs some permission
	for _, target := range targets {
		scheme, _, _ := strings.Cut(target, "://")
		var extended [][]string
		for _, choice := range append([]string{"", "read", "write", "*"}, narrow[scheme]...) {
			for _, set := range sets {
				set = slices.Clone(set)
				for access := range strings.FieldsSeq(choice) {
					set = append(set, scheme+"://**#"+access)
				}
				extended = append(extended, set)
			}
		}
		sets = extended
	}
	return sets
}

// checkAllows returns the answer of fitz token check.
func checkAllows(t *testing.T, action string, c checkedCase, permissions []string) bool {
	q := auth.Question{Action: action, With: c.with}
	for _, text := range c.targets {
		scheme, _, _ := strings.Cut(text, "://")
		target, err := routes.ByScheme[scheme].ParseGrant(text)
		if err != nil {
			t.Fatal(err)
		}
		q.Targets = append(q.Targets, target)
	}
	var grants []auth.Grant
	for _, entry := range permissions {
		g, ok := auth.ParseGrant(entry)
		if !ok {
			t.Fatal("malformed:", entry)
		}
		grants = append(grants, g)
	}
	answer, err := auth.Config{OpenConnectors: true}.Check(grants, q)
	if err != nil {
		t.Fatal(err)
	}
	return answer.Allowed()
}

// the requests come from the spec, so an access that a new handler checks must be declared there.
//
//fitz:tier bulky
func TestTokenCheckAgreesWithTheBroker(t *testing.T) {
	// The target kv://** stands for the route of an example, so it must not count as the connectors' realm.
	b, written := startGuarded(t, "dev=1", "--protect-connectors=false"), casesOfHandlers(t)
	owner := dialWith(t, b, "stream://**", "queue://**")
	if isDenied(owner, rawclient.Encode(t, wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: flowQueue})) {
		t.Fatal("the parent is denied")
	}
	for _, action := range wire.Actions {
		cases := written[action.Type]
		if len(action.Needs) == 0 {
			t.Run(action.Type.String(), func(t *testing.T) {
				record := exampleOf(t, wire.Permission{Type: action.Type, Everything: true})
				if isFirstDenied(t, dialWith(t, b, "notice://elsewhere#read"), record) {
					t.Error("it needs an access that the spec does not declare")
				}
			})
			continue
		}
		first := action.Needs[0]
		if cases == nil {
			record := exampleOf(t, wire.Permission{Type: action.Type, Scheme: first.Scheme, Everything: first.Everything})
			cases = []checkedCase{{record: record, targets: []string{first.Scheme + "://**"}}}
		}
		for _, need := range action.Needs {
			if !slices.ContainsFunc(cases, func(c checkedCase) bool {
				return (need.With == "" || slices.Contains(c.with, need.With)) && strings.Contains(fmt.Sprint(c.targets), need.Scheme+"://")
			}) {
				t.Errorf("%v: casesOfHandlers has no request that needs %+v", action.Type, need)
			}
		}
		for _, c := range cases {
			for _, permissions := range grantSets(c.targets) {
				t.Run(fmt.Sprint(action.Type, c.with, permissions[1:]), func(t *testing.T) {
					if c.prepare != nil && isDenied(owner, c.prepare) {
						t.Fatal("the preparation is denied")
					}
					client := dialWith(t, b, permissions...)
					var denied bool
					if written[action.Type] != nil { // a handler may deny it after the answer to a PING
						denied = isDenied(client, c.record)
					} else {
						denied = isFirstDenied(t, client, c.record)
					}
					if allowed := checkAllows(t, action.Type.String(), c, permissions); allowed == denied {
						t.Errorf("on %v, the check allows it: %v; the broker denies it: %v", c.targets, allowed, denied)
					}
				})
			}
		}
	}
}
