package runner

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

var errServer = errors.New("the server's answer")

// answering is a sink whose Send is a function of the message's ID.
type answering struct {
	kind.Sink
	answer func(id string) error
}

func (answering) Life() context.Context                          { return context.Background() }
func (a answering) Send(_ context.Context, m kind.Message) error { return a.answer(m.ID) }

func newTestPump(t *testing.T, answer func(id string) error) *sinkPump {
	def := &config.Definition{Options: kind.Options{InFlight: 64}, Failures: 64}
	c := &connector{
		Runner: &Runner{File: &config.Runner{}}, log: slog.New(slog.DiscardHandler), def: def,
		report: newReport(adminapi.Connector{}, "runner"), peer: newPeer(def.InFlight, def.Failures),
	}
	c.report.enter(connectors.Running, "", nil)
	p := &sinkPump{connector: c, sink: answering{answer: answer}}
	p.sending, p.halt = context.WithCancelCause(t.Context())
	return p
}

func (p *sinkPump) deliverNow(id uint64, m kind.Message) result {
	turn := make(chan struct{})
	close(turn)
	got, _ := p.deliver(context.Background(), id, m, turn)
	return got
}

func TestUnavailableMessageGivesUpItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPump(t, func(string) error { return kind.Unavailable(errServer) })
		began := time.Now()
		time.AfterFunc(time.Hour, func() { p.halt(nil) })
		p.deliverNow(7, kind.Message{OnPlaced: func() { p.halt(nil) }})
		if held := time.Since(began); held < turnPatience || held > turnPatience+backoffMax {
			t.Errorf("it has held up its key for %v", held)
		}
		if s := p.report.snapshot(); !strings.Contains(s.Reason, "message 7") {
			t.Errorf("%+v", s)
		}
	})
}

func TestUnavailableMessageMakesRoomIfNothingPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPump(t, func(string) error { return kind.Unavailable(errServer) })
		began := time.Now()
		time.AfterFunc(time.Hour, func() { p.halt(nil) })
		if got := p.deliverNow(7, kind.Message{}); got != postponed || time.Since(began) < slotPatience {
			t.Errorf("the result is %d after %v", got, time.Since(began))
		}
	})
}

func TestMessageThatAloneIsUnavailableUsesAnAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p *sinkPump
		sends := 0
		p = newTestPump(t, func(id string) error {
			if id == "good" {
				return nil
			}
			sends++
			p.deliverNow(8, kind.Message{ID: "good"})
			return kind.Unavailable(errServer)
		})
		if got := p.deliverNow(7, kind.Message{}); got != failed || sends != strikesMax {
			t.Errorf("the result is %d after %d sends", got, sends)
		}
	})
}

func TestTimeoutsShrinkTheWindowBeforeTheyUseAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		free := time.Now() // when the server's one worker has done all that it has been sent
		p := newTestPump(t, func(id string) error {
			mu.Lock()
			free = time.Now().Add(max(time.Until(free), 0) + 400*time.Millisecond)
			wait := time.Until(free)
			mu.Unlock()
			time.Sleep(min(wait, 15*time.Second))
			if wait > 15*time.Second || id == "hangs" {
				return kind.Overdue(errServer)
			}
			return nil
		})
		var sends sync.WaitGroup
		for id := range uint64(128) {
			sends.Go(func() {
				if got := p.deliverNow(id+1, kind.Message{}); got != taken {
					t.Errorf("message %d has the result %d", id, got)
				}
			})
		}
		sends.Wait()
		if got := p.deliverNow(200, kind.Message{ID: "hangs"}); got != failed {
			t.Errorf("a message that always times out has the result %d", got)
		}
	})
}

func TestStatusShowsAWaitAlthoughRunningSendsPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		p := newTestPump(t, func(id string) error {
			time.Sleep(time.Second)
			if id == "limited" {
				return kind.Busy(errServer, time.Hour)
			}
			time.Sleep(time.Second)
			return nil
		})
		var sends sync.WaitGroup
		sends.Go(func() { p.deliverNow(1, kind.Message{ID: "limited"}) })
		p.deliverNow(2, kind.Message{})
		if s := p.report.snapshot(); s.State != connectors.Retrying || !strings.Contains(s.Reason, "asks to wait 1h") {
			t.Errorf("during the wait: %+v", s)
		}
		sends.Wait()
		if context.Cause(p.sending) != errRestart || time.Since(began) > time.Minute {
			t.Error("the pump has kept its messages during the wait")
		}
	})
}

// pumpAll delivers the messages 1 to count at once, as a new pump does, and returns how many the server has taken.
func (p *sinkPump) pumpAll(t *testing.T, count int) int {
	p.awaitPause(t.Context())
	p.sending, p.halt = context.WithCancelCause(t.Context())
	halt := p.halt
	defer time.AfterFunc(time.Hour, func() { halt(nil) }).Stop()
	before := p.peer.passed()
	var sends sync.WaitGroup
	for id := 1; id <= count; id++ {
		sends.Go(func() {
			if got := p.deliverNow(uint64(id), kind.Message{ID: strconv.Itoa(id)}); got != taken && got != unsent {
				t.Errorf("message %d has the result %d", id, got)
			}
		})
		synctest.Wait()
	}
	sends.Wait()
	return int(p.peer.passed() - before)
}

