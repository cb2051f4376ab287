package store

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Repair is a domain's access to a salvaged copy, in which any row may be missing or outdated. The domain changes the copy until it keeps
// the invariants, and reports what is lost (ST-16). After a failed read or write, all calls do nothing and Finish returns the error.
type Repair struct {
	Time time.Time // of the salvage

	engine Engine
	lost   func(line string)
	batch  Batch
	bytes  int64
	err    error
}

// NewRepair returns a repair of data in the latest format. lost gets one line for each loss.
func NewRepair(e Engine, at time.Time, lost func(line string)) *Repair {
	return &Repair{Time: at, engine: e, lost: lost}
}

// Each visits the rows of a table as they are after all earlier changes. A row with a malformed key is removed instead.
func (r *Repair) Each(t Table, visit func(k Key, value []byte)) {
	if r.write(); r.err != nil {
		return
	}
	err := r.engine.Scan([]byte{byte(t)}, []byte{byte(t) + 1}, false, func(key, value []byte) bool {
		if k := Split(key); k.Family != 0 {
			visit(k, value)
		} else {
			r.lost(fmt.Sprintf("the malformed entry %.200q", key))
			r.Change(Op{Verb: Delete, Key: append([]byte(nil), key...)})
		}
		return r.err == nil
	})
	r.err = cmp.Or(r.err, err)
}

// Get returns a value. It may not show the changes that were made since Each was last called.
func (r *Repair) Get(key []byte) (value []byte, found bool) {
	value, found, err := r.engine.Get(key)
	r.err = cmp.Or(r.err, err)
	return value, found
}

// Change changes the copy. It keeps the bytes of the operations.
func (r *Repair) Change(ops ...Op) {
	r.batch = append(r.batch, ops...)
	if r.bytes += Batch(ops).size(); len(r.batch) >= bounds.StorageSliceMax || r.bytes >= batchBytes {
		r.write()
	}
}

// Set sets the value of a key.
func (r *Repair) Set(key, value []byte) { r.Change(Op{Verb: Set, Key: key, Value: value}) }

// Delete removes a row.
func (r *Repair) Delete(t Table, k Key) { r.Change(Op{Verb: Delete, Key: t.Join(k)}) }

// Discard removes a row that is malformed, and reports it as lost.
func (r *Repair) Discard(t Table, k Key) {
	r.lost(Describe(t.Join(k)) + " is malformed")
	r.Delete(t, k)
}

// Lost reports a loss in a family.
func (r *Repair) Lost(family uint32, format string, args ...any) {
	r.lost(fmt.Sprintf("tenant %d, ", family) + fmt.Sprintf(format, args...))
}

func (r *Repair) write() {
	if len(r.batch) > 0 && r.err == nil {
		r.err = r.engine.Apply([]Batch{r.batch}, false)
	}
	r.batch, r.bytes = nil, 0
}

// Finish writes the remaining changes.
func (r *Repair) Finish() error {
	r.write()
	return r.err
}

// Join undoes Split.
func (t Table) Join(k Key) []byte { return t.Key(k.Family, k.Name, []byte(k.Suffix)) }

// Overwritable reports whether an earlier value of a key would be wrong data. The other rows never change, or their earlier state causes at
// most a redelivery.
func Overwritable(key []byte) bool {
	t := Table(key[0])
	return t == KVPairs || t == KVRows || t == Schedules || t == StreamRetention ||
		t == DomainRows && Split(key).Suffix != "t" || // tokens continue above the time anyway
		t == StreamConsumers && Split(key).Suffix != "p" // only an earlier position merely repeats jobs
}

