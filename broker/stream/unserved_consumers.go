package stream

import (
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// CreateConsumer rejects the request, which this broker does not serve.
func (d *Domain) CreateConsumer(s peer.Session, call peer.Call, _ pattern.Selector, _ wire.StreamCreateConsumerRequestView) {
	d.Refuse(s, call, "", wire.CodeStreamBusy, "not served")
}

// UpdateConsumer rejects the request, which this broker does not serve.
func (d *Domain) UpdateConsumer(s peer.Session, call peer.Call, _ pattern.Selector, _ wire.StreamUpdateConsumerRequestView) {
	d.Refuse(s, call, "", wire.CodeStreamBusy, "not served")
}

// SeekConsumer rejects the request, which this broker does not serve.
func (d *Domain) SeekConsumer(s peer.Session, call peer.Call, _ wire.StreamSeekConsumerRequestView, _ error) {
	d.Refuse(s, call, "", wire.CodeStreamBusy, "not served")
}

// DeleteConsumer rejects the request, which this broker does not serve.
func (d *Domain) DeleteConsumer(s peer.Session, call peer.Call, _ wire.StreamDeleteConsumerRequestView, _ error) {
	d.Refuse(s, call, "", wire.CodeStreamBusy, "not served")
}

// ConsumerInfo rejects the request, which this broker does not serve.
func (d *Domain) ConsumerInfo(s peer.Session, call peer.Call, _ wire.StreamConsumerInfoRequestView, _ error) {
	d.Refuse(s, call, "", wire.CodeStreamBusy, "not served")
}
