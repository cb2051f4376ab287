from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any, Generic, Protocol, TypeVar

from .._base.clock import TICK, Clock, Seconds
from .._base.codec import Writer, encode_record
from .._base.failures import coded, number_of
from .._base.operation import Message, Operation
from .._base.pattern import Pattern, parse_route, parse_selector
from .._gen.bounds import LEASE_LIST_PAGE_BYTES_MAX, LEASE_LIST_PAGE_DEFAULT, LEASE_LIST_PAGE_MAX
from .._gen.lease import (
    LEASE_ACQUIRE,
    LEASE_CHANGED,
    LEASE_LIST,
    LEASE_QUERY,
    LEASE_RELEASE,
    LEASE_RENEW,
    LEASE_SUBSCRIBE,
    LEASE_UNSUBSCRIBE,
    LeaseAcquireReply,
    LeaseAcquireRequest,
    LeaseChange,
    LeaseChanged,
    LeaseChangeHeld,
    LeaseChangeReleased,
    LeaseCursor,
    LeaseGrantKind,
    LeaseItem,
    LeaseListReply,
    LeaseListRequest,
    LeaseLivePage,
    LeaseQueryReply,
    LeaseQueryRequest,
    LeaseReleaseReply,
    LeaseReleaseRequest,
    LeaseRenewReply,
    LeaseRenewRequest,
    LeaseSubscribeReply,
    LeaseSubscribeRequest,
    LeaseUnsubscribeReply,
    LeaseUnsubscribeRequest,
    write_lease_item,
)
from .._gen.names import ErrorCode
from .._gen.registry import LEASE_DOMAIN
from .._gen.routes import LEASE_ROUTES
from .._gen.session import (
    CANCELLED,
    CODED_STATUS,
    CORRELATED,
    SUB_ENDED,
    Cancelled,
    CancelOutcome,
    Correlated,
    SubEnded,
)
from .._lease.inventory import order_of

T = TypeVar("T")
Q = TypeVar("Q")
A = TypeVar("A")


class Session(Protocol):
    """A connected client, as far as leases are concerned."""

    incarnation: int

    def send(self, message: bytes) -> None: ...


def not_implemented() -> bytes:
    """Returns the error response to an operation that this broker lacks. It has no code, so no client retries it."""
    text = "TestBroker does not implement this operation (it serves only leases, notices and RPC): use BrokerProcess"
    w = Writer()
    w.u8(CODED_STATUS)
    w.text(text, len(text))
    return w.finish()


def record(message: Message[T], value: T) -> bytes:
    """Returns a message with one record."""
    return encode_record(message.type, message.encode(value))


@dataclass(eq=False, slots=True)
class Call(Generic[A]):
    """A request that is to be answered: once, or a second time behind a wait in line."""

    session: Session
    label: int
    op: Operation[Any, A]

    def _send(self, value: bytes) -> None:
        self.session.send(record(CORRELATED, Correlated(id=self.label)) + encode_record(self.op.type, value))

    def reply(self, value: A) -> None:
        self._send(self.op.reply.encode(value))

    def refuse(self, code: ErrorCode, text: str) -> None:
        self._send(coded(code, text))


@dataclass(eq=False, slots=True, kw_only=True)
class Held:
    session: Session
    item: LeaseItem
    """As it was granted."""
    token: int
    expiry: Seconds = 0
    renewals: int = 0
    over: bool = False
    stop: Callable[[], None] = lambda: None


@dataclass(eq=False, slots=True, kw_only=True)
class Waiter:
    session: Session
    owner_id: str
    route: str
    ttl: int
    token: int
    deadline: Seconds
    calls: list[Call[LeaseAcquireReply]] = field(default_factory=list[Call[LeaseAcquireReply]])
    """Those that have joined it."""
    stop: Callable[[], None] = lambda: None


@dataclass(eq=False, slots=True)
class Registration:
    session: Session
    selector: str
    pattern: Pattern
    id: int


@dataclass(eq=False, slots=True)
class Listing:
    session: Session
    selector: str
    revision: int
    items: list[Held]
    offset: int = 0


