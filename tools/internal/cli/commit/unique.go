package commit

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
)

// keyOwners detects the duplicates of a commit. Its reply does not mark them, but has the ID of the key's owner.
type keyOwners map[jobflags.UniqueKey]jobflags.KeyOwner

// findOwners reads the owners before the commit. It misses a job that another client sends in between.
func findOwners(ctx context.Context, queue *fitz.QueueClient, parts []part) keyOwners {
	owners, failed := keyOwners{}, map[string]error{}
	for _, p := range parts {
		if p.unique.Name == "" || p.replaces {
			continue
		}
		var record fitz.QueueJobRecord
		if failed[p.unique.Queue] == nil {
			record, failed[p.unique.Queue] = queue.GetUnique(ctx, p.unique.Queue, p.unique.Name, nil)
		}
		owners[p.unique] = jobflags.KeyOwner{ID: record.ID, Err: failed[p.unique.Queue]}
	}
	return owners
}

// rejectOwnKey fails if a send would be a duplicate of the job whose command makes the commit.
func (owners keyOwners) rejectOwnKey(a *cli.App, parts []part) error {
	for _, p := range parts {
		if err := jobflags.CheckOwnKey(a, p.unique, owners[p.unique]); err != nil && !p.replaces {
			return fmt.Errorf("line %d: %w", p.line, err)
		}
	}
	return nil
}

// noteDuplicates reports the sends that have stored nothing.
func (owners keyOwners) noteDuplicates(a *cli.App, parts []part, results []uint64) {
	for i, p := range parts {
		switch owner := owners[p.unique]; {
		case p.unique.Name == "", p.replaces:
		case owner.Err != nil:
			a.Note("line %d: committed, but cannot tell whether the unique key %q was taken: %v",
				p.line, p.unique.Name, owner.Err)
		case owner.ID == results[i]:
			a.Note("line %d: duplicate: job %d has the unique key %q and is unfinished, so this line stores nothing",
				p.line, owner.ID, p.unique.Name)
		}
		owners[p.unique] = jobflags.KeyOwner{ID: results[i]}
	}
}
