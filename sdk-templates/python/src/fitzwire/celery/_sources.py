"""Divides a channel's room for messages among its queues. All of it runs on the runner's loop.

A request names one queue, and a message that exceeds the prefetch count is downloaded in vain. So the queues that have
messages take turns, and together ask for no more than fits. Only empty queues ask beyond that, to wake the worker.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

import fitzwire

from ._link import Link

SLOTS_MAX: Final = 65_536
"""The broker's limit of reservations for one session."""

PROBE_SECONDS: Final = 0.005
"""After how long without a message a queue is checked for being empty."""


@dataclass(eq=False, slots=True)
class Source:
    """The consumer of one queue."""

    tag: str
    route: str
    consumer: fitzwire.QueueConsumer | None = None
    handlers: int = 0
    asked: int = 1
    """How many further messages it may take."""
    slots: int = 1
    """The consumer's concurrency."""
    received: int = 0
    idle: bool = True
    """Whether its request waits in the broker."""
    probe: asyncio.Task[None] | None = None

    def count_arrival(self) -> None:
        self.handlers += 1
        self.received += 1
        self.asked = max(self.asked - 1, 0)
        self.idle = False

    def ask(self, count: int) -> None:
        self.asked, slots = count, min(self.handlers + count, SLOTS_MAX)
        if self.consumer is not None and slots != self.slots:
            self.slots = slots
            self.consumer.resize(slots)

    @property
    def is_receiving(self) -> bool:
        """Whether it has a message whose handler has not started, such as while a large body is downloaded."""
        # No public call of the consumer tells that.
        jobs = self.consumer._consumer._running if self.consumer else ()  # pyright: ignore[reportPrivateUsage]
        return len(jobs) > self.handlers


class Sources:
    """The consumers of one channel."""

    def __init__(self, link: Link, on_idle: Callable[[], None]) -> None:
        self._link = link
        self._on_idle = on_idle
        self.by_tag: dict[str, Source] = {}
        """In the order of their next turn."""

    def share(self, room: int) -> bool:
        """Gives out the room that no queue has. Returns whether some ask for too much, which `trim` corrects."""
        sources = list(self.by_tag.values())
        active = [source for source in sources if not source.idle]
        free = room - sum(source.asked for source in active)
        for index, source in enumerate(active):
            if (more := rounded_up(free, len(active) - index)) > 0:
                free -= more
                source.asked += more
                self.end_turn(source.tag)
            if source.asked and source.probe is None and len(sources) > 1:
                source.probe = self._link.runner.spawn(self._probe(source))
        excess, portion = free < 0 and any(source.asked for source in active), rounded_up(room, len(sources) or 1)
        for source in sources:
            source.ask(max(source.asked, portion) if source.idle else source.asked)
            excess = excess or (source.idle and source.asked > portion)
        return excess

    def trim(self, room: int) -> None:
        """Cancels the requests for which there is no room."""
        left = max(room, 0)
        for source in self.by_tag.values():
            source.ask(min(source.asked, rounded_up(room, len(self.by_tag)) if source.idle else left))
            left -= 0 if source.idle else source.asked

    def end_turn(self, tag: str) -> None:
        if (source := self.by_tag.pop(tag, None)) is not None:
            self.by_tag[tag] = source

    async def _probe(self, source: Source) -> None:
        """Passes a queue's share on to the others once a later request has overtaken its own.

        That takes a round trip, however long one is. A queue with ready messages gets two, because it may be only slow
        and not paused or limited.
        """
        misses = 0
        try:
            while source.asked and misses < 2 and source.tag in self.by_tag:
                received = source.received
                await asyncio.sleep(PROBE_SECONDS)
                has_ready = source.received != received or source.is_receiving or await self._has_ready(source)
                if source.received != received or source.is_receiving:
                    misses = 0
                else:
                    misses += 1 if has_ready else 2
        finally:
            source.probe = None
        if source.asked:
            source.idle = True
            self._on_idle()

    async def _has_ready(self, source: Source) -> bool:
        try:
            return (await self._link.persist(lambda client: client.queue.info(source.route), patience=0)).ready > 0
        except fitzwire.FitzError:  # the consumer reports its own errors
            return False


def rounded_up(room: int, parts: int) -> int:
    return -(-max(room, 0) // parts)
