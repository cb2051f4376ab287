package queue

import "unsafe"

// LooksAtParked returns how many entries of the index of parked requests were looked at.
func (d *Domain) LooksAtParked() (n uint64) {
	for _, b := range d.All {
		for _, line := range b.Family.lines {
			n += line.Work().Examined
		}
	}
	return n
}

// Clients returns of how many sessions something is kept.
func (d *Domain) Clients() (n int) {
	for _, b := range d.All {
		n += len(b.Family.clients)
	}
	return n
}

// ShortQueue is shortQueue.
const ShortQueue = shortQueue

// Evict empties the cache of bodies, as later messages would.
func (d *Domain) Evict() {
	for i := range d.bodies {
		d.bodies[i].Store(nil)
	}
}

// MessageBytes is the size of a message without details.
const MessageBytes = unsafe.Sizeof(message{})
