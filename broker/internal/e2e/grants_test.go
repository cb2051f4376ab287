package e2e_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// allowedBy lists the grants that allow each level of access.
var allowedBy = map[string]string{
	"read": "read *", "write": "write *", "all": "*",
	"send": "send write *", "consume": "consume write *", "call": "call write *", "serve": "serve *",
	"await": "await write *",
}

// exampleOf returns a golden request of an operation that names a route, if the operation takes any.
func exampleOf(t *testing.T, p wire.Permission) []byte {
	domain, _, _ := strings.Cut(p.Type.String(), ".")
	text, err := os.ReadFile("../../../generated/vectors/" + domain + ".json")
	var file struct {
		Vectors []struct {
			Message, Form, Verdict string
			Bytes                  any // hexadecimal, unless the record is long
			Value                  map[string]any
		}
	}
	if err := errors.Join(err, json.Unmarshal(text, &file)); err != nil {
		t.Fatal(domain, err)
	}
	for _, v := range file.Vectors {
		named := p.Everything || strings.Contains(fmt.Sprint(v.Value), p.Scheme+"://")
		readOnly := p.Type == wire.TypeKVBegin && v.Value["mode"] == 0.0 // it needs only read
		digits, short := v.Bytes.(string)
		if v.Message == p.Type.String() && v.Form == "request" && v.Verdict == "accept" && short && named && !readOnly {
			record, err := hex.DecodeString(digits)
			if err != nil {
				t.Fatal(err)
			}
			return record
		}
	}
	t.Fatalf("no vector of %v", p.Type)
	return nil
}

// isDenied sends a request that is always answered, and reports whether its reply is a denial.
func isDenied(c *rawclient.Client, record []byte) bool {
	c.Send(record)
	return bytes.Contains(c.Receive().Value, []byte(wire.TextPermissionDenied))
}

// isFirstDenied is isDenied for a request that may get no reply. A denial comes before the answer to a later PING,
// unless it waits for the reply to an earlier request (W-41), so this must be the session's first request.
func isFirstDenied(t *testing.T, c *rawclient.Client, record []byte) (denied bool) {
	c.Send(record)
	c.Request(0, wire.TypePing, &wire.Ping{})
	for received := c.Receive(); received.Type != wire.TypePong; received = c.Receive() {
		denied = denied || bytes.Contains(received.Value, []byte(wire.TextPermissionDenied))
	}
	return denied
}

// the operations, their levels and the requests all come from the spec, so a new operation is tested too.
//
//fitz:tier bulky
func TestEveryOperationAgainstEveryGrant(t *testing.T) {
	b := startGuarded(t, "dev=1")
	grants := map[string][]string{"queue": {"send", "consume", "await"}, "rpc": {"call", "serve"}}
	for _, p := range wire.Permissions {
		record := exampleOf(t, p)
		for _, grant := range append([]string{"read", "write", "*"}, grants[p.Scheme]...) {
			t.Run(fmt.Sprint(p.Type, "#", grant), func(t *testing.T) {
				permissions := []string{p.Scheme + "://**#" + grant}
				if p.Scheme != "queue" { // a schedule may name a queue
					permissions = append(permissions, "queue://**")
				}
				c := rawclient.Dial(t, rawclient.TCP, brokertest.Address(b, rawclient.TCP))
				c.Send(rawclient.Record(wire.TypeConnect, mint(t, "dev", permissions...)))
				c.Expect(0, wire.TypeServerHello)
				c.Request(0, wire.TypeClientHello, &wire.ClientHello{Capabilities: ^wire.Capabilities(0), SDKName: "raw"})
				allowed := slices.Contains(strings.Fields(allowedBy[p.Level.String()]), grant)
				if denied := isFirstDenied(t, c, record); denied == allowed {
					t.Errorf("it needs %v, and denied is %v", p.Level, denied)
				}
			})
		}
	}
}

