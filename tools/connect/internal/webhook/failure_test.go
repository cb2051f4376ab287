//go:build unix

package webhook

// These tests are about the runner's handling of a sink's failures. They are here because a webhook needs no server.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// judge is a receiver that answers with what a function returns, and remembers the bodies that it has answered with 200.
type judge struct {
	*receiver
	taken kindtest.Bodies
}

func newJudge(t *testing.T, status func(body string) int) *judge {
	j := &judge{}
	j.receiver = newReceiver(t, func(w http.ResponseWriter, body string) {
		code := status(body)
		if code == http.StatusOK {
			j.taken.Add([]byte(body))
		}
		w.WriteHeader(code)
	})
	return j
}

func (j *judge) Kill() { _ = j.server.Close() }

func (j *judge) bodies() (all []string) {
	taken, _ := j.taken.All(context.Background())
	for _, body := range taken {
		all = append(all, string(body))
	}
	return all
}

func numbered(format string, count int) (bodies []string) {
	for i := range count {
		bodies = append(bodies, fmt.Sprintf(format, i))
	}
	return bodies
}

func TestWebhookSinkInTrouble(t *testing.T) {
	t.Parallel()
	for _, statuses := range [][2]int32{{429, 410}, {429, 400}, {429, 500}} {
		t.Run(fmt.Sprint(statuses[0], " and ", statuses[1]), func(t *testing.T) {
			t.Parallel()
			var status atomic.Int32
			status.Store(http.StatusOK)
			answering := func(code int32) func() func() {
				return func() func() {
					status.Store(code)
					return func() { status.Store(http.StatusOK) }
				}
			}
			j := newJudge(t, func(string) int { return int(status.Load()) })
			connecttest.Troubles{
				Endpoint: j.endpoint(""), Sink: "{kind: webhook}", Server: j, Arrived: j.taken.All, Connectionless: true,
				Busy: answering(statuses[0]), Reject: answering(statuses[1]),
			}.Run(t)
		})
	}
}

func TestBusyAnswerCancelsNoOtherSend(t *testing.T) {
	t.Parallel()
	const workers = 4
	var working atomic.Int32
	finish := make(chan struct{})
	j := newJudge(t, func(string) int {
		defer working.Add(-1)
		if working.Add(1) > workers {
			return http.StatusTooManyRequests
		}
		<-finish
		return http.StatusOK
	})
	rig := connecttest.NewRig(t, j.endpoint(""), "--limit", "queue_attempts_max=1")
	rig.Apply("sink: {kind: webhook, endpoint: e, timeout: 25s}")
	sent := numbered("%03d", 100)
	rig.Send(sent...)
	rig.StartRunner()
	rig.Await("the receiver to be busy", func() bool { return len(j.received()) > 2*workers })
	close(finish)
	rig.Await("an empty queue", func() bool { return len(rig.Messages(connecttest.Queue)) == 0 })
	if got := slices.Sorted(slices.Values(j.bodies())); !slices.Equal(got, sent) {
		t.Errorf("the receiver has worked on %v", got)
	}
}

