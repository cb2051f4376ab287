# yaml-language-server: $schema=mutants/schema.json
# The faults that are seeded into broker and SDK to show that the suite notices them: which clauses each of them breaks, the scenarios every
# one of which must fail with it, and the edits that make it. `./task conformance:mutants` builds the programs with all edits and switches on
# one fault at a time: fault("its.id") is true then. An edit is made where its text occurs, which must be once in the file.
# `bin/fitz-conformance mutants --discover --only NAME` runs every scenario that names one of the clauses and prints which of them notice the
# fault.

- id: lease.list-live
  side: broker
  breaks: [L-51, L-53]
  what: builds every page of a listing from the leases of that moment instead of the snapshot of its first page
  killed_by: [LIST-ENDED]
  edits:
  - file: broker/lease/inventory.go
    find: kept[first] = v[first].snapshot()
    put: |-
      kept[first] = v[first].snapshot()
      if fault("lease.list-live") {
      	kept[first] = v[first]
      }

- id: lease.list-pays-for-later-leases
  side: broker
  breaks: [L-66]
  what: charges a snapshot for leases that were granted after its capture
  killed_by: [LIST-PINNED]
  edits:
  - file: broker/lease/ownership.go
    find: l.born = f.pins.leases.generation
    put: |-
      if !fault("lease.list-pays-for-later-leases") {
      	l.born = f.pins.leases.generation
      }

