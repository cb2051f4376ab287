package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"strings"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// ErrUnwritable is the error of a directory that holds no data and cannot be created.
var ErrUnwritable = errors.New("the data directory cannot be created")

// Unlimited is the free and total space of a file system that does not report its size.
const Unlimited = math.MaxUint64

// Engine keeps ordered keys. It is safe for concurrent use, but Apply is called by one goroutine. A read can fail with a *Corruption
// (ST-13); Apply can return ErrEnded; every other error is final (ST-05).
type Engine interface {
	Source
	// Apply makes the batches readable, all or none. With flush it returns when they and all before them survive a loss of power.
	Apply(batches []Batch, flush bool) error
	// Snapshot returns the present moment.
	Snapshot() Source
	// Space returns the bytes that are free for further data, and the size of what holds the data.
	Space() (free, total uint64)
	// Exhausted reports whether there is no space even for a delete. It does not wait.
	Exhausted() bool
	// StopWaiting lets writes fail that wait for space, now or later.
	StopWaiting()
	// Reclaim begins to free the space of what was deleted.
	Reclaim()
	// Rest waits for a moment if work in the background may free space, and reports whether it has.
	Rest() bool
	// OnCorruption sets what gets the corruption that work in the background finds. report must not use the engine.
	OnCorruption(report func(*Corruption))
	// Stats may repeat earlier sizes instead of waiting for a slow disk.
	Stats() Stats
	// Usage returns the bytes that a family's data takes, including removed data whose space is not free yet.
	Usage(family uint32) int64
	// Shrink begins to free the space of a family's removed data, if that may exceed the room that the family has left.
	Shrink(family uint32, room int64)
	// Directory returns what holds the files of large bodies and attachments. Space includes them; Stats and Usage do not.
	Directory() filestore.Directory
}

// Source is an engine or one moment of it.
type Source interface {
	// Get returns a value that the caller may keep and must not change.
	Get(key []byte) (value []byte, found bool, err error)
	// Scan yields the pairs with low <= key < high. They are valid until yield returns.
	Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error
	Close() error
}

// Stats describe an engine.
type Stats struct {
	Kind                 string // value of the setting storage
	Bytes, Files, Stalls uint64
	FlushBlocking        bool // a thread has waited for the last flush of several changes
	ReadOnly             bool // it is open only to be checked, or the disk is full
}

// Verb is what an Op does.
type Verb uint8

// The verbs.
const (
	Set Verb = iota
	Delete
	DeleteRange // Value is the key behind the last one
)

// Op is one step of a batch.
type Op struct {
	Verb       Verb
	Frees      uint32 // about the bytes of the value that a Delete removes; 0 if they are not known
	Key, Value []byte
}

// Batch is one durable change. It owns the bytes that it is given.
type Batch []Op

// Set sets the value of a key.
func (b *Batch) Set(key, value []byte) { *b = append(*b, Op{Verb: Set, Key: key, Value: value}) }

// Delete removes a key.
func (b *Batch) Delete(key []byte) { b.DeleteSized(key, 0) }

// DeleteSized is Delete for a value of about that many bytes, which tells the engine whether freeing them soon is worth the work (ST-14).
func (b *Batch) DeleteSized(key []byte, bytes int) {
	*b = append(*b, Op{Verb: Delete, Key: key, Frees: uint32(bytes)})
}

// DeleteRange removes the keys with low <= key < high.
func (b *Batch) DeleteRange(low, high []byte) {
	*b = append(*b, Op{Verb: DeleteRange, Key: low, Value: high})
}

// Overhead is about the memory that a pair takes beside its bytes.
const Overhead = 96

func (b Batch) size() int64 {
	n := Overhead
	for _, op := range b {
		n += len(op.Key) + len(op.Value) + Overhead
	}
	return int64(n)
}

// Table is the first byte of a key. A key goes on with its family, a name, a zero byte, which no route contains, and a suffix. Every
// new table or layout needs a new entry in Formats.
type Table byte

