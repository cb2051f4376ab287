package endpoint

import (
	"cmp"
	"context"

	"github.com/fitzwire/fitz/generated/go/wire"
)

func jobGone() *Problem {
	const text = "this queue has no such unfinished job: it is already completed or cancelled, or belongs to another queue"
	return FromCode(wire.CodeQueueMessageNotFound, text).at("receipt")
}

func reservationEnded() *Problem {
	const text = "the reservation has expired or was already ended, so another worker may have the job"
	return FromCode(wire.CodeQueueInflightExpired, text).at("receipt")
}

// lostJob explains an error which says that a job or its reservation no longer exists. It is nil for any other error.
func lostJob(err error) error {
	if p, ok := err.(*Problem); ok {
		for _, lost := range []*Problem{jobGone(), reservationEnded()} {
			if p.Code == lost.Code {
				return lost
			}
		}
	}
	return nil
}

// useReservation is the plain flow with the same errors as settle.
func useReservation(ctx context.Context, x *exchange) (any, error) {
	reply, err := plain(ctx, x)
	return reply, cmp.Or(lostJob(err), err)
}

// settle ends one reservation, and fails if that changed nothing.
func settle(ctx context.Context, x *exchange) (any, error) {
	request, reply := &wire.QueueSettleRequest{}, &wire.QueueSettleReply{}
	if err := x.parse(ctx, request); err != nil {
		return nil, err
	}
	if err := x.checkResultFile(ctx, &request.Settlements[0]); err != nil {
		return nil, err
	}
	if err := x.call(ctx, wire.TypeQueueSettle, request, reply); err != nil || len(reply.Stale) == 0 {
		return reply, err
	}
	stale := request.Settlements[0]
	likely := reservationEnded()
	if stale.Outcome == wire.QueueOutcomeComplete { // it needs no reservation, unless it was suspended
		likely = jobGone()
	}
	// SETTLE does not say which of the two is missing, and the rejection of a KEEP does.
	probe := wire.QueueKeepRequest{Route: request.Route, MessageID: stale.MessageID, Token: stale.Token, Reservation: 1}
	return nil, cmp.Or(lostJob(x.call(ctx, wire.TypeQueueKeep, &probe, &wire.QueueKeepReply{})), error(likely))
}

// checkResultFile rejects a file that the client has named wrongly. SETTLE would succeed, and retry the job.
func (x *exchange) checkResultFile(ctx context.Context, s *wire.QueueSettlement) error {
	if !s.HasResultFile || x.own.uploaded {
		return nil
	}
	return x.checkValueFile(ctx, "result_file", file{ID: s.ResultFile.ID, Size: s.ResultFile.Size})
}