func TestMessagesWaitInTheQueueWhileTheServerStaysBusy(t *testing.T) {
	for name, c := range map[string]struct {
		messages int
		asked    time.Duration
	}{
		"a window":              {10, 0},
		"one message":           {1, 0},
		"short waits, repeated": {10, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				answer := kind.Busy(errServer, c.asked)
				p := newTestPump(t, func(string) error { return answer })
				for round := range 30 {
					p.awaitPause(t.Context())
					began, limit := time.Now(), 2*headStart
					if round == 0 {
						limit = 3 * heldWaitMax
					}
					p.pumpAll(t, c.messages)
					if held := time.Since(began); held > limit || context.Cause(p.sending) != errRestart || !p.peer.pauses() {
						t.Fatalf("pump %d has kept its messages for %v: %v", round, held, context.Cause(p.sending))
					}
				}
				answer = nil
				if got := p.pumpAll(t, c.messages); got != c.messages {
					t.Errorf("the server has taken %d messages after its recovery", got)
				}
			})
		})
	}
}

func TestBriefThrottlingDoesNotHaltThePump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var until time.Time
		p := newTestPump(t, func(string) error {
			if time.Now().Before(until) {
				return kind.Busy(errServer, time.Second)
			}
			return nil
		})
		for range 5 {
			until = time.Now().Add(3 * time.Second)
			if got := p.pumpAll(t, 10); got != 10 || p.sending.Err() != nil {
				t.Fatalf("the server has taken %d messages, and the pump %v", got, context.Cause(p.sending))
			}
		}
	})
}

func TestMessagesTakeTurnsAfterLongPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		accepted := ""
		p := newTestPump(t, func(id string) error {
			if id == accepted {
				return nil
			}
			return kind.Busy(errServer, 0)
		})
		p.pumpAll(t, 10)
		accepted = "10"
		for range 20 {
			if p.pumpAll(t, 10) > 0 {
				return
			}
		}
		t.Error("messages that are always turned away have kept another from being sent")
	})
}

func TestProbeMovesOneMessageDuringAnOutage(t *testing.T) {
	for mark, want := range map[string]int{"retry": 1, "reject": 64} {
		p := newTestPump(t, func(string) error {
			return map[string]error{"retry": kind.Retry(errServer), "reject": kind.Reject(errServer)}[mark]
		})
		p.probed = map[uint64]bool{}
		moved := 0
		for moved < 100 && p.deliverNow(uint64(moved+1), kind.Message{}) == postponed {
			moved++
		}
		if moved != want {
			t.Errorf("%s: a probe moves %d messages, want %d", mark, moved, want)
		}
	}
}

func TestSinkIsNotBusyOnceAMessageHasTakenTheBlame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPump(t, func(string) error { return kind.Overdue(errServer) })
		got := p.deliverNow(1, kind.Message{})
		if s := p.report.snapshot(); got != failed || s.State != connectors.Running {
			t.Errorf("the result is %d, and the status %+v", got, s)
		}
	})
}

type patientSpec struct{ kind.SinkSpec }

func (patientSpec) Patience() time.Duration { return kind.PatienceMax }

// working is a sink whose server takes almost all the patience for a message, unless fail returns an error for it.
type working struct {
	answering
	fail func(id string) error
}

func (w working) Send(ctx context.Context, m kind.Message) error {
	if err := w.fail(m.ID); err != nil {
		return err
	}
	select {
	case <-time.After(kind.PatienceMax - time.Second):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestLongSendHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, refused := newTestPump(t, nil), false
		p.def.Sink, p.sink = patientSpec{}, working{fail: func(id string) error {
			if id == "away" || id == "refused once" && !refused {
				refused = true
				return errServer
			}
			return nil
		}}
		var sends sync.WaitGroup
		sends.Go(func() {
			if got := p.deliverNow(1, kind.Message{}); got != taken {
				t.Errorf("a long send has the result %d", got)
			}
		})
		job, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		turn := make(chan struct{})
		close(turn)
		if got, _ := p.deliver(job, 2, kind.Message{}, turn); got != unknown || p.sending.Err() != nil || p.report.retried.Load() > 0 {
			t.Errorf("a cancelled job has the result %d, and the pump %v", got, p.sending.Err())
		}
		if got := p.deliverNow(3, kind.Message{ID: "refused once"}); got != taken {
			t.Errorf("after a refused connection, the result is %d", got)
		}
		sends.Wait()
		if p.deliverNow(4, kind.Message{ID: "away"}); context.Cause(p.sending) != errServer {
			t.Error("the pump has not halted for a server that is gone")
		}
	})
}

// briefSpec is a webhook sink with the default timeout.
type briefSpec struct{ kind.SinkSpec }

func (briefSpec) Patience() time.Duration { return 0 }

func TestCancelledJobDoesNotHaltASinkWithAShortTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTestPump(t, nil)
		p.def.Sink, p.sink = briefSpec{}, working{fail: func(string) error { return nil }}
		job, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		turn := make(chan struct{})
		close(turn)
		if got, _ := p.deliver(job, 1, kind.Message{}, turn); got != unknown || p.sending.Err() != nil {
			t.Errorf("a cancelled job has the result %d, and the pump %v", got, p.sending.Err())
		}
	})
}
