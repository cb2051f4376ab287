package wiretest

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/reference"
)

// Every code is found by its number and has its name and dotted text.
func TestCodes(t *testing.T) {
	for _, want := range wire.Codes {
		info, known := want.Code.Info()
		if !known || info != want {
			t.Errorf("code %d is %+v", want.Code, info)
		}
		if want.Code.String() != want.Name || info.Text != strings.Replace(strings.ToLower(want.Name), "_", ".", 1) {
			t.Errorf("code %d: texts %s, %s", want.Code, want.Code, info.Text)
		}
	}
	if info, known := wire.Code(4242).Info(); known || info.Retry != wire.RetryNever || wire.Code(4242).String() != "code 4242" {
		t.Errorf("an unknown code is %+v (E-04)", info)
	}
}

// The default limits are those of the table.
func TestBoundsTable(t *testing.T) {
	limits := bounds.Default()
	for _, b := range bounds.All {
		if got, ok := limits.Get(b.Name); !ok || got != b.Default {
			t.Errorf("%s: the default is %d", b.Name, got)
		}
	}
}

// An operator may set what is marked so, to at least its smallest value, and nothing else.
func TestSetLimits(t *testing.T) {
	for _, b := range bounds.All {
		limits := bounds.Default()
		err := limits.Set(b.Name, b.Default+1)
		got, _ := limits.Get(b.Name)
		if b.OperatorMayChange && (err != nil || got != b.Default+1) || !b.OperatorMayChange && (err == nil || got != b.Default) {
			t.Errorf("%s: %d, %v", b.Name, got, err)
		}
		if err := limits.Set(b.Name, b.Least-1); err == nil {
			t.Errorf("%s: %d was accepted", b.Name, b.Least-1)
		}
		if err := limits.Set(b.Name, b.Least); b.OperatorMayChange && err != nil {
			t.Error(err)
		}
		// For these, 0 switches something off (W-66, Q-17, Q-18, Q-49, Q-202, A-28, passing and the small window of a stream consumer,
		// the metrics of single queues, and the budget of Q-25). For the excess of flows, it selects a quarter of the limit.
		// For queue_overtaken_ms, it selects queue_stall_ms.
		optional := []string{"heartbeat_ms", "queue_loss_window_ms", "queue_attempts_max", "queue_lenient_losses",
			"connections_per_address_max", "queue_metrics_series_max", "stream_consumer_metrics_series_max",
			"stream_consumer_passed_streams_max", "stream_consumer_small_window_max", "queue_index_total_bytes_max",
			"queue_flow_excess_bytes_max", "queue_overtaken_ms", "queue_failure_bytes_max"}
		if b.Least == 0 && b.OperatorMayChange && !slices.Contains(optional, b.Name) {
			t.Errorf("%s can be 0", b.Name)
		}
	}
	limits := bounds.Default()
	if err := limits.Set("no_such_bound", 1); err == nil {
		t.Error("an unknown name was accepted")
	}
	if _, ok := limits.Get("no_such_bound"); ok {
		t.Error("an unknown name was found")
	}
}

// Every message is found by its number; reserved and unassigned numbers are told apart.
func TestMessages(t *testing.T) {
	for _, m := range wire.Messages {
		if info, known := wire.LookupMessage(m.Type); !known || info.Type != m.Type || info.Reserved {
			t.Errorf("%v is %+v", m.Type, info)
		}
	}
	for _, n := range []wire.MessageType{250, 254, 481, 499, 955, 969} {
		if info, known := wire.LookupMessage(n); !known || !info.Reserved {
			t.Errorf("%d is not reserved", n)
		}
	}
	for _, n := range []wire.MessageType{0, 201, 205, 404, 405, 406, 411, 65535} {
		if info, known := wire.LookupMessage(n); known {
			t.Errorf("%d is %+v", n, info)
		}
	}
}

// The reasons of 5011 are in check order with their fixed texts.
func TestCursorMisuse(t *testing.T) {
	var texts []string
	for _, row := range reference.Rows(t, (*reference.Docs).CursorMisuses) {
		if !slices.Contains(texts, row.Reason) {
			texts = append(texts, row.Reason)
		}
	}
	for i, want := range texts {
		if got := wire.LeaseCursorMisuse(i + 1).String(); got != want {
			t.Errorf("reason %d is %q, not %q", i+1, got, want)
		}
	}
	if got := wire.LeaseCursorMisuse(len(texts) + 1).String(); !strings.HasPrefix(got, "unknown") {
		t.Errorf("there is a further reason %q", got)
	}
}

// Every generated grammar is one that package pattern works with.
func TestGrammars(t *testing.T) {
	for scheme, g := range route.ByScheme {
		if g.Scheme != scheme {
			t.Errorf("%s has the scheme %s", scheme, g.Scheme)
		}
		if err := g.Validate(); err != nil {
			t.Error(err)
		}
	}
	if len(route.ByScheme) < 7 || len(route.ByScheme) != len(route.Grammars) {
		t.Errorf("%d schemes", len(route.ByScheme))
	}
}

