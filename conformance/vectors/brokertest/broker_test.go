package brokertest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/conformance/vectors"
	"github.com/fitzwire/fitz/fitztest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const root = "../../../"

// patience ends a test whose broker does not answer; no test waits for it.
const patience = 20 * time.Second

// wire is one raw session with a broker over WebSocket, where the reason of a close can be seen.
type wire struct {
	t    *testing.T
	s    *oracle.Spec
	conn *websocket.Conn
	ctx  context.Context
}

func dial(t *testing.T, s *oracle.Spec, b *fitztest.Broker) *wire {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	transport := &http.Transport{DialContext: b.DialDirect, DisableKeepAlives: true}
	conn, _, err := websocket.Dial(ctx, b.URL(), &websocket.DialOptions{HTTPClient: &http.Client{Transport: transport}})
	if err != nil {
		t.Fatal(err)
	}
	conn.SetReadLimit(s.Bound("frame_recv_max"))
	t.Cleanup(func() { _ = conn.CloseNow() })
	return &wire{t, s, conn, ctx}
}

func (w *wire) send(message []byte) {
	w.t.Helper()
	if err := w.conn.Write(w.ctx, websocket.MessageBinary, message); err != nil {
		w.t.Fatal(err)
	}
}

func (w *wire) record(name string, v oracle.Value) []byte {
	w.t.Helper()
	record, err := w.s.Encode(name, oracle.Control, v)
	if err != nil {
		w.t.Fatal(err)
	}
	return record
}

// read is the records of the next transport message, or the close.
func (w *wire) read() ([]oracle.Record, *websocket.CloseError) {
	w.t.Helper()
	_, message, err := w.conn.Read(w.ctx)
	var closed websocket.CloseError
	if errors.As(err, &closed) {
		return nil, &closed
	}
	if err != nil {
		w.t.Fatal(err)
	}
	records, fault := w.s.SplitMessage(oracle.Down, message)
	if fault != nil {
		w.t.Errorf("the broker sent %x: %v", message, fault)
	}
	return records, nil
}

// open negotiates a session as far as the vector leaves that to others.
func (w *wire) open(first, hello bool) {
	w.t.Helper()
	if !first {
		return
	}
	w.send(w.record("session.connect", oracle.Value{"token": ""}))
	if records, closed := w.read(); closed != nil || records[0].Message != "session.server_hello" {
		w.t.Fatalf("%v, %v", records, closed)
	}
	if hello {
		bits, _ := w.s.Capability("lifecycle")
		w.send(w.record("session.client_hello", oracle.Value{"capabilities": bits, "sdk_name": "vectors", "sdk_version": "1", "spec_fingerprint": 0}))
	}
}

// barrier is the nonce of the PING that shows that everything in front of it was handled.
const barrier = uint64(0x62617272)

// outcome is what the broker did with a message: what it sent before the answer to a PING, or how it closed.
func (w *wire) outcome(ping bool) (records []oracle.Record, closed *websocket.CloseError) {
	w.t.Helper()
	if ping {
		message := w.record("session.ping", oracle.Value{"nonce": barrier})
		if err := w.conn.Write(w.ctx, websocket.MessageBinary, message); err != nil && w.ctx.Err() != nil {
			w.t.Fatal(err) // a closed session is told by the read
		}
	}
	for {
		got, end := w.read()
		if end != nil {
			return records, end
		}
		if len(got) == 1 && got[0].Message == "session.pong" && got[0].Value["nonce"] == barrier {
			return records, nil
		}
		records = append(records, got...)
	}
}

// closeText is the text of a close reason, or how it begins.
func closeText(name string) string {
	switch name {
	case "connect_failed":
		return "connect failed: "
	}
	return strings.ReplaceAll(name, "_", " ")
}

