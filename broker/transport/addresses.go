package transport

import (
	"net/netip"
	"sync"
)

// Addresses counts connections against connections_per_address_max. A nil value allows any number.
type Addresses struct {
	limit   int64
	refused func()

	mu   sync.Mutex
	used map[netip.Addr]int64 // no zeros
}

// NewAddresses returns a limit for each address, or nil if limit is 0. refused is called for each
// connection beyond the limit, and must not block.
func NewAddresses(limit int64, refused func()) *Addresses {
	if limit == 0 {
		return nil
	}
	return &Addresses{limit: limit, refused: refused, used: map[netip.Addr]int64{}}
}

// take counts a connection of an address, unless that has reached the limit.
func (a *Addresses) take(address netip.Addr) bool {
	if a == nil {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.used[address] >= a.limit {
		a.refused()
		return false
	}
	a.used[address]++
	return true
}

// release undoes take.
func (a *Addresses) release(address netip.Addr) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.used[address]--
	if a.used[address] == 0 {
		delete(a.used, address)
	}
}
