package lease

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Fence is a grant on which a commit depends.
type Fence struct {
	domain   *Domain
	mailbox  *mailbox
	route    pattern.Route
	token    uint64
	lifetime [16]byte
}

// NewFence returns the fence of a grant. It keeps the route.
func (d *Domain) NewFence(family uint32, r pattern.Route, token uint64, lifetime [16]byte) *Fence {
	return &Fence{domain: d, mailbox: d.Mailbox(family), route: r, token: token, lifetime: lifetime}
}

// Lock returns the lock that Check needs. Until it is released, the lease cannot pass to another holder.
func (x *Fence) Lock() domain.Lock { return x.mailbox }

// Check returns why the grant is not held now, or the empty string.
func (x *Fence) Check() string {
	if x.lifetime != x.domain.lifetime {
		return "the lease was granted in another broker lifetime"
	}
	if l := x.mailbox.Family.leases[x.route.Text()]; l == nil || l.token != x.token || l.over(x.domain.clock.Now()) {
		x.domain.metrics.m.FenceRejectsTotal.Inc()
		return "the lease is not held with this fencing token"
	}
	return ""
}
