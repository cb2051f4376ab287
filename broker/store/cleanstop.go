package store

// CleanStops is an engine that tells a broker lifetime whether the one directly before it has stopped
// cleanly, which means that the data shows every exclusive job that may still run. The mark is
// no part of the data. Losing it is safe, and so is a release that ignores it.
type CleanStops interface {
	// MarkCleanStop is called when the lifetime's sessions have ended and its writes are durable.
	MarkCleanStop() error
	// FollowsCleanStop reports whether the previous lifetime has called MarkCleanStop.
	FollowsCleanStop() bool
}
