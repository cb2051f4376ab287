package fitz

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// tokenRefresh is a session's state in answering the broker's requests for a new token.
type tokenRefresh struct {
	running atomic.Bool

	mu       sync.Mutex
	latest   string // the token that was last sent, which no error may show
	reported string // the text of the last failure
}

// tokenNeeded handles TOKEN_NEEDED. The broker repeats it, so a failure needs no retry here.
func (s *session) tokenNeeded(value []byte) error {
	var m wire.TokenNeeded
	if err := m.DecodeValue(value); err != nil {
		return violation("the request for a token", err)
	}
	if m.Reason != "" {
		s.refreshFailed(sdk.CodeAuthRejected, errors.New(m.Reason))
	}
	if s.refresh.running.CompareAndSwap(false, true) {
		s.engine.background(s.refreshToken)
	}
	return nil
}

func (s *session) refreshToken() {
	defer s.refresh.running.Store(false)
	c := s.engine
	ctx, cancel := withTimeout(c.life, c.clock, c.options.limits.ConnectTimeout, errLate)
	defer cancel()
	token, err := c.askToken(ctx)
	var value []byte
	if err == nil {
		value, err = (&wire.NewToken{Token: token}).AppendValue(nil)
	}
	if err != nil {
		if c.life.Err() == nil {
			s.refreshFailed(sdk.CodeConnRefused, err)
		}
		return
	}
	s.refresh.mu.Lock()
	s.refresh.latest = token
	s.refresh.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enqueue(appendRecord(nil, wire.TypeNewToken, value))
}

// refreshFailed warns of a failure, unless it is the same as the one before.
func (s *session) refreshFailed(code Code, cause error) {
	r := &s.refresh
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := guarded(code, cause, cmp.Or(r.latest, s.token)); err.Text != r.reported {
		r.reported = err.Text
		s.engine.alert(Event{Name: sdk.EventTokenRefreshFailed, Err: err})
	}
}
