package queue_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (w world) search(text string, after uint64, limit int) adminapi.DeadSearch {
	request := &admindispatch.DeadSearch{Family: 1, Route: routeOf(jobs), Text: text, After: after, Limit: uint32(limit)}
	return must(w.Queue().Admin().DeadSearch(w.t.Context(), request))
}

func TestSearchSaysHowFarItHasLooked(t *testing.T) {
	w := inMemory(t, nil)
	s, long := w.controlling(), strings.Repeat("x", 300)+"Needle"
	s.send(plain(long)[0], withHeaders("b", "tenant", "Ärzte"), unique("c", "invoice"),
		entry{Body: []byte("d"), Group: "customer", HasGroup: true}, plain("needle")[0])
	for _, d := range s.take(4, long+" b c d") {
		s.settle(outcome(d, reject, "broken"))
	}
	summary := func(found adminapi.DeadSearch) string {
		var ids []string
		for _, m := range found.Messages {
			ids = append(ids, m.ID)
		}
		return fmt.Sprintf("%v %d/%d %q", ids, found.Examined, found.Total, found.Next)
	}
	for text, want := range map[string]string{
		"": "1 2 3 4", "BROKEN": "1 2 3 4", "needle": "1", "ärzte": "2", "voice": "3", "custom": "4", "3": "3", ".*": "",
	} {
		equal(t, summary(w.search(text, 0, 9)), "["+want+`] 4/4 ""`)
	}
	equal(t, summary(w.search("voice", 0, 2)), `[] 2/4 "2"`)
	equal(t, summary(w.search("voice", 2, 2)), `[3] 2/4 ""`)
	equal(t, summary(w.search("", math.MaxUint64, 2)), `[] 0/4 ""`)
	elsewhere := &admindispatch.DeadSearch{Family: 2, Route: routeOf(jobs), Limit: 9}
	equal(t, summary(must(w.Queue().Admin().DeadSearch(t.Context(), elsewhere))), `[] 0/0 ""`)
}

// found follows a search to its end, and returns the IDs of each page.
func (w world) found(p admindispatch.QueueSearch) string {
	p.Family, p.Route = 1, routeOf(jobs)
	for pages := ""; ; {
		page := must(w.Queue().Admin().QueueSearch(w.t.Context(), &p))
		var ids []string
		for _, m := range page.Messages {
			ids = append(ids, m.ID)
		}
		for _, r := range page.Finished {
			ids = append(ids, r.ID)
		}
		pages += fmt.Sprint(ids)
		if page.Next == "" {
			return fmt.Sprint(pages, " of ", page.Total)
		}
		p.Cursor = page.Next
	}
}

