package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Replicator copies the files of a cluster's leader to the other nodes.
type Replicator interface {
	// Replicate is called at the first block of an upload. It does not wait.
	Replicate(name filestore.Name) Replication
	// Fetch gets a corrupt block from another node, or the whole file if it is missing.
	Fetch(ctx context.Context, name filestore.Name, number uint32) error
	// FetchUnnamed gets a whole file that no row names from the other nodes, if they have it.
	FetchUnnamed(ctx context.Context, name filestore.Name) error
	// Forget removes what this node has received of an unfinished file while it was a follower.
	Forget(name filestore.Name)
	// SyncApplied makes this node's rows as they are now survive a crash.
	SyncApplied()
}

// Replication is the copying of one upload. One goroutine at a time uses it, and an error fails the upload.
type Replication interface {
	// Written gets each block after the local write. The block is valid until it returns.
	Written(ctx context.Context, number uint32, block filestore.Block) error
	// Finish follows the local sync, and returns when a majority has synced the file.
	Finish(ctx context.Context) error
	// Abort is called unless Finish has succeeded.
	Abort()
}

// UseFiles makes the store use the open files of a cluster's node, which outlast it. It is called before anything else uses the store.
func (s *Store) UseFiles(files *filestore.Store, r Replicator) {
	s.files, s.sharesFiles, s.replicator = files, true, r
}

// FileStore returns the files.
func (s *Store) FileStore() *filestore.Store { return s.files }

// openFiles finds the owners of the files, and starts the sweep.
//
// A single broker may still give an owner to a file that has none: its upload was acknowledged, or could have been. In a cluster it
// is unknown whether a majority has such a file.
func (s *Store) openFiles() error {
	if !s.sharesFiles {
		if err := s.files.Open(s.engine.Directory()); err != nil {
			return err
		}
	}
	s.files.SetConfirmed(s.replicator == nil)
	s.files.ResetOwners()
	err := s.files.Survey(func(own func(filestore.Name, uint64)) error {
		return eachReference(s.engine, func(key []byte, f Files) error {
			t := s.For(familyOf(key))
			t.noteOwner(Table(key[nameOffset]))
			for file := range f.all {
				own(t.nameOf(file.ID), file.Size)
				s.addOwners(key, file, 1)
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	missing, fetches := s.files.Missing(), s.replicator != nil
	if len(missing) > 0 && !fetches { // fitzd check opens a node's directory without a replicator
		if fetches, err = IsMember(s.engine); err != nil {
			return err
		}
	}
	if len(missing) > 0 && !fetches {
		path := filestore.Redact(s.engine.Directory().Path(missing[0]))
		_ = s.checked(&Corruption{File: path, What: "it is missing"}) // no request waits for it
	}
	s.stopSweep = s.files.Sweep(filestore.Sweep{Scan: s.scanOwners, Freed: s.fileFreed})
	return nil
}

// scanOwners is the survey of a store that serves.
func (s *Store) scanOwners(own func(filestore.Name, uint64)) error {
	if err := s.Flush(); err != nil { // a file's hold may have ended when its batch was only submitted
		return err
	}
	if err := NamedFiles(s.engine, own); err != nil {
		return s.checked(err)
	}
	// A crash must not bring back an owner that the scan found deleted. In a cluster, Flush syncs only the log.
	err := s.Flush()
	if err == nil && s.replicator != nil {
		s.replicator.SyncApplied()
	}
	return err
}

// fileFreed lets the next request see the space of a removed file.
func (s *Store) fileFreed(err error) {
	if err != nil {
		s.Log.Error("an attachment cannot be removed", "error", filestore.Redact(err.Error()))
	}
	s.measure()
	s.tenants.division.Store(nil)
}

func (s *Store) closeFiles() {
	if s.stopSweep != nil {
		s.stopSweep()
	}
	if !s.sharesFiles {
		s.files.Close()
	}
}

// asCorruption returns the error of a file as the store reports it.
func asCorruption(err error) error {
	if damage, ok := errors.AsType[*filestore.Damage](err); ok {
		return &Corruption{File: filestore.Redact(damage.Path), What: damage.What}
	}
	return err
}

// readBlock reads a block of a file. Corruption is logged and counted, unless another node's copy repairs it.
func (s *Store) readBlock(ctx context.Context, name filestore.Name, number uint32, buffer []byte) (filestore.Block, error) {
	block, err := s.files.Read(name, number, buffer)
	if IsCorruption(asCorruption(err)) && s.replicator != nil && s.replicator.Fetch(ctx, name, number) == nil {
		block, err = s.files.Read(name, number, buffer)
	}
	if err = asCorruption(err); IsCorruption(err) {
		return nil, s.checked(err)
	}
	return block, err
}

// ReadBlock returns a block of a file in a buffer of filestore.BlockBytes. It waits for the disk. No error ends the process (T-15).
func (t Tenant) ReadBlock(ctx context.Context, id [16]byte, number uint32, buffer []byte) (filestore.Block, wire.Code, string) {
	block, err := t.readBlock(ctx, t.nameOf(id), number, buffer)
	switch {
	case err == nil:
		return block, 0, ""
	case errors.Is(err, filestore.ErrUnknown):
		return nil, wire.CodeAttachmentNotFound, TextUnknownFile
	case IsCorruption(err):
		return nil, wire.CodeAttachmentCorrupt, fmt.Sprintf("block %d of the stored file is corrupt or missing; the broker's log has the remedy", number)
	}
	t.Log.Error("an attachment cannot be read", "family", t.family, "error", filestore.Redact(err.Error()))
	return nil, wire.CodeAttachmentBackendError, "the file cannot be read; the broker's log has the cause"
}

// CheckFiles checks that every reference has its owner, and reads every file that one names. The summary is empty without references.
//
// A cluster's node may have applied a row before it got the file (CL-15). That is an error, but no corruption.
func (s *Store) CheckFiles() (summary string, err error) {
	member, err := IsMember(s.engine)
	if err != nil {
		return "", err
	}
	checked, owners, bytes := map[filestore.Name]uint64{}, 0, uint64(0)
	err = eachReference(s.source, func(key []byte, f Files) error {
		if _, found, err := s.engine.Get(OwnerKey(key)); err != nil {
			return err
		} else if !found {
			return Damage(OwnerKey(key))
		}
		owners++
		for file := range f.all {
			name := s.For(familyOf(key)).nameOf(file.ID)
			size, known := checked[name]
			if known && size != file.Size {
				return Damage(key)
			} else if known {
				continue
			}
			if _, present := s.files.Size(name); !present && member {
				continue
			}
			if err := s.files.Each(name, func(uint32, filestore.Block) error { return nil }); err != nil {
				return asCorruption(err)
			}
			checked[name] = file.Size
			bytes += file.Size
		}
		return nil
	})
	if err != nil || owners == 0 {
		return "", err
	}
	if missing := s.files.Missing(); len(missing) > 0 && member {
		return "", fmt.Errorf("this node lacks %d of its attachments, and the rest is intact; "+
			"start it, and it fetches them from the other nodes", len(missing))
	}
	return fmt.Sprintf("attachments: %d files with %d bytes, %d owners", len(checked), bytes, owners), nil
}
