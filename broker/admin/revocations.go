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
		settings.AdminPathRevocations:      http.HandlerFunc(v.list),
		settings.AdminPathRevocationAdd:    http.HandlerFunc(v.add),
		settings.AdminPathRevocationRemove: http.HandlerFunc(v.remove),
	}
}

func (v Revocations) list(w http.ResponseWriter, r *http.Request) {
	family, wrong := positive(r.URL.Query(), "family")
	if wrong != nil {
		wrong.refuse(w)
		return
	}
	all, err := v.List(family)
	answerRevocation(w, adminapi.Revocations{Revocations: all}, err)
}

func (v Revocations) add(w http.ResponseWriter, r *http.Request) {
	target, q := revocationTarget(r)
	var duration time.Duration
	if q.Has("seconds") {
		duration = time.Duration(q.positive("seconds")) * time.Second
	}
	if q.wrong != nil {
		q.wrong.refuse(w)
		return
	}
	revoked, err := v.Add(target, duration)
	answerRevocation(w, revoked, err)
}

func (v Revocations) remove(w http.ResponseWriter, r *http.Request) {
	target, q := revocationTarget(r)
	if q.wrong != nil {
		q.wrong.refuse(w)
		return
	}
	found, err := v.Remove(target)
	if err == nil && !found {
		refuse(w, http.StatusNotFound, "revocation.unknown", "", "the family has no such revocation")
		return
	}
	answerRevocation(w, adminapi.Changed{Count: 1}, err)
}

// revocationTarget reads the parameters that name a revocation.
func revocationTarget(r *http.Request) (revocation.Target, *parameters) {
	q := &parameters{}
	q.Values, q.wrong = strictQuery(r)
	t := revocation.Target{Family: q.positive("family"), Claim: q.Get("claim"), Value: q.Get("value")}
	q.require(t.Claim == revocation.Subject || t.Claim == revocation.TokenID, "claim", "sub or jti")
	q.require(t.Value != "" && len(t.Value) <= bounds.RevocationValueBytesMax, "value",
		fmt.Sprintf("1 to %d bytes long (revocation_value_bytes_max)", bounds.RevocationValueBytesMax))
	return t, q
}

func answerRevocation(w http.ResponseWriter, result any, err error) {
	extendWrite(w) // the store may have taken longer than the server allows a request
	switch {
	case err == nil:
		answerJSON(w, http.StatusOK, result)
	case errors.Is(err, revocation.ErrFamily):
		(&mistake{"family", err}).refuse(w)
	case errors.Is(err, revocation.ErrFull):
		refuse(w, http.StatusConflict, "revocation.limit", "", err.Error())
	case errors.Is(err, revocation.ErrOldFormat):
		refuse(w, http.StatusConflict, "cluster.upgrading", "", err.Error())
	default:
		refuse(w, http.StatusServiceUnavailable, storageCode(err), "", err.Error())
	}
}
