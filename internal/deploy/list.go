package deploy

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// list is the keyspace with the resources that a contract has set up, one key "KIND ROUTE" for each.
type list struct {
	kv    *fitz.KVClient
	route string
}

// listEntry is the value of a resource's key.
type listEntry struct {
	// Applied is false from before the resource's first change until after it.
	Applied bool `json:"applied"`

	// Inherited has the operator's limits that applied to a stream after its own were reset. The
	// broker reports only the stricter of the two, so nothing else tells them apart.
	Inherited map[string]uint64 `json:"inherited,omitempty"`
}

func listOf(client *fitz.Client, c *contract.Contract) list {
	return list{client.KV(), c.AppliedRoute()}
}

func (l list) read(ctx context.Context) (map[Resource]listEntry, error) {
	entries := map[Resource]listEntry{}
	for pair, err := range l.kv.Scan(ctx, l.route, nil) {
		if err != nil {
			return nil, explain(err, l.route+"#read")
		}
		r := resourceOf(pair.Key)
		var entry listEntry
		if rank(r.Kind) < 0 || r.Route == "" || json.Unmarshal(pair.Value, &entry) != nil {
			return nil, fmt.Errorf("%s has the key %.200q, which this release of fitz did not write; upgrade fitz, or delete the key",
				l.route, pair.Key)
		}
		entries[r] = entry
	}
	return entries, nil
}

func (l list) put(ctx context.Context, r Resource, entry *listEntry) error {
	value, err := json.Marshal(entry)
	if err != nil {
		return err
	}
	return l.explain(l.kv.Put(ctx, l.route, r.String(), value, nil))
}

func (l list) delete(ctx context.Context, r Resource) error {
	return l.explain(l.kv.Delete(ctx, l.route, r.String(), nil))
}

func (l list) explain(err error) error { return explain(err, l.route+"#write") }
