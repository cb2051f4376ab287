package kind

// Finisher is an at-most-once Source whose server sends ahead. Its connection can hold far more than InFlight
// messages, which Close would lose, so the runner reads it to its end first.
type Finisher interface {
	Source
	// Finish asks the server to send no more, and does not wait. Receive then returns the remaining messages, and after
	// the last io.EOF or ErrClosed.
	Finish()
	// Exclusive reports whether the server gives each message to one connection only. Such a connection may outlast the
	// runner's lease, because no other runner stores its messages too.
	Exclusive() bool
}
