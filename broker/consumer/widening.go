package consumer

import (
	"slices"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// typesNotIn returns the types of a definition that another does not list.
func (d *definition) typesNotIn(other *definition) []string {
	listed := slices.Sorted(slices.Values(other.Types))
	return slices.DeleteFunc(slices.Clone(d.Types), func(name string) bool {
		_, found := slices.BinarySearch(listed, name)
		return found
	})
}

// typesNest reports whether two definitions can be those of an old and a new replica: one lists
// every type of the other. A missing list means all types, and is too easily forgotten to count.
func (d *definition) typesNest(other *definition) bool {
	return (len(d.Types) == 0) == (len(other.Types) == 0) &&
		(len(d.typesNotIn(other)) == 0 || len(other.typesNotIn(d)) == 0)
}

// widen gives a consumer the types of a declaration that has more, from its position on (S-100).
func (f *family) widen(s peer.Session, call peer.Call, c *consumer, declared *definition, reply []byte) {
	stored := c.StreamUpdateConsumerRequest // its window may be the operator's
	stored.Types = declared.Types
	def, err := define(c.queue, stored)
	noRoom := f.Store.Refusal(store.Removing) // as for an update, which a full store takes too
	switch {
	case !s.AuthorizeRoute(wire.AccessSend, c.queue):
		f.replyErrorAfterChanges(s, call, wire.CodeStreamConsumerConflict,
			wire.TextPermissionDenied+": the consumer has fewer types, and adding types needs send access to the queue")
	case err != nil:
		f.ReplyError(s, call, wire.CodeStreamInvalidSetting, err.Error())
	case noRoom != "":
		f.ReplyError(s, call, wire.CodeStreamBusy, noRoom)
	case f.admit(s, call, 0, def.charge-c.charge):
		added := def.typesNotIn(c.definition)
		peer.Audit(s, call, def.queue.Text(), "selector", def.selector.Text())
		f.redefine(c, def)
		f.Log.Info("a replica added types to a stream consumer",
			"family", f.Number, "queue", c.Queue, "added", len(added), "position", c.progress.Next)
		f.saveDefinition(s, call, c, reply)
	}
}
