package kv

import (
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Hold rejects the request, which this broker does not serve.
func (d *Domain) Hold(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVHoldRequestView) {
	d.Refuse(s, call, "", wire.CodeKVBusy, "not served")
}

// Extend rejects the request, which this broker does not serve.
func (d *Domain) Extend(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVExtendRequestView) {
	d.Refuse(s, call, "", wire.CodeKVBusy, "not served")
}

// Release rejects the request, which this broker does not serve.
func (d *Domain) Release(s peer.Session, call peer.Call, _ pattern.Route, _ wire.KVReleaseRequestView) {
	d.Refuse(s, call, "", wire.CodeKVBusy, "not served")
}
