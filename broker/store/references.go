package store

import (
	"cmp"
	"errors"
	"iter"
	"slices"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A row with a large body or an attachment is the owner of a reference: a row of FileReferences that is written and removed in the
// owner's batch (T-11). The reference's key has the owner's table in front of its name, so ranges of owners are ranges of references.

// File names a payload in a family. The zero value names none.
type File struct {
	ID   [16]byte
	Size uint64
}

// Present reports whether it names a payload.
func (f File) Present() bool { return f != File{} }

// Files are the payloads of one message, value or record.
type Files struct{ Body, Attachment File }

// Any reports whether there is a payload.
func (f Files) Any() bool { return f != Files{} }

// all yields the files that are present.
func (f Files) all(yield func(File) bool) {
	for _, file := range [...]File{f.Body, f.Attachment} {
		if file.Present() && !yield(file) {
			return
		}
	}
}

// The first byte of a reference says which files follow, each as its ID and its size.
const (
	hasBody = 1 << iota
	hasAttachment
)

func (f Files) encode() []byte {
	value := []byte{0}
	if f.Body.Present() {
		value[0] |= hasBody
	}
	if f.Attachment.Present() {
		value[0] |= hasAttachment
	}
	for file := range f.all {
		value = AppendNumbers(append(value, file.ID[:]...), file.Size)
	}
	return value
}

// DecodeFiles reads the value of a reference.
func DecodeFiles(value []byte) (f Files, ok bool) {
	if len(value) == 0 || value[0] == 0 || value[0] > hasBody|hasAttachment {
		return Files{}, false
	}
	rest := value[1:]
	for i, file := range [...]*File{&f.Body, &f.Attachment} {
		if value[0]&(hasBody<<i) == 0 {
			continue
		}
		if rest, ok = ReadNumbers(rest[copy(file.ID[:], rest):], &file.Size); !ok {
			return Files{}, false
		}
	}
	return f, len(rest) == 0
}

// ReferenceKey returns the key of an owner's reference. It keeps the order of the keys of one table and family.
func ReferenceKey(owner []byte) []byte {
	return slices.Concat([]byte{byte(FileReferences)}, owner[1:nameOffset], owner[:1], owner[nameOffset:])
}

// OwnerKey undoes ReferenceKey.
func OwnerKey(reference []byte) []byte {
	return slices.Concat(reference[nameOffset:nameOffset+1], reference[1:nameOffset], reference[nameOffset+1:])
}

// decodeReference reads a row of FileReferences.
func decodeReference(key, value []byte) (f Files, ok bool) {
	f, ok = DecodeFiles(value)
	return f, ok && len(key) > nameOffset+1 && familyOf(key) != 0
}

// eachReference calls take for every reference in the data, and stops at its first error.
func eachReference(data Source, take func(key []byte, f Files) error) (err error) {
	failed := data.Scan([]byte{byte(FileReferences)}, []byte{byte(FileReferences) + 1}, false, func(key, value []byte) bool {
		if f, ok := decodeReference(key, value); ok {
			err = take(key, f)
		} else {
			err = Damage(key)
		}
		return err == nil
	})
	return cmp.Or(err, failed)
}

// NamedFiles calls own for every file that the data names, once for each owner.
func NamedFiles(data Source, own func(name filestore.Name, size uint64)) error {
	return eachReference(data, func(key []byte, f Files) error {
		for file := range f.all {
			own(filestore.Name{Family: familyOf(key), ID: file.ID}, file.Size)
		}
		return nil
	})
}

// ChangesFiles reports whether one of the batches sets or deletes a reference.
func ChangesFiles(batches []Batch) bool {
	return slices.ContainsFunc(batches, func(b Batch) bool { return slices.ContainsFunc(b, Op.changesReference) })
}

func (op Op) changesReference() bool { return len(op.Key) > 0 && Table(op.Key[0]) == FileReferences }

// ownerBit is a table's bit in room.owners. The tables are letters, so no two share one.
func ownerBit(t Table) uint64 { return 1 << (t % 64) }

// HasFiles reports whether a row of that table in the family may have a reference. Until one has, the table's rows cost no read and no
// delete of a reference.
func (t Tenant) HasFiles(owners Table) bool {
	return t.tenants.roomOf(t.family).owners.Load()&ownerBit(owners) != 0
}

func (t Tenant) noteOwner(owners Table) { t.tenants.roomOf(t.family).owners.Or(ownerBit(owners)) }

// SetFiles replaces the reference of an owner. The files are held until the batch is submitted.
func (t Tenant) SetFiles(b *Batch, owner []byte, f Files) {
	if !f.Any() {
		t.DeleteFiles(b, owner)
		return
	}
	t.noteOwner(Table(owner[0]))
	b.SetReference(owner, f)
}

// SetReference is SetFiles for an owner whose own row names its files. HasFiles may not learn of it, so its reference is
// read and deleted by its key.
func (b *Batch) SetReference(owner []byte, f Files) { b.Set(ReferenceKey(owner), f.encode()) }

// DeleteFiles removes the reference of an owner, if it may have one. It is called in the turn that submits the batch.
func (t Tenant) DeleteFiles(b *Batch, owner []byte) {
	if t.HasFiles(Table(owner[0])) {
		b.Delete(ReferenceKey(owner))
	}
}

// DeleteFilesRange is DeleteFiles for the owners with low <= key < high, which are in one table.
func (t Tenant) DeleteFilesRange(b *Batch, low, high []byte) {
	if t.HasFiles(Table(low[0])) {
		b.DeleteRange(ReferenceKey(low), ReferenceKey(high))
	}
}

// Files returns the files of an owner, which stay readable for attachment_idle_ms.
func (r Reader) Files(owner []byte) (Files, error) {
	t := r.store.For(familyOf(owner))
	if !t.HasFiles(Table(owner[0])) {
		return Files{}, nil
	}
	key := ReferenceKey(owner)
	value, found, err := r.Get(key)
	if !found {
		return Files{}, err
	}
	f, ok := DecodeFiles(value)
	if !ok {
		return Files{}, r.store.Corrupt(key)
	}
	t.Keep(f)
	return f, nil
}

// ScanFiles is Files for the owners with low <= key < high, which are in one table. It yields their keys, and fails as Scan does.
func (r Reader) ScanFiles(low, high []byte, reverse bool, failed *error) iter.Seq2[[]byte, Files] {
	return func(yield func([]byte, Files) bool) {
		t := r.store.For(familyOf(low))
		if !t.HasFiles(Table(low[0])) {
			return
		}
		for key, value := range r.Scan(ReferenceKey(low), ReferenceKey(high), reverse, failed) {
			f, ok := decodeReference(key, value)
			if !ok {
				*failed = r.store.Corrupt(key)
				return
			}
			t.Keep(f)
			if !yield(OwnerKey(key), f) {
				return
			}
		}
	}
}

func (t Tenant) nameOf(id [16]byte) filestore.Name { return filestore.Name{Family: t.family, ID: id} }

// Keep makes files stay readable for attachment_idle_ms, even if they lose their owner.
func (t Tenant) Keep(f Files) {
	for file := range f.all {
		t.files.Touch(t.nameOf(file.ID))
	}
}

// Hold keeps the files of a request. It is released after the request's batch is submitted, or when there will be none.
type Hold = filestore.Hold

// TextUnknownFile is the message of a request that names no payload of its family.
const TextUnknownFile = "the payload is unknown in this tenant: it is unfinished, was dropped or removed as idle, or a restart cut its upload"

// Hold checks that files are complete and have their sizes, and holds them. It returns nil if none
// is present. One that has lost its last owner needs room in its family again (T-17), and only then
// may it read the disk.
func (t Tenant) Hold(files ...File) (h *Hold, code wire.Code, text string) {
	h, code, text = t.HoldBeyondLimits(files...)
	if h != nil && h.Revived {
		if text := t.beyondLimits(); text != "" {
			h.Release()
			return nil, wire.CodeAttachmentFull, text
		}
	}
	return h, code, text
}

// HoldBeyondLimits is Hold for files that need no room in their family, because they store finished work.
func (t Tenant) HoldBeyondLimits(files ...File) (h *Hold, code wire.Code, text string) {
	for _, file := range files {
		if !file.Present() {
			continue
		}
		if h == nil {
			h = t.files.NewHold()
		}
		err := h.Add(t.nameOf(file.ID), file.Size)
		if err == nil {
			continue
		}
		h.Release()
		switch {
		case errors.Is(err, filestore.ErrPipe):
			return nil, wire.CodeAttachmentBadRequest, "a pipe cannot be stored; upload the payload as a file"
		case errors.Is(err, filestore.ErrSize):
			return nil, wire.CodeAttachmentBadRequest, "the size is not that of the file"
		}
		return nil, wire.CodeAttachmentNotFound, TextUnknownFile
	}
	return h, 0, ""
}

// beyondLimits returns which limit the family's files exceed, or the empty string. It may read the
// disk.
func (t Tenant) beyondLimits() string {
	if reason := t.beyondFamilyBytes(0); reason != "" {
		return reason
	}
	if quota := t.Quota(); quota > 0 {
		return t.usedUp(quota-t.Usage(), plenty)
	}
	return ""
}
