package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/internal/poison"
)

// In a backup the files follow the rows, each block as one pair. Its key is lastByte, which no table has, the family, the ID and the
// block's number; its value is the filestore.Block.

const fileKeyBytes = nameOffset + 16 + 4

// IsFileKey reports whether a pair of a backup is a block of a file.
func IsFileKey(key []byte) bool { return len(key) == fileKeyBytes && key[0] == lastByte }

func appendFileKey(dst []byte, name filestore.Name, number uint32) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, lastByte), name.Family)
	return binary.BigEndian.AppendUint32(append(dst, name.ID[:]...), number)
}

// FilePairs yields the blocks of the files that the data names, each valid until the next. The caller has a pin that is older than the
// data. An error ends it and sets *failed.
func FilePairs(files *filestore.Store, data Source, failed *error) iter.Seq2[[]byte, []byte] {
	return filePairs(data, failed, func(name filestore.Name, number uint32, buffer []byte) (filestore.Block, error) {
		if _, found := files.Size(name); !found {
			return nil, &Corruption{File: filestore.Redact(name.String()), What: "it is missing"}
		}
		block, err := files.ReadWritten(name, number, buffer)
		return block, asCorruption(err)
	})
}

func filePairs(data Source, failed *error, read func(filestore.Name, uint32, []byte) (filestore.Block, error)) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		names, err := distinctFiles(data)
		if err != nil {
			*failed = err
			return
		}
		key, buffer := make([]byte, 0, fileKeyBytes), make([]byte, filestore.BlockBytes)
		for _, name := range names {
			for number, last := uint32(0), false; !last; number++ {
				block, err := read(name, number, buffer)
				if err != nil {
					*failed = err
					return
				}
				if !poison.Yield(yield, appendFileKey(key, name, number), block) {
					return
				}
				last = block.Last()
			}
		}
	}
}

// distinctFiles returns the files that the data names, in the order of their first owners.
func distinctFiles(data Source) (names []filestore.Name, err error) {
	seen := map[filestore.Name]bool{}
	err = NamedFiles(data, func(name filestore.Name, _ uint64) {
		if !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	})
	return names, err
}

// FileReceiver stores the files of FilePairs. It skips those that exist.
type FileReceiver struct {
	files  *filestore.Store
	name   filestore.Name
	next   uint32            // 0 between two files
	writer *filestore.Writer // nil while a file is skipped
}

// NewFileReceiver returns a receiver. Close must follow.
func NewFileReceiver(files *filestore.Store) *FileReceiver { return &FileReceiver{files: files} }

// Take stores a pair for which IsFileKey is true.
func (r *FileReceiver) Take(key, value []byte) (err error) {
	name := filestore.Name{Family: binary.BigEndian.Uint32(key[1:]), ID: [16]byte(key[nameOffset:])}
	number, block := binary.BigEndian.Uint32(key[fileKeyBytes-4:]), filestore.Block(value)
	if number != r.next || number > 0 && name != r.name || !block.Valid(number) {
		return fmt.Errorf("block %d of the attachment %v is corrupt or out of order", number, name)
	}
	if number == 0 {
		r.name = name
		if r.writer, err = r.files.Create(name); err != nil && !errors.Is(err, filestore.ErrExists) {
			return err
		}
	}
	r.next++
	if block.Last() {
		r.next = 0
	}
	if r.writer == nil {
		return nil
	}
	if err := r.writer.Append(block); err != nil || !block.Last() {
		return err
	}
	return r.writer.Finish()
}

// Close removes an unfinished file, and returns an error if there is one.
func (r *FileReceiver) Close() (err error) {
	if r.next > 0 {
		err = fmt.Errorf("the attachment %v lacks its last block", r.name)
	}
	if r.writer != nil {
		err = errors.Join(err, r.writer.Abort())
	}
	return err
}

// valueOwners are the tables whose rows lose only their reference with their file. The queue's repair then tells which
// job needs the value.
var valueOwners = []Table{QueueSteps, QueueKeptSteps, QueueOutcomes, QueueRecords, QueueResults}

// SalvageFiles copies the intact files that references name. It removes the owners of the others, so it precedes the repairs of the
// domains (ST-16).
func SalvageFiles(r *Repair, from, to *filestore.Store) {
	results := map[filestore.Name]error{}
	r.Each(FileReferences, func(k Key, value []byte) {
		key := FileReferences.Join(k)
		files, ok := decodeReference(key, value)
		if k.Name == "" {
			r.Discard(FileReferences, k)
			return
		}
		owner := OwnerKey(key)
		if _, found := r.Get(owner); !found {
			return
		}
		for file := range files.all {
			name := filestore.Name{Family: k.Family, ID: file.ID}
			if _, tried := results[name]; !tried {
				results[name] = copyFile(r, from, to, name)
			}
			size, _ := to.Size(name)
			ok = ok && results[name] == nil && size == file.Size
		}
		switch {
		case ok:
		case slices.Contains(valueOwners, Table(owner[0])):
			r.Delete(FileReferences, k)
		default:
			r.lost(Describe(owner) + ", because its large body or attachment is corrupt or missing")
			r.Change(Op{Verb: Delete, Key: owner})
		}
	})
}

// copyFile returns why a file is lost. Any other error ends the salvage.
func copyFile(r *Repair, from, to *filestore.Store, name filestore.Name) error {
	err := asCorruption(to.Copy(from, name))
	if r.err == nil && !IsCorruption(err) && !errors.Is(err, filestore.ErrUnknown) {
		r.err = err
	}
	return err
}

// SalvageReferences removes the references whose owners are gone. It follows the repairs of the domains.
func SalvageReferences(r *Repair) {
	r.Each(FileReferences, func(k Key, _ []byte) {
		if _, found := r.Get(OwnerKey(FileReferences.Join(k))); !found {
			r.Delete(FileReferences, k)
		}
	})
}
