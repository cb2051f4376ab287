package instance

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/commit"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/consumer"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/internal/standby"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/revocation"
	"github.com/fitzwire/fitz/broker/schedule"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/metrics"
	users "github.com/fitzwire/fitz/generated/go/registry"
)

// durable is the store with the domains on it.
type durable struct {
	env        domain.Env
	store      *store.Store
	kv         *kv.Domain
	queue      *queue.Domain
	stream     *stream.Domain
	schedule   *schedule.Domain
	consumer   *consumer.Domain
	commit     *commit.Domain
	attachment *attachment.Domain
	lease      *lease.Domain // nil in a check of the data

	revocations *revocation.List

	handlers   dispatch.Handlers
	registered []domain.Registered // the domains whose files name a handler

	// withholds delays exclusive jobs after a start. A new leader does so, and a single broker with a QUIC
	// listener, because no kernel tells those clients that a crash has ended their reservations.
	withholds  bool
	cleanStops store.CleanStops // nil if nothing is withheld after a start, or the engine keeps no mark
}

// newDurable makes domains that refuse every request until open has succeeded.
func newDurable(s *Setup, registry *prometheus.Registry, leases *lease.Domain, tokenSeed [32]byte) durable {
	term := cmp.Or(s.Term, &Term{})
	c, d := s.Config, durable{lease: leases, withholds: s.OpensAt != nil}
	d.store = store.New(&c.Limits, s.Clock, metrics.NewStorage(registry), s.StorageFailed)
	d.store.Divide(s.Families(), c.StorageQuotas)
	d.store.Log = s.Log
	if s.OpensAt != nil {
		d.store.FlushAlways()
	}
	if term.Files != nil {
		d.store.UseFiles(term.Files, term.Replicator)
	}
	env := domain.NewEnv(&c.Limits, s.Clock, d.store, s.Log)
	d.env = env
	d.revocations = revocation.New(d.store, s.Clock)
	d.attachment = attachment.New(env, metrics.NewAttachment(registry))
	d.kv = kv.New(env, metrics.NewKV(registry), tokenSeed)
	d.queue = queue.New(env, metrics.NewQueue(registry), tokenSeed)
	d.queue.ResumeLimitsAll = c.QueueResumeSet
	d.queue.Format = term.Format
	if term.IndexBudget != nil {
		d.queue.Budget.Limit = term.IndexBudget
	}
	if s.Standby != nil {
		d.queue.TakeOver(func() *queue.Mirror { return standby.Take(s.Standby) })
	}
	streamMetrics := metrics.NewStream(registry)
	d.stream = stream.New(env, streamMetrics, c.StreamRetention, c.StreamErrorForm)
	d.stream.Lend = d.attachment.Lend
	d.queue.Streams = d.stream
	if term.RetentionPaused != nil {
		d.stream.RetentionPaused = term.RetentionPaused
	}
	d.schedule = schedule.New(env, metrics.NewSchedule(registry), d.queue)
	d.consumer = consumer.New(env, streamMetrics, d.stream, d.queue)
	d.consumer.QueueMetrics = c.QueueMetrics
	d.commit = commit.New(env, metrics.NewCommit(registry), commit.Domains{KV: d.kv, Stream: d.stream, Queue: d.queue, Lease: d.lease})
	d.handlers = dispatch.Handlers{
		KV: d.kv, Stream: d.consumer.Handler(), Schedule: d.schedule, Queue: d.queue, Commit: d.commit, Attachment: d.attachment,
	}
	d.registered = users.Domains(domain.Setup{Env: env, Metrics: registry}, &d.handlers)
	return d
}

