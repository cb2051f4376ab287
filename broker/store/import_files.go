package store

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// In a backup the references precede their files, but a row may name only a file that is durable, in a cluster on a majority
// (CL-14). So an import stages the references in FamilyStates. The files arrive in the order of their first references, and after
// each one the references that have become complete move to their table.

// stagedName is the name of a staged reference, whose suffix is its later key.
const stagedName = "reference"

func stagedSpan(family uint32) span {
	return span{FamilyStates.Key(family, stagedName, nil), FamilyStates.End(family, stagedName)}
}

// fileImporter writes the files and references of an import.
type fileImporter struct {
	*importer
	staged span  // the references that have not moved
	begun  bool  // all rows are written
	hold   *Hold // of the files whose references are not written yet
	last   File  // the newest complete file

	id     [16]byte
	next   uint32  // the number of the next block; 0 between two files
	upload *Upload // nil while a file is skipped
}

func newFileImporter(m *importer) *fileImporter {
	return &fileImporter{importer: m, staged: stagedSpan(m.family), hold: m.files.NewHold()}
}

// take gets a block of any family.
func (x *fileImporter) take(key, value []byte) error {
	if familyOf(key) != x.from {
		return nil
	}
	id, number, block := [16]byte(key[nameOffset:]), binary.BigEndian.Uint32(key[fileKeyBytes-4:]), filestore.Block(value)
	if number != x.next || number > 0 && id != x.id || !block.Valid(number) {
		return malformed("a block of a file is corrupt or out of order")
	}
	if number == 0 {
		if err := x.begin(id); err != nil {
			return err
		}
	}
	x.next++
	if x.upload != nil {
		if code, text := x.upload.Append(x.ctx, block); code != 0 {
			return errors.New(text)
		}
	}
	if !block.Last() {
		return nil
	}
	x.next, x.upload = 0, nil
	x.last.ID = id
	x.last.Size, _ = x.files.Size(x.nameOf(id))
	if err := x.hold.Add(x.nameOf(id), x.last.Size); err != nil {
		return err
	}
	return x.moveReferences()
}

// begin starts a file. One that a drop or a failed import has left behind is used again if it is intact.
func (x *fileImporter) begin(id [16]byte) (err error) {
	if !x.begun {
		x.begun = true
		if err := x.write(); err != nil {
			return err
		}
	}
	x.id = id
	name := x.nameOf(id)
	if size, found := x.files.Confirmed(name); found && x.hold.Add(name, size) == nil &&
		x.files.Each(name, func(uint32, filestore.Block) error { return nil }) == nil {
		return nil
	}
	if err := errors.Join(x.awaitRoom(), x.files.Discard(name)); err != nil {
		return err
	}
	x.upload, err = x.Upload(id)
	return err
}

// moveReferences moves the staged references up to the first whose file has not arrived.
func (x *fileImporter) moveReferences() (err error) {
	prefix := len(stagedSpan(x.family).low)
	for key, value := range x.Scan(x.staged.low, x.staged.high, false, &err) {
		files, ok := decodeReference(key[prefix:], value)
		if !ok {
			return malformed("it has a malformed reference to a file")
		}
		for file := range files.all {
			if failed := x.hold.Add(x.nameOf(file.ID), file.Size); errors.Is(failed, filestore.ErrUnknown) {
				x.staged.low = bytes.Clone(key)
				return nil
			} else if failed != nil {
				return malformed("a file does not have the size that its row names")
			}
		}
		x.SetFiles(&x.batch, OwnerKey(key[prefix:]), files)
		if len(x.batch) < bounds.StorageSliceMax {
			continue
		}
		if err := x.writeReferences(); err != nil {
			return err
		}
	}
	if err == nil {
		x.staged.low = x.staged.high
	}
	return err
}

// writeReferences stores the batch, and holds only the newest file from then on, whose reference may wait for a second one.
func (x *fileImporter) writeReferences() error {
	err := x.write()
	written := x.hold
	defer written.Release()
	x.hold = x.files.NewHold()
	if err == nil && x.last.Present() {
		err = x.hold.Add(x.nameOf(x.last.ID), x.last.Size)
	}
	return err
}

// finish follows the last pair of an intact input.
func (x *fileImporter) finish() error {
	if err := x.write(); err != nil {
		return err
	}
	if err := x.moveReferences(); err != nil {
		return err
	}
	if x.next > 0 || !bytes.Equal(x.staged.low, x.staged.high) {
		return malformed("it lacks a file that a row names")
	}
	return x.write()
}

func (x *fileImporter) close() {
	if x.upload != nil {
		x.upload.Abort()
	}
	x.hold.Release()
}
