package consumer

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/stream"
)

// Load is part of domain.Stored. It follows that of the streams, and writes nothing.
func (d *Domain) Load() error { return d.load(d.Store.Serving()) }

// LoadFamily is Load for one family that is not loaded.
func (d *Domain) LoadFamily(number uint32) error { return d.load(d.Store.For(number).Rows()) }

func (d *Domain) load(stored store.Reader) error {
	var last store.Key // of a definition whose position must be the next row
	var def *definition
	err := stored.Each(store.StreamConsumers, func(k store.Key, value []byte) bool {
		if def == nil {
			last, def = k, decodeDefinition(k.Name, value)
			return k.Suffix == "" && def != nil
		}
		progress, ok := decodeProgress(value)
		if !ok || k != (store.Key{Family: last.Family, Name: last.Name, Suffix: positionSuffix}) {
			return false
		}
		d.Mailbox(k.Family).Family.load(def, progress)
		def = nil
		return true
	})
	if err == nil && def != nil {
		return store.Damage(positionKey(last.Family, last.Name))
	}
	return err
}

// load adds a stored consumer. After a salvage its scope may end before its position, and the next
// records would be skipped, so it continues at that end.
func (f *family) load(def *definition, progress stream.Progress) {
	var c *consumer
	f.Do(func() {
		c = f.add(def)
		c.progress, c.saved = progress, progress
	})
	end, err := c.feed.End()
	if err != nil || end >= progress.Next { // its first turn reports an error
		return
	}
	f.Log.Warn("a stream consumer was beyond the end of its streams, and continues there",
		"family", f.Number, "queue", def.Queue, "position", progress.Next, "end", end)
	f.Do(func() { c.progress.Next = end })
}

// Check is part of domain.Stored. Load has checked every row.
func (d *Domain) Check() (string, error) {
	count := 0
	for _, b := range d.All {
		count += b.Family.consumers.Len()
	}
	if count == 0 {
		return "", nil
	}
	return fmt.Sprintf("stream consumers: %d", count), nil
}

// Salvage repairs the consumers of a salvaged copy (ST-16). One that has lost its position starts
// again at the first record, because repeating jobs is the lesser harm.
func Salvage(r *store.Repair) {
	r.Each(store.StreamConsumers, func(k store.Key, value []byte) {
		if k.Suffix != "" {
			return
		}
		if decodeDefinition(k.Name, value) == nil {
			r.Discard(store.StreamConsumers, k)
			r.Change(store.Op{Verb: store.Delete, Key: positionKey(k.Family, k.Name)})
			return
		}
		position, _ := r.Get(positionKey(k.Family, k.Name))
		if _, ok := decodeProgress(position); !ok {
			r.Lost(k.Family, "the position of the consumer of %q, which starts again at the first record", "queue://"+k.Name)
			r.Set(positionKey(k.Family, k.Name), encodeProgress(stream.Progress{}))
		}
	})
	r.Each(store.StreamConsumers, func(k store.Key, _ []byte) {
		switch _, defined := r.Get(definitionKey(k.Family, k.Name)); {
		case k.Suffix == "":
		case k.Suffix != positionSuffix:
			r.Discard(store.StreamConsumers, k)
		case !defined:
			r.Lost(k.Family, "the consumer of %q", "queue://"+k.Name)
			r.Delete(store.StreamConsumers, k)
		}
	})
}
