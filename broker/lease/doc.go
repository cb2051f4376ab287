// Package lease is the lease domain of the broker: exclusive ownership of routes with fencing tokens, lines of waiters, inventory
// pages out of snapshots, and notifications (lease.md).
//
// [Domain] is what dispatch and the session layer see. Behind it every family has a mailbox of package domain, which lets one command in at a time,
// and a synchronous state machine without goroutines, I/O or a clock: the type family. A command executes on the goroutine of its
// session; answers and notifications leave by enqueueing into sessions, which never blocks.
//
//	lease.go      one tenure of a route, its encoded form and its order
//	family.go     the universe of one family, sessions in it, close
//	ownership.go  ACQUIRE, RENEW, RELEASE, QUERY, expiry
//	waiters.go    lines, deferred replies, CANCEL
//	fanout.go     SUBSCRIBE, UNSUBSCRIBE, NOTIFY, sliced fan-outs
//	orders.go     the ordered maps, kept only while listings need them
//	recent.go     the latest grants, which are in no map yet
//	tree.go       the copy-on-write B-tree of one map
//	builder.go    the sort that builds one in batches
//	postponed.go  listings that wait for it
//	inventory.go  listings, pages
//	snapshots.go  kept listings, cursors
//	ledger.go     which snapshots keep a removed lease or a replaced node alive
//	pins.go       the limits on that memory
//	domain.go     handlers, Stop, admin listing
//	status.go     what the domain holds
//
// The domain also keeps two kinds of numbers in the store, so that a crash or a failover yields neither two holders
// nor a lower fencing token:
//
//	failover.go   loading, and the wait of a request for its commit
//	horizon.go    how long a family's holders may trust their leases
//	withheld.go   waiters while the horizon of an earlier lifetime runs
//	blocks.go     blocks of fencing tokens
//	localdisk.go  a single broker's full or hanging disk
//	rows.go       the stored rows, check and salvage
package lease
