package fitz

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// WithServiceName names the client in the broker's console and admin API. The name is for display only. It has at most
// 128 bytes (service_name_max) and no control characters; any other name is logged and ignored.
func WithServiceName(name string) Option {
	return func(o *options) { o.service = strings.TrimSpace(name) }
}

// checkServiceName logs and forgets a name that the broker would drop. Connect does not fail, because released
// versions accept any name.
func (c *engine) checkServiceName() {
	name := c.options.service
	if len(name) > bounds.ServiceNameMax || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		c.visibleLog().Warn("the service name is ignored: it is too long or not printable", "name", name)
		c.options.service = ""
	}
}

// sendServiceName queues the client's name as the first message of a session (W-07).
func (s *session) sendServiceName() {
	if name := s.engine.options.service; name != "" && s.has(wire.CapSessionMetadata) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.enqueue(appendControl(nil, wire.TypeSessionMetadata, &wire.SessionMetadata{ServiceName: name}))
	}
}
