package broker

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// adminOptions returns the options that every admin interface has, whether it answers or forwards.
func (a *acceptor) adminOptions(d *door) admin.Options {
	return admin.Options{
		Log: a.log, Refused: a.adminRefused, Token: a.keys.adminToken, OpenReads: a.config.AdminOpenReads,
		Named: a.keys.namedTokens, Audit: a.audit,
		Port: d.socket.Addr().(*net.TCPAddr).AddrPort().Port(), AnyHost: !d.config.Loopback(),
	}
}

// serveAdmin serves an admin listener. It counts the requests, so that the store is not closed under one.
func (a *acceptor) serveAdmin(listener net.Listener, handler http.Handler) {
	a.admins = append(a.admins, a.serveHTTP(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !a.administering.enter() {
			panic(http.ErrAbortHandler) // its connection is closed already
		}
		defer a.administering.leave()
		// With a long send buffer a write resumes only after megabytes, so a slow reader would seem to have stalled.
		transport.LimitUnsent(r.Context().Value(acceptedKey{}).(*transport.Accepted).Raw(), bounds.SessionUnsentBytes)
		handler.ServeHTTP(w, r)
	})))
}

// adminRefused counts a request that the admin interface refused.
func (a *acceptor) adminRefused(reason string) {
	a.observed.broker.AdminRefusalsTotal.WithLabelValues(reason).Inc()
}

// admin returns the admin interface of a listener.
func (in *instance) admin(d *door) http.Handler {
	o := in.acceptor.adminOptions(d)
	o.Ready, o.Metrics, o.Status = in.ready, in.scraper, in.status
	o.Inventory, o.Subscriptions, o.Workers = in.inventory, in.notice.Subscriptions, in.rpc.Workers
	o.Page, o.Console = in.page(d.config), in.console()
	o.Revocations, o.Families = in.adminRevocations(), in.adminFamilies()
	o.Data = admin.Data{
		Backup: in.store.Backup, KVRoutes: in.kv.Routes, Streams: in.stream.Streams, DropRecords: in.stream.Drop,
		Retention: in.stream.Settings,
		Schedules: in.schedule.Schedules, Queues: in.queue.Queues, DeadLetters: in.queue.DeadLettersWithBodies,
		RetryDead: in.queue.Retry, DropDead: in.queue.DropDead, Purge: in.queue.PurgeAll,
		Cancel: in.queue.CancelWaiting, Consumers: in.consumer.Consumers,
		Jobs: in.jobControl(),
	}
	return in.role.adminHandler(o)
}

// inventory is what the admin interface shows of the lease domain.
func (in *instance) inventory(ctx context.Context, family uint32, selector pattern.Selector, yield func(adminapi.Lease) bool) error {
	return in.lease.Inventory(ctx, family, selector, func(item lease.Item) bool {
		return yield(adminapi.Lease{
			Route: item.Route, OwnerID: item.OwnerID, HolderIncarnation: fmt.Sprintf("%016x", item.Incarnation),
			AcquiredAt: item.AcquiredAt, ExpiresInSeconds: item.ExpiresIn, Renewals: item.Renewals,
		})
	})
}
