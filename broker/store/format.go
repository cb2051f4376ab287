package store

import (
	"cmp"
	"fmt"
	"slices"
)

// Format describes how one format of the stored data differs from the previous one. An additive
// format has no steps: its code reads the older rows as they are.
type Format struct {
	Adds    []Table // new tables
	Steps   []Step  // convert data of the previous format, in this order
	Freezes []Table // tables that are still read, and get no new rows
	Removes []Table // tables that the steps leave empty
	// LeadsPrevious means that its program can lead a cluster of the previous format, because it
	// writes nothing new before the cluster has switched. Clear it before deleting the code that ensures that.
	LeadsPrevious bool
}

// History lists the formats from 1 on.
type History []Format

// Formats returns the formats of this program, which writes the last one. Every new table or layout
// appends a format. Released entries never change, because a later release may have to resume an
// interrupted migration. See docs/development/change-a-layout.md.
func Formats() History {
	return History{
		{Adds: []Table{ // 1
			KVPairs, QueueBodies, QueueMessages, QueueIDs, StreamHeads, StreamRecords, StreamCommits, Schedules,
			ScheduleClaims,
		}},
		{Adds: []Table{QueueReasons, QueueKeys, ScheduleTargets}},                                                              // 2, which also appends fields to QueueMessages and QueueBodies
		{Adds: []Table{KVRows, KVExpiries, KVVersions, StreamTombstones, StreamScopes, StreamGaps}, Freezes: []Table{KVPairs}}, // 3
		{Adds: []Table{LeaseHorizons, LeaseTokens}},                                                                            // 4, which also has the state of a cluster node under keys that begin with 0
		{Adds: []Table{FileReferences}},                                                                                        // 5, which also has the files that those name
		{},                                                                                                                     // 6, in which files of medium size are records of packs
		{Adds: []Table{QueuePolicies, QueueRecords, QueueRecordExpiries, ScheduleOptions, Revocations}}, // 7, which also appends fields to QueueMessages and QueueKeys
		{Adds: []Table{KVHolds, StreamConsumers, StreamRetention}},                                      // 8, which also has headers in StreamRecords
		{Adds: []Table{FamilyStates}}, // 9, in which two families may have the same message id
		{},                            // 10, which appends fields to KVHolds, QueueMessages, QueueRecords and ScheduleOptions, and has passed streams in StreamConsumers
		{},                            // 11, whose latest writes are in the logs of package overlay
		{Adds: []Table{QueueThrottles, QueueEndings, QueueEndingGaps, DomainRows}},                                  // 12, which also appends fields to QueuePolicies, and has intervals in the tables of schedules
		{Adds: []Table{QueueSteps, QueueOutcomes}},                                                                  // 13, which also appends fields to QueueMessages
		{Adds: []Table{QueueFailures, QueueKeptSteps, QueueRecordKeys}},                                             // 14, in which QueueSteps has failures, signals and waits for one of several steps, and values may be files
		{Adds: []Table{QueueResults, QueueResultExpiries, QueueEvictedResults, QueueJournals}, LeadsPrevious: true}, // 15
	}
}

// FirstFormatWithPacks is the first format in whose directories files may share a pack.
const FirstFormatWithPacks = 6

// FirstFormatWithOverlay is the first format whose directories have the logs of package overlay.
const FirstFormatWithOverlay = 11

// FirstFormatWithSmallRecords is the first format whose packs have files of 32 KiB or less.
const FirstFormatWithSmallRecords = 14

// FirstFormatWithResults is the first format that keeps a job's result by default.
const FirstFormatWithResults = 15

// Latest returns the number of the last format.
func (h History) Latest() int { return len(h) }

// OldestLed returns the oldest format of a cluster that the program of the latest can lead.
func (h History) OldestLed() int {
	format := h.Latest()
	for h[format-1].LeadsPrevious {
		format--
	}
	return format
}

// Rewrites reports whether data of a format needs migration steps to reach a later one. If not,
// only its number changes.
func (h History) Rewrites(from, to int) bool {
	return slices.ContainsFunc(h[from:to], func(f Format) bool { return len(f.Steps) > 0 })
}

// Tables returns the tables of a format.
func (h History) Tables(format int) (tables []Table) {
	for _, f := range h[:format] {
		tables = append(tables, f.Adds...)
		tables = slices.DeleteFunc(tables, func(t Table) bool { return slices.Contains(f.Removes, t) })
	}
	return tables
}

// Written returns the tables in which a broker of a format stores new rows. Only a salvage writes StreamGaps.
func (h History) Written(format int) []Table {
	return slices.DeleteFunc(h.Tables(format), func(t Table) bool {
		return t == StreamGaps || slices.ContainsFunc(h[:format], func(f Format) bool { return slices.Contains(f.Freezes, t) })
	})
}

// CheckTables returns an error if data has a row outside the tables of the latest format. It reads
// at most one row.
func (h History) CheckTables(data Source) error {
	tables := h.Tables(h.Latest())
	for t := Table(1); t < lastByte; t++ {
		if slices.Contains(tables, t) {
			continue
		}
		var unknown error
		err := data.Scan([]byte{byte(t)}, []byte{byte(t) + 1}, false, func(_, _ []byte) bool {
			unknown = fmt.Errorf("the table %q is unknown in format %d; restore a backup with fitzd restore", byte(t), h.Latest())
			return false
		})
		if err = cmp.Or(err, unknown); err != nil {
			return err
		}
	}
	return nil
}

// lastByte is the exclusive upper limit of all tables.
const lastByte = 0xff
