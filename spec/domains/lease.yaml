# yaml-language-server: $schema=../schema/domain.schema.json
domain: lease
number: 4                           # the hundreds of its message numbers; SUB_ENDED names it
doc: Locks with a TTL and a fencing token. Leases do not survive a broker restart.
routes: lease
mistakes:                           # errors made before the domain is asked
  malformed: LEASE_BAD_REQUEST
  route: LEASE_BAD_REQUEST
  denied: LEASE_UNAUTHORIZED
  not_accepted: LEASE_QUEUE_FULL

enums:
  grant_kind:
    type: u8
    closed: true
    doc: How an ACQUIRE was answered.
    values:
      acquired: {value: 0, doc: The lease was granted.}
      already_held: {value: 1, doc: The same session and owner hold it; nothing changed.}
      queued: {value: 2, doc: The request is queued; a second reply follows.}
      already_queued: {value: 3, doc: The request joined a waiter of the same session and owner; a second reply follows.}

structs:
  lease_item:
    doc: "One held lease, as an observer sees it. It grants no rights."
    fields:
      - {name: route, type: route, bound: route_bytes_max, doc: Concrete route.}
      - {name: owner_id, type: string, bound: lease_owner_recv_bytes_max, role: claim, doc: The owner id chosen by the application.}
      - {name: holder_incarnation, type: u64, role: opaque, doc: "Equal for all leases of one live session; comparable for equality only."}
      - {name: acquired_at, type: string, format: rfc3339_ms, bound: lease_acquired_at_bytes_max, doc: The broker's wall clock time at the grant.}
      - {name: expires_in, type: u64, unit: s, late: true, doc: "Whole seconds left when the page was built, rounded down."}
      - {name: renewals, type: u32, late: true, doc: Number of renewals; saturates at its maximum.}
    clauses: [L-12, L-13, L-19, L-53, L-60, L-61]
  lease_cursor:
    doc: Where the next page of a listing starts. Opaque.
    fields:
      - {name: snapshot_id, type: u64, role: opaque, doc: The kept snapshot.}
      - {name: offset, type: u32, role: opaque, doc: Number of leases examined so far.}
    clauses: [L-62, L-63]
  live_page:
    doc: Extra page fields in a session with live inventory.
    fields:
      - {name: revision, type: u64, doc: Revision of the tenant at the snapshot.}
    clauses: [LI-01, LI-03]

unions:
  change:
    tag: u8
    doc: The route's new state.
    variants:
      released: {value: 0, doc: The lease is free., fields: [{name: route, type: route, bound: route_bytes_max, doc: Concrete route.}]}
      held: {value: 1, doc: It was granted., fields: [{name: item, type: lease_item, doc: The lease as it was granted.}]}
    clauses: [LI-06]

operations:
  acquire:
    message: 400
    doc: "Acquire the lease on one concrete route, optionally waiting for it."
    access: {level: write, on: route, as: exact}
    audit: none
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: What to hold.}
      - {name: owner_id, type: string, bound: lease_owner_bytes_max, text: owner id too long, role: claim, doc: "The owner id; ownership belongs to this id together with the session."}
      - {name: ttl, type: u64, unit: s, min: 1, max: lease_ttl_secs_max, text: ttl out of range, doc: How long the lease lasts without renewal.}
      - {name: wait, type: u32, unit: s, max: lease_wait_secs_max, text: wait out of range, presence: tail, default: 0, doc: How long to wait if another owner holds the lease.}
    reply:
      - {name: kind, type: grant_kind, doc: How it was answered.}
      - {name: fencing_token, type: u64, role: capability, doc: "Increases with every grant; reserved while the request waits."}
    deferred: {after: [queued, already_queued], field: kind, reply: acquire, cancellable: true}
    errors: [LEASE_HELD, LEASE_TIMEOUT, LEASE_QUEUE_FULL, LEASE_BAD_REQUEST, LEASE_UNAUTHORIZED, REQUEST_CANCELLED]
    idempotent: {by: [session, route, owner_id]}
    envelope: coded
    clauses: [L-20, L-21, L-22, L-23, L-24, L-25, L-26]

  renew:
    message: 401
    sdk_name: extend
    doc: Replace the deadline of a held lease.
    access: {level: write, on: route, as: exact}
    audit: none
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The held route.}
      - {name: owner_id, type: string, bound: lease_owner_bytes_max, text: owner id too long, role: claim, doc: Owner of the acquire.}
      - {name: fencing_token, type: u64, role: capability, doc: Token of the grant.}
      - {name: ttl, type: u64, unit: s, min: 1, max: lease_ttl_secs_max, text: ttl out of range, doc: "The new TTL from now; it may shorten the lease."}
    reply:
      - {name: fencing_token, type: u64, role: capability, doc: Token to use from now on.}
    errors: [LEASE_INVALID_FENCE, LEASE_EXPIRED, LEASE_NOT_FOUND, LEASE_QUEUE_FULL, LEASE_BAD_REQUEST, LEASE_UNAUTHORIZED]
    envelope: coded
    priority: true
    may_overtake: true
    delays_drain: false
    clauses: [L-40, L-41, L-42, L-43, L-44, L-46]

  release:
    message: 402
    doc: Release a lease. Releasing a lease that is not held succeeds.
    access: {level: write, on: route, as: exact}
    audit: none
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The held route.}
      - {name: owner_id, type: string, bound: lease_owner_bytes_max, text: owner id too long, role: claim, doc: Owner of the acquire.}
      - {name: fencing_token, type: u64, role: capability, doc: Token of the grant.}
    reply: []
    errors: [LEASE_INVALID_FENCE, LEASE_NOT_FOUND, LEASE_QUEUE_FULL, LEASE_BAD_REQUEST, LEASE_UNAUTHORIZED]
    envelope: coded
    priority: true
    clauses: [L-40, L-41, L-42, L-43, L-44]

  query:
    message: 403
    method:
      result: lease_info
      options: none
      doc: Returns who holds a route and how many owners wait for it. The holder can change right after the reply.
    doc: Who holds one route, and how many wait for it.
    access: {level: read, on: route, as: exact}
    audit: none
    sessionless: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The route asked for.}
    reply:
      - {name: held, type: bool, doc: Whether somebody holds it.}
      - {name: owner_id, type: string, bound: lease_owner_recv_bytes_max, presence: {when: {field: held}}, role: claim, doc: Logical owner.}
      - {name: ttl_remaining, type: u64, unit: s, presence: {when: {field: held}}, doc: "Whole seconds left, rounded down."}
      - {name: pending_waiters, type: u32, doc: Number of waiters of the route.}
    errors: [LEASE_QUEUE_FULL, LEASE_BAD_REQUEST, LEASE_UNAUTHORIZED]
    read_only: true
    envelope: coded
    clauses: [L-35, L-40, L-41, L-48]

  subscribe:
    message: 407
    doc: Subscribe to every grant and release on matching routes.
    mistakes: {malformed: LEASE_INVALID_SUBSCRIPTION_ROUTE, route: LEASE_INVALID_SUBSCRIPTION_ROUTE}
    access: {level: read, on: selector, as: contained, calls: [observe]}
    audit: none
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: "The pattern; its exact string identifies the registration."}
    reply:
      - {name: subscription_id, type: u64, role: registration, doc: "The id in its NOTIFY frames. Repeating the selector returns the same id."}
    errors: [LEASE_INVALID_SUBSCRIPTION_ROUTE, LEASE_QUEUE_FULL, LEASE_BAD_REQUEST, LEASE_UNAUTHORIZED]
    idempotent: {by: [session, selector]}
    registers: notify
    envelope: coded
    clauses: [L-70, W-91, W-93]

  unsubscribe:
    message: 408
    doc: Remove a registration. Removing an unknown one succeeds.
    mistakes: {malformed: LEASE_INVALID_SUBSCRIPTION_ROUTE, route: LEASE_INVALID_SUBSCRIPTION_ROUTE}
    access: {level: read, on: selector, as: contained}
    audit: none
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: The selector string that was subscribed.}
    reply: []
    errors: [LEASE_INVALID_SUBSCRIPTION_ROUTE, LEASE_QUEUE_FULL, LEASE_UNAUTHORIZED]
    idempotent: {by: [session, selector]}
    envelope: coded
    clauses: [W-95]

  list:
    message: 410
    doc: "One page of the leases that match a selector, from one snapshot."
    mistakes: {route: LEASE_INVALID_LIST_PATTERN}
    access: {level: read, on: selector, as: contained, calls: [observe]}
    audit: none
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: Which leases.}
      - {name: cursor, type: lease_cursor, presence: flag, doc: Cursor of the page before.}
      - {name: limit, type: u32, unit: items, default: lease_list_page_default, max: lease_list_page_max, above: clamp, doc: "Maximum items on the page; 0 means the default."}
    reply:
      - {name: items, type: list<lease_item>, bound: lease_list_page_max, bytes: lease_list_page_bytes_max, doc: Leases of this page.}
      - {name: next, type: lease_cursor, presence: flag, doc: Cursor of the next page; absent on the last one.}
      - {name: live, type: live_page, presence: tail, doc: Only in sessions with live inventory.}
    errors: [LEASE_INVALID_LIST_PATTERN, LEASE_INVALID_LIST_CURSOR, LEASE_TIMEOUT, LEASE_QUEUE_FULL, LEASE_BAD_REQUEST, LEASE_UNAUTHORIZED]
    read_only: true
    paged: {by: cursor, items: items, next: next}
    envelope: coded
    clauses: [L-50, L-51, L-56, L-58, L-59]

