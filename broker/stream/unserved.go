package stream

import (
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// AppendBatch is not served yet.
func (d *Domain) AppendBatch(s peer.Session, call peer.Call, _ pattern.Route, _ wire.StreamAppendBatchRequestView) {
	d.Reject(s, call, wire.CodeStreamBusy, "not served yet")
}

// Fetch is not served yet.
func (d *Domain) Fetch(s peer.Session, call peer.Call, _ pattern.Selector, _ wire.StreamFetchRequestView) {
	d.Reject(s, call, wire.CodeStreamBusy, "not served yet")
}

// Delete is not served yet.
func (d *Domain) Delete(s peer.Session, call peer.Call, _ pattern.Route, _ wire.StreamDeleteRequestView) {
	d.Reject(s, call, wire.CodeStreamBusy, "not served yet")
}

// BeginWait is not served yet.
func (d *Domain) BeginWait(s peer.Session, call peer.Call, _ pattern.Route, _ wire.StreamBeginWaitRequestView) {
	d.Reject(s, call, wire.CodeStreamBusy, "not served yet")
}

// Locate is not served yet.
func (d *Domain) Locate(s peer.Session, call peer.Call, _ pattern.Selector, _ wire.StreamLocateRequestView) {
	d.Reject(s, call, wire.CodeStreamBusy, "not served yet")
}

// Cancel fails a request that waits.
func (d *Domain) Cancel(s peer.Session, call peer.Call) (cancelled bool) {
	b := d.Mailbox(s.Family())
	b.Do(func() { cancelled = b.Family.CancelWriter(s, call) })
	return cancelled
}
