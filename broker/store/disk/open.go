package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/backup"
)

// Options describe a data directory.
type Options struct {
	Dir    string
	Limits *bounds.Limits
	FS     vfs.FS // nil: that of the machine
	// Fail gets the errors of background work and must not return (ST-05).
	Fail func(error)
}

func (o *Options) dbDir() string       { return o.FS.PathJoin(o.Dir, "db") }
func (o *Options) witnessFile() string { return o.FS.PathJoin(o.Dir, "VERSION") }

// Open opens a directory, or creates it. Nothing in it is changed before it is found whole (ST-07). The error is store.ErrUnwritable when
// there is no data and none can be written.
func Open(o Options) (store.Engine, error) {
	return own(o, true, func(e *engine) error {
		exists, err := e.verify()
		if err == nil && e.db != nil {
			err, e.db = e.db.Close(), nil
		}
		if err == nil {
			err = e.open(false)
		}
		if err == nil && !exists {
			err = createWitness(e.FS, e.witnessFile(), 0)
		}
		if err != nil {
			return err
		}
		f, err := e.FS.OpenReadWrite(e.witnessFile(), vfs.WriteCategoryUnspecified)
		if err == nil {
			e.witness = &witness{f}
		}
		return err
	})
}

// Check opens a directory for reading only, when every checksum is right.
func Check(o Options) (store.Engine, error) {
	return own(o, false, func(e *engine) error {
		if exists, err := e.verify(); err != nil {
			return err
		} else if !exists {
			return fmt.Errorf("%s is no data directory", e.Dir)
		}
		return e.checkTables()
	})
}

// Restore makes a data directory of a backup. The directory holds no data before, and none after an error.
func Restore(o Options, from io.Reader) error {
	fresh := false
	e, err := own(o, true, func(e *engine) error {
		o = e.Options
		names, err := e.FS.List(e.dbDir())
		if _, absent := e.FS.Stat(e.witnessFile()); err != nil || absent == nil || len(names) > 1 { // beside the lock
			return fmt.Errorf("%s holds data; move it away, or name another directory", e.Dir)
		}
		fresh = true
		return e.fill(from)
	})
	if err == nil {
		return e.Close()
	} else if fresh {
		return errors.Join(err, o.FS.RemoveAll(o.dbDir()))
	}
	return err
}

func (e *engine) fill(from io.Reader) error {
	if err := e.open(false); err != nil {
		return err
	}
	var batch store.Batch
	apply := func(flush bool) error {
		defer func() { batch = nil }()
		return e.Apply([]store.Batch{batch}, flush)
	}
	err := apply(true) // from here on a start refuses the directory until it has its witness
	if err == nil {
		err = backup.Read(from, func(key, value []byte) error {
			if batch.Set(key, value); len(batch) < bounds.StorageSliceMax {
				return nil
			}
			return apply(false)
		})
	}
	if err == nil {
		err = apply(true)
	}
	if err != nil {
		return err
	}
	return createWitness(e.FS, e.witnessFile(), e.writes)
}

// own takes the lock of a directory and calls start.
func own(o Options, create bool, start func(*engine) error) (_ store.Engine, err error) {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	e := &engine{Options: o}
	if _, err := o.FS.Stat(o.dbDir()); err != nil && !create {
		return nil, fmt.Errorf("%s is no data directory: %w", o.Dir, err)
	}
	if err := makeDir(o.FS, o.dbDir()); err != nil {
		if _, unseen := o.FS.Stat(o.witnessFile()); unseen == nil || errors.Is(unseen, fs.ErrPermission) && exists(o.FS, o.Dir) {
			return nil, fmt.Errorf("%w; run fitzd as the owner of %s", err, o.Dir) // there may be data
		}
		return nil, fmt.Errorf("%w: %w; name another with --data-dir", store.ErrUnwritable, err)
	}
	if e.lock, err = pebble.LockDirectory(o.dbDir(), o.FS); errors.As(err, new(*fs.PathError)) {
		return nil, fmt.Errorf("%w; let fitzd write there, or name another directory with --data-dir", err)
	} else if err != nil {
		return nil, fmt.Errorf("%s: another process owns the data; stop it, or use another --data-dir or --storage memory", o.FS.PathJoin(o.dbDir(), "LOCK"))
	}
	if err := start(e); err != nil {
		_ = e.Close() // the first error is the cause
		return nil, err
	}
	e.running.Store(true)
	return e, nil
}