messages:
  notify:
    message: 409
    class: push
    direction: to_client
    doc: "A hint that the lease on this route was granted or released. It carries no data."
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: route, type: route, bound: route_bytes_max, doc: Concrete route that changed.}
      - {name: payload_length, type: u32, const: 0, doc: Always empty.}
    overflow: end_registration
    clauses: [L-71, L-72, L-74]

  changed:
    message: 480
    class: push
    direction: to_client
    needs: live_inventory
    doc: "One grant or release; replaces notify in sessions with live inventory."
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: revision, type: u64, doc: The tenant's revision after this change.}
      - {name: change, type: change, doc: What changed.}
    overflow: end_registration
    clauses: [LI-05, LI-06]

# Reasons of LEASE_INVALID_LIST_CURSOR, in the order in which they are checked (lease.md section 8.4).
reasons:
  cursor_misuse:
    code: LEASE_INVALID_LIST_CURSOR
    doc: Why a cursor is not usable.
    values:
      exact_selector: {text: exact selector, clause: LC-01, doc: A point selector has no pages.}
      broker_lifetime: {text: broker lifetime, clause: LC-02, doc: The cursor is of another broker process.}
      unknown_snapshot: {text: unknown snapshot, clause: LC-03, doc: "Never issued, forgotten, or of another tenant."}
      other_session: {text: other session, clause: LC-05, doc: Another session of the tenant took the snapshot.}
      finished: {text: finished, clause: LC-06, doc: Its last page was served.}
      evicted: {text: evicted, clause: LC-07, doc: It was evicted by a limit.}
      expired: {text: expired, clause: LC-08, doc: Idle or too old.}
      other_selector: {text: other selector, clause: LC-09, doc: The selector string differs.}
      offset_too_low: {text: offset too low, clause: LC-10, doc: A page already served.}
      offset_too_high: {text: offset too high, clause: LC-11, doc: A page not reached yet.}

http:
  endpoints:
    list:
      operation: list
      streams: json
      doc: >-
        Returns the leases that match a selector. By default it returns all from one snapshot, and the response is cut off
        if that fails. With page_size or after it returns one page in the order of routes, from its own snapshot.
      request:
        hide: [cursor, limit]
        add:
          page_size: {type: count, bound: lease_list_page_max, doc: The most leases of a page.}
          after: {type: string, bound: route_bytes_max, doc: The member next of the previous page.}
      reply:
        rename: {items: leases}
        hide: [next, live]
        describe: {items: The leases.}
        add:
          next: {type: string, doc: "The last route of this page, if another page follows."}
  withheld:
    - {calls: [acquire, renew, extend, release], doc: "A lease belongs to a session. Use kv.hold, kv.extend and kv.release."}
    - {calls: [subscribe, unsubscribe, observe], doc: Poll lease.list or lease.query.}
