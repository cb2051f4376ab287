package queue

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file saves the large results that workers have uploaded to a cluster's previous leader, so that a failover
// between the upload and the completion does not repeat the job.

// resultCopies maps the file that a completion names to the copy that is stored in its place.
type resultCopies map[store.File]store.File

// copiesAtOnce is how many results of one request are copied concurrently.
const copiesAtOnce = 8

// copyInheritedResults copies the files of a SETTLE that an earlier leader has received. A message says why that is not
// possible at present. It may wait for the disk and for other nodes, so it precedes the lock.
func (d *Domain) copyInheritedResults(family uint32, req *wire.QueueSettleRequestView) (resultCopies, string) {
	tenant := d.Store.For(family)
	var files []store.File
	for x := range req.Settlements.All() {
		if file, _ := resultFileOf(&x); file.Present() && tenant.MayBeInherited(file) && !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	if len(files) == 0 {
		return nil, ""
	}
	if refusal := tenant.Refusal(store.Removing); refusal != "" {
		return nil, refusal
	}
	return d.copyResults(tenant, files)
}

func (d *Domain) copyResults(tenant store.Tenant, files []store.File) (resultCopies, string) {
	ctx, cancel := context.WithTimeout(context.Background(), domain.Ms(d.Limits.CommandDeadlineQueueMs))
	defer cancel()
	copies := resultCopies{}
	for some := range slices.Chunk(files, copiesAtOnce) {
		var copied [copiesAtOnce]store.File
		var refusals [copiesAtOnce]string
		var copying sync.WaitGroup
		for i, file := range some {
			copying.Go(func() { copied[i], refusals[i] = tenant.CopyInherited(ctx, file) })
		}
		copying.Wait()
		if refusal := cmp.Or(refusals[:]...); refusal != "" {
			return nil, refusal
		}
		for i, file := range some {
			copies[file] = copied[i]
		}
	}
	return copies, ""
}