class Leases:
    """The leases of one lifetime of a broker, by the rules of docs/protocol/lease.md."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._requests: dict[int, Callable[[Session, int, bytes], None]] = {}
        self._held: dict[str, Held] = {}
        self._waiters: list[Waiter] = []
        self._registrations: list[Registration] = []
        self._listings: dict[int, Listing] = {}
        self._revision = 0
        self._tokens = 0
        self._subscriptions = 0
        self._snapshots = 0
        self._on(LEASE_ACQUIRE, self._acquire)
        self._on(LEASE_RENEW, self._renew)
        self._on(LEASE_RELEASE, self._release)
        self._on(LEASE_QUERY, self._query)
        self._on(LEASE_SUBSCRIBE, self._subscribe)
        self._on(LEASE_UNSUBSCRIBE, self._unsubscribe)
        self._on(LEASE_LIST, self._list)

    def _on(self, op: Operation[Q, A], run: Callable[[Call[A], Q], None]) -> None:
        def execute(session: Session, label: int, value: bytes) -> None:
            request = op.request.decode(value)
            op.check(op.subject(request))
            run(Call(session, label, op), request)

        self._requests[op.type] = execute

    def execute(self, session: Session, label: int, type: int, value: bytes) -> None:
        """Executes a request. Raises ValueError when it is one that no SDK sends."""
        run = self._requests.get(type)
        if label == 0:
            raise ValueError(f"a record of type {type} without a correlation ID")
        if run is None:
            session.send(record(CORRELATED, Correlated(id=label)) + encode_record(type, not_implemented()))
        else:
            run(session, label, value)

    def cancel(self, session: Session, label: int) -> None:
        """Gives up a request that waits (W-70 to W-75)."""
        outcome = CancelOutcome.ALREADY_COMPLETED
        for waiter in self._of(session, self._waiters):
            for call in [call for call in waiter.calls if call.label == label]:
                waiter.calls.remove(call)
                if not waiter.calls:
                    self._leave_line(waiter)
                call.refuse("request.cancelled", "cancelled")
                outcome = CancelOutcome.CANCELLED
        session.send(record(CANCELLED, Cancelled(correlation_id=label, outcome=outcome)))

    def leave(self, session: Session) -> None:
        """Ends everything that belongs to a session (L-80)."""
        for waiter in self._of(session, self._waiters):
            self._leave_line(waiter)
        self._registrations = [other for other in self._registrations if other.session is not session]
        self._listings = {id: listing for id, listing in self._listings.items() if listing.session is not session}
        for held in self._of(session, self._inventory):
            self._end(held)

    @staticmethod
    def _of(session: Session, things: list[T]) -> list[T]:
        return [thing for thing in things if getattr(thing, "session", None) is session]

    def end_registrations(self, session: Session) -> None:
        """Ends the registrations of a session, as it happens to a client that does not read (W-68)."""
        code = number_of("sub.slow_consumer")
        for ended in self._of(session, self._registrations):
            self._registrations.remove(ended)
            end = SubEnded(domain=LEASE_DOMAIN, subscription_id=ended.id, code=code, dropped=0, reason="")
            session.send(record(SUB_ENDED, end))

    def _acquire(self, call: Call[LeaseAcquireReply], request: LeaseAcquireRequest) -> None:
        held, _ = self._settle(request.route)
        if held is None:
            self._tokens += 1
            self._grant(call.session, request.route, request.owner_id, request.ttl, self._tokens, [call])
        elif (held.session, held.item.owner_id) == (call.session, request.owner_id):
            call.reply(LeaseAcquireReply(kind=LeaseGrantKind.ALREADY_HELD, fencing_token=held.token))
        elif not request.wait:
            call.refuse("lease.held", f"HeldByOther: {held.item.owner_id}")
        else:
            self._wait(call, request, request.wait)

    def _wait(self, call: Call[LeaseAcquireReply], request: LeaseAcquireRequest, wait: int) -> None:
        kind = LeaseGrantKind.ALREADY_QUEUED
        key = (request.route, request.owner_id)
        mine = self._of(call.session, self._waiters)
        waiter = next((other for other in mine if (other.route, other.owner_id) == key), None)
        if waiter is None:
            kind = LeaseGrantKind.QUEUED
            self._tokens += 1
            waiter = Waiter(
                session=call.session,
                owner_id=request.owner_id,
                route=request.route,
                ttl=request.ttl,
                token=self._tokens,
                deadline=self._clock.now() + wait,
            )
            late = waiter
            waiter.stop = self._clock.call_later(wait, lambda: self._time_out(late))
            self._waiters.append(waiter)
        waiter.calls.append(call)
        call.reply(LeaseAcquireReply(kind=kind, fencing_token=waiter.token))

    def _time_out(self, waiter: Waiter) -> None:
        self._leave_line(waiter)
        for call in waiter.calls:
            call.refuse("lease.timeout", "Timeout")

    def _leave_line(self, waiter: Waiter) -> None:
        waiter.stop()
        self._waiters.remove(waiter)

    def _grant(
        self, session: Session, route: str, owner_id: str, ttl: int, token: int, calls: list[Call[LeaseAcquireReply]]
    ) -> None:
        item = LeaseItem(
            route=route,
            owner_id=owner_id,
            holder_incarnation=session.incarnation,
            acquired_at=self._clock.wall().isoformat(timespec="milliseconds").replace("+00:00", "Z"),
            expires_in=ttl,
            renewals=0,
        )
        held = self._held[route] = Held(session=session, item=item, token=token)
        self._keep(held, ttl)
        for call in calls:
            call.reply(LeaseAcquireReply(kind=LeaseGrantKind.ACQUIRED, fencing_token=token))
        self._notify(route, LeaseChangeHeld(item=item))

    def _keep(self, held: Held, ttl: int) -> None:
        """Lets a lease live for so long from now on."""
        held.stop()
        held.expiry = self._clock.now() + ttl
        held.stop = self._clock.call_later(ttl, lambda: self._end(held))

    def _end(self, held: Held) -> None:
        """Ends a lease, and gives its route to the next in line (L-31, L-45)."""
        route = held.item.route
        held.stop()
        held.over = True
        del self._held[route]
        self._notify(route, LeaseChangeReleased(route=route))
        for waiter in [other for other in self._waiters if other.route == route]:
            if self._clock.reached(waiter.deadline):
                self._time_out(waiter)
                continue
            self._leave_line(waiter)
            self._grant(waiter.session, route, waiter.owner_id, waiter.ttl, waiter.token, waiter.calls)
            return

    def _settle(self, route: str) -> tuple[Held | None, bool]:
        """Returns who holds a route, and whether the one before has expired.

        A lease whose timer is late has expired all the same (L-16, L-41).
        """
        held = self._held.get(route)
        expired = held is not None and self._clock.reached(held.expiry)
        if held is not None and expired:
            self._end(held)
        return self._held.get(route), expired

    def _named(self, call: Call[Any], request: LeaseReleaseRequest | LeaseRenewRequest) -> Held | None:
        """Returns the lease that a request names, or refuses it (L-40 to L-43)."""
        held = self._held.get(request.route)
        if held is None or (held.session, held.item.owner_id) != (call.session, request.owner_id):
            call.refuse("lease.not_found", "NotHeld")
        elif held.token != request.fencing_token:
            call.refuse("lease.invalid_fence", "Fenced")
        else:
            return held
        return None

    def _renew(self, call: Call[LeaseRenewReply], request: LeaseRenewRequest) -> None:
        if self._settle(request.route)[1]:
            call.refuse("lease.expired", "Expired")
        elif (held := self._named(call, request)) is not None:
            self._keep(held, request.ttl)
            held.renewals += 1
            call.reply(LeaseRenewReply(fencing_token=held.token))

    def _release(self, call: Call[LeaseReleaseReply], request: LeaseReleaseRequest) -> None:
        held, expired = self._settle(request.route)
        if held is None or expired:
            call.reply(LeaseReleaseReply())
        elif (held := self._named(call, request)) is not None:
            call.reply(LeaseReleaseReply())
            self._end(held)

    def _query(self, call: Call[LeaseQueryReply], request: LeaseQueryRequest) -> None:
        held, _ = self._settle(request.route)
        waiters = sum(waiter.route == request.route for waiter in self._waiters)
        reply = LeaseQueryReply(held=False, pending_waiters=waiters)
        if held is not None:
            reply = replace(reply, held=True, owner_id=held.item.owner_id, ttl_remaining=self._left(held))
        call.reply(reply)

    def _left(self, held: Held) -> int:
        return 0 if held.over else max(int(held.expiry - self._clock.now() + TICK), 0)

    def _subscribe(self, call: Call[LeaseSubscribeReply], request: LeaseSubscribeRequest) -> None:
        mine = self._of(call.session, self._registrations)
        hit = next((other for other in mine if other.selector == request.selector), None)
        if hit is None:
            self._subscriptions += 1
            pattern = parse_selector(LEASE_ROUTES, request.selector)
            hit = Registration(call.session, request.selector, pattern, self._subscriptions)
            self._registrations.append(hit)
        call.reply(LeaseSubscribeReply(subscription_id=hit.id))

    def _unsubscribe(self, call: Call[LeaseUnsubscribeReply], request: LeaseUnsubscribeRequest) -> None:
        for other in self._of(call.session, self._registrations):
            if other.selector == request.selector:
                self._registrations.remove(other)
        call.reply(LeaseUnsubscribeReply())

    def _notify(self, route: str, change: LeaseChange) -> None:
        """Counts a change of the held set, and sends it to every registration that matches (LI-01, LI-05)."""
        self._revision += 1
        segments = parse_route(LEASE_ROUTES, route)
        for hit in self._registrations:
            if hit.pattern.matches(segments):
                changed = LeaseChanged(subscription_id=hit.id, revision=self._revision, change=change)
                hit.session.send(record(LEASE_CHANGED, changed))

    def _list(self, call: Call[LeaseListReply], request: LeaseListRequest) -> None:
        """Sends a page of what was held when the first page was asked for (L-51, L-53, L-58)."""
        if request.cursor is None:
            self._snapshots += 1
            id, offset, listing = self._snapshots, 0, self._capture(call.session, request.selector)
        else:
            id, offset = request.cursor.snapshot_id, request.cursor.offset
            listing = self._listings.get(id)
        asked = (call.session, request.selector, offset)
        if listing is None or (listing.session, listing.selector, listing.offset) != asked:
            return call.refuse("lease.invalid_list_cursor", "InvalidListCursor: unknown snapshot")
        items: list[LeaseItem] = []
        size = 0
        most = min(request.limit or LEASE_LIST_PAGE_DEFAULT, LEASE_LIST_PAGE_MAX)
        for held in listing.items[offset : offset + most]:
            w = Writer()
            write_lease_item(w, held.item)
            size += len(w.finish())
            if size > LEASE_LIST_PAGE_BYTES_MAX and items:
                break
            items.append(replace(held.item, expires_in=self._left(held), renewals=held.renewals))
        listing.offset += len(items)
        following = None
        self._listings.pop(id, None)
        if listing.offset < len(listing.items):
            self._listings[id] = listing
            following = LeaseCursor(snapshot_id=id, offset=listing.offset)
        call.reply(LeaseListReply(items=tuple(items), next=following, live=LeaseLivePage(revision=listing.revision)))

    @property
    def _inventory(self) -> list[Held]:
        """All leases, in segment order."""
        return sorted(self._held.values(), key=lambda held: order_of(held.item.route))

    def _capture(self, session: Session, selector: str) -> Listing:
        pattern = parse_selector(LEASE_ROUTES, selector)
        live = [held for held in self._inventory if not self._clock.reached(held.expiry)]
        matching = [held for held in live if pattern.matches(parse_route(LEASE_ROUTES, held.item.route))]
        return Listing(session, selector, self._revision, matching)
