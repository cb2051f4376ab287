"""Waits, in the caller's thread, for the states of tasks."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Collection, Generator, Iterable, Iterator, MutableMapping
from functools import partial
from itertools import islice
from math import inf
from typing import Final, TypeVar

import fitzwire

from ._attempt import is_storing_outcome
from ._limits import Limit, Overdue, limited
from ._link import Link, is_transient
from ._watches import Watches

T = TypeVar("T")
Values = Iterator[tuple[bytes, bytes]]

WATCHES_MAX: Final = 128
"""How many results of a group are watched at a time. The others take their place as they finish."""

SWEEP_SECONDS: Final = 0.25
"""The least time between two reads of the results that are not watched."""

SWEEP_SHARE: Final = 0.2
"""How much of its time a waiter for a very large group spends on those reads."""

READ_BATCH: Final = 1024

EARLIER_SECONDS: Final = 60
"""How long a state is kept after it was replaced. A watch reports only the last of several quick changes."""


def earlier_key(key: bytes, version: int) -> bytes:
    """Returns the key of a state that was replaced. A task's keys sort in the order of its states."""
    return b"earlier-%b%020d" % (key, version)


class Waiter:
    """Yields each new value of the pending keys, until the caller has removed them all. It outlasts outages."""

    def __init__(
        self,
        link: Link,
        route: str,
        pending: Collection[bytes],
        deadline: float,
        reported: MutableMapping[bytes, int] | None,
    ) -> None:
        """With reported, which holds the last version of each key, it also yields the states that were replaced."""
        self._link = link
        self._route = route
        self._pending = pending
        self._deadline = deadline
        self._reported = reported
        self._seen: dict[bytes, int] = {}
        self._unread: set[bytes] = set()  # because of an outage
        self._dials = True  # only for the first read, so that a long wait keeps the client's backoff

    def follow(self, interval: float, on_interval: Callable[[], object] | None) -> Generator[tuple[bytes, bytes]]:
        """Ends early at the deadline."""
        pending = self._pending
        yield from self._read(pending)
        if not pending or time.monotonic() >= self._deadline:
            return
        watches = Watches(self._link, self._route, inf)
        watched: set[bytes] = set(islice(pending, WATCHES_MAX))
        next_call, next_sweep = time.monotonic() + interval, time.monotonic() + SWEEP_SECONDS
        try:
            while pending and (now := time.monotonic()) < self._deadline:
                if now >= next_call:
                    next_call = now + interval
                    if on_interval is not None:
                        self._despite_outage(on_interval)
                needs_sweep = len(pending) > len(watched) or bool(self._unread)
                until = min(self._deadline, next_call, next_sweep if needs_sweep else inf)
                changes = self._link.runner.run(watches.next(set(watched), until - time.monotonic()))
                yield from self._unseen(changes.items()) if self._reported is None else self._read(changes)
                watched = {key for key in watched if key in pending}
                if needs_sweep and (now := time.monotonic()) >= min(next_sweep, self._deadline):
                    yield from self._read([key for key in pending if key not in watched or key in self._unread])
                    next_sweep = now + max(SWEEP_SECONDS, (time.monotonic() - now) / SWEEP_SHARE)
                if len(watched) <= WATCHES_MAX // 2 and len(pending) > len(watched):
                    yield from self._read(islice(pending, READ_BATCH))  # cheaper than watching those that have finished
                    watched = set(islice(pending, WATCHES_MAX))
        finally:
            self._link.runner.post(watches.close)

    def _unseen(self, values: Iterable[tuple[bytes, bytes]]) -> Values:
        for key, value in values:
            if key in self._pending and self._seen.get(key) != hash(value):
                self._seen[key] = hash(value)
                yield key, value

    def _read(self, keys: Iterable[bytes]) -> Values:
        keys = list(keys)
        self._unread = {key for key in (*self._unread, *keys) if key in self._pending}
        for start in range(0, len(keys), READ_BATCH):
            batch = keys[start : start + READ_BATCH]
            if (states := self._ask(partial(self._states, batch))) is None:
                return
            self._unread.difference_update(batch)
            for key, version, values in states:
                if self._reported is None:
                    yield from self._unseen((key, value) for value in values)
                elif self._seen.get(key) != (identity := hash((version, values[-1]))):  # a state may be stored twice
                    self._seen[key], self._reported[key] = identity, version
                    yield from ((key, value) for value in values if key in self._pending)

    async def _states(self, keys: list[bytes], client: fitzwire.Client) -> list[tuple[bytes, int, list[bytes]]]:
        """Returns each stored key with its version and its values, the oldest first."""
        states: list[tuple[bytes, int, list[bytes]]] = []
        for key, entry in zip(keys, await client.kv.get_many(self._route, keys), strict=True):
            if entry is None:
                continue
            earlier: list[bytes] = []
            if self._reported is not None and (first := self._reported.get(key, 0) + 1) < entry.version:
                pairs = client.kv.scan(self._route, start=earlier_key(key, first), end=earlier_key(key, entry.version))
                earlier = [pair.value async for pair in pairs]
            states.append((key, entry.version, [*earlier, entry.value]))
        return states

    def _ask(self, operation: Callable[[fitzwire.Client], Awaitable[T]]) -> T | None:
        if is_storing_outcome():  # it joins a finished chord, whose short timeout must not count an outage
            return self._link.persist_blocking(operation, inf)
        return self._despite_outage(partial(self._link.persist_blocking, operation, 0))

    def _despite_outage(self, call: Callable[[], T]) -> T | None:
        """Returns None if the broker is unreachable. Celery's `on_interval` reads the states of a chain."""
        limit, self._dials = Limit(patience=0, deadline=self._deadline, dials=self._dials), False
        try:
            with limited(limit):
                return call()
        except Overdue as overdue:
            if not self._link.was_reached:
                raise overdue.error from None
        except fitzwire.FitzError as error:
            if not is_transient(error) or not self._link.was_reached:
                raise
        return None
