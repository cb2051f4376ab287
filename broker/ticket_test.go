package broker_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (c tenant) ticket() string {
	var reply wire.AttachmentTicketReply
	c.must(wire.TypeAttachmentTicket, &wire.AttachmentTicketRequest{}, &reply)
	return reply.Ticket
}

// T-50, T-51
func TestTicketGivesTheAuthorityOfItsSession(t *testing.T) {
	for _, transport := range rawclient.Transports {
		t.Run(transport, func(t *testing.T) {
			w := startTenancy(t, "", 0, "--limit", "heartbeat_ms=0")
			main := w.session(modest)
			main.Client = w.dial(transport)
			enter(t, main.Client, modest, jobQueue+"#write")
			ticket := main.ticket()
			if again, other := main.ticket(), w.session(modest).ticket(); again != ticket || other == ticket {
				t.Errorf("a session has the tickets %q and %q, and another one %q", ticket, again, other)
			}
			w.clock.Advance(2 * time.Hour) // the JWT expires
			redeem := func() tenant {
				second := main
				second.Client = w.dial(transport)
				second.Send(rawclient.Record(wire.TypeConnect, []byte(ticket)))
				second.Expect(0, wire.TypeServerHello)
				second.Negotiate()
				return second
			}

			second := redeem()
			if refusal := second.upload(noise(large)); refusal != "" {
				t.Errorf("upload: %s", refusal)
			}
			if stored := w.status(2).StorageBytes; stored < large {
				t.Errorf("the main session's family stores %d bytes", stored)
			}
			second.Request(1, wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: "queue://r/a/theirs"})
			second.ExpectRefusal(1, wire.TypeAttachmentCreate, wire.CodeAttachmentUnauthorized)

			for typ, request := range map[wire.MessageType]rawclient.Encoder{
				wire.TypeAttachmentTicket: &wire.AttachmentTicketRequest{},
				wire.TypeQueueEnqueue:     &wire.QueueEnqueueRequest{Route: jobQueue},
			} {
				second := redeem()
				second.Request(1, typ, request)
				second.ExpectClose(wire.CloseUnsupportedMessageType)
			}
			main.Sync(1)
		})
	}
}
