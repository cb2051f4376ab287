package kv

import (
	"fmt"
	"strconv"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// numberBytesMax is the length of the longest signed 64-bit integer in decimal text.
const numberBytesMax = len("-9223372036854775808")

// Increment adds a number to the value of a key (K-53).
func (d *Domain) Increment(s peer.Session, call peer.Call, r pattern.Route, req wire.KVIncrementRequestView) {
	w, problem := d.newWrite(s.Family(), r, len(req.Route), Mutation{Verb: Increment, Key: req.Key, Amount: req.Amount, TTLMs: req.TTL})
	if problem != "" {
		d.ReplyDispatchError(s, call, wire.CodeKVInvalidRoute, problem)
		return
	}
	d.write(writeRequest{write: w, session: s, call: call, sync: !req.Buffered}, req.EffectiveWait())
}

// add works out the sum of an increment, or returns why the key's state has none. It keeps that
// state, because the key may expire between check and apply.
func (w *write) add(found row) (wire.Code, string) {
	var number int64
	if found.present() {
		var err error
		if number, err = strconv.ParseInt(string(found.value), 10, 64); err != nil || len(found.value) > numberBytesMax {
			return wire.CodeKVNotAnInteger, "the value is not a signed 64-bit integer in decimal text"
		}
	}
	w.before, w.sum = found, number+w.Amount
	if (w.sum < number) != (w.Amount < 0) {
		return wire.CodeKVNotAnInteger, fmt.Sprintf("adding %d would overflow a signed 64-bit integer", w.Amount)
	}
	return 0, ""
}

// incremented returns the row of an increment that has passed check, without its version. A key
// that is present keeps its expiry and its attachment. A held one expires when its hold would end.
func (f *family) incremented(w *write) row {
	r := row{value: strconv.AppendInt(nil, w.sum, 10), files: w.before.files}
	if !w.before.present() {
		r.expiresMs = f.expiryAfter(w.TTLMs)
	} else {
		r.expiresMs = f.holdEnd(w.route.Path(), w.key).expiryOf(w.before)
	}
	return r
}
