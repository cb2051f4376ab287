package domain

import (
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ReplyError answers a request with an error from within Execute, which counts the request.
func (d *Shared) ReplyError(s peer.Session, call peer.Call, code wire.Code, text string) {
	d.common.Requests.ReplyError(s, call, code, text)
}

// CountAndReplyError is ReplyError for a request that never reaches Execute, and so is counted here.
func (d *Shared) CountAndReplyError(s peer.Session, call peer.Call, code wire.Code, text string) {
	d.common.Requests.Requested(call.Type)
	d.ReplyError(s, call, code, text)
}

// ReplyDispatchError counts and answers a request as if dispatch had rejected it. Unlike with
// CountAndReplyError, a correlated request gets the error's code even if its operation's errors
// are plain text (errors.md section 5).
func (d *Shared) ReplyDispatchError(s peer.Session, call peer.Call, code wire.Code, text string) {
	d.common.Requests.Requested(call.Type)
	d.common.Requests.replyError(s, call, code, text, true)
}

// ReplyLimitError is ReplyError for a field beyond its limit, which dispatch passes to the handler.
func (d *Shared) ReplyLimitError(s peer.Session, call peer.Call, beyondBound error) {
	e := codec.AsError(beyondBound)
	d.ReplyError(s, call, wire.Code(e.Code()), e.Text())
}

// ReplyDispatchLimitError is ReplyDispatchError for a field beyond its limit.
func (d *Shared) ReplyDispatchLimitError(s peer.Session, call peer.Call, beyondBound error) {
	e := codec.AsError(beyondBound)
	d.ReplyDispatchError(s, call, wire.Code(e.Code()), e.Text())
}

// ReplyCorrupt is ReplyError for a read that has failed (ST-13). what names the data in the client's
// terms: the error of the read is for the operator, and is in the log. It needs no lock.
func (d *Shared) ReplyCorrupt(s peer.Session, call peer.Call, what string) {
	d.ReplyError(s, call, wire.CodeStorageCorrupt, TextCorrupt(what))
}

// TextCorrupt returns the message of ReplyCorrupt.
func TextCorrupt(what string) string {
	return "storage corrupt: " + what + " cannot be read; the broker's log has the remedy"
}

// Refuse implements dispatch.Refuser. A domain's own code calls ReplyDispatchError.
func (d *Shared) Refuse(s peer.Session, call peer.Call, _ string, code wire.Code, text string) {
	d.ReplyDispatchError(s, call, code, text)
}
