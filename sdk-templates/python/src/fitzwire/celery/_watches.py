"""Watches the keys of results. All of it runs on the runner's loop."""

from __future__ import annotations

import asyncio
from contextlib import aclosing, suppress

import fitzwire

from ._link import Link


class Watches:
    """Reports the values of some keys: first the present one, then after each change. It outlasts outages."""

    def __init__(self, link: Link, route: str, patience: float) -> None:
        self._link = link
        self._route = route
        self._patience = patience
        self._tasks: dict[bytes, asyncio.Task[None]] = {}
        self._latest: dict[bytes, bytes] = {}  # not yet reported
        self._error: fitzwire.FitzError | None = None
        self._changed = asyncio.Event()

    async def next(self, keys: set[bytes], timeout: float) -> dict[bytes, bytes]:
        """Watches exactly these keys from now on, and returns new values. It returns none if the time is over."""
        for key in self._tasks.keys() - keys:
            self._tasks.pop(key).cancel()
            self._latest.pop(key, None)
        for key in keys - self._tasks.keys():
            self._tasks[key] = self._link.runner.spawn(self._watch(key))
        if not self._latest and self._error is None:
            self._changed.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout):
                    await self._changed.wait()
        if self._error is not None:
            raise self._error
        latest, self._latest = self._latest, {}
        return latest

    def close(self) -> None:
        for task in self._tasks.values():
            task.cancel()

    async def _watch(self, key: bytes) -> None:
        async def follow(client: fitzwire.Client) -> None:
            async with aclosing(client.kv.watch_prefix(self._route, key)) as watch:
                async for changes in watch:
                    for change in changes:
                        if change.key == key and not change.deleted:
                            self._latest[key] = change.value
                            self._changed.set()

        try:
            await self._link.persist(follow, self._patience)
        except fitzwire.FitzError as error:
            self._error = error
            self._changed.set()