// A broker does with every vector that a client can send what the vector says: it answers with the code, closes with the reason, drops, or goes on.
// Clauses: W-01, W-03 to W-07, W-30, W-50, W-52, W-62, D-1 to D-6, E-01, R-01 to, L-20, L-40, L-56.
func TestBroker(t *testing.T) {
	s, err := oracle.Load(os.DirFS(root + "spec"))
	if err != nil {
		t.Fatal(err)
	}
	all, err := vectors.All(os.DirFS(root + "generated/vectors"))
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	b := fitztest.Start(t, fitztest.WithWebSocket())
	for _, v := range all {
		if v.Dir != oracle.Up {
			continue
		}
		if v.ID == "session.client_hello/truncated-more_capabilities" || v.ID == "session.client_hello/truncated-client_key" {
			// The broker tolerates this, which the layout cannot express (W-61). With lifecycle, a PING shows that.
			const capabilitiesAt = 3
			lifecycle, _ := s.Capability("lifecycle")
			binary.BigEndian.PutUint32(v.Bytes[capabilitiesAt:], uint32(lifecycle))
			v.Verdict, v.Reaction = oracle.Accept, ""
		}
		t.Run(v.ID, func(t *testing.T) {
			w := dial(t, s, b)
			counts[v.Verdict+" "+string(v.Reaction)]++
			check(w, v)
		})
	}
	t.Log(counts)
	for _, kind := range []string{"accept ", "reject refuse", "reject close", "reject drop"} {
		if counts[kind] == 0 {
			t.Errorf("no vector is %s", kind)
		}
	}
}

// check sends one vector in a session of its own.
func check(w *wire, v vectors.Vector) {
	t := w.t
	t.Helper()
	isConnect, isHello := v.Message == "session.connect", v.Message == "session.client_hello"
	w.open(!isConnect, !isHello)
	message := []byte(v.Bytes)
	if v.Message == "session.correlate" && v.Verdict == oracle.Accept {
		message = append(bytes.Clone(message), w.record("session.ping", oracle.Value{"nonce": 1})...) // a label in front of nothing is a mistake of its own
	}
	inTransaction := !slices.Contains([]string{"kv.begin", "kv.begin_wait", "kv.read", "kv.write",
		"kv.changes", "kv.get_many", "kv.increment", "kv.hold", "kv.extend", "kv.release"}, v.Message)
	if strings.HasPrefix(v.Message, "kv.") && v.Name == "KV_INVALID_ROUTE" && inTransaction {
		tx := w.do("kv.begin", oracle.Value{"route": keyspace, "mode": "read_write"})["tx"].(uint64)
		defer w.do("kv.rollback", oracle.Value{"tx": tx, "route": keyspace})
		message = bytes.Clone(message) // an unknown transaction would be reported before a bad route (K-23)
		copy(message[kvHeader:], binary.BigEndian.AppendUint64(nil, tx))
	}
	mayPark := slices.Contains([]string{"queue.reserve", "queue.take", "queue.wait", "kv.hold"}, v.Message)
	if mayPark && v.Verdict == oracle.Accept {
		message = append(w.s.Label(oracle.Up, 1, message), w.record("session.cancel", oracle.Value{"correlation_id": 1})...)
	}
	w.send(message)
	if isConnect && v.Verdict == oracle.Accept {
		w.outcomeOfConnect()
		return
	}
	records, closed := w.outcome(v.Reaction != oracle.Close)
	if closed == nil && len(records) == 0 && v.Form == oracle.Request && v.Message != "notice.publish" && v.Reaction != oracle.Drop {
		records, closed = w.read() // an answer that waits for a flush does not hold back the barrier (W-47)
	}
	for i, rec := range records {
		if body, _ := rec.Value["body"].([]byte); rec.Message == "rpc.response" { // no worker answers here
			records[i].Value, _ = w.s.Carried(body)
			records[i].Form = oracle.Refusal
		}
	}
	switch {
	case v.Reaction == oracle.Close:
		if closed == nil || !strings.HasPrefix(closed.Reason, closeText(v.Name)) || closeText(v.Name) == closed.Reason && strings.HasSuffix(closed.Reason, " ") {
			t.Errorf("records %v, closed %v, want %q", records, closed, closeText(v.Name))
		}
	case closed != nil:
		if !isHelloWithoutLifecycle(w.s, v) || closed.Reason != closeText("bad_control_record") {
			t.Errorf("closed %v", closed)
		}
	case v.Reaction == oracle.Refuse:
		if !refused(records, v) {
			t.Errorf("got %s, want code %d", said(records), v.Code)
		}
	case v.Reaction == oracle.Drop && len(records) > 0:
		t.Errorf("answered %s", said(records))
	case v.Verdict == oracle.Accept:
		if text := malformed(records, v); text != "" {
			t.Errorf("got %s", text)
		}
	}
}

// keyspace is the route of the vectors of KV, and kvHeader the bytes in front of their transaction.
const (
	keyspace = "kv://r/a/k"
	kvHeader = 3
)

