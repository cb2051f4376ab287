package stream

import (
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// SetRetention rejects the request, which this broker does not serve.
func (d *Domain) SetRetention(s peer.Session, call peer.Call, _ pattern.Route, _ wire.StreamSetRetentionRequestView) {
	d.Refuse(s, call, "", wire.CodeStreamBusy, "not served")
}
