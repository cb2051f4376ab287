"""The client that a process shares among its Celery connections and backends, and retries through outages."""

from __future__ import annotations

import asyncio
import atexit
import logging
import time
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from contextvars import ContextVar
from copy import copy
from math import inf
from typing import Any, Final, TypeGuard, TypeVar

from celery.exceptions import SoftTimeLimitExceeded  # pyright: ignore[reportMissingTypeStubs]

import fitzwire

from .._client import engine_of
from .._gen.session import Capability
from ._attempt import ATTEMPT, Attempt, is_ending, is_storing_outcome
from ._limits import LIMIT, Limit, Overdue
from ._runner import RUNNING, Runner, current_runner
from ._settings import Endpoint
from ._worker import is_in_task, is_own_broker

T = TypeVar("T")

LOG: Final = logging.getLogger("fitzwire.celery")

FIRST_PAUSE: Final = 0.05
LONGEST_PAUSE: Final = 1.0

DIAL_SECONDS: Final = 0.5
"""How long a call with a limit waits for the attempt to reconnect that it has caused."""

QUIET_SECONDS: Final = 1
"""How long a task's call waits before it logs the reason."""

TOKEN_PATIENCE: Final = 30
"""For how many seconds a task waits for a token file or function to replace a rejected token."""

MESSAGE_ERRORS: Final = ("config.invalid", "kv.invalid_route", "attachment.too_large")
"""With every `bad_request`, the errors that are caused by what a task sends, and would recur in any worker."""

FOR_TASK: Final = ContextVar("fitzwire.celery.for_task", default=False)
"""Tells a coroutine on the runner's loop that its caller is a task in a worker."""


def is_transient(error: fitzwire.FitzError) -> bool:
    if error.code == "conn.unsupported":
        return False
    return error.retry in ("backoff", "immediate", "reconnect") or error.code == "request.timeout"


def is_outage(error: fitzwire.FitzError) -> bool:
    """Whether a transient error means that the broker is unreachable, and not that it is full or busy."""
    return error.retry == "reconnect" or error.code == "request.timeout"


def may_succeed_later(error: fitzwire.FitzError) -> bool:
    """Whether a task should repeat a call. Unlike a producer, it also does so after a storage failure in the broker."""
    return is_transient(error) or error.outcome == "unknown"


def is_caused_by_message(error: fitzwire.FitzError) -> bool:
    return error.code in MESSAGE_ERRORS or error.code.endswith(".bad_request")


def is_token_rejected(error: BaseException | None) -> TypeGuard[fitzwire.AuthError]:
    return isinstance(error, fitzwire.AuthError) and not is_transient(error)


class Connect(fitzwire.connect):
    """Opens a client whose stored reservations do not count as starts (Q-56).

    A task is kept while it waits in Celery's prefetch buffer, so a killed worker would use up its last attempt.
    """

    _declined = int(Capability.JOB_STARTS)


