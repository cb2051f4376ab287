from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from .._base.clock import Seconds, first
from .._base.codec import Codec, Refusal, encode_record, split_records
from .._base.error import FitzError, changed
from .._base.failures import code_of, failure, hide, invalid, is_put_off, named, overloaded, refused, violation
from .._base.operation import Message, OneWay, Operation
from .._gen.bounds import (
    HEARTBEAT_MS,
    RECORD_VALUE_MAX,
    RECORDS_PER_FRAME_MAX,
    SDK_CANCELLED_MAX,
    SDK_PEER_TIMEOUT_MS,
    SDK_PUBLISH_WINDOW_BYTES,
    SDK_SMALL_REQUEST_BYTES,
)
from .._gen.defaults import RETRY_BACKOFF, SCHEME, SPEC_FINGERPRINT, SPEC_VERSION
from .._gen.errors import REFUSALS
from .._gen.names import OperationName
from .._gen.registry import RECORD_CLASSES
from .._gen.session import (
    CANCEL,
    CANCELLED,
    CLIENT_HELLO,
    CONNECT,
    CORRELATE,
    CORRELATED,
    GOAWAY,
    NEW_TOKEN,
    PARKED,
    PING,
    PONG,
    REQUIRED_CAPABILITIES,
    SERVER_HELLO,
    SESSION_METADATA,
    SUB_ENDED,
    TOKEN_NEEDED,
    Cancel,
    Capability,
    ClientHello,
    Connect,
    Correlate,
    Goaway,
    NewToken,
    Ping,
    Pong,
    ServerHello,
    SessionMetadata,
    decode_refusal,
)
from .refresh import TokenRefresh
from .registration import Registrations
from .transport import Transport

if TYPE_CHECKING:
    from .engine import Engine

T = TypeVar("T")
Q = TypeVar("Q")
A = TypeVar("A")

UNASKED: Final = (
    Capability.SESSION_METADATA | Capability.KV_SCAN_EXCLUSIVE | Capability.RPC_CANCELLATION | Capability.JOBS
)
"""The capabilities that a client uses without asking for them."""

ASKED: Final = sum(int(one) for one in Capability if one not in UNASKED)
"""It asks for every other one in the spec, so that it gets later fields."""

HALF_BITS: Final = 32
"""A hello has the lower half of a set of capabilities in `capabilities`, and the upper half in `more_capabilities`."""

SILENCE: Final = SDK_PEER_TIMEOUT_MS / HEARTBEAT_MS
"""How many heartbeats may pass without an answer."""


@dataclass(eq=False, slots=True)
class Call:
    """A request on its way."""

    op: OneWay[Any]
    value: bytes
    reply: asyncio.Future[bytes] = field(default_factory=asyncio.Future[bytes])
    queued: Callable[[bytes], bool] | None = None
    """Whether another reply follows this one. A request with it is cancelled when it is given up."""
    arrived: Callable[[bytes], None] | None = None
    """Takes the last reply before anything that came later is looked at."""
    unwanted: Callable[[bytes], None] | None = None
    """Takes the last reply of a request that was given up."""
    labelled: Callable[[int], None] | None = None
    """Takes the label. A request with it waits for no other one, so that nothing that is posted later overtakes it."""
    parks: bool = False
    """The broker may keep it waiting, so that it is not in flight once it is sent (W-57)."""
    source: tuple[OneWay[Any], Any] | None = None
    """What the value was encoded from, so that a request which is held back need not keep it."""

    held_back: bool = False
    """It waits beyond the limits of the client's queue."""
    label: int = 0
    """0: it waits to be sent."""
    sent: float = 0
    in_flight: bool = False
    waiting: bool = False
    """A first reply has announced another one."""
    parked: bool = False
    """The broker has announced that this writer waits for its route."""
    bulk_mark: int = 0
    """How many bytes of large requests its reply confirms, counted from the start of the session."""
    late: bool = False
    leave: Callable[[], None] = lambda: None
    """Gives back its place among the requests that wait to be sent."""
    left: asyncio.Future[None] | None = None
    """Done when it is sent, if somebody waits for that."""

    @property
    def large(self) -> bool:
        """Whether it passes through the byte window, so that it cannot delay renewals for long (N-12)."""
        return len(self.value) > SDK_SMALL_REQUEST_BYTES and not self.op.priority

    @property
    def cancellable(self) -> bool:
        """Whether the broker may be keeping it waiting, which a CANCEL ends."""
        return self.parks or self.queued is not None or self.op.waits_for_data or self.op.waits_for_writer

    @property
    def delays_drain(self) -> bool:
        """Whether a client that drains or leaves the session waits for its reply, as it does for every writer."""
        return self.parked or (self.parks and self.op.waits_for_writer) or (self.in_flight and self.op.delays_drain)

    def fail(self, error: FitzError) -> None:
        self.leave()
        if not self.reply.done():
            self.reply.set_exception(error)