// Describe names a key for an operator.
func Describe(key []byte) string {
	k := Split(key)
	if k.Family == 0 {
		return fmt.Sprintf("the entry %.200q", key)
	}
	n, _ := k.Number()
	what := fmt.Sprintf("the entry %.200q", key)
	switch Table(key[0]) {
	case KVPairs, KVRows:
		what = fmt.Sprintf("%q key %q", "kv://"+k.Name, k.Suffix)
	case KVHolds:
		what = fmt.Sprintf("the holder of %q key %q, which stays until it is deleted", "kv://"+k.Name, k.Suffix)
	case QueueBodies:
		what = fmt.Sprintf("the body of message %d", n)
	case QueueReasons:
		what = fmt.Sprintf("the last error of message %d", n)
	case QueueFailures:
		n, _ = Key{Suffix: k.Suffix[:min(8, len(k.Suffix))]}.Number()
		what = fmt.Sprintf("a failure of %q message %d", "queue://"+k.Name, n)
	case QueueMessages:
		what = fmt.Sprintf("%q message %d", "queue://"+k.Name, n)
	case QueueKeys:
		what = fmt.Sprintf("%q idempotency key %q", "queue://"+k.Name, k.Suffix)
	case QueuePolicies:
		what = fmt.Sprintf("the policy of %q", "queue://"+k.Name)
	case QueueThrottles:
		what = fmt.Sprintf("the pause and rate of %q group %q", "queue://"+k.Name, k.Suffix)
	case QueueEndings:
		what = fmt.Sprintf("a pending ending of %q", "queue://"+k.Name)
	case QueueEndingGaps:
		what = fmt.Sprintf("the count of gaps in the endings of %q", "queue://"+k.Name)
	case QueueSteps, QueueKeptSteps:
		what = fmt.Sprintf("the list of the steps of %q message %d", "queue://"+k.Name, n)
		if len(k.Suffix) > 8 {
			n, _ = Key{Suffix: k.Suffix[:8]}.Number()
			what = fmt.Sprintf("the step %q of %q message %d", k.Suffix[8:], "queue://"+k.Name, n)
		}
	case QueueJournals:
		n, _ = Key{Suffix: k.Suffix[:min(8, len(k.Suffix))]}.Number()
		what = fmt.Sprintf("a part of the journal of %q message %d", "queue://"+k.Name, n)
	case QueueOutcomes:
		what = fmt.Sprintf("the result of %q message %d", "queue://"+k.Name, n)
	case QueueEvictedResults:
		what = fmt.Sprintf("the range of the evicted results of %q", "queue://"+k.Name)
	case QueueRecords, QueueResults:
		what = fmt.Sprintf("the record of %q message %d", "queue://"+k.Name, n)
	case ScheduleOptions:
		what = fmt.Sprintf("the job options of %q", "schedule://"+k.Name)
	case StreamHeads, StreamTombstones:
		what = fmt.Sprintf("the offsets of %q", "stream://"+k.Name)
	case StreamRetention:
		what = fmt.Sprintf("the retention of %q", "stream://"+k.Name)
	case StreamConsumers:
		what = fmt.Sprintf("the consumer of %q", "queue://"+k.Name)
		if k.Suffix != "" {
			what = "the position of " + what
		}
	case StreamRecords:
		what = fmt.Sprintf("%q offset %d", "stream://"+k.Name, n)
	case StreamCommits, KVExpiries, QueueRecordExpiries, QueueRecordKeys, QueueResultExpiries:
		what = "an index entry, which is rebuilt"
	case Schedules:
		what = fmt.Sprintf("%q", "schedule://"+k.Name)
	case FileReferences:
		if k.Name != "" {
			return Describe(OwnerKey(key)) + ", the names of its files"
		}
	case Revocations:
		what = fmt.Sprintf("the revocation of %s %q", k.Name, k.Suffix)
	case DomainRows:
		if path, isValue := strings.CutPrefix(k.Suffix, "v"); isValue {
			what = fmt.Sprintf("the value of %q in domain %q", path, k.Name)
		} else if k.Suffix == "t" {
			what = fmt.Sprintf("the fencing tokens of domain %q", k.Name)
		}
	case FamilyStates:
		what = "its state"
	case LeaseHorizons:
		what = "the lease horizon"
	case LeaseTokens:
		what = "the block of fencing tokens"
	case ScheduleTargets:
		what = fmt.Sprintf("the queue of %q", "schedule://"+k.Name)
	}
	return fmt.Sprintf("tenant %d, %s", k.Family, what)
}
