package admin

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/broker/revocation"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Revocations is what the interface needs to revoke JWTs. Errors are those of package revocation.
type Revocations struct {
	List func(family uint32) ([]adminapi.Revocation, error)
	// Add also closes the target's sessions. A duration of 0 has no end.
	Add    func(revocation.Target, time.Duration) (adminapi.Revoked, error)
	Remove func(revocation.Target) (found bool, err error)
}

func (v Revocations) pages() map[string]http.Handler {
	return map[string]http.Handler{
		settings.AdminPathRevocations:      slowEndpoint(v.list),
		settings.AdminPathRevocationAdd:    slowEndpoint(v.add),
		settings.AdminPathRevocationRemove: slowEndpoint(v.remove),
	}
}

func (v Revocations) list(r *http.Request) (any, error) {
	q := queryOf(r)
	family := q.positive("family")
	if q.wrong != nil {
		return nil, q.wrong
	}
	all, err := v.List(family)
	return adminapi.Revocations{Revocations: all}, revocationError(err)
}

func (v Revocations) add(r *http.Request) (any, error) {
	target, q := revocationTarget(r)
	var duration time.Duration
	if q.Has("seconds") {
		duration = time.Duration(q.positive("seconds")) * time.Second
	}
	if q.wrong != nil {
		return nil, q.wrong
	}
	revoked, err := v.Add(target, duration)
	return revoked, revocationError(err)
}

func (v Revocations) remove(r *http.Request) (any, error) {
	target, q := revocationTarget(r)
	if q.wrong != nil {
		return nil, q.wrong
	}
	found, err := v.Remove(target)
	if err == nil && !found {
		err = errors.New("the tenant has no such revocation")
		return nil, &rejection{http.StatusNotFound, "revocation.unknown", err}
	}
	return adminapi.Changed{Count: 1}, revocationError(err)
}

// revocationTarget reads the parameters that name a revocation.
func revocationTarget(r *http.Request) (revocation.Target, *parameters) {
	q := strictQuery(r)
	t := revocation.Target{Family: q.positive("family"), Claim: q.Get("claim"), Value: q.Get("value")}
	q.require(t.Claim == revocation.Subject || t.Claim == revocation.TokenID, "claim", "sub or jti")
	q.require(t.Value != "" && len(t.Value) <= bounds.RevocationValueBytesMax, "value",
		fmt.Sprintf("1 to %d bytes long (revocation_value_bytes_max)", bounds.RevocationValueBytesMax))
	return t, q
}

// revocationError turns the errors of package revocation into rejections.
func revocationError(err error) error {
	switch {
	case errors.Is(err, revocation.ErrFamily):
		return invalid("family", err)
	case errors.Is(err, revocation.ErrFull):
		return &rejection{http.StatusConflict, "revocation.limit", err}
	}
	return err
}
