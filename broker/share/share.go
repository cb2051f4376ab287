// Package share divides a broker-wide limit among families, so that one family cannot use all of it.
//
// Every family has an equal share that no other family can take. The shares together are at most a
// quarter of the limit; the rest is common, first come first served. A single family has the whole limit.
package share

import "sync"

// Reserved is the divisor of a limit that gives the sum of its shares.
const Reserved = 4

// Of returns one family's share of a limit. It is 0 for a single family, which needs no protection.
func Of(limit int64, families uint32) int64 {
	if families <= 1 {
		return 0
	}
	return limit / Reserved / int64(families)
}

// Pool counts what each family uses of one limit. It is safe for concurrent use, and calls nothing
// while it holds its lock.
type Pool struct {
	mu           sync.Mutex
	limit, share int64
	used         []int64 // by family; index 0 counts all that have no share
	total        int64
	unused       int64 // of all shares
}

// NewPool returns an unused limit with shares for the families 1 to families.
func NewPool(limit int64, families uint32) *Pool {
	share := Of(limit, families)
	return &Pool{limit: limit, share: share, used: make([]int64, families+1), unused: share * int64(families)}
}

// SetLimit changes the limit, and the shares with it. What the families use stays.
func (p *Pool) SetLimit(limit int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limit, p.share, p.unused = limit, Of(limit, uint32(len(p.used)-1)), 0
	for family := range p.used {
		p.unused += p.left(uint32(family))
	}
}

// Room returns the most that Take would accept. It is negative if the family has used its share, and Add has
// exceeded the rest.
func (p *Pool) Room(family uint32) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.room(family)
}

// Take counts n for a family if it fits, and reports whether it did.
func (p *Pool) Take(family uint32, n int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.fits(family, n) {
		return false
	}
	p.add(family, n)
	return true
}

// Fits reports whether Take would succeed.
func (p *Pool) Fits(family uint32, n int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fits(family, n)
}

// Add counts n for a family even if it does not fit. The other families keep their shares.
func (p *Pool) Add(family uint32, n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.add(family, n)
}

// Release undoes a Take or an Add.
func (p *Pool) Release(family uint32, n int64) { p.Add(family, -n) }

// Used returns what all families use together.
func (p *Pool) Used() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.total
}

// UsedBy returns what one family uses.
func (p *Pool) UsedBy(family uint32) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used[p.index(family)]
}

// Exceeds reports whether a family uses more than its share.
func (p *Pool) Exceeds(family uint32) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used[p.index(family)] > p.shareOf(family)
}

// Unused returns how much is left of a family's own share, and of the shares of all others.
func (p *Pool) Unused(family uint32) (own, others int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own = p.left(family)
	return own, p.unused - own
}

func (p *Pool) fits(family uint32, n int64) bool { return n <= p.room(family) }

func (p *Pool) room(family uint32) int64 {
	own := p.left(family)
	common := p.limit - p.total - (p.unused - own)
	if own > 0 {
		return max(own, common)
	}
	return common
}

func (p *Pool) add(family uint32, n int64) {
	before := p.left(family)
	p.used[p.index(family)] += n
	p.total += n
	p.unused += p.left(family) - before
}

// left returns the unused part of a family's share.
func (p *Pool) left(family uint32) int64 { return max(p.shareOf(family)-p.used[p.index(family)], 0) }

func (p *Pool) shareOf(family uint32) int64 {
	if p.index(family) == 0 {
		return 0
	}
	return p.share
}

func (p *Pool) index(family uint32) int {
	if int64(family) >= int64(len(p.used)) {
		return 0
	}
	return int(family)
}
