package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestOrder(t *testing.T) {
	if got := order(2, 4); !slices.Equal(got, []int{0, 1, 1, 0, 0, 1, 1, 0}) {
		t.Error(got)
	}
}

func TestChoose(t *testing.T) {
	if got, err := choose("pair*,curves", rowNames()); err != nil || len(got) != 4 {
		t.Error(got, err)
	}
	if _, err := choose("pair,typo", rowNames()); err == nil {
		t.Error("an unknown row is accepted")
	}
}

func TestTargets(t *testing.T) {
	for _, c := range []struct {
		claim
		want bool
	}{{claim{Target: 2}, true}, {claim{Target: 2.1}, false}, {claim{Timed: true, Target: 2.1}, true}, {claim{Timed: true, Target: 1.9}, false}} {
		r := result{claim: c.claim, Ours: rounds{{Figure: 90}, {Figure: 4}, {Figure: 3}}, Theirs: rounds{{Figure: 1}, {Figure: 2}, {Figure: 3}}}
		if r.Reached() != c.want {
			t.Error(r.Ratio(), r.Verdict())
		}
	}
}

func TestTheWorstKindIsTheRow(t *testing.T) {
	r := result{
		claim:  claim{Timed: true, Target: 2},
		Ours:   rounds{{Kinds: map[string]float64{"slow": 100, "starved": 9, "fast": 1}}},
		Theirs: rounds{{Kinds: map[string]float64{"slow": 90, "starved": 3, "fast": 1}}},
	}
	if r.takeWorst(); r.Reached() || r.Ours[0].Figure != 9 || r.Theirs[0].Figure != 3 {
		t.Error(r.Ratio(), r.Verdict())
	}
}

func TestTail(t *testing.T) {
	times := make([]float64, 1000)
	for i := range times {
		times[i] = float64(len(times) - i)
	}
	if got := (claim{Tail: true}).time(times); got != 991 {
		t.Error(got)
	}
}

func reading(text string) *conn { return &conn{in: bufio.NewReader(strings.NewReader(text))} }

func readingFitz(typ wire.MessageType, value []byte) *fitzConn {
	c := newFitzConn(new(conn))
	c.put(typ, value, nil)
	return newFitzConn(reading(string(c.out)))
}

func readingJetStream(body string) *jetConn {
	return &jetConn{natsConn: natsConn{reading(natsHead("a", len(body)) + body + "\r\n")}}
}

func TestWrongRepliesAreErrors(t *testing.T) {
	again, err := (&wire.LeaseAcquireReply{Kind: wire.LeaseGrantKindAlreadyHeld, FencingToken: 1}).AppendValue(nil)
	if err != nil {
		t.Fatal(err)
	}
	gap := &natsTopic{natsConn: natsConn{reading("head\n" + strings.Repeat("\x00", noticeBytes) + "\r\n")}, head: "head\n"}
	refusedCommit := readingFitz(wire.TypeKVCommit, wire.AppendCoded(nil, wire.CodeKVBusy, ""))
	refusedCommit.asked = []question{{typ: wire.TypeKVCommit}}
	sent := newLedger()
	body := record(sent.add())
	for want, err := range map[string]error{
		"$-1":              redisConn{reading("$-1\r\n")}.reply(acquire, nil),
		":0":               redisConn{reading(":0\r\n")}.reply(release, nil),
		"refused":          readingFitz(wire.TypeLeaseRenew, wire.AppendCoded(nil, wire.CodeLeaseExpired, "")).reply(renew, nil),
		"no new grant":     readingFitz(wire.TypeLeaseAcquire, again).reply(acquire, new(lease)),
		"of type":          changes(readingFitz(wire.TypeSubEnded, nil))(),
		"after revision":   changes(readingFitz(wire.TypeLeaseChanged, make([]byte, wire.LeaseChangedMinSize)))(),
		"in place of 1":    inOrder(gap)(),
		"type 101 refused": refusedCommit.settle(),
		"want \"1-1\"":     redisConn{reading("$3\r\n1-2\r\n")}.expectBulk(entryID(1)),
		"behind sequence":  readingJetStream(`{"error":{"code":503},"stream":"a","seq":0}`).stored(),
		"record 8":         readingJetStream(string(record(7))).expect(8),
		"want a message":   (&jetConn{natsConn: natsConn{reading("-ERR 'Slow Consumer'\r\n")}}).stored(),
		"twice":            errors.Join(sent.remove(body), sent.remove(body)),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestFailedReceiverEndsTheRound(t *testing.T) {
	b, lost := &bench{ctx: context.Background()}, errors.New("lost")
	s := b.fanOut(func() error { return nil }, []func() error{func() error { return lost }})
	if _, err := drive(b.ctx, []step{s}, time.Hour, false); !errors.Is(err, lost) {
		t.Error(err)
	}
}

func TestMergeReplacesRowsAndRecordsTheirRun(t *testing.T) {
	run := func(date string, names ...string) *report {
		rep := &report{Date: date}
		for _, name := range names {
			rep.Rows = append(rep.Rows, result{claim: claim{Name: name}, Remark: date})
		}
		return rep
	}
	rep := run("first", "pair", "queue-send", "list")
	if err := errors.Join(rep.merge(run("second", "jobs-ts-1")), rep.merge(run("third", "pair", "jobs-ts-1"))); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range rep.Rows {
		got = append(got, r.Name+" "+r.Remark)
	}
	if want := []string{"pair third", "queue-send first", "jobs-ts-1 third", "list first"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if len(rep.Reruns) != 1 || rep.Reruns[0].Date != "third" {
		t.Errorf("the page would name the runs %v", rep.Reruns)
	}
}

func TestEveryRowHasANote(t *testing.T) {
	for _, r := range allRows() {
		if notes()[r.Name] == "" {
			t.Errorf("notes.md lacks the row %q", r.Name)
		}
	}
	for name := range notes() {
		if !slices.Contains(rowNames(), name) {
			t.Errorf("no row is %q", name)
		}
	}
}

func TestPublishedPageIsThatOfItsRun(t *testing.T) {
	const docs = "../../docs"
	rep, err := readReport(docs)
	if err != nil {
		t.Fatal(err)
	}
	files, err := rep.files()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(docs, name)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s differs (%v): ./task bench:peers -- --render --out docs", name, err)
		}
	}
}
