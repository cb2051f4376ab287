package attachment

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Ticket returns the session's ticket (T-50). The session layer keeps it, and checks it in CONNECT.
func (d *Domain) Ticket(s peer.Session, call peer.Call, _ wire.AttachmentTicketRequestView) {
	d.requests.Requested(call.Type)
	s.Reply(call, domain.Encode(&wire.AttachmentTicketReply{Ticket: s.IssueTicket()}))
}
