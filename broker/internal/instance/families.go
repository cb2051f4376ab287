package instance

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/families"
	"github.com/fitzwire/fitz/broker/store"
)

// familyLoaders returns what reads a family's rows, in the order of a start.
func (d *durable) familyLoaders() []families.Loader {
	return []families.Loader{d.kv, d.queue, d.stream, d.schedule, d.consumer}
}

// newFamilyManager connects package families to the layers of the instance.
func (in *instance) newFamilyManager() *families.Manager {
	return families.New(families.Options{
		Store: in.store, Clock: in.Clock, Log: in.Log, Sessions: in.hub, Running: in.acceptor.Running,
		Domains: []families.Domain{in.consumer, in.schedule, in.commit, in.kv, in.stream, in.queue},
		Loaders: in.familyLoaders(), Drain: in.queue.DrainFamily, LeasesEnd: in.lease.WithheldUntil,
		Counters: map[store.Table]func(uint64) error{
			store.QueueIDs: in.queue.RaiseIDs, store.KVVersions: in.kv.RaiseVersions, store.LeaseTokens: in.lease.RaiseTokens,
		},
		MergeRevocations: in.revocations.Merge, Format: cmp.Or(in.Term, &Term{}).Format,
	})
}

// loadFrozen loads the frozen families and hides unfinished imports, for a check of the data.
func (d *durable) loadFrozen() error {
	d.store.HideImports()
	for _, family := range d.store.FamilyStates().Where(func(f store.FamilyState) bool { return f.Frozen && !f.Importing }) {
		for _, l := range d.familyLoaders() {
			if err := l.LoadFamily(family); err != nil {
				return err
			}
		}
	}
	return nil
}