// The tables. The byte 0 belongs to the engine, migrations and the identity of the data.
const (
	KVPairs             Table = 'k' // path, key: value of version 1; only formats 1 and 2 wrote it
	KVRows              Table = 'v' // path, key: version, expiry, value
	KVExpiries          Table = 'w' // expiry, version: path, key
	KVVersions          Table = 'u' // the largest version that may be in use
	QueueBodies         Table = 'b' // id: body, headers
	QueueMessages       Table = 'q' // path, id: due, size, attempts, state, delay, and optional details
	QueueReasons        Table = 'e' // id: why its last attempt failed
	QueueFailures       Table = 'A' // path, id and slot: a failed attempt, with its worker, causes and stack trace
	QueueKeys           Table = 'y' // path, idempotency key: sequence, first id, time with any lifetime, and its duplicates
	QueuePolicies       Table = 'p' // path: its settings
	QueueRecords        Table = 'o' // path, id: the record of a finished job
	QueueRecordExpiries Table = 'j' // expiry, id: the sizes of a record and its reason, path
	QueueThrottles      Table = 'T' // path, group or nothing: its pauses, and the tokens of a slow rate
	QueueEndings        Table = 'E' // path, number: the ending of a job that is not yet in its stream
	QueueEndingGaps     Table = 'G' // path: how many endings were not appended, when last, and why
	QueueSteps          Table = 'S' // path, id and name: a job's step, with its value or its jobs
	QueueOutcomes       Table = 'O' // path, id: the result of a completed job that a flow still needs
	QueueKeptSteps      Table = 'K' // path, id and name: a finished job's step; without a name: the order and last states of its steps
	QueueRecordKeys     Table = 'U' // path, unique key and id: nothing; it finds the record of a finished job
	QueueResults        Table = 'Q' // path, id: the record of a finished job that is kept only for its result
	QueueResultExpiries Table = 'J' // expiry, id, the sizes of such a record and its file, path: nothing
	QueueEvictedResults Table = 'V' // path: the range of ids whose results were deleted early, and until when that matters
	QueueJournals       Table = 'L' // path, id and page: the entries of a flow's calls, and the marks of its signals
	QueueIDs            Table = 'i' // the largest id that may be in use
	StreamHeads         Table = 'h' // path: next, first, bytes, oldest, newest, and an unfinished deletion
	StreamRecords       Table = 'r' // path, offset: record
	StreamCommits       Table = 'x' // scope, its offset of the last record: where the records are
	StreamTombstones    Table = 'd' // path: the last head of a resource that is not loaded
	StreamScopes        Table = 'n' // scope: its next offset when a resource last got a tombstone
	StreamGaps          Table = 'g' // after a salvage. path: the offset before which records are missing; scope: how many of its offsets have no resource
	Schedules           Table = 's' // path: the value of CREATE
	ScheduleClaims      Table = 'c' // the last minute
	ScheduleTargets     Table = 't' // path: claim, misses, policy, path of the queue
	ScheduleOptions     Table = 'l' // path: the options of its jobs
	LeaseHorizons       Table = 'z' // how long a holder may trust a lease without an answer, in milliseconds
	LeaseTokens         Table = 'f' // the largest fencing token that may be in use
	Revocations         Table = 'm' // the claim sub or jti, its value: when it was revoked, and until when
	KVHolds             Table = 'H' // path, key: the version, holder and duration of a held key
	StreamConsumers     Table = 'C' // path of a queue: the definition and position of its consumer
	StreamRetention     Table = 'R' // path: the limits that a client has set
	FamilyStates        Table = 'F' // whether it is frozen or being imported, and its identity; "reference", a key: a reference that an import has staged
	DomainRows          Table = 'X' // the number of a user's domain, "v" and a path: its stored struct; "t": the largest fencing token that may be in use
	FileReferences      Table = 'a' // the table and the rest of an owner's key: its large body and its attachment
)

// Counts reports whether the table's rows count for their family's quota. Failures have a limit of their own, so that an
// outage of workers cannot stop sends. Results that nobody has asked to keep are spare data.
func (t Table) Counts() bool {
	return t != QueueFailures && t != QueueResults && t != QueueResultExpiries && t != QueueEvictedResults
}

// Counted reports whether a key belongs to such a table.
func Counted(key []byte) bool { return len(key) == 0 || Table(key[0]).Counts() }

const nameOffset = 5 // behind table and family

// Key returns a key in memory of its own.
func (t Table) Key(family uint32, name string, suffix []byte) []byte {
	return t.AppendKey(make([]byte, 0, nameOffset+len(name)+1+len(suffix)), family, name, suffix)
}

// AppendKey is Key behind other bytes.
func (t Table) AppendKey(dst []byte, family uint32, name string, suffix []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, byte(t)), family)
	return append(append(append(dst, name...), 0), suffix...)
}

// At returns the key whose suffix is a number. Such keys have the order of their numbers.
func (t Table) At(family uint32, name string, n uint64) []byte {
	var suffix [8]byte
	return t.Key(family, name, binary.BigEndian.AppendUint64(suffix[:0], n))
}

// End returns the key behind all keys of a name.
func (t Table) End(family uint32, name string) []byte {
	key := t.Key(family, name, nil)
	key[len(key)-1]++
	return key
}

// RouteOf returns the prefix that a key shares with the others of its table, family and name. For a key of another form
// it returns the whole key. Keys with different routes have the order of those.
func RouteOf(key []byte) []byte {
	if end := bytes.IndexByte(key[min(nameOffset, len(key)):], 0); end >= 0 {
		return key[:nameOffset+end+1]
	}
	return key
}

// Key is a key in its parts.
type Key struct {
	Family       uint32 // 0, which no family has, when the key is malformed
	Name, Suffix string
}

// Split takes a key apart.
func Split(key []byte) Key {
	name, suffix, ok := strings.Cut(string(key[min(nameOffset, len(key)):]), "\x00")
	if !ok {
		return Key{}
	}
	return Key{binary.BigEndian.Uint32(key[1:]), name, suffix}
}

// Number returns the number of a key that At has made.
func (k Key) Number() (n uint64, ok bool) {
	if len(k.Suffix) != 8 {
		return 0, false
	}
	return binary.BigEndian.Uint64([]byte(k.Suffix)), true
}

// AppendNumbers appends numbers to a value.
func AppendNumbers(value []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		value = binary.AppendUvarint(value, n)
	}
	return value
}

// ReadNumbers reads what AppendNumbers has written, and returns the bytes behind it.
func ReadNumbers(value []byte, numbers ...*uint64) (rest []byte, ok bool) {
	for _, n := range numbers {
		var size int
		if *n, size = binary.Uvarint(value); size <= 0 {
			return nil, false
		}
		value = value[size:]
	}
	return value, true
}
