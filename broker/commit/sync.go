package commit

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Sync replies when every change before it in the commit order has reached a level. That includes all that the session was
// answered for, so nothing is kept per session.
func (d *Domain) Sync(s peer.Session, call peer.Call, req wire.CommitSyncRequestView) {
	if reason := d.Store.Refusal(store.Reading); reason != "" { // a store that is not open has no level yet
		d.ReplyDispatchError(s, call, wire.CodeCommitBusy, reason)
		return
	}
	if reason := d.unreachable(req.Level); reason != "" {
		d.ReplyDispatchError(s, call, wire.CodeCommitLevelUnreachable, reason)
		return
	}
	within := time.Duration(0)
	if req.Level == wire.CommitLevelAccepted {
		within = store.Buffered
	}
	d.Execute(s, call, store.Removing, 0, func(f *family, _ clock.Instant) {
		request := f.Hold(s, call)
		f.Submit(nil, within, func() { request.Reply(domain.Success) })
	})
}

// unreachable returns why this broker can never reach a level, or the empty string.
func (d *Domain) unreachable(level wire.CommitLevel) string {
	switch {
	case level == wire.CommitLevelReplicated && !d.Store.Replicated():
		return "the level replicated needs a cluster, and this is a single broker"
	case level != wire.CommitLevelAccepted && d.Store.Volatile():
		return "the level " + level.String() + " needs a disk, and this broker has the setting storage = memory"
	}
	return ""
}
