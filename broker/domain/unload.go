package domain

import "maps"

// This file lets package families stop one family of a domain on the store. While that family is sealed, its mailbox gets no turn
// to serve and the store discards its changes.

// halted reports whether the mailbox must serve nothing. The lock is held.
func (b *Mailbox[F]) halted() bool {
	sealed := b.families.options.Sealed
	return b.unloaded || sealed != nil && sealed(b.number)
}

// Working waits for a sealed family's turn, and reports whether functions of Then still run.
func (d *Families[F]) Working(number uint32) bool {
	b := d.Find(number)
	if b == nil {
		return false
	}
	b.Do(func() {})
	return b.outside.Load() > 0
}

// Unload forgets a sealed family that is idle. Its next use finds it empty.
func (d *Families[F]) Unload(number uint32) {
	d.mu.Lock()
	rest := maps.Clone(*d.mailboxes.Load())
	b := rest[number]
	delete(rest, number)
	d.mailboxes.Store(&rest)
	d.mu.Unlock()
	if b == nil {
		return
	}
	b.Do(func() {
		b.unloaded = true
		if b.timer != nil {
			b.timer.Stop()
		}
	})
}

// Resume lets a family serve what has fallen due while it was sealed.
func (d *Families[F]) Resume(number uint32) {
	if b := d.Find(number); b != nil {
		b.Do(func() {})
	}
}
