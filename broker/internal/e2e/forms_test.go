package e2e_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/reference"
)

// failure is a request that is refused.
type failure struct {
	typ     wire.MessageType
	value   []byte
	code    wire.Code
	ingress bool
}

// durableForms returns the rows of spec/fixtures/error-forms.md for the requests of the durable domains: the form of each, and a malformed value.
func durableForms(t *testing.T) (forms map[wire.MessageType]string, malformed []failure) {
	forms = map[wire.MessageType]string{}
	rows := reference.Rows(t, func(d *reference.Docs) ([]reference.Row, error) {
		table, err := d.Table("fixtures/error-forms.md", "", "operations", "form", "code of a malformed value", "code of a bad route or pattern")
		return table.Rows, err
	})
	for _, row := range rows {
		for span := range strings.SplitSeq(row.Cells[0], ", ") {
			var first, last wire.MessageType
			var code wire.Code
			_, _ = fmt.Sscanf(span, "%d–%d", &first, &last) // the second number may be absent
			if _, err := fmt.Sscanf(row.Cells[2], "%d", &code); err != nil {
				t.Fatal(row, err)
			}
			for typ := first; typ <= max(first, last); typ++ {
				if domain, _, _ := strings.Cut(typ.String(), "."); strings.Contains("kv queue stream schedule", domain) {
					forms[typ], malformed = row.Cells[1], append(malformed, failure{typ, []byte{0xFF}, code, true})
				}
			}
		}
	}
	if len(forms) != 33 {
		t.Fatalf("%d requests: %v", len(forms), forms)
	}
	return forms, malformed
}

// durableFailures are refused in a session that may use the realm r, and holds stream://r/a/busy.
func durableFailures(t *testing.T) (all []failure) {
	add := func(ingress bool, typ wire.MessageType, m rawclient.Encoder, code wire.Code) {
		value, err := m.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, failure{typ, value, code, ingress})
	}
	entry := wire.ScheduleEntry{Route: "schedule://r/a/k/o", Cron: "* * * * *"}
	foreign := wire.ScheduleEntry{Route: "schedule://s/a/k/o", Cron: "* * * * *"}
	add(true, wire.TypeKVBegin, &wire.KVBeginRequest{Route: "kv://s/a/k"}, wire.CodeKVUnauthorized)
	add(true, wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: "queue://s/a/k", MessageID: 1}, wire.CodeQueueUnauthorized)
	add(true, wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: "queue://r", MessageID: 1}, wire.CodeQueueBadRequest)
	add(true, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: "stream://s/a/k"}, wire.CodeStreamUnauthorized)
	add(true, wire.TypeStreamRead, &wire.StreamReadRequest{Selector: "stream://**"}, wire.CodeStreamUnauthorized)
	add(true, wire.TypeStreamLast, &wire.StreamLastRequest{Route: "stream://s/*/*"}, wire.CodeStreamUnauthorized)
	add(true, wire.TypeStreamSubscribe, &wire.StreamSubscribeRequest{Selector: "stream://r/a/**"}, wire.CodeStreamInvalidSelector)
	add(true, wire.TypeScheduleCreateBatch, &wire.ScheduleCreateBatchRequest{Entries: []wire.ScheduleEntry{foreign}}, wire.CodeScheduleUnauthorized)

	add(false, wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: 9, Route: "kv://r/a/k"}, wire.CodeKVTransactionNotFound)
	add(false, wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: "queue://r/a/k", MessageID: 1}, wire.CodeQueueNotFound)
	add(false, wire.TypeQueueExtend, &wire.QueueExtendRequest{Route: "queue://r/a/k", MessageID: 1, Reservation: 1}, wire.CodeQueueNotFound)
	add(false, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: "stream://r/a/busy"}, wire.CodeStreamSessionAlreadyActive)
	add(false, wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: 99}, wire.CodeStreamSessionNotFound)
	add(false, wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: 99}, wire.CodeStreamSessionNotFound)
	add(false, wire.TypeStreamRollback, &wire.StreamRollbackRequest{AppendSession: 99}, wire.CodeStreamSessionNotFound)
	add(false, wire.TypeStreamRead, &wire.StreamReadRequest{Selector: "stream://r/**", HasFilter: true}, wire.CodeStreamFilterInvalidPayload)
	add(false, wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: entry.Route, Cron: "never"}, wire.CodeScheduleInvalidCron)
	add(false, wire.TypeScheduleCreateBatch, &wire.ScheduleCreateBatchRequest{Entries: []wire.ScheduleEntry{entry, entry}}, wire.CodeScheduleParseError)
	add(false, wire.TypeScheduleCreateBatch, &wire.ScheduleCreateBatchRequest{}, wire.CodeScheduleParseError)

	add(false, wire.TypeKVSubscribe, &wire.KVSubscribeRequest{Pattern: "kv://r/*/k"}, wire.CodeKVSubscriptionLimit)
	add(false, wire.TypeQueueSubscribe, &wire.QueueSubscribeRequest{Pattern: "queue://r/*/k"}, wire.CodeQueueSubscriptionLimit)
	add(false, wire.TypeStreamSubscribe, &wire.StreamSubscribeRequest{Selector: "stream://r/*/k"}, wire.CodeStreamSubscriptionLimit)
	add(false, wire.TypeScheduleSubscribe, &wire.ScheduleSubscribeRequest{Selector: "schedule://r/*/k/o"}, wire.CodeScheduleSubscriptionLimit)
	return all
}

