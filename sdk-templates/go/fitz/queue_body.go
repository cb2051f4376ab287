package fitz

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// loadBody fetches the large body of a delivery, if it has one.
func (d *delivery) loadBody(ctx context.Context) (err error) {
	d.message.Body, err = d.session.engine.storedBody(ctx, d.route, d.message.Body, d.files)
	return err
}

// unfetched returns the outcome of a delivery whose body could not be fetched, which uses no attempt (T-46). A release
// would put it at the head of the queue forever.
func (d *delivery) unfetched(cause error) wire.QueueSettlement {
	if CodeOf(cause) == sdk.CodeAttachmentCorrupt {
		return d.settlement(wire.QueueOutcomeReject, string(sdk.CodeAttachmentCorrupt))
	}
	snooze := d.settlement(wire.QueueOutcomeSnooze, "")
	snooze.Delay, snooze.HasDelay = uint64(sdk.DefaultQueueFetchPause.Milliseconds()), true
	return snooze
}

// loadBodies fetches the large bodies of what Receive has reserved, and returns the deliveries that are complete. It
// releases those beyond sdk_body_held_bytes_max (T-46).
func (s *session) loadBodies(ctx context.Context, deliveries []*delivery, reservation time.Duration) ([]*delivery, error) {
	if !slices.ContainsFunc(deliveries, func(d *delivery) bool { return d.files.body != nil }) {
		return deliveries, nil
	}
	var kept, surplus []*delivery
	held := uint64(0)
	for _, d := range deliveries {
		switch {
		case d.files.body == nil:
			kept = append(kept, d)
		case held < bounds.SDKBodyHeldBytesMax:
			kept, held = append(kept, d), held+d.files.body.Size
		default:
			surplus = append(surplus, d)
		}
	}
	s.releaseMessages(surplus)
	stop := s.keepReserved(ctx, kept, reservation)
	for i, d := range kept {
		if err := d.loadBody(ctx); err != nil {
			stop()
			if !isContext(err) {
				failed := batch{{route: d.route, settlement: d.unfetched(err)}}
				s.insist(step{typ: wire.TypeQueueSettle, message: failed.request()}, 0)
				kept = slices.Delete(kept, i, i+1)
			}
			s.releaseMessages(kept)
			return nil, err
		}
	}
	stop()
	return kept, nil
}

// keepReserved extends reservations at every third of their time, until stop is called.
func (s *session) keepReserved(ctx context.Context, deliveries []*delivery, reservation time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for sleep(ctx, s.engine.clock, reservation/sdk.DefaultRenewFraction) == nil {
			for _, d := range deliveries {
				s.insist(step{typ: wire.TypeQueueExtend, message: &wire.QueueExtendRequest{
					Route: d.route, MessageID: d.id, Token: d.token, Reservation: uint64(reservation / time.Second),
				}}, 0)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