// open loads the domains from an engine, and then more. opensAt is that of the setup.
func (d *durable) open(e store.Engine, opensAt *clock.Instant, more ...store.Loader) error {
	loaders := []store.Loader{d.revocations}
	for _, p := range d.persistent() {
		loaders = append(loaders, p)
	}
	if opensAt != nil {
		d.kv.OpensAt = *opensAt
		loaders = append(loaders, d.lease.Failover(d.store, *opensAt))
	}
	if err := d.store.Open(e, append(loaders, more...)...); err != nil || !d.withholds {
		return err
	}
	d.cleanStops, _ = e.(store.CleanStops)
	if d.cleanStops != nil && d.cleanStops.FollowsCleanStop() {
		return nil
	}
	opensAt = cmp.Or(opensAt, new(d.env.Clock.Now())) // a single broker's predecessor has stopped by now
	silence := domain.Ms(peer.TimeoutMs(d.env.Limits.HeartbeatMs))
	d.queue.HoldGroups(opensAt.Add(peer.WithDrift(silence)))
	return nil
}

// markCleanStop spares the next lifetime the wait for exclusive jobs, unless one may still run
// without a stored reservation. All sessions have ended.
func (in *instance) markCleanStop() {
	if in.cleanStops == nil || in.queue.NeedsHold() || in.store.Flush() != nil {
		return
	}
	if err := in.cleanStops.MarkCleanStop(); err != nil {
		in.Log.Warn("jobs with a group, a unique key or a concurrency limit will wait after the next start", "error", err)
	}
}

// openLocalStore opens a single broker's store, in memory or in its data directory (ST-07, ST-08).
func (in *instance) openLocalStore() error {
	c := in.Config
	if !in.OnDisk() {
		return in.open(store.Memory(uint64(c.Limits.StorageMemoryBytesMax)), in.OpensAt)
	}
	engine, err := in.OpenDisk()
	if errors.Is(err, store.ErrUnwritable) && c.DataDirFrom == "" {
		in.Log.Warn("KV, queues, streams and schedules are refused", "error", err)
		in.store.Refuse(err.Error())
		return nil
	}
	if err == nil {
		err = host.Placed(c.DataDir, in.openAlone(engine))
	}
	if err == nil {
		in.Log.Info("store opened", "dir", c.DataDir)
	}
	return host.Placed(c.DataDirFrom, err)
}

// openAlone opens a directory that belongs to no cluster.
func (in *instance) openAlone(engine store.Engine) error {
	member, err := store.IsMember(engine)
	if member {
		err = store.ErrMember
	}
	if err != nil {
		return errors.Join(err, engine.Close())
	}
	isQUIC := func(l config.Listener) bool { return l.Transport == config.TransportQUIC }
	in.withholds = in.withholds || slices.ContainsFunc(in.Config.Listeners, isQUIC)
	if in.OpensAt != nil {
		return in.open(engine, in.OpensAt)
	}
	return in.open(engine, nil, in.lease.Restart(in.store))
}

// Repairs returns the salvage functions of all domains.
//
// Inlining it would make each caller compile the generic types of all domains again.
//
//go:noinline
func Repairs() []func(*store.Repair) {
	repairs := []func(*store.Repair){store.SalvageFamilyStates}
	for _, p := range new(durable).persistent() {
		repairs = append(repairs, p.salvage)
	}
	return append(repairs, lease.Salvage, revocation.Salvage)
}

// CheckData loads the durable domains without an instance, and writes the result of each one's check.
func CheckData(s *Setup, engine store.Engine, out io.Writer) error {
	d := newDurable(s, prometheus.NewRegistry(), nil, [32]byte{})
	defer d.store.Close()
	if err := d.open(engine, s.OpensAt); err != nil {
		return err
	}
	if err := d.loadFrozen(); err != nil {
		return err
	}
	checkLeases := func() (string, error) { return lease.Check(d.store) }
	var checks []func() (string, error)
	for _, p := range d.persistent() {
		checks = append(checks, p.Check)
	}
	for _, check := range append(checks, checkLeases, d.revocations.Check, d.store.CheckFiles) {
		summary, err := check()
		if err == nil && summary != "" {
			_, err = io.WriteString(out, summary+"\n")
		}
		if err != nil {
			return err
		}
	}
	return nil
}