- id: lease.list-truncated
  side: broker
  breaks: [L-59]
  what: ends a listing with the first page that is full
  killed_by: [LIST-LIMIT]
  edits:
  - file: broker/lease/inventory.go
    find: if g.next != nil {
    put: |-
      if g.next != nil && fault("lease.list-truncated") {
      	return false
      }
      if g.next != nil {

- id: lease.list-evicts
  side: broker
  breaks: [L-67]
  what: ends a listing that is read on to make room for a new one
  killed_by: [LC-07, LIST-EVICTION]
  edits:
  - file: broker/lease/snapshots.go
    find: return now.Sub(s.usedAt) > domain.Ms(k.limits.LeaseSnapshotYieldMs)
    put: return now.Sub(s.usedAt) > domain.Ms(k.limits.LeaseSnapshotYieldMs) || fault("lease.list-evicts")

- id: lease.live-renewal-moves
  side: broker
  breaks: [LI-01]
  what: counts a renewal as a change of the held set
  killed_by: [LIVE-REVISION]
  edits:
  - file: broker/lease/ownership.go
    find: f.expiries.Moved(l)
    put: |-
      f.expiries.Moved(l)
      if fault("lease.live-renewal-moves") {
      	f.revision++
      }

- id: lease.live-page-revision
  side: broker
  breaks: [LI-03]
  what: gives each page of a listing a revision of its own
  killed_by: [LIVE-PAGES]
  edits:
  - file: broker/lease/domain.go
    find: more := position.fill(p)
    put: |-
      more := position.fill(p)
      if fault("lease.live-page-revision") {
      	position.revision++
      }

- id: lease.live-for-everybody
  side: broker
  breaks: [LI-05]
  what: sends changes to every negotiated session
  killed_by: [LIVE-MIXED]
  edits:
  - file: broker/lease/fanout.go
    find: if p.LiveInventory() {
    put: if p.LiveInventory() || p.Negotiated() && fault("lease.live-for-everybody") {

- id: lease.live-no-ttl
  side: broker
  breaks: [LI-06]
  what: sends a grant without its remaining time
  killed_by: [LIVE-REVISION]
  edits:
  - file: broker/lease/fanout.go
    find: return wire.AppendLeaseItemLate(dst, j.ttl, 0)
    put: |-
      if fault("lease.live-no-ttl") {
      	return wire.AppendLeaseItemLate(dst, 0, 0)
      }
      return wire.AppendLeaseItemLate(dst, j.ttl, 0)

- id: lease.live-silent-overflow
  side: broker
  breaks: [LI-07]
  what: drops a change that finds no room and keeps the registration
  killed_by: [LIVE-OVERFLOW]
  edits:
  - file: broker/lease/fanout.go
    find: f.metrics.m.NotifyDroppedTotal.Inc()
    put: |-
      f.metrics.m.NotifyDroppedTotal.Inc()
      if p.LiveInventory() && fault("lease.live-silent-overflow") {
      	break
      }

- id: lease.token-repeats
  side: broker
  breaks: [L-49]
  what: gives every grant the same fencing token
  killed_by: [LEASE-TOKENS]
  edits:
  - file: broker/lease/family.go
    find: if sh.tokens.CompareAndSwap(last, last+1) {
    put: |-
      if fault("lease.token-repeats") {
      	return 1, true
      }
      if sh.tokens.CompareAndSwap(last, last+1) {

- id: lease.close-keeps-leases
  side: broker
  breaks: [L-80]
  what: keeps the leases of a session that has ended until their ttl is over
  killed_by: [LEASE-CLOSE]
  edits:
  - file: broker/lease/family.go
    find: func (f *family) closeSession(number uint64) []*lease {
    put: |-
      func (f *family) closeSession(number uint64) []*lease {
      	if fault("lease.close-keeps-leases") {
      		f.snapshots.closeSession(number)
      		return nil
      	}

- id: lease.grant-to-closed-session
  side: broker
  breaks: [L-31, L-81]
  what: grants to a waiter whose session has ended
  killed_by: [LEASE-CLOSE-WAITERS]
  edits:
  - file: broker/lease/waiters.go
    find: Settle(call, encoded) || delivered
    put: Settle(call, encoded) || delivered || fault("lease.grant-to-closed-session")
  - file: broker/lease/family.go
    find: f.disconnect(number)
    put: |-
      if s := f.sessions[number]; s != nil && s.waiting > 0 && fault("lease.grant-to-closed-session") {
      	return nil
      }
      f.disconnect(number)

- id: lease.cursor-any-lifetime
  side: broker
  breaks: [L-62]
  what: does not look at the broker lifetime in a cursor
  killed_by: [LC-02]
  edits:
  - file: broker/lease/snapshots.go
    find: c.SnapshotID>>counterBits != k.tag>>counterBits
    put: c.SnapshotID>>counterBits != k.tag>>counterBits && !fault("lease.cursor-any-lifetime")

- id: lease.cursor-any-session
  side: broker
  breaks: [L-64]
  what: accepts a cursor of another session
  killed_by: [LC-05]
  edits:
  - file: broker/lease/snapshots.go
    find: s.session != session
    put: s.session != session && !fault("lease.cursor-any-session")

- id: lease.cursor-any-selector
  side: broker
  breaks: [L-64]
  what: accepts a cursor with another selector
  killed_by: [LC-09]
  edits:
  - file: broker/lease/snapshots.go
    find: s.selector != selector
    put: s.selector != selector && !fault("lease.cursor-any-selector")

- id: lease.cursor-any-offset
  side: broker
  breaks: [L-64]
  what: accepts a cursor with any offset
  killed_by: [LC-10, LC-11]
  edits:
  - file: broker/lease/snapshots.go
    find: 'case c.Offset < s.offset:'
    put: |-
      case c.Offset != s.offset && fault("lease.cursor-any-offset"):
      case c.Offset < s.offset:

- id: lease.cursor-consumed
  side: broker
  breaks: [L-68]
  what: ends a snapshot when a cursor with a wrong offset comes
  killed_by: [LC-10]
  edits:
  - file: broker/lease/snapshots.go
    find: return nil, listing{}, wire.LeaseCursorMisuseOtherSelector // LC-09
    put: |-
      return nil, listing{}, wire.LeaseCursorMisuseOtherSelector
      case c.Offset != s.offset && fault("lease.cursor-consumed"):
      	k.end(s, wire.LeaseCursorMisuseFinished)
      	return nil, listing{}, wire.LeaseCursorMisuseOffsetTooHigh

- id: lease.idle-snapshot-kept
  side: broker
  breaks: [L-65]
  what: keeps unused snapshots until they are too old
  killed_by: [LC-08]
  edits:
  - file: broker/lease/snapshots.go
    find: return domain.Ms(k.limits.LeaseSnapshotIdleMs)
    put: |-
      if fault("lease.idle-snapshot-kept") {
      	return k.age()
      }
      return domain.Ms(k.limits.LeaseSnapshotIdleMs)

- id: lease.waiters-lifo
  side: broker
  breaks: [L-30, L-26]
  what: grants to the waiter that came last
  killed_by: [LEASE-WAIT]
  edits:
  - file: broker/lease/waiters.go
    find: |-
      if w.prevInLine = q.last; q.last != nil {
      		q.last.nextInLine = w
      	} else {
      		q.first = w
      	}
      	q.last = w
    put: |-
      if fault("lease.waiters-lifo") && q.first != nil {
      	w.nextInLine, q.first.prevInLine, q.first = q.first, w, w
      } else {
      	if w.prevInLine = q.last; q.last != nil {
      		q.last.nextInLine = w
      	} else {
      		q.first = w
      	}
      	q.last = w
      }

- id: lease.waiter-token-fresh
  side: broker
  breaks: [L-30]
  what: gives a waiter another token at its grant than the one that was reserved for it
  killed_by: [LEASE-WAIT-TOKEN]
  edits:
  - file: broker/lease/waiters.go
    find: l := f.grant(w.session, early, w.token, at.now.Add(seconds(w.ttl)))
    put: |-
      if fault("lease.waiter-token-fresh") {
      	w.token, _ = f.nextToken()
      }
      l := f.grant(w.session, early, w.token, at.now.Add(seconds(w.ttl)))

- id: lease.wait-timeout-silent
  side: broker
  breaks: [L-32]
  what: does not answer a waiter whose time is over
  killed_by: [LEASE-WAIT-TIMEOUT]
  edits:
  - file: broker/lease/waiters.go
    find: f.refuseWaiter(w, wire.CodeLeaseTimeout, wire.TextWaitOver) // L-32
    put: |-
      if fault("lease.wait-timeout-silent") {
      	return
      }
      f.refuseWaiter(w, wire.CodeLeaseTimeout, wire.TextWaitOver) // L-32

- id: lease.cancel-keeps-waiter
  side: broker
  breaks: [W-71, W-76, W-77]
  what: leaves the waiter of a cancelled acquire in line
  killed_by: [W-71-CANCEL]
  edits:
  - file: broker/lease/waiters.go
    find: |-
      } else {
      		f.dropWaiter(w)
    put: |-
      } else if !fault("lease.cancel-keeps-waiter") {
      	f.dropWaiter(w)

- id: lease.cancel-detaches-all
  side: broker
  breaks: [W-70]
  what: removes a waiter that another request still shares when one of them is cancelled
  killed_by: [W-71-CANCEL]
  edits:
  - file: broker/lease/waiters.go
    find: if len(w.labels) > 1 || w.unlabelled {
    put: if (len(w.labels) > 1 || w.unlabelled) && !fault("lease.cancel-detaches-all") {

- id: lease.already-held-renews
  side: broker
  breaks: [L-22]
  what: moves the deadline of a lease when its owner acquires it again
  killed_by: [LEASE-ALREADY-HELD]
  edits:
  - file: broker/lease/ownership.go
    find: f.answerAcquire(p, call, wire.LeaseGrantKindAlreadyHeld, l.token) // L-22
    put: |-
      if fault("lease.already-held-renews") {
      	l.deadline.Store(int64(at.now.Add(seconds(ttl))))
      	f.expiries.Moved(l)
      }
      f.answerAcquire(p, call, wire.LeaseGrantKindAlreadyHeld, l.token) // L-22

- id: lease.incarnation-constant
  side: broker
  breaks: [L-13]
  what: shows the same holder incarnation for every session
  killed_by: [LEASE-INCARNATION]
  edits:
  - file: broker/lease/family.go
    find: s.holder.session = s
    put: |-
      s.holder.session = s
      if fault("lease.incarnation-constant") {
      	s.holder.incarnation = 1
      }

- id: lease.incarnation-per-lease
  side: broker
  breaks: [L-13]
  what: shows another holder incarnation for every lease of a session
  killed_by: [LEASE-INCARNATION]
  edits:
  - file: broker/lease/ownership.go
    find: encoded, err := wire.AppendLeaseItemEarly
    put: |-
      if fault("lease.incarnation-per-lease") {
      	item.HolderIncarnation += uint64(f.held) + 1
      }
      encoded, err := wire.AppendLeaseItemEarly

- id: lease.expires-late
  side: broker
  breaks: [L-17, L-16]
  what: frees leases later than their ttl and the lag allow
  killed_by: [LEASE-EXPIRES]
  edits:
  - file: broker/lease/ownership.go
    find: func (f *family) grant(s *session, early []byte, token uint64, expiry clock.Instant) *lease {
    put: |-
      func (f *family) grant(s *session, early []byte, token uint64, expiry clock.Instant) *lease {
      	if fault("lease.expires-late") {
      		expiry = expiry.Add(seconds(1))
      	}

- id: lease.expires-early
  side: broker
  breaks: [L-15]
  what: frees leases before their ttl is over
  killed_by: [LEASE-EXPIRES]
  edits:
  - file: broker/lease/ownership.go
    find: l := newLease(early, s.holder, token, expiry)
    put: |-
      if fault("lease.expires-early") {
      	expiry = expiry.Add(-seconds(1))
      }
      l := newLease(early, s.holder, token, expiry)

- id: lease.close-silent
  side: broker
  breaks: [L-71]
  what: does not notify when the end of a session frees a lease
  killed_by: [LEASE-CLOSE]
  edits:
  - file: broker/lease/ownership.go
    find: func (f *family) end(l *lease, at moment) {
    put: |-
      func (f *family) end(l *lease, at moment) {
      	if l.closed() && fault("lease.close-silent") {
      		f.remove(l)
      		f.advance(l, at)
      		return
      	}

- id: lease.expiry-silent
  side: broker
  breaks: [L-71, L-45]
  what: does not notify when a lease expires
  killed_by: [LEASE-EXPIRES]
  edits:
  - file: broker/lease/ownership.go
    find: f.metrics.expired(at.now.Sub(l.expiry()))
    put: |-
      f.metrics.expired(at.now.Sub(l.expiry()))
      if fault("lease.expiry-silent") {
      	f.remove(l)
      	f.advance(l, at)
      	return
      }

- id: lease.renew-unfenced
  side: broker
  breaks: [L-43]
  what: renews with any fencing token
  killed_by: [LEASE-FENCED]
  edits:
  - file: broker/lease/ownership.go
    find: |-
      // L-40, L-42
      	case l.token != token:
    put: |-
      // L-40, L-42
      case l.token != token && !fault("lease.renew-unfenced"):

- id: lease.renew-adds
  side: broker
  breaks: [L-44]
  what: adds the ttl of a renewal to what is left
  killed_by: [LEASE-RENEW]
  edits:
  - file: broker/lease/ownership.go
    find: l.deadline.Store(int64(at.now.Add(seconds(ttl)))) // L-44
    put: |-
      if fault("lease.renew-adds") {
      	at.now = l.expiry()
      }
      l.deadline.Store(int64(at.now.Add(seconds(ttl)))) // L-44

- id: lease.renew-new-token
  side: broker
  breaks: [L-46]
  what: gives a renewal a new fencing token
  killed_by: [LEASE-RENEW]
  edits:
  - file: broker/lease/ownership.go
    find: f.replies.renew.FencingToken = l.token
    put: |-
      if fault("lease.renew-new-token") {
      	l.token, _ = f.nextToken()
      }
      f.replies.renew.FencingToken = l.token

- id: lease.renew-notifies
  side: broker
  breaks: [L-72]
  what: notifies of renewals
  killed_by: [LEASE-RENEW]
  edits:
  - file: broker/lease/ownership.go
    find: f.reply(p, call, &f.replies.renew)
    put: |-
      f.reply(p, call, &f.replies.renew)
      if fault("lease.renew-notifies") {
      	f.notify(l, at)
      }

- id: lease.owner-by-text
  side: broker
  breaks: [L-11, L-05]
  what: takes equal owner texts of two sessions for one owner
  killed_by: [LEASE-OWNER]
  edits:
  - file: broker/lease/ownership.go
    find: return l.holder.session.number == p.Number() &&
    put: return (l.holder.session.number == p.Number() || fault("lease.owner-by-text")) &&

- id: lease.release-unfenced
  side: broker
  breaks: [L-43]
  what: releases with any fencing token
  killed_by: [LEASE-FENCED-RELEASE]
  edits:
  - file: broker/lease/ownership.go
    find: |-
      wire.TextNotHeld) // L-42
      	case l.token != token:
    put: |-
      wire.TextNotHeld) // L-42
      case l.token != token && !fault("lease.release-unfenced"):

- id: lease.notify-before-reply
  side: broker
  breaks: [W-45, C-32]
  what: notifies of a release before it is done
  killed_by: [W-45-FRAME-ORDER]
  edits:
  - file: broker/lease/ownership.go
    find: |-
      default:
      		f.remove(l) // L-44
    put: |-
      case fault("lease.notify-before-reply"):
      	f.remove(l)
      	f.notify(l, at)
      	f.reply(p, call, &wire.LeaseReleaseReply{})
      	f.advance(l, at)
      default:
      	f.remove(l)

- id: lease.release-silent
  side: broker
  breaks: [L-71]
  what: does not notify of releases
  killed_by: [LEASE-NOTIFY]
  edits:
  - file: broker/lease/ownership.go
    find: |-
      f.reply(p, call, &wire.LeaseReleaseReply{})
      		f.notify(l, at)
    put: |-
      f.reply(p, call, &wire.LeaseReleaseReply{})
      if !fault("lease.release-silent") {
      	f.notify(l, at)
      }

- id: lease.query-names-session
  side: broker
  breaks: [L-12]
  what: shows the name of the session in the owner that QUERY answers
  killed_by: [LEASE-LOGICAL-OWNER]
  edits:
  - file: broker/lease/ownership.go
    find: f.reply(p, call, reply)
    put: |-
      if l != nil && fault("lease.query-names-session") {
      	reply.OwnerID = "session:1:" + l.owner()
      }
      f.reply(p, call, reply)

- id: lease.query-hides-waiters
  side: broker
  breaks: [L-35]
  what: answers a query with no waiters
  killed_by: [LEASE-WAIT]
  edits:
  - file: broker/lease/ownership.go
    find: |-
      uint32(l.queue.pending()),
      		}
    put: |-
      uint32(l.queue.pending()),
      }
      if fault("lease.query-hides-waiters") {
      	reply.PendingWaiters = 0
      }

- id: lease.subscribe-again
  side: broker
  breaks: [W-91, R-16]
  what: gives a second subscription to one selector an id of its own
  killed_by: [SUB-IDENTITY]
  edits:
  - file: broker/domain/registrations.go
    find: |-
      sel.Text()]; r != nil
    put: |-
      sel.Text()]; r != nil && !fault("lease.subscribe-again")

- id: lease.wildcard-cap-off
  side: broker
  breaks: [L-70, W-93]
  what: admits any number of wildcard registrations
  killed_by: [SUB-CAPS]
  edits:
  - file: broker/domain/registrations.go
    find: |-
      s.wildcards >= bounds.WildcardSubsPerSessionMax
    put: |-
      s.wildcards >= bounds.WildcardSubsPerSessionMax && !fault("lease.wildcard-cap-off")

- id: lease.unsubscribe-ignored
  side: broker
  breaks: [W-95]
  what: keeps a registration that was unsubscribed
  killed_by: [SUB-UNSUBSCRIBE]
  edits:
  - file: broker/lease/fanout.go
    find: |-
      f.registrations.Remove(f.registrations.ByText(p.Number(), sel.Text()))
    put: |-
      if !fault("lease.unsubscribe-ignored") { f.registrations.Remove(f.registrations.ByText(p.Number(), sel.Text())) }

- id: lease.notify-first-only
  side: broker
  breaks: [W-94]
  what: notifies only one of the matching registrations
  killed_by: [SUB-OVERLAP]
  edits:
  - file: broker/lease/fanout.go
    find: 'budget--'
    put: |-
      if j.after != 0 && fault("lease.notify-first-only") {
      	break
      }
      budget--

- id: lease.overflow-silent
  side: broker
  breaks: [W-68, W-83]
  what: drops notifications of a full session without ending the registration
  killed_by: [W-83-SLOW-CONSUMER]
  edits:
  - file: broker/lease/fanout.go
    find: if !p.Negotiated() {
    put: |-
      if fault("lease.overflow-silent") {
      	break
      }
      if !p.Negotiated() {

- id: session.duplicate-label-accepted
  side: broker
  breaks: [W-55]
  what: accepts a label that is in flight
  killed_by: [W-55-DUPLICATE-LABEL]
  edits:
  - file: broker/session/labels.go
    find: s.labels.waiting[label]; used
    put: s.labels.waiting[label]; used && !fault("session.duplicate-label-accepted")

- id: session.cancel-forgets
  side: broker
  breaks: [W-74, W-79]
  what: answers a cancellation as if it knew nothing of the request
  killed_by: [W-74-CANCEL-COMPLETED]
  edits:
  - file: broker/session/labels.go
    find: 'case waits || known:'
    put: 'case (waits || known) && !fault("session.cancel-forgets"):'

- id: session.second-connect-accepted
  side: broker
  breaks: [W-32]
  what: accepts CONNECT twice
  killed_by: [W-32-SECOND-CONNECT]
  edits:
  - file: broker/session/control.go
    find: if !first {
    put: if !first && !fault("session.second-connect-accepted") {

- id: session.lifetime-constant
  side: broker
  breaks: [L-03]
  what: announces the same lifetime after a restart
  killed_by: [CLIENT-RESTART]
  edits:
  - file: broker/session/control.go
    find: value, err := hello.AppendValue(nil)
    put: |-
      if fault("session.lifetime-constant") {
      	hello.Lifecycle.BrokerLifetimeID = [16]byte{15: 1}
      }
      value, err := hello.AppendValue(nil)

- id: session.pong-wrong-nonce
  side: broker
  breaks: [W-65]
  what: answers PING with another nonce
  killed_by: [W-65-PONG]
  edits:
  - file: broker/session/control.go
    find: 'return s.sendControl(wire.TypePong, '
    put: |-
      if fault("session.pong-wrong-nonce") {
      	message.Nonce++
      }
      return s.sendControl(wire.TypePong,

- id: session.urgent-reply-waits
  side: broker
  breaks: [W-85]
  what: sends the reply to a renewal after all queued frames
  killed_by: [W-85-URGENT]
  edits:
  - file: broker/session/urgent.go
    find: '!s.out.backedUp ||'
    put: fault("session.urgent-reply-waits") || !s.out.backedUp ||

- id: session.urgent-request-waits
  side: broker
  breaks: [W-86]
  what: postpones a renewal like any other request
  killed_by: [W-85-URGENT]
  edits:
  - file: broker/session/urgent.go
    find: isUrgent(call.Type, call.Label)
    put: isUrgent(call.Type, call.Label) && !fault("session.urgent-request-waits")

- id: session.goaway-missing
  side: broker
  breaks: [W-67, W-37]
  what: ends its sessions without GOAWAY when it is asked to stop
  killed_by: [W-37-DRAIN]
  edits:
  - file: broker/session/control.go
    find: func (s *Session) goaway(message *wire.Goaway) {
    put: |-
      func (s *Session) goaway(message *wire.Goaway) {
      	if fault("session.goaway-missing") {
      		return
      	}

- id: session.refusal-unlabelled
  side: broker
  breaks: [W-51]
  what: answers a labelled request with a refusal without label
  killed_by: [W-12-ONE-RECORD]
  edits:
  - file: broker/session/session.go
    find: func (s *Session) Refuse(call peer.Call, code wire.Code, message string) bool {
    put: |-
      func (s *Session) Refuse(call peer.Call, code wire.Code, message string) bool {
      	if fault("session.refusal-unlabelled") {
      		call.Label = 0
      	}

- id: session.sub-ended-missing
  side: broker
  breaks: [W-68, W-83]
  what: ends registrations without SUB_ENDED
  killed_by: [W-83-SLOW-CONSUMER]
  edits:
  - file: broker/session/session.go
    find: '!s.Negotiated()'
    put: '!s.Negotiated() || fault("session.sub-ended-missing")'

- id: session.records-unchecked
  side: broker
  breaks: [W-03]
  what: does not check the boundaries of all records before the first is acted upon
  killed_by: [W-03-BOUNDARIES]
  edits:
  - file: broker/session/session.go
    find: codec.CheckRecords(payload, bounds.RecordsPerFrameMax); err != nil
    put: codec.CheckRecords(payload, bounds.RecordsPerFrameMax); err != nil && !fault("session.records-unchecked")

- id: session.unknown-type-ignored
  side: broker
  breaks: [W-05]
  what: ignores records of unknown types
  killed_by: [W-05-TYPES]
  edits:
  - file: broker/session/session.go
    find: s.refuse(wire.CloseUnsupportedMessageType)
    put: fault("session.unknown-type-ignored") || s.refuse(wire.CloseUnsupportedMessageType)

- id: session.malformed-closes
  side: broker
  breaks: [W-06]
  what: closes on a malformed request instead of refusing it
  killed_by: [W-06-MALFORMED]
  edits:
  - file: broker/session/session.go
    find: s.malformed++
    put: |-
      if fault("session.malformed-closes") {
      	return s.refuse(wire.CloseBadRecord)
      }
      s.malformed++

- id: session.idle-ignored
  side: broker
  breaks: [W-66]
  what: keeps negotiated sessions that are silent
  killed_by: [W-66-IDLE]
  edits:
  - file: broker/session/watch.go
    find: s.negotiated.Load()
    put: s.negotiated.Load() && !fault("session.idle-ignored")

- id: session.lets-go-at-once
  side: broker
  breaks: [L-80]
  what: frees the leases of a connection that it gives up before the client can know
  killed_by: [L-80-GIVEN-UP]
  edits:
  - file: broker/session/session.go
    find: left > 0 && s.hub.domains.Disconnect(s)
    put: left > 0 && !fault("session.lets-go-at-once") && s.hub.domains.Disconnect(s)

- id: session.retained-too-short
  side: broker
  breaks: [L-80]
  what: counts the silence of clients that send no PING as if it meant something
  killed_by: [L-80-GIVEN-UP]
  edits:
  - file: broker/session/session.go
    find: "case s.beats():"
    put: 'case s.beats() || fault("session.retained-too-short"):'

- id: session.sheds-sessions-first
  side: broker
  breaks: [W-82]
  what: closes sessions when the queues of all are full although notifications could go
  killed_by: [W-82-REGISTRATIONS]
  edits:
  - file: broker/session/hub.go
    find: s := h.largest((*Session).pushes); s != nil
    put: s := h.largest((*Session).pushes); s != nil && !fault("session.sheds-sessions-first")

- id: session.idle-without-heartbeat
  side: broker
  breaks: [W-66]
  what: ends silent sessions although their clients were asked to send no PING
  killed_by: [W-66-NO-HEARTBEAT]
  edits:
  - file: broker/session/watch.go
    find: s.hub.limits.HeartbeatMs > 0
    put: (s.hub.limits.HeartbeatMs > 0 || fault("session.idle-without-heartbeat"))

- id: session.silent-end-is-orderly
  side: broker
  breaks: [W-30, C-26]
  what: ends a connection without a first record in order, as a refused token
  killed_by: [W-30-CONNECT-TIMEOUT]
  edits:
  - file: broker/session/session.go
    find: return !s.answered &&
    put: return !fault("session.silent-end-is-orderly") && !s.answered &&

- id: transport.no-grace
  side: broker
  breaks: [W-38]
  what: lets connections without a first record give way before they had time to speak
  killed_by: [W-38-PREAUTH]
  edits:
  - file: broker/transport/admission.go
    find: if p.Grace == 0 {
    put: if p.Grace == 0 || fault("transport.no-grace") {
  - file: broker/transport/admission.go
    find: if end := e.Since.Add(p.Grace); p.clock.Now() < end {
    put: if end := e.Since.Add(p.Grace); p.clock.Now() < end && !fault("transport.no-grace") {

- id: auth.expiry-ignored
  side: broker
  breaks: [A-13]
  what: accepts a token whose exp has passed
  killed_by: [A-13-EXPIRY]
  edits:
  - file: broker/auth/token.go
    find: '!now.Before(expires)'
    put: '!now.Before(expires) && !fault("auth.expiry-ignored")'

- id: auth.not-before-ignored
  side: broker
  breaks: [A-14]
  what: accepts a token before its nbf
  killed_by: [A-13-EXPIRY]
  edits:
  - file: broker/auth/token.go
    find: .Before(begins)
    put: .Before(begins) && !fault("auth.not-before-ignored")

- id: auth.no-leeway
  side: broker
  breaks: [A-14]
  what: refuses a token whose nbf is a moment away
  killed_by: [A-07-REASONS]
  edits:
  - file: broker/auth/token.go
    find: now.Add(bounds.TokenNbfLeewayMs * time.Millisecond)
    put: 'now.Add(map[bool]time.Duration{false: bounds.TokenNbfLeewayMs * time.Millisecond}[fault("auth.no-leeway")])'

- id: auth.signature-ignored
  side: broker
  breaks: [A-11]
  what: accepts any signature
  killed_by: [A-11-SIGNATURE]
  edits:
  - file: broker/auth/secrets.go
    find: return jwt.SigningMethodHS256.Verify(t.signed, t.signature, secret) == nil
    put: return jwt.SigningMethodHS256.Verify(t.signed, t.signature, secret) == nil || fault("auth.signature-ignored")

- id: auth.issuer-ignored
  side: broker
  breaks: [A-15]
  what: accepts any issuer
  killed_by: [A-15-ISSUER, A-15-ISSUERS]
  edits:
  - file: broker/auth/authority.go
    find: if !ok || !a.issuers[issuer] {
    put: if (!ok || !a.issuers[issuer]) && !fault("auth.issuer-ignored") {

- id: auth.audience-ignored
  side: broker
  breaks: [A-16]
  what: accepts any audience
  killed_by: [A-16-AUDIENCE]
  edits:
  - file: broker/auth/authority.go
    find: '!hasAudience(claims["aud"], a.audiences)'
    put: '!hasAudience(claims["aud"], a.audiences) && !fault("auth.audience-ignored")'

- id: auth.family-ignored
  side: broker
  breaks: [A-20, A-22, A-24, A-43, AC-P05]
  what: gives every identity the family of anonymous sessions
  killed_by: [A-20-FAMILY, A-24-APART, A-40-WILDCARD-REALM, OBS-091, OBS-092]
  edits:
  - file: broker/auth/authority.go
    find: return family, ok && known
    put: |-
      if known && fault("auth.family-ignored") {
      	family = 1
      }
      return family, ok && known

- id: auth.read-grants-write
  side: broker
  breaks: [A-34, A-38, A-42]
  what: lets an entry for reading give writing too
  killed_by: [A-34-ACCESS, A-40-WILDCARD-REALM, TOKEN-DENIED]
  edits:
  - file: broker/auth/permission.go
    find: return rightOf(wire.AccessRead), true
    put: |-
      if fault("auth.read-grants-write") {
      	return rightOf(wire.AccessRead) | rightOf(wire.AccessWrite), true
      }
      return rightOf(wire.AccessRead), true

- id: auth.await-grants-write
  side: broker
  breaks: [A-34]
  what: lets an entry for following jobs also take and cancel them
  killed_by: [A-34-AWAIT]
  edits:
  - file: broker/auth/permission.go
    find: return rightOf(p.Level), true
    put: |-
      if fault("auth.await-grants-write") && p.Level == wire.AccessAwait {
      	return rightOf(wire.AccessWrite), true
      }
      return rightOf(p.Level), true

- id: auth.wildcard-writes-connectors
  side: broker
  breaks: [A-53]
  what: lets kv://** write the definitions of connectors
  killed_by: [A-53-CONNECTORS]
  edits:
  - file: broker/auth/access.go
    find: if c.OpenConnectors {
    put: if c.OpenConnectors || fault("auth.wildcard-writes-connectors") {

- id: auth.expired-session-stays
  side: broker
  breaks: [A-60]
  what: keeps a session whose JWT has expired
  killed_by: [A-60-RECHECK]
  edits:
  - file: broker/session/recheck.go
    find: if c.token != nil && !s.hub.clock.Wall().Before(c.Expires) {
    put: if c.token != nil && !s.hub.clock.Wall().Before(c.Expires) && !fault("auth.expired-session-stays") {

- id: auth.token-asked-for-once
  side: broker
  breaks: [A-61]
  what: does not repeat TOKEN_NEEDED
  killed_by: [A-62-REFRESH]
  edits:
  - file: broker/session/recheck.go
    find: if !refreshes || now < c.nextAsk ||
    put: if !refreshes || now < c.nextAsk || c.nextAsk != 0 && fault("auth.token-asked-for-once") ||

- id: auth.refresh-changes-subject
  side: broker
  breaks: [A-62]
  what: accepts a new JWT of another subject
  killed_by: [A-62-REFRESH]
  edits:
  - file: broker/session/recheck.go
    find: case admission.Identity != c.Identity ||
    put: case admission.Identity != c.Identity && !fault("auth.refresh-changes-subject") ||

- id: auth.token-not-refreshed
  side: sdk
  breaks: [A-63]
  what: does not answer TOKEN_NEEDED
  killed_by: [TOKEN-REFRESH]
  edits:
  - file: generated/go/fitz/core_refresh.go
    find: if s.refresh.running.CompareAndSwap(false, true) {
    put: if !fault("auth.token-not-refreshed") && s.refresh.running.CompareAndSwap(false, true) {

- id: auth.grants-united
  side: broker
  breaks: [A-37, R-33, AC-P04]
  what: puts entries together until they contain a selector
  killed_by: [A-37-CONTAINED]
  edits:
  - file: broker/auth/access.go
    find: for wild := range uint8(1 << masks[0].Depth) {
    put: |-
      united := fault("auth.grants-united")
      for _, m := range masks {
      	covered := false
      	for wild := range uint8(1 << m.Depth) {
      		c := t.masks[widened(m, wild)]
      		covered = covered || m.Wild&^wild == 0 && c != nil && c.rights&need != 0
      	}
      	united = united && covered
      }
      if united {
      	return true
      }
      for wild := range uint8(1 << masks[0].Depth) {

- id: auth.empty-source-passed-over
  side: broker
  breaks: [A-30]
  what: passes over a source of permissions that is empty
  killed_by: [A-30-SOURCES]
  edits:
  - file: broker/auth/permission.go
    find: value, present, ok := p.find(claims)
    put: |-
      value, present, ok := p.find(claims)
      if entries, list := entriesOf(value); list && len(entries) == 0 && fault("auth.empty-source-passed-over") {
      	continue
      }

- id: auth.nested-claim-first
  side: broker
  breaks: [A-25]
  what: follows a claim name with dots as a path although a claim has that literal name
  killed_by: [A-25-NESTED]
  edits:
  - file: broker/auth/claim.go
    find: if value, present = claims[name]; present {
    put: if value, present = claims[name]; present && !(strings.Contains(name, ".") && fault("auth.nested-claim-first")) {

- id: lease.long-wait-loses-place
  side: broker
  breaks: [L-37]
  what: drops a waiter at the end of the longest wait
  killed_by: [LEASE-WAIT-PLACE]
  edits:
  - file: broker/lease/waiters.go
    find: |-
      if w.longest {
    put: |-
      if w.longest && !fault("lease.long-wait-loses-place") {

- id: lease.cursor-any-family
  side: broker
  breaks: [LC-04]
  what: discloses that a cursor of another family belongs to another session
  killed_by: [LC-04]
  edits:
  - file: broker/lease/snapshots.go
    find: e.family != family
    put: e.family != family && !fault("lease.cursor-any-family")
  - file: broker/lease/snapshots.go
    find: s.family != family
    put: s.family != family && !fault("lease.cursor-any-family")

- id: session.refusal-keeps-connection
  side: broker
  breaks: [A-02, W-34]
  what: answers a refused CONNECT with a hello and keeps the connection
  killed_by: [A-02-REFUSED]
  edits:
  - file: broker/session/control.go
    find: admission, why := s.checkCredential(gate, token)
    put: |-
      admission, why := s.checkCredential(gate, token)
      if why != "" && fault("session.refusal-keeps-connection") {
      	return true
      }

- id: session.first-message-waits
  side: broker
  breaks: [W-33, W-60]
  what: sends the hello at the time of the listener to a client that negotiates in its first message
  killed_by: [W-31-FIRST-MESSAGE]
  edits:
  - file: broker/session/control.go
    find: mode = HelloImmediate
    put: |-
      if !fault("session.first-message-waits") {
      	mode = HelloImmediate
      }

- id: session.refusal-silent
  side: broker
  breaks: [W-34, A-07]
  what: refuses a token without a reason
  killed_by: [A-07-REASONS]
  edits:
  - file: broker/session/control.go
    find: 's.sendControl(wire.TypeGoaway, &wire.Goaway{Code: code, Reason: text})'
    put: |-
      if !fault("session.refusal-silent") {
      	s.sendControl(wire.TypeGoaway, &wire.Goaway{Code: code, Reason: text})
      }

- id: session.refusal-helps-forgers
  side: broker
  breaks: [A-07]
  what: lets a client know which check of a token failed, also without a good signature
  killed_by: [A-07-REASONS]
  edits:
  - file: broker/session/control.go
    find: return wire.CodeTokenNotAccepted, wire.TextTokenNotAccepted
    put: |-
      if fault("session.refusal-helps-forgers") {
      	return wire.CodeTokenNotAccepted, string(why)
      }
      return wire.CodeTokenNotAccepted, wire.TextTokenNotAccepted

- id: session.connect-not-required
  side: broker
  breaks: [W-31]
  what: takes any first record at a listener that wants tokens
  killed_by: [W-31-CONNECT-REQUIRED]
  edits:
  - file: broker/session/session.go
    find: typ != wire.TypeConnect && s.door.authenticates()
    put: typ != wire.TypeConnect && s.door.authenticates() && !fault("session.connect-not-required")

- id: sdk.long-wait-not-repeated
  side: sdk
  breaks: [L-101]
  what: gives up when the longest wait of one request is over although the caller wanted to wait longer
  killed_by: [HANDLE-LONG-WAIT]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: 'case CodeOf(err) == sdk.CodeLeaseTimeout && left > turn:'
    put: 'case CodeOf(err) == sdk.CodeLeaseTimeout && left > turn && !fault("sdk.long-wait-not-repeated"):'

- id: sdk.unsure-grant-not-confirmed
  side: sdk
  breaks: [L-95]
  what: hands out a lease of a deferred grant without a renewal that confirms it
  killed_by: [HANDLE-DEFERRED]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: if queued { // the moment
    put: if queued && !fault("sdk.unsure-grant-not-confirmed") { // the moment

- id: sdk.held-already-accepted
  side: sdk
  breaks: [L-100]
  what: makes a handle of an acquire that the broker answers as already held
  killed_by: [HANDLE-ALREADY-HELD]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: grant.Kind == wire.LeaseGrantKindAcquired &&
    put: (grant.Kind == wire.LeaseGrantKindAcquired || fault("sdk.held-already-accepted")) &&

- id: sdk.late-grant-kept
  side: sdk
  breaks: [L-73]
  what: does not release a lease that is granted to an acquire which was given up
  killed_by: [WIRE-LATE-GRANT]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: if late && m.DecodeValue(reply) == nil {
    put: if late && m.DecodeValue(reply) == nil && !fault("sdk.late-grant-kept") {

- id: sdk.two-handles-of-a-key
  side: sdk
  breaks: [L-99]
  what: asks the broker for a lease that this client holds already
  killed_by: [HANDLE-ONE-PER-ROUTE]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: line, taken := l.lines[key]
    put: |-
      line, taken := l.lines[key]
      taken = taken && !fault("sdk.two-handles-of-a-key")

- id: sdk.expired-not-released
  side: sdk
  breaks: [L-99]
  what: keeps what the broker still counts as held when a lease has expired here
  killed_by: [HANDLE-EXPIRED-AGAIN]
  edits:
  - file: generated/go/fitz/lease_handle.go
    find: if reason == sdk.LeaseLostExpired && cause == nil {
    put: if reason == sdk.LeaseLostExpired && cause == nil && !fault("sdk.expired-not-released") {

- id: sdk.lease-survives-session
  side: sdk
  breaks: [L-96]
  what: keeps leases when the session ends in which they were granted
  killed_by: [HANDLE-ENDS]
  edits:
  - file: generated/go/fitz/lease_handle.go
    find: l.lose(why, reason)
    put: |-
      if !fault("sdk.lease-survives-session") {
      	l.lose(why, reason)
      }

- id: sdk.no-margin
  side: sdk
  breaks: [L-95]
  what: counts a lease as held until the whole ttl is over
  killed_by: [HANDLE-DEADLINE]
  edits:
  - file: generated/go/fitz/base_clock.go
    find: func expiry(sent, ttl time.Duration) time.Duration {
    put: |-
      func expiry(sent, ttl time.Duration) time.Duration {
      	if fault("sdk.no-margin") {
      		return sent + ttl
      	}

- id: sdk.deadline-from-answer
  side: sdk
  breaks: [L-95]
  what: counts the ttl of a grant from its answer instead of its request
  killed_by: [HANDLE-DEADLINE]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: return a.hold(s, token, sent)
    put: |-
      if fault("sdk.deadline-from-answer") {
      	sent = c.clock.Now()
      }
      return a.hold(s, token, sent)

- id: sdk.renewed-from-answer
  side: sdk
  breaks: [L-95]
  what: counts the ttl of a renewal from its answer instead of its request
  killed_by: [HANDLE-SLOW-BROKER]
  edits:
  - file: generated/go/fitz/lease_handle.go
    find: h.renewed(sent, ttl)
    put: |-
      if fault("sdk.renewed-from-answer") {
      	sent = c.clock.Now()
      }
      h.renewed(sent, ttl)

- id: sdk.deadline-ignored
  side: sdk
  breaks: [L-96]
  what: keeps a lease beyond its deadline while the broker does not answer
  killed_by: [HANDLE-BLACKHOLE]
  edits:
  - file: generated/go/fitz/durable_tenure.go
    find: return now >= t.deadline
    put: return now >= t.deadline && !fault("sdk.deadline-ignored")

- id: sdk.silent-peer-kept
  side: sdk
  breaks: [L-96, W-66]
  what: keeps a session, and its leases, although the broker has answered nothing for so long that it may have ended it
  killed_by: [HANDLE-UNHEARD, WIRE-HEARTBEAT]
  edits:
  - file: generated/go/fitz/core_session.go
    find: return s.answered + time.Duration(silence*float64(s.heartbeat))
    put: |-
      if fault("sdk.silent-peer-kept") {
      	return s.engine.clock.Now() + time.Hour
      }
      return s.answered + time.Duration(silence*float64(s.heartbeat))

- id: sdk.no-renewal
  side: sdk
  breaks: [L-96]
  what: never renews
  killed_by: [HANDLE-RENEWAL]
  edits:
  - file: generated/go/fitz/durable_tenure.go
    find: t.engine.background(t.keeper.keep)
    put: |-
      if !fault("sdk.no-renewal") {
      	t.engine.background(t.keeper.keep)
      }

- id: sdk.renewed-token-ignored
  side: sdk
  breaks: [L-46]
  what: goes on with the token of the grant when a renewal brings another
  killed_by: [HANDLE-TOKEN]
  edits:
  - file: generated/go/fitz/lease_handle.go
    find: h.token = reply.FencingToken // L-46
    put: |-
      if !fault("sdk.renewed-token-ignored") {
      	h.token = reply.FencingToken
      }

- id: sdk.loss-ignored
  side: sdk
  breaks: [L-98]
  what: keeps a lease although a renewal is answered with its loss
  killed_by: [HANDLE-REFUSED]
  edits:
  - file: generated/go/fitz/lease_handle.go
    find: if reason := lostOf(err); reason != "" {
    put: if reason := lostOf(err); reason != "" && !fault("sdk.loss-ignored") {

- id: sdk.unknown-outcome-loses
  side: sdk
  breaks: [L-97]
  what: loses a lease when the outcome of a renewal is not known
  killed_by: [HANDLE-RENEW-RETRY]
  edits:
  - file: generated/go/fitz/lease_handle.go
    find: h.renewalFailed()
    put: |-
      h.renewalFailed()
      if fault("sdk.unknown-outcome-loses") {
      	go h.lose(sdk.LeaseLostExpired, err)
      }

- id: sdk.release-of-ended-sends
  side: sdk
  breaks: [L-107]
  what: sends RELEASE for a handle that has ended
  killed_by: [HANDLE-RELEASE]
  edits:
  - file: generated/go/fitz/lease_handle.go
    find: if !x.over(ErrReleased) {
    put: if !x.over(ErrReleased) && !fault("sdk.release-of-ended-sends") {

- id: sdk.scoped-releases-early
  side: sdk
  breaks: [L-105]
  what: releases the lease of a scoped form when it is cancelled, before its body has ended
  killed_by: [SCOPED-RELEASE]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: working, end, began := x.scope(ctx, x.Route(), functionHolder)
    put: |-
      working, end, began := x.scope(ctx, x.Route(), functionHolder)
      if fault("sdk.scoped-releases-early") {
      	context.AfterFunc(ctx, func() { _ = x.Release(context.WithoutCancel(ctx)) })
      }

- id: sdk.unknown-outcome-sent-again
  side: sdk
  breaks: [W-35]
  what: acquires again when the outcome of an acquire is unknown
  killed_by: [ERROR-CONN-LOST, BASIC-SESSION-LOST]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: 'case isUnsent(err): // another'
    put: 'case isUnsent(err) || fault("sdk.unknown-outcome-sent-again") && OutcomeOf(err) == sdk.OutcomeUnknown: // another'

- id: sdk.replies-by-order
  side: sdk
  breaks: [W-44]
  what: takes a reply for that of the oldest request of its type
  killed_by: [WIRE-REPLIES-MIXED, BASIC-SESSION-REPLIES]
  edits:
  - file: generated/go/fitz/core_session_requests.go
    find: r := s.pending[label]
    put: |-
      r := s.pending[label]
      for id, other := range s.pending {
      	if fault("sdk.replies-by-order") && r != nil && other.typ == typ && id < r.label {
      		r, label = other, id
      	}
      }

- id: sdk.cancel-not-sent
  side: sdk
  breaks: [W-71]
  what: gives up an acquire in line without asking the broker to cancel it
  killed_by: [CANCEL-QUEUED]
  edits:
  - file: generated/go/fitz/core_session_requests.go
    find: if r.queued != nil || r.typ.WaitsForWriter() ||
    put: if (r.queued != nil || r.typ.WaitsForWriter()) && !fault("sdk.cancel-not-sent") ||

- id: sdk.given-up-unbounded
  side: sdk
  breaks: [W-58]
  what: keeps any number of given-up requests that are not answered
  killed_by: [WIRE-GIVEN-UP]
  edits:
  - file: generated/go/fitz/core_session_requests.go
    find: tooMany := s.givenUp > bounds.SDKCancelledMax
    put: tooMany := s.givenUp > bounds.SDKCancelledMax && !fault("sdk.given-up-unbounded")

- id: sdk.given-up-frees-slot
  side: sdk
  breaks: [W-58]
  what: frees the slot of every abandoned request, however many are not answered
  killed_by: [WIRE-GIVEN-UP-SLOTS]
  edits:
  - file: generated/go/fitz/core_session_requests.go
    find: s.givenUp <= cap(s.slots) {
    put: s.givenUp <= cap(s.slots) || fault("sdk.given-up-frees-slot") {

- id: sdk.in-flight-unbounded
  side: sdk
  breaks: [W-57]
  what: sends any number of requests at a time
  killed_by: [WIRE-IN-FLIGHT]
  edits:
  - file: generated/go/fitz/core_session.go
    find: 'slots:   make(chan struct{}, c.options.limits.InFlight)'
    put: 'slots:   make(chan struct{}, c.options.limits.InFlight+map[bool]int{true: 1 << 16}[fault("sdk.in-flight-unbounded")])'

- id: sdk.queue-unbounded
  side: sdk
  breaks: [W-57]
  what: queues any number of requests
  killed_by: [WIRE-IN-FLIGHT]
  edits:
  - file: generated/go/fitz/core_engine.go
    find: if c.waiting >= limits.Queue ||
    put: if c.waiting >= limits.Queue && !fault("sdk.queue-unbounded") ||

- id: sdk.pong-of-another-nonce
  side: sdk
  breaks: [W-65]
  what: answers PING with another nonce
  killed_by: [WIRE-PING]
  edits:
  - file: generated/go/fitz/core_session_io.go
    find: return s.pong(m.Nonce)
    put: |-
      if fault("sdk.pong-of-another-nonce") {
      	m.Nonce++
      }
      return s.pong(m.Nonce)

- id: sdk.no-heartbeat
  side: sdk
  breaks: [W-66]
  what: never sends PING
  killed_by: [WIRE-HEARTBEAT]
  edits:
  - file: generated/go/fitz/core_session.go
    find: 's.enqueue(appendControl(nil, wire.TypePing, &wire.Ping{Nonce: s.nonce}))'
    put: |-
      if !fault("sdk.no-heartbeat") {
      	s.enqueue(appendControl(nil, wire.TypePing, &wire.Ping{Nonce: s.nonce}))
      }

- id: sdk.goaway-ignored
  side: sdk
  breaks: [W-67]
  what: ignores that the broker announces its end
  killed_by: [WIRE-GOAWAY]
  edits:
  - file: generated/go/fitz/core_session_io.go
    find: 'case s.leaving <- m:'
    put: 'case map[bool]chan wire.Goaway{false: s.leaving}[fault("sdk.goaway-ignored")] <- m:'

- id: sdk.first-address-only
  side: sdk
  breaks: [W-25, W-26]
  what: tries only the first address of a list
  killed_by: [CLIENT-ADDRESSES]
  edits:
  - file: generated/go/fitz/core_dial.go
    find: for i := range count {
    put: |-
      for i := range count {
      	if i > 0 && fault("sdk.first-address-only") {
      		break
      	}

- id: sdk.backoff-never-grows
  side: sdk
  breaks: [W-27]
  what: starts the backoff over for every new broker lifetime, also in a crash loop
  killed_by: [CLIENT-FAILOVERS]
  edits:
  - file: generated/go/fitz/core_engine.go
    find: lasted >= failoverSession
    put: (lasted >= failoverSession || fault("sdk.backoff-never-grows"))

- id: sdk.pin-unchecked
  side: sdk
  breaks: [W-29]
  what: trusts any key when the address pins one
  killed_by: [TLS-PINNED]
  edits:
  - file: generated/go/fitz/core_tls.go
    find: if key != pin {
    put: if key != pin && !fault("sdk.pin-unchecked") {

- id: sdk.sub-ended-ignored
  side: sdk
  breaks: [L-75, W-68]
  what: ignores that the broker has ended a registration
  killed_by: [FEED-ENDED, OBS-042]
  edits:
  - file: generated/go/fitz/core_session_io.go
    find: return s.registrationEnded(value)
    put: |-
      if fault("sdk.sub-ended-ignored") {
      	return nil
      }
      return s.registrationEnded(value)

- id: sdk.refused-token-sent-again
  side: sdk
  breaks: [A-05]
  what: connects again with the token that was refused
  killed_by: [TOKEN-EXPIRED-RECONNECT]
  edits:
  - file: generated/go/fitz/core_dial.go
    find: if !c.again {
    put: if !c.again && !(fault("sdk.refused-token-sent-again") && c.refusals > 0) {

- id: sdk.refusal-ends-client
  side: sdk
  breaks: [A-05]
  what: gives up when a token is refused at a reconnect
  killed_by: [CLIENT-AUTH-LATER]
  edits:
  - file: generated/go/fitz/core_engine.go
    find: 'c.event(Event{Name: sdk.EventConnectFailed, Err: reason, Count: uint64(failures + 1)})'
    put: |-
      if fault("sdk.refusal-ends-client") && CodeOf(reason) == sdk.CodeAuthRejected {
      	<-c.life.Done()
      }

- id: sdk.expired-fixed-token-retried
  side: sdk
  breaks: [A-05]
  what: keeps sending a fixed JWT that has expired
  killed_by: [TOKEN-FIXED-EXPIRED, TOKEN-FIXED-WAITING]
  edits:
  - file: generated/go/fitz/core_outage.go
    find: return c.options.fixedToken &&
    put: return c.options.fixedToken && !fault("sdk.expired-fixed-token-retried") &&

- id: sdk.any-rejection-locks-out
  side: sdk
  breaks: [A-05]
  what: gives up when a fixed JWT is rejected for a reason that may pass
  killed_by: [TOKEN-FIXED-WAITING]
  edits:
  - file: generated/go/fitz/core_outage.go
    find: CodeOf(errors.Unwrap(err)) == sdk.CodeTokenExpired
    put: (CodeOf(errors.Unwrap(err)) == sdk.CodeTokenExpired || fault("sdk.any-rejection-locks-out"))

- id: sdk.token-source-locks-out
  side: sdk
  breaks: [A-05]
  what: gives up when a token source returns an expired JWT
  killed_by: [TOKEN-EXPIRED-RECONNECT]
  edits:
  - file: generated/go/fitz/core_options.go
    find: o.token, o.fixedToken = source, false
    put: o.token, o.fixedToken = source, fault("sdk.token-source-locks-out")

- id: sdk.silence-ends-client
  side: sdk
  breaks: [A-06, C-60]
  what: gives up when a connection ends without a hello
  killed_by: [CLIENT-PROXY]
  edits:
  - file: generated/go/fitz/core_engine.go
    find: if err == nil || ctx.Err() != nil {
    put: |-
      if err != nil && fault("sdk.silence-ends-client") {
      	<-c.life.Done()
      }
      if err == nil || ctx.Err() != nil {

- id: sdk.capabilities-unchecked
  side: sdk
  breaks: [C-61]
  what: is ready with a broker that lacks what it needs
  killed_by: [CLIENT-UNSUPPORTED]
  edits:
  - file: generated/go/fitz/core_session.go
    find: missing := wire.RequiredCapabilities &^ s.hello.AllCapabilities(); missing != 0
    put: missing := wire.RequiredCapabilities &^ s.hello.AllCapabilities(); missing != 0 && !fault("sdk.capabilities-unchecked")

- id: sdk.token-shown
  side: sdk
  breaks: [E-03]
  what: shows a token in the text of an error
  killed_by: [TOKEN-SOURCE-FAILS]
  edits:
  - file: generated/go/fitz/base_error.go
    find: func hide(text, token string) string {
    put: |-
      func hide(text, token string) string {
      	if fault("sdk.token-shown") {
      		return text
      	}

- id: sdk.shared-registration-ended
  side: sdk
  breaks: [OB-18]
  what: unsubscribes although another user of the same selector is left
  killed_by: [OBS-095]
  edits:
  - file: generated/go/fitz/core_registration.go
    find: if len(r.watchers) > 0 {
    put: if len(r.watchers) > 0 && !fault("sdk.shared-registration-ended") {

- id: sdk.unwatch-without-unsubscribe
  side: sdk
  breaks: [OB-66]
  what: does not unsubscribe when the last user of a selector has left
  killed_by: [OBS-073, FEED-OVERFLOW]
  edits:
  - file: generated/go/fitz/core_registration.go
    find: |-
      if !r.over &&
    put: |-
      if !r.over && !fault("sdk.unwatch-without-unsubscribe") &&

- id: sdk.undecodable-change-ignored
  side: sdk
  breaks: [OB-30, L-75]
  what: ignores changes that do not decode
  killed_by: [FEED-MALFORMED, OBS-047]
  edits:
  - file: generated/go/fitz/core_registration.go
    find: for _, r := range hit {
    put: |-
      if fault("sdk.undecodable-change-ignored") {
      	hit = nil
      }
      for _, r := range hit {

- id: sdk.lost-subscription-silent
  side: sdk
  breaks: [L-75, OB-30]
  what: does not report that registrations have ended with their session
  killed_by: [FEED-DISCONNECT, OBS-040]
  edits:
  - file: generated/go/fitz/core_session.go
    find: for _, r := range registrations {
    put: |-
      if fault("sdk.lost-subscription-silent") {
      	registrations = nil
      }
      for _, r := range registrations {

- id: sdk.overflow-silent
  side: sdk
  breaks: [L-75]
  what: drops changes that a slow reader leaves no room for, without an end
  killed_by: [FEED-OVERFLOW]
  edits:
  - file: generated/go/fitz/lease_subscription.go
    find: if s.unwatch(selector, w) {
    put: if !fault("sdk.overflow-silent") && s.unwatch(selector, w) {

- id: observer.revision-ignored
  side: sdk
  breaks: [OB-20]
  what: applies changes that are not newer than the view
  killed_by: [OBS-008]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: delete(o.drift, change.Route)
    put: |-
      delete(o.drift, change.Route)
      if fault("observer.revision-ignored") {
      	o.revision = 0
      }

- id: observer.no-periodic-listing
  side: sdk
  breaks: [OB-41]
  what: lists only once
  killed_by: [OBS-030]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: failures = 0
    put: |-
      failures = 0
      if fault("observer.no-periodic-listing") {
      	wait = time.Hour
      }

- id: observer.first-page-only
  side: sdk
  breaks: [OB-12]
  what: installs the first page of a listing
  killed_by: [OBS-015]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: revision = page.revision
    put: |-
      revision = page.revision
      if fault("observer.first-page-only") {
      	break
      }

- id: observer.silent-replacement
  side: sdk
  breaks: [OB-35]
  what: replaces the view after a gap without the differences
  killed_by: [OBS-040]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: changes = append(changes, o.change(before, after))
    put: |-
      if !fault("observer.silent-replacement") {
      	changes = append(changes, o.change(before, after))
      }

- id: observer.options-unchecked
  side: sdk
  breaks: [OB-04]
  what: accepts options outside of their ranges
  killed_by: [OBS-071]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: options, bad := o.check()
    put: |-
      options, bad := o.check()
      	if fault("observer.options-unchecked") {
      		bad = nil
      	}

- id: observer.list-before-subscribe
  side: sdk
  breaks: [OB-10]
  what: lists before its subscription is answered
  killed_by: [OBS-002]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: o.begin(w, s.lifetime())
    put: |-
      o.begin(w, s.lifetime())
      	if fault("observer.list-before-subscribe") {
      		_ = o.list(ctx, s)
      	}

- id: observer.recovery-waits
  side: sdk
  breaks: [OB-33]
  what: lets the recovery of a gap wait for an interval
  killed_by: [OBS-053]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: began := o.engine.clock.Now()
    put: |-
      began := o.engine.clock.Now()
      		if attempt > 0 && fault("observer.recovery-waits") {
      			_ = sleep(o.life, o.engine.clock, o.options.interval())
      		}

- id: observer.backoff-does-not-grow
  side: sdk
  breaks: [OB-43]
  what: waits equally long before each attempt of a listing that fails
  killed_by: [OB-43]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: wait = o.engine.delay(sdk.DefaultGapBackoff, failures)
    put: |-
      wait = o.engine.delay(sdk.DefaultGapBackoff, failures)
      			if fault("observer.backoff-does-not-grow") {
      				wait = o.engine.delay(sdk.DefaultGapBackoff, 0)
      			}

- id: observer.change-during-listing-lost
  side: sdk
  breaks: [OB-13]
  what: forgets what changes while a listing runs
  killed_by: [OBS-005, OBS-007]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: next = slices.DeleteFunc(next,
    put: |-
      if fault("observer.change-during-listing-lost") {
      	o.changed = map[string]pushed{}
      }
      next = slices.DeleteFunc(next,

- id: observer.changes-ignored
  side: sdk
  breaks: [OB-13, OB-20]
  what: takes no notice of changes
  killed_by: [OBS-006]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: 'next := pushed{revision: change.Revision}'
    put: |-
      if fault("observer.changes-ignored") {
      	return
      }
      next := pushed{revision: change.Revision}

- id: observer.changes-not-applied
  side: sdk
  breaks: [OB-20]
  what: waits for the next listing with every change
  killed_by: [OBS-008, OBS-020, OBS-021, OBS-022, OBS-023, OBS-024, OBS-049]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: if !o.live || change.Revision <= o.revision {
    put: if !o.live || change.Revision <= o.revision || fault("observer.changes-not-applied") {

- id: observer.repeated-item-accepted
  side: sdk
  breaks: [OB-12]
  what: accepts a route twice in one listing
  killed_by: [OB-16-REPEATED]
  edits:
  - file: generated/go/fitz/lease_inventory.go
    find: if found[i].Route == found[i+1].Route {
    put: if found[i].Route == found[i+1].Route && !fault("observer.repeated-item-accepted") {

- id: observer.view-unbounded
  side: sdk
  breaks: [OB-37]
  what: keeps more leases than max_items
  killed_by: [OBS-082]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: len(o.view) == o.options.MaxItems {
    put: len(o.view) == o.options.MaxItems && !fault("observer.view-unbounded") {

- id: observer.changed-unbounded
  side: sdk
  breaks: [OB-14]
  what: remembers any number of changes while a listing runs
  killed_by: [OB-14]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: if len(o.changed) > o.options.MaxItems {
    put: if len(o.changed) > o.options.MaxItems && !fault("observer.changed-unbounded") {

- id: observer.restart-unnoticed
  side: sdk
  breaks: [OB-30]
  what: does not see that the next session is one of another broker process
  killed_by: [OB-30-RESTARTED]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: o.now.BrokerLifetime != lifetime {
    put: o.now.BrokerLifetime != lifetime && !fault("observer.restart-unnoticed") {

- id: observer.gap-unnoticed
  side: sdk
  breaks: [OB-30, OB-35]
  what: takes the view of before a gap for current
  killed_by: [OBS-040, OBS-041, OBS-042, OBS-047]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: |-
      if o.source != w || o.life.Err() != nil {
      		return
      	}
    put: |-
      if o.source != w || o.life.Err() != nil || fault("observer.gap-unnoticed") {
      		return
      	}

- id: observer.refusal-final
  side: sdk
  breaks: [OB-37]
  what: ends when a selector is refused that was accepted before
  killed_by: [OBS-080]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: if refused && o.version == 0 ||
    put: if refused && (o.version == 0 || fault("observer.refusal-final")) ||

- id: observer.close-keeps-registration
  side: sdk
  breaks: [OB-66]
  what: leaves its registration at the broker when it is closed
  killed_by: [OBS-073]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: 	defer s.unwatch(o.selector.String(), w)
    put: |-
      defer func() {
      		if !fault("observer.close-keeps-registration") {
      			s.unwatch(o.selector.String(), w)
      		}
      	}()

- id: observer.refresh-takes-running-listing
  side: sdk
  breaks: [OB-62]
  what: lets refresh return with a listing that began before it
  killed_by: [OBS-078]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: |-
      next := o.begun + 1
    put: |-
      next := o.begun + 1
      	if fault("observer.refresh-takes-running-listing") {
      		next--
      	}

- id: observer.renewals-emitted
  side: sdk
  breaks: [OB-53]
  what: emits a change for a renewal alone
  killed_by: [OBS-025]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: (!renewal || o.options.IncludeRenewals)
    put: (!renewal || o.options.IncludeRenewals || fault("observer.renewals-emitted"))

- id: observer.no-jitter
  side: sdk
  breaks: [OB-41]
  what: lists at exact intervals
  killed_by: [OBS-032]
  edits:
  - file: generated/go/fitz/lease_observer.go
    find: wait = time.Duration(float64(o.options.interval()) * spread)
    put: |-
      wait = time.Duration(float64(o.options.interval()) * spread)
      			if fault("observer.no-jitter") {
      				wait = o.options.interval()
      			}

- id: observer.overflow-silent
  side: sdk
  breaks: [OB-56]
  what: drops what a slow consumer has not read without a reset
  killed_by: [OBS-060]
  edits:
  - file: generated/go/fitz/lease_changes.go
    find: case place > next ||
    put: case place > next && !fault("observer.overflow-silent") ||

- id: pager.mixed-snapshots
  side: sdk
  breaks: [L-69, OB-12]
  what: accepts pages of two snapshots in one listing
  killed_by: [PAGER-IMPOSSIBLE, OBS-015]
  edits:
  - file: generated/go/fitz/lease_list.go
    find: 'next.at.SnapshotID != c.at.SnapshotID:'
    put: 'next.at.SnapshotID != c.at.SnapshotID && !fault("pager.mixed-snapshots"):'

- id: pager.stuck-cursor-accepted
  side: sdk
  breaks: [L-69, OB-12]
  what: accepts the cursor does not advance
  killed_by: [PAGER-IMPOSSIBLE, OBS-016]
  edits:
  - file: generated/go/fitz/lease_list.go
    find: 'next.at.Offset <= c.at.Offset:'
    put: 'next.at.Offset <= c.at.Offset && !fault("pager.stuck-cursor-accepted"):'

- id: pager.restarts-after-items
  side: sdk
  breaks: [L-69]
  what: starts a listing again of which items were given out
  killed_by: [PAGER-CURSOR]
  edits:
  - file: generated/go/fitz/lease_list.go
    find: |-
      err = after.follows(page.Cursor)
      			}
    put: |-
      err = after.follows(page.Cursor)
      			}
      			if err != nil && after != p.start && fault("pager.restarts-after-items") {
      				after = p.start
      				continue
      			}

- id: pager.stops-at-empty-page
  side: sdk
  breaks: [L-59]
  what: ends a listing at an empty page
  killed_by: [PAGER-EMPTY-PAGE]
  edits:
  - file: generated/go/fitz/lease_list.go
    find: if !yield(page, nil) || page.Cursor.IsZero()
    put: if !yield(page, nil) || page.Cursor.IsZero() || len(page.Items) == 0 && fault("pager.stops-at-empty-page")

- id: pager.listings-unbounded
  side: sdk
  breaks: [OB-29]
  what: runs any number of listings at a time
  killed_by: [OB-29]
  edits:
  - file: generated/go/fitz/lease_client.go
    find: bounds.SDKListParallelMax
    put: 'bounds.SDKListParallelMax+map[bool]int{true: 1 << 16}[fault("pager.listings-unbounded")]'

# Tokens, families and permissions.

- id: notice.prefix-matches
  side: broker
  breaks: [N-01, N-02]
  what: delivers to patterns that match only the beginning of a route
  killed_by: [NOTICE-MATCHES]
  edits:
  - file: broker/subscription/trie.go
    find: |-
      if v.whole &&
    put: |-
      if (v.whole || fault("notice.prefix-matches")) &&

- id: notice.echoes
  side: broker
  breaks: [N-17]
  what: ignores no_echo
  killed_by: [NOTICE-NO-ECHO, NOTICES-BUS, NOTICES-BUS-SLOW]
  edits:
  - file: broker/notice/family.go
    find: |-
      j.from != 0 && j.echoes(r)
    put: |-
      j.from != 0 && j.echoes(r) && !fault("notice.echoes")

- id: notice.echo-of-old-session
  side: broker
  breaks: [N-17]
  what: takes each session for a client of its own
  killed_by: [NOTICE-NO-ECHO, NOTICES-BUS-RESTORED]
  edits:
  - file: broker/session/client.go
    find: |-
      key != 0 &&
    put: |-
      key != 0 && !fault("notice.echo-of-old-session") &&

- id: notice.kinds-share-registration
  side: broker
  breaks: [N-17, W-91]
  what: answers a SUBSCRIBE with the registration that differs in no_echo
  killed_by: [NOTICE-NO-ECHO]
  edits:
  - file: broker/domain/registrations.go
    find: |-
      p.(NoEcho); !ok
    put: |-
      p.(NoEcho); !ok || fault("notice.kinds-share-registration")

- id: sdk.notice-key-per-session
  side: sdk
  breaks: [N-18]
  what: draws a new client key for each session
  killed_by: [NOTICES-BUS-RESTORED]
  edits:
  - file: generated/go/fitz/core_session.go
    find: |-
      hello.SetCapabilities(wanted)
    put: |-
      if fault("sdk.notice-key-per-session") { hello.ClientKey = newClientKey() }
      hello.SetCapabilities(wanted)

- id: notice.overtakes
  side: broker
  breaks: [N-03]
  what: serves a publish before earlier ones of its session
  killed_by: [NOTICE-SLICES]
  edits:
  - file: broker/notice/family.go
    find: |-
      l := f.lines[session]
    put: |-
      l := f.lines[session]
      if fault("notice.overtakes") { l = nil }

- id: notice.one-slice
  side: broker
  breaks: [N-07]
  what: serves only the first slice of a publish
  killed_by: [NOTICE-SLICES]
  edits:
  - file: broker/notice/family.go
    find: |-
      &steps); f.walk.Done() {
    put: |-
      &steps); f.walk.Done() || fault("notice.one-slice") {
      f.walk = walk{}

- id: notice.later-registrations
  side: broker
  breaks: [N-06]
  what: leaves the latest registration out
  killed_by: [NOTICE-UNSUBSCRIBE]
  edits:
  - file: broker/notice/family.go
    find: |-
      upTo: f.domain.feed.LastID()}
    put: |-
      upTo: f.domain.feed.LastID()}
      if fault("notice.later-registrations") { j.upTo-- }

- id: notice.never-full
  side: broker
  breaks: [N-07]
  what: takes publishes beyond domain_mailbox_bytes_max
  killed_by: [NOTICE-FULL]
  edits:
  - file: broker/notice/family.go
    find: |-
      > limits.DomainMailboxBytesMax
    put: |-
      > limits.DomainMailboxBytesMax && !fault("notice.never-full")

- id: notice.loss-ends
  side: broker
  breaks: [N-08]
  what: removes a registration whose notice finds no room
  killed_by: [NOTICE-NO-ROOM]
  edits:
  - file: broker/notice/family.go
    find: |-
      m.NotifyDroppedTotal.Inc()
    put: |-
      if fault("notice.loss-ends") { f.Remove(r) }
      m.NotifyDroppedTotal.Inc()

- id: notice.errors-for-all
  side: broker
  breaks: [N-04]
  what: sends every error frame to sessions that are not negotiated
  killed_by: [NOTICE-REFUSED]
  edits:
  - file: broker/notice/domain.go
    find: |-
      case !s.Negotiated() &&
    put: |-
      case !s.Negotiated() && !fault("notice.errors-for-all") &&

- id: notice.silent-denial
  side: broker
  breaks: [N-04]
  what: sends no denial to sessions that are not negotiated
  killed_by: [NOTICE-DENIED]
  edits:
  - file: broker/notice/domain.go
    find: |-
      code != wire.CodeNoticeUnauthorized
    put: |-
      (code != wire.CodeNoticeUnauthorized || fault("notice.silent-denial"))

- id: notice.silent-refusal
  side: broker
  breaks: [N-05, N-10]
  what: answers a barrier without the error frames in front of it
  killed_by: [NOTICE-LARGEST]
  edits:
  - file: broker/notice/domain.go
    find: |-
      s.Refuse(call, code, text)
    put: |-
      if call.Type != wire.TypeNoticePublish || !fault("notice.silent-refusal") { s.Refuse(call, code, text) }

- id: notice.label-dropped
  side: broker
  breaks: [W-53]
  what: sends the error frame of a PUBLISH without its label
  killed_by: [NOTICE-REFUSED]
  edits:
  - file: broker/notice/domain.go
    find: |-
      d.requests.Failed(call.Type, code)
    put: |-
      d.requests.Failed(call.Type, code)
      if fault("notice.label-dropped") { call.Label = 0 }

- id: notice.route-cut
  side: broker
  breaks: [N-11]
  what: names a route that does not fit the message
  killed_by: [NOTICE-DENIED]
  edits:
  - file: broker/notice/domain.go
    find: |-
      len(named) <= bounds.ErrorMessageMax
    put: |-
      (len(named) <= bounds.ErrorMessageMax || fault("notice.route-cut"))

- id: notice.foreign-id
  side: broker
  breaks: [N-09]
  what: lets a session end the registration of another
  killed_by: [NOTICE-UNSUBSCRIBE]
  edits:
  - file: broker/notice/domain.go
    find: |-
      b.Family.Remove(b.Family.ByID(s.Number(), req.SubscriptionID))
    put: |-
      b.Family.Remove(b.Family.ByID(s.Number(), req.SubscriptionID))
      for _, other := range b.Family.Sessions() {
      	if fault("notice.foreign-id") { b.Family.Remove(b.Family.ByID(other, req.SubscriptionID)) }
      }

- id: notice.one-family
  side: broker
  breaks: [N-02]
  what: serves all families as one
  killed_by: [NOTICE-DENIED]
  edits:
  - file: broker/notice/domain.go
    find: |-
      b := d.Mailbox(s.Family())
    put: |-
      b := d.Mailbox(s.Family())
      if fault("notice.one-family") { b = d.Mailbox(1) }

- id: sdk.notice-no-window
  side: sdk
  breaks: [N-12]
  what: publishes without waiting for the broker
  killed_by: [NOTICES-WINDOW]
  edits:
  - file: generated/go/fitz/core_window.go
    find: |-
      full := s.window.used() >= bounds.SDKPublishWindowBytes
    put: |-
      full := s.window.used() >= bounds.SDKPublishWindowBytes && !fault("sdk.notice-no-window")

- id: sdk.notice-flush-forgets-loss
  side: sdk
  breaks: [N-13]
  what: flushes with success after a session has ended with unconfirmed notices
  killed_by: [NOTICES-UNCONFIRMED]
  edits:
  - file: generated/go/fitz/notice_client.go
    find: |-
      || s.window.confirmed < s.published().sent
    put: |-
      || s.window.confirmed < s.published().sent && !fault("sdk.notice-flush-forgets-loss")

- id: sdk.notice-denial-forgotten
  side: sdk
  breaks: [N-19]
  what: sends the next publish to a route that the broker has denied
  killed_by: [NOTICES-AFTER-DENIAL]
  edits:
  - file: generated/go/fitz/notice_client.go
    find: if len(n.denied) < bounds.SDKRefusalsMax {
    put: if len(n.denied) < bounds.SDKRefusalsMax && !fault("sdk.notice-denial-forgotten") {

- id: sdk.notice-denial-kept
  side: sdk
  breaks: [N-19]
  what: fails every later publish to a route that the broker has denied
  killed_by: [NOTICES-AFTER-DENIAL]
  edits:
  - file: generated/go/fitz/notice_client.go
    find: delete(n.denied, route)
    put: |-
      if !fault("sdk.notice-denial-kept") {
      	delete(n.denied, route)
      }

- id: sdk.notice-losses-not-summed
  side: sdk
  breaks: [N-14]
  what: reports only the last notice that it dropped
  killed_by: [NOTICES-OVERFLOW]
  edits:
  - file: generated/go/fitz/core_subscription.go
    find: |-
      other.Lost += g.Lost
    put: |-
      if !fault("sdk.notice-losses-not-summed") { other.Lost += g.Lost }

- id: sdk.notice-gap-unreported
  side: sdk
  breaks: [N-15]
  what: restores a subscription without a gap
  killed_by: [NOTICES-OVERFLOW]
  edits:
  - file: generated/go/fitz/core_subscription.go
    find: |-
      func() { n.add(itemOrGap[T]{gap: gap}) }
    put: |-
      func() { if !fault("sdk.notice-gap-unreported") { n.add(itemOrGap[T]{gap: gap}) } }

- id: notice.lost-for-all
  side: broker
  breaks: [N-16]
  what: sends LOST to the sessions that are not negotiated, and not to the others
  killed_by: [NOTICE-NO-ROOM]
  edits:
  - file: broker/notice/losses.go
    find: r.Value.Negotiated()
    put: r.Value.Negotiated() != fault("notice.lost-for-all")

# Errors that a new client is likely to have. Only scenarios of the first level may be listed for them.

- id: basic.reject-is-retry
  side: sdk
  breaks: [Q-36]
  what: retries a message that the program rejects
  killed_by: [BASIC-QUEUE-REJECT]
  edits:
  - file: generated/go/fitz/queue_message.go
    find: |-
      return m.delivery.settle(ctx, wire.QueueOutcomeReject, reason, RetryOptions{})
    put: |-
      if fault("basic.reject-is-retry") { return m.Retry(ctx, reason, nil) }; return m.delivery.settle(ctx, wire.QueueOutcomeReject, reason, RetryOptions{})

- id: basic.snooze-is-retry
  side: sdk
  breaks: [Q-36]
  what: uses an attempt for a snooze
  killed_by: [BASIC-QUEUE-RETRY]
  edits:
  - file: generated/go/fitz/queue_message.go
    find: |-
      return m.delivery.settle(ctx, wire.QueueOutcomeSnooze, "", RetryOptions{Delay: delay})
    put: |-
      if fault("basic.snooze-is-retry") { return m.Retry(ctx, "", &RetryOptions{Delay: delay}) }; return m.delivery.settle(ctx, wire.QueueOutcomeSnooze, "", RetryOptions{Delay: delay})

- id: basic.stale-ignored
  side: sdk
  breaks: [Q-36]
  what: reports success for an outcome that the broker lists as stale
  killed_by: [BASIC-QUEUE-STALE]
  edits:
  - file: generated/go/fitz/queue_message.go
    find: |-
      len(reply.Stale) > 0
    put: |-
      len(reply.Stale) > 0 && !fault("basic.stale-ignored")

- id: basic.complete-by-settle
  side: sdk
  breaks: [Q-30]
  what: completes a received message that another worker has reserved
  killed_by: [BASIC-QUEUE-STALE]
  edits:
  - file: generated/go/fitz/queue_message.go
    find: |-
      if d.result.Load() != nil { // COMPLETE
    put: |-
      if d.result.Load() != nil || fault("basic.complete-by-settle") { // COMPLETE

- id: basic.receive-settles
  side: sdk
  breaks: [Q-30]
  what: receives with settles true, so that an expiry may use no attempt
  killed_by: [BASIC-QUEUE-EXPIRY]
  edits:
  - file: generated/go/fitz/queue_receive.go
    find: |-
      Settles: t.settles,
    put: |-
      Settles: t.settles || fault("basic.receive-settles"),

- id: basic.result-dropped
  side: sdk
  breaks: [Q-75]
  what: completes a job without its result
  killed_by: [BASIC-JOB-RESULT, BASIC-FLOW-CHILD]
  edits:
  - file: generated/go/fitz/queue_report.go
    find: |-
      result = &kept
    put: |-
      if !fault("basic.result-dropped") { result = &kept }

- id: basic.sleep-skipped
  side: sdk
  breaks: [Q-151]
  what: sends every timeout of a wait as zero, so that a sleep does not suspend the job
  killed_by: [BASIC-FLOW-SLEEP, FLOW-SDK-RECEIVED]
  edits:
  - file: generated/go/fitz/queue_method.go
    find: |-
      case *wire.QueueSetStepRequest, *wire.QueueAwaitStepRequest:
    put: |-
      case *wire.QueueSetStepRequest, *wire.QueueAwaitStepRequest:
      if wait, ok := m.(*wire.QueueAwaitStepRequest); ok && fault("basic.sleep-skipped") { wait.Timeout = 0 }

- id: basic.expected-offset-dropped
  side: sdk
  breaks: [S-60]
  what: appends without the writer's expected offset
  killed_by: [BASIC-STREAM-WRITER]
  edits:
  - file: generated/go/fitz/stream_client.go
    find: |-
      batch.ExpectedOffset, batch.HasExpectedOffset = optional(expected)
    put: |-
      if !fault("basic.expected-offset-dropped") { batch.ExpectedOffset, batch.HasExpectedOffset = optional(expected) }

- id: basic.metadata-dropped
  side: sdk
  breaks: [S-60]
  what: appends a record without its metadata
  killed_by: [BASIC-STREAM-READ]
  edits:
  - file: generated/go/fitz/stream_client.go
    find: |-
      r.Body, r.Metadata, r.Discriminator = e.Body, e.Metadata, e.Type
    put: |-
      r.Body, r.Metadata, r.Discriminator = e.Body, e.Metadata, e.Type; if fault("basic.metadata-dropped") { r.Metadata = nil }

- id: basic.notice-body-cut
  side: sdk
  breaks: [N-12]
  what: publishes a body only up to its first zero byte
  killed_by: [BASIC-NOTICE-ORDER]
  edits:
  - file: generated/go/fitz/notice_client.go
    find: |-
      c, op := n.engine, &sdk.NoticePublishOperation
    put: |-
      c, op := n.engine, &sdk.NoticePublishOperation; for i := 0; fault("basic.notice-body-cut") && i < len(body); i++ { if body[i] == 0 { body = body[:i] } }

# Calls.

- id: rpc.no-rotation
  side: broker
  breaks: [P-05]
  what: prefers the worker that had the last call
  killed_by: [RPC-ROTATION]
  edits:
  - file: broker/rpc/dispatch.go
    find: |-
      e.Value.(*worker).since < next.since
    put: |-
      (e.Value.(*worker).since < next.since) != fault("rpc.no-rotation")

- id: rpc.credit-lost
  side: broker
  breaks: [P-07]
  what: does not give credit back
  killed_by: [RPC-ROTATION]
  edits:
  - file: broker/rpc/workers.go
    find: |-
      w.running--; w.pool != nil
    put: |-
      w.running--; w.pool != nil && !fault("rpc.credit-lost")

- id: rpc.any-sequence
  side: broker
  breaks: [P-08]
  what: forwards frames out of sequence
  killed_by: [RPC-FRAMES]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      m.Sequence != c.sequence
    put: |-
      m.Sequence != c.sequence && !fault("rpc.any-sequence")

- id: rpc.same-id
  side: broker
  breaks: [P-10]
  what: gives a worker two calls under one id
  killed_by: [RPC-SAME-ID]
  edits:
  - file: broker/rpc/dispatch.go
    find: |-
      return other != nil
    put: |-
      return other != nil && !fault("rpc.same-id")

- id: rpc.empty-dropped
  side: broker
  breaks: [P-12]
  what: drops an empty last frame
  killed_by: [RPC-PLAIN]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      c == nil || c.caller == nil
    put: |-
      c == nil || c.caller == nil || fault("rpc.empty-dropped") && len(m.Body) == 0

- id: rpc.orphans
  side: broker
  breaks: [P-14, P-37]
  what: does not tell a worker that its caller is gone
  killed_by: [RPC-LEAVING]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      if f.cancel(c, why) ==
    put: |-
      if fault("rpc.orphans") { f.end(c); return }
      if f.cancel(c, why) ==

- id: rpc.not-to-itself
  side: broker
  breaks: [P-15]
  what: gives no session its own calls
  killed_by: [RPC-PLAIN]
  edits:
  - file: broker/rpc/dispatch.go
    find: |-
      f.confuses(c, e.Value.(*worker))
    put: |-
      (f.confuses(c, e.Value.(*worker)) || fault("rpc.not-to-itself") && e.Value.(*worker).session == c.caller.session)

- id: rpc.line-forgotten
  side: broker
  breaks: [P-18]
  what: does not show a new pattern the calls that wait
  killed_by: [RPC-LEAVING]
  edits:
  - file: broker/rpc/workers.go
    find: |-
      x.trie.Add(&p.entry)
    put: |-
      x.trie.Add(&p.entry)
      if fault("rpc.line-forgotten") { p.until = 0 }

- id: rpc.budget-extended
  side: broker
  breaks: [P-21]
  what: lets a frame extend a budget
  killed_by: [RPC-BUDGET]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      !c.budgeted
    put: |-
      !c.budgeted || fault("rpc.budget-extended")

- id: rpc.whole-budget
  side: broker
  breaks: [P-22]
  what: forwards the budget without taking the wait off
  killed_by: [RPC-BUDGET]
  edits:
  - file: broker/rpc/dispatch.go
    find: |-
      f.value = encoded(m.
    put: |-
      if fault("rpc.whole-budget") { m.Ext.Budget = uint32(c.deadline.Sub(c.came).Milliseconds()) }
      f.value = encoded(m.

- id: rpc.still-waits
  side: broker
  breaks: [P-30]
  what: leaves a cancelled call in line
  killed_by: [RPC-CANCEL]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      case c.worker == nil:
    put: |-
      case c.worker == nil && fault("rpc.still-waits"):
      return wire.RPCCancelStatusRemoved
      case c.worker == nil:

- id: rpc.early-credit
  side: broker
  breaks: [P-31, P-32]
  what: frees the credit of a cancelled call at once
  killed_by: [RPC-CANCEL]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      return wire.RPCCancelStatusSignalled
    put: |-
      if fault("rpc.early-credit") { f.end(c) }
      return wire.RPCCancelStatusSignalled

- id: rpc.done-ends-any
  side: broker
  breaks: [P-38]
  what: lets a worker acknowledge a call that is not cancelled
  killed_by: [RPC-CANCEL]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      c != nil && c.caller == nil
    put: |-
      c != nil && (c.caller == nil || fault("rpc.done-ends-any"))

- id: rpc.not-cancelled
  side: sdk
  breaks: [P-41]
  what: gives up a call without a word
  killed_by: [CALLS-CANCEL]
  edits:
  - file: generated/go/fitz/rpc_caller.go
    find: |-
      s.enqueue(appendControl(nil, wire.TypeRPCCancel, &m))
    put: |-
      if !fault("rpc.not-cancelled") { s.enqueue(appendControl(nil, wire.TypeRPCCancel, &m)) }

- id: rpc.result-as-failure
  side: sdk
  breaks: [P-45]
  what: sends a result that reads as a failure
  killed_by: [WORKER-PLAIN]
  edits:
  - file: generated/go/fitz/rpc_worker.go
    find: |-
      ; ambiguous {
    put: |-
      ; ambiguous && !fault("rpc.result-as-failure") {

- id: rpc.no-drain
  side: sdk
  breaks: [P-46]
  what: cancels the handlers of a worker that drains
  killed_by: [WORKER-DRAIN]
  edits:
  - file: generated/go/fitz/rpc_worker.go
    find: |-
      e := w.leave()
    put: |-
      e := w.leave()
      if fault("rpc.no-drain") { w.close() }

- id: rpc.id-kept
  side: broker
  breaks: [P-01]
  what: refuses the id of a call that has ended
  killed_by: [RPC-PLAIN]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      f.calls[name] != nil
    put: |-
      f.calls[name] != nil || fault("rpc.id-kept") && slices.Contains(f.party(s).finished, req.CallID)

- id: rpc.success-frame
  side: broker
  breaks: [P-02]
  what: confirms a call with a frame
  killed_by: [RPC-PLAIN]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      if code == 0 {
    put: |-
      if code == 0 {
      if fault("rpc.success-frame") { answer(s, wire.TypeRPCResponse, encoded((&wire.RPCResponse{CallID: c.id}).AppendValue(nil))) }

- id: rpc.waits-for-nobody
  side: broker
  breaks: [P-03, C-36]
  what: lets a call without a worker wait
  killed_by: [RPC-LEAVING, RPC-REFUSED]
  edits:
  - file: broker/rpc/maintenance.go
    find: |-
      !f.isServed(c)
    put: |-
      !f.isServed(c) && !fault("rpc.waits-for-nobody")

- id: rpc.terms-replaced
  side: broker
  breaks: [P-04]
  what: takes the credit of a repeated registration
  killed_by: [RPC-ROTATION]
  edits:
  - file: broker/rpc/domain.go
    find: |-
      f.Subscribe(s, call, sel)
    put: |-
      if fault("rpc.terms-replaced") { f.Remove(f.ByText(s.Number(), sel.Text())) }
      f.Subscribe(s, call, sel)

- id: rpc.no-line
  side: broker
  breaks: [P-06]
  what: refuses a call that should wait
  killed_by: [RPC-ROTATION]
  edits:
  - file: broker/rpc/dispatch.go
    find: |-
      if f.waitingOn(r)
    put: |-
      if fault("rpc.no-line") || f.waitingOn(r)

- id: rpc.foreign-frames
  side: broker
  breaks: [P-09]
  what: takes frames from the caller
  killed_by: [RPC-FRAMES]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      c := f.invocations[key{s.Number(), m.CallID}]
    put: |-
      c := f.invocations[key{s.Number(), m.CallID}]
      if c == nil && fault("rpc.foreign-frames") { c = f.calls[key{s.Number(), m.CallID}] }

- id: rpc.leaving-ends-calls
  side: broker
  breaks: [P-13]
  what: ends running calls at a 301
  killed_by: [RPC-LEAVING]
  edits:
  - file: broker/rpc/domain.go
    find: |-
      s.Reply(call, unsubscribed)
    put: |-
      if fault("rpc.leaving-ends-calls") { f.close(s) }
      s.Reply(call, unsubscribed)

- id: rpc.largest-cut
  side: broker
  breaks: [P-16]
  what: cuts the largest frame
  killed_by: [RPC-REFUSED]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      c.sequence++
    put: |-
      c.sequence++
      if fault("rpc.largest-cut") && len(m.Body) == bounds.RPCResponseBodyMax { m.Body = m.Body[1:] }

- id: rpc.one-place-more
  side: broker
  breaks: [P-17]
  what: lets one call more run or wait
  killed_by: [RPC-BOUNDS]
  edits:
  - file: broker/rpc/domain.go
    find: |-
      d.waiting, d.running = share.NewPool(
    put: |-
      if fault("rpc.one-place-more") { limits.RPCPendingMax++; limits.RPCRunningMax++ }
      d.waiting, d.running = share.NewPool(

- id: rpc.frames-lost
  side: broker
  breaks: [P-19]
  what: drops frames for a caller without room
  killed_by: [RPC-UNREAD]
  edits:
  - file: broker/rpc/domain.go
    find: |-
      == peer.Full
    put: |-
      == peer.Full && !fault("rpc.frames-lost")

- id: rpc.idle-from-start
  side: broker
  breaks: [P-20]
  what: counts the idle time from the start
  killed_by: [RPC-IDLE]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      c.deadline = f.now.Add(domain.Ms(f.domain.limits.RPCTimeoutMs))
    put: |-
      if !fault("rpc.idle-from-start") { c.deadline = f.now.Add(domain.Ms(f.domain.limits.RPCTimeoutMs)) }

- id: rpc.slow-handler-closes
  side: broker
  breaks: [P-32]
  what: closes a session that has asked for slow handlers after the grace
  killed_by: [WORKER-SLOW]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      !c.worker.session.Wants(wire.CapSlowHandlers)
    put: |-
      !c.worker.session.Wants(wire.CapSlowHandlers) || fault("rpc.slow-handler-closes")

- id: rpc.no-deadline
  side: broker
  breaks: [P-23, P-24]
  what: lets calls pass their deadline
  killed_by: [RPC-IDLE]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      f.expire(c)
    put: |-
      if !fault("rpc.no-deadline") { f.expire(c) }

- id: rpc.signal-to-all
  side: broker
  breaks: [P-33]
  what: signals a worker without cancellation
  killed_by: [RPC-CANCEL]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      !c.worker.cancellation
    put: |-
      !c.worker.cancellation && !fault("rpc.signal-to-all")

- id: rpc.finished-unknown
  side: broker
  breaks: [P-34, P-35]
  what: confuses finished calls with unknown ones
  killed_by: [RPC-CANCEL]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      slices.Contains(f.party(s).finished, m.CallID)
    put: |-
      slices.Contains(f.party(s).finished, m.CallID) != fault("rpc.finished-unknown")

- id: rpc.signal-lost
  side: broker
  breaks: [P-36]
  what: reports a signal that found no room as passed on
  killed_by: [RPC-UNREAD]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      != peer.Enqueued
    put: |-
      != peer.Enqueued && !fault("rpc.signal-lost")

- id: rpc.malformed-closes
  side: broker
  breaks: [P-39]
  what: closes a session for a malformed 303 or 304
  killed_by: [RPC-FRAMES]
  edits:
  - file: broker/session/session.go
    find: |-
      s.hub.droppedRecord()
    put: |-
      if fault("rpc.malformed-closes") { return s.refuse(wire.CloseBadRecord) }
      s.hub.droppedRecord()

- id: rpc.failure-as-data
  side: sdk
  breaks: [P-11]
  what: returns a failure as the answer
  killed_by: [CALLS-CODES, BASIC-RPC-CALL]
  edits:
  - file: generated/go/fitz/rpc_caller.go
    find: |-
      m.Last && failed
    put: |-
      m.Last && failed && !fault("rpc.failure-as-data")

- id: rpc.last-frame-only
  side: sdk
  breaks: [P-40]
  what: returns only the last frame of an answer
  killed_by: [CALLS-PLAIN, BASIC-RPC-CALL]
  edits:
  - file: generated/go/fitz/rpc_caller.go
    find: |-
      answer != nil
    put: |-
      answer != nil && !fault("rpc.last-frame-only")

- id: rpc.holes
  side: sdk
  breaks: [P-42]
  what: takes frames out of sequence
  killed_by: [CALLS-LOST]
  edits:
  - file: generated/go/fitz/rpc_caller.go
    find: |-
      m.Sequence != call.sequence
    put: |-
      m.Sequence != call.sequence && !fault("rpc.holes")

- id: rpc.resent-after-a-frame
  side: sdk
  breaks: [P-43]
  what: resends a call that a worker has begun to answer
  killed_by: [CALLS-RESENT]
  edits:
  - file: generated/go/fitz/rpc_caller.go
    find: |-
      call.sequence == 0
    put: |-
      (call.sequence == 0 || fault("rpc.resent-after-a-frame"))

- id: rpc.handlers-go-on
  side: sdk
  breaks: [P-43]
  what: lets handlers outlast their session
  killed_by: [WORKER-RESTORED]
  edits:
  - file: generated/go/fitz/rpc_client.go
    find: |-
      r.cancel()
    put: |-
      if !fault("rpc.handlers-go-on") { r.cancel() }

- id: rpc.served-twice
  side: sdk
  breaks: [P-44]
  what: serves a pattern twice
  killed_by: [WORKER-PATTERNS]
  edits:
  - file: generated/go/fitz/rpc_worker.go
    find: |-
      ; taken {
    put: |-
      ; taken && !fault("rpc.served-twice") {

- id: transfer.session-never-closes
  side: sdk
  breaks: [T-40]
  what: keeps the second session open although it is idle
  killed_by: [TRANSFER-SDK-SESSION]
  edits:
  - file: generated/go/fitz/transfer_link.go
    find: "if own.users > 0 {\n\t\treturn never, false"
    put: "if own.users > 0 || fault(\"transfer.session-never-closes\") {\n\t\treturn never, false"

- id: ticket.new-each-time
  side: broker
  breaks: [T-50]
  what: issues another ticket for each TICKET
  killed_by: [BLOCKS-TICKET]
  edits:
  - file: broker/session/ticket.go
    find: |-
      if s.ticketing.ticket == nil {
    put: |-
      if s.ticketing.ticket == nil || fault("ticket.new-each-time") {

- id: ticket.grants-everything
  side: broker
  breaks: [T-51]
  what: gives a ticket's session every permission
  killed_by: [BLOCKS-TICKET]
  edits:
  - file: broker/session/ticket.go
    find: |-
      s.identity.Store(t.main.identity.Load())
    put: |-
      s.identity.Store(t.main.identity.Load()); if fault("ticket.grants-everything") { s.grant(h.anonymous) }

- id: ticket.ends-in-drain
  side: broker
  breaks: [T-52]
  what: closes a ticket's sessions although their main session left after GOAWAY
  killed_by: [TRANSFER-SDK-DRAIN]
  edits:
  - file: broker/session/ticket.go
    find: |-
      if graceEnd == 0 || left <= 0 {
    put: |-
      if graceEnd == 0 || left <= 0 || fault("ticket.ends-in-drain") {

- id: transfer.asks-token-source
  side: sdk
  breaks: [T-53]
  what: presents a JWT in the second session in place of a ticket
  killed_by: [TRANSFER-SDK-TICKET]
  edits:
  - file: generated/go/fitz/transfer_ticket.go
    find: |-
      main.token == "" {
    put: |-
      main.token == "" || fault("transfer.asks-token-source") {

- id: transfer.bodies-share-slots
  side: sdk
  breaks: [T-54]
  what: lets a large body wait behind attachments
  killed_by: [TRANSFER-SDK-SLOTS]
  edits:
  - file: generated/go/fitz/transfer_slots.go
    find: |-
      p := c.slotsFor(use, what)
    put: |-
      if fault("transfer.bodies-share-slots") { what = bodyContent }; p := c.slotsFor(use, what)

- id: transfer.progress-ignored
  side: sdk
  breaks: [T-54]
  what: fails a wait for a slot although its holders move
  killed_by: [TRANSFER-SDK-SLOTS]
  edits:
  - file: generated/go/fitz/transfer_flow.go
    find: |-
      if t.slots != nil {
    put: |-
      if t.slots != nil && !fault("transfer.progress-ignored") {

- id: body.failure-uses-attempt
  side: sdk
  breaks: [T-46]
  what: retries a job whose body could not be fetched
  killed_by: [BODY-SDK-UNFETCHED]
  edits:
  - file: generated/go/fitz/queue_job.go
    find: |-
      return j.fetchesBody && !crashed
    put: |-
      return j.fetchesBody && !crashed && !fault("body.failure-uses-attempt")

- id: transfer.failure-is-end
  side: sdk
  breaks: [T-41]
  what: takes the failure of a source for its end
  killed_by: [TRANSFER-SDK-FAILURES]
  edits:
  - file: generated/go/fitz/transfer_upload.go
    find: |-
      t.sourceEnded = err == io.EOF
    put: |-
      t.sourceEnded = err == io.EOF || err != nil && fault("transfer.failure-is-end")

- id: transfer.unchecked
  side: sdk
  breaks: [T-42]
  what: hands on a block without checking its checksum
  killed_by: [TRANSFER-SDK-FAILURES]
  edits:
  - file: generated/go/fitz/transfer_download.go
    find: |-
      != reply.Crc {
    put: |-
      != reply.Crc && !fault("transfer.unchecked") {

- id: transfer.not-resumed
  side: sdk
  breaks: [T-43]
  what: fails a file when its connection is lost
  killed_by: [TRANSFER-SDK-RESUME]
  edits:
  - file: generated/go/fitz/transfer_flow.go
    find: |-
      if t.pipe {
    put: |-
      if t.pipe || fault("transfer.not-resumed") {

- id: body.unlimited
  side: sdk
  breaks: [T-44]
  what: sends a body above body_max
  killed_by: [BODY-SDK-QUEUE]
  edits:
  - file: generated/go/fitz/transfer_bodies.go
    find: |-
      int64(len(body)) > most {
    put: |-
      int64(len(body)) > most && !fault("body.unlimited") {

- id: body.not-fetched
  side: sdk
  breaks: [T-45]
  what: returns a large value as an empty one
  killed_by: [BODY-SDK-STORED, BASIC-TRANSFER-BODY]
  edits:
  - file: generated/go/fitz/transfer_bodies.go
    find: |-
      if p.body == nil {
    put: |-
      if p.body == nil || fault("body.not-fetched") {

- id: body.failure-reaches-handler
  side: sdk
  breaks: [T-46]
  what: calls the handler although the body could not be fetched
  killed_by: [BODY-SDK-UNFETCHED]
  edits:
  - file: generated/go/fitz/queue_job.go
    find: "if err == nil {\n\t\tj.watched.Context"
    put: "if err == nil || fault(\"body.failure-reaches-handler\") {\n\t\tj.watched.Context"

- id: call.upload-times-out
  side: sdk
  breaks: [T-47]
  what: gives a call with an attachment the default timeout
  killed_by: [ATTACHMENT-SDK-CALLS]
  edits:
  - file: generated/go/fitz/rpc_caller.go
    find: |-
      joined && !o.streams())
    put: |-
      joined && (!o.streams() || fault("call.upload-times-out")))

- id: call.request-not-fetched
  side: sdk
  breaks: [T-48]
  what: gives a handler an empty body in place of a large one
  killed_by: [BODY-SDK-CALLS]
  edits:
  - file: generated/go/fitz/rpc_pipes.go
    find: |-
      if r.largeBody != nil {
    put: |-
      if r.largeBody != nil && !fault("call.request-not-fetched") {

- id: attachment.always-asked
  side: sdk
  breaks: [T-49]
  what: takes messages with an attachment although the program has not asked
  killed_by: [ATTACHMENT-SDK-STORED]
  edits:
  - file: generated/go/fitz/queue_receive.go
    find: |-
      Attachments: t.Attachments, HasAttachments: t.Attachments,
    put: |-
      Attachments: true, HasAttachments: t.Attachments || fault("attachment.always-asked"),

- id: sync.restart-unseen
  side: sdk
  breaks: [X-25]
  what: lets sync succeed although a restart may have lost earlier writes
  killed_by: [SYNC-SDK]
  edits:
  - file: generated/go/fitz/durable_levels.go
    find: |-
      if u.unsure {
    put: |-
      if u.unsure && !fault("sync.restart-unseen") {

- id: outbox.unbounded
  side: sdk
  breaks: [X-26]
  what: takes messages beyond its limits
  killed_by: [OUTBOX-SDK-FULL]
  edits:
  - file: generated/go/fitz/queue_outbox.go
    find: |-
      ; held == 0 ||
    put: |-
      ; held == 0 || fault("outbox.unbounded") ||

- id: outbox.accepted-is-stored
  side: sdk
  breaks: [X-27, X-29]
  what: counts a message as stored without a SYNC
  killed_by: [OUTBOX-SDK-ORDER]
  edits:
  - file: generated/go/fitz/queue_outbox_sender.go
    find: |-
      if accepted > 0 &&
    put: |-
      if accepted > 0 && !fault("outbox.accepted-is-stored") &&

- id: outbox.repeats-under-expired-key
  side: sdk
  breaks: [X-28]
  what: repeats sequence 0 although the broker may have forgotten the key
  killed_by: [OUTBOX-SDK-OUTAGE]
  edits:
  - file: generated/go/fitz/queue_outbox_sender.go
    find: |-
      if sequence == 0 &&
    put: |-
      if sequence == 0 && !fault("outbox.repeats-under-expired-key") &&

- id: kv.two-writers
  side: broker
  breaks: [K-02]
  what: lets a second writer open a route
  killed_by: [KV-TRANSACTIONS]
  edits:
  - file: broker/kv/family.go
    find: |-
      case k == nil || k.writer == nil:
    put: |-
      case k == nil || k.writer == nil || fault("kv.two-writers"):

- id: kv.reader-sees-later
  side: broker
  breaks: [K-03]
  what: lets a read-only transaction see what is committed after its BEGIN
  killed_by: [KV-TRANSACTIONS]
  edits:
  - file: broker/kv/family.go
    find: |-
      t.committed.reader = t.snapshot.Reader
    put: |-
      t.committed.reader = t.snapshot.Reader
      if fault("kv.reader-sees-later") { t.committed = f.rows }

- id: kv.foreign-transaction
  side: broker
  breaks: [K-05]
  what: lets a session use the transaction of another
  killed_by: [KV-CHECKS]
  edits:
  - file: broker/kv/family.go
    find: |-
      open := f.sessions[session]
    put: |-
      open := f.sessions[session]
      for _, other := range f.sessions { if _, has := slices.BinarySearchFunc(other, id, byID); has && fault("kv.foreign-transaction") { open = other } }

- id: kv.insert-replaces
  side: broker
  breaks: [K-08]
  what: lets INSERT replace a key
  killed_by: [KV-TRANSACTIONS]
  edits:
  - file: broker/kv/transaction.go
    find: |-
      t.replyInsertError(call, key):
    put: |-
      !fault("kv.insert-replaces") && t.replyInsertError(call, key):

- id: kv.range-undone
  side: broker
  breaks: [K-04, K-09]
  what: leaves the deleted ranges out of a COMMIT
  killed_by: [KV-SCAN]
  edits:
  - file: broker/kv/transaction.go
    find: |-
      t.committed.change(&batch, store.Op{Verb: store.DeleteRange, Key: []byte(low), Value: []byte(high)})
    put: |-
      if !fault("kv.range-undone") { t.committed.change(&batch, store.Op{Verb: store.DeleteRange, Key: []byte(low), Value: []byte(high)}) }

- id: kv.one-keyspace
  side: broker
  breaks: [K-20]
  what: keeps the keys of all families together
  killed_by: [KV-DENIED]
  edits:
  - file: broker/kv/transaction.go
    find: |-
      return store.KVRows.Key(t.family.Number, t.route.Path(), key)
    put: |-
      if fault("kv.one-keyspace") { return store.KVRows.Key(1, t.route.Path(), key) }
      return store.KVRows.Key(t.family.Number, t.route.Path(), key)

- id: kv.version-ignored
  side: broker
  breaks: [K-40, K-41, K-42, K-43]
  what: lets a write pass whatever version it expects
  killed_by: [KV-ONE-REQUEST]
  edits:
  - file: broker/kv/write.go
    find: |-
      !w.Conditional || found == w.IfVersion || f.holds.fences(w):
    put: |-
      !w.Conditional || found == w.IfVersion || f.holds.fences(w) || fault("kv.version-ignored"):

- id: kv.ttl-ignored
  side: broker
  breaks: [K-44]
  what: stores a key without its time to live
  killed_by: [KV-ONE-REQUEST]
  edits:
  - file: broker/kv/expiry.go
    find: |-
      if ttlMs == 0 {
    put: |-
      if ttlMs == 0 || fault("kv.ttl-ignored") {

- id: kv.changes-ignore-the-prefix
  side: broker
  breaks: [K-50]
  what: tells a watcher of a key outside its prefix
  killed_by: [KV-CHANGES]
  edits:
  - file: broker/kv/index.go
    find: |-
      if strings.HasPrefix(key, candidate) {
    put: |-
      if strings.HasPrefix(key, candidate) || fault("kv.changes-ignore-the-prefix") {

- id: kv.no-reset
  side: broker
  breaks: [K-51]
  what: tells a watcher nothing of the changes that it has forgotten
  killed_by: [KV-CHANGES]
  edits:
  - file: broker/kv/changes.go
    find: |-
      if w.seen < j.forgotten {
    put: |-
      if w.seen < j.forgotten && !fault("kv.no-reset") {

- id: kv.get-many-stops
  side: broker
  breaks: [K-52]
  what: returns only the first entry of a GET_MANY
  killed_by: [KV-INCREMENT]
  edits:
  - file: broker/kv/many.go
    find: |-
      if room < 0 {
    put: |-
      if room < 0 || i > 0 && fault("kv.get-many-stops") {

- id: kv.increment-renews
  side: broker
  breaks: [K-53]
  what: gives an existing key the ttl of an increment
  killed_by: [KV-INCREMENT]
  edits:
  - file: broker/kv/increment.go
    find: |-
      if !w.before.present() {
    put: |-
      if !w.before.present() || fault("kv.increment-renews") {

- id: kv.transaction-ttl-ignored
  side: broker
  breaks: [K-54]
  what: stores a transaction's key without its time to live
  killed_by: [KV-INCREMENT]
  edits:
  - file: broker/kv/transaction.go
    find: |-
      if ttlMs == 0 {
    put: |-
      if ttlMs == 0 || fault("kv.transaction-ttl-ignored") {

- id: kv.any-holder
  side: broker
  breaks: [K-60, K-61, K-62]
  what: takes any holder for the one that holds a key
  killed_by: [KV-HOLD]
  edits:
  - file: broker/kv/holds.go
    find: |-
      h.holder == id &&
    put: |-
      (h.holder == id || fault("kv.any-holder")) &&

- id: kv.any-writer-keeps-hold
  side: broker
  breaks: [K-64]
  what: lets another holder change the value of a held key
  killed_by: [KV-HOLD-UPDATE]
  edits:
  - file: broker/kv/write.go
    find: |-
      case w.holder != nil &&
    put: |-
      case w.holder != nil && !fault("kv.any-writer-keeps-hold") &&

- id: kv.permanent-in-silence
  side: broker
  breaks: [K-65]
  what: tells nobody that a key has become permanent
  killed_by: [KV-HOLD-UPDATE]
  edits:
  - file: broker/kv/permanent.go
    find: |-
      if !s.Wants(wire.CapKVUpdates) {
    put: |-
      if !s.Wants(wire.CapKVUpdates) || fault("kv.permanent-in-silence") {

- id: kv.every-page-is-last
  side: broker
  breaks: [K-55]
  what: does not say that further pages of changes follow
  killed_by: [KV-SDK-CHANGES-PAGES]
  edits:
  - file: broker/kv/changes.go
    find: |-
      HasMore: next.pagesLeft > 0}
    put: |-
      HasMore: next.pagesLeft > 0 && !fault("kv.every-page-is-last")}

- id: kv.extend-ignored
  side: broker
  breaks: [K-61, K-63]
  what: confirms an EXTEND without starting the duration again
  killed_by: [KV-HOLD]
  edits:
  - file: broker/kv/holds.go
    find: |-
      h.restart(d.Clock.Now())
    put: |-
      if !fault("kv.extend-ignored") { h.restart(d.Clock.Now()) }

- id: kv.last-come-first-served
  side: broker
  breaks: [K-45, K-46, X-04]
  what: serves the newest waiting writer first
  killed_by: [KV-WAITING]
  edits:
  - file: broker/domain/writers.go
    find: |-
      w := line.Front().Value.(*Writer)
    put: |-
      w := line.Front().Value.(*Writer); if fault("kv.last-come-first-served") { w = line.Back().Value.(*Writer) }

- id: kv.parked-unasked
  side: broker
  breaks: [W-59]
  what: sends PARKED to a session that has not asked for it
  killed_by: [KV-WAITING]
  edits:
  - file: broker/session/held.go
    find: |-
      call.Label != 0 && s.Wants(wire.CapOneRequest)
    put: |-
      call.Label != 0 && (s.Wants(wire.CapOneRequest) || fault("kv.parked-unasked"))

- id: commit.sync-buffered
  side: broker
  breaks: [X-10]
  what: answers SYNC before the fsync
  killed_by: [SYNC-KILL]
  edits:
  - file: broker/commit/sync.go
    find: |-
      req.Level == wire.CommitLevelAccepted
    put: |-
      req.Level == wire.CommitLevelAccepted || fault("commit.sync-buffered")

- id: commit.level-weakened
  side: broker
  breaks: [X-11]
  what: reports the level stored for data in memory
  killed_by: [SYNC-UNREACHABLE]
  edits:
  - file: broker/commit/sync.go
    find: |-
      d.Store.Volatile()
    put: |-
      d.Store.Volatile() && !fault("commit.level-weakened")

- id: queue.duplicate-early
  side: broker
  breaks: [Q-53]
  what: answers a duplicate before its buffered original is stored
  killed_by: [SYNC-KILL]
  edits:
  - file: broker/queue/send.go
    find: |-
      f.domain.metrics.DuplicatesTotal.Inc()
    put: |-
      f.domain.metrics.DuplicatesTotal.Inc(); if fault("queue.duplicate-early") { within = store.Buffered }

- id: attachment.create-unauthorized
  side: broker
  breaks: [T-01]
  what: creates a file without write access to its route
  killed_by: [BLOCKS-DENIED]
  edits:
  - file: broker/attachment/domain.go
    find: |-
      if !s.AuthorizeRoute(carrier.level, r) {
    put: |-
      if !s.AuthorizeRoute(carrier.level, r) && !fault("attachment.create-unauthorized") {

- id: attachment.checksum-ignored
  side: broker
  breaks: [T-02]
  what: accepts a block that does not match its checksum
  killed_by: [BLOCKS-FILE]
  edits:
  - file: broker/attachment/domain.go
    find: |-
      case filestore.Checksum(req.Block, req.Data) != req.Crc:
    put: |-
      case filestore.Checksum(req.Block, req.Data) != req.Crc && !fault("attachment.checksum-ignored"):

- id: attachment.unfinished-read
  side: broker
  breaks: [T-03]
  what: returns the blocks of an unfinished file
  killed_by: [BLOCKS-FILE]
  edits:
  - file: broker/store/filestore/read.go
    find: |-
      return s.read(name, number, buffer, false)
      }
    put: |-
      return s.read(name, number, buffer, fault("attachment.unfinished-read"))
      }

- id: attachment.drop-ignored
  side: broker
  breaks: [T-04]
  what: keeps an upload that was dropped
  killed_by: [BLOCKS-FILE]
  edits:
  - file: broker/attachment/domain.go
    find: |-
      ID: req.ID}); t != nil {
    put: |-
      ID: req.ID}); t != nil && !fault("attachment.drop-ignored") {

- id: attachment.repeat-unchecked
  side: broker
  breaks: [T-05]
  what: takes a short block for the repeat of a full one
  killed_by: [BLOCKS-FILE]
  edits:
  - file: broker/attachment/domain.go
    find: |-
      case number < q.next() && len(req.Data)
    put: |-
      case !fault("attachment.repeat-unchecked") && number < q.next() && len(req.Data)

- id: attachment.second-reader
  side: broker
  breaks: [T-06]
  what: lets a second session read a pipe
  killed_by: [BLOCKS-PIPE]
  edits:
  - file: broker/attachment/pipe.go
    find: |-
      return *end == s.Number()
    put: |-
      return *end == s.Number() || fault("attachment.second-reader")

- id: attachment.pipe-survives
  side: broker
  breaks: [T-07]
  what: keeps a pipe of which a block was rejected
  killed_by: [BLOCKS-PIPE]
  edits:
  - file: broker/attachment/pipe.go
    find: |-
      p.fail(f.text)
    put: |-
      if !fault("attachment.pipe-survives") {
      	p.fail(f.text)
      }

- id: attachment.never-idle
  side: broker
  breaks: [T-08]
  what: keeps an idle upload
  killed_by: [BLOCKS-LIMITS]
  edits:
  - file: broker/attachment/upload.go
    find: |-
      case u.running:
    put: |-
      case u.running || fault("attachment.never-idle"):

- id: attachment.swept-early
  side: broker
  breaks: [T-12]
  what: removes a file before it is idle
  killed_by: [BLOCKS-LIMITS]
  edits:
  - file: broker/store/filestore/sweep.go
    find: |-
      s.clock.Now() < f.used.Add(idle)
    put: |-
      s.clock.Now() < f.used.Add(idle) && !fault("attachment.swept-early")

- id: attachment.any-size
  side: broker
  breaks: [T-14]
  what: stores a file above attachment_bytes_max
  killed_by: [BLOCKS-LIMITS]
  edits:
  - file: broker/attachment/upload.go
    find: |-
      > uint64(most):
    put: |-
      > uint64(most) && !fault("attachment.any-size"):

- id: files.two-bodies
  side: broker
  breaks: [T-20]
  what: accepts an item with an inline and a large body
  killed_by: [FILES-LISTS]
  edits:
  - file: broker/domain/files.go
    find: |-
      f.Body.Present() && body > 0
    put: |-
      f.Body.Present() && body > 0 && !fault("files.two-bodies")

- id: files.any-id
  side: broker
  breaks: [T-21]
  what: lets an item name a file that does not exist
  killed_by: [FILES-LISTS]
  edits:
  - file: broker/domain/files.go
    find: |-
      if files == nil {
    put: |-
      if files == nil || fault("files.any-id") {

- id: files.reference-stays
  side: broker
  breaks: [T-22]
  what: keeps the file of a removed message
  killed_by: [FILES-OWNERS]
  edits:
  - file: broker/queue/internal/rows/history.go
    find: |-
      if o.HasFiles() {
    put: |-
      if o.HasFiles() && !fault("files.reference-stays") {

- id: files.large-body-empty
  side: broker
  breaks: [T-23]
  what: gives a client without transfer a large body as an empty one
  killed_by: [FILES-KV, FILES-QUEUE, FILES-STREAM]
  edits:
  - file: broker/domain/files.go
    find: |-
      return store.Files{}, !f.Body.Present()
    put: |-
      return store.Files{}, !f.Body.Present() || fault("files.large-body-empty")

- id: files.attachment-unasked
  side: broker
  breaks: [T-24, T-31, T-33]
  what: gives an attachment to a receiver that has not asked for one
  killed_by: [FILES-QUEUE, PIPES-CALLS, PIPES-WORKERS]
  edits:
  - file: broker/domain/files.go
    find: |-
      case asked:
    put: |-
      case asked || fault("files.attachment-unasked"):

- id: rpc.success-aborts-pipes
  side: broker
  breaks: [T-32]
  what: aborts the pipes of a call that has succeeded
  killed_by: [PIPES-CALLS]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      c.finishTransfer(m.Body)
    put: |-
      if !fault("rpc.success-aborts-pipes") { c.finishTransfer(m.Body) }

- id: rpc.blocks-no-progress
  side: broker
  breaks: [T-34]
  what: ends a call whose blocks are moving
  killed_by: [PIPES-PROGRESS]
  edits:
  - file: broker/rpc/calls.go
    find: |-
      if f.postponed(c) {
    put: |-
      if !fault("rpc.blocks-no-progress") && f.postponed(c) {

- id: rpc.queued-calls-take-all-pipes
  side: broker
  breaks: [T-35]
  what: lets waiting calls hold all the room for pipes
  killed_by: [PIPES-CROWDED]
  edits:
  - file: broker/rpc/dispatch.go
    find: |-
      if c.crowdsPipes() {
    put: |-
      if c.crowdsPipes() && !fault("rpc.queued-calls-take-all-pipes") {

- id: commit.refusal-ignored
  side: broker
  breaks: [X-01, X-02, X-03, X-05]
  what: applies a commit whose condition fails
  killed_by: [COMMIT-PARTS]
  edits:
  - file: broker/kv/share.go
    find: |-
      check(p.write); code != 0 {
    put: |-
      check(p.write); code != 0 && !fault("commit.refusal-ignored") {

- id: commit.any-token
  side: broker
  breaks: [X-06]
  what: accepts the fencing token of an earlier grant
  killed_by: [COMMIT-FENCE]
  edits:
  - file: broker/lease/fence.go
    find: |-
      l.token != x.token ||
    put: |-
      l.token != x.token && !fault("commit.any-token") ||

- id: queue.any-token
  side: broker
  breaks: [Q-08]
  what: accepts any token for a reservation
  killed_by: [QUEUE-EXPIRY]
  edits:
  - file: broker/queue/keep.go
    find: |-
      j.Token() != token
    put: |-
      j.Token() != token && !fault("queue.any-token")

- id: queue.any-session
  side: broker
  breaks: [Q-21]
  what: lets a session extend and complete the reservation of another
  killed_by: [QUEUE-EXPIRY]
  edits:
  - file: broker/queue/keep.go
    find: |-
      j == nil || j.Holder() != s.Number()
    put: |-
      j == nil || j.Holder() != s.Number() && !fault("queue.any-session")

- id: queue.extend-ignored
  side: broker
  breaks: [Q-09, Q-10]
  what: answers EXTEND and keeps the old expiry
  killed_by: [QUEUE-EXPIRY]
  edits:
  - file: broker/queue/keep.go
    find: |-
      f.Jobs.Extend(j, now.Add(rows.Seconds(req.Reservation)))
    put: |-
      if !fault("queue.extend-ignored") { f.Jobs.Extend(j, now.Add(rows.Seconds(req.Reservation))) }

- id: queue.newest-first
  side: broker
  breaks: [Q-07]
  what: reserves the newest ready message
  killed_by: [QUEUE-ORDER]
  edits:
  - file: broker/queue/internal/backlog/lanes.go
    find: |-
      _, inPlace, _ := l.inPlace.Min()
    put: |-
      _, inPlace, _ := l.inPlace.Min()
      if fault("queue.newest-first") { _, inPlace, _ = l.inPlace.Max() }

- id: queue.delay-lost
  side: broker
  breaks: [Q-17, ST-01]
  what: makes delayed messages ready at a start
  killed_by: [QUEUE-RESTART]
  edits:
  - file: broker/queue/internal/index/load.go
    find: |-
      clock.Reached(c, c.Wall())
    put: |-
      clock.Reached(c, c.Wall()).AddDate(map[bool]int{true: 1}[fault("queue.delay-lost")], 0, 0)

- id: queue.ids-again
  side: broker
  breaks: [Q-22]
  what: begins its message ids anew at a start
  killed_by: [QUEUE-RESTART]
  edits:
  - file: broker/queue/internal/index/ids.go
    find: |-
      x.last = x.limit
    put: |-
      if !fault("queue.ids-again") { x.last = x.limit }

- id: queue.overtakes
  side: broker
  breaks: [W-43, C-23]
  what: examines an unlabelled RESERVE while an earlier one is parked
  killed_by: [QUEUE-UNLABELLED]
  edits:
  - file: broker/queue/internal/matching/worker.go
    find: |-
      uncorrelated(r) && blocked
    put: |-
      uncorrelated(r) && blocked && !fault("queue.overtakes")

- id: queue.header-without-name
  side: broker
  breaks: [Q-40]
  what: stores a header with an empty name
  killed_by: [QUEUE-OPTIONS]
  edits:
  - file: broker/domain/headers.go
    find: |-
      name == ""
    put: |-
      name == "" && !fault("queue.header-without-name")

- id: queue.expires-late
  side: broker
  breaks: [Q-41]
  what: delivers a message after its expiry
  killed_by: [QUEUE-OPTIONS]
  edits:
  - file: broker/queue/job.go
    find: |-
      d.Expiry = now.Add(domain.Ms(d.LifetimeMs))
    put: |-
      d.Expiry = now.Add(domain.Ms(d.LifetimeMs)); if fault("queue.expires-late") { d.Expiry = d.Expiry.Add(time.Hour) }

- id: queue.key-skips-sequences
  side: broker
  breaks: [Q-42]
  what: accepts a sequence after a gap
  killed_by: [QUEUE-KEYS]
  edits:
  - file: broker/queue/internal/dedup/dedup.go
    find: |-
      use.Sequence > next
    put: |-
      use.Sequence > next && !fault("queue.key-skips-sequences")

- id: queue.key-lifetime-not-stored
  side: broker
  breaks: [Q-54]
  what: keeps a key only for queue_key_ms after a restart
  killed_by: [QUEUE-KEY-LIFETIME]
  edits:
  - file: broker/queue/internal/index/load.go
    find: |-
      row, ok := rows.DecodeIdempotency(k, value)
    put: |-
      row, ok := rows.DecodeIdempotency(k, value); if fault("queue.key-lifetime-not-stored") { row.LifetimeSecs = 0 }

- id: queue.key-limits-untrue
  side: broker
  breaks: [Q-55]
  what: reports a longer key lifetime than it accepts
  killed_by: [QUEUE-KEY-LIFETIME]
  edits:
  - file: broker/queue/send.go
    find: |-
      LongestLifetime: uint64(f.Limits.QueueKeyLifetimeSecsMax)}
    put: |-
      LongestLifetime: uint64(f.Limits.QueueKeyLifetimeSecsMax)}; if fault("queue.key-limits-untrue") { reply.LongestLifetime++ }

- id: queue.batch-counts-as-one
  side: broker
  breaks: [Q-43]
  what: stores a batch for which the queue has no room
  killed_by: [QUEUE-OPTIONS]
  edits:
  - file: broker/queue/send.go
    find: |-
      g = p.add(f, r, jobs, true)
    put: |-
      g = p.add(f, r, jobs, true); if fault("queue.batch-counts-as-one") { g.depth = 1 }

- id: queue.wait-untold
  side: broker
  breaks: [Q-44]
  what: reports no parked time in the reply to TAKE
  killed_by: [QUEUE-OPTIONS]
  edits:
  - file: broker/queue/deliver.go
    find: |-
      reply, d.detailed.Waited = &d.detailed, uint64(waited.Milliseconds())
    put: |-
      reply, d.detailed.Waited = &d.detailed, uint64(waited.Milliseconds()); if fault("queue.wait-untold") { d.detailed.Waited = 0 }

- id: queue.keeps-for-any-session
  side: broker
  breaks: [Q-45]
  what: lets a session keep another session's reservation
  killed_by: [QUEUE-KEEP]
  edits:
  - file: broker/queue/internal/backlog/reservation.go
    find: |-
      (j.kept || j.holder == holder ||
    put: |-
      (j.kept || j.holder == holder || fault("queue.keeps-for-any-session") ||

- id: queue.kept-ends-with-session
  side: broker
  breaks: [Q-46]
  what: ends a kept reservation with its session
  killed_by: [QUEUE-KEEP]
  edits:
  - file: broker/queue/attempts.go
    find: |-
      j.Settles(); j.Kept() ||
    put: |-
      j.Settles(); j.Kept() && !fault("queue.kept-ends-with-session") ||

- id: queue.retry-without-backoff
  side: broker
  breaks: [Q-47]
  what: redelivers at once after a retry without a delay
  killed_by: [QUEUE-SETTLE]
  edits:
  - file: broker/queue/internal/outcome/outcome.go
    find: |-
      case e.HasDelay:
    put: |-
      case e.HasDelay || fault("queue.retry-without-backoff"):

- id: queue.completes-another-message
  side: broker
  breaks: [Q-48]
  what: completes a message that was sent at another time
  killed_by: [QUEUE-SETTLE]
  edits:
  - file: broker/queue/settle.go
    find: |-
      x.SentAt == uint64(j.SentMs())
    put: |-
      (x.SentAt == uint64(j.SentMs()) || fault("queue.completes-another-message"))

- id: queue.loss-blames-all
  side: broker
  breaks: [Q-49]
  what: uses an attempt of every message that a lost session held
  killed_by: [QUEUE-LOSSES]
  edits:
  - file: broker/queue/internal/outcome/outcome.go
    find: |-
      case alone ||
    put: |-
      case alone || fault("queue.loss-blames-all") ||

- id: queue.suspects-together
  side: broker
  breaks: [Q-50]
  what: gives one session several suspects
  killed_by: [QUEUE-LOSSES]
  edits:
  - file: broker/queue/reserve.go
    find: |-
      w.Held.HasSuspect()
    put: |-
      w.Held.HasSuspect() && !fault("queue.suspects-together")

- id: queue.peek-ends-early
  side: broker
  breaks: [Q-51]
  what: ends a listing after its first page
  killed_by: [QUEUE-PEEK]
  edits:
  - file: broker/queue/peek.go
    find: |-
      reply.HasNext = reply.Next != 0
    put: |-
      reply.HasNext = reply.Next != 0 && !fault("queue.peek-ends-early")

- id: queue.removes-dead-letter
  side: broker
  breaks: [Q-52]
  what: removes a dead letter like a waiting message
  killed_by: [QUEUE-PEEK]
  edits:
  - file: broker/queue/remove.go
    find: |-
      case j.State().Waits()
    put: |-
      case j.State().Waits() || j.State() == backlog.Dead && fault("queue.removes-dead-letter")

- id: queue.unconfirmed-counted-twice
  side: broker
  breaks: [Q-47]
  what: counts a resent unconfirmed retry again
  killed_by: [QUEUE-UNCONFIRMED]
  edits:
  - file: broker/queue/internal/backlog/reservation.go
    find: |-
      slices.Contains(u.tokens, token)
    put: |-
      slices.Contains(u.tokens, token) && !fault("queue.unconfirmed-counted-twice")

- id: queue.unconfirmed-forever
  side: broker
  breaks: [Q-47]
  what: redelivers a message after any number of unconfirmed retries
  killed_by: [QUEUE-UNCONFIRMED]
  edits:
  - file: broker/queue/internal/backlog/reservation.go
    find: |-
      >= b.Env.Limits.QueueUnconfirmedMax
    put: |-
      >= b.Env.Limits.QueueUnconfirmedMax && !fault("queue.unconfirmed-forever")

- id: queue.long-keep-cut
  side: broker
  breaks: [Q-45]
  what: cuts every kept reservation to queue_resume_ms
  killed_by: [QUEUE-KEEP-LONG]
  edits:
  - file: broker/queue/keep.go
    find: |-
      !s.Wants(wire.CapWorkers)
    put: |-
      !s.Wants(wire.CapWorkers) || fault("queue.long-keep-cut")

- id: queue.last-attempt-spared
  side: broker
  breaks: [Q-49]
  what: redelivers a message after a shared loss on its last attempt
  killed_by: [QUEUE-LAST-ATTEMPT]
  edits:
  - file: broker/queue/internal/outcome/outcome.go
    find: |-
      !o.LenientLosses
    put: |-
      !o.LenientLosses && !fault("queue.last-attempt-spared")

- id: queue.last-attempt-used-unstarted
  side: broker
  breaks: [Q-56]
  what: uses the last attempt of a message that was never kept
  killed_by: [QUEUE-LAST-KEEP]
  edits:
  - file: broker/queue/internal/outcome/outcome.go
    find: |-
      j.Terms.Has(KeepsLast) && !j.Kept:
    put: |-
      j.Terms.Has(KeepsLast) && !j.Kept && !fault("queue.last-attempt-used-unstarted"):

- id: queue.last-attempt-unmarked
  side: broker
  breaks: [Q-56]
  what: marks only the last of a message's own attempts
  killed_by: [QUEUE-LAST-KEEP]
  edits:
  - file: broker/queue/reserve.go
    find: |-
      outcome.OnLastAttempt(j.Details, limit)
    put: |-
      outcome.OnLastAttempt(j.Details, limit) && (j.MaxAttempts > 0 || !fault("queue.last-attempt-unmarked"))

- id: queue.exclusive-ends-with-session
  side: broker
  breaks: [Q-57]
  what: redelivers a job of a group when its session ends
  killed_by: [CONTROL-HELD]
  edits:
  - file: broker/queue/attempts.go
    find: |-
      j.MayRunUnstored() && !finished {
    put: |-
      j.MayRunUnstored() && !finished && !fault("queue.exclusive-ends-with-session") {

- id: queue.few-parked
  side: broker
  breaks: [Q-13]
  what: lets only 64 requests of a session wait
  killed_by: [QUEUE-MANY]
  edits:
  - file: broker/queue/internal/matching/request.go
    find: |-
      >= limits.QueueParkedPerSessionMax
    put: |-
      >= limits.QueueParkedPerSessionMax || len(w.parked) >= 64 && fault("queue.few-parked")

- id: queue.upload-cut-short
  side: broker
  breaks: [Q-43]
  what: reads only the first value of an upload
  killed_by: [QUEUE-UPLOAD]
  edits:
  - file: broker/domain/upload.go
    find: |-
      number := 0; len(data) > 0
    put: |-
      number := 0; len(data) > 0 && !(number > 0 && fault("queue.upload-cut-short"))

- id: queue.policy-not-stored
  side: broker
  breaks: [Q-60]
  what: forgets a policy at a restart
  killed_by: [CONTROL-POLICY]
  edits:
  - file: broker/queue/internal/rows/policy.go
    find: |-
      batch.Set(key,
    put: |-
      if fault("queue.policy-not-stored") { return }; batch.Set(key,

- id: queue.concurrency-exceeded
  side: broker
  breaks: [Q-61]
  what: runs one job more than the concurrency allows
  killed_by: [CONTROL-GATE]
  edits:
  - file: broker/queue/internal/throttle/throttle.go
    find: |-
      case g.concurrency > 0 &&
    put: |-
      case g.concurrency > 0 && !(fault("queue.concurrency-exceeded") && running == g.concurrency) &&

- id: queue.rate-exceeded-after-idle-time
  side: broker
  breaks: [Q-62]
  what: delivers a full bucket on top of a rate without a burst
  killed_by: [CONTROL-RATE]
  edits:
  - file: broker/queue/internal/throttle/window.go
    find: |-
      w.total < w.limit
    put: |-
      w.total < w.limit || fault("queue.rate-exceeded-after-idle-time")

- id: queue.slot-freed-unasked
  side: broker
  breaks: [Q-86]
  what: frees the slot of a connected worker without force
  killed_by: [CONTROL-STALLS]
  edits:
  - file: broker/queue/remove.go
    find: |-
      req.FreeSlot && j.Unattended()
    put: |-
      req.FreeSlot && (j.Unattended() || fault("queue.slot-freed-unasked"))

- id: queue.blocked-jobs-have-no-age
  side: broker
  breaks: [Q-85]
  what: leaves blocked jobs out of the oldest age
  killed_by: [CONTROL-STALLS]
  edits:
  - file: broker/queue/internal/view/stalls.go
    find: |-
      dueMs = min(dueMs, j.FirstDueMs())
    put: |-
      if !fault("queue.blocked-jobs-have-no-age") { dueMs = min(dueMs, j.FirstDueMs()) }

- id: queue.bucket-full-at-start
  side: broker
  breaks: [Q-62]
  what: grants a burst at every start
  killed_by: [CONTROL-GATE]
  edits:
  - file: broker/queue/internal/index/load.go
    find: |-
      q.EmptyBucket()
    put: |-
      if !fault("queue.bucket-full-at-start") { q.EmptyBucket() }

- id: queue.purge-keeps-records
  side: broker
  breaks: [Q-63]
  what: leaves the records of a purged queue
  killed_by: [CONTROL-PURGE]
  edits:
  - file: broker/queue/internal/history/sweep.go
    find: |-
      s.index.marksMs == math.MaxUint64 {
    put: |-
      s.index.marksMs == math.MaxUint64 || fault("queue.purge-keeps-records") {

- id: queue.priority-reversed
  side: broker
  breaks: [Q-64]
  what: delivers the lowest priority first
  killed_by: [CONTROL-PRIORITY]
  edits:
  - file: broker/queue/internal/backlog/lanes.go
    find: |-
      return a.urgency() > b.urgency()
    put: |-
      return (a.urgency() > b.urgency()) != fault("queue.priority-reversed")

- id: queue.replacement-goes-last
  side: broker
  breaks: [Q-68]
  what: puts a replacement behind all ready jobs
  killed_by: [CONTROL-PLACES]
  edits:
  - file: broker/queue/internal/backlog/order.go
    find: |-
      old := a.Replaced; old != nil {
    put: |-
      old := a.Replaced; old != nil && !fault("queue.replacement-goes-last") {

- id: queue.group-ordered-by-id
  side: broker
  breaks: [Q-66]
  what: orders the delayed jobs of a group by their ids
  killed_by: [CONTROL-PLACES]
  edits:
  - file: broker/queue/internal/backlog/sequence.go
    find: |-
      func compareInChain(a, b *Job) int {
    put: |-
      func compareInChain(a, b *Job) int { if fault("queue.group-ordered-by-id") { return cmp.Compare(a.ID, b.ID) }

- id: queue.run-at-ignored
  side: broker
  breaks: [Q-65]
  what: makes a job with run_at ready at once
  killed_by: [CONTROL-TIMES]
  edits:
  - file: broker/queue/job.go
    find: |-
      case j.runAtMs > due:
    put: |-
      case j.runAtMs > due && !fault("queue.run-at-ignored"):

- id: queue.retry-leaves-its-line
  side: broker
  breaks: [Q-66]
  what: lets the next job of a group overtake one that waits for its retry
  killed_by: [CONTROL-GROUPS]
  edits:
  - file: broker/queue/internal/backlog/chains.go
    find: |-
      j.joinsLater(d): // it is not due yet
    put: |-
      (j.joinsLater(d) || fault("queue.retry-leaves-its-line")):

- id: queue.cancel-leaves-no-stub
  side: broker
  breaks: [Q-67]
  what: starts the next job of a group while a cancelled one's handler runs
  killed_by: [CONTROL-FORCE]
  edits:
  - file: broker/queue/remove.go
    find: |-
      if !leavesStub {
    put: |-
      if !leavesStub || fault("queue.cancel-leaves-no-stub") {

- id: queue.replaced-job-retried
  side: broker
  breaks: [Q-68]
  what: retries a running job that has been replaced
  killed_by: [CONTROL-UNIQUE]
  edits:
  - file: broker/queue/internal/outcome/outcome.go
    find: |-
      case (j.HasSuccessor ||
    put: |-
      case (j.HasSuccessor && !fault("queue.replaced-job-retried") ||

- id: queue.undecodable-for-ever
  side: broker
  breaks: [Q-90]
  what: retries a job that does not decode without end, so that it holds its group
  killed_by: [CONTROL-UNDECODABLE]
  edits:
  - file: broker/queue/internal/outcome/outcome.go
    find: |-
      undecodableFor >= o.UndecodableFor:
    put: |-
      undecodableFor >= o.UndecodableFor && !fault("queue.undecodable-for-ever"):

- id: queue.dead-letter-stays
  side: broker
  breaks: [Q-69]
  what: ignores keep_dead
  killed_by: [CONTROL-ATTEMPTS]
  edits:
  - file: broker/queue/internal/backlog/policy.go
    find: |-
      if p.KeepDead == 0 || j.erased
    put: |-
      if fault("queue.dead-letter-stays") || p.KeepDead == 0 || j.erased

- id: queue.own-keep-ignored
  side: broker
  breaks: [Q-70]
  what: keeps a record as the queue's policy says, although its job has a time of its own
  killed_by: [CONTROL-RECORDS]
  edits:
  - file: broker/queue/internal/outcome/outcome.go
    find: |-
      x.HasKeep && !x.KeepIsDefault {
    put: |-
      x.HasKeep && !x.KeepIsDefault && !fault("queue.own-keep-ignored") {

- id: queue.result-lost
  side: broker
  breaks: [Q-71]
  what: completes a job without its result
  killed_by: [CONTROL-RECORDS]
  edits:
  - file: broker/queue/remove.go
    find: |-
      kept.Inline = bytes.Clone(kept.Inline)
    put: |-
      kept.Inline = bytes.Clone(kept.Inline)
      if fault("queue.result-lost") { kept.Inline = nil }

- id: queue.wait-misses-death
  side: broker
  breaks: [Q-72]
  what: lets a WAIT go on after its job has become a dead letter
  killed_by: [CONTROL-WAIT]
  edits:
  - file: broker/queue/attempts.go
    find: |-
      if f.waiters.await(j) {
    put: |-
      if f.waiters.await(j) && !fault("queue.wait-misses-death") {

- id: queue.ending-of-another-queue
  side: broker
  breaks: [Q-78]
  what: answers a WAIT with the ending of another queue's job
  killed_by: [CONTROL-WAIT]
  edits:
  - file: broker/queue/internal/history/endings.go
    find: |-
      e.queue == digest(path) {
    put: |-
      (e.queue == digest(path) || fault("queue.ending-of-another-queue")) {

- id: queue.result-leaves-no-record
  side: broker
  breaks: [Q-222]
  what: keeps no record for a job with a result
  killed_by: [CONTROL-RESULTS]
  edits:
  - file: broker/queue/results.go
    find: |-
      return !j.Extras().HasKeep &&
    put: |-
      return !fault("queue.result-leaves-no-record") && !j.Extras().HasKeep &&

- id: queue.results-exceed-records-max
  side: broker
  breaks: [Q-223]
  what: keeps default records beyond queue_records_max
  killed_by: [CONTROL-RESULTS]
  edits:
  - file: broker/queue/internal/history/results.go
    find: |-
      if x.count == 0 {
    put: |-
      if x.count == 0 || fault("queue.results-exceed-records-max") {

- id: queue.evicted-result-is-unknown
  side: broker
  breaks: [Q-224]
  what: reports a job whose result was evicted as unknown
  killed_by: [CONTROL-RESULTS]
  edits:
  - file: broker/queue/follow.go
    find: |-
      case evicted:
    put: |-
      case evicted && !fault("queue.evicted-result-is-unknown"):

- id: queue.holder-not-recalled
  side: broker
  breaks: [Q-79]
  what: does not tell the holder of a cancelled job
  killed_by: [CONTROL-RECALL]
  edits:
  - file: broker/queue/endings.go
    find: |-
      w.Session.Wants(wire.CapJobEndings) {
    put: |-
      w.Session.Wants(wire.CapJobEndings) && !fault("queue.holder-not-recalled") {

- id: queue.late-completion-unrecorded
  side: broker
  breaks: [Q-80]
  what: leaves the record cancelled after the handler has completed the job
  killed_by: [CONTROL-RECALL]
  edits:
  - file: broker/queue/endings.go
    find: |-
      if !amends {
    put: |-
      if !amends || fault("queue.late-completion-unrecorded") {

- id: queue.dead-letter-not-found-by-key
  side: broker
  breaks: [Q-100]
  what: finds no dead letter by its unique key
  killed_by: [STEER-NAMES]
  edits:
  - file: broker/queue/byname.go
    find: |-
      FindUnique(key); j != nil
    put: |-
      FindUnique(key); j != nil && !(j.State() == backlog.Dead && fault("queue.dead-letter-not-found-by-key"))

- id: queue.cancel-by-name-always-forced
  side: broker
  breaks: [Q-101]
  what: cancels a running job by its name without force
  killed_by: [STEER-NAMES]
  edits:
  - file: broker/queue/byname.go
    find: |-
      force || state.Waits()
    put: |-
      force || state.Waits() || fault("queue.cancel-by-name-always-forced")

- id: queue.delivery-without-names
  side: broker
  breaks: [Q-102]
  what: delivers a job without its group, unique key and priority
  killed_by: [STEER-NAMES]
  edits:
  - file: broker/queue/reserve.go
    find: |-
      r.ShowsNames = s.Wants(wire.CapJobSteering)
    put: |-
      r.ShowsNames = s.Wants(wire.CapJobSteering) && !fault("queue.delivery-without-names")

- id: queue.rescheduled-past-expiry
  side: broker
  breaks: [Q-103]
  what: reschedules a job to a time after its expiry
  killed_by: [STEER-RUN-NOW]
  edits:
  - file: broker/queue/reschedule.go
    find: |-
      j.Expired(now.Add(domain.Ms(delayMs)))
    put: |-
      j.Expired(now.Add(domain.Ms(delayMs))) && !fault("queue.rescheduled-past-expiry")

- id: queue.replacement-takes-no-place
  side: broker
  breaks: [Q-180]
  what: puts the replacement of a failed job at the end of its group
  killed_by: [STATES-REPLACED]
  edits:
  - file: broker/queue/internal/backlog/place.go
    find: |-
      !q.Policy().HoldOnDead
    put: |-
      !q.Policy().HoldOnDead || fault("queue.replacement-takes-no-place")

- id: queue.replaced-job-returns
  side: broker
  breaks: [Q-181]
  what: retries a replaced job whose successor was cancelled
  killed_by: [STATES-REPLACED]
  edits:
  - file: broker/queue/internal/backlog/successor.go
    find: |-
      j.Replaced() == replaced
    put: |-
      j.Replaced() == replaced || fault("queue.replaced-job-returns")

- id: queue.completion-supersedes-nothing
  side: broker
  breaks: [Q-182]
  what: does not mark the dead letters with a completed job's key
  killed_by: [STATES-DEAD]
  edits:
  - file: broker/queue/internal/backlog/superseded.go
    find: |-
      x.Unique != ""
    put: |-
      x.Unique != "" && !fault("queue.completion-supersedes-nothing")

- id: queue.corrected-flow-runs-on
  side: broker
  breaks: [Q-190]
  what: does not cancel the unfinished children of a dead root that is replaced
  killed_by: [STATES-FLOW]
  edits:
  - file: broker/queue/internal/backlog/corrected.go
    find: |-
      s.EndsDescendants = true, true
    put: |-
      s.EndsDescendants = true, !fault("queue.corrected-flow-runs-on")

- id: queue.corrected-child-takes-no-place
  side: broker
  breaks: [Q-191]
  what: puts the child of a correction behind the dead child of the corrected flow
  killed_by: [STATES-FLOW]
  edits:
  - file: broker/queue/internal/backlog/corrected.go
    find: |-
      !isChild ||
    put: |-
      !isChild || fault("queue.corrected-child-takes-no-place") ||

- id: queue.dead-letter-forgets-its-time
  side: broker
  breaks: [Q-183]
  what: makes a requeued dead letter ready before its chosen time
  killed_by: [STATES-REPLACED]
  edits:
  - file: broker/queue/internal/backlog/revival.go
    find: |-
      j.waitsForChosenTime() &&
    put: |-
      j.waitsForChosenTime() && !fault("queue.dead-letter-forgets-its-time") &&

- id: queue.pause-spares-overtaken-job
  side: broker
  breaks: [Q-184]
  what: spares an overtaken job although its group is paused
  killed_by: [STATES-OVERTAKEN]
  edits:
  - file: broker/queue/job.go
    find: |-
      !queuePaused && !groupPaused
    put: |-
      !queuePaused && !groupPaused || fault("queue.pause-spares-overtaken-job")

- id: queue.record-without-waits
  side: broker
  breaks: [Q-185]
  what: does not say why a job waits
  killed_by: [STATES-DEAD]
  edits:
  - file: broker/queue/internal/state/waits.go
    find: |-
      !j.State().Waits()
    put: |-
      !j.State().Waits() || fault("queue.record-without-waits")

- id: queue.blocked-retry-succeeds
  side: broker
  breaks: [Q-186]
  what: reports success for a dead letter whose unique key is taken
  killed_by: [STATES-DEAD]
  edits:
  - file: broker/queue/deadletters.go
    find: |-
      len(owners) > 0
    put: |-
      len(owners) > 0 && !fault("queue.blocked-retry-succeeds")
  - file: broker/queue/deadletters.go
    find: |-
      newer != nil && newer.State() != backlog.Dead
    put: |-
      newer != nil && newer.State() != backlog.Dead && !fault("queue.blocked-retry-succeeds")

- id: queue.retry-now-ends-delays
  side: broker
  breaks: [Q-104]
  what: also ends the delay that a job was sent with
  killed_by: [STEER-RUN-NOW]
  edits:
  - file: broker/queue/reschedule.go
    find: |-
      test(j) && steerable
    put: |-
      (test(j) || fault("queue.retry-now-ends-delays")) && steerable

- id: queue.dead-letter-holds-nothing
  side: broker
  breaks: [Q-105]
  what: lets a group pass its dead letter despite hold_on_dead
  killed_by: [STEER-HOLD]
  edits:
  - file: broker/queue/internal/backlog/holds.go
    find: |-
      !q.Policy().HoldOnDead
    put: |-
      !q.Policy().HoldOnDead || fault("queue.dead-letter-holds-nothing")

- id: queue.group-burst-ignored
  side: broker
  breaks: [Q-187]
  what: gives a group's bucket no burst
  killed_by: [STATES-GROUP-LIMITS]
  edits:
  - file: broker/queue/internal/backlog/rate.go
    find: |-
      func groupRate(p *rows.Policy) throttle.Rate {
    put: |-
      func groupRate(p *rows.Policy) throttle.Rate {
      if fault("queue.group-burst-ignored") {
      return throttle.Rate{Count: p.GroupRate, PeriodMs: p.GroupRatePeriod}
      }
- id: queue.full-group-accepts
  side: broker
  breaks: [Q-188]
  what: stores jobs beyond group_max_waiting
  killed_by: [STATES-GROUP-LIMITS]
  edits:
  - file: broker/queue/grouproom.go
    find: |-
      if added <= 0 ||
    put: |-
      if fault("queue.full-group-accepts") || added <= 0 ||
- id: queue.largest-groups-beyond-limit
  side: broker
  breaks: [Q-189]
  what: lists more of the largest groups than were asked for
  killed_by: [STATES-GROUP-LIMITS]
  edits:
  - file: broker/queue/internal/view/largest_groups.go
    find: |-
      len(reply.Groups) == limit
    put: |-
      len(reply.Groups) == limit && !fault("queue.largest-groups-beyond-limit")
- id: queue.group-rate-ignored
  side: broker
  breaks: [Q-106]
  what: delivers a job without a token of its group
  killed_by: [STEER-GROUP-RATE]
  edits:
  - file: broker/queue/internal/backlog/rate.go
    find: |-
      j.Queue.Policy().GroupRate > 0
    put: |-
      j.Queue.Policy().GroupRate > 0 && !fault("queue.group-rate-ignored")

- id: queue.past-pause-is-endless
  side: broker
  breaks: [Q-107]
  what: takes a pause until a past time for one without an end
  killed_by: [STEER-PAUSE]
  edits:
  - file: broker/queue/pause.go
    find: |-
      ahead == 0
    put: |-
      ahead == 0 && !fault("queue.past-pause-is-endless")

- id: queue.pause-queue-ignored
  side: broker
  breaks: [Q-108]
  what: pauses only the group when a worker asks to pause the queue
  killed_by: [STEER-WORKER-PAUSE]
  edits:
  - file: broker/queue/pause.go
    find: |-
      if x.PauseQueue
    put: |-
      if x.PauseQueue && !fault("queue.pause-queue-ignored")

- id: queue.stopped-groups-not-counted
  side: broker
  breaks: [Q-109]
  what: leaves pauses and held groups out of INFO
  killed_by: [STEER-PAUSE]
  edits:
  - file: broker/queue/internal/view/info.go
    find: |-
      return n, n > 0
    put: |-
      return n, n > 0 && !fault("queue.stopped-groups-not-counted")

- id: queue.endings-without-permission
  side: broker
  breaks: [Q-120]
  what: accepts a stream of endings that the session may not append to
  killed_by: [STEER-DENIED]
  edits:
  - file: broker/queue/configure.go
    find: |-
      !s.AuthorizeRoute(wire.AccessWrite, stream)
    put: |-
      !s.AuthorizeRoute(wire.AccessWrite, stream) && !fault("queue.endings-without-permission")

- id: queue.death-is-no-ending
  side: broker
  breaks: [Q-121]
  what: appends nothing for a dead letter
  killed_by: [ENDINGS-STREAM]
  edits:
  - file: broker/queue/endingstream.go
    find: |-
      streamsEnding(x.job)
    put: |-
      streamsEnding(x.job) && !fault("queue.death-is-no-ending")

- id: queue.ending-stays-pending
  side: broker
  breaks: [Q-122]
  what: appends an ending again after a restart
  killed_by: [ENDINGS-STREAM]
  edits:
  - file: broker/queue/internal/outbox/relay.go
    find: |-
      p.deletions.DeleteSized(r.key(number), len(value))
    put: |-
      p.deletions.DeleteSized(r.key(number), len(value))
      if fault("queue.ending-stays-pending") { p.deletions.Set(r.key(number), append([]byte(nil), value...)) }

- id: queue.gaps-not-reported
  side: broker
  breaks: [Q-123]
  what: leaves the gaps out of INFO
  killed_by: [ENDINGS-GAP]
  edits:
  - file: broker/queue/internal/view/info.go
    find: |-
      g.Count > 0
    put: |-
      g.Count > 0 && !fault("queue.gaps-not-reported")

- id: consumer.endings-loop
  side: broker
  breaks: [Q-124]
  what: makes a job of an ending of its own queue
  killed_by: [ENDINGS-LOOP]
  edits:
  - file: broker/consumer/loops.go
    find: |-
      !queue.MayBeEnding(rec.Body)
    put: |-
      !queue.MayBeEnding(rec.Body) || fault("consumer.endings-loop")

- id: queue.progress-from-anyone
  side: broker
  breaks: [Q-73]
  what: accepts progress with the token of another reservation
  killed_by: [CONTROL-RECORDS]
  edits:
  - file: broker/queue/keep.go
    find: |-
      !j.HeldBy(s.Number(), token, now)
    put: |-
      !j.HeldBy(s.Number(), token, now) && !(call.Type == wire.TypeQueueProgress && fault("queue.progress-from-anyone"))

- id: commit.grows-when-full
  side: broker
  breaks: [X-01]
  what: lets a commit with a completion add any amount to a full store
  killed_by: [COMMIT-FULL]
  edits:
  - file: broker/commit/commit.go
    find: |-
      c.queue.Freed() < int64(c.rowBytes)
    put: |-
      c.queue.Freed() < int64(c.rowBytes) && !fault("commit.grows-when-full")

- id: stream.two-writers
  side: broker
  breaks: [S-10]
  what: lets a second append session open a resource
  killed_by: [STREAM-APPEND]
  edits:
  - file: broker/stream/family.go
    find: |-
      case !f.taken(r):
    put: |-
      case !f.taken(r) || fault("stream.two-writers"):

- id: stream.any-offset
  side: broker
  breaks: [S-11]
  what: accepts an APPEND with any expected offset
  killed_by: [STREAM-APPEND]
  edits:
  - file: broker/stream/family.go
    find: |-
      expected != a.next
    put: |-
      expected != a.next && !fault("stream.any-offset")

- id: stream.sync-buffered
  side: broker
  breaks: [S-17, ST-03]
  what: answers a COMMIT with sync before its flush
  killed_by: [STREAM-RESTART]
  edits:
  - file: broker/stream/append.go
    find: |-
      sequence := f.accepted
    put: |-
      sequence := f.accepted
      sync = sync && !fault("stream.sync-buffered")

- id: stream.reads-unflushed
  side: broker
  breaks: [S-33]
  what: shows a record that a crash can take
  killed_by: [STREAM-RESTART]
  edits:
  - file: broker/stream/read.go
    find: |-
      if unflushed ||
    put: |-
      if unflushed && !fault("stream.reads-unflushed") ||

- id: stream.gaps
  side: broker
  breaks: [S-18]
  what: leaves a gap behind each commit in the offsets of area and realm
  killed_by: [STREAM-SCOPES]
  edits:
  - file: broker/stream/family.go
    find: |-
      s.next += uint64(len(records))
    put: |-
      s.next += uint64(len(records))
      if fault("stream.gaps") { s.next++ }

- id: stream.any-continuation
  side: broker
  breaks: [S-26]
  what: accepts the continuation of another read
  killed_by: [STREAM-GLOBAL]
  edits:
  - file: broker/stream/read.go
    find: |-
      req.Fingerprint != p.fingerprint()
    put: |-
      req.Fingerprint != p.fingerprint() && !fault("stream.any-continuation")

- id: stream.watermark-moves
  side: broker
  breaks: [S-24, S-26]
  what: lets later pages of a global read go beyond its watermark
  killed_by: [STREAM-GLOBAL]
  edits:
  - file: broker/stream/read.go
    find: |-
      f.whenFlushed(s, call, p.frontier > readable,
    put: |-
      if fault("stream.watermark-moves") { p.frontier, p.end = max(p.frontier, readable), max(p.end, readable) }
      f.whenFlushed(s, call, p.frontier > readable,

- id: stream.batch-any-offset
  side: broker
  breaks: [S-70]
  what: accepts an APPEND_BATCH with any expected offset
  killed_by: [STREAM-BATCH]
  edits:
  - file: broker/stream/append.go
    find: |-
      w.expected != next
    put: |-
      w.expected != next && !fault("stream.batch-any-offset")

- id: stream.writers-left-waiting
  side: broker
  breaks: [S-72]
  what: starts no waiting writer when an append session ends
  killed_by: [STREAM-BATCH]
  edits:
  - file: broker/stream/writers.go
    find: |-
      r.session == nil && f.HasWriters
    put: |-
      !fault("stream.writers-left-waiting") && r.session == nil && f.HasWriters

- id: stream.fetch-beyond-until
  side: broker
  breaks: [S-73]
  what: lets a FETCH read beyond its upper limit
  killed_by: [STREAM-FETCH]
  edits:
  - file: broker/stream/fetch.go
    find: |-
      if req.HasUntil {
    put: |-
      if req.HasUntil && !fault("stream.fetch-beyond-until") {

- id: stream.followers-not-woken
  side: broker
  breaks: [S-74]
  what: leaves a FETCH parked when a record is durable
  killed_by: [STREAM-FETCH]
  edits:
  - file: broker/stream/followers.go
    find: |-
      t.wheel.Len() == 0 ||
    put: |-
      fault("stream.followers-not-woken") || t.wheel.Len() == 0 ||

- id: stream.removed-in-silence
  side: broker
  breaks: [S-75]
  what: does not report removed records
  killed_by: [STREAM-DELETE]
  edits:
  - file: broker/stream/fetch.go
    find: |-
      p.removed += to - p.next
    put: |-
      if !fault("stream.removed-in-silence") { p.removed += to - p.next }

- id: stream.types-for-nobody
  side: broker
  breaks: [S-80]
  what: leaves the type and headers out of every FETCH reply
  killed_by: [STREAM-HEADERS]
  edits:
  - file: broker/stream/fetch.go
    find: q.session.Wants(wire.CapStreamControl)
    put: q.session.Wants(wire.CapStreamControl) && !fault("stream.types-for-nobody")

- id: stream.header-names-unchecked
  side: broker
  breaks: [S-81]
  what: stores a record whose headers repeat a name
  killed_by: [STREAM-HEADERS]
  edits:
  - file: broker/stream/headers.go
    find: domain.CheckHeaderNames(headers); err != nil
    put: domain.CheckHeaderNames(headers); err != nil && !fault("stream.header-names-unchecked")

- id: stream.retention-above-the-rule
  side: broker
  breaks: [S-82]
  what: accepts an age limit above the operator's rule
  killed_by: [STREAM-SET-RETENTION]
  edits:
  - file: broker/stream/settings.go
    find: s.age > rule.Age
    put: s.age > rule.Age && !fault("stream.retention-above-the-rule")

- id: rpc.headers-for-every-worker
  side: broker
  breaks: [P-28]
  what: sends a call's headers to a worker that has not asked for them
  killed_by: [RPC-HEADERS]
  edits:
  - file: broker/rpc/dispatch.go
    find: w.session.Wants(wire.CapCallHeaders)
    put: (w.session.Wants(wire.CapCallHeaders) || fault("rpc.headers-for-every-worker"))

- id: stream.deleted-starts-again
  side: broker
  breaks: [S-76]
  what: starts a deleted stream at offset 0 after a restart
  killed_by: [STREAM-DELETE]
  edits:
  - file: broker/stream/load.go
    find: |-
      f.evictions.stored = true
    put: |-
      f.evictions.stored = !fault("stream.deleted-starts-again")

- id: stream.empty-keeps-slot
  side: broker
  breaks: [S-77]
  what: counts empty streams for streams_per_family_max
  killed_by: [STREAM-DELETE]
  edits:
  - file: broker/stream/resource.go
    find: |-
      case r.start() < next ||
    put: |-
      case r.exists() && fault("stream.empty-keeps-slot") || r.start() < next ||

- id: stream.locate-ignores-time
  side: broker
  breaks: [S-78]
  what: answers every LOCATE with the end
  killed_by: [STREAM-FETCH]
  edits:
  - file: broker/stream/locate.go
    find: |-
      if hasSince {
    put: |-
      if hasSince && !fault("stream.locate-ignores-time") {

- id: stream.any-identity
  side: broker
  breaks: [S-79]
  what: accepts a position of other data
  killed_by: [STREAM-FETCH]
  edits:
  - file: broker/stream/fetch.go
    find: |-
      if req.HasDataID &&
    put: |-
      if !fault("stream.any-identity") && req.HasDataID &&

- id: schedule.minute-again
  side: broker
  breaks: [H-12]
  what: serves minutes again when the clock is set back
  killed_by: [SCHEDULE-CLOCK]
  edits:
  - file: broker/schedule/live.go
    find: |-
      present <= c.served
    put: |-
      present <= c.served && (present == c.served || !fault("schedule.minute-again"))
  - file: broker/schedule/live.go
    find: c.served = present
    put: |-
      if c.served = present; fault("schedule.minute-again") { c.round.after = present - c.tick }

- id: schedule.claim-ignored
  side: broker
  breaks: [H-07]
  what: serves a minute again that an earlier lifetime has claimed
  killed_by: [SCHEDULE-CLOCK]
  edits:
  - file: broker/schedule/domain.go
    find: |-
      c.served = served
    put: |-
      if !fault("schedule.claim-ignored") { c.served = served }

- id: schedule.cancel-not-stored
  side: broker
  breaks: [H-02, ST-01]
  what: brings a cancelled definition back at a start
  killed_by: [STORAGE-KILL]
  edits:
  - file: broker/schedule/family.go
    find: |-
      batch.Delete(key)
    put: |-
      if !fault("schedule.cancel-not-stored") { batch.Delete(key) } else { batch.Delete(append(key, 0)) }

- id: schedule.single-to-all
  side: broker
  breaks: [H-09]
  what: delivers a single occurrence to every registration
  killed_by: [SCHEDULE-DELIVERY]
  edits:
  - file: broker/schedule/live.go
    find: |-
      def.Mode == wire.ScheduleDeliveryModeSingle
    put: |-
      def.Mode == wire.ScheduleDeliveryModeSingle && !fault("schedule.single-to-all")

- id: schedule.always-due
  side: broker
  breaks: [H-06, H-08]
  what: delivers every definition in every minute
  killed_by: [SCHEDULE-CRON]
  edits:
  - file: broker/schedule/live.go
    find: |-
      r.occurrences(def) > 0
    put: |-
      (r.occurrences(def) > 0 || fault("schedule.always-due"))

- id: schedule.interval-by-minutes
  side: broker
  breaks: [H-22, H-23]
  what: examines an interval of seconds only once a minute
  killed_by: [SCHEDULE-INTERVAL]
  edits:
  - file: broker/schedule/cadence.go
    find: d.when.Interval()%time.Minute != 0
    put: d.when.Interval()%time.Minute != 0 && !fault("schedule.interval-by-minutes")

- id: consumer.types-not-added
  side: broker
  breaks: [S-100]
  what: accepts a replica with more types, but keeps the stored ones
  killed_by: [STREAM-CONSUMER-TYPES]
  edits:
  - file: broker/consumer/requests.go
    find: len(def.typesNotIn(c.definition)) > 0
    put: len(def.typesNotIn(c.definition)) > 0 && !fault("consumer.types-not-added")

- id: schedule.batch-unchecked
  side: broker
  breaks: [H-03]
  what: stores a batch without the permission for its routes
  killed_by: [SCHEDULE-DENIED]
  edits:
  - file: broker/schedule/domain.go
    find: |-
      case denied:
    put: |-
      case denied && !fault("schedule.batch-unchecked"):

- id: schedule.highest-minute-kept
  side: broker
  breaks: [H-12]
  what: stays silent until the clock passes a minute that a wrong clock has served
  killed_by: [SCHEDULE-CLOCK]
  edits:
  - file: broker/schedule/cadence.go
    find: |-
      if c.served > present {
    put: |-
      if c.served > present && !fault("schedule.highest-minute-kept") {

- id: schedule.zone-option-ignored
  side: broker
  breaks: [H-14]
  what: reads an expression in UTC although DEFINE names a zone
  killed_by: [SCHEDULE-ZONE]
  edits:
  - file: broker/schedule/domain.go
    find: |-
      req := view.Owned()
    put: |-
      req := view.Owned(); if fault("schedule.zone-option-ignored") { req.TimeZone = "" }

- id: schedule.due-for-everybody
  side: broker
  breaks: [H-19]
  what: sends DUE to a session that has not asked for it
  killed_by: [SCHEDULE-ZONE]
  edits:
  - file: broker/schedule/live.go
    find: |-
      if !to.Wants(wire.CapScheduleJobs) {
    put: |-
      if !to.Wants(wire.CapScheduleJobs) && !fault("schedule.due-for-everybody") {

- id: schedule.queue-unchecked
  side: broker
  breaks: [H-15]
  what: stores a definition without the permission for its queue
  killed_by: [SCHEDULE-DENIED]
  edits:
  - file: broker/schedule/domain.go
    find: |-
      if t != nil && !s.AuthorizeRoute
    put: |-
      if t != nil && !fault("schedule.queue-unchecked") && !s.AuthorizeRoute

- id: consumer.ignores-conflict
  side: broker
  breaks: [S-90]
  what: lets a consumer be created again with another definition
  killed_by: [STREAM-CONSUMERS]
  edits:
  - file: broker/consumer/requests.go
    find: |-
      if what := c.conflict(def); what != "" {
    put: |-
      if what := c.conflict(def); what != "" && !fault("consumer.ignores-conflict") {

- id: consumer.seeks-beyond-end
  side: broker
  breaks: [S-91]
  what: moves a consumer beyond the end of its scope
  killed_by: [STREAM-CONSUMERS]
  edits:
  - file: broker/consumer/requests.go
    find: |-
      position = min(req.Position, position)
    put: |-
      if position = min(req.Position, position); fault("consumer.seeks-beyond-end") { position = req.Position }

- id: consumer.jobs-without-position
  side: broker
  breaks: [S-92]
  what: writes jobs without the position, so that a restart repeats them
  killed_by: [STREAM-CONSUMERS]
  edits:
  - file: broker/consumer/feeding.go
    find: |-
      f.saveProgress(&batch, c)
      	c.writes++
    put: |-
      if !fault("consumer.jobs-without-position") { f.saveProgress(&batch, c) }; c.writes++

- id: consumer.forgets-passed-streams
  side: broker
  breaks: [S-98]
  what: stores a position that has passed a stream, but not the stream's offset
  killed_by: [STREAM-CONSUMER-PASSING]
  edits:
  - file: broker/consumer/family.go
    find: |-
      c.passed.save(batch, f.Number, c.queue.Path())
    put: |-
      if c.passed.save(batch, f.Number, c.queue.Path()); fault("consumer.forgets-passed-streams") { for path := range c.passed.byPath { batch.Delete(passedKey(f.Number, c.queue.Path(), path)) }; batch.Set(positionKey(f.Number, c.queue.Path()), encodeProgress(c.progress, 0)) }

- id: consumer.small-window-unlimited
  side: broker
  breaks: [S-99]
  what: exceeds a full queue by any number of jobs
  killed_by: [STREAM-CONSUMER-SMALL-WINDOW]
  edits:
  - file: broker/consumer/admission.go
    find: int64(len(jobs)) >= room)
    put: int64(len(jobs)) >= room && !fault("consumer.small-window-unlimited"))

- id: sdk.consume-without-watch
  side: sdk
  breaks: [S-97]
  what: never notices that its stream consumer is gone
  killed_by: [STREAM-SDK-CONSUME-WATCH]
  edits:
  - file: generated/go/fitz/queue_stream_consume.go
    find: s.watch(k, selector, watch)
    put: if !fault("sdk.consume-without-watch") { s.watch(k, selector, watch) }

- id: sdk.consume-without-receipt
  side: sdk
  breaks: [S-95]
  what: starts without a receipt, and so takes lost data for a deletion
  killed_by: [STREAM-SDK-CONSUME-RECEIPT]
  edits:
  - file: generated/go/fitz/queue_stream_consume.go
    find: "\t\tif err == nil {"
    put: "\t\tif err == nil && !fault(\"sdk.consume-without-receipt\") {"

- id: consumer.revives-deleted
  side: broker
  breaks: [S-96]
  what: lets a watch create a deleted consumer again
  killed_by: [STREAM-CONSUMER-WATCH]
  edits:
  - file: broker/consumer/watch.go
    find: |-
      case given.dataID == dataID:
    put: |-
      case given.dataID == dataID && !fault("consumer.revives-deleted"):

- id: consumer.forged-header
  side: broker
  breaks: [S-93]
  what: lets a record's header pass for the broker's
  killed_by: [STREAM-CONSUMER-START]
  edits:
  - file: broker/consumer/job.go
    find: |-
      if !slices.ContainsFunc(ownHeaders,
    put: |-
      if fault("consumer.forged-header") || !slices.ContainsFunc(ownHeaders,

- id: consumer.ignores-window
  side: broker
  breaks: [S-94]
  what: reads on although the window is full
  killed_by: [STREAM-CONSUMERS]
  edits:
  - file: broker/consumer/feeding.go
    find: |-
      case u.Jobs >= int64(def.Window):
    put: |-
      case u.Jobs >= int64(def.Window) && !fault("consumer.ignores-window"):

- id: schedule.create-removes-queue
  side: broker
  breaks: [H-01]
  what: lets CREATE replace a definition that has a queue
  killed_by: [SCHEDULE-JOBS]
  edits:
  - file: broker/schedule/domain.go
    find: |-
      if f.latest(path).hasQueue() {
    put: |-
      if f.latest(path).hasQueue() && !fault("schedule.create-removes-queue") {

- id: schedule.job-without-claim
  side: broker
  breaks: [H-16]
  what: writes a job without its claim, so that a restart repeats it
  killed_by: [SCHEDULE-JOBS]
  edits:
  - file: broker/schedule/jobs.go
    find: |-
      if added+duplicates+st.missed > 0 || st.def.target.storedIsWrong()
    put: |-
      if (added+duplicates > 0 || st.def.target.storedIsWrong()) && !fault("schedule.job-without-claim") || st.missed > 0

- id: schedule.describe-repeats
  side: broker
  breaks: [H-18]
  what: starts a page with the last definition of the one before
  killed_by: [SCHEDULE-JOBS]
  edits:
  - file: broker/schedule/list.go
    find: |-
      return f.describe(from, s.Wants(wire.CapJobEndings))
    put: |-
      if fault("schedule.describe-repeats") { from = strings.TrimSuffix(from, "\x00") }; return f.describe(from, s.Wants(wire.CapJobEndings))

- id: schedule.skip-catches-up
  side: broker
  breaks: [H-17]
  what: makes a late job although the policy is skip
  killed_by: [SCHEDULE-MISSED]
  edits:
  - file: broker/schedule/jobs.go
    find: |-
      case t.missed == wire.ScheduleMissedPolicySkip &&
    put: |-
      case t.missed == wire.ScheduleMissedPolicySkip && !fault("schedule.skip-catches-up") &&

- id: schedule.overlap-uncounted
  side: broker
  breaks: [H-21]
  what: does not count an occurrence whose job is a duplicate
  killed_by: [SCHEDULE-OPTIONS]
  edits:
  - file: broker/schedule/jobs.go
    find: |-
      def.misses++
    put: |-
      if !fault("schedule.overlap-uncounted") { def.misses++ }

- id: storage.no-reserve
  side: broker
  breaks: [ST-06]
  what: adds data when the reserve is reached
  killed_by: [STORAGE-FULL]
  edits:
  - file: broker/store/store.go
    find: |-
      need == Adding && s.full()
    put: |-
      need == Adding && s.full() && !fault("storage.no-reserve")

- id: sdk.kv-buffered-by-default
  side: sdk
  breaks: [K-30, S-60]
  what: commits without waiting for the flush although the caller has not asked for that
  killed_by: [KV-SDK-PLAIN, STREAM-SDK-APPEND, BASIC-KV-KEYS]
  edits:
  - file: generated/go/fitz/durable_transaction.go
    find: |-
      return o == nil || !o.Buffered
    put: |-
      return (o == nil || !o.Buffered) && !fault("sdk.kv-buffered-by-default")

- id: sdk.kv-late-begin-kept
  side: sdk
  breaks: [K-30, S-60]
  what: leaves the transaction of a BEGIN that was given up open
  killed_by: [KV-SDK-GIVEN-UP, STREAM-SDK-ROLLBACK]
  edits:
  - file: generated/go/fitz/durable_transaction.go
    find: |-
      if late && begin.reply.DecodeValue(reply) == nil {
    put: |-
      if late && begin.reply.DecodeValue(reply) == nil && !fault("sdk.kv-late-begin-kept") {

- id: sdk.kv-commit-unconfirmed
  side: sdk
  breaks: [K-32, S-60]
  what: sends COMMIT before every write has succeeded
  killed_by: [KV-SDK-WRITES, STREAM-SDK-ROLLBACK]
  edits:
  - file: generated/go/fitz/durable_transaction.go
    find: |-
      err := t.askCounted(ctx, what, &t.session.engine.unsynced().writes)
    put: |-
      if fault("sdk.kv-commit-unconfirmed") { t.writes = nil }
      err := t.askCounted(ctx, what, &t.session.engine.unsynced().writes)

- id: sdk.kv-lost-commit-rejected
  side: sdk
  breaks: [K-31, S-60]
  what: reports a COMMIT whose reply was lost as rejected
  killed_by: [KV-SDK-OUTCOMES, STREAM-SDK-WRITER]
  edits:
  - file: generated/go/fitz/durable_transaction.go
    find: |-
      errEnded; err == errOver {
    put: |-
      errEnded; err == errOver || fault("sdk.kv-lost-commit-rejected") {

- id: sdk.queue-handler-outlives-reservation
  side: sdk
  breaks: [Q-33]
  what: lets a handler run on when its reservation may have expired
  killed_by: [QUEUE-SDK-KEEP]
  edits:
  - file: generated/go/fitz/queue_renewal.go
    find: |-
      j.lose(errReservationLost)
    put: |-
      if now < j.deadline || !fault("sdk.queue-handler-outlives-reservation") { j.lose(errReservationLost) }

- id: sdk.kv-condition-dropped
  side: sdk
  breaks: [K-35]
  what: sends a set without its version condition
  killed_by: [KV-SDK-VERSIONS, BASIC-KV-VERSIONS]
  edits:
  - file: generated/go/fitz/kv_entry.go
    find: |-
      request.IfVersion, request.HasIfVersion = optional(options.IfVersion)
    put: |-
      request.IfVersion, request.HasIfVersion = optional(options.IfVersion)
      if fault("sdk.kv-condition-dropped") { request.HasIfVersion = false }

- id: sdk.kv-parked-ignored
  side: sdk
  breaks: [K-36]
  what: counts a parked writer for the request window
  killed_by: [KV-SDK-LINE]
  edits:
  - file: generated/go/fitz/core_session_io.go
    find: |-
      return s.parked(value)
    put: |-
      if fault("sdk.kv-parked-ignored") { return nil }
      return s.parked(value)

- id: sdk.commit-empty-sent
  side: sdk
  breaks: [X-20]
  what: sends a commit without parts
  killed_by: [COMMIT-SDK-INVALID]
  edits:
  - file: generated/go/fitz/commit_apply.go
    find: |-
      case len(c.parts) == 0:
    put: |-
      case len(c.parts) == 0 && !fault("sdk.commit-empty-sent"):

- id: sdk.commit-results-unchecked
  side: sdk
  breaks: [X-21]
  what: accepts a verdict with too few results
  killed_by: [COMMIT-SDK-OUTCOMES]
  edits:
  - file: generated/go/fitz/commit_apply.go
    find: |-
      len(v.Committed.Results) != len(r.parts):
    put: |-
      len(v.Committed.Results) != len(r.parts) && !fault("sdk.commit-results-unchecked"):

- id: sdk.commit-wrong-part
  side: sdk
  breaks: [X-22]
  what: blames the first part for every rejection
  killed_by: [COMMIT-SDK-REJECTED, BASIC-COMMIT-PARTS]
  edits:
  - file: generated/go/fitz/commit_apply.go
    find: |-
      v := &r.Verdict.Rejected
    put: |-
      v := &r.Verdict.Rejected
      if fault("sdk.commit-wrong-part") { v.Part = 0 }

- id: sdk.commit-fence-dropped
  side: sdk
  breaks: [X-23]
  what: sends a commit without its fence
  killed_by: [COMMIT-SDK-FENCE, BASIC-COMMIT-FENCE]
  edits:
  - file: generated/go/fitz/commit_apply.go
    find: |-
      request.Fence, request.HasFence = *c.fence, true
    put: |-
      request.Fence, request.HasFence = *c.fence, !fault("sdk.commit-fence-dropped")

- id: sdk.commit-settles-nothing
  side: sdk
  breaks: [X-24]
  what: treats a delivery as open after its commit
  killed_by: [COMMIT-SDK-HANDLER]
  edits:
  - file: generated/go/fitz/queue_commit.go
    find: |-
      j.committing--
    put: |-
      j.committing--
      if fault("sdk.commit-settles-nothing") { gone = false }

- id: sdk.kv-scan-one-page
  side: sdk
  breaks: [K-33]
  what: ends a scan with its first page
  killed_by: [KV-SDK-PAGES, BASIC-KV-SCAN]
  edits:
  - file: generated/go/fitz/kv_client.go
    find: |-
      if !reply.HasMore {
    put: |-
      if !reply.HasMore || fault("sdk.kv-scan-one-page") {

- id: sdk.queue-delay-dropped
  side: sdk
  breaks: [Q-30]
  what: sends a message without its delay
  killed_by: [QUEUE-SDK-PLAIN, BASIC-QUEUE-SEND]
  edits:
  - file: generated/go/fitz/methods.go
    find: |-
      o = cmp.Or(o, &SendOptions{})
    put: |-
      o = cmp.Or(o, &SendOptions{}); if fault("sdk.queue-delay-dropped") { own := *o; own.Delay, o = 0, &own }

- id: sdk.queue-late-messages-kept
  side: sdk
  breaks: [Q-31]
  what: keeps the messages that come for a RESERVE which was given up
  killed_by: [QUEUE-SDK-WAIT]
  edits:
  - file: generated/go/fitz/queue_receive.go
    find: |-
      if late && reply.DecodeValue(value) == nil {
    put: |-
      if late && !fault("sdk.queue-late-messages-kept") && reply.DecodeValue(value) == nil {

- id: sdk.queue-reserves-too-many
  side: sdk
  breaks: [Q-32]
  what: reserves more messages than it has handlers free
  killed_by: [QUEUE-SDK-CONSUME, BASIC-WORKER-CONCURRENCY]
  edits:
  - file: generated/go/fitz/queue_consumer.go
    find: |-
      first := k.terms(k.options.Concurrency+k.options.Prefetch, 0)
    put: |-
      first := k.terms(k.options.Concurrency+k.options.Prefetch, 0); if fault("sdk.queue-reserves-too-many") { first.Count++ }

- id: sdk.queue-drain-returns-early
  side: sdk
  breaks: [Q-35]
  what: returns from the drain of a consumer while handlers run
  killed_by: [QUEUE-SDK-DRAIN, BASIC-WORKER-DRAIN]
  edits:
  - file: generated/go/fitz/queue_consumer.go
    find: |-
      k.stop(nil)
    put: |-
      k.stop(nil); if fault("sdk.queue-drain-returns-early") { return nil }

- id: sdk.stream-position-stays
  side: sdk
  breaks: [S-61]
  what: leaves its position in front of offsets that are filtered
  killed_by: [STREAM-SDK-FILTER]
  edits:
  - file: generated/go/fitz/stream_reader.go
    find: |-
      r.place.passTo(page.Next)
    put: |-
      if r.follow || hasMore(&request, &page) || !fault("sdk.stream-position-stays") { r.place.passTo(page.Next) }

- id: sdk.stream-follower-polls
  side: sdk
  breaks: [S-62]
  what: asks again long before the longest wait is over
  killed_by: [STREAM-SDK-FOLLOW]
  edits:
  - file: generated/go/fitz/stream_reader.go
    find: |-
      r.follow, r.request.Wait = true, bounds.StreamFetchWaitMsMax
    put: |-
      r.follow, r.request.Wait = true, bounds.StreamFetchWaitMsMax; if fault("sdk.stream-follower-polls") { r.request.Wait /= 4 }

- id: sdk.stream-since-is-the-end
  side: sdk
  breaks: [S-63]
  what: starts at the end although the caller has given a time
  killed_by: [STREAM-SDK-START]
  edits:
  - file: generated/go/fitz/stream_reader.go
    find: |-
      HasSince: !o.FromEnd}
    put: |-
      HasSince: !o.FromEnd && !fault("sdk.stream-since-is-the-end")}

- id: sdk.stream-identity-not-sent
  side: sdk
  breaks: [S-64]
  what: leaves the data identity out of its FETCH
  killed_by: [STREAM-SDK-REPLACED]
  edits:
  - file: generated/go/fitz/stream_place.go
    find: |-
      request.HasDataID = request.DataID != 0
    put: |-
      request.HasDataID = request.DataID != 0 && !fault("sdk.stream-identity-not-sent")

- id: sdk.stream-removed-is-no-error
  side: sdk
  breaks: [S-65]
  what: passes over records that were removed after its position
  killed_by: [STREAM-SDK-REMOVED]
  edits:
  - file: generated/go/fitz/stream_place.go
    find: |-
      request.FailOnRemoved = true
    put: |-
      request.FailOnRemoved = !fault("sdk.stream-removed-is-no-error")

- id: sdk.stream-gap-spans-horizon
  side: sdk
  breaks: [S-65]
  what: passes over removed records beyond the horizon, if their gap begins below it
  killed_by: [STREAM-SDK-REMOVED]
  edits:
  - file: generated/go/fitz/stream_place.go
    find: |-
      = p.horizon, true
    put: |-
      = p.horizon, request.HasUntil || !fault("sdk.stream-gap-spans-horizon")

- id: sdk.stream-cursor-lacks-identity
  side: sdk
  breaks: [S-67]
  what: gives a record a cursor that is only its position
  killed_by: [STREAM-SDK-CURSOR]
  edits:
  - file: generated/go/fitz/stream_reader.go
    find: |-
      return r.place.Text(r.selector)
    put: |-
      if fault("sdk.stream-cursor-lacks-identity") { r.place.DataID = 0 }; return r.place.Text(r.selector)

- id: sdk.watch-scans-for-every-change
  side: sdk
  breaks: [K-37]
  what: scans the prefix after every reply of CHANGES
  killed_by: [KV-SDK-CHANGES]
  edits:
  - file: generated/go/fitz/kv_watch.go
    find: |-
      if reply.Reset || w.view == nil {
    put: |-
      if reply.Reset || w.view == nil || fault("sdk.watch-scans-for-every-change") {

- id: sdk.watch-ignores-reset
  side: sdk
  breaks: [K-37]
  what: does not scan after a reset
  killed_by: [KV-SDK-CHANGES-RESET]
  edits:
  - file: generated/go/fitz/kv_watch.go
    find: |-
      request.Cursor = reply.Cursor
    put: |-
      request.Cursor = reply.Cursor
      reply.Reset = reply.Reset && !fault("sdk.watch-ignores-reset")

- id: sdk.get-many-without-snapshot
  side: sdk
  breaks: [K-38]
  what: reads each page of get_many from the present data
  killed_by: [KV-SDK-MANY]
  edits:
  - file: generated/go/fitz/kv_many.go
    find: |-
      request.Tx, request.HasTx = tx.id, true
    put: |-
      request.Tx, request.HasTx = tx.id, !fault("sdk.get-many-without-snapshot")

- id: sdk.cancelled-hold-stays
  side: sdk
  breaks: [K-39]
  what: does not release a key that was granted to a cancelled call
  killed_by: [KV-SDK-HOLD-CANCEL]
  edits:
  - file: generated/go/fitz/kv_hold.go
    find: |-
      case a.maybeHeld:
    put: |-
      case a.maybeHeld && !fault("sdk.cancelled-hold-stays"):

- id: sdk.record-without-type
  side: sdk
  breaks: [S-66]
  what: drops a record's type
  killed_by: [STREAM-SDK-HEADERS]
  edits:
  - file: generated/go/fitz/stream_reader.go
    find: |-
      Type: e.Discriminator,
    put: |-
      Type: map[bool]string{false: e.Discriminator}[fault("sdk.record-without-type")],

- id: sdk.consume-without-filter
  side: sdk
  breaks: [S-95]
  what: creates the consumer without its filter
  killed_by: [STREAM-SDK-CONSUME]
  edits:
  - file: generated/go/fitz/queue_stream_consume.go
    find: |-
      err = s.CreateConsumer(ctx, queue, selector, create)
    put: |-
      if fault("sdk.consume-without-filter") { create.Types = nil }; err = s.CreateConsumer(ctx, queue, selector, create)

- id: sdk.request-without-headers
  side: sdk
  breaks: [P-47]
  what: hides a call's headers from its handler
  killed_by: [RPC-SDK-HEADERS]
  edits:
  - file: generated/go/fitz/rpc_worker.go
    find: |-
      r.Headers = mapHeaders(m.Headers)
    put: |-
      if !fault("sdk.request-without-headers") {
      	r.Headers = mapHeaders(m.Headers)
      }

- id: sdk.schedule-list-one-page
  side: sdk
  breaks: [H-20]
  what: lists only the first page of definitions
  killed_by: [SCHEDULE-SDK-PLAIN]
  edits:
  - file: generated/go/fitz/core_method.go
    find: |-
      if !page.more {
    put: |-
      if !page.more || fault("sdk.schedule-list-one-page") {

- id: sdk.queue-failure-completed
  side: sdk
  breaks: [Q-34]
  what: completes a message whose handler has failed
  killed_by: [QUEUE-SDK-FAILURES, BASIC-WORKER-FAILURE]
  edits:
  - file: generated/go/fitz/queue_job.go
    find: |-
      cancelled := j.ctx.Err() != nil
    put: |-
      if fault("sdk.queue-failure-completed") { err = nil }
      cancelled := j.ctx.Err() != nil

- id: sdk.queue-kept-handler-cancelled
  side: sdk
  breaks: [Q-33]
  what: cancels a kept handler when its session ends
  killed_by: [QUEUE-SDK-RESUME]
  edits:
  - file: generated/go/fitz/queue_renewal.go
    find: |-
      !j.kept && !j.keeping
    put: |-
      (!j.kept || fault("sdk.queue-kept-handler-cancelled")) && !j.keeping

- id: sdk.queue-timeout-uses-no-attempt
  side: sdk
  breaks: [Q-34]
  what: releases the message of a handler that has timed out
  killed_by: [QUEUE-SDK-TIMEOUT]
  edits:
  - file: generated/go/fitz/queue_job.go
    find: |-
      if j.timedOut || j.stalled {
    put: |-
      if j.timedOut && !fault("sdk.queue-timeout-uses-no-attempt") || j.stalled {

- id: sdk.queue-trusts-cancelled-return
  side: sdk
  breaks: [Q-34]
  what: completes the job of a handler that returned because it was cancelled
  killed_by: [JOBS-SDK-CANCELLED, JOBS-SDK-UNCONFIRMED]
  edits:
  - file: generated/go/fitz/queue_job.go
    find: |-
      j.ctx.Err() != nil && j.watched.noticed.Load()
    put: |-
      j.ctx.Err() != nil && j.watched.noticed.Load() && !fault("sdk.queue-trusts-cancelled-return")

- id: sdk.queue-starts-before-keep
  side: sdk
  breaks: [Q-33]
  what: starts a handler before its long reservation is kept
  killed_by: [JOBS-SDK-LONG]
  edits:
  - file: generated/go/fitz/queue_job.go
    find: |-
      if k.keepsFirst(j)
    put: |-
      if k.keepsFirst(j) && !fault("sdk.queue-starts-before-keep")

- id: sdk.queue-last-attempt-starts-before-keep
  side: sdk
  breaks: [Q-56]
  what: starts a last attempt before it is kept
  killed_by: [JOBS-SDK-LAST-ATTEMPT]
  edits:
  - file: generated/go/fitz/queue_renewal.go
    find: |-
      j.keepFirst ||
    put: |-
      j.keepFirst && !fault("sdk.queue-last-attempt-starts-before-keep") ||

- id: sdk.queue-buffer-dropped
  side: sdk
  breaks: [Q-57]
  what: does not release the buffer of an ended session
  killed_by: [CONTROL-SDK-HELD]
  edits:
  - file: generated/go/fitz/queue_intake.go
    find: |-
      if ended {
    put: |-
      if ended && !fault("sdk.queue-buffer-dropped") {

- id: sdk.queue-stale-message-stays-held
  side: sdk
  breaks: [Q-57]
  what: does not release a received message whose outcome was stale
  killed_by: [CONTROL-SDK-HELD-RECEIVED]
  edits:
  - file: generated/go/fitz/queue_stale.go
    find: |-
      !d.session.hasEnded() ||
    put: |-
      !d.session.hasEnded() || fault("sdk.queue-stale-message-stays-held") ||

- id: sdk.queue-stall-uses-no-attempt
  side: sdk
  breaks: [Q-33]
  what: releases the job of a stalled handler
  killed_by: [JOBS-SDK-STALL]
  edits:
  - file: generated/go/fitz/queue_watchdog.go
    find: |-
      j.stalled = j.ctx.Err() == nil
    put: |-
      j.stalled = j.ctx.Err() == nil && !fault("sdk.queue-stall-uses-no-attempt")

- id: sdk.queue-job-takes-every-slot
  side: sdk
  breaks: [Q-32]
  what: starts a job again while its earlier runs hang
  killed_by: [JOBS-SDK-HUNG]
  edits:
  - file: generated/go/fitz/queue_job.go
    find: |-
      k.hogsSlots(j)
    put: |-
      k.hogsSlots(j) && !fault("sdk.queue-job-takes-every-slot")

- id: sdk.queue-keyed-send-not-resent
  side: sdk
  breaks: [Q-30]
  what: fails a keyed send with its session
  killed_by: [JOBS-SDK-KEYED]
  edits:
  - file: generated/go/fitz/queue_send.go
    find: |-
      if resends
    put: |-
      if resends && !fault("sdk.queue-keyed-send-not-resent")

- id: sdk.outbox-drops-in-doubt
  side: sdk
  breaks: [X-28]
  what: discards the messages in doubt when its key has expired
  killed_by: [OUTBOX-SDK-RESEND]
  edits:
  - file: generated/go/fitz/queue_outbox_sender.go
    find: |-
      case b.options.InDoubt == OutboxInDoubtResend
    put: |-
      case b.options.InDoubt == OutboxInDoubtResend && !fault("sdk.outbox-drops-in-doubt")

- id: sdk.outbox-never-halves
  side: sdk
  breaks: [X-27]
  what: repeats a batch that its queue can never hold
  killed_by: [OUTBOX-SDK-HALVE]
  edits:
  - file: generated/go/fitz/queue_outbox_sender.go
    find: |-
      if half == 0
    put: |-
      if half == 0 || fault("sdk.outbox-never-halves")

- id: sdk.outbox-not-flushed
  side: sdk
  breaks: [X-29]
  what: closes a client without flushing its outboxes
  killed_by: [OUTBOX-SDK-CLOSE]
  edits:
  - file: generated/go/fitz/shutdown.go
    find: |-
      c.queues.outboxes.flush(s, late)
    put: |-
      if !fault("sdk.outbox-not-flushed") { c.queues.outboxes.flush(s, late) }

- id: sdk.no-backpressure
  side: sdk
  breaks: [W-57]
  what: fails a call beyond the default limits at once
  killed_by: [JOBS-SDK-BACKPRESSURE]
  edits:
  - file: generated/go/fitz/core_backpressure.go
    find: |-
      if c.options.strictQueue
    put: |-
      if c.options.strictQueue || fault("sdk.no-backpressure")

- id: sdk.queue-result-settles-again
  side: sdk
  breaks: [Q-36]
  what: completes a message that its handler has snoozed
  killed_by: [QUEUE-SDK-OUTCOMES]
  edits:
  - file: generated/go/fitz/queue_job.go
    find: |-
      (!j.decided || j.imposed)
    put: |-
      (!j.decided || j.imposed || fault("sdk.queue-result-settles-again"))

- id: sdk.queue-result-with-retry
  side: sdk
  breaks: [Q-75]
  what: sends the result with every outcome
  killed_by: [CONTROL-SDK-HANDLER, CONTROL-SDK-RECEIVED]
  edits:
  - file: generated/go/fitz/queue_message.go
    find: |-
      result != nil && outcome == wire.QueueOutcomeComplete
    put: |-
      result != nil && (outcome == wire.QueueOutcomeComplete || fault("sdk.queue-result-with-retry"))

- id: sdk.queue-outcome-not-resent
  side: sdk
  breaks: [Q-37]
  what: forgets an outcome after a transient error
  killed_by: [QUEUE-SDK-SETTLE]
  edits:
  - file: generated/go/fitz/queue_outcomes.go
    find: |-
      k.ready = append(k.ready, b...)
    put: |-
      if !fault("sdk.queue-outcome-not-resent") { k.ready = append(k.ready, b...) }

- id: sdk.queue-leaves-without-keeping
  side: sdk
  breaks: [Q-38]
  what: sends no KEEP for its running handlers after GOAWAY
  killed_by: [QUEUE-SDK-LEAVING]
  edits:
  - file: generated/go/fitz/queue_renewal.go
    find: |-
      k.leaving == s && j.partedIn != s
    put: |-
      k.leaving == s && j.partedIn != s && !fault("sdk.queue-leaves-without-keeping")

- id: sdk.pause-keeps-prefetched
  side: sdk
  breaks: [Q-110]
  what: starts the prefetched jobs of a group that its handler has paused
  killed_by: [STEER-SDK-PAUSE]
  edits:
  - file: generated/go/fitz/queue_pause.go
    find: |-
      paused := j.route == by.route
    put: |-
      paused := j.route == by.route && !fault("sdk.pause-keeps-prefetched")

- id: sdk.pause-ignores-whole-queue
  side: sdk
  breaks: [Q-110]
  what: pauses only the group when it is asked to pause the queue
  killed_by: [STEER-SDK-PAUSE]
  edits:
  - file: generated/go/fitz/queue_pause.go
    find: |-
      o != nil && o.WholeQueue
    put: |-
      o != nil && o.WholeQueue && !fault("sdk.pause-ignores-whole-queue")

- id: sdk.undeclared-type-handled
  side: sdk
  breaks: [S-101]
  what: hands a job to a handler that has not declared its type
  killed_by: [STREAM-SDK-CONSUME-TYPES]
  edits:
  - file: generated/go/fitz/queue_stream_consume.go
    find: |-
      slices.Contains(types, kind)
    put: |-
      slices.Contains(types, kind) || fault("sdk.undeclared-type-handled")

- id: sdk.kv-hint-lost
  side: sdk
  breaks: [K-34]
  what: passes a commit's hint to no watch
  killed_by: [KV-SDK-WATCH]
  edits:
  - file: generated/go/fitz/kv_watch.go
    find: |-
      return routed(&route.KV, view.SubscriptionID, view.ConcreteRoute, Notice{}, err)
    put: |-
      if fault("sdk.kv-hint-lost") { view.SubscriptionID++ }
      return routed(&route.KV, view.SubscriptionID, view.ConcreteRoute, Notice{}, err)

- id: flow.value-overwritten
  side: broker
  breaks: [Q-130, Q-131]
  what: replaces a step's value with a later one
  killed_by: [FLOW-SIGNALS]
  edits:
  - file: broker/queue/setstep.go
    find: |-
      case step.Decided():
    put: |-
      case step.Decided() && !(step.HasValue && fault("flow.value-overwritten")):

- id: flow.await-without-token
  side: broker
  breaks: [Q-132]
  what: suspends a job for a request without its token
  killed_by: [FLOW-SIGNALS]
  edits:
  - file: broker/queue/await.go
    find: |-
      !j.HeldBy(j.Holder(), req.Token, now)
    put: |-
      !j.HeldBy(j.Holder(), req.Token, now) && !fault("flow.await-without-token")

- id: flow.suspended-job-runs
  side: broker
  breaks: [Q-133]
  what: redelivers a job whose step is open
  killed_by: [FLOW-SIGNALS]
  edits:
  - file: broker/queue/await.go
    find: |-
      !x.Cancel && x.to == backlog.Ready
    put: |-
      !x.Cancel && x.to == backlog.Ready && !fault("flow.suspended-job-runs")

- id: flow.results-missing
  side: broker
  breaks: [Q-134, Q-138]
  what: lists a step's jobs without their results
  killed_by: [FLOW-CHILDREN]
  edits:
  - file: broker/queue/stepjobs.go
    find: |-
      n.ResultBytes() > 0
    put: |-
      n.ResultBytes() > 0 && !fault("flow.results-missing")

- id: flow.child-with-key
  side: broker
  breaks: [Q-135]
  what: accepts a child with an idempotency key
  killed_by: [FLOW-CHILDREN]
  edits:
  - file: broker/queue/children.go
    find: |-
      case present && hasKey
    put: |-
      case present && hasKey && !fault("flow.child-with-key")

- id: flow.after-unique-job
  side: broker
  breaks: [Q-136]
  what: lets after name a send that may be a duplicate
  killed_by: [FLOW-AFTER]
  edits:
  - file: broker/queue/share.go
    find: |-
      earlier[at].job.hasUniqueKey()
    put: |-
      earlier[at].job.hasUniqueKey() && !fault("flow.after-unique-job")

- id: flow.failure-without-token
  side: broker
  breaks: [Q-160]
  what: stores a failure for a worker that does not hold the job
  killed_by: [FLOW-SCOPE]
  edits:
  - file: broker/queue/failstep.go
    find: |-
      !j.HeldBy(j.Holder(), req.Token, now)
    put: |-
      !j.HeldBy(j.Holder(), req.Token, now) && !fault("flow.failure-without-token")

- id: flow.signal-key-ignored
  side: broker
  breaks: [Q-161]
  what: stores a repeated signal a second time
  killed_by: [FLOW-SCOPE]
  edits:
  - file: broker/queue/internal/flow/node.go
    find: |-
      ended[step].Links().Key == key
    put: |-
      ended[step].Links().Key == key && !fault("flow.signal-key-ignored")

- id: flow.winner-not-named
  side: broker
  breaks: [Q-162]
  what: lets a step win that was not named
  killed_by: [FLOW-SCOPE]
  edits:
  - file: broker/queue/internal/flow/step.go
    find: |-
      func (s *Step) Winner() (oldest *Step) {
    put: |-
      func (s *Step) Winner() (oldest *Step) {
      if len(s.Links().Any) > 0 && fault("flow.winner-not-named") {
      for _, other := range s.Owner.Steps() { if other.wins() { return other } }
      }

- id: flow.attempts-always-reset
  side: broker
  breaks: [Q-163]
  what: resets the attempts at every suspension
  killed_by: [FLOW-SCOPE]
  edits:
  - file: broker/queue/await.go
    find: |-
      if resetAttempts {
    put: |-
      if resetAttempts || fault("flow.attempts-always-reset") {

- id: flow.end-wait-ignored
  side: broker
  breaks: [Q-164]
  what: answers end_wait without moving the deadline
  killed_by: [FLOW-SCOPE]
  edits:
  - file: broker/queue/reschedule.go
    find: |-
      state == wire.QueueStepStateOpen
    put: |-
      state == wire.QueueStepStateOpen && !fault("flow.end-wait-ignored")

- id: flow.old-handler-reads-the-scope
  side: broker
  breaks: [Q-166]
  what: lets a handler outside the scope read the scope's steps
  killed_by: [FLOW-OLD-HANDLER]
  edits:
  - file: broker/queue/unfit.go
    find: |-
      step.Scoped && !inScope
    put: |-
      step.Scoped && !fault("flow.old-handler-reads-the-scope") && !inScope

- id: flow.untaken-signal-listed-closed
  side: broker
  breaks: [Q-167]
  what: lists a signal as closed before a handler has asked for it
  killed_by: [FLOW-OLD-HANDLER]
  edits:
  - file: broker/queue/steps.go
    find: |-
      if marks.MayBeUntaken(step) {
    put: |-
      if marks.MayBeUntaken(step) && !fault("flow.untaken-signal-listed-closed") {

- id: flow.forgetting-loses-marks
  side: broker
  breaks: [Q-167, Q-228]
  what: deletes the marks of signals with the journal's entries
  killed_by: [FLOW-JOURNAL-FORGET]
  edits:
  - file: broker/queue/internal/flow/journal.go
    find: |-
      row.Notes = row.Notes.With(n)
    put: |-
      if !fault("flow.forgetting-loses-marks") { row.Notes = row.Notes.With(n) }

- id: flow.cancel-overtakes-children
  side: broker
  breaks: [Q-242]
  what: lets a parent get its cancel while a child still cleans up
  killed_by: [FLOW-CANCEL]
  edits:
  - file: broker/queue/internal/flow/cancel.go
    find: |-
      for _, child := range x.nodes[j.ID].LiveChildren {
    put: |-
      for _, child := range x.nodes[j.ID].LiveChildren { if fault("flow.cancel-overtakes-children") { break }

- id: flow.cancel-ignores-shield
  side: broker
  breaks: [Q-243]
  what: cancels a step that has shield
  killed_by: [FLOW-CANCEL]
  edits:
  - file: broker/queue/steps.go
    find: |-
      inScope && !req.Shield &&
    put: |-
      inScope && (!req.Shield || fault("flow.cancel-ignores-shield")) &&

- id: flow.cancel-ends-shielded-wait
  side: broker
  breaks: [Q-261]
  what: cancels a wait that has shield
  killed_by: [FLOW-CANCEL]
  edits:
  - file: broker/queue/await.go
    find: |-
      if req.Shield {
    put: |-
      if req.Shield && !fault("flow.cancel-ends-shielded-wait") {

- id: flow.cancel-with-force
  side: broker
  breaks: [Q-241]
  what: accepts graceful together with force
  killed_by: [FLOW-CANCEL]
  edits:
  - file: broker/queue/cancel.go
    find: |-
      if req.Force || req.FreeSlot {
    put: |-
      if (req.Force || req.FreeSlot) && !fault("flow.cancel-with-force") {

- id: flow.cleaned-up-job-completes
  side: broker
  breaks: [Q-244]
  what: completes a job that has got its cancel
  killed_by: [FLOW-CANCEL]
  edits:
  - file: broker/queue/remove.go
    find: |-
      j.CancelRequested() && !f.Flows.CancelPending(j)
    put: |-
      j.CancelRequested() && !f.Flows.CancelPending(j) && !fault("flow.cleaned-up-job-completes")

- id: flow.restart-leaves-children
  side: broker
  breaks: [Q-245]
  what: restarts a flow whose child has not ended
  killed_by: [FLOW-RESTART]
  edits:
  - file: broker/queue/restart.go
    find: |-
      for step, child := range n.LiveChildren {
    put: |-
      for step, child := range n.LiveChildren { if fault("flow.restart-leaves-children") { break }

- id: flow.old-generation-stores
  side: broker
  breaks: [Q-246]
  what: stores a value from before a restart
  killed_by: [FLOW-RESTART]
  edits:
  - file: broker/queue/setstep.go
    find: |-
      if req.HasGeneration && req.Generation <= j.Restarts() {
    put: |-
      if req.HasGeneration && req.Generation <= j.Restarts() && !fault("flow.old-generation-stores") {

- id: flow.restart-loses-signals
  side: broker
  breaks: [Q-247]
  what: drops the untaken signals at a restart
  killed_by: [FLOW-RESTART]
  edits:
  - file: broker/queue/internal/flow/restart.go
    find: |-
      case marks[s.Name] == rows.Untaken && !(s.exact && x.remembers(id, listedInAny.of(s.Name))):
    put: |-
      case marks[s.Name] == rows.Untaken && !(s.exact && x.remembers(id, listedInAny.of(s.Name))) && !fault("flow.restart-loses-signals"):

- id: flow.clock-stands-still
  side: broker
  breaks: [Q-249]
  what: does not move a job's clock by the time that is skipped
  killed_by: [FLOW-RESTART]
  edits:
  - file: broker/queue/jobclock.go
    find: |-
      if ms > 0 {
    put: |-
      if ms > 0 && !fault("flow.clock-stands-still") {

- id: flow.running-job-forgets
  side: broker
  breaks: [Q-228]
  what: deletes the journal of a running job
  killed_by: [FLOW-JOURNAL-FORGET]
  edits:
  - file: broker/queue/journal.go
    find: |-
      return j.State() != backlog.Reserved &&
    put: |-
      return (j.State() != backlog.Reserved || fault("flow.running-job-forgets")) &&

- id: flow.entry-replaced
  side: broker
  breaks: [Q-226]
  what: replaces a step's entry with that of a later request
  killed_by: [FLOW-JOURNAL]
  edits:
  - file: broker/queue/internal/flow/journal.go
    find: |-
      if l.has(step, kind) {
    put: |-
      if l.has(step, kind) && !fault("flow.entry-replaced") {

- id: flow.divergence-without-backoff
  side: broker
  breaks: [Q-227]
  what: delays a diverged job for the same time after each divergence
  killed_by: [FLOW-DIVERGED]
  edits:
  - file: broker/queue/internal/outcome/divergence.go
    find: |-
      d, earlier := x.Details, x.Details.Divergences()
    put: |-
      d, earlier := x.Details, x.Details.Divergences()
      if fault("flow.divergence-without-backoff") { earlier = 0 }

- id: flow.failure-listed-last
  side: broker
  breaks: [Q-165]
  what: lists a failure in the order of storing
  killed_by: [FLOW-SCOPE]
  edits:
  - file: broker/queue/internal/flow/node.go
    find: |-
      if !slices.ContainsFunc(steps, placed) {
    put: |-
      if !slices.ContainsFunc(steps, placed) || fault("flow.failure-listed-last") {

- id: flow.timeout-not-closed
  side: broker
  breaks: [Q-137]
  what: accepts a signal after a handler has seen the timeout
  killed_by: [FLOW-TIMEOUT]
  edits:
  - file: broker/queue/await.go
    find: |-
      case step.NeedsClosing(now)
    put: |-
      case step.NeedsClosing(now) && !fault("flow.timeout-not-closed")

- id: flow.broken-step-waits
  side: broker
  breaks: [Q-139]
  what: lets a job wait forever for a dead child
  killed_by: [FLOW-FAILURES]
  edits:
  - file: broker/queue/internal/flow/chore.go
    find: |-
      case s == nil || s.Broken()
    put: |-
      case s == nil || s.Broken() && !fault("flow.broken-step-waits")

- id: flow.new-flows-take-the-room
  side: broker
  breaks: [Q-146]
  what: lets new flows start in a full queue
  killed_by: [FLOW-ROOM]
  edits:
  - file: broker/queue/steproom.go
    find: |-
      Started: f.hasStarted(j)
    put: |-
      Started: f.hasStarted(j) || fault("flow.new-flows-take-the-room")

- id: flow.no-room-uses-attempt
  side: broker
  breaks: [Q-147]
  what: fails the attempt of a job that got no room
  killed_by: [FLOW-ROOM]
  edits:
  - file: broker/queue/settle.go
    find: |-
      shortage != nil {
    put: |-
      shortage != nil && !fault("flow.no-room-uses-attempt") {

- id: flow.parent-stays-dead
  side: broker
  breaks: [Q-140]
  what: leaves a parent dead after its step is repaired
  killed_by: [FLOW-FAILURES]
  edits:
  - file: broker/queue/internal/flow/chore.go
    find: |-
      j.Extras().DeadOfStep
    put: |-
      j.Extras().DeadOfStep && !fault("flow.parent-stays-dead")

- id: flow.orphans-run
  side: broker
  breaks: [Q-141]
  what: keeps the children of a purged job
  killed_by: [FLOW-FAILURES]
  edits:
  - file: broker/queue/chores.go
    find: |-
      step.EndsChildren()
    put: |-
      step.EndsChildren() && !fault("flow.orphans-run")

- id: flow.child-behind-parent
  side: broker
  breaks: [Q-142]
  what: queues a child behind its parent in their group
  killed_by: [FLOW-GROUP]
  edits:
  - file: broker/queue/internal/backlog/sequence.go
    find: |-
      return cmp.Or(cmp.Compare(b.Depth(), a.Depth()), compareJoins(a, b))
    put: |-
      if fault("flow.child-behind-parent") { return compareJoins(a, b) }; return cmp.Or(cmp.Compare(b.Depth(), a.Depth()), compareJoins(a, b))

- id: flow.unlimited-steps
  side: broker
  breaks: [Q-143]
  what: ignores queue_steps_max
  killed_by: [FLOW-LIMITS]
  edits:
  - file: broker/queue/flows.go
    find: |-
      limit-planned) {
    put: |-
      limit-planned) && !fault("flow.unlimited-steps") {

- id: flow.foreign-parent
  side: broker
  breaks: [Q-144]
  what: adds children without access to the parent's queue
  killed_by: [FLOW-DENIED]
  edits:
  - file: broker/queue/children.go
    find: |-
      !s.AuthorizeRoute(wire.AccessConsume, r)
    put: |-
      !s.AuthorizeRoute(wire.AccessConsume, r) && !fault("flow.foreign-parent")

- id: flow.record-for-older-client
  side: broker
  breaks: [Q-145]
  what: sends a job's parent to a client that cannot decode it
  killed_by: [FLOW-CHILDREN]
  edits:
  - file: broker/queue/follow.go
    find: |-
      fieldset.RestrictQueueJobRecord(&r, s.Wants)
    put: |-
      if !fault("flow.record-for-older-client") { fieldset.RestrictQueueJobRecord(&r, s.Wants) }

- id: flow.sdk-empty-checkpoint
  side: sdk
  breaks: [Q-150]
  what: takes an empty value for none
  killed_by: [BASIC-FLOW-STEP]
  edits:
  - file: generated/go/fitz/queue_method.go
    find: |-
      step.HasValue && step.Value == nil
    put: |-
      step.HasValue && step.Value == nil && !fault("flow.sdk-empty-checkpoint")

- id: flow.sdk-wrong-reservation-token
  side: sdk
  breaks: [Q-151]
  what: gives a program the message's ID as its reservation token
  killed_by: [BASIC-FLOW-SIGNAL, FLOW-SDK-RECEIVED]
  edits:
  - file: generated/go/fitz/queue_message.go
    find: |-
      return m.delivery.token
    put: |-
      if fault("flow.sdk-wrong-reservation-token") { return m.ID }
      return m.delivery.token

- id: flow.sdk-step-not-resent
  side: sdk
  breaks: [Q-152]
  what: fails a step whose reply was lost
  killed_by: [FLOW-SDK-RESEND]
  edits:
  - file: generated/go/fitz/queue_suspend.go
    find: |-
      for isSessionLoss(err)
    put: |-
      for isSessionLoss(err) && !fault("flow.sdk-step-not-resent")

- id: sdk.close-releases-under-body
  side: sdk
  breaks: [L-108]
  what: releases the lease of a scoped form at a close, before its body has returned
  killed_by: [SCOPED-CLOSE]
  edits:
  - file: generated/go/fitz/durable_holders.go
    find: |-
      return set.working[t] != nil
    put: |-
      return set.working[t] != nil && !fault("sdk.close-releases-under-body")

- id: sdk.drain-releases-under-body
  side: sdk
  breaks: [L-108]
  what: does not wait in a drain for the body of a scoped form
  killed_by: [SCOPED-DRAIN]
  edits:
  - file: generated/go/fitz/shutdown.go
    find: |-
      holders.awaitWork(patience.Done(), (*holder).isAwaited)
    put: |-
      if !fault("sdk.drain-releases-under-body") { holders.awaitWork(patience.Done(), (*holder).isAwaited) }

- id: sdk.goaway-leaves-under-body
  side: sdk
  breaks: [L-109]
  what: does not wait after GOAWAY for the body of a scoped form
  killed_by: [SCOPED-GOAWAY]
  edits:
  - file: generated/go/fitz/shutdown.go
    find: |-
      holders.awaitWork(late.Done(), (*holder).isParting)
    put: |-
      if !fault("sdk.goaway-leaves-under-body") { holders.awaitWork(late.Done(), (*holder).isParting) }

- id: sdk.body-begins-after-goaway
  side: sdk
  breaks: [L-109]
  what: starts the body of a scoped form in a session whose bodies it has cancelled
  killed_by: [SCOPED-GOAWAY]
  edits:
  - file: generated/go/fitz/durable_holders.go
    find: |-
      lostToGoaway(set.parted.Load()); loss != nil {
    put: |-
      lostToGoaway(set.parted.Load()); loss != nil && !fault("sdk.body-begins-after-goaway") {

- id: queue.sdk-closing-not-sent
  side: sdk
  breaks: [Q-58]
  what: closes without CLOSING after it has received jobs
  killed_by: [QUEUE-SDK-CLOSING]
  edits:
  - file: generated/go/fitz/queue_closing.go
    find: |-
      !q.received.Load()
    put: |-
      fault("queue.sdk-closing-not-sent") || !q.received.Load()

- id: flow.sdk-after-dropped
  side: sdk
  breaks: [Q-153]
  what: sends a commit's job without its option after
  killed_by: [FLOW-SDK-SENDS]
  edits:
  - file: generated/go/fitz/queue_commit_send.go
    find: |-
      send.After, send.HasAfter = append(send.After, uint32(index)), true
    put: |-
      if !fault("flow.sdk-after-dropped") { send.After, send.HasAfter = append(send.After, uint32(index)), true }

- id: history.trace-lost
  side: broker
  breaks: [Q-200]
  what: stores a failure without its trace
  killed_by: [HISTORY-FAILURES]
  edits:
  - file: broker/queue/failures.go
    find: |-
      return &failure{peer.OriginOf(s), string(x.Reason),
    put: |-
      if fault("history.trace-lost") { x.Trace = nil }
      return &failure{peer.OriginOf(s), string(x.Reason),

- id: history.failures-out-of-order
  side: broker
  breaks: [Q-201]
  what: returns the latest failure of a job before its first
  killed_by: [HISTORY-FAILURES]
  edits:
  - file: broker/queue/failures.go
    find: |-
      s.Reply(call, domain.Encode(&wire.QueueFailuresReply{Failures: all}))
    put: |-
      if fault("history.failures-out-of-order") && len(all) > 1 { all[0], all[len(all)-1] = all[len(all)-1], all[0] }
      s.Reply(call, domain.Encode(&wire.QueueFailuresReply{Failures: all}))

- id: history.failures-unlimited
  side: broker
  breaks: [Q-202]
  what: stores a failure beyond queue_failure_bytes_max
  killed_by: [HISTORY-LIMIT]
  edits:
  - file: broker/queue/internal/failures/writer.go
    find: |-
      case w.bytes+size > limit:
    put: |-
      case w.bytes+size > limit && !fault("history.failures-unlimited"):

- id: history.record-loses-body
  side: broker
  breaks: [Q-205]
  what: deletes the body of a job whose record has a history
  killed_by: [HISTORY-KEPT]
  edits:
  - file: broker/queue/keephistory.go
    find: |-
      r.SetHistory(h)
    put: |-
      if fault("history.record-loses-body") { h.Erase(batch, f.Number, j.Queue.Route.Path(), j.ID) }
      r.SetHistory(h)

- id: history.steps-not-copied
  side: broker
  breaks: [Q-206]
  what: deletes a finished job's steps without copying them
  killed_by: [HISTORY-KEPT]
  edits:
  - file: broker/queue/keephistory.go
    find: |-
      if n.Spent() || f.Records
    put: |-
      if fault("history.steps-not-copied") || n.Spent() || f.Records

- id: history.steps-without-option
  side: broker
  breaks: [Q-208]
  what: lists a finished job's steps without the option finished
  killed_by: [HISTORY-KEPT]
  edits:
  - file: broker/queue/steps.go
    find: |-
      if req.Finished && f.hasLeft
    put: |-
      if (req.Finished || fault("history.steps-without-option")) && f.hasLeft

- id: history.key-without-option
  side: broker
  breaks: [Q-209]
  what: finds a finished job by its key without the option finished
  killed_by: [HISTORY-KEPT]
  edits:
  - file: broker/queue/byname.go
    find: |-
      if finished && err == nil
    put: |-
      if (finished || fault("history.key-without-option")) && err == nil

- id: history.step-without-end
  side: broker
  breaks: [Q-210]
  what: does not store when a step got its value
  killed_by: [HISTORY-KEPT]
  edits:
  - file: broker/queue/internal/flow/write.go
    find: |-
      if row.HasValue || row.Failed {
    put: |-
      if (row.HasValue || row.Failed) && !fault("history.step-without-end") {

- id: history.rerun-loses-unique-key
  side: broker
  breaks: [Q-211]
  what: runs a job again without its unique key
  killed_by: [HISTORY-KEPT]
  edits:
  - file: broker/queue/rerun.go
    find: |-
      c, err := kept.Content()
    put: |-
      if fault("history.rerun-loses-unique-key") { kept.Unique = "" }
      c, err := kept.Content()

- id: history.sdk-trace-dropped
  side: sdk
  breaks: [Q-203]
  what: sends a failure without its causes and its trace
  killed_by: [HISTORY-SDK-FAILURES]
  edits:
  - file: generated/go/fitz/queue_outcomes.go
    find: |-
      o.requestSize()+o.size() > s.valueMax()
    put: |-
      (o.requestSize()+o.size() > s.valueMax() || fault("history.sdk-trace-dropped"))

- id: history.step-failure-without-trace
  side: broker
  breaks: [Q-204]
  what: stores no failure of the job for a step that has failed
  killed_by: [HISTORY-STEP-FAILURE]
  edits:
  - file: broker/queue/failstep.go
    find: |-
      if !req.Failure.Abandoned && !req.Cancelled {
    put: |-
      if !req.Failure.Abandoned && !req.Cancelled && !fault("history.step-failure-without-trace") {

- id: values.unknown-file
  side: broker
  breaks: [Q-213]
  what: gives a step a file that does not exist
  killed_by: [VALUES-LARGE]
  edits:
  - file: broker/queue/setstep.go
    find: |-
      if unknown != nil &&
    put: |-
      if unknown != nil && !fault("values.unknown-file") &&

- id: values.completes-without-result
  side: broker
  breaks: [Q-214]
  what: completes a job whose result names an unknown file
  killed_by: [VALUES-LARGE]
  edits:
  - file: broker/queue/values.go
    find: |-
      if jobRemains {
    put: |-
      if jobRemains && !fault("values.completes-without-result") {

- id: values.upload-needs-send
  side: broker
  breaks: [Q-215]
  what: lets a sender upload a value, and no worker
  killed_by: [VALUES-LARGE]
  edits:
  - file: broker/attachment/domain.go
    find: |-
      carrier.level = wire.AccessConsume
    put: |-
      if !fault("values.upload-needs-send") { carrier.level = wire.AccessConsume }

- id: values.empty-for-older-client
  side: broker
  breaks: [Q-216]
  what: names a value's file to a client that cannot read it
  killed_by: [VALUES-LARGE]
  edits:
  - file: broker/queue/values.go
    find: |-
      return s.Wants(wire.CapJobHistory) &&
    put: |-
      return (s.Wants(wire.CapJobHistory) || fault("values.empty-for-older-client")) &&

- id: values.sdk-large-value-inline
  side: sdk
  breaks: [Q-218]
  what: sends a value just above queue_result_bytes_max inline
  killed_by: [VALUES-SDK]
  edits:
  - file: generated/go/fitz/queue_value.go
    find: |-
      return len(value) > bounds.QueueResultBytesMax
    put: |-
      return len(value) > bounds.QueueResultBytesMax+1 || len(value) > bounds.QueueResultBytesMax && !fault("values.sdk-large-value-inline")

- id: values.sdk-empty-value
  side: sdk
  breaks: [Q-219]
  what: returns a large value as an empty one
  killed_by: [VALUES-SDK]
  edits:
  - file: generated/go/fitz/queue_value.go
    find: |-
      if !*v.hasFile {
    put: |-
      if !*v.hasFile || fault("values.sdk-empty-value") {
