package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// owners has the name of each resource's contract, so that no contract changes or prunes another's. A
// contract cannot find the lists of others, so the names are in a keyspace of the resource's realm.
type owners struct {
	kv    *fitz.KVClient
	names map[Resource]string
	read  map[string]bool // the keyspaces that are in names
}

func newOwners(client *fitz.Client) *owners {
	return &owners{client.KV(), map[Resource]string{}, map[string]bool{}}
}

func ownersRoute(r Resource) string {
	_, path, _ := strings.Cut(r.Route, "://")
	realm, _, _ := strings.Cut(path, "/")
	return contract.OwnersRoute(realm)
}

// of returns the name of a resource's contract, or the empty string. It reads each realm once.
func (o *owners) of(ctx context.Context, r Resource) (string, error) {
	if route := ownersRoute(r); !o.read[route] {
		for pair, err := range o.kv.Scan(ctx, route, nil) {
			if err != nil {
				return "", explain(err, route+"#read")
			}
			o.names[resourceOf(pair.Key)] = string(pair.Value)
		}
		o.read[route] = true
	}
	return o.names[r], nil
}

// claim makes a contract the owner of a change's resource.
func (o *owners) claim(ctx context.Context, c Change, name string) error {
	route := ownersRoute(c.Resource)
	if c.Owner != "" {
		return explain(o.kv.Put(ctx, route, c.Resource.String(), []byte(name), nil), route+"#write")
	}
	err := o.kv.Insert(ctx, route, c.Resource.String(), []byte(name), nil)
	if errors.Is(err, fitz.ErrKVKeyExists) {
		return fmt.Errorf("another contract has just taken %s", c.Resource)
	}
	return explain(err, route+"#write")
}

func (o *owners) release(ctx context.Context, r Resource) error {
	return explain(o.kv.Delete(ctx, ownersRoute(r), r.String(), nil), ownersRoute(r)+"#write")
}

// OwnedBy returns the resources of another contract in the realms of this contract's resources.
func OwnedBy(ctx context.Context, client *fitz.Client, c *contract.Contract, other string) ([]Resource, error) {
	o := newOwners(client)
	for _, d := range declarations(c) {
		if _, err := o.of(ctx, d.Resource); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(o.names, func(_ Resource, name string) bool { return name != other })
	return slices.SortedFunc(maps.Keys(o.names), removalOrder), nil
}
