package transport

import "net"

// RelayObserver sees the bytes of a relayed connection before they are passed on, and can answer the client
// in place of a leader that has failed.
type RelayObserver interface {
	FromClient(p []byte)
	FromLeader(p []byte)
	// CanAnswer reports whether to call Answer, after the leader has closed in order or the link has failed.
	CanAnswer(leaderClosed bool) bool
	// Answer has the connection to itself, and reports whether to close it in order.
	Answer(client net.Conn) (orderly bool)
	// Close frees the observer, and leaves the connection alone.
	Close()
}
