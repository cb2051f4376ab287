package rows

import (
	"fmt"
	"math"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/queuepolicy"
)

// Policy is what CONFIGURE has set for a queue. Zero stands for each default.
type Policy struct {
	fieldset.PolicySettings
	// Stored has the fields that the spec declares for the row. It repeats the settings from format 14 on.
	Stored          wire.QueueStoredPolicy
	KeepDeadSinceMs uint64 // Unix time at which KeepDead was first set
}

// hasSteering reports whether the policy has a setting of data format 12. A row without one ends before them.
func (p *Policy) hasSteering() bool {
	return p.GroupRate > 0 || p.GroupRatePeriod > 0 || p.HoldOnDead || p.Endings != ""
}

// ParseEndings returns the stream that the setting endings names.
func ParseEndings(text string) (pattern.Route, error) {
	r, err := route.Stream.ParseRoute(text)
	if err != nil {
		return r, fmt.Errorf("endings must name one stream, as in stream://realm/area/name: %w", err)
	}
	return r, nil
}

// Validate also covers the ranges that the codec enforces, because rows and the admin interface bypass it.
func (p *Policy) Validate() error {
	if err := queuepolicy.Check(&p.PolicySettings); err != nil {
		return err
	}
	if p.Endings != "" {
		if _, err := ParseEndings(p.Endings); err != nil {
			return err
		}
	}
	return p.Check()
}

// Save adds the policy's row to a batch. The default policy has none.
func (p *Policy) Save(batch *store.Batch, family uint32, path string) {
	key := store.QueuePolicies.Key(family, path, nil)
	if *p == (Policy{}) {
		batch.Delete(key)
		return
	}
	value := store.AppendNumbers(nil, flag(p.Paused), uint64(p.Concurrency), uint64(p.Rate), p.RatePeriod,
		uint64(p.Burst), uint64(p.GroupConcurrency), uint64(p.MaxAttempts), p.FirstBackoff, p.LongestBackoff,
		p.KeepFinished, p.KeepDead, p.KeepDeadSinceMs)
	if p.hasSteering() {
		value = store.AppendNumbers(value, uint64(p.GroupRate), p.GroupRatePeriod, flag(p.HoldOnDead))
		value = append(value, p.Endings...)
	}
	batch.Set(key, domain.JoinFields(p.Stored, value))
}

// DecodePolicy reads a row of store.QueuePolicies.
func DecodePolicy(k store.Key, value []byte) (p Policy, ok bool) {
	p.Stored, value = domain.CutFields[wire.QueueStoredPolicy](value)
	p.FromQueueStoredPolicy(&p.Stored)
	var paused, concurrency, rate, burst, width, attempts uint64
	rest, ok := store.ReadNumbers(value, &paused, &concurrency, &rate, &p.RatePeriod, &burst,
		&width, &attempts, &p.FirstBackoff, &p.LongestBackoff, &p.KeepFinished, &p.KeepDead, &p.KeepDeadSinceMs)
	p.Paused, p.Concurrency, p.Rate, p.Burst = paused == 1, uint32(concurrency), uint32(rate), uint32(burst)
	p.GroupConcurrency, p.MaxAttempts = uint32(width), uint32(attempts)
	if ok && len(rest) > 0 {
		ok = p.decodeSteering(rest)
	}
	return p, ok && ValidPath(k.Name) && k.Suffix == "" && paused <= 1 &&
		max(concurrency, rate, burst, width, attempts) <= math.MaxUint32 && p != Policy{} && p.Validate() == nil
}

func (p *Policy) decodeSteering(value []byte) (ok bool) {
	var rate, hold uint64
	rest, ok := store.ReadNumbers(value, &rate, &p.GroupRatePeriod, &hold)
	p.GroupRate, p.HoldOnDead, p.Endings = uint32(rate), hold == 1, string(rest)
	return ok && rate <= math.MaxUint32 && hold <= 1 && p.hasSteering()
}
