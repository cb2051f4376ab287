package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/overlay"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Options describe a data directory.
type Options struct {
	Dir    string
	Limits *bounds.Limits
	FS     vfs.FS // nil: that of the machine
	// Fail gets the errors of background work, except corruption, and must not return (ST-05).
	Fail func(error)
	// Log gets warnings and the progress of a migration. Nil discards them.
	Log *slog.Logger
	// Formats replaces store.Formats() in tests of migrations.
	Formats store.History
	// MaintainEvery replaces the second between two steps of background work in tests.
	MaintainEvery time.Duration
	// DropCache replaces the call that removes a file from the kernel's page cache, in tests that simulate that cache.
	DropCache func(name string) error
}

func (o *Options) dbDir() string       { return o.FS.PathJoin(o.Dir, "db") }
func (o *Options) witnessFile() string { return o.FS.PathJoin(o.Dir, "VERSION") }

// Open opens and migrates a directory, or creates it. Nothing in it is changed before it is found whole (ST-07). The error is
// store.ErrUnwritable when there is no data and none can be written.
func Open(o Options) (store.Engine, error) {
	var sleeping store.Engine
	opened, err := own(o, true, func(e *engine) error {
		if err := e.settle(); err != nil {
			return err
		}
		exists, err := e.verify()
		if err != nil {
			return err
		}
		e.warnOfTornRecords()
		if err := e.takeCleanStop(); err != nil {
			return refused(err)
		}
		e.warnOfUnknownSize()
		e.allowPacks()
		if err := e.attachments.recover(); err != nil { // first, because it may free the space that the start needs
			return err
		}
		if exists {
			if sleeping = e.sleepIfFull(); sleeping != nil {
				return nil
			}
		}
		if err := e.openForWriting(exists); err != nil {
			return refused(err)
		}
		if err := e.migrateUnlessMember(); err != nil {
			return err
		}
		e.serving.Store(true)
		e.background.Go(e.maintain)
		return nil
	})
	return cmp.Or(sleeping, opened), err
}

func (e *engine) openForWriting(served bool) (err error) {
	if e.db != nil {
		err, e.db = e.db.Close(), nil
	}
	if err == nil {
		err = e.open(false)
	}
	if err == nil && e.overlay != nil {
		err = e.startOverlay()
	}
	if err == nil && !served {
		err = e.createWitness()
	}
	if err != nil {
		return err
	}
	if err := e.openWitness(); err != nil {
		return err
	}
	// The recovered writes are in tables. Clients will see them, and a node will report them to its leader as stored.
	if err := e.witness.write(e.format, e.writes); err != nil {
		return err
	}
	return e.witness.sync()
}

// Check opens a directory for reading only, when every checksum is right. Data of an older format is migrated in memory.
func Check(o Options) (data store.Engine, err error) {
	_, err = own(o, false, func(e *engine) (err error) {
		if exists, err := e.verify(); err != nil {
			return err
		} else if !exists {
			return fmt.Errorf("%s is not a data directory", e.Dir)
		}
		if err := e.checkTables(); err != nil {
			return err
		}
		data, err = e.previewMigration()
		return err
	})
	return data, err
}

// AwaitEnd gives a process that owns a directory of the machine predecessor_wait_ms to end. It changes nothing, and leaves every error to
// what opens the directory.
func AwaitEnd(dir string) {
	const pause = 20 * time.Millisecond
	o, began := Options{Dir: dir, FS: machineFS}, time.Now()
	owned := func() bool {
		lock, err := pebble.LockDirectory(o.dbDir(), o.FS)
		if err == nil {
			_ = lock.Close() // nothing was written
		}
		return ownedByOther(err)
	}
	if !exists(o.FS, o.FS.PathJoin(o.dbDir(), "LOCK")) || !owned() {
		return
	}
	for owned() && time.Since(began) < bounds.PredecessorWaitMs*time.Millisecond {
		time.Sleep(pause)
	}
	time.Sleep(pause) // the system closes its sockets after it has freed the lock
}

func (o Options) withDefaults() Options {
	o.FS = cmp.Or(o.FS, machineFS)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Formats == nil {
		o.Formats = store.Formats()
	}
	if o.DropCache == nil {
		o.DropCache = func(name string) error { return dropCache(o.FS, name) }
	}
	return o
}

