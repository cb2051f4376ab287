package main

import (
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The held key and the stream consumer (format 8) are in the family of job control.
const (
	heldRoute      = "kv://acme/control/held"
	heldKey        = "leader \x00\xff"
	updatedKey     = "updated" // format 10
	consumedStream = "stream://acme/control/log"
	consumerQueue  = "queue://acme/control/fed"
)

var keyHolder = [16]byte{0, 0xff, 'h', 15: 1}

func (s site) dialSharing() *client {
	return s.dialWith(controlFamily,
		wire.CapLifecycle|wire.CapOneRequest|wire.CapJobControl|wire.CapKVControl|wire.CapKVUpdates|wire.CapStreamControl)
}

func (f *facts) addHeldKey(row wire.KVRow) {
	f.add("held key of version %d value %s", row.Version, show(row.Value))
}

func (f *facts) addUpdatedKey(token uint64, row wire.KVRow) {
	f.add("held key with the token %d of version %d value %s", token, row.Version, show(row.Value))
}

// holdUpdatedKey returns the token of updatedKey, which it inserts if it is absent.
func (c *client) holdUpdatedKey() uint64 {
	var held wire.KVHoldReply
	c.call(wire.TypeKVHold, &wire.KVHoldRequest{
		Route: heldRoute, Key: []byte(updatedKey), Holder: keyHolder, TTL: bounds.KVHoldMsMax,
	}, &held)
	return held.Version
}

func (f *facts) addHeaders(discriminator string, headers []wire.StreamHeader) {
	for _, h := range headers {
		f.add("last record of type %s has header %s %s", show(discriminator), show(h.Key), show(h.Value))
	}
}

func (f *facts) addRetention(r wire.StreamSetRetentionReply) {
	f.add("retention of %d seconds and %d bytes", r.MaxAge, r.MaxBytes)
}

func (f *facts) addConsumer(c wire.StreamConsumerInfoReply) {
	f.add("consumer of %s order %d types %+q except %+q prefix %s window %d position %d unread %d unfinished %d",
		c.Selector, uint8(c.Order), c.Types, c.ExceptTypes, show(c.TypePrefix), c.Window, c.Position, c.Unread, c.Unfinished)
}

func (c *client) consumerInfo() (info wire.StreamConsumerInfoReply) {
	c.call(wire.TypeStreamConsumerInfo, &wire.StreamConsumerInfoRequest{Queue: consumerQueue}, &info)
	return info
}

// writeSharing stores a held key, records with headers, a stream's own retention, and a consumer
// that has stopped at its window. It returns the facts.
func writeSharing(s site) []string {
	c, out := s.dialSharing(), facts{number: controlFamily}
	defer c.close()
	value, held := []byte{0, 0xff, 'v'}, wire.KVHoldReply{}
	c.call(wire.TypeKVHold, &wire.KVHoldRequest{
		Route: heldRoute, Key: []byte(heldKey), Value: value, Holder: keyHolder, TTL: bounds.KVHoldMsMax,
	}, &held)
	out.addHeldKey(wire.KVRow{Version: held.Version, Value: value})

	headers := []wire.StreamHeader{{Key: "empty"}, {Key: "größe", Value: "a \x00 b"}}
	paid := wire.StreamNewRecord{Body: []byte("body"), Metadata: []byte{0xff}, Discriminator: "paid", Headers: headers, HasHeaders: true}
	c.call(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{
		Route: consumedStream, Records: []wire.StreamNewRecord{paid, paid, paid}, Sync: true,
	}, nil)
	out.addHeaders(paid.Discriminator, headers)

	limits := wire.StreamSetRetentionReply{MaxAge: bounds.StreamRetentionAgeSecsMax, MaxBytes: 1_000_003}
	c.call(wire.TypeStreamSetRetention, &wire.StreamSetRetentionRequest{
		Route: consumedStream, MaxAge: limits.MaxAge, HasMaxAge: true, MaxBytes: limits.MaxBytes, HasMaxBytes: true,
	}, nil)
	out.addRetention(limits)

	consumer := wire.StreamConsumerInfoReply{
		Selector: "stream://acme/control/*", Order: wire.StreamConsumerOrderNone, Types: []string{"paid", "pälzer"},
		ExceptTypes: []string{"packed"}, TypePrefix: "p", Window: 2, Position: 2, Unread: 1, Unfinished: 2,
	}
	c.call(wire.TypeStreamCreateConsumer, &wire.StreamCreateConsumerRequest{
		Queue: consumerQueue, Selector: consumer.Selector, Order: consumer.Order, HasOrder: true,
		Types: consumer.Types, HasTypes: true, ExceptTypes: consumer.ExceptTypes, HasExceptTypes: true,
		TypePrefix: consumer.TypePrefix, HasTypePrefix: true, Window: consumer.Window, HasWindow: true,
	}, nil)
	await("a full window", func() bool { return c.consumerInfo().State == wire.StreamConsumerStateWindowFull })
	out.addConsumer(consumer)

	token, updated := c.holdUpdatedKey(), wire.KVWriteReply{}
	c.call(wire.TypeKVWrite, &wire.KVWriteRequest{
		Route: heldRoute, Key: []byte(updatedKey), Value: value, Sync: true, Holder: keyHolder, HasHolder: true,
	}, &updated)
	out.addUpdatedKey(token, wire.KVRow{Version: updated.Version, Value: value})
	return out.lines
}
