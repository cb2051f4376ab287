// Package peer holds what the generated dispatch and the domains see of a session: an interface and two small values.
// It is a leaf, so that domains, dispatch and the session layer can meet here without knowing each other.
package peer

import (
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Call identifies one request while it is handled and until its last reply (W-41, W-51).
type Call struct {
	Type wire.MessageType
	// Label is the correlation id of the request; 0 means that the request was not labelled.
	Label uint64
	// Ticket is not 0 for a call that Session.Hold has returned.
	Ticket uint64
	// Parked is set by Session.Park.
	Parked bool
}

// NotifyResult describes what became of a push.
type NotifyResult uint8

// Results of Session.Notify and Session.Relay.
const (
	// Enqueued means that the frame is in the outbound queue of the session.
	Enqueued NotifyResult = iota
	// Full means that the budget of the session has no room. Nothing was enqueued; what follows is up to the domain (W-83).
	Full
	// Closing means that the session or the registration ends. Nothing was enqueued and nothing will be.
	Closing
)

// String names the result for logs and tests.
func (r NotifyResult) String() string {
	switch r {
	case Enqueued:
		return "enqueued"
	case Full:
		return "full"
	case Closing:
		return "closing"
	default:
		return "unknown"
	}
}

// Session is what dispatch and the domains see of a session. All methods may be called from any goroutine and never block
// on I/O (L-91, W-84). Values and messages are copied before a method returns. A value may have later fields: the session
// leaves out those whose capability its client has not asked for.
type Session interface {
	// Number is the private number of the session. It is never shown (L-12).
	Number() uint64
	// Incarnation is the opaque number that represents the session in LIST and in the hello (L-13). Never 0.
	Incarnation() uint64
	// Family is the isolation key of the session.
	Family() uint32
	// Negotiated reports whether a CLIENT_HELLO with the lifecycle bit was processed (W-62).
	Negotiated() bool
	// LiveInventory reports whether that CLIENT_HELLO asked for live inventory too (LI-05).
	LiveInventory() bool
	// Wants reports whether that CLIENT_HELLO asked for an announced capability.
	Wants(c wire.Capabilities) bool
	// Announced reports whether the hello of the session is enqueued and has that capability.
	Announced(c wire.Capabilities) bool
	// SentAway reports whether the client is connected through a cluster node that shuts down, and so is about to reconnect.
	// If it is, and the session is negotiated, GOAWAY is enqueued already.
	SentAway() bool
	// IssueTicket returns the secret with which another session gets the authority of this one
	// (T-50). Only a handler of the session's own request may call it.
	IssueTicket() string
	// Authorize reports whether one single grant of the session with that access contains everything that sel can match.
	Authorize(level wire.AccessLevel, sel pattern.Selector) bool
	// AuthorizeRoute is Authorize for one concrete route.
	AuthorizeRoute(level wire.AccessLevel, r pattern.Route) bool
	// Reply enqueues a reply record of call, labelled when the call is. False: the session is closing and nothing was
	// enqueued, so that the caller can undo what the reply would have promised (L-81).
	Reply(call Call, value []byte) bool
	// Refuse enqueues an error reply in the coded form. The message is cut to
	// error_message_max. Same result as Reply.
	Refuse(call Call, code wire.Code, message string) bool
	// Wait marks the label of call as in flight beyond this request (a queued ACQUIRE, W-54). It is called before the reply
	// that notifies the client that it waits. False: too many labels are in flight (W-56) or the session is closing already;
	// in both cases the session closes and the request must not wait.
	Wait(call Call) bool
	// Settle enqueues the last, deferred reply of a waiting call outside the answers budget (W-80), and frees its label.
	// False as Reply.
	Settle(call Call, value []byte) bool
	// SettleRefusal is Settle with an error reply.
	SettleRefusal(call Call, code wire.Code, message string) bool
	// Hold keeps a request executing beyond its handler (W-81), until Reply or Refuse is called with the call that it returns. Later
	// unlabelled replies of its type wait for that (W-47).
	Hold(call Call) Call
	// Park takes a held request out of the count of W-81, and returns the call for its reply.
	Park(call Call) Call
	// AnnounceParked sends PARKED for a parked write, if the session has asked for that.
	AnnounceParked(call Call)
	// Resume runs the rest of a held request on a goroutine of the session, after what it was given before: the time that it takes is not
	// that of other sessions (W-84). A session that ends runs nothing more.
	Resume(work func())
	// Congested reports whether the session ends, or has so many answers queued that it is not read (W-81), or as many left to Resume.
	Congested() bool
	// Notify enqueues one push against the NOTIFY budget.
	Notify(typ wire.MessageType, value []byte) NotifyResult
	// Relay enqueues a call, one of its frames or a signal against the RPC budget.
	Relay(typ wire.MessageType, value []byte) NotifyResult
	// HasRoom reports whether pushes that may be lost (W-83), with values of these two sizes, would both be enqueued now.
	HasRoom(first, second int) bool
	// LostPushes returns how many pushes of each registration of a domain were taken out of the queue (W-82), and forgets them. Pushes of
	// these registrations are refused until then, so the caller ends them before it notifies again.
	LostPushes(domain uint8) map[uint64]uint64
	// EndRegistration enqueues SUB_ENDED, outside the answers budget (W-80). It does nothing in a session that is not
	// negotiated: such a session is closed by the domain instead (W-83).
	EndRegistration(domain uint8, id uint64, code wire.Code, dropped uint64, reason string)
	// Close starts closing the session for that reason; it returns at once and only the first reason counts. CloseSession of
	// every domain follows (W-36).
	Close(reason wire.CloseReason)
}
