package schedule

import (
	"errors"
	"math"
	"math/bits"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// jobOptions are what a definition gives each of its jobs (H-21). They are a row of
// store.ScheduleOptions, unless they are zero.
type jobOptions struct {
	fieldset.JobOptions
	stored      wire.ScheduleStoredOptions // the row's generated fields, which repeat the options from format 14 on
	maxAttempts uint32
	expiresMs   uint64
}

func optionsOf(req *wire.ScheduleDefineRequest) (jobOptions, error) {
	o := jobOptions{maxAttempts: req.MaxAttempts, expiresMs: req.ExpiresAfter}
	o.FromScheduleDefineRequest(req)
	o.ToScheduleStoredOptions(&o.stored)
	if o.HasKeepFinished {
		o.DefaultKeepFinished = 0
	}
	if o.any() && !req.HasQueue {
		return o, errors.New("the options of a job need a queue")
	}
	return o, queue.CheckReplace(o.Replace, o.Unique)
}

func (o jobOptions) any() bool { return o != jobOptions{} }

// entry returns a message with these options.
func (o jobOptions) entry(body []byte, headers []wire.QueueHeader) wire.QueueEntry {
	e := wire.QueueEntry{
		Body: body, Headers: headers, MaxAttempts: o.maxAttempts,
		ExpiresAfter: o.expiresMs / 1000, ExpiresAfterFraction: uint32(o.expiresMs % 1000),
	}
	o.ToQueueEntry(&e)
	return e
}

// describe adds the options to a definition's info, and returns at most how many bytes they add to
// its page. Only a client with job_endings can decode default_keep_finished.
func (o jobOptions) describe(info *wire.ScheduleInfo, withEndings bool) (bytes int) {
	if !o.any() {
		return 0
	}
	info.MaxAttempts, info.HasMaxAttempts = o.maxAttempts, o.maxAttempts > 0
	info.ExpiresAfter, info.HasExpiresAfter = o.expiresMs, o.expiresMs > 0
	o.ToScheduleInfo(info)
	if info.HasDefaultKeepFinished {
		info.HasDefaultKeepFinished, bytes = withEndings, carrierFrame
	}
	bytes += bits.OnesCount64(uint64(o.stored.Needs()))*carrierFrame + len(domain.JoinFields(o.stored, nil))
	return bytes + optionsFrame + len(o.Group) + len(o.Unique)
}

// optionsFrame covers an item of the carrier without its strings, and the flag and the count in
// front of the carrier.
const optionsFrame = 64

// carrierFrame is the same for the carrier of each later capability.
const carrierFrame = 32

// The flags of a row. Its priority has queue_priority_max added, since stored numbers have no sign.
const (
	hasKeepFlag = 1 << iota
	replaceFlag
	defaultKeepFlag // from format 10 on
)

func (o jobOptions) encode() []byte {
	var flags uint64
	if o.HasKeepFinished {
		flags |= hasKeepFlag
	}
	if o.Replace {
		flags |= replaceFlag
	}
	if o.DefaultKeepFinished > 0 {
		flags |= defaultKeepFlag
	}
	row := store.AppendNumbers(nil, uint64(o.maxAttempts), uint64(o.Priority+bounds.QueuePriorityMax), o.expiresMs,
		max(o.KeepFinished, o.DefaultKeepFinished), flags, uint64(len(o.Group)))
	return domain.JoinFields(o.stored, append(append(row, o.Group...), o.Unique...))
}

// decodeOptions undoes encode.
func decodeOptions(value []byte) (o jobOptions, ok bool) {
	o.stored, value = domain.CutFields[wire.ScheduleStoredOptions](value)
	o.FromScheduleStoredOptions(&o.stored)
	var attempts, priority, flags, groupBytes uint64
	names, ok := store.ReadNumbers(value, &attempts, &priority, &o.expiresMs, &o.KeepFinished, &flags, &groupBytes)
	if !ok || attempts > math.MaxUint32 || priority > 2*bounds.QueuePriorityMax ||
		max(o.expiresMs, o.KeepFinished) > bounds.QueueKeepMsMax ||
		flags > hasKeepFlag|replaceFlag|defaultKeepFlag ||
		flags&defaultKeepFlag != 0 && (flags&hasKeepFlag != 0 || o.KeepFinished == 0) ||
		groupBytes > uint64(min(len(names), bounds.QueueGroupBytesMax)) {
		return o, false
	}
	o.maxAttempts, o.Priority = uint32(attempts), int32(priority)-bounds.QueuePriorityMax
	o.HasKeepFinished, o.Replace = flags&hasKeepFlag != 0, flags&replaceFlag != 0
	if flags&defaultKeepFlag != 0 {
		o.KeepFinished, o.DefaultKeepFinished = 0, o.KeepFinished
	}
	o.Group, o.Unique = string(names[:groupBytes]), string(names[groupBytes:])
	return o, o.any() && len(o.Unique) <= bounds.QueueUniqueBytesMax &&
		queue.CheckReplace(o.Replace, o.Unique) == nil && utf8.ValidString(o.Group) && utf8.ValidString(o.Unique)
}

// cannotStore returns why a cluster's data format does not allow the options of a target, which may be nil, or "".
func (d *Domain) cannotStore(t *target) string {
	if t == nil || !t.options.any() {
		return ""
	}
	if rejection := d.queues.Require(t.options.stored.Needs()); rejection != nil {
		return rejection.Text
	}
	return ""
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
	f.recharge(def, func() { def.target.options = o })
	return def.size() <= bounds.ScheduleEntryBytesMax
}
