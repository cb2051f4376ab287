package stream

import (
	"errors"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A reader with stream_control gets the type and headers of each record (S-80). The limit of a record
// leaves out its type, so the largest records do not fit one reply with it (S-83).

// typeTooLong stands for a type that fits no reply. A reply has room for 11 bytes of a type beside
// the largest record.
const typeTooLong = "(too long)"

// typedFrame is the most that a type and headers add to a FETCH reply beside their own bytes: two
// flags and a count for the list, and an index, two flags, a length and a count for the record.
const typedFrame = 2 + 4 + 4 + 2 + 4 + 4

// typedBytes returns the most that the type and headers of a record add to a reply.
func (r record) typedBytes() int {
	discriminator, _, _ := r.parts()
	if n := len(discriminator) + len(r.storedHeaders()); n > 0 {
		return typedFrame + n
	}
	return 0
}

// shown is the parts of a record that depend on its reader, and on the room in the reply.
type shown struct {
	body          []byte
	files         store.Files
	discriminator string
	headers       []wire.StreamHeader
}

// show returns a record as a session gets it. The files are those that the session is told of.
func show(s peer.Session, rec record, files store.Files) shown {
	discriminator, _, body := rec.parts()
	if !s.Wants(wire.CapStreamControl) {
		return shown{body: body, files: files}
	}
	return shown{body, files, codec.Alias(discriminator), rec.appendHeaders(nil)}
}

// errNoLoan is the error of a read whose record has to be sent as a large body, if there is no room
// for that at present.
var errNoLoan = errors.New("the record's body must be fetched separately, and attachment_loan_bytes_max is reached")

// fitReply returns the reply that build makes of one record, within reply_value_max. If the record
// is too large for that, its body becomes a large body. If that is not enough, or the session cannot
// fetch one, its type gives way.
func (f *family) fitReply(s peer.Session, x shown, build func(shown) domain.Message) (domain.Message, error) {
	if m := build(x); x.discriminator == "" || fitsOneReply(m) {
		return m, nil
	}
	moved := x
	moved.body, moved.files.Body = nil, store.File{Size: uint64(len(x.body))}
	if len(x.body) == 0 || !s.Wants(wire.CapTransfer) || !fitsOneReply(build(moved)) {
		x.discriminator = typeTooLong
		return build(x), nil
	}
	var lent bool
	if moved.files.Body, lent = f.domain.Lend(f.Number, x.body); !lent {
		return nil, errNoLoan
	}
	return build(moved), nil
}

func fitsOneReply(m domain.Message) bool {
	value, err := m.AppendValue(nil)
	return err == nil && len(value) <= bounds.ReplyValueMax
}
