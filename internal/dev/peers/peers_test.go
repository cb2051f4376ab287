package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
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

func TestTimeUnderTooLittleLoadSaysSo(t *testing.T) {
	for appends, want := range map[int]string{8000: "", 7000: ", the load fell to 7 k/s"} {
		r := result{claim: claim{Timed: true, Load: 8000}, Ours: rounds{
			{Figure: 1, Operations: 8000, Wall: time.Second}, {Figure: 1, Operations: appends, Wall: time.Second},
		}}
		if r.Shortfall() != want {
			t.Error(appends, r.Shortfall())
		}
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
	rejection, err := (&wire.CommitApplyReply{Verdict: wire.CommitVerdict{Kind: wire.CommitVerdictKindRejected}}).AppendValue(nil)
	if err != nil {
		t.Fatal(err)
	}
	sent := newLedger()
	body := record(sent.add())
	for want, err := range map[string]error{
		"$-1":              redisConn{conn: reading("$-1\r\n")}.reply(acquire, nil),
		":0":               redisConn{conn: reading(":0\r\n")}.reply(release, nil),
		"refused":          readingFitz(wire.TypeLeaseRenew, wire.AppendCoded(nil, wire.CodeLeaseExpired, "")).reply(renew, nil),
		"no new grant":     readingFitz(wire.TypeLeaseAcquire, again).reply(acquire, new(lease)),
		"of type":          changes(readingFitz(wire.TypeSubEnded, nil))(),
		"after revision":   changes(readingFitz(wire.TypeLeaseChanged, make([]byte, wire.LeaseChangedMinSize)))(),
		"in place of 1":    inOrder(gap)(),
		"type 101 refused": refusedCommit.settle(),
		"want \"1-1\"":     redisConn{conn: reading("$3\r\n1-2\r\n")}.expectBulk(entryID(1)),
		"behind sequence":  readingJetStream(`{"error":{"code":503},"stream":"a","seq":0}`).stored(),
		"record 8":         readingJetStream(string(record(7))).expect(8),
		"want a message":   (&jetConn{natsConn: natsConn{reading("-ERR 'Slow Consumer'\r\n")}}).stored(),
		"is rejected":      expectCommitted(rejection),
		"want an entry ID": redisConn{conn: reading("-ERR no\r\n")}.expectEntryID(),
		"twice":            errors.Join(sent.remove(body), sent.remove(body)),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestRedisLocksWithItsBestCommands(t *testing.T) {
	for version, want := range map[redisVersion]string{
		"7.0.15": "EVALSHA", "8.2.1": "EVALSHA", "not installed": "EVALSHA", "8.4.0": "IFEQ", "8.10.0": "IFEQ", "10.0.0": "IFEQ",
	} {
		for _, v := range []verb{renew, release} {
			c := redisConn{new(conn), version.NeedsScripts()}
			if c.request(v, &lease{route: "r", seconds: 1}); !strings.Contains(string(c.out), want) {
				t.Errorf("Redis %s gets %q", version, c.out)
			}
		}
	}
}

func TestPageSaysWhenTheLeasesMetAnOldRedis(t *testing.T) {
	current := facts{Versions: map[string]string{"Redis": "8.8.0"}}
	old := rerun{[]string{"pair-64"}, facts{Versions: map[string]string{"Redis": "7.0.15"}}}
	for want, rep := range map[string]*report{
		"Redis 8.8.0 releases with `DELEX IFEQ`": {facts: current},
		"This run had only Redis 7.0.15":         {facts: current, Reruns: []rerun{old}},
	} {
		var page strings.Builder
		if err := pages[0].Execute(&page, rep); err != nil || !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q: %v", want, err)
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

func measuredRun(date string, names ...string) *report {
	rep := &report{facts: facts{Date: date}}
	for _, name := range names {
		rep.Rows = append(rep.Rows, result{claim: claim{Name: name, Work: date}, Ours: rounds{{}}})
	}
	return rep
}

// origins lists each row with the run that measured it, and then the further runs that the page names.
func origins(rep *report) (all []string) {
	for _, r := range rep.Rows {
		all = append(all, r.Name+" "+r.Work)
	}
	for _, r := range rep.Reruns {
		all = append(all, r.Date+": "+strings.Join(r.Names, " "))
	}
	return all
}

func TestMergeReplacesRowsAndRecordsTheirRun(t *testing.T) {
	merging, rep := &options{merge: true}, measuredRun("first", "pair", "queue-send", "list")
	rep = publisher{merging, rep}.combine(measuredRun("second", "watch"))
	third := measuredRun("third", "pair", "watch")
	third.Rows = append(third.Rows, result{claim: claim{Name: "list"}, Failed: "lost"})
	got := origins(publisher{merging, rep}.combine(third))
	if want := []string{"pair third", "watch third", "queue-send first", "list first", "third: pair watch"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMergeReplacesTheMemoryOfALanguage(t *testing.T) {
	goSDK, rust := footprint{Name: "memory-go", Bytes: 2}, footprint{Name: "memory-rust"}
	before := &report{Memory: []footprint{{Name: "memory-go", Bytes: 1}, rust}}
	rep := publisher{&options{merge: true}, before}.combine(&report{Memory: []footprint{goSDK}})
	if !slices.Equal(rep.Memory, []footprint{goSDK, rust}) {
		t.Error(rep.Memory)
	}
}

func TestNewRunKeepsOnlyTheResultsOfSeparateRuns(t *testing.T) {
	before := measuredRun("first", "pair", "list")
	before.Restart = new(restart)
	before = publisher{&options{merge: true}, before}.combine(measuredRun("second", "watch", deepFailoverName))
	rep := publisher{new(options), before}.combine(measuredRun("third", "pair"))
	want := []string{"pair third", deepFailoverName + " second", "first: restart", "second: " + deepFailoverName}
	if got := origins(rep); !slices.Equal(got, want) || rep.Restart == nil || rep.Date != "third" {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFailedPartLosesNoOther(t *testing.T) {
	var events []string
	lost := errors.New("lost")
	ending := func(name string, err error) part {
		return part{name, func(context.Context) error {
			events = append(events, name)
			return err
		}}
	}
	err := runParts(t.Context(), []part{ending("a", nil), ending("b", lost), ending("c", nil)}, func() error {
		events = append(events, "save")
		return nil
	})
	if !errors.Is(err, lost) || strings.Join(events, " ") != "a save b save c save" {
		t.Error(events, err)
	}
}

func TestSlowerThanTheRelease(t *testing.T) {
	for _, c := range []struct {
		timed bool
		ours  float64
		want  bool
	}{{false, 91, false}, {false, 89, true}, {true, 89, false}, {true, 110, false}, {true, 112, true}} {
		r := result{claim: claim{Timed: c.timed}, Ours: rounds{{Figure: c.ours}}, Theirs: rounds{{Figure: 1}}, Released: rounds{{Figure: 100}}}
		if r.Slower() != c.want {
			t.Error(c, r.ReleaseRatio())
		}
	}
}

func TestRunFailsOnlyIfARowIsSlowerTwice(t *testing.T) {
	for _, c := range []struct {
		rates []float64 // of each measurement; the release has 100
		want  error
	}{{[]float64{91}, nil}, {[]float64{89, 95}, nil}, {[]float64{89, 80}, errSlower}} {
		left := c.rates
		results, err := confirmSpeed(func() ([]result, error) {
			ours := rounds{{Figure: left[0], Operations: 1, Wall: 1}}
			left = left[1:]
			return []result{{Ours: ours, Theirs: ours, Released: rounds{{Figure: 100, Operations: 1, Wall: 1}}}}, nil
		})
		if !errors.Is(err, c.want) || len(left) > 0 || results[0].Ours[0].Figure != c.rates[len(c.rates)-1] {
			t.Error(c, results, err)
		}
	}
}

func TestRowThatIsSlowerOnlyInItsGroupsRepetitionPasses(t *testing.T) {
	left := [][2]float64{{80, 100}, {100, 80}}
	_, err := confirmSpeed(func() (results []result, _ error) {
		for _, rate := range left[0] {
			ours := rounds{{Figure: rate, Operations: 1, Wall: 1}}
			results = append(results, result{Ours: ours, Theirs: ours, Released: rounds{{Figure: 100, Operations: 1, Wall: 1}}})
		}
		left = left[1:]
		return results, nil
	})
	if err != nil || len(left) > 0 {
		t.Error(err, left)
	}
}

func TestSlowerRowFailsTheRunUnlessThatIsAllowed(t *testing.T) {
	operations := map[string]int{"new": 1, "old": 1e12} // no stall of the machine makes up for that
	side := func(b *bench) (*load, error) {
		count := operations[b.broker]
		return oneStep(nil, func() (int, error) { return count, nil }), nil
	}
	for allowed, want := range map[bool]error{false: errSlower, true: nil} {
		rep, o := new(report), &options{rounds: 2, fitzd: "new", release: "old", allowSlower: allowed}
		slower := part{"row", func(ctx context.Context) error { return rep.measureGroup(ctx, o, []row{{ours: side, peer: side}}) }}
		err := runParts(t.Context(), []part{slower}, func() error { return nil })
		if !errors.Is(err, want) || len(rep.Rows) != 1 || !rep.Rows[0].Slower() {
			t.Error(allowed, err, rep.Rows)
		}
	}
}

// A row that needs a new request may be listed here until the release that has it.
func TestEveryRowWithABrokerIsComparedWithTheRelease(t *testing.T) {
	unreleased := map[string][]string{}[releaseVersion]
	for _, r := range allRows() {
		if r.NoRelease != "" && r.NoRelease != noBroker && !slices.Contains(unreleased, r.Name) {
			t.Errorf("%s is not compared with %s: %s", r.Name, releaseVersion, r.NoRelease)
		}
	}
}

func TestReleaseIsTheLastOne(t *testing.T) {
	changelog, err := os.ReadFile("../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	last := regexp.MustCompile(`(?m)^## (\d\S*)`).FindSubmatch(changelog)
	if last == nil || string(last[1]) != releaseVersion {
		t.Errorf("the changelog's last release is %q: set releaseVersion and releaseCommit to it", last)
	}
}

func TestSidesOfAGroup(t *testing.T) {
	var brokers []string
	var loads []*load
	side := func(b *bench) (*load, error) {
		brokers = append(brokers, b.broker)
		loads = append(loads, serial(nil, func() (int, error) { return 1, nil }))
		return loads[len(loads)-1], nil
	}
	b := &bench{ctx: t.Context(), options: &options{round: time.Microsecond, rounds: 2, fitzd: "new", release: "old"}}
	results, err := b.compare([]row{{claim: claim{Durable: true}, ours: side, peer: side}, {peer: side}})
	if err != nil || !slices.Equal(brokers, []string{"new", "new", "old", "new"}) {
		t.Fatal(brokers, err)
	}
	if !slices.Equal(results[0].Ours, results[1].Ours) || len(results[1].Released) != 2 || len(results[1].Theirs) != 2 {
		t.Error(results)
	}
	for _, l := range loads {
		if l.least != b.times(durableRound) {
			t.Errorf("a durable round lasts %v", l.least)
		}
	}
}

func TestPeerWithoutFsyncHasATwinWithIt(t *testing.T) {
	chosen, _ := choose("*", rowNames())
	for _, group := range groups(allRows(), chosen) {
		if strings.Contains(group[0].Peer, "no fsync") {
			t.Errorf("%s needs a row against a peer that fsyncs", group[0].Name)
		}
	}
}

func TestChangedByteOfAFileIsAnError(t *testing.T) {
	file := make([]byte, 3*len(noise))
	_, _ = new(noiseStream).Read(file) // it never fails
	if _, err := new(noiseStream).Write(file); err != nil {
		t.Fatal(err)
	}
	file[2*len(noise)]++
	if _, err := new(noiseStream).Write(file); err == nil {
		t.Error("the change is not noticed")
	}
}

func TestChangedBodyIsAnError(t *testing.T) {
	body := slices.Clone(randomBody(megabyte))
	if err := expectBody(body, megabyte); err != nil {
		t.Fatal(err)
	}
	if expectBody(body[:megabyte-1], megabyte) == nil {
		t.Error("a short body is accepted")
	}
	for _, i := range []int{0, 3, megabyte - 1} {
		body[i]++
		if expectBody(body, megabyte) == nil {
			t.Errorf("a change of byte %d is not noticed", i)
		}
		body[i]--
	}
}

func TestEveryRowHasANote(t *testing.T) {
	for _, r := range allRows() {
		if notes()[r.Name].Differs == "" {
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
	const docs = "../../../docs"
	rep, err := readReport(docs)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range rep.unexplained() {
		t.Error(line)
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