class Lane:
    """Requests of which a bounded number is in flight at a time."""

    def __init__(self) -> None:
        self.in_flight = 0
        self.line: OrderedDict[Call, None] = OrderedDict()  # to be sent; a long dict is slow to find its first key


class Session:
    """One negotiated session with a broker.

    Its requests, its registrations and the services' state in it end with it (W-35). It is never opened again.
    """

    hello: ServerHello
    capabilities: int
    """What the broker has announced, as a set of 64 bits."""

    def __init__(self, engine: Engine, token: str, second: bool) -> None:
        """A second session carries the blocks of transfers. It has no part in the byte window or the stats."""
        loop = asyncio.get_running_loop()
        self.engine = engine
        self.registrations: Registrations = Registrations(self)
        self.finishing: asyncio.Future[None] = loop.create_future()
        """Done when the client leaves the session, so that no more work is fetched in it."""
        self.ended: asyncio.Future[None] = loop.create_future()
        """Done when the session has ended."""
        self.leaving: asyncio.Future[Goaway] = loop.create_future()
        """Done when the broker has announced the end of the session."""
        self.over: FitzError | None = None
        """Why the session has ended."""

        self._token = token
        self._refresh = TokenRefresh(engine, token, lambda new: self._write(record(NEW_TOKEN, NewToken(token=new))))
        self._second = second
        self._transport: Transport | None = None
        self._greeted: asyncio.Future[None] = loop.create_future()
        self._labels = 0
        self._pending: dict[int, Call] = {}  # by label, until the last reply
        self._lanes = (Lane(), Lane())  # of most requests, and of those with priority
        self._deferred: set[Call] = set()  # large requests that have a slot and wait for the byte window
        self._given_up = 0
        self._quiet: asyncio.Future[None] | None = None
        self._heartbeat = 0.0  # 0: no silence ends the session
        self._timeout = inf
        self._answered = engine.clock.now()  # when the latest message was sent that the broker has surely received
        self._pinged = 0.0
        self._nonce = 0
        self._stop_keeping: Callable[[], None] = lambda: None
        self._goaway = 0  # the code of it
        self._disconnected: asyncio.Future[None] = loop.create_future()

    @property
    def lifetime(self) -> str:
        """Identity of the broker process."""
        return self.hello.lifecycle.broker_lifetime_id if self.hello.lifecycle else ""

    @property
    def has_token(self) -> bool:
        return self._token != ""

    @property
    def frame_max(self) -> float:
        """The size in bytes of the largest transport message that the broker accepts."""
        return (self.hello.lifecycle.max_frame_bytes if self.hello.lifecycle else 0) or inf

    async def greet(self, transport: Transport) -> None:
        """Sends the first message, which holds CONNECT and directly behind it CLIENT_HELLO, and awaits the answer."""
        self._transport = transport
        declined = self.engine.options._declined  # pyright: ignore[reportPrivateUsage]
        upper, lower = divmod(ASKED & ~declined, 1 << HALF_BITS)
        hello = ClientHello(
            capabilities=lower,
            more_capabilities=upper,
            client_key=self.engine.key,
            sdk_name=f"{SCHEME}/python",
            sdk_version=SPEC_VERSION,
            spec_fingerprint=SPEC_FINGERPRINT,
        )
        transport.send(record(CONNECT, Connect(token=self._token)) + record(CLIENT_HELLO, hello))
        await first(self.engine.clock, None, self._greeted, self.ended)
        if self.over is not None:
            raise changed(self.over)
        name = self.engine.options.service_name
        if name is not None and self.capabilities & Capability.SESSION_METADATA:
            self._write(record(SESSION_METADATA, SessionMetadata(service_name=name.strip())))

    # Requests.

    async def call(self, call: Call, timeout: Seconds) -> bytes:
        """Sends a request and returns the value of its last reply, a refusal included."""
        self.submit(call)
        return await self.answer(call, timeout)

    def submit(self, call: Call) -> None:
        """Sends a request as soon as it may be in flight, behind those that were submitted before."""
        lane = self._lane(call)
        if call.labelled is not None:
            self._send(call)
        elif self.over is not None or lane.in_flight < self.engine.options.in_flight:
            self._admit(call)
        else:
            if not call.op.priority:  # there are no more of those than leases and reservations (W-57)
                self._enqueue(call)
            lane.line[call] = None
        if call.label == 0:
            self.look()  # if the session has timed out, the caller must find it ended

    def _enqueue(self, call: Call) -> None:
        """Counts a request that has to wait. Beyond the queue's limits it waits unencoded, or fails (W-57)."""
        call.held_back = self.engine.holds_back(len(call.value))
        if not call.held_back:
            call.leave = self.engine.enqueue(len(call.value), begun=True)
        elif call.source is not None:
            call.value = b""

    async def sent(self, call: Call) -> None:
        """Returns when a request that was submitted is sent, or raises why it never will be."""
        if call.label == 0:
            call.left = asyncio.get_running_loop().create_future()
            await first(self.engine.clock, self.engine.request_timeout, call.left, call.reply)
        if call.label == 0:
            self.give_up(call, failure("request.timeout", "too many requests are awaiting a reply"))
            call.reply.result()

    async def answer(self, call: Call, timeout: Seconds) -> bytes:
        """Returns the value of the last reply of a request that was submitted, or gives the request up."""

        def overdue(extended: bool = False) -> None:
            nonlocal stop
            if call.parked and not extended:  # the broker ends the wait, and its reply says what has happened
                stop = self.engine.clock.call_later(timeout, lambda: overdue(extended=True))
            else:
                self.give_up(call, failure("request.timeout", "no reply in time"))

        stop = self.engine.clock.call_later(timeout, overdue)
        try:
            return await call.reply
        except asyncio.CancelledError:
            if call.reply.cancelled():
                self.give_up(call)
            elif call.reply.exception() is None and call.unwanted is not None:
                call.unwanted(call.reply.result())  # the reply has come in the same turn
            raise
        finally:
            stop()

    def _lane(self, call: Call) -> Lane:
        return self._lanes[call.op.priority]

    def post(self, op: OneWay[Any], value: bytes, arrived: Callable[[bytes], None]) -> None:
        """Sends a request without waiting for its answer."""
        if self.over is None:
            call = Call(op, value, arrived=arrived)
            call.reply.add_done_callback(lambda reply: reply.exception())  # nobody waits for it
            self._send(call)

    def insist(self, op: OneWay[Q], request: Q, attempt: int = 0) -> None:
        """Posts a request that frees something, again after a delay when the broker could not execute it."""

        def arrived(reply: bytes) -> None:
            if is_put_off(op, reply):
                delay = self.engine.delay(RETRY_BACKOFF, attempt)
                self.engine.later(delay, lambda: self.insist(op, request, attempt + 1))

        self.post(op, op.request.encode(request), arrived)

    def tell(self, message: bytes) -> None:
        """Sends a record without a label, which a success does not answer (W-53)."""
        if (obstacle := self._obstacle(message)) is not None:
            raise obstacle
        self._write(message)

    def _obstacle(self, message: bytes) -> FitzError | None:
        """Returns why a transport message cannot be sent."""
        if self.over is not None:
            return failure("handle.stale", "the session has ended")
        if len(message) > self.frame_max:
            fit = f"at most {self.frame_max} bytes fit (the broker's frame_recv_max)"
            return failure("config.invalid", f"request: {len(message)} bytes, but {fit}")
        return None

    def _admit(self, call: Call) -> None:
        """Gives a request a slot among those in flight, and sends it once the byte window has room for it."""
        lane, window = self._lane(call), self.engine.window
        lane.line.pop(call, None)
        call.leave()
        if call.held_back and call.source is not None:
            call.value = encode(*call.source)
        call.in_flight = True
        lane.in_flight += 1
        if not call.large or self.over is not None or window.has_room():
            return self._send(call)
        # It keeps its slot, which limits how many wait here, and needs no room in the queue.
        withdraw = window.defer(lambda: self._resume(call))
        self._deferred.add(call)

        def leave() -> None:
            withdraw()
            self._deferred.discard(call)

        call.leave = leave

    def _resume(self, call: Call) -> None:
        """Sends a request that has waited for the byte window. If that frees its slot, the next request takes it."""
        self._send(call)
        if not call.in_flight:
            self._vacate(call)

    def _send(self, call: Call) -> None:
        call.leave()
        label = self._labels + 1
        message = record(CORRELATE, Correlate(id=label)) + encode_record(call.op.type, call.value)
        obstacle = self._obstacle(message) if self.alive() else failure("handle.stale", "the session has ended")
        if obstacle is not None:
            call.fail(obstacle)
            return self._free_slot(call)
        self._labels = call.label = label
        call.sent = self.engine.clock.now()
        self._pending[label] = call
        if call.labelled is not None:
            call.labelled(label)
        if call.left is not None:
            call.left.set_result(None)
        self._write(message)
        if self._second:
            return
        window = self.engine.window
        call.bulk_mark = window.charge_request(self, len(message)) if call.large else window.bulk_sent
        if call.parks:
            self._free_slot(call)

    def give_up(self, call: Call, error: FitzError | None = None) -> None:
        """Leaves a request to its last reply, if it was sent."""
        if call.label == 0:
            self._lane(call).line.pop(call, None)
            call.leave()
            if error is not None:
                call.fail(overloaded() if call.held_back else changed(error, outcome="rejected"))
            return self._vacate(call)
        if call.late or call.label not in self._pending:
            return
        call.late = True
        self._given_up += 1
        if error is not None:
            call.fail(error)
        if call.cancellable:
            self._write(record(CANCEL, Cancel(correlation_id=call.label)))
        call.parked = False
        # Beyond one window of abandoned requests the slot stays taken, or their replies could pile up without limit.
        if not call.op.priority and self._given_up > self.engine.options.in_flight:
            self.settle()
        else:
            self._vacate(call)
        if self._given_up > SDK_CANCELLED_MAX:
            self.end(failure("conn.lost", "too many cancelled requests await a reply"))

    def _free_slot(self, call: Call) -> None:
        self._lane(call).in_flight -= call.in_flight
        call.in_flight = False

    def _vacate(self, call: Call) -> None:
        """Lets other requests in flight."""
        self._free_slot(call)
        lane = self._lane(call)
        while lane.line and lane.in_flight < self.engine.options.in_flight:
            self._admit(next(iter(lane.line)))
        self.settle()

    def _arrived(self, call: Call) -> None:
        """Notes that the broker has read a request, and frees what the request held."""
        self._answered = max(self._answered, call.sent)
        if not call.op.may_overtake:
            self.engine.window.confirm_requests(call.bulk_mark)
        self._vacate(call)

    def _parked(self, label: int) -> None:
        """Takes a writer out of the window, which the transaction that it waits for may need (W-57)."""
        call = self._pending.get(label)
        if call is not None and call.op.waits_for_writer and not call.late:
            call.parked = True
            self._arrived(call)

    def _replied(self, label: int, type: int, value: bytes) -> None:
        call = self._pending.get(label)
        if call is None:
            self.engine.late_replies += not self._second  # W-58
            return
        if call.op.type != type:
            raise violation("a reply to another request")
        call.parked = False
        if call.queued is not None and call.queued(value):
            if call.waiting:
                raise violation("a third reply")
            call.waiting = True
            return self._arrived(call)
        del self._pending[label]  # first, or `settle` would find a writer that parks still waiting
        self._arrived(call)
        self.engine.progress.ring()
        if call.late:
            self._given_up -= 1
            self.engine.late_replies += not self._second
            if call.unwanted is not None:
                call.unwanted(value)
            return
        if call.arrived is not None:
            call.arrived(value)
        if not call.reply.done():
            call.reply.set_result(value)
        elif call.unwanted is not None:  # its caller was cancelled and does not know yet
            call.unwanted(value)

    def quiet(self) -> asyncio.Future[None]:
        """Returns what is done as soon as no service is busy and no request waits.

        Renewals, acquires in line, and TAKEs and FETCHes that wait are left out.
        """
        quiet = self._quiet = self._quiet or asyncio.get_running_loop().create_future()
        self.settle()
        return quiet

    def settle(self) -> None:
        """Looks whether the session has become quiet."""
        if self._quiet is None or self._deferred or any(service.busy(self) for service in self.engine.services):
            return
        awaited = (call for call in self._pending.values() if not call.late)
        if any(call.delays_drain for call in awaited):
            return
        self._quiet.set_result(None)
        self._quiet = None

    async def exchange(self, op: Operation[Q, A], request: Q, timeout: Seconds | None = None, **callbacks: Any) -> A:
        """Carries out an operation in this session and no other, by default within the request timeout.

        The callbacks are those of Call.
        """
        if timeout is None:
            timeout = self.engine.request_timeout
        subject = op.subject(request)
        try:
            self.require(op, request)
            call = Call(op, encode(op, request), source=(op, request), **callbacks)
            return self.success(op, await self.call(call, timeout))
        except FitzError as error:
            raise named(cast(OperationName, op.name), subject, error) from error.__cause__

    def require(self, op: OneWay[Q], request: Q) -> None:
        """Fails unless the broker has the capabilities that a request needs."""
        self.require_all(op.needs(request))

    def require_all(self, capabilities: int) -> None:
        if missing := int(capabilities) & ~self.capabilities:
            names = ", ".join(str(one.name).lower() for one in Capability(missing))
            raise failure("conn.unsupported", f"the broker lacks the capability {names}")

    def success(self, op: Operation[Q, A], value: bytes) -> A:
        """Reads a reply, and raises a refusal. One that is neither a success nor a refusal ends the session."""
        refusal = decode_refusal(value)
        if refusal is not None:
            raise refused(op.name, op.domain, refusal)
        try:
            return op.reply.decode(value)
        except ValueError as error:
            mistake = violation("a reply", error)
            self.end(mistake)
            raise mistake from error

    # Reading and writing.

    def received(self, message: bytes) -> None:
        if self.over is not None:
            return
        try:
            records = split_records(message, RECORDS_PER_FRAME_MAX)  # all boundaries before the first record (W-03)
            if not self._greeted.done():
                opening = records.pop(0)
                self._greet(opening.type, opening.value)
                self._greeted.set_result(None)
            label = 0
            for one in records:
                if label == 0 and one.type == CORRELATED.type:
                    label = decode(CORRELATED, one.value, "a label").id
                    continue
                self._handle(label, one.type, one.value)
                label = 0
            if label != 0:
                raise violation("a correlation ID without a record")
        except FitzError as error:
            self.end(error)
        except ValueError as error:
            self.end(violation("a transport message", error))

    def _greet(self, type: int, value: bytes) -> None:
        """Reads the first record of the broker: a hello, or the reason why there is none (W-34)."""
        if type == GOAWAY.type:
            refusal = decode(GOAWAY, value, "goaway")
            cause = refused("", "", Refusal(refusal.code, hide(refusal.reason, self._token)))
            raise changed(failure("auth.rejected", cause.text, cause), retry=cause.retry)
        if type != SERVER_HELLO.type:
            raise violation("the first record is neither a hello nor a rejection")
        self.hello = decode(SERVER_HELLO, value, "hello")
        upper = self.hello.lifecycle.more_capabilities if self.hello.lifecycle else None
        self.capabilities = self.hello.capabilities | (upper or 0) << HALF_BITS
        if missing := REQUIRED_CAPABILITIES & ~self.capabilities:
            lowest = str(Capability(missing & -missing).name).lower()
            text = f"the broker lacks the capability {lowest}, which this SDK needs: upgrade the broker"
            raise failure("conn.unsupported", text)
        if self.hello.lifecycle is not None:
            self._heartbeat = self.hello.lifecycle.heartbeat_ms / 1000
            self._timeout = SILENCE * self._heartbeat or inf
        self._keep()

    def _handle(self, label: int, type: int, value: bytes) -> None:
        kind = RECORD_CLASSES.get(type)
        if kind is None:
            self.engine.unknown_records += not self._second  # W-05
        elif label != 0:
            self._replied(label, type, value)
        elif type == PING.type:
            self.check_backlog("pings")
            self._write(record(PONG, Pong(nonce=decode(PING, value, "ping").nonce)))
        elif type == PONG.type:
            if decode(PONG, value, "pong").nonce == self._nonce:  # others are ignored (W-65)
                self._answered = max(self._answered, self._pinged)
        elif type == PARKED.type:
            self._parked(decode(PARKED, value, "parked").correlation_id)
        elif type == CANCELLED.type:
            pass  # what became of the request is in its reply
        elif type == GOAWAY.type:
            announced = decode(GOAWAY, value, "goaway")
            self._goaway = announced.code
            if not self.leaving.done():
                self.leaving.set_result(announced)
        elif type == TOKEN_NEEDED.type:
            self._refresh.needed(decode(TOKEN_NEEDED, value, "the request for a token").reason)
        elif type == SUB_ENDED.type:
            self.registrations.ended(decode(SUB_ENDED, value, "the end of a registration"))
        elif (service := self.engine.receivers.get(type)) is not None:
            service.received(self, type, value)
        elif kind == "push":
            self.registrations.pushed(type, value)
        else:
            raise violation("a record that only a client may send, or an uncorrelated reply")

    def check_backlog(self, what: str) -> None:
        """A peer that asks and never reads is left. A full window and the results of handlers are no sign of that."""
        most = max(self.engine.options.queue_bytes, 2 * SDK_PUBLISH_WINDOW_BYTES)
        most += sum(service.unsent_max() for service in self.engine.services)
        most += len(self._pending) * RECORD_VALUE_MAX if self._second else 0
        if self._transport is not None and self._transport.unsent > most:
            raise violation(f"{what} whose answers are not read")

    def _write(self, message: bytes) -> None:
        if self.over is None and self._transport is not None:
            self._transport.send(message)

    # The end.

    def look(self) -> None:
        """Ends a session in which nothing was answered for so long that the broker may have ended it (W-66)."""
        if self.engine.clock.reached(self.silent_at):
            self._end_silent()

    def alive(self) -> bool:
        """Whether a request may be written. After a freeze of the process, the session's timer has yet to fire.

        Unlike `look`, it ends the session only in the next turn of the event loop, so it is safe in any callback.
        """
        if self.over is not None:
            return False
        if self.engine.clock.now() >= self._answered + self._timeout:
            self.ended.get_loop().call_soon(self._end_silent)
            return False
        return True

    def _end_silent(self) -> None:
        self.end(failure("conn.lost", "the broker does not answer"))

    @property
    def silent_at(self) -> Seconds:
        """When the session times out, unless the broker answers."""
        return self._answered + self._timeout

    def _keep(self) -> None:
        """Sends PING when nothing of the last heartbeat was answered, and comes back when the next one is due."""
        self.look()
        if self._heartbeat == 0 or self.over is not None:
            return
        now = self.engine.clock.now()
        due = max(self._answered, self._pinged) + self._heartbeat
        if self.engine.clock.reached(due):
            self._pinged = now
            due = now + self._heartbeat
            self._nonce += 1
            self._write(record(PING, Ping(nonce=self._nonce)))
        self._stop_keeping = self.engine.clock.call_later(min(due, self.silent_at) - now, self._keep)

    def closed(self, cause: Exception | None) -> None:
        text = "the connection has ended" if cause is None else hide(cause, self._token)
        self.end(cause if isinstance(cause, FitzError) else failure("conn.lost", text, cause))
        if not self._disconnected.done():
            self._disconnected.set_result(None)

    def end(self, reason: FitzError) -> None:
        """Ends the session and everything that belongs to it at once."""
        if self._finish(reason) and self._transport is not None:
            self._transport.close()

    def abandon_work(self, closed: FitzError) -> None:
        """Ends the registrations and requests as leaving would, except those with priority, such as renewals."""
        self.registrations.end("client_closed", closed)
        for call in [*reversed(self._lanes[False].line), *self._deferred, *self._pending.values()]:
            if not call.op.priority:
                self.give_up(call, changed(closed, outcome="unknown"))

    async def leave(self, reason: FitzError) -> None:
        """Ends the session in order, so that the broker knows at once, and waits until the connection has ended."""
        if self._transport is None:
            self._finish(reason)
            return
        if self._finish(reason):
            self._transport.leave()
        await first(self.engine.clock, self.engine.close_timeout / 4, self._disconnected)
        if not self._disconnected.done():
            self._transport.close()
            await first(self.engine.clock, None, self._disconnected)

    def _finish(self, reason: FitzError) -> bool:
        if self.over is not None:
            return False
        self.over = reason
        self._stop_keeping()
        pending, line = list(self._pending.values()), [call for lane in self._lanes for call in lane.line]
        line += self._deferred
        self._pending.clear()
        self._given_up = 0
        for service in self.engine.services:
            service.ended(self, reason)
        self.registrations.end("client_closed" if code_of(reason) == "conn.closed" else "disconnected", reason)
        for call in pending:
            call.fail(changed(reason, outcome="unknown"))
        for call in line:
            call.fail(failure("handle.stale", "the session has ended"))
        self.settle()
        self.engine.window.ended(self)
        self.ended.set_result(None)
        return True

    @property
    def shut_down(self) -> bool:
        """Whether the broker has announced that its process ends."""
        meaning = REFUSALS.get(self._goaway)
        return meaning is not None and meaning.code == "goaway.shutdown"

    @property
    def pending(self) -> Collection[Call]:
        """Requests that are sent and whose last reply has not arrived."""
        return self._pending.values()

    @property
    def given_up(self) -> int:
        return self._given_up


def encode(op: OneWay[Q], request: Q) -> bytes:
    """Makes the value of a request, after a look at its route."""
    check(op, op.subject(request))
    try:
        return op.request.encode(request)
    except ValueError as error:
        raise invalid(error) from None


def check(op: OneWay[Any], subject: str) -> None:
    """Looks at the route or selector of a request."""
    try:
        op.check(subject)
    except ValueError as error:
        raise invalid(error) from None


def decode(message: Codec[T], value: bytes, what: str) -> T:
    try:
        return message.decode(value)
    except ValueError as error:
        raise violation(what, error) from None


def record(message: Message[T], value: T) -> bytes:
    return encode_record(message.type, message.encode(value))
