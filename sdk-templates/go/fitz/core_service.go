package fitz

import (
	"fmt"
	"maps"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// service is a domain's state in one client. The engine tells its services, in their order, what happens to sessions,
// including the second session of transfers when that ends.
type service interface {
	// receivers returns the handlers of the domain's uncorrelated records. It is called once.
	receivers() receivers
	// opening is called before any call can use a new session. With restarted, it belongs to another broker lifetime
	// than the previous session.
	opening(s *session, restarted bool)
	// opened is called when the session has become the current one.
	opened(s *session)
	// busy reports whether a graceful disconnect must wait. The session's lock is held. A service that stops being
	// busy calls session.settle.
	busy(s *session) bool
	// ending is called when a session ends, before anyone can see that it has. The session's lock is held.
	ending(s *session)
	// ended follows ending without the lock. The session's registrations and requests fail afterwards.
	ended(s *session, reason error)
	// timeLeft returns how long the service can be without a session before it loses something, or never.
	timeLeft() time.Duration
}

// receiver handles an uncorrelated record in the goroutine that reads, and must not wait. An error ends the session.
type receiver func(s *session, value []byte) error

// receivers has the receiver of each message type.
type receivers map[wire.MessageType]receiver

// baseService is a service that does nothing. A domain embeds it, and overrides what it needs.
type baseService struct{ engine *engine }

func (baseService) receivers() receivers    { return nil }
func (baseService) opening(*session, bool)  {}
func (baseService) opened(*session)         {}
func (baseService) busy(*session) bool      { return false }
func (baseService) ending(*session)         {}
func (baseService) ended(*session, error)   {}
func (baseService) timeLeft() time.Duration { return never }

// setServices gives an engine its services.
func (c *engine) setServices(services ...service) {
	c.services, c.receivers = services, receivers{}
	for _, v := range services {
		maps.Copy(c.receivers, v.receivers())
	}
}

// serviceOf returns an engine's service of a type.
func serviceOf[S service](c *engine) (found S) {
	for _, v := range c.services {
		if found, ok := v.(S); ok {
			return found
		}
	}
	panic(fmt.Sprintf("fitz: the client lacks the service %T", found))
}

// stateOf returns what a domain keeps in a session, which is created on first use. The session's lock is held, and
// guards the state.
func stateOf[T any](s *session, create func() *T) *T {
	for _, state := range s.states {
		if found, ok := state.(*T); ok {
			return found
		}
	}
	state := create()
	s.states = append(s.states, state)
	return state
}
