package instance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/revocation"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// admin returns the admin interface of a listener.
func (in *instance) admin(d *host.Door) http.Handler {
	o := in.acceptor.AdminOptions(d)
	o.Ready, o.Metrics, o.Status = in.ready, in.metrics, in.explainedStatus
	o.Inventory, o.Subscriptions, o.Workers = in.inventory, in.notice.Subscriptions, in.rpc.Workers
	o.Page, o.Console = in.page(d.Config), in.console()
	o.Revocations = admin.Revocations{List: in.revocations.InForce, Add: in.revoke, Remove: in.revocations.Remove}
	o.Families = admin.Families{Manager: in.familyManager, Describe: in.tenant}
	o.Data = admin.Data{
		Backup: in.store.Backup, KVRoutes: in.kv.Routes, Streams: in.stream.Streams, DropRecords: in.stream.Drop,
		Retention: in.stream.Settings, Schedules: in.schedule.Schedules, Consumers: in.consumer.Consumers,
	}
	o.Queue = in.queue.Admin()
	return in.adminHandler(o)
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

// page returns how the live page of an admin listener gets its sessions.
func (in *instance) page(l config.Listener) admin.Page {
	accessOf := func(holder admin.Holder) adminapi.PageAccess { return in.host.PageAccess(l, holder) }
	return admin.Page{Access: accessOf, Upgrade: func(w http.ResponseWriter, r *http.Request, holder admin.Holder,
		valid func() bool) error {
		access := accessOf(holder)
		door := in.host.SessionDoor(config.Listener{Name: l.Name, Auth: access.Auth})
		door.ReadOnly, door.Admin = true, session.AdminToken{
			Name: holder.Name, Family: holder.Family, LeasesOnly: !holder.Has(settings.AdminRoleOperator), Valid: valid,
		}
		accepted := host.Accepted(r.Context())
		switch {
		case access.Auth == adminapi.PageAccessAuthNone:
			return errors.New(access.Problem)
		case !in.ready():
			return errors.New("the broker is not accepting new sessions")
		case !accepted.Move(in.acceptor.Slots, in.acceptor.Preauth): // open pages must not take the connections of health checks
			return errors.New("the broker is at connections_max")
		}
		in.upgrade(w, r, r.Header.Values("Origin"), door) // the admin interface has checked it
		return nil
	}}
}

// revoke stores a revocation, and then closes the sessions that it covers.
func (in *instance) revoke(target revocation.Target, duration time.Duration) (adminapi.Revoked, error) {
	stored, err := in.revocations.Add(target, duration)
	if err != nil {
		return adminapi.Revoked{}, err
	}
	revoked := adminapi.Revoked{
		Revocation: stored, Sessions: in.hub.CloseRevoked(target.Family),
		Durable: in.store.Status().Kind != config.StorageMemory,
	}
	if target.Claim == revocation.TokenID {
		seen := in.hub.TokenIDs(target.Family)
		claim := cmp.Or(in.Config.Auth.TokenIDClaim, settings.SettingTokenIDClaim.Default)
		revoked.TokenIds = adminapi.TokenIds{Claim: claim, Present: seen.Present, Absent: seen.Absent}
	}
	return revoked, nil
}
