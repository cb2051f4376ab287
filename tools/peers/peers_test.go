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
	if got, err := choose("pair*,curves", rowNames()); err != nil || len(got) != 3 {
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

func reading(text string) *conn { return &conn{in: bufio.NewReader(strings.NewReader(text))} }

func readingFitz(typ wire.MessageType, value []byte) *fitzConn {
	c := newFitzConn(new(conn))
	c.put(typ, value, nil)
	return newFitzConn(reading(string(c.out)))
}

func TestWrongRepliesAreErrors(t *testing.T) {
	again, err := (&wire.LeaseAcquireReply{Kind: wire.LeaseGrantKindAlreadyHeld, FencingToken: 1}).AppendValue(nil)
	if err != nil {
		t.Fatal(err)
	}
	gap := &natsTopic{natsConn: natsConn{reading("head\n" + strings.Repeat("\x00", noticeBytes) + "\r\n")}, head: "head\n"}
	for want, err := range map[string]error{
		"$-1":            redisConn{reading("$-1\r\n")}.reply(acquire, nil),
		":0":             redisConn{reading(":0\r\n")}.reply(release, nil),
		"refused":        readingFitz(wire.TypeLeaseRenew, wire.AppendCoded(nil, wire.CodeLeaseExpired, "")).reply(renew, nil),
		"no new grant":   readingFitz(wire.TypeLeaseAcquire, again).reply(acquire, new(lease)),
		"of type":        changes(readingFitz(wire.TypeSubEnded, nil))(),
		"after revision": changes(readingFitz(wire.TypeLeaseChanged, make([]byte, wire.LeaseChangedMinSize)))(),
		"in place of 1":  inOrder(gap)(),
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

func TestObstaclesNameRows(t *testing.T) {
	for name := range obstacles() {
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
