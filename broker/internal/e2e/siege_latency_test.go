package e2e_test

import (
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
)

// How the latency under siege is measured.
const (
	latencyRounds = 20
	latencyPairs  = 400 // of ACQUIRE and RELEASE in each round, at each broker
	slowdownMax   = 2.0
)

// latencyRanks are what is compared of the times of a round, in percent.
var latencyRanks = []int{50, 99}

// Ten thousand peers at once, which have announced a message or said hello and hold on to the broker, do not slow down a client that
// behaves: an ACQUIRE and a RELEASE take at most twice as long as at a broker without them, in the middle and at the 99th percentile.
//
// Both brokers run in processes of their own and are asked in turn, so that what else the machine does concerns both alike. One round has
// to show it: what peers slow down, they slow down in every round, and what the machine does differs.
func TestLatencyUnderSiege(t *testing.T) {
	if os.Getenv("FITZ_LATENCY") == "" {
		t.Skip("compares times, which needs a machine with little else to do: set FITZ_LATENCY=1, as task test:long does")
	}
	for _, c := range []struct{ transport, what string }{
		{rawclient.TCP, "announce"}, {rawclient.WebSocket, "websocket-announce"}, {rawclient.TCP, "idle"}, {rawclient.WebSocket, "websocket-idle"},
	} {
		t.Run(c.what, func(t *testing.T) {
			calm, besieged := inProcess(t, exec.Command(os.Args[0], "-test.run=^$"), enough...), inProcess(t, exec.Command(os.Args[0], "-test.run=^$"), enough...)
			good := map[*process]*rawclient.Client{}
			for _, b := range []*process{calm, besieged} {
				good[b] = rawclient.Dial(t, c.transport, b.at(c.transport))
				good[b].Patience = time.Minute
				good[b].Connect()
			}
			leave := hold(t, besieged.at(c.transport), c.what)
			eventually(t, "they are not all there", func() bool { return besieged.gauge("fitz_sessions") == hostilePeers+1 })
			slowdown := leastSlowdown(t, good[calm], good[besieged])
			if n := besieged.gauge("fitz_sessions"); n != hostilePeers+1 {
				t.Errorf("%v sessions at the end", n)
			}
			leave()
			if slowest := slices.Max(slowdown); slowest > slowdownMax {
				t.Errorf("at best it takes %.2f times as long at percentiles %v, at most %v", slowdown, latencyRanks, slowdownMax)
			}
			t.Logf("%.2f times as long at percentiles %v", slowdown, latencyRanks)
			calm.end()
			besieged.end()
		})
	}
}

// leastSlowdown measures in rounds until one is as good as it has to be, and returns for each rank how much slower it was in the best.
func leastSlowdown(t *testing.T, calm, besieged *rawclient.Client) []float64 {
	t.Helper()
	var best []float64
	for range latencyRounds {
		var before, with []time.Duration
		for range latencyPairs {
			before, with = append(before, latencies(t, calm, 1)...), append(with, latencies(t, besieged, 1)...)
		}
		slices.Sort(before)
		slices.Sort(with)
		slowdown := make([]float64, len(latencyRanks))
		for i, rank := range latencyRanks {
			slowdown[i] = float64(with[len(with)*rank/100]) / float64(before[len(before)*rank/100])
		}
		if best == nil || slices.Max(slowdown) < slices.Max(best) {
			best = slowdown
		}
		if slices.Max(best) <= slowdownMax {
			break
		}
	}
	return best
}
