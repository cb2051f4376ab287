package queue

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// unserved rejects a request whose handler is not written yet.
func (d *Domain) unserved(s peer.Session, call peer.Call) {
	d.Execute(s, call, store.Reading, 0, func(f *family, _ clock.Instant) {
		f.Decline(s, call, wire.CodeQueueBadRequest, "this broker does not serve the request yet")
	})
}

func (d *Domain) EnqueueBatch(s peer.Session, call peer.Call, _ pattern.Route, _ wire.QueueEnqueueBatchRequestView) {
	d.unserved(s, call)
}

func (d *Domain) Take(s peer.Session, call peer.Call, _ pattern.Selector, _ wire.QueueTakeRequestView) {
	d.unserved(s, call)
}

func (d *Domain) Keep(s peer.Session, call peer.Call, _ pattern.Route, _ wire.QueueKeepRequestView) {
	d.unserved(s, call)
}

func (d *Domain) Settle(s peer.Session, call peer.Call, _ pattern.Route, _ wire.QueueSettleRequestView) {
	d.unserved(s, call)
}

func (d *Domain) Peek(s peer.Session, call peer.Call, _ pattern.Route, _ wire.QueuePeekRequestView) {
	d.unserved(s, call)
}

func (d *Domain) Remove(s peer.Session, call peer.Call, _ pattern.Route, _ wire.QueueRemoveRequestView) {
	d.unserved(s, call)
}

func (d *Domain) ReadBody(s peer.Session, call peer.Call, _ pattern.Route, _ wire.QueueReadBodyRequestView) {
	d.unserved(s, call)
}
