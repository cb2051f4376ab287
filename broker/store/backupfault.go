package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// ownersNamed is how many owners of corrupt files the error of a backup names. The next backup
// names the next ones.
const ownersNamed = 20

// blameOwners returns the error of a backup that has failed at a corrupt file: it names the rows
// that an operator must remove (T-29). It reads the files that the backup has not reached, so that
// one failure is enough to learn of them all.
func (s *Store) blameOwners(ctx context.Context, data Source, first filestore.Name, cause error) error {
	names, err := distinctFiles(data)
	if err != nil {
		return cause
	}
	corrupt, buffer := map[filestore.Name]bool{first: true}, make([]byte, filestore.BlockBytes)
	for _, name := range names[slices.Index(names, first)+1:] {
		if s.hasCorruptBlock(ctx, name, buffer) {
			corrupt[name] = true
		}
	}
	var owners [][]byte
	more := 0
	err = eachReference(data, func(key []byte, f Files) error {
		family := familyOf(key)
		switch {
		case !corrupt[filestore.Name{Family: family, ID: f.Body.ID}] && !corrupt[filestore.Name{Family: family, ID: f.Attachment.ID}]:
		case len(owners) < ownersNamed:
			owners = append(owners, OwnerKey(key))
		default:
			more++
		}
		return nil
	})
	if err != nil {
		return cause
	}
	named := describeOwners(data, owners)
	if more > 0 {
		named = append(named, fmt.Sprint(more, " more"))
	}
	return fmt.Errorf("a large body, value or attachment is corrupt or missing, and backups fail until you remove these: %s. "+
		"Use fitz queue cancel, queue dead drop, kv del or stream drop, and for a finished job fitz queue purge --finished. "+
		"The first fault: %w", strings.Join(named, "; "), cause)
}

func (s *Store) hasCorruptBlock(ctx context.Context, name filestore.Name, buffer []byte) bool {
	for number := uint32(0); ctx.Err() == nil; number++ {
		if block, err := s.readBlock(ctx, name, number, buffer); err != nil || block.Last() {
			return IsCorruption(err)
		}
	}
	return false
}

// describeOwners names jobs, keys and records as an operator finds them. The key of a job's body
// lacks the queue, so the job's own row is searched for, or else its record. If those rows are corrupt
// too, the job is named by its ID alone.
func describeOwners(data Source, owners [][]byte) []string {
	named, jobs := make([]string, len(owners)), map[Key]int{}
	for i, owner := range owners {
		named[i] = Describe(owner)
		if Table(owner[0]) == QueueBodies {
			jobs[Split(owner)] = i
		}
	}
	for _, table := range [...]Table{QueueMessages, QueueRecords} {
		if len(jobs) == 0 {
			break
		}
		_ = data.Scan([]byte{byte(table)}, []byte{byte(table) + 1}, false, func(key, _ []byte) bool {
			k := Split(key)
			k.Name = ""
			if i, found := jobs[k]; found {
				named[i] = Describe(key)
				delete(jobs, k)
			}
			return len(jobs) > 0
		})
	}
	return named
}
