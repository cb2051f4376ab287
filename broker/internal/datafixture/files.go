package main

import (
	"slices"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Large bodies and attachments (format 5) are in families of their own, since the other readers cannot fetch them. One has a number of
// one digit, and the other takes two bytes.
var fileFamilies = []uint32{2, 257}

const (
	fileKV     = "kv://acme/files/main"
	fileQueue  = "queue://acme/files/main"
	fileStream = "stream://acme/files/main"
)

// payload is a body or an attachment. A large body and an attachment have an ID.
type payload struct {
	content []byte
	id      [16]byte
}

func (p payload) isFile() bool { return p.id != [16]byte{} }

// item is a value, message or record.
type item struct{ body, attachment payload }

func (it item) inline() []byte {
	if it.body.isFile() {
		return nil
	}
	return it.body.content
}

// fileEntry is the shape of an entry of the list files in every domain.
type fileEntry = struct {
	Index  uint32
	IsBody bool
	ID     [16]byte
	Size   uint64
}

// listOf returns the list that names the files of an item.
func listOf[T ~fileEntry](it item) (list []T) {
	for i, p := range []payload{it.body, it.attachment} {
		if p.isFile() {
			list = append(list, T{IsBody: i == 0, ID: p.id, Size: uint64(len(p.content))})
		}
	}
	return list
}

func (f *facts) addItem(route, name string, it item) {
	attachment := "none"
	if it.attachment.isFile() {
		attachment = show(it.attachment.content)
	}
	f.add("files %s %s body %s attachment %s", show(route), name, show(it.body.content), attachment)
}

// upload stores a file. If its size is a whole number of blocks, cut leaves out the last, empty one.
func (c *client) upload(content []byte, cut bool) payload {
	var created wire.AttachmentCreateReply
	c.call(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: fileKV}, &created)
	blocks := slices.Collect(slices.Chunk(content, bounds.AttachmentBlockBytes))
	if len(content)%bounds.AttachmentBlockBytes == 0 && !cut {
		blocks = append(blocks, nil)
	}
	for i, data := range blocks {
		number := uint32(i)
		c.call(wire.TypeAttachmentWrite, &wire.AttachmentWriteRequest{Key: created.Key, Block: number, Crc: filestore.Checksum(number, data), Data: data}, nil)
	}
	return payload{content, created.ID}
}

// writeFiles stores files of awkward sizes in every domain, some with several owners. It returns the facts.
func writeFiles(s site, number uint32) []string {
	f, out := &family{client: s.dialWith(number, wire.CapLifecycle|wire.CapTransfer)}, facts{number: number}
	defer f.close()
	large, whole := f.upload(f.pattern(100_000), false), f.upload(f.pattern(2*bounds.AttachmentBlockBytes), false)
	small, empty, inline := f.upload(f.text("attached"), false), f.upload(nil, false), payload{content: f.text("inline")}
	put := func(key string, it item, ttl uint64) {
		files := listOf[wire.KVFile](it)
		f.call(wire.TypeKVWrite, &wire.KVWriteRequest{
			Route: fileKV, Key: []byte(key), Value: it.inline(), Sync: true, TTL: ttl, HasTTL: ttl > 0, Files: files, HasFiles: files != nil,
		}, nil)
	}
	for i, it := range []item{{body: large}, {inline, whole}, {large, small}, {attachment: empty}, {body: inline}} {
		name := string(rune('a' + i))
		put(name, item{attachment: f.upload(f.text("overwritten"), false)}, 0)
		put(name, it, uint64(i%2)*bounds.KVTTLMsMax)
		messageFiles, recordFiles := listOf[wire.QueueFile](it), listOf[wire.StreamFile](it)
		f.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
			Route: fileQueue, Body: it.inline(), Files: messageFiles, HasFiles: messageFiles != nil,
		}, nil)
		f.call(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{
			Route: fileStream, Records: []wire.StreamNewRecord{{Body: it.inline(), Discriminator: name}}, Sync: true,
			Files: recordFiles, HasFiles: recordFiles != nil,
		}, nil)
		for _, route := range []string{fileKV, fileQueue, fileStream} {
			out.addItem(route, name, it)
		}
	}
	return out.lines
}

// leaveUploadInFlight begins an upload that the kill cuts.
func (f *family) leaveUploadInFlight() { f.upload(f.pattern(bounds.AttachmentBlockBytes), true) }
