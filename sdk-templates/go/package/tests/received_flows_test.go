package tests

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestAwaitStepSuspendsAReceivedJobAndReturnsALargeValue(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		q := x.client.Queue()
		await := func() (fitz.QueueAwaitedStep, error) {
			m := receiveJob(x.T, q)
			return q.AwaitStep(x.Context(), m.Route, m.ID, m.ReservationToken(), "review", nil)
		}
		if step, err := await(); !errors.Is(err, fitz.ErrJobSuspended) {
			x.Fatalf("the first wait returned %+v, %v", step, err)
		}
		signalJob(x.T, q, x.id, "review", string(largeValue))
		step, err := await()
		must(x.T, err)
		if step.State != fitz.QueueAwaitStateDone || !bytes.Equal(step.Value, largeValue) {
			x.Errorf("the second wait is %s with %d bytes", step.State, len(step.Value))
		}
	})
}

// the first request suspends the job, and the second gets the same answer.
func TestAwaitStepIsResentAfterALostSession(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		q, network := x.client.Queue(), x.broker.Network()
		m := receiveJob(x.T, q)
		lost := network.Drop(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeQueueAwaitStep, Count: 1})
		var step fitz.QueueAwaitedStep
		awaited := inBackground(func() (err error) {
			step, err = q.AwaitStep(x.Context(), m.Route, m.ID, m.ReservationToken(), "review", nil)
			return err
		})
		must(x.T, lost.Await(x.Context(), 1))
		network.Cut()
		if err := <-awaited; !errors.Is(err, fitz.ErrJobSuspended) {
			x.Errorf("%+v, %v", step, err)
		}
		x.wantRequests(wire.TypeQueueAwaitStep, 2)
		wantSuspended(x.T, q, x.id, "review")
	})
}

func TestMessageDoesNotShowItsReservationToken(t *testing.T) {
	testFlow(t, func(x *flowTest) {
		m, shown := receiveJob(x.T, x.client.Queue()), new(strings.Builder)
		fmt.Fprintf(shown, "%v %+[1]v %#[1]v %+v", m, *m)
		must(x.T, json.NewEncoder(shown).Encode(m))
		slog.New(slog.NewTextHandler(shown, nil)).Info("received", "message", m)
		for _, base := range []int{10, 16} {
			if token := strconv.FormatUint(m.ReservationToken(), base); strings.Contains(shown.String(), token) {
				x.Errorf("the token %s is in %s", token, shown)
			}
		}
		if token := new(fitz.QueueMessage).ReservationToken(); token != 0 {
			x.Errorf("a message without a delivery has the token %d", token)
		}
	})
}