func TestSearchCoversEveryState(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	keep := admindispatch.QueueConfigure{
		Family: 1, Route: routeOf(jobs), Request: wire.QueueConfigureRequest{KeepFinished: 3_600_000, HasKeepFinished: true},
	}
	must(w.Queue().Admin().QueueConfigure(t.Context(), &keep))
	s.send(unique("a", "invoice"), plain("b")[0], plain("c")[0], plain("d")[0], plain("e")[0], plain("f")[0], plain("g")[0])
	equal(t, s.free(2, false), 0)
	taken := s.take(4, "a c d e")
	s.settle(outcome(taken[0], complete, ""), outcome(taken[1], reject, "broken"), outcome(taken[2], wire.QueueOutcomeRetry, "broken"))
	equal(t, s.Call(wire.TypeQueueAwaitStep, &wire.QueueAwaitStepRequest{
		Route: jobs, MessageID: 5, Token: taken[3].Token, Name: "Approval",
	}, &wire.QueueAwaitStepReply{}), 0)
	s.take(1, "f")
	type query = admindispatch.QueueSearch
	for state, want := range map[string]string{
		"": "[3 4 5 6 7 2 1] of 7", "all": "[3 4 5 6 7 2 1] of 7", "unfinished": "[3 4 5 6 7] of 5", "ready": "[7] of 1",
		"delayed": "[4] of 1", "blocked": "[5] of 1", "suspended": "[5] of 1", "running": "[6] of 1", "reserved": "[6] of 1",
		"dead": "[3] of 1", "finished": "[2 1] of 2", "completed": "[1] of 2", "cancelled": "[2] of 2",
	} {
		equal(t, w.found(query{State: state}), want)
	}
	for text, want := range map[string]string{"approv": "[5]", "VOICE": "[1]", "2": "[2]", "broken": "[3 4]"} {
		equal(t, w.found(query{Text: text}), want+" of 7")
	}
	equal(t, w.found(query{Limit: 3}), "[3 4 5][6 7 2][1] of 7")
	equal(t, w.found(query{Limit: 5}), "[3 4 5 6 7][2 1] of 7")
	equal(t, w.found(query{Limit: 2, After: 1, Before: 6, HasBefore: true}), "[3 4][5 2] of 7")
	equal(t, w.found(query{HasBefore: true}), "[] of 7")
	for _, cursor := range []string{"7", "u", "x7", "f-1"} {
		_, err := w.Queue().Admin().QueueSearch(t.Context(), &query{Family: 1, Route: routeOf(jobs), Cursor: cursor})
		equal(t, err != nil, true)
	}
}

func TestSearchMatchesTheLatestCausesAndNoTrace(t *testing.T) {
	w := inMemory(t, nil)
	s := w.session()
	s.send(plain("a")...)
	s.settle(traced(s.next(), again, "first"))
	s.settle(traced(s.next(), reject, "order 17"))
	for text, want := range map[string]string{"Cause of order": "[1]", "cause of first": "[]", "trace of": "[]"} {
		equal(t, w.found(admindispatch.QueueSearch{Text: text}), want+" of 1")
	}
	equal(t, w.search("", 0, 1).Messages[0].ErrorPattern, "order # (caused by cause of order #)")
}

func TestSearchMatchesTheHistoryOfAFinishedJobButNoValue(t *testing.T) {
	w, s := keeping(t, nil)
	s.finishOrder()
	for text, want := range map[string]string{
		"ORDER": "[1]", "customer": "[1]", "cause of": "[1]", "trace of": "[]", "ch_1": "[]", "shipped": "[]", "invoice": "[]",
	} {
		equal(t, w.found(admindispatch.QueueSearch{State: "finished", Text: text}), want+" of 3")
	}
}

func TestSearchMatchesTextThatJSONHasEscaped(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	s.send(plain(`{"total":1e999,"name":"M\u00fcller \"jr\""}`, `{"name":"Miller\n"}`)...)
	for _, d := range s.take(2, `{"total":1e999,"name":"M\u00fcller \"jr\""} {"name":"Miller\n"}`) {
		s.settle(outcome(d, reject, "broken"))
	}
	found := w.search(`müller "jr"`, 0, 9).Messages
	equal(t, len(found), 1)
	equal(t, found[0].ID, "1")
}

func TestSearchCountsOnlyJobsOfItsStateTowardsAPage(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	for range bounds.AdminPageItemsMax + 1 {
		s.send(plain("a")...)
	}
	s.send(grouped("b1", "b2")...)
	equal(t, w.found(admindispatch.QueueSearch{State: "blocked"}), "[1003] of 1")
	equal(t, w.found(admindispatch.QueueSearch{Text: "b2", Limit: 5000}), "[][1003] of 1003")
}

