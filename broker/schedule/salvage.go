package schedule

import (
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Salvage repairs the schedules of a salvaged copy (ST-16).
func Salvage(r *store.Repair) {
	r.Each(store.ScheduleClaims, func(k store.Key, value []byte) {
		if _, ok := store.ReadNumbers(value, new(uint64)); !ok {
			r.Discard(store.ScheduleClaims, k)
		}
	})
	r.Each(store.Schedules, func(k store.Key, value []byte) {
		if decodeDefinition(k, value) == nil {
			r.Discard(store.Schedules, k)
		}
	})
	r.Each(store.ScheduleTargets, func(k store.Key, value []byte) {
		stored, _ := r.Get(store.Schedules.Join(k))
		def := decodeDefinition(k, stored)
		if def == nil {
			r.Lost(k.Family, "%q", "schedule://"+k.Name)
			r.Delete(store.ScheduleTargets, k)
			return
		}
		var ok bool
		if def.target, _, ok = decodeTarget(value); !ok || def.size() > bounds.ScheduleEntryBytesMax {
			r.Discard(store.ScheduleTargets, k)
		}
	})
	r.Each(store.ScheduleOptions, func(k store.Key, value []byte) {
		stored, _ := r.Get(store.Schedules.Join(k))
		storedTarget, _ := r.Get(store.ScheduleTargets.Join(k))
		def := decodeDefinition(k, stored)
		t, _, ok := decodeTarget(storedTarget)
		if ok = ok && def != nil; ok {
			def.target = t
			t.options, ok = decodeOptions(value)
		}
		if !ok || def.size() > bounds.ScheduleEntryBytesMax {
			r.Discard(store.ScheduleOptions, k)
		}
	})
}