// do sends a request that must succeed and returns its reply.
func (w *wire) do(name string, v oracle.Value) oracle.Value {
	w.t.Helper()
	record, err := w.s.Encode(name, oracle.Request, v)
	if err != nil {
		w.t.Fatal(err)
	}
	w.send(record)
	records, closed := w.read()
	if closed != nil || records[0].Form != oracle.Reply {
		w.t.Fatalf("%s: %s, closed %v", name, said(records), closed)
	}
	return records[0].Value
}

// outcomeOfConnect expects the hello.
func (w *wire) outcomeOfConnect() {
	w.t.Helper()
	if records, closed := w.read(); closed != nil || len(records) != 1 || records[0].Message != "session.server_hello" {
		w.t.Errorf("%v, %v", records, closed)
	}
}

// isHelloWithoutLifecycle reports whether the session may not send PING, so that the barrier closes it (W-62).
func isHelloWithoutLifecycle(s *oracle.Spec, v vectors.Vector) bool {
	bit, _ := s.Capability("lifecycle")
	text := fmt.Sprint(v.Value["capabilities"])
	var bits uint64
	_, err := fmt.Sscan(text, &bits)
	return v.Message == "session.client_hello" && v.Verdict == oracle.Accept && err == nil && bits&bit == 0
}

// refused reports whether one of the records is the refusal that a vector asks for.
func refused(records []oracle.Record, v vectors.Vector) bool {
	for _, rec := range records {
		if rec.Form == oracle.Refusal && rec.Value["code"] == uint64(v.Code) {
			text, _ := rec.Value["message"].(string)
			return (v.Reason == "" || strings.HasPrefix(text, v.Reason) || v.Reason == "adjacent_double_star" && strings.HasPrefix(text, "adjacent ** segments")) &&
				(v.Text == "" || text == v.Text)
		}
	}
	return false
}

// unusableOptions matches the causes for which a well-formed queue request or WRITE gets 4006 or
// 1007: rules that relate several fields or forbid an empty one, which a layout cannot express
// (Q-40, Q-42, Q-43, Q-60, Q-65, Q-68, Q-100 to, K-41, K-64), and the size of a key in a list (K-52). A call gets 6010 too if it names a payload that it
// cannot have, and no vector names one that exists.
var unusableOptions = regexp.MustCompile(`^(entry \d+: )?(a header name is empty|the header name .* occurs twice|` +
	`expires_after must be longer than the delay|the key is empty|a (sequence|key lifetime) needs a key|the batch is empty|` +
	`run_at cannot be combined with a delay|run_at is more than .* ahead|expires_after counts from sending, .*|` +
	`only a put without a time to live and a version takes a holder|` +
	`replace needs a unique key|rate_period and burst need a rate|longest_backoff must be at least first_backoff|` +
	`allow_failure needs parent|(key|unique) cannot be combined with parent.*|parent: .*|the job has no step .*|` +
	`(group|unique|name) must not be empty|group_(rate_period|burst) needs a group_rate|endings must name one stream, .*|` +
	`call needs name and scope_token, .*|divergence needs the outcome snooze, .*|` +
	`until cannot be combined with a duration|until must be ahead by .*|` +
	`the key has \d+ bytes, and kv_key_bytes_max is \d+|an insert takes no version|a delete takes no value and no time to live|invalid payload: .*)$`)

// malformed is the refusal that calls an accepted vector malformed, "" when there is none. Refusals for other reasons, such as a lease that is
// not held, belong to the domain. So does 7004, which is also the code of H-01 and H-03.
func malformed(records []oracle.Record, v vectors.Vector) string {
	for _, rec := range records {
		code, _ := rec.Value["code"].(uint64)
		if text, _ := rec.Value["message"].(string); unusableOptions.MatchString(text) {
			continue
		}
		if rec.Form == oracle.Refusal && slices.Contains([]uint64{1002, 1007, 1012, 2010, 3001, 3002, 4006, 4010, 5008, 5010, 5012, 6010, 6011, 6012, 7006, 7008}, code) {
			return said(records)
		}
	}
	if v.Form == oracle.Request && (len(records) == 0) != (v.Message == "notice.publish") { // whose success has no frame
		return fmt.Sprint(len(records), " answers")
	}
	return ""
}

func said(records []oracle.Record) string {
	var out []string
	for _, rec := range records {
		out = append(out, fmt.Sprintf("%s %s %v", rec.Message, rec.Form, rec.Value))
	}
	return strings.Join(out, "; ")
}
