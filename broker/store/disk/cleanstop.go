package disk

import "github.com/cockroachdb/pebble/v2/vfs"

// cleanStopFile is empty, and exists from a clean stop until the next start.
func (o *Options) cleanStopFile() string { return o.FS.PathJoin(o.Dir, "STOPPED") }

// MarkCleanStop implements store.CleanStops.
func (e *engine) MarkCleanStop() error {
	f, err := e.FS.Create(e.cleanStopFile(), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return f.Close()
}

// FollowsCleanStop implements store.CleanStops.
func (e *engine) FollowsCleanStop() bool { return e.followsCleanStop }

// takeCleanStop reads the mark and removes it durably, so that a crash of this lifetime cannot find it.
func (e *engine) takeCleanStop() error {
	e.followsCleanStop = exists(e.FS, e.cleanStopFile())
	if !e.followsCleanStop {
		return nil
	}
	if err := e.FS.Remove(e.cleanStopFile()); err != nil {
		return err
	}
	return syncDir(e.FS, e.Dir)
}
