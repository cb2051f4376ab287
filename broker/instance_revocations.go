package broker

import (
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/revocation"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

func (in *instance) adminRevocations() admin.Revocations {
	return admin.Revocations{List: in.revocations.InForce, Add: in.revoke, Remove: in.revocations.Remove}
}

// revoke stores a revocation, and then closes the sessions that it covers.
func (in *instance) revoke(target revocation.Target, duration time.Duration) (adminapi.Revoked, error) {
	stored, err := in.revocations.Add(target, duration)
	if err != nil {
		return adminapi.Revoked{}, err
	}
	return adminapi.Revoked{
		Revocation: stored, Sessions: in.hub.CloseRevoked(target.Family),
		Durable: in.store.Status().Kind != config.StorageMemory,
	}, nil
}