// own takes the lock of a directory and calls start.
func own(o Options, create bool, start func(*engine) error) (_ store.Engine, err error) {
	o = o.withDefaults()
	e := &engine{Options: o, format: o.Formats.Latest(), closing: make(chan struct{}), space: space{impatient: make(chan struct{})}}
	e.attachments = attachments{Options: &e.Options, space: e.Space, readOnly: !create}
	if _, err := o.FS.Stat(o.dbDir()); err != nil && !create {
		return nil, fmt.Errorf("%s is not a data directory: %w", o.Dir, err)
	}
	if err := makeDir(o.FS, o.dbDir()); err != nil {
		return nil, e.unwritable(err)
	}
	if err := e.takeLock(create); err != nil {
		return nil, err
	}
	if err := start(e); err != nil {
		_ = e.Close() // the first error is the cause
		return nil, err
	}
	return e, nil
}

// unwritable returns the error of a directory in which nothing can be created.
func (e *engine) unwritable(cause error) error {
	_, unseen := e.FS.Stat(e.witnessFile())
	if unseen == nil || errors.Is(unseen, fs.ErrPermission) && exists(e.FS, e.Dir) || len(e.files(".sst", ".log")) > 0 { // there may be data
		return refused(cause)
	}
	return fmt.Errorf("%w: %w; name another with --data-dir", store.ErrUnwritable, cause)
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
	if exists(files, parent) {
		// A start that was killed may have made it. If its own parent cannot be synced, no start can have.
		_ = syncDir(files, files.PathDir(parent))
	} else if err := makeDir(files, parent); err != nil {
		return err
	}
	if err := files.MkdirAll(name, 0o700); err != nil {
		return err
	}
	return syncDir(files, parent)
}

// verify opens the data for reading, and compares it with the witness. False: the directory has never been in service.
func (e *engine) verify() (served bool, err error) {
	flushed, err := e.readWitness()
	if served = !errors.Is(err, fs.ErrNotExist); served && err != nil {
		return true, err
	}
	if err = e.open(true); !served && errors.Is(err, pebble.ErrDBDoesNotExist) && len(e.files(".sst", ".log")) == 0 {
		_, err = e.openOverlay(0)
		return false, err
	}
	var present tally
	if err == nil {
		var value []byte
		if value, _, err = e.Get(tallyKey); value != nil {
			err = present.MergeNewer(value)
		}
	}
	if err == nil {
		var logged overlay.Recovery
		logged, err = e.openOverlay(present.last)
		present = tally{present.count + logged.Last - present.last, logged.Last}
		flushed, e.tornLog = max(flushed, logged.Synced), logged.Torn
	}
	switch e.writes = max(flushed, present.last); {
	case err != nil:
		return served, damaged(e.suspects(err), err)
	case present.count < e.writes:
		return served, damaged(strings.Join(e.files("MANIFEST-", ".log"), " or "), fmt.Errorf("%d of %d writes are missing", e.writes-present.count, e.writes))
	case !served && e.writes > 0:
		return false, damaged(e.witnessFile(), errors.New("it is missing, as after an interrupted restore or salvage"))
	}
	return served, nil
}

// suspects returns the files in which the cause of an error of Pebble can be.
func (e *engine) suspects(err error) string {
	if info := pebble.ExtractDataCorruptionInfo(err); info != nil {
		return info.Path
	}
	return cmp.Or(strings.Join(e.files("MANIFEST-", "OPTIONS-", ".log"), " or "), e.dbDir())
}

// files returns the files of Pebble whose names begin or end with one of the texts.
func (e *engine) files(texts ...string) (paths []string) {
	names, _ := e.FS.List(e.dbDir()) // a directory that cannot be listed has none that could be named
	slices.Sort(names)
	for _, name := range names {
		if slices.ContainsFunc(texts, func(t string) bool { return strings.HasPrefix(name, t) || strings.HasSuffix(name, t) }) {
			paths = append(paths, e.FS.PathJoin(e.dbDir(), name))
		}
	}
	return paths
}

// refused returns the error of an operation that the system has refused.
func refused(cause error) error {
	return fmt.Errorf("%w; run fitzd as the owner of the data directory, on a writable disk with free space", cause)
}

func (e *engine) open(readOnly bool) (err error) {
	defer recovered(&err)
	e.db, err = pebble.Open(e.dbDir(), e.tuning(readOnly))
	e.readOnly = readOnly
	if e.overlay == nil {
		e.Source = source{e.db}
	}
	e.writable.Store(err == nil && !readOnly)
	return err
}