// Capabilities: what is announced, names of known and unknown bits.
// Clauses: D-6.
func TestCapabilities(t *testing.T) {
	const own = 0xffff << 48 // a test's copy of the spec may use these
	if got := wire.Capabilities(1 << 47).Names(); len(got) != 1 || got[0] != "bit 47" {
		t.Error(got)
	}
	c := wire.AnnouncedCapabilities&^own | 1<<46
	if got := strings.Join(c.Names(), " "); got != "correlation session_metadata kv_scan_exclusive rpc_cancellation lifecycle live_inventory transfer jobs schedule_jobs slow_handlers one_request commits levels workers tickets token_refresh job_control stream_control kv_control call_headers job_starts job_endings consumer_watch kv_updates no_echo job_steering flows orderly_close flow_scope job_states job_history flow_journal bit 46" {
		t.Error(got)
	}
	if !c.Has(wire.CapLifecycle|wire.CapCorrelation) || c.Has(wire.CapLifecycle|1<<45) {
		t.Error("Has does not ask for all bits")
	}
}

// E-02: which form a refusal has; E-03: messages are cut at a character boundary; E-05: a plain one has no code.
// Clauses: D-6, E-04.
func TestRefusals(t *testing.T) {
	longest := strings.Repeat("é", bounds.ErrorMessageMax/2)
	cases := []struct {
		name  string
		value []byte
		want  wire.Refusal
		ok    bool
	}{
		{"coded", wire.AppendCoded(nil, wire.CodeLeaseHeld, "busy"), wire.Refusal{Code: wire.CodeLeaseHeld, Message: "busy", HasCode: true}, true},
		{"plain", wire.AppendPlain(nil, "busy"), wire.Refusal{Message: "busy"}, true},
		{"stream", wire.AppendStreamCoded(nil, wire.CodeStreamBusy, ""), wire.Refusal{Code: wire.CodeStreamBusy, HasCode: true}, true},
		{"empty plain", wire.AppendPlain(nil, ""), wire.Refusal{}, true},
		{"unknown code", wire.AppendCoded(nil, 4242, "x"), wire.Refusal{Code: 4242, Message: "x", HasCode: true}, true},
		{"E-03 cut when sent", wire.AppendPlain(nil, longest+"é"), wire.Refusal{Message: longest}, true},
		{"E-03 cut at a character", wire.AppendPlain(nil, "x"+longest), wire.Refusal{Message: "x" + longest[:bounds.ErrorMessageMax-2]}, true},
		{"E-03 cut when received", append([]byte{1, 0, 0, 4, 0}, long(1024)...), wire.Refusal{Message: long(bounds.ErrorMessageMax)}, true},
		{"no UTF-8 when sent", wire.AppendPlain(nil, "a\xffb"), wire.Refusal{Message: "a?b"}, true},
		{"no UTF-8 when received", []byte{1, 0, 0, 0, 1, 0xff}, wire.Refusal{}, false},
		{"both forms hold: coded", []byte{1, 0, 0, 0, 4, 0, 0, 0, 0}, wire.Refusal{Code: 4, HasCode: true}, true},
		{"success", []byte{0, 0, 0, 0, 0}, wire.Refusal{}, false},
		{"other status", []byte{3, 0, 0, 0, 0}, wire.Refusal{}, false},
		{"E-01 bytes left over", append(wire.AppendPlain(nil, "busy"), 0), wire.Refusal{}, false},
		{"cut off", wire.AppendCoded(nil, 1, "busy")[:8], wire.Refusal{}, false},
		{"empty", nil, wire.Refusal{}, false},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			got, ok := wire.DecodeRefusal(c.value)
			if got != c.want || ok != c.ok || !utf8.ValidString(got.Message) {
				t.Errorf("%+v, %v", got, ok)
			}
		})
	}
}

// A success of any operation is no refusal, and the other way round.
// Clauses: E-01.
func TestSuccessIsNoRefusal(t *testing.T) {
	refusal := wire.AppendCoded(nil, wire.CodeLeaseHeld, "busy")
	for _, m := range wire.Messages {
		if m.Part != wire.Success {
			continue
		}
		b := example(newBuilder(nil), m, 1)
		if r, ok := wire.DecodeRefusal(b); ok {
			t.Errorf("%s: a success is the refusal %+v", m.Name, r)
		}
		if err := codec.AsError(m.NewView().DecodeValue(refusal)); err == nil || err.Kind != codec.BadConst || err.Offset != 0 {
			t.Errorf("%s: a refusal was read: %v", m.Name, err)
		}
	}
}

// Texts with placeholders.
// Clauses: W-93.
func TestTexts(t *testing.T) {
	for got, want := range map[string]string{
		wire.TextHeldByOther("w1"): "HeldByOther: w1",
		wire.TextQueueFull(100):    "QueueFull: 100 pending",
		wire.TextWildcardSubscriptionLimit(bounds.WildcardSubsPerSessionMax): "wildcard subscription limit exceeded (128 per session)",
		wire.TextTotalSubscriptionLimit(bounds.SubsPerSessionMax):            "total subscription limit exceeded (1024 per session)",
	} {
		if got != want {
			t.Errorf("%q, not %q", got, want)
		}
	}
}