// useUpWildcards registers as many wildcards as a session may, in each durable domain.
func useUpWildcards(c *rawclient.Client) {
	for typ, format := range map[wire.MessageType]string{
		wire.TypeKVSubscribe: "kv://r/%d/*", wire.TypeQueueSubscribe: "queue://r/%d/*",
		wire.TypeStreamSubscribe: "stream://r/%d/*", wire.TypeScheduleSubscribe: "schedule://r/%d/*/*",
	} {
		for i := range bounds.WildcardSubsPerSessionMax {
			c.Request(0, typ, &wire.StreamSubscribeRequest{Selector: fmt.Sprintf(format, i)})
		}
		for range bounds.WildcardSubsPerSessionMax {
			c.Expect(0, typ)
		}
	}
}

// C-09, C-58, S-32, W-63: errors.md section 5 for the durable domains, with each value of stream_error_form.
func TestErrorFormsOfDurableDomains(t *testing.T) {
	forms, failures := durableForms(t)
	failures = append(failures, durableFailures(t)...)
	for _, setting := range []string{"auto", "plain", "coded"} {
		for _, negotiated := range []bool{false, true} {
			b := startGuarded(t, "dev=1", "--stream-error-form", setting)
			c := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP))
			c.Send(rawclient.Record(wire.TypeConnect, mint(t, "dev", "kv://r/**#*", "queue://r/**#*", "stream://r/**#*", "schedule://r/**#*")))
			if c.Expect(0, wire.TypeServerHello); negotiated {
				c.Negotiate()
			}
			useUpWildcards(c)
			c.Request(0, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: "stream://r/a/busy"})
			c.Expect(0, wire.TypeStreamBegin)
			for _, f := range failures {
				for _, label := range []uint64{0, 7} {
					record := rawclient.Record(f.typ, f.value)
					if label != 0 {
						record = rawclient.Labelled(label, record)
					}
					c.Send(record)
					got := c.Expect(label, f.typ)
					refusal, _ := wire.DecodeRefusal(got)
					want := wire.AppendPlain(nil, refusal.Message)
					switch form := forms[f.typ]; {
					case negotiated, form == "C", form == "P" && f.ingress && label != 0:
						want = wire.AppendCoded(nil, f.code, refusal.Message)
					case form == "S" && (setting == "coded" || setting == "auto" && label != 0):
						want = wire.AppendStreamCoded(nil, f.code, refusal.Message)
					}
					if string(got) != string(want) || refusal.Message == "" {
						t.Errorf("%s, negotiated %v, label %d, %v: %q, want %q", setting, negotiated, label, f.typ, got, want)
					}
				}
			}
		}
	}
}
