package disk

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// smallDisk has a size at which a few megabytes take many tables and several levels.
type smallDisk struct{ vfs.FS }

func (smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 64 << 20, TotalBytes: 64 << 20}, nil
}

const bodyBytes, bodies = 30_000, 100

func body(family uint32, n uint64) store.Op {
	value := make([]byte, bodyBytes)
	_, _ = rand.NewChaCha8([32]byte{byte(family), byte(n)}).Read(value) // it never fails
	return store.Op{Key: store.QueueBodies.At(family, "", n), Value: value}
}

// corruptBody flips a bit of a body in the table file that holds it.
func corruptBody(files vfs.FS, value []byte) {
	for _, name := range must(files.List("data/db")) {
		f := must(files.OpenReadWrite("data/db/"+name, vfs.WriteCategoryUnspecified))
		if at := bytes.Index(must(io.ReadAll(f)), value); at >= 0 {
			must(f.WriteAt([]byte{^value[0]}, int64(at)))
		}
		_ = f.Close()
	}
}

// ST-13, ST-14: a compaction that is parked in one family's data holds up neither its caller nor the space of another family.
func TestSpaceComesBackBesideAParkedCompaction(t *testing.T) {
	const healthy, between, corrupt = 1, 2, 3
	for name, free := range map[string]func(context.Context, *engine){
		"reclaiming": func(ctx context.Context, e *engine) { e.reclaimRound(ctx) },
		"shrinking":  func(ctx context.Context, e *engine) { e.compactFamily(ctx, healthy) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			limits := bounds.Default()
			o := Options{Dir: "data", Limits: &limits, FS: smallDisk{vfs.NewMem()}, Fail: func(err error) { panic(err) }, MaintainEvery: time.Hour}
			e := must(Open(o)).(*engine)
			for family := uint32(healthy); family <= corrupt; family++ {
				for n := range uint64(bodies) {
					check(e.Apply([]store.Batch{{body(family, n)}}, false))
				}
			}
			<-e.writeOut()
			check(e.db.Compact(ctx, []byte{0}, []byte{0xff}, false))
			check(e.Close())
			corruptBody(o.FS, body(corrupt, bodies/2).Value)

			e = must(Open(o)).(*engine)
			defer e.Close()
			deleteHalf := func(family uint32) {
				var batch store.Batch
				for n := uint64(0); n < bodies; n += 2 {
					batch.DeleteSized(body(family, n).Key, bodyBytes)
				}
				check(e.Apply([]store.Batch{batch}, false))
				<-e.writeOut()
			}
			deleteHalf(corrupt)
			for e.watch.parked.Load() == 0 {
				e.compactFamily(ctx, corrupt)
				check(ctx.Err())
			}
			deleteHalf(healthy)
			for e.Usage(healthy) > bodies*bodyBytes*6/10 {
				free(ctx, e)
				check(ctx.Err())
			}
			if _, found, err := e.Get(body(between, 0).Key); !found {
				t.Errorf("a body between the two families is missing: %v", err)
			}
		})
	}
}
