package fitz

import (
	"context"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// linkCredential returns what the second session presents in CONNECT (T-53). If that is a ticket, issuer is the main
// session with which it ends.
func (c *engine) linkCredential(ctx context.Context) (credential string, issuer *session, err error) {
	main := c.latestSession()
	if main.token == "" {
		credential, err = c.askToken(ctx)
		return credential, nil, err
	}
	var reply wire.AttachmentTicketReply
	if err := main.askAhead(ctx, &request{typ: wire.TypeAttachmentTicket}, &reply); err != nil {
		// Its code is dropped: whatever has failed, another attempt may succeed.
		return "", nil, fmt.Errorf("the main session gave no ticket: %v", err)
	}
	return reply.Ticket, main, nil
}

// errTicketEnded replaces auth.rejected, which would blame the program's token.
var errTicketEnded = errors.New("the main session ended before its ticket was used")

// leftInOrder reports whether a session has got GOAWAY, after which the broker keeps the sessions of its ticket.
func (s *session) leftInOrder() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.goaway != 0
}
