package peer

// IsShort reports whether a session lasts for one request of its client, so that its end does not mean that the
// client is gone.
func IsShort(s Session) bool {
	short, ok := s.(interface{ IsShort() bool })
	return ok && short.IsShort()
}
