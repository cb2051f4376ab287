"""Purges a queue's backlog. The broker's own purge would also remove scheduled and running tasks, and dead letters."""

from __future__ import annotations

import asyncio
import json
import logging
from contextlib import aclosing
from typing import Final

import fitzwire

from ._link import Link

LOG: Final = logging.getLogger("fitzwire.celery")

BATCH: Final = 256
"""How many messages are removed at a time, so that they share an fsync."""

GONE: Final = ("queue.message_not_found", "queue.message_not_waiting")


class Purge:
    """Removes the ready messages of one queue, except tasks with an ETA, which on Redis a worker would be holding."""

    def __init__(self, link: Link, route: str, patience: float) -> None:
        self._link = link
        self._route = route
        self._patience = patience
        self._count = 0

    async def run(self) -> int:
        """Returns how many messages it has removed."""
        try:
            await self._link.persist(self._remove_all, self._patience)
        except fitzwire.FitzError as error:  # `celery purge` reports most errors as an empty queue
            LOG.error("the purge of %s failed after %d messages: %s", self._route, self._count, error)
            raise
        return self._count

    async def _remove_all(self, client: fitzwire.Client) -> None:
        info = await client.queue.info(self._route)
        left = info.ready + info.delayed + info.blocked + info.running  # a limit, so that producers cannot prolong it
        batch: list[int] = []
        async with aclosing(client.queue.peek(self._route, state="ready")) as messages:
            async for message in messages:
                if (left := left - 1) < 0:
                    break
                if await self._is_backlog(client, message):
                    batch.append(message.id)
                if len(batch) == BATCH:
                    await self._remove_batch(batch)
                    batch.clear()
        await self._remove_batch(batch)

    async def _is_backlog(self, client: fitzwire.Client, message: fitzwire.QueueMessageInfo) -> bool:
        body = message.body
        try:
            if len(body) < message.size:  # peeking leaves out a large one
                body = await client.queue.read_body(self._route, message.id)
        except fitzwire.QueueError as error:
            if error.code not in GONE:
                raise
            return False
        return not has_eta(body)

    async def _remove_batch(self, ids: list[int]) -> None:
        for error in await asyncio.gather(*map(self._remove, ids), return_exceptions=True):
            if error is not None:
                raise error

    async def _remove(self, message_id: int) -> None:
        """Removes and counts a message, unless a worker has taken it meanwhile."""
        in_doubt = False

        async def cancel(client: fitzwire.Client) -> bool:
            nonlocal in_doubt
            try:
                await client.queue.cancel(self._route, message_id)
            except fitzwire.FitzError as error:
                if error.code in GONE:
                    return in_doubt and error.code == "queue.message_not_found"  # the earlier request was applied
                in_doubt |= error.outcome == "unknown"
                raise
            return True

        if await self._link.persist(cancel, self._patience):
            self._count += 1


def has_eta(body: bytes) -> bool:
    try:
        headers = json.loads(body)["headers"]
        return "task" in headers and headers["eta"] is not None
    except ValueError, LookupError, TypeError:
        return False