class Link:
    """One client, which reconnects on its own. Its coroutines run on the runner's loop."""

    def __init__(self, runner: Runner, endpoint: Endpoint) -> None:
        self.runner = runner
        self.closers: set[Callable[[], Awaitable[None]]] = set()
        """What has to finish at exit, before the client is closed."""
        self._endpoint = endpoint
        self._client: fitzwire.Client | None = None
        self._connecting = asyncio.Lock()
        self._down_since: float | None = None
        self._impatient: set[asyncio.Timeout] = set()  # of the requests that must not wait for a new session

    @property
    def was_reached(self) -> bool:
        return self._endpoint in REACHED

    async def client(self) -> fitzwire.Client:
        """Returns the client. It makes one attempt to connect if there is none, or if the last has ended for good."""
        if self._client is not None and self._client.status.state != "closed":
            return self._client
        async with self._connecting:
            if self._client is None or self._client.status.state == "closed":
                url, options = self._endpoint.url, dict(self._endpoint.options)
                self._client = await Connect(url, service_name="celery", **options)
                REACHED.add(self._endpoint)
                self.runner.spawn(self._follow_status(self._client))
            return self._client

    async def _follow_status(self, client: fitzwire.Client) -> None:
        async for status in client.status_changes():
            self._down_since = None if status.state == "ready" else self._down_since or time.monotonic()
            while self._impatient and client.status.state != "ready":
                if not (timeout := self._impatient.pop()).expired():
                    timeout.reschedule(0)

    async def persist(self, operation: Callable[[fitzwire.Client], Awaitable[T]], patience: float) -> T:
        """Repeats an idempotent operation after transient errors, until the outage has lasted for patience seconds.

        The outage may have begun before the call, so that retries by the caller do not multiply the wait. A broker that
        was never reached gets one attempt, so that a wrong address shows at once.

        A task waits until the broker is reachable or its hard time limit is near, because it would have to run again.
        The caller's own limit overrides all of that.
        """
        limit = LIMIT.get() or Limit(final=False)
        began, pause = limit.began, FIRST_PAUSE
        patience = patience if limit.patience is None else limit.patience
        warn_at = began + QUIET_SECONDS if FOR_TASK.get() else inf
        attempt, rejected_at = ATTEMPT.get() if FOR_TASK.get() else None, inf
        if limit.dials:
            await self._dial_now()
        while True:
            try:
                now = time.monotonic()
                cutoff = min(limit.cutoff(now), inf if attempt is None else attempt.cutoff(now))
                if cutoff == inf and patience > 0:
                    return await self._try(operation)
                return await self._try_within(operation, cutoff - now, impatient=patience == 0)
            except fitzwire.FitzError as error:
                now, cause = time.monotonic(), error if is_token_rejected(error) else error.__cause__
                if attempt is not None and is_token_rejected(cause):
                    rejected_at = min(rejected_at, now)
                    if now >= rejected_at + self._token_patience(attempt, cause):
                        raise copy(cause) from None  # the client's status keeps the original
                elif not (is_transient(error) if attempt is None else may_succeed_later(error)):
                    raise
                elif FOR_TASK.get() and is_outage(error) and patience > 0:
                    began = now
                elif now >= min(began, self._down_since or began) + patience:
                    if limit.final or now >= limit.deadline:
                        raise Overdue(error) from error
                    raise
                elif not self.was_reached and now < limit.deadline:
                    raise
                if now >= limit.deadline:
                    raise Overdue(error) from error
                if attempt is not None:
                    attempt.obstacle = error
                    if now + pause >= attempt.deadline:
                        raise
                if now >= warn_at:
                    LOG.warning("a task waits for the broker: %s", error)
                    warn_at = inf
            await asyncio.sleep(min(pause, limit.deadline - now))
            pause = min(2 * pause, LONGEST_PAUSE)

    async def _dial_now(self) -> None:
        """Skips a reconnecting client's backoff, during which the broker may have returned."""
        client = self._client
        if client is None or client.status.state != "reconnecting" or is_token_rejected(client.status.reason):
            return
        before = client.status
        engine_of(client).dial_now.ring()
        with suppress(TimeoutError):
            async with asyncio.timeout(DIAL_SECONDS):
                async for status in client.status_changes():
                    if status is not before:
                        return

    async def _try(self, operation: Callable[[fitzwire.Client], Awaitable[T]]) -> T:
        client = await self.client()
        if client.status.state != "ready":  # the client would wait for its own request timeout
            raise no_session(client.status) from client.status.reason
        try:
            return await operation(client)
        except fitzwire.ConnectionClosed as error:
            if is_token_rejected(rejection := error.__cause__):  # the same error as from the next attempt to connect
                raise copy(rejection) from rejection.__cause__
            raise

    async def _try_within(
        self, operation: Callable[[fitzwire.Client], Awaitable[T]], seconds: float, impatient: bool
    ) -> T:
        """An impatient try also ends with the session, whereas the client would resend its request in the next."""
        timeout = asyncio.timeout(None if seconds == inf else seconds)
        try:
            async with timeout:
                if impatient:
                    self._impatient.add(timeout)
                return await self._try(operation)
        except TimeoutError:
            if not timeout.expired():
                raise
            if self._client is not None and (status := self._client.status).state != "ready":
                raise no_session(status) from status.reason
            raise no_reply() from None
        finally:
            self._impatient.discard(timeout)

    def _token_patience(self, attempt: Attempt, rejection: fitzwire.AuthError) -> float:
        """Returns how long a task waits for the broker to accept its token again."""
        if self._endpoint.has_expired(rejection):
            return 0
        if not attempt.acks_late and self._client is not None:
            return inf  # the broker has ended the worker's sessions, so nothing could return the task to its queue
        return 0 if self._endpoint.has_fixed_token else TOKEN_PATIENCE

    def persist_blocking(self, operation: Callable[[fitzwire.Client], Awaitable[T]], patience: float) -> T:
        return self.run(self.persist(operation, patience))

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Blocks until the work is done, and tells `persist` whether it is done for a task."""
        previous = FOR_TASK.set(is_in_task())
        if (attempt := ATTEMPT.get()) is not None:
            attempt.obstacle = None
        try:
            return self.runner.run(work)
        except (fitzwire.FitzError, SoftTimeLimitExceeded) as error:
            if attempt is not None:
                abandon_unless_own_failure(attempt, self, error)
            raise
        finally:
            FOR_TASK.reset(previous)

    async def close(self) -> None:
        await asyncio.gather(*(close() for close in list(self.closers)), return_exceptions=True)
        if self._client is not None:
            await self._client.aclose()


def abandon_unless_own_failure(attempt: Attempt, link: Link, error: Exception) -> None:
    """Ends a task without an outcome if the error is not the task's fault. Otherwise the task gets the error."""
    if isinstance(error, fitzwire.ConnectionClosed) and is_token_rejected(error.__cause__):
        error = error.__cause__
    if is_token_rejected(error) and is_own_broker(link):
        attempt.abandon(error, permanent=True)
    if not is_storing_outcome():
        return
    if isinstance(error, fitzwire.FitzError):
        if not is_caused_by_message(error):
            attempt.abandon(error, permanent=not may_succeed_later(error))
    elif attempt.obstacle is not None or is_ending():  # the soft time limit has interrupted a wait for the broker
        attempt.abandon(attempt.obstacle or no_reply(), permanent=False)


def no_reply() -> fitzwire.FitzError:
    text = "the broker has not replied in time"
    return fitzwire.TimeoutError(code="request.timeout", retry="backoff", outcome="unknown", text=text)


def no_session(status: fitzwire.ConnStatus) -> fitzwire.FitzError:
    text = f"the broker is unreachable: {status.reason or status.state}"
    return fitzwire.ConnectionLost(code="conn.lost", retry="reconnect", outcome="unknown", text=text)


LINKS: Final[dict[tuple[Runner, Endpoint], Link]] = {}

REACHED: Final[set[Endpoint]] = set()
"""The endpoints that this process or an ancestor has connected to."""


def link_to(endpoint: Endpoint) -> Link:
    """Returns this process's link. A forked child gets its own."""
    runner = current_runner()
    return LINKS.get((runner, endpoint)) or LINKS.setdefault((runner, endpoint), Link(runner, endpoint))


@atexit.register
def close_links() -> None:
    """Sends outstanding acknowledgements, releases unacknowledged messages and closes this process's clients."""
    for runner, endpoint in list(LINKS):
        if runner in RUNNING.values() and runner.alive:
            with suppress(KeyError):
                runner.run(LINKS.pop((runner, endpoint)).close())
