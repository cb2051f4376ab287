package domain

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Payload is what an item (a message, value, record or call) has besides its inline fields. A receiver that takes one kind
// takes the lesser ones too.
type Payload uint8

// The kinds of payload.
const (
	Inline     Payload = iota
	LargeBody          // and no attachment
	Attachment         // with any body
	Payloads           // their number
)

// PayloadOf returns the kind of an item with these files.
func PayloadOf(f store.Files) Payload {
	switch {
	case f.Attachment.Present():
		return Attachment
	case f.Body.Present():
		return LargeBody
	}
	return Inline
}

// Takes returns the greatest payload that a consumer, worker or caller can be given. asked is its flag attachments.
func Takes(s peer.Session, asked bool) Payload {
	switch {
	case !s.Wants(wire.CapTransfer):
		return Inline
	case asked:
		return Attachment
	}
	return LargeBody
}

// fileEntry is an entry of the list files. Each domain has its own type for it.
type fileEntry interface {
	~struct {
		Index  uint32
		IsBody bool
		ID     [16]byte
		Size   uint64
	}
}

// ItemFiles are the files of a request's items, by index. It is nil if the request names none.
type ItemFiles []store.Files

// Of returns the files of one item.
func (x ItemFiles) Of(index int) store.Files {
	if x == nil {
		return store.Files{}
	}
	return x[index]
}

// ParseFiles reads the list files of a request with that many items. The code is 0, or why the list is invalid (T-20).
func ParseFiles[E fileEntry](list []E, items int) (files ItemFiles, code wire.Code, text string) {
	if len(list) == 0 {
		return nil, 0, ""
	}
	files = make(ItemFiles, items)
	for _, entry := range list {
		e := wire.KVFile(entry)
		if int64(e.Index) >= int64(items) {
			return nil, wire.CodeAttachmentBadRequest, fmt.Sprintf("a file belongs to item %d, and there are %d items", e.Index, items)
		}
		file, slot := store.File{ID: e.ID, Size: e.Size}, &files[e.Index].Attachment
		if e.IsBody {
			slot = &files[e.Index].Body
		}
		switch {
		case slot.Present():
			return nil, wire.CodeAttachmentBadRequest, fmt.Sprintf("item %d has two large bodies or two attachments", e.Index)
		case e.IsBody && (e.Size == 0 || e.Size > bounds.AttachmentBodyBytesMax):
			return nil, wire.CodeAttachmentBadRequest, "a large body must have 1 to attachment_body_bytes_max bytes"
		case e.ID == [16]byte{}:
			return nil, wire.CodeAttachmentNotFound, "a file has no ID"
		}
		*slot = file
	}
	return files, 0, ""
}

// ParseItemFiles is ParseFiles and CheckItem for a request with one item.
func ParseItemFiles[E fileEntry](list []E, body, room int) (files store.Files, code wire.Code, text string) {
	all, code, text := ParseFiles(list, 1)
	if code != 0 {
		return files, code, text
	}
	if text = CheckItem(all.Of(0), body, room); text != "" {
		return files, wire.CodeAttachmentBadRequest, text
	}
	return all.Of(0), 0, ""
}

// CheckItem returns why an item cannot have its files, or the empty string. body is the length of its inline body, and room the
// most that its domain allows for that.
func CheckItem(f store.Files, body, room int) string {
	switch {
	case f.Body.Present() && body > 0:
		return "an item with a large body must have an empty inline body"
	case f.Any() && body > room-bounds.AttachmentListBytes:
		return fmt.Sprintf("an item with files must stay attachment_list_bytes (%d) below its size limit; send its body as a large body",
			bounds.AttachmentListBytes)
	}
	return ""
}

// ListFiles appends the files of an item to the list files of a reply.
func ListFiles[E fileEntry](list []E, index int, f store.Files) []E {
	if f.Body.Present() {
		list = append(list, E(wire.KVFile{Index: uint32(index), IsBody: true, ID: f.Body.ID, Size: f.Body.Size}))
	}
	if f.Attachment.Present() {
		list = append(list, E(wire.KVFile{Index: uint32(index), ID: f.Attachment.ID, Size: f.Attachment.Size}))
	}
	return list
}

// ListedBytes is the most that the files of one item add to a reply: two entries, and the flag and count of the list.
const ListedBytes = 2*wire.KVFileMaxSize + 5

// TextUnfetchable is the message of 10010.
const TextUnfetchable = "the body is larger than one record, and this client has not negotiated the capability transfer; upgrade its SDK"

// ErrUnfetchable is the error of a read that meets such a body.
var ErrUnfetchable = errors.New(TextUnfetchable)

// FilesFor returns the files of a stored item that a session is told of, and keeps them readable for attachment_idle_ms. False:
// the item has a large body, which the session cannot fetch (T-23).
func (b *Base) FilesFor(s peer.Session, f store.Files) (named store.Files, ok bool) {
	if !f.Any() || !s.Wants(wire.CapTransfer) {
		return store.Files{}, !f.Body.Present()
	}
	b.Store.Keep(f)
	return f, true
}

// HoldItems is store.Tenant.Hold for the files of items. It allocates nothing if they have none.
func HoldItems(t store.Tenant, items ...store.Files) (*store.Hold, wire.Code, string) {
	var files []store.File
	for _, f := range items {
		if f.Any() {
			files = append(files, f.Body, f.Attachment)
		}
	}
	if files == nil {
		return nil, 0, ""
	}
	return t.Hold(files...)
}

// HoldFiles keeps the files of items until the caller releases the hold, after it has submitted their batch. False: one cannot
// be named, and the request is answered.
func (b *Base) HoldFiles(s peer.Session, call peer.Call, items ...store.Files) (h *store.Hold, ok bool) {
	h, code, text := HoldItems(b.Store, items...)
	if code != 0 {
		b.ReplyError(s, call, code, text)
	}
	return h, code == 0
}

// Holds are those of a transaction, an append session or a commit.
type Holds []*store.Hold

// Add takes over a hold, which may be nil.
func (x *Holds) Add(h *store.Hold) {
	if h != nil {
		*x = append(*x, h)
	}
}

// Release releases them all.
func (x *Holds) Release() {
	for _, h := range *x {
		h.Release()
	}
	*x = nil
}

// StoredFilesSize is the length of the files in a KV row or a stream record. These rows repeat their reference, so that one read
// finds a value and its files as they were at one moment.
const StoredFilesSize = 2 * storedFileSize

const storedFileSize = 16 + 8

// AppendStoredFiles appends StoredFilesSize bytes: ID and size of the body, then of the attachment.
func AppendStoredFiles(dst []byte, f store.Files) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, f.Body.ID[:]...), f.Body.Size)
	return binary.BigEndian.AppendUint64(append(dst, f.Attachment.ID[:]...), f.Attachment.Size)
}

// StoredFiles reads what AppendStoredFiles has written at the start of a value.
func StoredFiles(value []byte) store.Files {
	file := func(b []byte) store.File { return store.File{ID: [16]byte(b), Size: binary.BigEndian.Uint64(b[16:])} }
	return store.Files{Body: file(value), Attachment: file(value[storedFileSize:])}
}

// FileBytes returns the bytes of an item's files.
func FileBytes(f store.Files) uint64 { return f.Body.Size + f.Attachment.Size }

// SalvagedFiles returns the reference that a salvaged copy has for an owner.
func SalvagedFiles(r *store.Repair, owner []byte) (f store.Files) {
	if value, found := r.Get(store.ReferenceKey(owner)); found {
		f, _ = store.DecodeFiles(value)
	}
	return f
}
