// Package rpc is the RPC domain of the broker: a call goes to one worker, whose frames go back to the caller (rpc.md).
//
//	domain.go       what dispatch and the broker call
//	calls.go        the life of a call: frames, deadlines, cancellation, ends of sessions
//	dispatch.go     which worker gets a call, and the calls that wait
//	inspect.go      the load of routes and sessions, for the admin interface
//	maintenance.go  calls that wait for workers to reconnect, or for a handover
//	transfer.go     the large bodies and attachments of a call, and their progress
//	workers.go      registrations and their credit
package rpc

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const textNotAnnounced = "the extension was not announced"

// The replies, which are constants and so cannot fail to encode.
var (
	subscribed, _   = (&wire.RPCSubscribeWorkerReply{}).AppendValue(nil)
	unsubscribed, _ = (&wire.RPCUnsubscribeWorkerReply{}).AppendValue(nil)
)

// Domain implements domain.Domain and dispatch.RPCHandler.
type Domain struct {
	*domain.Families[*family]
	// Payloads has the pipes and files that calls can name. It is set before the first call.
	Payloads *attachment.Domain

	limits           bounds.Limits
	clock            clock.Clock
	metrics          *metrics.RPC
	requests         *domain.Requests
	feed             *domain.Feed
	waiting, running *share.Pool // P-17

	expectedUntil clock.Instant // for the workers of an earlier lifetime (P-25)
	phase         atomic.Int32
	finished      chan struct{} // holds something when FinishCalls should look again
}

// New returns a domain without workers.
func New(limits bounds.Limits, families uint32, c clock.Clock, m *metrics.RPC) *Domain {
	number := wire.TypeRPCCall.DomainNumber()
	d := &Domain{limits: limits, clock: c, metrics: m, finished: make(chan struct{}, 1)}
	d.waiting, d.running = share.NewPool(limits.RPCPendingMax, families), share.NewPool(limits.RPCRunningMax, families)
	d.requests = domain.NewRequests(number, m.RequestsTotal, m.FailuresTotal, m.LatencySeconds)
	d.feed = &domain.Feed{
		Domain: number, Cap: wire.CodeRPCSubscriptionLimit, NotAccepted: wire.CodeRPCBackpressure, Limits: &d.limits,
		Requests: d.requests, Kinds: domain.NewKinds(m.Workers),
	}
	d.Families = domain.NewFamilies(domain.Options[*family]{
		Limits: &d.limits, Clock: c, Patience: domain.Ms(limits.CommandDeadlineControlMs),
		New:   func(number uint32, _ *domain.Mailbox[*family]) *family { return newFamily(d, number) },
		Serve: func(b *domain.Mailbox[*family]) { b.Family.turn(c.Now(), (*family).serve) },
	})
	return d
}

// admit runs a command that adds something in the turn of its family (P-37). False: it was not accepted.
func (d *Domain) admit(s peer.Session, bytes int, command func(f *family, came clock.Instant)) bool {
	b := d.Mailbox(s.Family())
	came, now, accepted := b.Enter(bytes)
	if accepted {
		b.Family.turn(now, func(f *family) { command(f, came) })
		b.Leave()
	}
	return accepted
}

// execute runs a command that frees something, and so is never refused.
func (d *Domain) execute(s peer.Session, command func(*family)) {
	b := d.Mailbox(s.Family())
	b.Lock()
	defer b.Leave()
	b.Family.turn(d.clock.Now(), command)
}

// Refuse counts and answers a 300 or 301 that is not executed.
func (d *Domain) Refuse(s peer.Session, call peer.Call, _ string, code wire.Code, text string) {
	d.requests.Requested(call.Type)
	d.requests.ReplyError(s, call, code, text)
}

// RefuseCall counts and answers a call that is not executed. One without an id cannot be answered (W-07).
func (d *Domain) RefuseCall(s peer.Session, value []byte, code wire.Code, text string) {
	if len(value) < len(uuid{}) {
		s.Close(wire.CloseBadRecord)
		return
	}
	d.requests.Requested(wire.TypeRPCCall)
	d.fail(s, uuid(value), code, text)
}

// fail sends the terminal frame of a call (P-02).
func (d *Domain) fail(caller peer.Session, id uuid, code wire.Code, text string) {
	d.requests.Failed(wire.TypeRPCCall, code)
	frame := wire.RPCResponse{CallID: id, Last: true, Body: wire.AppendCoded(nil, code, text)}
	answer(caller, wire.TypeRPCResponse, encoded(frame.AppendValue(nil)))
}

// answer enqueues a frame for a caller (P-19). Without room for it, a caller that has asked for
// one_request gets it as a held reply, which counts for the read pause. Any other is closed.
func answer(caller peer.Session, typ wire.MessageType, value []byte) {
	if caller.Relay(typ, value) == peer.Full {
		if caller.Wants(wire.CapOneRequest) {
			caller.Reply(caller.Hold(peer.Call{Type: typ}), value)
			return
		}
		caller.Close(wire.CloseSlowConsumer)
	}
}

