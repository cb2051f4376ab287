package queue

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/index"
	"github.com/fitzwire/fitz/broker/queue/internal/repair"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Mirror keeps the index current on a node that does not lead, so that it can take over without reading every row.
type Mirror = index.Mirror

// NewMirror returns the index of an empty store. The domain that takes it over needs the same clock.
func NewMirror(limits *bounds.Limits, c clock.Clock) *Mirror { return index.NewMirror(limits, c) }

// Mirrored reports whether an operation may change a row that a Mirror follows.
func Mirrored(op store.Op) bool { return index.Mirrored(op) }

// TakeOver makes Load use the index that take returns instead of reading it, unless that is nil.
func (d *Domain) TakeOver(take func() *Mirror) { d.standby = take }

// Load is part of domain.Persistent.
func (d *Domain) Load() error {
	if err := d.ids.Load(d.Store); err != nil {
		return err
	}
	defer d.restoreLeader()
	if d.standby != nil {
		if x := d.standby(); x != nil {
			return d.adopt(x)
		}
	}
	return d.load(d.Store.Serving())
}

// LoadFamily is Load for one family that is not loaded.
func (d *Domain) LoadFamily(number uint32) error {
	d.bodies.Forget(number)
	return d.load(d.Store.For(number).Rows())
}

func (d *Domain) load(stored store.Reader) error {
	l, progress := index.NewLoader(&d.ids, d.Clock), d.loadProgress()
	for _, t := range index.FamilyTables() {
		err := stored.Each(t, func(k store.Key, value []byte) (valid bool) {
			d.With(k.Family, func(f *family) {
				f.loading = true
				_, valid = l.Add(&f.Index, t, k, value)
			})
			progress()
			return valid
		})
		if err != nil {
			return err
		}
	}
	for _, f := range d.families() {
		if stored.Shows(f.Number) {
			f.Do(func() { f.loading = false })
			f.Do(f.ReportIndex)
			f.Do(func() { f.Jobs.StartLimiters(d.Store.CounterFloor()) })
			f.Do(f.sweeper.Schedule)
			f.Do(f.attempts.cancelReplaced)
		}
	}
	return d.loadOutboxes(stored, stored.Shows)
}

// loadProgress returns a function that counts a loaded row. It logs the count now and then, because a start with a large
// backlog would otherwise look like a hang.
func (d *Domain) loadProgress() func() {
	const every, rowsPerCheck = 5 * time.Second, 1 << 14
	rows, next := 0, d.Clock.Now().Add(every)
	return func() {
		rows++
		if rows%rowsPerCheck == 0 && d.Clock.Now() >= next {
			d.Log.Info("loading the queues", "rows", rows)
			next = d.Clock.Now().Add(every)
		}
	}
}

// adopt takes the index from a mirror. Its time grows with the queues and their stored pauses and buckets, not with
// the jobs.
func (d *Domain) adopt(x *Mirror) error {
	for number, mirrored := range x.HandOver(d.Clock.Now()) {
		f := d.Mailbox(number).Family
		f.Do(func() {
			mirrored.Jobs.Env, mirrored.Idempotency.Limits = f.Jobs.Env, f.Limits
			f.install(mirrored)
			for _, q := range f.Jobs.Queues().All {
				q.EmptyBucket()
			}
			f.Jobs.StartLimiters(d.Store.CounterFloor())
			f.Jobs.TakeReadied(func(*backlog.Queue) {}) // no worker waits yet
			f.sweeper.Schedule()
			f.attempts.cancelReplaced()
		})
	}
	for number, skipped := range x.Skipped() {
		if skipped && d.Store.For(number).State().Serves() {
			if err := d.LoadFamily(number); err != nil {
				return err
			}
		}
	}
	return d.loadOutboxes(d.Store.Serving(), func(number uint32) bool { return !x.Skipped()[number] })
}

// Check is part of domain.Persistent. It compares the loaded jobs with all other rows of the queues.
func (d *Domain) Check() (string, error) {
	families := map[uint32]*backlog.Backlog{}
	for number, b := range d.All {
		families[number] = b.Family.Jobs
	}
	return repair.Check(d.Store, &d.ids, families)
}

// Salvage repairs the queues of a salvaged copy (ST-16).
func Salvage(r *store.Repair) { repair.Salvage(r) }
