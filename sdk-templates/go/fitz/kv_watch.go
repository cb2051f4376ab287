package fitz

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Watch returns a hint with the route for every commit to a keyspace that matches a pattern such as kv://acme/config/*.
// The subscription is restored and has gaps, like one to notices.
func (k *KVClient) Watch(ctx context.Context, pattern string, o *SubscribeOptions) (*NoticeSubscription, error) {
	return k.engine.subscribe(ctx, &sdk.KVFeed, pattern, o)
}

// KVChange is a key that has another value or attachment than before, or none any more.
type KVChange struct {
	Key        string
	Value      []byte
	Deleted    bool
	Attachment *Attachment // nil unless the key has one
}

// WatchPrefix yields the keys of a route that have a prefix: first all of them, then after a commit those that differ,
// in the order of keys. Commits that follow each other closely may come as one. It continues across reconnects and
// restarts, and ends only with an error, which is yielded once.
//
// It keeps the prefix in memory, at most obs_view_items_max keys, and receives only the keys that have changed. It reads
// the whole prefix again after a restart or a deleted range.
func (k *KVClient) WatchPrefix(ctx context.Context, route, prefix string) iter.Seq2[[]KVChange, error] {
	ctx = inBackground(ctx)
	return sequence(func(yield func([]KVChange) bool) error {
		if err := sdk.KVBeginOperation.Check(route); err != nil {
			return in(sdk.OpKVSubscribe, route, invalid(err))
		}
		if _, _, err := k.engine.usable(); err != nil {
			return in(sdk.OpKVSubscribe, route, err)
		}
		w := prefixWatch{kv: k, route: route, prefix: prefix, yield: yield}
		err := w.followChanges(ctx)
		if CodeOf(err) == sdk.CodeConnClosed {
			return k.engine.lostToClose(route)
		}
		return err
	})
}

// prefixWatch is one loop over WatchPrefix.
type prefixWatch struct {
	kv            *KVClient
	route, prefix string
	yield         func([]KVChange) bool
	view          prefixView         // nil before the first scan
	pending       map[string]*KVPair // from pages that are not applied yet; nil for an absent key
	left          bool               // the loop wants no further item
}

// followChanges applies the replies of CHANGES, and scans after each reset (K-37).
func (w *prefixWatch) followChanges(ctx context.Context) error {
	const wait = bounds.KVWaitMsMax * time.Millisecond
	c := w.kv.engine
	request := &wire.KVChangesRequest{
		Route: w.route, Prefix: []byte(w.prefix), Wait: bounds.KVWaitMsMax, Paged: true, HasPaged: true,
	}
	for !w.left {
		reply, err := persist(ctx, c, func() (reply wire.KVChangesReply, err error) {
			err = c.poll(ctx, &sdk.KVChangesOperation, w.route, request, &reply, wait)
			return reply, err
		})
		if err != nil {
			return err
		}
		request.Cursor = reply.Cursor
		if reply.Reset || w.view == nil {
			err = w.rescan(ctx)
		} else {
			err = w.apply(ctx, &reply)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// apply notes what a reply changes. It yields with the last page, because an earlier one may end within a transaction.
func (w *prefixWatch) apply(ctx context.Context, reply *wire.KVChangesReply) error {
	if w.pending == nil {
		w.pending = map[string]*KVPair{}
	}
	for i, pair := range reply.Pairs {
		files := payloadsOf(reply.Files, i)
		value, err := w.kv.engine.storedBody(ctx, w.route, pair.Value, files)
		if CodeOf(err) == sdk.CodeAttachmentNotFound || passes(err) {
			return w.rescan(ctx) // the value may have been replaced since, and a scan's snapshot keeps its own
		}
		if err != nil {
			return err
		}
		w.pending[string(pair.Key)] = &KVPair{string(pair.Key), value, files.attachment}
	}
	for _, removed := range reply.Removed {
		w.pending[string(removed.Key)] = nil
	}
	switch {
	case !reply.More:
		return w.applyPending()
	case len(w.pending) > bounds.ObsViewItemsMax:
		return w.rescan(ctx) // which needs no more memory than a view
	}
	return nil
}

// applyPending yields what the pages change, at a cost that does not depend on the size of the view.
func (w *prefixWatch) applyPending() error {
	var changes []KVChange
	for key, pair := range w.pending {
		switch _, was := w.view[key]; {
		case pair == nil && was:
			delete(w.view, key)
			changes = append(changes, KVChange{Key: key, Deleted: true})
		case pair != nil && w.view.differs(*pair):
			w.view[key] = *pair
			changes = append(changes, changeTo(*pair))
		}
	}
	w.pending = nil
	if len(w.view) > bounds.ObsViewItemsMax {
		return errPrefixTooLarge(w.route)
	}
	if len(changes) > 0 {
		w.emit(changes)
	}
	return nil
}

// rescan reads the whole prefix, and yields how it differs from the view. The first scan is yielded even if it is empty.
func (w *prefixWatch) rescan(ctx context.Context) error {
	now, err := persist(ctx, w.kv.engine, func() (prefixView, error) { return w.scan(ctx) })
	if err != nil {
		return err
	}
	var changes []KVChange
	for _, pair := range now {
		if w.view.differs(pair) {
			changes = append(changes, changeTo(pair))
		}
	}
	for key := range w.view {
		if _, is := now[key]; !is {
			changes = append(changes, KVChange{Key: key, Deleted: true})
		}
	}
	first := w.view == nil
	w.view, w.pending = now, nil
	if first || len(changes) > 0 {
		w.emit(changes)
	}
	return nil
}

func (w *prefixWatch) scan(ctx context.Context) (prefixView, error) {
	view := prefixView{}
	for pair, err := range w.kv.Scan(ctx, w.route, &ScanOptions{Prefix: w.prefix}) {
		if err != nil {
			return nil, err
		}
		if len(view) == bounds.ObsViewItemsMax {
			return nil, errPrefixTooLarge(w.route)
		}
		view[pair.Key] = pair
	}
	return view, nil
}

// emit yields changes in the order of their keys.
func (w *prefixWatch) emit(changes []KVChange) {
	slices.SortFunc(changes, func(a, b KVChange) int { return strings.Compare(a.Key, b.Key) })
	w.left = !w.yield(changes)
}

func errPrefixTooLarge(route string) error {
	return in(sdk.OpKVView, route, local(sdk.CodeObsViewTooLarge, "the prefix has too many keys", nil))
}

// prefixView is the pairs of a prefix, by key.
type prefixView map[string]KVPair

// differs reports whether the view lacks a pair's key, or has another value or attachment for it.
func (v prefixView) differs(pair KVPair) bool {
	none := &Attachment{}
	old, was := v[pair.Key]
	return !was || !bytes.Equal(old.Value, pair.Value) || *cmp.Or(old.Attachment, none) != *cmp.Or(pair.Attachment, none)
}

// changeTo returns a change with its own copy of the value, so that the program cannot alter the view.
func changeTo(pair KVPair) KVChange {
	return KVChange{Key: pair.Key, Value: slices.Clone(pair.Value), Attachment: pair.Attachment}
}

func (k *KVClient) receivers() receivers {
	return receivers{wire.TypeKVNotify: pushReceiver(&sdk.KVFeed, decodeKVHint), wire.TypeKVPermanent: k.warnPermanent}
}

func decodeKVHint(value []byte) (uint64, any, error) {
	var view wire.KVNotifyView
	err := view.DecodeValue(value)
	return routed(&route.KV, view.SubscriptionID, view.ConcreteRoute, Notice{}, err)
}
