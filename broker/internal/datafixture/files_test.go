package main

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (c *client) download(id [16]byte, size uint64) payload {
	p := payload{id: id}
	for number, last := uint32(0), false; !last; number++ {
		var block wire.AttachmentReadReply
		c.call(wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: id, Block: number}, &block)
		if block.Crc != filestore.Checksum(number, block.Data) {
			check(fmt.Errorf("block %d does not match its checksum", number))
		}
		p.content, last = append(p.content, block.Data...), len(block.Data) < bounds.AttachmentBlockBytes
	}
	if uint64(len(p.content)) != size {
		check(fmt.Errorf("a file has %d bytes, and its owner says %d", len(p.content), size))
	}
	return p
}

// fetch returns the item of a reply with that index.
func fetch[T ~fileEntry](c *client, inline []byte, index int, list []T) item {
	it := item{body: payload{content: inline}}
	for _, entry := range list {
		switch e := fileEntry(entry); {
		case int(e.Index) != index:
		case e.IsBody:
			it.body = c.download(e.ID, e.Size)
		default:
			it.attachment = c.download(e.ID, e.Size)
		}
	}
	return it
}

// readFiles returns the facts of a family with files, which are none before format 5.
func readFiles(s site, number uint32) []string {
	c, out := s.dialWith(number, wire.CapLifecycle|wire.CapTransfer), facts{number: number}
	defer c.close()
	var begun wire.KVBeginReply
	var pairs wire.KVScanReply
	c.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: fileKV, Mode: wire.KVTxModeReadOnly}, &begun)
	c.call(wire.TypeKVScan, &wire.KVScanRequest{Tx: begun.Tx, Route: fileKV}, &pairs)
	for i, pair := range pairs.Pairs {
		out.addItem(fileKV, string(pair.Key), fetch(c, pair.Value, i, pairs.Files))
	}
	var taken wire.QueueTakeReply
	c.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: fileQueue, Reservation: 600, Batch: 100, Attachments: true, HasAttachments: true}, &taken)
	for i, delivery := range taken.Deliveries {
		out.addItem(fileQueue, string(rune('a'+i)), fetch(c, delivery.Body, i, taken.Files))
	}
	var records wire.StreamReadReply
	c.call(wire.TypeStreamRead, &wire.StreamReadRequest{Selector: fileStream, Limit: 100}, &records)
	for i, record := range records.Page.Items {
		out.addItem(fileStream, string(rune('a'+i)), fetch(c, record.Content.Stored.Entry.Body, i, records.Files))
	}
	return out.lines
}
