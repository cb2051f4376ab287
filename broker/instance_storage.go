package broker

import (
	"errors"
	"io"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/commit"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/schedule"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// WithDisk sets what opens the data directory when the setting storage is local. Without it the data is in memory whatever the setting, so
// that tests and the test kit neither link the engine nor leave files.
func WithDisk(open func() (store.Engine, error)) Option { return func(b *Broker) { b.openDisk = open } }

// WithStorageFailure sets what ends the process when the store fails (ST-05). It must not return. Without it the broker panics.
func WithStorageFailure(fail func(error)) Option { return func(b *Broker) { b.storageFailed = fail } }

// durable is the store with the domains on it.
type durable struct {
	store      *store.Store
	kv         *kv.Domain
	queue      *queue.Domain
	stream     *stream.Domain
	schedule   *schedule.Domain
	commit     *commit.Domain
	attachment *attachment.Domain

	opensAt *clock.Instant // of WithFailover; nil in a single broker
	standby *Standby       // of WithStandby
}

// assembleDurable makes domains that refuse every request until openStore has succeeded.
func (b *Broker) assembleDurable(tokenSeed [32]byte) {
	c, registry := b.config, b.observed.registry
	b.store = store.New(&c.Limits, b.clock, metrics.NewStorage(registry), b.storageFailed)
	b.store.Divide(b.families(), c.StorageQuotas)
	b.store.Log = b.log
	if b.opensAt != nil {
		b.store.FlushAlways()
	}
	if b.term != nil && b.term.Files != nil {
		b.store.UseFiles(b.term.Files, b.term.Replicator)
	}
	env := domain.NewEnv(&c.Limits, b.clock, b.store, b.log)
	b.attachment = attachment.New(env, metrics.NewAttachment(registry))
	b.kv = kv.New(env, metrics.NewKV(registry))
	b.queue = queue.New(env, metrics.NewQueue(registry), tokenSeed)
	b.queue.ResumeLimitsAll = c.QueueResumeSet
	if b.term != nil {
		b.queue.OlderNodes = b.term.OlderNodes
	}
	if b.standby != nil {
		b.queue.TakeOver(b.standby.take)
	}
	b.stream = stream.New(env, metrics.NewStream(registry), c.StreamRetention, c.StreamErrorForm)
	if b.term != nil && b.term.RetentionPaused != nil {
		b.stream.RetentionPaused = b.term.RetentionPaused
	}
	b.schedule = schedule.New(env, metrics.NewSchedule(registry), b.queue)
	b.commit = commit.New(env, metrics.NewCommit(registry), commit.Domains{KV: b.kv, Stream: b.stream, Queue: b.queue, Lease: b.lease})
}

func (b *Broker) open(e store.Engine) error {
	loaders := []store.Loader{b.kv, b.queue, b.stream, b.schedule}
	if b.opensAt != nil {
		loaders = append(loaders, b.lease.Failover(b.store, *b.opensAt))
	}
	return b.store.Open(e, loaders...)
}

func (b *Broker) onDisk() bool { return b.openDisk != nil && b.config.Storage == config.StorageLocal }

// openStore is ST-07 and ST-08.
func (b *Broker) openStore() error {
	c := b.config
	if b.term != nil {
		return b.open(b.term.Engine)
	}
	if !b.onDisk() {
		return b.open(store.Memory(uint64(c.Limits.StorageMemoryBytesMax)))
	}
	engine, err := b.openDisk()
	if errors.Is(err, store.ErrUnwritable) && c.DataDirFrom == "" {
		b.log.Warn("KV, queues, streams and schedules are refused", "error", err)
		b.store.Refuse(err.Error())
		return nil
	}
	if err == nil {
		err = placed(c.DataDir, b.openAlone(engine))
	}
	if err == nil {
		b.log.Info("store opened", "dir", c.DataDir)
	}
	return placed(c.DataDirFrom, err)
}

// openAlone opens a directory that belongs to no cluster.
func (b *Broker) openAlone(engine store.Engine) error {
	member, err := store.IsMember(engine)
	if member {
		err = store.ErrMember
	}
	if err != nil {
		return errors.Join(err, engine.Close())
	}
	return b.open(engine)
}

// Repairs are those of all domains, for a salvage.
func Repairs() []func(*store.Repair) {
	return []func(*store.Repair){kv.Salvage, queue.Salvage, stream.Salvage, schedule.Salvage, lease.Salvage}
}

// CheckData checks every invariant of every domain in an engine, and closes it. It writes a line for each domain.
func CheckData(c *config.Config, engine store.Engine, out io.Writer, options ...Option) error {
	b := prepare(c, options)
	b.assembleDurable([32]byte{})
	defer b.store.Close()
	if err := b.open(engine); err != nil {
		return err
	}
	checkLeases := func() (string, error) { return lease.Check(b.store) }
	for _, check := range []func() (string, error){b.kv.Check, b.queue.Check, b.stream.Check, b.schedule.Check, checkLeases, b.store.CheckFiles} {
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
