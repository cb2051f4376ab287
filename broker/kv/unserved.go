package kv

import (
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Read is not served yet.
func (d *Domain) Read(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVReadRequestView) {
	d.Reject(s, call, wire.CodeKVBusy, "not served yet")
}

// Write is not served yet.
func (d *Domain) Write(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVWriteRequestView) {
	d.Reject(s, call, wire.CodeKVBusy, "not served yet")
}

// BeginWait is not served yet.
func (d *Domain) BeginWait(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVBeginWaitRequestView) {
	d.Reject(s, call, wire.CodeKVBusy, "not served yet")
}

// Cancel fails a request that waits.
func (d *Domain) Cancel(s peer.Session, call peer.Call) (cancelled bool) {
	b := d.Mailbox(s.Family())
	b.Do(func() { cancelled = b.Family.CancelWriter(s, call) })
	return cancelled
}
