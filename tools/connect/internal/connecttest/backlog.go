//go:build unix

package connecttest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
)

// Backlog checks an at-most-once source whose server has sent far more than in_flight messages ahead.
type Backlog struct {
	// Endpoint and Source are YAML mappings in braces.
	Endpoint, Source string
	// Exclusive is what the source's method of that name returns. Only then does it outlast a broker restart.
	Exclusive bool
	// Publish returns once the server has the bodies.
	Publish func(t *testing.T, bodies []string)
}

const backlogSize, backlogInFlight = 500, 8

// Run checks that a drain loses nothing, and a broker restart only the messages in flight.
func (b Backlog) Run(t *testing.T) {
	t.Run("drain", func(t *testing.T) {
		r, runner := b.start(t)
		runner.Thaw()
		runner.Stop()
		if stored := len(r.Messages(Queue)); stored != backlogSize || strings.Contains(runner.Log(), "may be lost") {
			t.Fatalf("stored %d of %d messages:\n%s", stored, backlogSize, runner.Log())
		}
	})
	if !b.Exclusive {
		return
	}
	for _, successor := range []bool{false, true} {
		t.Run(fmt.Sprint("broker restart, successor ", successor), func(t *testing.T) {
			r, runner := b.start(t)
			r.Broker.Kill()
			r.Broker.Start()
			if successor {
				next := r.StartRunner()
				r.Await("the successor", func() bool { return strings.Contains(next.Log(), "connector running") })
			}
			runner.Thaw()
			last := strconv.Itoa(backlogSize - 1)
			var stored []fitz.QueueMessageInfo
			r.Await("the last message", func() bool {
				stored, _ = r.peek(Queue) // it fails until the client has reconnected
				return len(stored) > 0 && string(stored[len(stored)-1].Body) == last
			})
			lost := backlogSize - len(stored)
			if lost < 0 || lost > backlogInFlight || lost > 0 && !strings.Contains(runner.Log(), "may be lost") {
				t.Fatalf("stored %d of %d messages:\n%s", len(stored), backlogSize, runner.Log())
			}
		})
	}
}

// start returns a frozen runner whose connection holds the backlog.
func (b Backlog) start(t *testing.T) (*Rig, *Process) {
	r := NewRig(t, b.Endpoint)
	runner := r.StartRunner()
	r.Apply(fmt.Sprintf("source: %s\nlimits: {in_flight: %d}", with(b.Source, "endpoint: e"), backlogInFlight))
	r.AwaitState(connectors.Running)
	runner.Freeze()
	bodies := make([]string, backlogSize)
	for i := range bodies {
		bodies[i] = strconv.Itoa(i)
	}
	b.Publish(t, bodies)
	return r, runner
}
