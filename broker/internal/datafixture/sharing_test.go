package main

import "github.com/fitzwire/fitz/generated/go/wire"

// readSharing returns the facts of the held key and the consumer, which are none before format 8.
func readSharing(s site) []string {
	c, out := s.dialSharing(), facts{number: controlFamily}
	defer c.close()
	var key wire.KVReadReply
	c.call(wire.TypeKVRead, &wire.KVReadRequest{Route: heldRoute, Key: []byte(heldKey)}, &key)
	if !key.HasRow {
		return nil
	}
	c.call(wire.TypeKVExtend, &wire.KVExtendRequest{Route: heldRoute, Key: []byte(heldKey), Holder: keyHolder}, nil)
	out.addHeldKey(key.Row)
	var last wire.StreamLastReply
	c.call(wire.TypeStreamLast, &wire.StreamLastRequest{Route: consumedStream}, &last)
	out.addHeaders(last.Discriminator, last.Headers)
	var limits wire.StreamSetRetentionReply
	c.call(wire.TypeStreamSetRetention, &wire.StreamSetRetentionRequest{Route: consumedStream}, &limits)
	out.addRetention(limits)
	out.addConsumer(c.consumerInfo())
	var updated wire.KVReadReply
	c.call(wire.TypeKVRead, &wire.KVReadRequest{Route: heldRoute, Key: []byte(updatedKey)}, &updated)
	if updated.HasRow {
		out.addUpdatedKey(c.holdUpdatedKey(), updated.Row)
	}
	return out.lines
}
