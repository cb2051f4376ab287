package driver

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/settle"
)

// clocks are the time and the chance of the clients.
type clocks struct {
	clock  func() *fitztest.Clock // moves only when it is told to
	moving sync.Mutex             // held while the time moves

	mu      sync.Mutex
	virtual bool
	random  *rand.Rand
}

// options are those with which a client gets them.
func (t *clocks) options() []fitz.Option {
	t.mu.Lock()
	defer t.mu.Unlock()
	options := []fitz.Option{fitz.WithRandom(func() float64 {
		t.mu.Lock()
		defer t.mu.Unlock()
		return t.random.Float64()
	})}
	if t.virtual {
		options = append(options, fitz.WithClock(t.clock()))
	}
	return options
}

// wall returns the time of day of the clients.
func (t *clocks) wall() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.virtual {
		return t.clock().Wall()
	}
	return time.Now()
}

// seed makes the jitter of the clients repeatable.
func seed(_ context.Context, c *call) (result, error) {
	c.time.mu.Lock()
	defer c.time.mu.Unlock()
	c.time.random = rand.New(rand.NewPCG(uint64(c.Args.Seed), 0))
	return nil, nil
}

// setClock selects the clock of the clients that connect from now on, and moves the time of day.
func setClock(_ context.Context, c *call) (result, error) {
	clock := c.time.clock()
	clock.SetWall(clock.Wall().Add(c.Args.WallShiftMs.duration()))
	if c.Args.Mode != "" {
		c.time.mu.Lock()
		c.time.virtual = c.Args.Mode == "virtual"
		c.time.mu.Unlock()
	}
	return nil, nil
}

// commandReader is the function in which an idle driver waits for its next command.
const commandReader = "bufio.(*Scanner).Scan("

func settleClock(ctx context.Context, c *call) (result, error) {
	return result{"virtual_ms": c.time.clock().Now().Milliseconds()}, settle.Wait(ctx, commandReader)
}

// advanceClock moves the time to the next instant at which something is due, and at most to to_ms. The network has no
// virtual time: the runner lets every answer arrive before it asks for the next instant.
func advanceClock(ctx context.Context, c *call) (result, error) {
	c.time.moving.Lock()
	defer c.time.moving.Unlock()
	if err := settle.Wait(ctx, commandReader); err != nil {
		return nil, err
	}
	clock := c.time.clock()
	step := c.Args.ToMs.duration() - clock.Now()
	next, fired := clock.Next()
	fired = fired && next <= step && !c.Args.Jump
	if fired {
		step = next
	}
	if c.Args.Jump {
		clock.Jump(max(step, 0))
	} else {
		clock.Advance(max(step, 0))
	}
	out, err := settleClock(ctx, c)
	out["fired"] = fired
	return out, err
}

func newClocks() clocks {
	return clocks{clock: sync.OnceValue(fitztest.NewClock),
		random: rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 0))}
}
