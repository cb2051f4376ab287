from __future__ import annotations

import asyncio
import os
from collections.abc import Awaitable, Callable, Coroutine, Generator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import copy_context
from dataclasses import dataclass, replace
from math import inf
from typing import Any, Final, TypeVar, cast
from weakref import WeakSet

from .._base.background import BACKGROUND, in_background
from .._base.channel import Channel
from .._base.clock import Bell, Clock, Scope, Seconds, first, foreign, sleep
from .._base.error import FitzError, changed
from .._base.failures import (
    code_of,
    failure,
    hide,
    invalid,
    is_expired,
    is_transient,
    is_unsent,
    named,
    naming,
    overloaded,
)
from .._base.logging import EXPIRED, log, log_event
from .._base.operation import Backoff, Named, Operation
from .._base.telemetry import FitzEvent, OperationInfo, ProcessInfo
from .._gen.bounds import RECORD_VALUE_MAX
from .._gen.defaults import (
    GAP_BACKOFF,
    RECONNECT_BACKOFF,
    RECONNECT_BACKOFF_RESET,
    REDIAL_FRACTION,
    REDIAL_MIN,
    RETRY_ATTEMPTS,
    RETRY_BACKOFF,
    TOKEN_BACKOFF,
)
from .._gen.names import ConnState, OperationName
from .._gen.session import Goaway
from .address import Target, resolve_addresses
from .dial import Outcome, Place, Race
from .hooks import HookChain, call_hook
from .options import DefaultLimit, Options, default_owner, seconds_of
from .outage import Outage
from .pipe import check_pipes
from .service import Service
from .session import Session, encode
from .transport import dial, is_name, resolve
from .window import Barrier, Window

T = TypeVar("T")
Q = TypeVar("Q")
A = TypeVar("A")
S = TypeVar("S", bound=Service)

AHEAD: Final = 5
"""Turns of the event loop in which blocks and their tasks hear that a lease is lost, before a logger does (L-96)."""

FRAME_BYTES: Final = 16
"""What a transport message adds to a request."""

