package peer

// Origin is what people recognise a client by. Each text is valid UTF-8 of at most service_name_max bytes, and may be
// empty.
type Origin struct{ Service, Address string }

// OriginOf returns the origin of a session, which is empty unless the session has a method Origin.
func OriginOf(s Session) Origin {
	if known, ok := s.(interface{ Origin() Origin }); ok {
		return known.Origin()
	}
	return Origin{}
}
