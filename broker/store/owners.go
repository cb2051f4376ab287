package store

import (
	"slices"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// countOwners tells the files which owners they gain and lose by batches that are about to be
// applied, so that a removed body stops counting at once (T-17). Only the flusher changes
// references, so what it reads here is what the batches replace.
//
// A reference that cannot be read is passed over. Its file then counts until a later start, and
// whoever needs the row reports it.
func (s *Store) countOwners(batches []Batch) {
	c := ownerCount{store: s, written: map[string][]byte{}}
	for _, b := range batches {
		for _, op := range b {
			switch {
			case !op.changesReference():
			case op.Verb == DeleteRange:
				c.deleteRange(op)
			case op.Verb == Delete:
				c.replace(op.Key, nil)
			default:
				c.replace(op.Key, op.Value)
			}
		}
	}
}

// ownerCount follows the references through one group of batches.
type ownerCount struct {
	store   *Store
	written map[string][]byte // by the group so far; nil for a deleted one
	cleared []Op              // its deleted ranges so far
}

func (op Op) covers(key string) bool { return string(op.Key) <= key && key < string(op.Value) }

// stored reports whether the engine still has the latest state of a reference.
func (c *ownerCount) stored(key []byte) bool {
	_, written := c.written[string(key)]
	return !written && !slices.ContainsFunc(c.cleared, func(op Op) bool { return op.covers(string(key)) })
}

func (c *ownerCount) replace(key, value []byte) {
	old := c.written[string(key)]
	if c.stored(key) {
		old, _, _ = c.store.engine.Get(key)
	}
	if old == nil && value == nil {
		return
	}
	c.add(key, value, 1) // first, so that a file which keeps its owner never has none
	c.add(key, old, -1)
	c.written[string(key)] = value
}

func (c *ownerCount) deleteRange(op Op) {
	_ = c.store.engine.Scan(op.Key, op.Value, false, func(key, value []byte) bool {
		if c.stored(key) {
			c.add(key, value, -1)
		}
		return true
	})
	for key, value := range c.written {
		if op.covers(key) {
			c.add([]byte(key), value, -1)
			delete(c.written, key)
		}
	}
	c.cleared = append(c.cleared, op)
}

func (c *ownerCount) add(key, reference []byte, count int) {
	files, _ := DecodeFiles(reference)
	for file := range files.all {
		c.store.addOwners(key, file, count)
	}
}

// addOwners counts a reference that begins to name a file, or with -1 one that ceases to.
func (s *Store) addOwners(key []byte, file File, count int) {
	name := filestore.Name{Family: familyOf(key), ID: file.ID}
	if isSpareReference(key) {
		s.files.AddSpareOwners(name, count)
	} else {
		s.files.AddOwners(name, count)
	}
	if count < 0 && len(key) > nameOffset && (Table(key[nameOffset]) == QueueSteps || Table(key[nameOffset]) == QueueOutcomes) {
		s.files.MarkBrief(name) // its flow has ended
	}
}

// isSpareReference reports whether a reference's owner is spare data.
func isSpareReference(key []byte) bool {
	return len(key) > nameOffset && Table(key[nameOffset]) == QueueResults
}

// Disown ends the time in which an upload counts for its family's limits, unless it has an owner or the writes give it
// one that counts (T-17). The file stays readable until it is swept. It may be absent.
func (t Tenant) Disown(file File, writes Batch) {
	owns := func(op Op) bool {
		if op.Verb != Set || !op.changesReference() || isSpareReference(op.Key) {
			return false
		}
		files, _ := DecodeFiles(op.Value)
		return files.Body == file || files.Attachment == file
	}
	if file.Present() && !slices.ContainsFunc(writes, owns) {
		t.files.Disown(t.nameOf(file.ID))
	}
}
