package disk

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

const reserveOfFullDisk = 1200 << 10

// slowFullDisk has only its reserve left, and its compactions begin when resume is closed.
type slowFullDisk struct {
	vfs.FS
	resume chan struct{}
}

func (slowFullDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: reserveOfFullDisk, TotalBytes: store.ReserveShare * reserveOfFullDisk}, nil
}

func (d slowFullDisk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == "pebble-compaction" {
		<-d.resume
	}
	return d.FS.Create(name, category)
}

// ST-06: writes that outrun compaction wait while the free space still holds a copy of the backlog.
func TestBacklogFitsTheFreeSpace(t *testing.T) {
	limits, files := bounds.Default(), slowFullDisk{vfs.NewMem(), make(chan struct{})}
	o := Options{Dir: "data", Limits: &limits, FS: files, Fail: func(err error) { panic(err) }, MaintainEvery: time.Hour}
	e := must(Open(o)).(*engine)
	defer e.Close()
	written := make(chan error, 1)
	go func() {
		var err error
		for n := uint64(0); n < sublevelsMax-2 && err == nil; n++ {
			if err = e.Apply([]store.Batch{{body(1, n), body(2, n)}}, true); err == nil {
				<-e.writeOut()
			}
		}
		written <- err
	}()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for e.stalls.Load() == 0 && len(written) == 0 {
		<-ticker.C
	}
	if backlog := e.db.Metrics().Total().TablesSize; backlog > reserveOfFullDisk*3/4 {
		t.Errorf("%d bytes wait for compaction, and %d are free", backlog, reserveOfFullDisk)
	}
	close(files.resume)
	if err := <-written; err != nil {
		t.Fatal(err)
	}
}
