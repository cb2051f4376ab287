package e2e_test

import (
	"fmt"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A client can work with every setting at its smallest value. Where that is refused beside the defaults, others are lowered with it.
func TestClientsWorkWithEverySmallestSetting(t *testing.T) {
	with := map[string][]string{
		"session_answer_frames_max": {"session_answer_frames_max=2", "session_read_pause_frames=1"},
		"session_answer_bytes_max":  {"session_read_pause_bytes=1"},
		"inbound_total_bytes_max":   {fmt.Sprint("inbound_total_bytes_max=", bounds.FrameSendMax), "frame_recv_max=4644"},
		"session_idle_ms":           {"heartbeat_ms=399"},
	}
	for _, b := range bounds.All {
		if !b.OperatorMayChange {
			continue
		}
		t.Run(b.Name, func(t *testing.T) {
			args := []string{"--limit", fmt.Sprintf("%s=%d", b.Name, b.Least)}
			for _, limit := range with[b.Name] {
				args = append(args, "--limit", limit)
			}
			broker := start(t, args...)
			client := rawclient.Dial(t, rawclient.TCP, address(broker, rawclient.TCP))
			client.Connect()
			client.Negotiate()
			client.Request(1, wire.TypeLeaseSubscribe, &wire.LeaseSubscribeRequest{Selector: "lease://r/b/*"})
			client.Expect(1, wire.TypeLeaseSubscribe)
			client.Request(2, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: "w", TTL: 1})
			held := expectGrant(t, client, 2, wire.LeaseGrantKindAcquired)
			client.Request(3, wire.TypeLeaseList, &wire.LeaseListRequest{Selector: "lease://r/*/*"})
			var page wire.LeaseListReply
			if err := page.DecodeValue(client.Expect(3, wire.TypeLeaseList)); err != nil || len(page.Items) != 1 {
				t.Errorf("page %+v, %v", page, err)
			}
			client.Request(4, wire.TypeLeaseRelease, &wire.LeaseReleaseRequest{Route: route, OwnerID: "w", FencingToken: held.FencingToken})
			client.Expect(4, wire.TypeLeaseRelease)
		})
	}
}
