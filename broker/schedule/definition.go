package schedule

import (
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/cron"
)

type definition struct {
	wire.ScheduleEntry
	route  pattern.Route
	when   cron.Schedule
	target *target // nil if the occurrences go to live subscribers
	last   second  // when it last fired
	misses uint64  // stored only with a target

	since    second // a live definition fires after this time
	receiver uint64 // the registration that took the last occurrence (H-09)
}

// target is the queue of a definition, and how far the definition's jobs have come (H-16).
type target struct {
	queue   pattern.Route
	missed  wire.ScheduleMissedPolicy
	options jobOptions

	claimed second // every occurrence up to this time has its job or counts as missed
	after   second // the same, but it also passes idle ticks and ignores a claim in the future
	stored  second // the claim in the store, where a start continues
	counted second // the tick in which owed was computed
	owed    int64  // occurrences after that tick that are to get a job
}

// storedIsWrong reports whether a large clock step has outdated the stored claim. With one in the future, a start
// would skip the occurrences of its downtime. With one that was lowered for a clock that has since returned, it would
// repeat some (H-12).
func (t *target) storedIsWrong() bool {
	return t.stored > t.after || t.stored < t.claimed && t.claimed <= t.after
}

var errTooLarge = errors.New("route, cron, payload, queue and options exceed schedule_entry_bytes_max")

// define checks an entry (H-01, H-06). t is nil for a live definition.
func define(e wire.ScheduleEntry, t *target) (def *definition, code wire.Code, err error) {
	def = &definition{ScheduleEntry: e, target: t}
	if def.route, err = route.Schedule.ParseRoute(e.Route); err != nil {
		return nil, wire.CodeScheduleParseError, err
	}
	if def.size() > bounds.ScheduleEntryBytesMax {
		return nil, wire.CodeScheduleParseError, errTooLarge
	}
	if len(e.Cron) > bounds.ScheduleCronBytesMax {
		return nil, wire.CodeScheduleInvalidCron, errors.New("cron: with its time zone it exceeds schedule_cron_bytes_max")
	}
	if def.when, err = cron.Parse(e.Cron); err != nil {
		return nil, wire.CodeScheduleInvalidCron, fmt.Errorf("cron: %w", err)
	}
	return def, 0, nil
}

// targetOf checks the options of DEFINE, and returns nil if they name no queue (H-15).
func targetOf(req *wire.ScheduleDefineRequest) (*target, error) {
	options, err := optionsOf(req)
	switch {
	case err != nil:
		return nil, err
	case !req.HasQueue && req.HasMissed:
		return nil, errors.New("missed needs a queue: live subscribers never get a missed occurrence")
	case !req.HasQueue:
		return nil, nil
	case req.Single:
		return nil, errors.New("single is for live subscribers: with a queue each occurrence is one job anyway")
	}
	queue, err := route.Queue.ParseRoute(req.Queue)
	if err != nil {
		return nil, fmt.Errorf("queue: %w", err)
	}
	return &target{queue: queue, missed: req.Missed, options: options}, nil
}

func (d *definition) size() int {
	size := len(d.Route) + len(d.Cron) + len(d.Payload)
	if t := d.target; t != nil {
		size += len(t.queue.Text()) + len(t.options.Group) + len(t.options.Unique) + t.options.stored.StringBytes()
	}
	return size
}

// charge returns what counts for H-13, also of none.
func (d *definition) charge() int64 {
	if d == nil {
		return 0
	}
	return int64(d.size()) + bounds.ScheduleOverhead
}

// hasQueue is false also for no definition.
func (d *definition) hasQueue() bool { return d != nil && d.target != nil }

// secondsFlag is added to the stored policy of a target whose claim counts seconds instead of
// minutes, from format 12 on.
const secondsFlag = 1 << 6

// saveTarget adds the definition's row of store.ScheduleTargets to a batch.
func (d *definition) saveTarget(batch *store.Batch, family uint32) {
	t := d.target
	t.stored = min(t.claimed, t.after)
	policy := uint64(t.missed)
	if d.tick() != minute {
		policy |= secondsFlag
	}
	value := append(store.AppendNumbers(nil, uint64(t.stored/d.tick()), d.misses, policy), t.queue.Path()...)
	batch.Set(store.ScheduleTargets.Key(family, d.route.Path(), nil), value)
}

// decodeDefinition returns a row of store.Schedules without its target, or nil if it is malformed.
func decodeDefinition(k store.Key, value []byte) *definition {
	var e wire.ScheduleEntry
	if e.DecodeValue(value) != nil {
		return nil
	}
	def, _, err := define(e, nil)
	if err != nil || def.route.Path() != k.Name {
		return nil
	}
	return def
}

// decodeTarget reads what saveTarget has written.
func decodeTarget(value []byte) (t *target, misses uint64, ok bool) {
	var claimed, missed uint64
	path, ok := store.ReadNumbers(value, &claimed, &misses, &missed)
	queue, valid := domain.RouteOf(&route.Queue, string(path))
	if missed&secondsFlag == 0 {
		claimed *= uint64(minute)
	}
	missed &^= secondsFlag
	t = &target{queue: queue, missed: wire.ScheduleMissedPolicy(missed), claimed: second(claimed), after: second(claimed)}
	t.stored = t.claimed
	return t, misses, ok && valid && missed <= uint64(wire.ScheduleMissedPolicySkip)
}

// nextAt returns the next due time, given the present time and the last tick that live subscribers were served.
func (d *definition) nextAt(present, served second) time.Time {
	if d.target != nil {
		served = d.target.after
	}
	return d.when.Next(max(present, served).start())
}
