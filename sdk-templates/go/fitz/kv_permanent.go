package fitz

import (
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// warnPermanent logs that a key which this client held or waits for has no holder and no TTL (K-65).
func (k *KVClient) warnPermanent(_ *session, value []byte) error {
	var push wire.KVPermanent
	if err := push.DecodeValue(value); err != nil {
		return violation("a warning about a key", err)
	}
	k.engine.alert(Event{Name: sdk.EventKVKeyPermanent, Route: push.ConcreteRoute}, "key", string(push.Key))
	return nil
}
