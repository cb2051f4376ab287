package fitz

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// Every address of a name is tried, and that of the last session is tried last (W-26).
func TestOrderOfTargets(t *testing.T) {
	ip := netip.MustParseAddr
	refused := errors.New("refused")
	o, _ := newOptions(nil)
	o.dial = func(context.Context, string, string) (net.Conn, error) { return nil, refused }
	o.lookup = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		if host == "gone" {
			return nil, errors.New("unknown")
		}
		return []netip.Addr{ip("::ffff:127.0.0.1"), ip("::1"), ip("127.0.0.1"), ip("127.0.0.3")}, nil
	}
	o.clock = stillClock{}
	list, err := parseAddresses("fitz://nodes:1,fitz://gone:2,fitz://127.0.0.9:3")
	if err != nil {
		t.Fatal(err)
	}
	for want, previous := range map[string]*target{
		"127.0.0.1:1 [::1]:1 127.0.0.3:1 gone:2 127.0.0.9:3": nil,
		"127.0.0.3:1 gone:2 127.0.0.9:3 127.0.0.1:1 [::1]:1": {0, ip("::1")},
		"gone:2 127.0.0.9:3 127.0.0.1:1 [::1]:1 127.0.0.3:1": {0, ip("127.0.0.3")},
		"127.0.0.9:3 127.0.0.1:1 [::1]:1 127.0.0.3:1 gone:2": {member: 1},
	} {
		c := &engine{options: o, clock: o.clock, addresses: list, reached: previous}
		_, err := c.attempt(t.Context())
		tried := strings.NewReplacer(": refused", "", ": unknown", "", "; ", " ").Replace(err.Error())
		if tried != want || !errors.Is(err, refused) {
			t.Errorf("after %v: %v, want %s", previous, err, want)
		}
	}
}

// stillClock is a clock whose timers never fire.
type stillClock struct{ systemClock }

func (c stillClock) AfterFunc(time.Duration, func()) Timer { return time.AfterFunc(1<<62, func() {}) }