// encoded returns a value whose fields have passed the same bounds on their way in (P-16).
func encoded(value []byte, err error) []byte {
	if err != nil {
		panic("rpc: a frame does not fit its own bounds: " + err.Error())
	}
	return value
}

// SubscribeWorker is P-04. Its reply comes before the calls that have waited.
func (d *Domain) SubscribeWorker(s peer.Session, call peer.Call, sel pattern.Selector, req wire.RPCSubscribeWorkerRequestView) {
	if req.HasExt && !s.Announced(wire.CapRPCCancellation) {
		d.Refuse(s, call, "", wire.CodeRPCInvalidSubscriptionPattern, textNotAnnounced)
		return
	}
	if !d.admit(s, len(req.Pattern), func(f *family, came clock.Instant) {
		f.index.joining = terms{credit: req.MaxConcurrent, cancellation: req.Ext.Cancellation, label: call.Label, takes: domain.Takes(s, req.Attachments)}
		f.Subscribe(s, call, sel)
		d.answered(call.Type, came)
	}) {
		d.Refuse(s, call, "", wire.CodeRPCBackpressure, domain.TextNotAccepted)
	}
}

// UnsubscribeWorker is P-13.
func (d *Domain) UnsubscribeWorker(s peer.Session, call peer.Call, sel pattern.Selector, _ wire.RPCUnsubscribeWorkerRequestView) {
	defer d.answered(call.Type, d.clock.Now())
	d.execute(s, func(f *family) {
		f.Remove(f.ByText(s.Number(), sel.Text()))
		if s.SentAway() {
			f.reviewCallsOf(s) // it may have been their only worker
		}
		s.Reply(call, unsubscribed)
	})
}

func (d *Domain) answered(typ wire.MessageType, came clock.Instant) {
	d.requests.Requested(typ)
	d.requests.Answered(typ, d.clock.Now().Sub(came))
}

// Call dispatches a call, puts it in line or refuses it.
func (d *Domain) Call(s peer.Session, _ peer.Call, r pattern.Route, req wire.RPCCallRequestView) {
	d.requests.Requested(wire.TypeRPCCall)
	code, text := wire.CodeRPCBackpressure, domain.TextNotAccepted
	if req.HasExt && !s.Announced(wire.CapRPCCancellation) {
		code, text = wire.CodeRPCBackendError, textNotAnnounced
	} else {
		d.admit(s, requestBytes(&req), func(f *family, came clock.Instant) { code, text = f.begin(s, came, r, &req) })
	}
	if code != 0 {
		d.fail(s, req.CallID, code, text)
	}
}

// Response passes a frame of a worker on.
func (d *Domain) Response(s peer.Session, m wire.RPCResponseView) {
	d.execute(s, func(f *family) { f.forward(s, &m) })
}

// Cancel is rpc.md section 4.
func (d *Domain) Cancel(s peer.Session, m wire.RPCCancelView) {
	d.execute(s, func(f *family) {
		if m.Note.Kind == wire.RPCNoteKindDone {
			f.acknowledge(s, m.Note.Done.CallID)
		} else {
			f.giveUp(s, m.Note.GiveUp)
		}
	})
}

// CloseSession ends the registrations of the session and the calls that it takes part in.
func (d *Domain) CloseSession(s peer.Session) {
	if d.Find(s.Family()) != nil {
		d.execute(s, func(f *family) { f.close(s) })
	}
}

// Disconnect is CloseSession: nothing outlasts a connection.
func (d *Domain) Disconnect(s peer.Session) bool {
	d.CloseSession(s)
	return false
}

// Status is part of domain.Domain.
func (d *Domain) Status(s *adminapi.Status) {
	s.RPC = adminapi.RPC{Waiting: uint64(d.waiting.Used()), Running: uint64(d.running.Used())}
	for _, b := range d.All {
		s.RPC.Workers += uint64(b.Family.Len())
		s.RPC.FreeCredit += b.Family.index.free
	}
}

// Sample is part of domain.Domain.
func (d *Domain) Sample() {
	var s adminapi.Status
	d.Status(&s)
	d.metrics.FreeCredit.Set(float64(s.RPC.FreeCredit))
	d.metrics.WaitingCalls.Set(float64(s.RPC.Waiting))
	d.metrics.RunningCalls.Set(float64(s.RPC.Running))
}

// Workers lists registrations for the admin interface.
func (d *Domain) Workers(ctx context.Context, number uint32, within pattern.Selector, yield func(adminapi.RPCWorker) bool) error {
	return domain.ListRegistrations(ctx, d.Families, number, within, yield, func(f *family, r *domain.Registration) adminapi.RPCWorker {
		w := f.index.workers[r.ID]
		return adminapi.RPCWorker{
			Pattern: r.Selector.Text(), SessionIncarnation: fmt.Sprintf("%016x", r.Value.Incarnation()),
			Credit: w.credit, Running: w.running, Cancellation: w.cancellation,
		}
	})
}
