package stream

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Delete removes a resource with one small write, whatever its size: the head notes where the deletion ends. Readers skip the records
// before that offset, retention removes them, and the head then becomes a tombstone (S-76). Its retention setting goes too (S-82).
func (d *Domain) Delete(s peer.Session, call peer.Call, route pattern.Route, req wire.StreamDeleteRequestView) {
	route = route.Clone()
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, _ clock.Instant) {
		f.lookUp(s, call, inResource, route.Path(), func(p past) {
			r, _ := f.resources.Get(route.Path())
			if r == nil && p.head.exists() {
				r = f.create(route, p)
			}
			switch {
			case r != nil && r.session != nil:
				f.ReplyError(s, call, wire.CodeStreamSessionAlreadyActive, textOccupied)
			case r != nil && r.exists():
				f.delete(r, f.Hold(s, call))
			case f.deleting > 0 || f.settings.of(route.Path()).any(): // another request's removal may not be durable yet
				request := f.Hold(s, call)
				f.submitSetting(f.changeSetting(setting{route: route}), func() { request.Reply(domain.Success) })
			default:
				f.afterWrites(r, s, call, func(call peer.Call) { s.Reply(call, domain.Success) }, nil)
			}
		})
	})
}

func (f *family) delete(r *resource, request *domain.Pending) {
	end := r.next[inResource]
	r.deleted, r.deletedBytes = end, r.bytes
	r.writing++
	f.deleting++
	f.review(r)
	batch := f.changeSetting(setting{route: r.route})
	r.save(f, &batch)
	sequence := f.accepted
	f.Submit(batch, 0, func() {
		r.writing--
		f.deleting--
		f.hide(r, end)
		f.publishUpTo(sequence) // retention removes only what is published
		f.plan(r)
		request.Reply(domain.Success)
	})
}

// hide makes readers skip the records of a resource before an offset, until retention has removed them.
func (f *family) hide(r *resource, end uint64) {
	r.hidden = end
	f.hidden.Store(r.route.Path(), end)
}

// hiddenBefore returns the offset before which the stored records of a path are deleted, or 0. It needs no lock, and must be called
// before those records are read.
func (f *family) hiddenBefore(path string) uint64 {
	end, _ := f.hidden.Load(path)
	offset, _ := end.(uint64)
	return offset
}
