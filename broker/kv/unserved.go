package kv

import (
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Changes rejects the request, which this broker does not serve.
func (d *Domain) Changes(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVChangesRequestView) {
	d.Refuse(s, call, "", wire.CodeKVBusy, "not served")
}

// GetMany rejects the request, which this broker does not serve.
func (d *Domain) GetMany(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVGetManyRequestView) {
	d.Refuse(s, call, "", wire.CodeKVBusy, "not served")
}

// Increment rejects the request, which this broker does not serve.
func (d *Domain) Increment(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVIncrementRequestView) {
	d.Refuse(s, call, "", wire.CodeKVBusy, "not served")
}
