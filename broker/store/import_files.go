package store

import (
	"bytes"
	"cmp"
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

// finishingMax is how many files may wait for their fsync at once, so that they share it.
const finishingMax = 32

// fileImporter writes the files and references of an import.
type fileImporter struct {
	*importer
	staged span // the references that have not moved
	begun  bool // all rows are written

	id     [16]byte
	next   uint32  // the number of the next block; 0 between two files
	upload *Upload // nil while a file is skipped
	hold   *Hold   // of the file, so that the sweep spares one that is skipped

	finishing []<-chan finished // in the order of the input
	newest    *Hold             // of the last file that has left finishing, whose reference may wait for a second file
	named     *Hold             // of the files in the references of the batch
}

// finished is a durable file, or why it is none.
type finished struct {
	hold *Hold
	err  error
}

// take gets a block of any family, and owns its bytes.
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
	if !block.Last() {
		return x.appendBlock(x.upload, block)
	}
	upload, hold, result := x.upload, x.hold, make(chan finished, 1)
	x.next, x.upload, x.hold, x.finishing = 0, nil, nil, append(x.finishing, result)
	go func() { result <- finished{hold, x.finishFile(upload, hold, id, block)} }()
	return x.awaitFiles(finishingMax - 1)
}

// begin starts a file. One that a drop or a failed import has left behind is used again if it is intact.
func (x *fileImporter) begin(id [16]byte) (err error) {
	if !x.begun {
		x.begun = true
		if err := x.write(); err != nil {
			return err
		}
	}
	x.id, x.hold = id, x.files.NewHold()
	name := x.nameOf(id)
	if size, found := x.files.Confirmed(name); found && x.hold.Add(name, size) == nil &&
		x.files.Each(name, func(uint32, filestore.Block) error { return nil }) == nil {
		return nil
	}
	if err := errors.Join(x.awaitRoom(), x.files.Discard(name)); err != nil {
		return err
	}
	if x.replicator != nil { // a failover may have interrupted an earlier attempt
		x.replicator.Forget(name)
	}
	x.upload, err = x.Upload(id)
	return err
}

// appendBlock does nothing for a file that is skipped.
func (x *fileImporter) appendBlock(upload *Upload, block filestore.Block) error {
	if upload == nil {
		return nil
	}
	if code, text := upload.Append(x.ctx, block); code != 0 {
		return errors.New(text)
	}
	return nil
}

// finishFile stores the last block of a file, and holds it. It runs beside the importer.
func (x *fileImporter) finishFile(upload *Upload, hold *Hold, id [16]byte, last filestore.Block) error {
	defer x.files.Keep(x.nameOf(id))()
	if err := x.appendBlock(upload, last); err != nil {
		upload.Abort()
		return err
	}
	size, _ := x.files.Size(x.nameOf(id))
	return hold.Add(x.nameOf(id), size)
}

// awaitFiles moves the references of the oldest files, until that many are left unfinished.
func (x *fileImporter) awaitFiles(left int) error {
	for len(x.finishing) > left {
		file, previous := <-x.finishing[0], x.newest
		x.finishing, x.newest = x.finishing[1:], file.hold
		err := file.err
		if err == nil {
			err = x.moveReferences()
		}
		previous.Release()
		if err != nil {
			return err
		}
	}
	return nil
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
			if failed := x.named.Add(x.nameOf(file.ID), file.Size); errors.Is(failed, filestore.ErrUnknown) {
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
		if err := x.write(); err != nil {
			return err
		}
		x.named.Release()
	}
	if err == nil {
		x.staged.low = x.staged.high
	}
	return err
}

// finish follows the last pair of an intact input.
func (x *fileImporter) finish() error {
	if err := cmp.Or(x.awaitFiles(0), x.write()); err != nil {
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
	for _, result := range x.finishing {
		(<-result).hold.Release()
	}
	x.hold.Release()
	x.newest.Release()
	x.named.Release()
}