func TestSinkHoldsNothingDuringALongWait(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, func(w http.ResponseWriter, _ string) {
		w.Header().Set("Retry-After", "3000")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	rig := connecttest.NewRig(t, r.endpoint(""), "--limit", "queue_attempts_max=1")
	rig.Apply(sinkOfE + "limits: {in_flight: 1}")
	rig.Send("a", "b", "c")
	runner := rig.StartRunner()
	if s := rig.AwaitState(connectors.Retrying); !strings.Contains(s.Reason, "asks to wait 50m") {
		t.Errorf("%+v", s)
	}
	rig.AwaitMessages(connecttest.Queue, fitz.QueueMessageStateReady, 3)
	if code := runner.Stop(); code != 0 || !strings.Contains(runner.Log(), "complete=true") || len(r.received()) != 1 {
		t.Errorf("exit code %d after %d requests", code, len(r.received()))
	}
}

func TestOutageOfAGatewayStopsTheSink(t *testing.T) {
	t.Parallel()
	var status atomic.Int32
	status.Store(http.StatusBadGateway)
	j := newJudge(t, func(string) int { return int(status.Load()) })
	rig := connecttest.NewRig(t, j.endpoint(""), "--limit", "queue_attempts_max=1")
	rig.Apply(sinkOfE + "limits: {in_flight: 2, failures: 1}")
	rig.Send(numbered("%d", 20)...)
	rig.StartRunner()
	if s := rig.AwaitState(connectors.Stopped); !strings.Contains(s.Reason, "(limits.failures): the receiver answered 502") {
		t.Errorf("%+v", s)
	}
	status.Store(http.StatusOK)
	rig.Await("all messages but one", func() bool { return len(j.bodies()) == 19 })
	rig.AwaitMessages(connecttest.Queue, fitz.QueueMessageStateDead, 1)
}

func TestMessageThatAloneIsDeniedUsesItsAttempts(t *testing.T) {
	t.Parallel()
	j := newJudge(t, func(body string) int {
		if body == "poison" {
			return http.StatusFound
		}
		return http.StatusOK
	})
	rig := connecttest.NewRig(t, j.endpoint(""), "--limit", "queue_attempts_max=1")
	rig.Apply(sinkOfE)
	rig.Send("poison")
	rig.StartRunner()
	rig.AwaitState(connectors.Stopped)
	rig.Send("good")
	if dead := rig.AwaitMessages(connecttest.Queue, fitz.QueueMessageStateDead, 1); string(dead[0].Body) != "poison" {
		t.Errorf("%+v", dead)
	}
	j.await("good")
	rig.AwaitState(connectors.Running)
}

func TestGoodMessagePassesManyWindowsOfBadOnes(t *testing.T) {
	t.Parallel()
	j := newJudge(t, func(body string) int {
		if body == "good" {
			return http.StatusOK
		}
		return http.StatusUnprocessableEntity
	})
	rig := connecttest.NewRig(t, j.endpoint(""))
	rig.Apply(sinkOfE + "limits: {in_flight: 4}")
	rig.Send(append(numbered("bad %d", 18), "good")...)
	rig.StartRunner()
	j.await("good")
	s := rig.AwaitStatus(func(s adminapi.Connector) bool { return s.State == connectors.Stopped && s.Moved == 1 && s.Dead >= 8 })
	if s.Dead != 8 || !strings.Contains(s.Reason, "more than 4 messages in a row have failed (limits.failures): the receiver answered 422") {
		t.Errorf("%+v", s)
	}

	rig.Apply(sinkOfE + "limits: {in_flight: 4, failures: 100}")
	rig.AwaitMessages(connecttest.Queue, fitz.QueueMessageStateDead, 18)
}

func TestEmptiedQueueEndsAStop(t *testing.T) {
	t.Parallel()
	j := newJudge(t, func(string) int { return http.StatusBadRequest })
	rig := connecttest.NewRig(t, j.endpoint(""))
	rig.Apply(sinkOfE + "limits: {in_flight: 1}")
	rig.Send("a", "b")
	rig.StartRunner()
	rig.AwaitState(connectors.Stopped)
	rig.Await("the removal of the message between two probes", func() bool {
		return slices.ContainsFunc(rig.Messages(connecttest.Queue), func(m fitz.QueueMessageInfo) bool {
			return rig.Client.Queue().Cancel(t.Context(), connecttest.Queue, m.ID, nil) == nil
		})
	})
	rig.AwaitState(connectors.Running)
}

func TestSinkKeepsTheOrderOfEachTopic(t *testing.T) {
	t.Parallel()
	const topics, values = 8, 40
	var first sync.WaitGroup // no topic may wait for another
	first.Add(topics)
	j := newJudge(t, func(body string) int {
		if strings.HasSuffix(body, " 0") {
			first.Done()
			first.Wait()
		}
		return http.StatusOK
	})
	rig := connecttest.NewRig(t, j.endpoint(""))
	rig.Apply("sink: {kind: webhook, endpoint: e, timeout: 25s}\nconvert: envelope")
	for i := range topics * values {
		rig.Send(fmt.Sprintf(`{"topic":"%d","body":"%[1]d %d"}`, i%topics, i/topics))
	}
	rig.StartRunner()
	rig.Await("all messages", func() bool { return len(j.bodies()) == topics*values })
	next := map[string]int{}
	for _, body := range j.bodies() {
		topic, value, _ := strings.Cut(body, " ")
		if value != strconv.Itoa(next[topic]) {
			t.Fatalf("topic %s has value %s in place %d", topic, value, next[topic])
		}
		next[topic]++
	}
}

func TestUnorderedSinkSendsOneTopicAtOnce(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	defer close(release)
	r := newReceiver(t, func(http.ResponseWriter, string) { <-release })
	rig := connecttest.NewRig(t, r.endpoint(""))
	rig.Apply("sink: {kind: webhook, endpoint: e, timeout: 25s}\nconvert: envelope\nordered: false")
	rig.Send(`{"topic":"t","body":"a"}`, `{"topic":"t","body":"b"}`)
	runner := rig.StartRunner()
	r.await("a")
	r.await("b")
	if s := rig.AwaitStatus(func(s adminapi.Connector) bool { return s.Lag == 2 }); s.Retried > 0 {
		t.Errorf("the second message has waited for the first one's timeout: %s", runner.Log())
	}
}

func TestSinkPassesOnChosenHeadersOfAJob(t *testing.T) {
	t.Parallel()
	r := newReceiver(t, nil)
	rig := connecttest.NewRig(t, r.endpoint(""))
	rig.StartRunner()
	job := fitz.Headers{"traceparent": "job", "X-Order": "job", "X-Both": "job", "private": "job"}
	for i, c := range []struct{ settings, body, want string }{
		{"", "0", ",,,"},
		{"convert: envelope", `{"body":"1"}`, "job,,,"},
		{"convert: envelope\npass_headers: [x-*]", `{"body":"2","headers":{"x-both":"envelope"}}`, ",job,envelope,"},
		{`pass_headers: "*"`, "3", "job,job,job,job"},
	} {
		rig.CLI("rm", connecttest.Name)
		if _, err := rig.Client.Queue().Send(t.Context(), connecttest.Queue, []byte(c.body), &fitz.SendOptions{Headers: &job}); err != nil {
			t.Fatal(err)
		}
		rig.Apply(sinkOfE + c.settings)
		h := r.await(strconv.Itoa(i)).header
		if got := strings.Join([]string{h.Get("traceparent"), h.Get("x-order"), h.Get("x-both"), h.Get("private")}, ","); got != c.want {
			t.Errorf("with %q the headers are %s, want %s", c.settings, got, c.want)
		}
	}
}

// The client could not even fetch this body, so a sink that tried would retry it for ever.
func TestSinkRejectsALargeBodyUnread(t *testing.T) {
	t.Parallel()
	rig := connecttest.NewRig(t, newReceiver(t, nil).endpoint(""))
	const size = fitz.DefaultBodyMax + 1
	client, err := fitz.Connect(t.Context(), rig.URL, fitz.WithLimits(fitz.Limits{BodyMax: size}))
	kindtest.Check(t, err)
	defer client.Close()
	_, err = client.Queue().Send(t.Context(), connecttest.Queue, make([]byte, size), nil)
	kindtest.Check(t, err)
	rig.Apply(sinkOfE)
	rig.StartRunner()
	if dead := rig.AwaitMessages(connecttest.Queue, fitz.QueueMessageStateDead, 1); !strings.HasPrefix(dead[0].LastError, "too large") {
		t.Errorf("the reason is %q", dead[0].LastError)
	}
}
