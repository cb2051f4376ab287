package schedule

import (
	"errors"
	"math"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// jobOptions are what a definition gives each of its jobs (H-21). They are a row of
// store.ScheduleOptions, unless they are zero.
type jobOptions struct {
	maxAttempts      uint32
	priority         int32
	expiresMs        uint64
	keepMs           uint64
	hasKeep, replace bool
	group, unique    string
}

func optionsOf(req *wire.ScheduleDefineRequest) (jobOptions, error) {
	o := jobOptions{
		maxAttempts: req.MaxAttempts, priority: req.Priority, expiresMs: req.ExpiresAfter,
		keepMs: req.KeepFinished, hasKeep: req.HasKeepFinished, replace: req.Replace, group: req.Group,
		unique: req.Unique,
	}
	if o.any() && !req.HasQueue {
		return o, errors.New("the options of a job need a queue")
	}
	return o, queue.CheckReplace(o.replace, o.unique)
}

func (o jobOptions) any() bool { return o != jobOptions{} }

// entry returns a message with these options.
func (o jobOptions) entry(body []byte, headers []wire.QueueHeader) wire.QueueEntry {
	return wire.QueueEntry{
		Body: body, Headers: headers, MaxAttempts: o.maxAttempts, Priority: o.priority,
		ExpiresAfter: o.expiresMs / 1000, ExpiresAfterFraction: uint32(o.expiresMs % 1000),
		KeepFinished: o.keepMs, HasKeepFinished: o.hasKeep, Replace: o.replace, Group: o.group, Unique: o.unique,
	}
}

// describe adds the options to a definition's info, and returns at most how many bytes they add to
// its page.
func (o jobOptions) describe(info *wire.ScheduleInfo) (bytes int) {
	if !o.any() {
		return 0
	}
	info.MaxAttempts, info.HasMaxAttempts = o.maxAttempts, o.maxAttempts > 0
	info.ExpiresAfter, info.HasExpiresAfter = o.expiresMs, o.expiresMs > 0
	info.Priority, info.HasPriority = o.priority, o.priority != 0
	info.Group, info.HasGroup, info.Unique, info.HasUnique = o.group, o.group != "", o.unique, o.unique != ""
	info.Replace, info.HasReplace, info.KeepFinished, info.HasKeepFinished = o.replace, o.replace, o.keepMs, o.hasKeep
	return optionsFrame + len(o.group) + len(o.unique)
}

// optionsFrame covers an item of the carrier without its strings, and the flag and the count in
// front of the carrier.
const optionsFrame = 64

// The flags of a row. Its priority has queue_priority_max added, since stored numbers have no sign.
const (
	hasKeepFlag = 1 << iota
	replaceFlag
)

func (o jobOptions) encode() []byte {
	var flags uint64
	if o.hasKeep {
		flags |= hasKeepFlag
	}
	if o.replace {
		flags |= replaceFlag
	}
	row := store.AppendNumbers(nil, uint64(o.maxAttempts), uint64(o.priority+bounds.QueuePriorityMax), o.expiresMs,
		o.keepMs, flags, uint64(len(o.group)))
	return append(append(row, o.group...), o.unique...)
}

// decodeOptions undoes encode.
func decodeOptions(value []byte) (o jobOptions, ok bool) {
	var attempts, priority, flags, groupBytes uint64
	names, ok := store.ReadNumbers(value, &attempts, &priority, &o.expiresMs, &o.keepMs, &flags, &groupBytes)
	if !ok || attempts > math.MaxUint32 || priority > 2*bounds.QueuePriorityMax ||
		max(o.expiresMs, o.keepMs) > bounds.QueueKeepMsMax ||
		flags > hasKeepFlag|replaceFlag || groupBytes > uint64(min(len(names), bounds.QueueGroupBytesMax)) {
		return o, false
	}
	o.maxAttempts, o.priority = uint32(attempts), int32(priority)-bounds.QueuePriorityMax
	o.hasKeep, o.replace = flags&hasKeepFlag != 0, flags&replaceFlag != 0
	o.group, o.unique = string(names[:groupBytes]), string(names[groupBytes:])
	return o, o.any() && len(o.unique) <= bounds.QueueUniqueBytesMax &&
		queue.CheckReplace(o.replace, o.unique) == nil && utf8.ValidString(o.group) && utf8.ValidString(o.unique)
}

// hasOptions is false also for no definition.
func (d *definition) hasOptions() bool { return d.hasQueue() && d.target.options.any() }

// loadOptions gives a loaded definition its options, and reports whether that is possible.
func (f *family) loadOptions(k store.Key, value []byte) bool {
	def, _ := f.definitions.Get(k.Name)
	o, ok := decodeOptions(value)
	if !ok || k.Suffix != "" || !def.hasQueue() {
		return false
	}
	f.bytes -= def.charge()
	def.target.options = o
	f.bytes += def.charge()
	return def.size() <= bounds.ScheduleEntryBytesMax
}
