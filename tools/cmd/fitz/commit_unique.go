package main

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// uniqueKey is the unique key of a send. Its name is empty for any other part.
type uniqueKey struct{ queue, name string }

// keyOwner is the ID of the job that has a unique key, or 0, or why that is unknown.
type keyOwner struct {
	id  uint64
	err error
}

// keyOwners detects the duplicates of a commit. Its reply does not mark them, but has the ID of the key's owner.
type keyOwners map[uniqueKey]keyOwner

// findOwners reads the owners before the commit. It misses a job that another client sends in between.
func findOwners(ctx context.Context, queue *fitz.QueueClient, parts []part) keyOwners {
	owners, failed := keyOwners{}, map[string]error{}
	for _, p := range parts {
		if p.unique.name == "" || p.replaces {
			continue
		}
		var record fitz.QueueJobRecord
		if failed[p.unique.queue] == nil {
			record, failed[p.unique.queue] = queue.GetUnique(ctx, p.unique.queue, p.unique.name, nil)
		}
		owners[p.unique] = keyOwner{record.ID, failed[p.unique.queue]}
	}
	return owners
}

// rejectOwnKey fails if a send would be a duplicate of the job whose command makes the commit.
func (owners keyOwners) rejectOwnKey(a *app, parts []part) error {
	for _, p := range parts {
		if err := a.checkOwnKey(p.unique, owners[p.unique]); err != nil && !p.replaces {
			return fmt.Errorf("line %d: %w", p.line, err)
		}
	}
	return nil
}

// noteDuplicates reports the sends that have stored nothing.
func (owners keyOwners) noteDuplicates(a *app, parts []part, results []uint64) {
	for i, p := range parts {
		switch owner := owners[p.unique]; {
		case p.unique.name == "", p.replaces:
		case owner.err != nil:
			a.note("line %d: committed, but cannot tell whether the unique key %q was taken: %v",
				p.line, p.unique.name, owner.err)
		case owner.id == results[i]:
			a.note("line %d: duplicate: job %d has the unique key %q and is unfinished, so this line stores nothing",
				p.line, owner.id, p.unique.name)
		}
		owners[p.unique] = keyOwner{id: results[i]}
	}
}
