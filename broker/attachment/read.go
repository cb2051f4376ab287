package attachment

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Read returns one block (T-03).
func (d *Domain) Read(s peer.Session, call peer.Call, req wire.AttachmentReadRequestView) {
	d.requests.Requested(call.Type)
	r, name := request{s, call}, filestore.Name{Family: s.Family(), ID: req.ID}
	if p, isPipe := d.find(name).(*pipe); isPipe && p.read(r, req.Block) {
		return
	}
	if d.readLoan(r, name, req.Block) {
		return
	}
	switch e := d.endingOf(name); {
	case e == nil || !e.pipe:
		d.readFile(r, name, req.Block)
	case e.code != 0:
		d.answer(r, e.failure)
	case uint64(req.Block) < filestore.Blocks(e.size):
		d.answer(r, badRequest("block %d of the pipe has been read already", req.Block))
	default:
		replyEmpty(r, req.Block)
	}
}

// readFile leaves the disk to a goroutine of the session, so that the session's other requests go on.
func (d *Domain) readFile(r request, name filestore.Name, number uint32) {
	if reason := d.Store.Refusal(store.Reading); reason != "" {
		d.answer(r, failure{wire.CodeAttachmentBusy, reason})
		return
	}
	came := d.Clock.Now()
	r.call = r.session.Hold(r.call)
	r.session.Resume(func() {
		stored, reply := buffers.Get().(*buffer), buffers.Get().(*buffer)
		defer stored.release()
		defer reply.release()
		block, code, text := d.Store.For(name.Family).ReadBlock(d.ctx, name.ID, number, stored[:])
		d.requests.Answered(r.call.Type, d.Clock.Now().Sub(came))
		if code != 0 {
			d.answer(r, failure{code, text})
			return
		}
		d.moved.down.Add(float64(len(block.Data())))
		r.session.Reply(r.call, encodeBlock(reply, block.CRC(), block.Data()))
	})
}

func encodeBlock(into *buffer, crc uint32, data []byte) []byte {
	return domain.Append(into[:0], &wire.AttachmentReadReply{Crc: crc, Data: data})
}

// replyEmpty answers a READ after the last block.
func replyEmpty(r request, number uint32) {
	r.session.Reply(r.call, domain.Encode(&wire.AttachmentReadReply{Crc: filestore.Checksum(number, nil)}))
}
