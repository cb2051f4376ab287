package peer

import "github.com/fitzwire/fitz/generated/go/wire"

// Auditor is a Session whose requests the audit log can record.
type Auditor interface {
	// Audits reports whether the broker keeps an audit log.
	Audits() bool
	// AuditRequest records a request. It copies its arguments, and takes no lock of the session.
	AuditRequest(kind wire.Audit, route string, details ...string)
}

// Audits reports whether Audit has any effect, so that a caller can skip preparing its arguments.
func Audits(s Session) bool {
	a, ok := s.(Auditor)
	return ok && a.Audits()
}

// Audit records a request as the key audit of its operation says. Dispatch calls it, unless that key has
// when: then the handler does, before the change. details are pairs of a key and a value.
func Audit(s Session, call Call, route string, details ...string) {
	if !Audits(s) {
		return
	}
	if kind, declared := wire.Audits[call.Type]; declared {
		s.(Auditor).AuditRequest(kind, route, details...)
	}
}
