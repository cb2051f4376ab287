package disk

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Pebble opens a directory whole or not at all, and cannot read past a bad block. So a salvage reads the files itself. Every version of a
// key has a sequence number: all that are intact go into a pile, which keeps the newest, and what is not deleted is copied from there.

// Salvage describes a copy of what is intact in a data directory (ST-16).
type Salvage struct {
	From string // the directory, which is not changed
	// KeepOlder copies a value also if a later change of it may be lost.
	KeepOlder bool
	// Repairs make the copy keep the invariants of the domains.
	Repairs []func(*store.Repair)
	// Lost gets one line for each loss.
	Lost func(line string)
}

// Run makes the copy in o.Dir, in the latest format and with a new identity. That directory holds no data before, and none after an error.
func (s Salvage) Run(o Options) error {
	from := o.withDefaults()
	from.Dir = s.From
	if _, err := from.FS.Stat(from.dbDir()); err != nil {
		return fmt.Errorf("%s is not a data directory: %w", s.From, err)
	}
	return create(o, func(e *engine) error {
		source, err := own(from, false, func(source *engine) error { return s.copy(source, e) })
		if err != nil {
			return err
		}
		if err := source.Close(); err != nil {
			return err
		}
		return e.markRestored()
	})
}

// salvaging is the state of a Salvage.
type salvaging struct {
	Salvage
	source *engine
	pile   *pile
	files  *filestore.Store // of the source

	holes        []hole
	claims       []claim
	lastSequence uint64 // in the tables
	unlisted     bool   // the list of files is lost, so the tables may have a part of a drain
}

// claim is a version of the tally in a table. It is the first change of a drain, and names that drain's last write.
type claim struct{ last, sequence uint64 }

// inHole reports whether the tables may have lost a change of a key.
func (s *salvaging) inHole(key []byte) bool {
	return slices.ContainsFunc(s.holes, func(h hole) bool { return h.mayHave(key) })
}

// hole is a range of keys in which a table may have had changes that cannot be read.
type hole struct {
	low, high []byte                // inclusive
	sequence  uint64                // no lost change is newer
	mayHold   func(key []byte) bool // false only for a key that the table does not have
}

func (h hole) hides(key []byte, r rank) bool { return r.below(tableRank(h.sequence)) && h.mayHave(key) }

func (h hole) mayHave(key []byte) bool {
	return bytes.Compare(h.low, key) <= 0 && bytes.Compare(key, h.high) <= 0 && h.mayHold(key)
}

func (s Salvage) copy(source, to *engine) (err error) {
	run := &salvaging{Salvage: s, source: source}
	synced, err := run.readVersion()
	if err != nil {
		return err
	}
	if err := to.beginFilling(); err != nil { // before the long reading, or an interrupted copy would start empty
		return err
	}
	if run.files, err = source.openFiles(); err != nil {
		return err
	}
	defer run.files.Close()
	if run.pile, err = openPile(to); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, run.pile.remove()) }()
	if err := run.readTables(); err != nil {
		return err
	}
	if err := run.readLogs(synced); err != nil {
		return err
	}
	if err := run.copyRows(to); err != nil {
		return err
	}
	if err := to.migration().Run(source.format, func() error { return nil }); err != nil {
		return err
	}
	return run.repair(to)
}

// repair copies the files, and makes the copy keep every invariant.
func (s *salvaging) repair(to *engine) error {
	files, err := to.openFiles()
	if err != nil {
		return err
	}
	defer files.Close()
	repair := store.NewRepair(to, time.Now(), s.Lost)
	store.SalvageFiles(repair, s.files, files)
	for _, domain := range s.Repairs {
		domain(repair)
	}
	store.SalvageReferences(repair)
	return repair.Finish()
}

// readVersion returns how many writes are known to have been synced.
func (s *salvaging) readVersion() (synced uint64, err error) {
	e := s.source
	synced, err = e.readWitness()
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && len(e.files(".sst", ".log")) == 0:
		return 0, fmt.Errorf("%s is not a data directory", e.Dir)
	case !missing && !store.IsCorruption(err):
		return synced, err
	case e.Formats.Rewrites(0, e.Formats.Latest()):
		return 0, fmt.Errorf("%s cannot be read, so the format of the data is unknown; restore a backup with fitzd restore", e.witnessFile())
	}
	s.Lost(e.witnessFile() + ", so it is unknown whether the last writes, or the rest of a restore, are missing")
	return 0, nil
}

// copyRows copies the newest version of every key that is not deleted.
func (s *salvaging) copyRows(to *engine) error {
	tables := to.Formats.Tables(s.source.format)
	var batch store.Batch
	var size int
	err := s.pile.each(func(key, value []byte, r rank) error {
		if bytes.Equal(key, store.MemberKey()) {
			s.Lost("the cluster's log, with any acknowledged change that this node had not applied; fitzd cluster init --recover applies them")
		}
		if key[0] == 0 && !store.IsMigrationKey(key) {
			return nil
		}
		if key[0] != 0 && !slices.Contains(tables, store.Table(key[0])) {
			return fmt.Errorf("the table %q is unknown in format %d; run the fitzd that wrote it", key[0], s.source.format)
		}
		if store.Overwritable(key) && slices.ContainsFunc(s.holes, func(h hole) bool { return h.hides(key, r) }) {
			if !s.KeepOlder {
				s.Lost(store.Describe(key) + " may have changed, and its older value is not copied")
				return nil
			}
			s.Lost(store.Describe(key) + " may have changed, and has its older value")
		}
		batch.Set(bytes.Clone(key), bytes.Clone(value))
		if size += len(key) + len(value); len(batch) < bounds.StorageSliceMax && size < pileBatchBytes {
			return nil
		}
		full := batch
		batch, size = nil, 0
		return to.Apply([]store.Batch{full}, false)
	})
	if err != nil {
		return err
	}
	return to.Apply([]store.Batch{batch}, false)
}

// unreadable reports whether an error means that a file or a part of it is lost. Any other, such as a missing permission, ends the salvage.
func unreadable(err error) bool { return store.IsCorruption(damaged("", err)) }
