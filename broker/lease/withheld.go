package lease

import (
	"strings"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// While grants are withheld after a failover or crash, a route with waiters has a placeholder: a lease that
// carries the wait queue and expires with the inherited horizon. It is not in the held set, so
// QUERY, LIST, NOTIFY and fences do not see it (CL-09).

// earlierHolder is the holder of every placeholder.
var earlierHolder holder

func (l *lease) placeholder() bool { return l.holder == &earlierHolder }

// acquireWithheld queues an ACQUIRE until the horizon has passed, or rejects one without a wait.
func (f *family) acquireWithheld(p peer.Session, call peer.Call, text string, owner []byte, ttl uint64, wait uint32, at moment) {
	h := f.horizon
	if wait == 0 {
		f.replyError(p, call, wire.CodeLeaseQueueFull, textWithheld(h.until.Sub(at.now)))
		return
	}
	l := h.lines[text]
	if l == nil {
		l = &lease{text: strings.Clone(text), holder: &earlierHolder}
		l.deadline.Store(int64(h.until))
		h.lines[l.text] = l
		f.expiries.Add(l)
	}
	f.enqueue(p, call, l, owner, ttl, wait, at)
	if l.queue == nil {
		f.dropPlaceholder(l)
	}
}

func (f *family) dropPlaceholder(l *lease) {
	delete(f.horizon.lines, l.text)
	f.expiries.Remove(l)
}

// settleWithheld is settle for a route's placeholder, so that no request overtakes its waiters.
func (f *family) settleWithheld(text string, at moment) {
	switch l := f.horizon.lines[text]; {
	case l == nil:
	case l.over(at.now):
		f.end(l, at)
	case l.queue.earliest <= at.now:
		all := l.queue.count
		f.timeOut(l.queue, at.now, &all)
	}
}