func TestErrorsThatDifferInNumbersOrIDsHaveOnePattern(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	for want, reasons := range map[string][]string{
		"order # failed": {
			"order 7 failed", "order -1.5 failed", "order  7, 8\nfailed", "order deadbeef failed", "order 01HZX3K9 failed",
			"order 123e4567-abcd-face-a456-426614174000 failed",
		},
		"dial tcp #: timeout after #":   {"dial tcp 10.0.0.7:443: timeout after 30s", "dial tcp 10.1.2.3:80: timeout after 1m2.5s"},
		"no cus_# for <#>":              {"no cus_NffrFeUfNV for <ann@example.com>", "no cus_9s6XKzkN for <b.o+b@mail.example.org>"},
		"user-# at #":                   {"user-7 at 2026-01-02T03:04:05.678Z"},
		"订单#不存在":                        {"订单42不存在"},
		"ValueError: bad card_declined": {"ValueError: bad card_declined"},
	} {
		for _, reason := range reasons {
			id := s.send(plain("a")...)
			s.settle(outcome(s.take(1, "a")[0], reject, reason))
			equal(t, w.search("", id-1, 1).Messages[0].ErrorPattern, want)
		}
	}
}

func TestErrorsWithDifferentStatusCodesStayApart(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	for _, c := range []struct{ reason, want string }{
		{"order 404 failed with status code 503", "order # failed with status code 503"},
		{"HTTP 429 after 30s", "HTTP 429 after #"},
		{"HTTP Error 404", "HTTP Error 404"},
		{"HTTP/1.1 502", "HTTP/1.1 502"},
		{`{"statusCode": 500, "id": 500}`, `{"statusCode": 500, "id": #}`},
		{"exit status 2: [Errno 111]", "exit status 2: [Errno 111]"},
		{"Error code: 401", "Error code: 401"},
		{"status 12345, area code 212, http://127.0.0.1/status/17", "status #, area code #, http://#/status/#"},
	} {
		id := s.send(plain("a")...)
		s.settle(outcome(s.take(1, "a")[0], reject, c.reason))
		equal(t, w.search("", id-1, 1).Messages[0].ErrorPattern, c.want)
	}
}

func TestFreeingASlotKeepsTheJobOfALostSession(t *testing.T) {
	for name, exclude := range exclusions {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			free := func(chosen admindispatch.IDs) uint64 {
				request := &admindispatch.QueueFreeSlots{Family: 1, Route: routeOf(jobs), Ids: chosen}
				return must(w.Queue().Admin().QueueFreeSlots(t.Context(), request)).Count
			}
			s := w.controlling()
			exclude(s)
			equal(t, free(all), 0) // its worker is connected
			s.end()
			equal(t, free(only()), 0)
			equal(t, free(all), 1)
			equal(t, free(all), 0)
			w.Advance(time.Second)
			w.Check()
			want := "a1#2"
			if name == "unique key" {
				want = "a2" // which replaces it
			}
			w.controlling().take(9, want)
		})
	}
}

func TestFirstUnfinishedJobFollowsTheDeadLetters(t *testing.T) {
	w := inMemory(t, nil)
	s := w.controlling()
	for _, name := range []string{"a", "b", "c", "d"} {
		s.send(withHeaders(name, "name", name))
	}
	taken := s.take(4, "a b c d")
	s.settle(outcome(taken[0], reject, ""), outcome(taken[1], reject, ""), outcome(taken[3], reject, ""))
	_, headers := w.Queue().FirstUnfinished(1, routeOf(jobs))
	equal(t, headers[0].Value, "c")
	s.settle(outcome(taken[2], reject, ""))
	sentMs, _ := w.Queue().FirstUnfinished(1, routeOf(jobs))
	equal(t, sentMs, 0)
}

func TestFreeingAllSlotsSparesAConnectedWorker(t *testing.T) {
	w := inMemory(t, nil)
	lost, connected := w.controlling(), w.controlling()
	lost.send(grouped("a1", "b1")...)
	lost.take(1, "a1")
	running := connected.take(1, "b1")[0]
	lost.end()
	equal(t, must(w.Queue().Admin().QueueFreeSlots(t.Context(), &admindispatch.QueueFreeSlots{Family: 1, Route: routeOf(jobs), Ids: all})).Count, 1)
	equal(t, w.get(running.MessageID).State.String(), "running")
}
