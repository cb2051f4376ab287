package domain

import (
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Deprecated: Use ReplyError.
func (d *Shared) Decline(s peer.Session, call peer.Call, code wire.Code, text string) {
	d.ReplyError(s, call, code, text)
}

// Deprecated: Use CountAndReplyError.
func (d *Shared) Reject(s peer.Session, call peer.Call, code wire.Code, text string) {
	d.CountAndReplyError(s, call, code, text)
}

// Deprecated: Use ReplyLimitError.
func (d *Shared) DeclineBound(s peer.Session, call peer.Call, err error) {
	d.ReplyLimitError(s, call, err)
}

// Deprecated: Use ReplyDispatchLimitError.
func (d *Shared) RefuseBound(s peer.Session, call peer.Call, err error) {
	d.ReplyDispatchLimitError(s, call, err)
}

// Deprecated: Use ReplyCorrupt.
func (d *Shared) DeclineCorrupt(s peer.Session, call peer.Call, what string) {
	d.ReplyCorrupt(s, call, what)
}

// Deprecated: Use ReplyError.
func (r *Requests) Refuse(s peer.Session, call peer.Call, code wire.Code, text string) bool {
	return r.ReplyError(s, call, code, text)
}