func exists(files vfs.FS, name string) bool {
	_, err := files.Stat(name)
	return err == nil
}

// makeDir creates a directory and its parents so that they survive a loss of power.
func makeDir(files vfs.FS, name string) error {
	parent := files.PathDir(name)
	if exists(files, name) || parent == name {
		return nil
	}
	if err := makeDir(files, parent); err != nil {
		return err
	}
	if err := files.MkdirAll(name, 0o700); err != nil {
		return err
	}
	return syncDir(files, parent)
}

// verify opens the data for reading, and compares it with the witness. False: the directory has never been in service.
func (e *engine) verify() (served bool, err error) {
	flushed, err := readWitness(e.FS, e.witnessFile())
	if served = !errors.Is(err, fs.ErrNotExist); served && err != nil {
		return true, err
	}
	if err = e.open(true); !served && errors.Is(err, pebble.ErrDBDoesNotExist) && len(e.files(".sst", ".log")) == 0 {
		return false, nil
	}
	var present tally
	if err == nil {
		var value []byte
		if value, _, err = e.Get(tallyKey); value != nil {
			err = present.MergeNewer(value)
		}
	}
	switch e.writes = max(flushed, present.last); {
	case err != nil:
		return served, damaged(e.dbDir(), err)
	case present.count < e.writes:
		return served, damaged(strings.Join(e.files("MANIFEST-", ".log"), " or "), fmt.Errorf("%d of %d writes are missing", e.writes-present.count, e.writes))
	case !served && e.writes > 0:
		return false, damaged(e.witnessFile(), errors.New("it is missing, as after a restore that has not ended"))
	}
	return served, nil
}

// files returns the files of Pebble whose names begin or end with one of the texts.
func (e *engine) files(texts ...string) (paths []string) {
	names, _ := e.FS.List(e.dbDir()) // Pebble has listed them before
	slices.Sort(names)
	for _, name := range names {
		if slices.ContainsFunc(texts, func(t string) bool { return strings.HasPrefix(name, t) || strings.HasSuffix(name, t) }) {
			paths = append(paths, e.FS.PathJoin(e.dbDir(), name))
		}
	}
	return paths
}

func damaged(file string, cause error) error {
	return fmt.Errorf("%s is damaged: %s; move the data directory away and restore a backup with fitzd restore", file, strings.Join(strings.Fields(cause.Error()), " "))
}

func (e *engine) open(readOnly bool) (err error) {
	defer recovered(&err)
	e.db, err = pebble.Open(e.dbDir(), e.tuning(readOnly))
	e.source = source{e.db}
	return err
}

// memtables is how many may wait to be written out before writes stall.
const memtables = 4

func (e *engine) tuning(readOnly bool) *pebble.Options {
	memtable := min(e.Limits.StorageMemtableBytes, 1<<30) // Pebble addresses it with 32 bits
	o := &pebble.Options{
		FS: e.FS, Lock: e.lock, ReadOnly: readOnly, Merger: merger, Logger: logger{e},
		FormatMajorVersion: pebble.FormatTableFormatV6,              // with a checksum of the footer
		CacheSize:          e.Limits.StorageCacheBytes + 2*memtable, // memtables are charged to it
		MemTableSize:       uint64(memtable), MemTableStopWritesThreshold: memtables,
		L0CompactionThreshold: 2, L0StopWritesThreshold: 24, // one flush is enough to free what it deletes
		FlushDelayDeleteRange: reclaimDelay, MaxOpenFiles: bounds.StorageOpenFilesMax, DisableTableStats: readOnly,
		EventListener: &pebble.EventListener{
			WriteStallBegin: func(pebble.WriteStallBeginInfo) { e.stalls.Add(1) },
			BackgroundError: e.Fail,
			DataCorruption: func(info pebble.DataCorruptionInfo) {
				if e.running.Load() {
					e.Fail(damaged(info.Path, info.Details))
				}
			},
		},
	}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	o.EnsureDefaults()
	return o
}

// logger implements pebble.Logger. What matters of the other messages also comes as an event or an error.
type logger struct{ e *engine }

func (logger) Infof(string, ...any)  {}
func (logger) Errorf(string, ...any) {}

func (l logger) Fatalf(format string, args ...any) { l.e.Fail(fmt.Errorf(format, args...)) }