// a commit and a schedule need on a queue what the request of their own would need.
func TestNarrowGrantsInCommitsAndSchedules(t *testing.T) {
	const queue = "queue://r/a/q"
	b := startGuarded(t, "dev=1")
	send := rawclient.Encode(t, wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{
		{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{Route: queue}}}})
	complete := rawclient.Encode(t, wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{
		{Kind: wire.CommitPartKindComplete, Complete: wire.CommitPartComplete{Route: queue, MessageID: 1}}}})
	define := rawclient.Encode(t, wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{
		Route: "schedule://r/a/s/run", Cron: "0 0 1 1 *", Queue: queue, HasQueue: true})
	for grant, want := range map[string][3]bool{"send": {false, true, false}, "consume": {true, false, true}} {
		c := rawclient.Dial(t, rawclient.TCP, brokertest.Address(b, rawclient.TCP))
		enter(t, c, "dev", queue+"#"+grant, "schedule://**")
		if got := [3]bool{isDenied(c, send), isDenied(c, complete), isDenied(c, define)}; got != want {
			t.Errorf("#%s: sending, completing and scheduling are denied: %v, want %v", grant, got, want)
		}
	}
}

// a wildcard does not reach the definitions of connectors.
func TestOnlyANamedRealmWritesConnectors(t *testing.T) {
	open, protected := startGuarded(t, "dev=1", "--protect-connectors=false"), startGuarded(t, "dev=1")
	begin := func(route string, mode wire.KVTxMode) []byte {
		return rawclient.Encode(t, wire.TypeKVBegin, &wire.KVBeginRequest{Route: route, Mode: mode})
	}
	for i, c := range []struct {
		permission string
		denied     bool
	}{
		{"kv://**", true}, {"kv://*/connectors/*", true}, {"kv://**/connectors/**", true},
		{"kv://fitz-connect/**", false}, {"kv://fitz-connect/connectors/*", false},
	} {
		route := fmt.Sprint("kv://fitz-connect/connectors/", i)
		client := rawclient.Dial(t, rawclient.TCP, brokertest.Address(protected, rawclient.TCP))
		enter(t, client, "dev", c.permission, "kv://*/other/*")
		if got := isDenied(client, begin(route, wire.KVTxModeReadWrite)); got != c.denied {
			t.Errorf("%s: denied is %v", c.permission, got)
		}
		if isDenied(client, begin(route, wire.KVTxModeReadOnly)) || isDenied(client, begin(fmt.Sprint("kv://r/other/", i), wire.KVTxModeReadWrite)) {
			t.Errorf("%s: reading, or writing elsewhere, is denied", c.permission)
		}
		client = rawclient.Dial(t, rawclient.TCP, brokertest.Address(open, rawclient.TCP))
		enter(t, client, "dev", c.permission)
		if isDenied(client, begin(route, wire.KVTxModeReadWrite)) {
			t.Errorf("%s is denied although the setting is off", c.permission)
		}
	}
}

func TestEachFamilyHasItsShareOfQueueMetrics(t *testing.T) {
	b := startGuarded(t, "big=1,small=2,idle=3,large=4", "--queue-metrics", "queue://**", "--limit", "queue_metrics_series_max=56")
	for family, queues := range map[string]int{"big": 10, "small": 1, "large": 10} {
		c := rawclient.Dial(t, rawclient.TCP, brokertest.Address(b, rawclient.TCP))
		enter(t, c, family, "queue://**#send")
		for i := range queues {
			c.Request(1, wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: fmt.Sprint("queue://r/a/", i)})
			c.Expect(1, wire.TypeQueueEnqueue)
		}
	}
	_, text := askAdmin(t, b, settings.AdminPathMetrics)
	for family, want := range map[int]int{1: 3, 2: 1, 3: 0, 4: 3} {
		if got := strings.Count(text, fmt.Sprintf(`fitz_queue_route_sent_total{family="%d"`, family)); got != want {
			t.Errorf("family %d has the metrics of %d queues, want %d", family, got, want)
		}
	}
	if !strings.Contains(text, "fitz_queue_routes_omitted 14\n") {
		t.Error("the omitted queues are not counted")
	}
}
