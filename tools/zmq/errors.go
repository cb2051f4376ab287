package zmq

import (
	"errors"

	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

// The causes of a failed call or connection, for errors.Is. An Event can also have the errors of the package zmtp.
var (
	// ErrConfig means that a socket type or an option is invalid.
	ErrConfig = zmtp.ErrConfig
	// ErrTooLarge means that a message exceeds MaxMsgSize, or a prefix zmtp.MaxPrefixSize.
	ErrTooLarge = zmtp.ErrTooLarge
	// ErrClosed means that the socket or its Context is closed.
	ErrClosed = errors.New("the socket or its context is closed")
	// ErrEndpoint means that an endpoint is malformed, is connected already, or is not one of the socket's.
	ErrEndpoint = errors.New("invalid endpoint")
	// ErrUnsupported means that the socket's type does not have the operation.
	ErrUnsupported = errors.ErrUnsupported
	// ErrInvalidMessage means that a message lacks a frame that the socket's type needs.
	ErrInvalidMessage = errors.New("invalid message")
	// ErrState means that a REQ or REP socket was used out of turn.
	ErrState = errors.New("the call is out of turn")
	// ErrNoRoute means that a ROUTER with RouterMandatory has no peer with the routing id.
	ErrNoRoute = errors.New("no peer has the routing id")
	// ErrFull means that a ROUTER with RouterMandatory has found the peer's queue full.
	ErrFull = errors.New("the peer's queue is full")
	// ErrNoReply means that the connection of a REQ socket's request has ended before the reply. The peer may have acted
	// on the request.
	ErrNoReply = errors.New("the request's connection has ended without a reply")
	// ErrAbandoned means that the event Abandoned has removed the socket's last endpoint. Send and Recv return it
	// until the next Connect or Bind.
	ErrAbandoned = errors.New("the socket has stopped dialling its last peer")
	// ErrMessagesLost means that Close could not confirm that every peer has read its messages.
	ErrMessagesLost = errors.New("messages may be lost")
	// ErrTooManySockets means that a Context has MaxSockets open sockets.
	ErrTooManySockets = errors.New("too many sockets")
	// ErrTooManyPeers means that a socket has MaxPeers peers, or that a PAIR has its one.
	ErrTooManyPeers = errors.New("too many peers")
	// ErrTooManySubscriptions means that subscriptions exceed QueueBytes.
	ErrTooManySubscriptions = errors.New("too many subscriptions")
	// ErrNotSubscribed means that Unsubscribe was called without a matching Subscribe.
	ErrNotSubscribed = errors.New("the socket has no such subscription")
	// ErrRoutingID means that a peer's routing id is in use or reserved, or that a newer peer has taken it over.
	ErrRoutingID = errors.New("the routing id is not available")
	// ErrHandshakeTimeout means that a connection was not ready within HandshakeIvl.
	ErrHandshakeTimeout = errors.New("the connection was not ready within HandshakeIvl")
	// ErrHeartbeatTimeout means that a peer was silent beyond HeartbeatTimeout, or beyond its own PING's time to live.
	ErrHeartbeatTimeout = errors.New("the peer's heartbeat is overdue")
	// ErrLinger means that Close, Disconnect or Unbind has waited for Linger.
	ErrLinger = errors.New("the peer did not finish reading within Linger")
	// ErrRequestAbandoned means that a REQ socket has reset the connection, to send again without a reply.
	ErrRequestAbandoned = errors.New("the request was abandoned")
)

// errWait is how a pattern says that a call must wait.
var errWait = errors.New("not yet possible")

// errPeerLeft is why messages that were addressed to one connection are dropped.
var errPeerLeft = errors.New("the peer's connection has ended")
