package broker

import (
	"context"
	"encoding/base64"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/connectors"
)

// connectors yields the reports of fitz-connect in a family, for the names that follow after. It skips keys that are
// not names.
func (in *instance) connectors(ctx context.Context, family uint32, after string, yield func(adminapi.Connector) bool) error {
	keyspace, err := route.KV.ParseRoute(connectors.Statuses)
	if err != nil {
		return err
	}
	now := in.clock.Wall()
	return in.kv.Keys(ctx, family, keyspace, nil, []byte(after+"\x00"), connectors.StatusBytesMax+1, func(k adminapi.KVKey) bool {
		name, _ := base64.StdEncoding.DecodeString(k.Key) // Keys has encoded both
		value, _ := base64.StdEncoding.DecodeString(k.Value)
		return !connectors.ValidName(string(name)) || yield(connectors.Read(string(name), value, now))
	})
}