FAILOVER_SESSION: Final = 1.0
"""How long a session with a new broker lifetime must last to reset the backoff, in seconds.

A broker that crashes sooner is not hammered (W-27).
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConnStatus:
    """The state of a client at one moment."""

    state: ConnState
    reason: FitzError | None = None
    """Why there is no session, or why the last attempt to connect has failed."""
    sessions: int = 0
    """Sessions that were opened so far."""
    broker_lifetime: str | None = None
    """Identity of the broker process that the session belongs to."""
    missed: int = 0
    """Changes that the reader of `status_changes` has missed before this one, because it was too slow."""


class Engine:
    """What a client consists of: it keeps a session open until it is closed, and carries out operations in it."""

    def __init__(
        self,
        options: Options,
        *,
        services: Sequence[type[Service]],
        barrier: Barrier,
        leave: Callable[[Engine, Session, FitzError, Seconds], Awaitable[None]],
        close: Callable[[Engine], Coroutine[Any, Any, None]],
    ) -> None:
        """leave finishes the work of a session after GOAWAY, until an instant. close ends the client."""
        options._check()  # pyright: ignore[reportPrivateUsage]
        self.options = options
        self._addresses = resolve_addresses(options.url, options.ssl is not None or options.server_name is not None)
        check_pipes(self._addresses)
        if options.dial is not dial and any(address.pin for address in self._addresses):
            raise invalid("address: the option dial cannot check a pinned key")
        self.server: str = ",".join(address.server for address in self._addresses)
        """The addresses in errors and telemetry."""
        self.clock: Clock = options.clock
        self.connect_timeout: Seconds = seconds_of(options.connect_timeout)
        self.request_timeout: Seconds = seconds_of(options.request_timeout)
        self.close_timeout: Seconds = seconds_of(options.close_timeout)
        self.owner: str = options.owner_id or default_owner()
        self.closed: FitzError | None = None
        """Why no new call begins any more."""
        self.expired: FitzError | None = None
        """The rejection of a fixed JWT that has closed the client (A-05)."""
        self.life: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when the client is closed."""
        self.moved: Bell = Bell()
        """Rings when there may be another session."""
        self.dial_now: Bell = Bell()
        """Ends the delay before the next attempt to reconnect."""
        self.progress: Bell = Bell()
        """Rings when a request was answered or a queue handler has returned."""
        self.hooks: HookChain = HookChain(options.hooks)
        self.inject: Callable[[dict[str, str]], None] | None = self.hooks.inject if self.hooks.has_inject else None
        self.hooks_handlers: bool = self.hooks.has_handler
        """Whether a handler needs `begin_handler`."""
        self.window: Window = Window(self, barrier)
        self.status: ConnStatus = ConnStatus(state="connecting")
        self.readers: WeakSet[Channel[ConnStatus]] = WeakSet()
        self.latest: Session | None = None
        """The newest session, also while it takes no new calls."""
        self.queued: int = 0
        """Requests that wait to be sent."""
        self.unknown_records = 0
        self.late_replies = 0
        self.key: Final = int.from_bytes(os.urandom(8))
        """Tells the broker which sessions are this client's (N-18)."""

        self._leave = leave
        self._close = close
        self._process = os.getpid()
        self._current: Session | None = None  # for new calls
        self._reached: Place | None = None  # of the latest session
        self._running: asyncio.Task[None] | None = None
        self._closing: asyncio.Task[None] | None = None
        self._tasks: set[asyncio.Task[Any]] = set()
        self._queued_bytes = 0
        self._backpressure = isinstance(options.queue, DefaultLimit) and isinstance(options.queue_bytes, DefaultLimit)
        self._token = ""  # the last one
        self._asking = asyncio.Lock()  # the source of tokens
        self._again = False  # it is sent once more
        self._refusals = 0  # of tokens in a row

        self._states = {kind: kind(self) for kind in services}
        self.services: tuple[Service, ...] = tuple(self._states.values())
        self.receivers: dict[int, Service] = {type: one for one in self.services for type in one.receives}
        """By the type of an uncorrelated record."""

    def state(self, kind: type[S]) -> S:
        """Returns the client's service of a class."""
        return self._states[kind]  # pyright: ignore[reportReturnType]  # a cast would be one more call per request

    def shares_data_with(self, other: Engine) -> bool:
        """Whether two clients are known to use the same tenant of the same broker."""
        return (self.server, self._token) == (other.server, other._token)

    async def open(self) -> None:
        """Opens the first session."""
        outage = Outage(self.clock)
        try:
            try:
                session = await self._dial()
            except FitzError as error:
                if not self.options.wait_for_broker or error.code == "config.invalid":
                    raise
                self._report_failure(outage, error)
                session = await self._redial(outage, error, 0)
        except FitzError as error:
            raise named("connect", self.server, error) from error.__cause__
        self._use(session, outage)
        self._running = self.spawn(self._run(session))

    async def _run(self, session: Session) -> None:
        """Keeps a session until the client is closed."""
        failures, previous = 0, session.lifetime
        while True:
            opened = self.clock.now()
            reason = await self._stay(session)
            outage = Outage(self.clock)
            self.retire(session)
            self.set_status("reconnecting", reason=reason)
            await session.leave(reason)
            self.event(FitzEvent(name="fitz.connection_lost", error=reason))
            enough = RECONNECT_BACKOFF_RESET if session.lifetime == previous else FAILOVER_SESSION
            if self.clock.reached(opened + enough):
                failures = 0
            previous = session.lifetime
            try:
                session = await self._redial(outage, reason, failures)
            except FitzError as error:
                text = f"the client is closed because its JWT has expired: {error.text}"
                self.expired, self.closed = error, self.closed or failure("conn.closed", text, error)
                self.close()
                return
            failures += 1
            self._use(session, outage)

    async def _stay(self, session: Session) -> FitzError:
        """Waits until a session has ended or is to be left, and returns why."""
        await first(self.clock, None, session.leaving, session.ended)
        return session.over or await self._depart(session, session.leaving.result())

    async def _depart(self, session: Session, goaway: Goaway) -> FitzError:
        """Leaves a session that the broker will close (W-67). Only lease holders delay it beyond the grace period."""
        reason = failure("conn.goaway", f"the broker is shutting down: {hide(goaway.reason, self._token)}")
        self.set_status("draining", reason=reason)
        await self._leave(self, session, reason, self.clock.now() + goaway.grace_ms / 1000)
        return session.over or reason

    def _use(self, session: Session, outage: Outage) -> None:
        """Makes a session the current one."""
        restarted = self.latest is not None and self.latest.lifetime != session.lifetime
        self._current = self.latest = session
        sessions = self.status.sessions + 1
        self.set_status("ready", sessions=sessions, broker_lifetime=session.lifetime)
        self.event(FitzEvent(name="fitz.connected", count=sessions))
        if (restored := outage.ended()) is not None:
            self.event(restored)
        self.moved.ring()
        self.window.wake()
        for service in self.services:
            service.opened(session, restarted)

    def retire(self, session: Session) -> None:
        """Gives a session no new calls."""
        if self._current is session:
            self._current = None

    async def _redial(self, outage: Outage, reason: FitzError, failures: int) -> Session:
        """Opens a session after a failure, however many attempts it takes. It fails only for an expired fixed JWT."""
        while True:
            # After a refused token the delay is longer: keys rotate, clocks heal and permissions are granted, but not
            # at once.
            if reason.code == "auth.rejected":
                delay = self.delay(TOKEN_BACKOFF, self._refusals - 1)
            else:
                delay = self.delay(RECONNECT_BACKOFF, failures)
            left = min(service.time_left() for service in self.services)
            await first(self.clock, min(delay, max(left / REDIAL_FRACTION, REDIAL_MIN)), self.dial_now.next)
            try:
                return await self._dial()
            except FitzError as error:
                reason = error
            failures += 1
            self.warn(FitzEvent(name="fitz.connect_failed", error=reason, count=failures))
            self.set_status(self.status.state, reason=reason)
            self._report_failure(outage, reason)

    def _report_failure(self, outage: Outage, error: FitzError) -> None:
        """Reports a failed attempt to connect (A-08), and raises its error if no later one can succeed (A-05)."""
        if is_expired(error) and isinstance(self.options.token, str):
            self.warn(FitzEvent(name="fitz.auth.rejected", error=error), message=EXPIRED)
            raise error
        if (event := outage.failed(error)) is not None:
            self.warn(event)

    def delay(self, backoff: Backoff, attempt: int) -> Seconds:
        """Returns the delay before an attempt, counted from 0. Half of it is random."""
        delay = min(backoff.first * backoff.factor ** min(attempt, 64), backoff.cap)
        return (delay + self.options.random() * delay) / 2

    def spread(self, time: Seconds, jitter: float) -> Seconds:
        """Returns a time with a relative spread."""
        return time * (1 + jitter * (2 * self.options.random() - 1))

    async def _dial(self) -> Session:
        """Opens a session, and counts refusals of its token."""
        try:
            session, self._reached = await self._attempt(self._addresses, self._main_token, second=False)
        except FitzError as error:
            self._refused(error)
            raise
        self._refused(None)
        return session

    async def _main_token(self) -> str:
        return self._token if self._again else await self.ask_token()

    async def dial_second(self, credential: Callable[[], Awaitable[str]]) -> Session:
        """Opens the session that carries transfers, if possible at the target of the latest session."""
        near = cast(Place, self._reached)
        others = [one for member, one in enumerate(self._addresses) if member != near.member or near.target.ip]
        return (await self._attempt([near.target, *others], credential, second=True))[0]

    async def _attempt(
        self, addresses: Sequence[Target], credential: Callable[[], Awaitable[str]], second: bool
    ) -> tuple[Session, Place]:
        """Gets a token or ticket and opens a session with it, within the connect timeout."""
        scope, token = Scope(), ""
        race = Race(self.clock, addresses, None if second else self._reached, lambda to: self._enter(to, token, second))
        late = "no session within the connect timeout: is this the port of a broker for this scheme?"
        stop = self.clock.call_later(
            self.connect_timeout, lambda: scope.end(failure("conn.refused", "; ".join([late, *race.causes])))
        )
        try:
            async with scope:
                token = await credential()
                return await race.run()
        except FitzError as error:
            if error.code in ("config.invalid", "auth.rejected", "conn.unsupported", "conn.refused"):
                raise
            raise failure("conn.refused", error.text, error) from error
        finally:
            stop()

    def _refused(self, error: FitzError | None) -> None:
        """Counts refusals of tokens. One that the broker may accept later is sent once more."""
        refused = error is not None and error.code == "auth.rejected"
        self._refusals = self._refusals + 1 if refused else 0
        self._again = refused and not self._again and error is not None and error.retry == "backoff"

    async def ask_token(self) -> str:
        async with self._asking:
            try:
                self._token = await foreign(self.options._ask_token())  # pyright: ignore[reportPrivateUsage]
            except Exception as error:
                # Not the cause of the error that is raised: it may show the token.
                raise failure("conn.refused", f"token source: {hide(error, self._token)}") from None
            return self._token

    async def _enter(self, target: Target, token: str, second: bool) -> Outcome:
        """Resolves the name of a target, or opens a session at it."""
        try:
            if self.options.dial is dial and is_name(target):
                return await resolve(target)
            session = Session(self, token, second)
            transport = await foreign(self.options.dial(target, session, self.options))
        except FitzError:
            raise
        except Exception as error:
            raise failure("conn.refused", hide(error, token), error) from error
        try:
            await session.greet(transport)
        except BaseException as error:
            transport.close()
            if code_of(error) != "conn.lost":
                raise
            causes = (
                "a listener with TLS, no broker behind a proxy, another service at this port, a frozen tenant, "
                "or a broker older than this SDK"
            )
            raise failure("conn.refused", f"{causes}: {cast(FitzError, error).text}", error) from error
        return session

    # Calls.

    @property
    def current(self) -> Session | None:
        """The session for new calls."""
        return self._current if self._current is not None and self._current.alive() else None

    @property
    def connected(self) -> Session | None:
        """The session that is open, even if it takes no new calls."""
        return self.latest if self.latest is not None and self.latest.alive() else None

    @property
    def interrupted(self) -> bool:
        """Whether the client's own task was cancelled, as in a program that shuts down by cancelling every task."""
        return self._running is not None and self._running.cancelling() > 0

    @property
    def usable(self) -> Session | None:
        """The session that a new call need not wait for."""
        self.check_process()
        return self.current if self.closed is None else None

    def offers(self, capability: int) -> bool:
        """Whether the broker of the latest session has a capability."""
        return self.latest is not None and self.latest.capabilities & int(capability) != 0

    @property
    def request_max(self) -> float:
        """The size in bytes of the largest request that the broker of the latest session accepts."""
        return RECORD_VALUE_MAX if self.latest is None else min(RECORD_VALUE_MAX, self.latest.frame_max - FRAME_BYTES)

    def require(self, capability: int) -> None:
        """Fails unless the broker of the latest session has a capability."""
        if self.latest is not None:
            self.latest.require_all(capability)

    async def ready(
        self, size: int = 0, wait: Seconds = 0, limit: Seconds = inf, unfit: Callable[[Session], bool] | None = None
    ) -> Session:
        """Returns the session for new calls, or waits for one: for wait plus the request timeout, up to the limit.

        It waits for the successor of a session that is unfit for the call.
        """
        if (session := self.usable) is not None and not (unfit and unfit(session)):
            return session
        leave = self.enqueue(size)
        late = self.clock.now() + min(wait + self.request_timeout, limit)
        try:
            while True:
                if self.closed is not None:
                    raise changed(self.closed)
                if (session := self.current) is not None and not (unfit and unfit(session)):
                    return session
                if self.clock.reached(late):
                    raise failure("request.timeout", "no session", outcome="rejected")
                await first(self.clock, late - self.clock.now(), self.moved.next)
        finally:
            leave()

    def check_process(self) -> None:
        """Fails in a process that was forked, which would share the connection and the leases."""
        if self._process != os.getpid():
            raise failure("conn.closed", "the client belongs to the parent process: connect again after fork")

    def check_open(self) -> None:
        """Fails if no new call may begin."""
        self.check_process()
        if self.closed is not None:
            raise changed(self.closed)

    def _is_full(self, size: int) -> bool:
        return self.queued >= self.options.queue or self._queued_bytes + size > self.options.queue_bytes

    def holds_back(self, size: int) -> bool:
        """Whether a request finds the queue full, but is to wait instead of failing (W-57)."""
        return self._backpressure and self._is_full(size) and self.connected is not None

    def enqueue(self, size: int, begun: bool = False) -> Callable[[], None]:
        """Takes a place among the requests that wait to be sent. Returns what gives it back.

        What has begun, such as a transaction, gets one also while the client drains.
        """
        self.check_process()
        if self.closed is not None and not begun:
            raise changed(self.closed)
        if self._is_full(size):
            raise overloaded()
        self.queued += 1
        self._queued_bytes += size
        entered = True

        def leave() -> None:
            nonlocal entered
            if entered:
                entered = False
                self.queued -= 1
                self._queued_bytes -= size

        return leave

    async def exchange(self, op: Operation[Q, A], request: Q, wait: Seconds = 0) -> A:
        """Carries out an operation in whatever session there is. wait is for how long the broker may park it.

        One that changes nothing is tried again when it fails for a reason that passes (errors.md section 2). A long
        poll then asks for only the rest of its wait, and outlasts any number of sessions until that is over (Q-72).
        """
        attempt, resent = 1, False
        shortened = op.shortened if wait > 0 else None
        began = self.clock.now() if shortened else 0
        while True:
            try:
                session, sent, parks_for = self.usable, request, wait
                if session is None:
                    left = max(began + wait - self.clock.now(), 0) if shortened else 0
                    session, resent = await self.ready(len(encode(op, request)), left), True
                if shortened and resent:
                    waited = self.clock.now() - began
                    parks_for = max(wait - waited, 0)
                    sent = shortened(request, parks_for, waited)
                return await session.exchange(op, sent, parks_for + self.request_timeout, parks=wait > 0)
            except FitzError as error:
                resent = True
                if is_unsent(error):
                    continue
                if shortened and error.code in ("conn.lost", "conn.goaway") and not self.clock.reached(began + wait):
                    attempt = 1
                    continue  # the next session follows the backoff of reconnecting
                passing = error.retry in ("backoff", "reconnect") and error.code != "conn.unsupported"
                if not passing or not op.read_only or attempt >= RETRY_ATTEMPTS:
                    raise
            await self.pause(self.delay(RETRY_BACKOFF, attempt - 1))
            attempt += 1

    async def ask(self, op: Operation[Q, A], request: Q, wait: Seconds = 0) -> A:
        """Carries out an operation that is one request. wait is for how long the broker may park it."""
        with self.operating(op, op.subject(request)):
            return await self.exchange(op, request, wait)

    async def persist(self, op: Named, route: str, read: Callable[[], Awaitable[T]]) -> T:
        """Repeats the poll of a follower or a watch after every transient error (K-34, S-62)."""
        attempt = 0
        while True:
            try:
                with in_background():
                    return await read()
            except FitzError as error:
                if not is_transient(error) or error.code == "protocol.violation":
                    raise
            with naming(op, route):
                await self.pause(self.delay(GAP_BACKOFF, attempt))
            attempt += 1

    async def pause(self, delay: Seconds) -> None:
        """Waits for so long, unless the client ends before."""
        await first(self.clock, delay, self.life)
        if self.life.done():
            raise changed(cast(FitzError, self.closed))

    async def operation(self, op: Named, route: str, run: Coroutine[Any, Any, T], sent: int = 0) -> T:
        with self.operating(op, route, sent=sent):
            return await run

    @contextmanager
    def operating(self, op: Named, route: str, own: bool = True, sent: int = 0) -> Generator[OperationInfo | None]:
        """Calls the hook around an operation, and names the operation in its error. Yields what the hook has got.

        A block that is not the SDK's own runs code of the program, whose errors stay as they are. sent is how many
        messages the operation sends.
        """
        name = cast(OperationName, op.name)
        info, done = None, None
        if self.hooks.has_begin:
            info = OperationInfo(
                name=name, domain=op.domain, route=route, server=self.server, background=BACKGROUND.get(), messages=sent
            )
            done = self.hooks.begin_operation(info)
        try:
            yield info
        except BaseException as error:
            shown = named(name, route, error) if own and isinstance(error, FitzError) else error
            if done is not None:
                done(None if isinstance(error, GeneratorExit) else shown)
            if shown is error:
                raise
            raise shown from error.__cause__
        if done is not None:
            done(None)

    def begin_handler(
        self, name: OperationName, route: str, headers: Mapping[str, str], message_id: int = 0, attempt: int = 0
    ) -> Callable[[BaseException | None], None]:
        """Calls the hooks that precede a handler. Returns the function to call when the handler has ended."""
        info = ProcessInfo(
            name=name, route=route, headers=headers, message_id=message_id, attempt=attempt, server=self.server
        )
        return self.hooks.begin_handler(headers, info)

    def event(self, event: FitzEvent, turns: int = AHEAD, detail: str | None = "") -> None:
        """Logs what has happened and calls the hook for it, so many turns of the event loop after what caused it.

        The detail is for the log only. An exception of either goes to the exception handler of the loop.
        """
        if turns > 0:
            asyncio.get_running_loop().call_soon(self.event, event, turns - 1, detail)
        else:
            self.warn(event, detail)

    def warn(self, event: FitzEvent, detail: str | None = "", message: str | None = None) -> None:
        """Is `event` without the delay, for what may precede the program's exit. A detail of None skips the log."""
        loop = asyncio.get_running_loop()
        if detail is not None:
            loop.call_soon(log_event, event, detail, bool(self.hooks.events), message)
        for hook in self.hooks.events:
            loop.call_soon(hook, event)

    def log_now(self, event: FitzEvent, detail: str) -> None:
        """Is `event`, but logs before it returns."""
        call_hook(lambda one: log_event(one, detail, bool(self.hooks.events)), event)
        self.event(event, detail=None)

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Does something in the background, at most until the client is closed. Nobody needs to look at its error."""
        context = copy_context()
        context.run(BACKGROUND.set, True)
        task = asyncio.get_running_loop().create_task(work, context=context)
        self._tasks.add(task)

        def ended(task: asyncio.Task[T]) -> None:
            self._tasks.discard(task)
            if not task.cancelled() and not isinstance(error := task.exception(), FitzError | None):
                log.error("a bug in the SDK", exc_info=error)

        task.add_done_callback(ended)
        return task

    def later(self, delay: Seconds, fn: Callable[[], object]) -> None:
        """Calls fn after a delay, unless the client has been closed."""

        async def wait() -> None:
            await sleep(self.clock, delay)
            fn()

        self.spawn(wait())

    # State and end.

    def set_status(self, state: ConnState, **details: Any) -> None:
        if self.status.state == "closed":
            return
        details.setdefault("sessions", self.status.sessions)
        self.status = ConnStatus(state=state, **details)
        for reader in list(self.readers):
            reader.put(self.status)
            if state == "closed":
                reader.end()

    def close(self) -> asyncio.Task[None]:
        """Closes the client, whatever becomes of the caller."""
        self.check_process()
        if self._closing is None:
            self._closing = asyncio.get_running_loop().create_task(self._close(self))
        return self._closing

    def stop_reconnecting(self) -> None:
        if self._running is not None:
            self._running.cancel()

    async def cancel_tasks(self) -> None:
        """Cancels the background work, and waits until it has ended."""
        for task in list(self._tasks):
            task.cancel()
        if self._tasks:
            await asyncio.wait(list(self._tasks))


def follow(
    engine: Engine,
    readers: WeakSet[Channel[T]],
    current: Callable[[], T],
    over: Callable[[], bool],
) -> Channel[T]:
    """Yields the current status and then every change. A reader that falls behind misses the oldest ones and sees how
    many.
    """

    def overflow(unread: list[T], items: list[T]) -> list[T]:
        oldest, following, *rest = cast(list[Any], unread + items)
        return [replace(following, missed=oldest.missed + following.missed + 1), *rest]

    def start(channel: Channel[T]) -> None:
        readers.add(channel)
        channel.put(current())
        if over():
            channel.end()

    return Channel(engine.check_process, engine.options.status_events, overflow, readers.discard, start)
