package clustertest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	leaseRoute = "lease://test/cluster/one"
	leaseTTL   = 4 * time.Second // longer than a failover, so a holder on a silent node outlasts one
)

// leases records the grants of one lease. One client keeps it, and the others release it as soon as they get it.
type leases struct {
	mu         sync.Mutex
	last       *fitz.Lease // the latest grant
	lastClient *fitz.Client
	releasing  bool // the holder does not rely on last any more
	keeper     *fitz.Client
	grants     int
	violations []error
}

// trusted reports whether a program could still act as the holder.
func trusted(l *fitz.Lease) bool { return l.Err() == nil && time.Now().Before(l.Deadline()) }

// contend tries to acquire the lease, or releases it unless the client is the keeper.
func (s *leases) contend(ctx context.Context, c *fitz.Client, _ string) error {
	held, release := s.heldBy(c)
	if release {
		return held.Release(ctx)
	}
	if held != nil {
		return nil
	}
	lease, granted, err := c.Lease().TryAcquire(ctx, leaseRoute, leaseTTL, nil)
	if granted && !s.record(c, lease) {
		return lease.Release(ctx)
	}
	return err
}

// heldBy returns the lease if the client holds it, and whether the client must release it.
func (s *leases) heldBy(c *fitz.Client) (held *fitz.Lease, release bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lastClient != c || s.releasing || s.last.Err() != nil {
		return nil, false
	}
	s.releasing = c != s.keeper
	return s.last, s.releasing
}

// record compares a grant with the previous one. It returns false for a grant that has ended already, whose position
// among the others is unknown.
func (s *leases) record(c *fitz.Client, lease *fitz.Lease) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !trusted(lease) {
		return false
	}
	if s.last != nil {
		before, now := s.last.FencingToken(), lease.FencingToken()
		if !s.releasing && trusted(s.last) {
			s.violations = append(s.violations, fmt.Errorf("token %d was granted while token %d was held", now, before))
		}
		if now <= before {
			s.violations = append(s.violations, fmt.Errorf("token %d was granted after token %d", now, before))
		}
	}
	s.last, s.lastClient, s.releasing = lease, c, false
	s.grants++
	return true
}

// passTo makes a client the keeper, and returns an error until it holds the lease.
func (s *leases) passTo(keeper *fitz.Client) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keeper = keeper
	if s.lastClient != keeper || s.releasing || !trusted(s.last) {
		return errors.New("the chosen client does not hold the lease")
	}
	return nil
}

func (s *leases) verify(t *testing.T) {
	for _, err := range s.violations {
		t.Error(err)
	}
	t.Logf("%d grants were checked", s.grants)
}
