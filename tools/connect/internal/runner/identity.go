package runner

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
)

// tenantIdentity returns the string with which the tenant's sources mark their positions, and creates it at the first use.
// It is part of the tenant's data, so it outlasts a connector's removal, a restore and a move.
func tenantIdentity(ctx context.Context, client *fitz.Client) (string, error) {
	for {
		identity, exists, err := client.KV().Get(ctx, connectors.Statuses, connectors.IdentityKey)
		if err != nil || exists {
			return string(identity), err
		}
		create := new(fitz.Commit).Insert(connectors.Statuses, connectors.IdentityKey, []byte(rand.Text()), nil)
		if _, err := client.Commit(ctx, create); err != nil && !errors.Is(err, fitz.ErrKVKeyExists) {
			return "", err
		}
	}
}
