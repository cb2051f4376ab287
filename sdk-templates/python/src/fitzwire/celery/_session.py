"""The queues and exchanges as one kombu connection sees them, in one process."""

from __future__ import annotations

import asyncio
import logging
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Final

import fitzwire

from . import _bindings, _revocations
from ._bindings import Binding
from ._envelope import Envelope
from ._inbox import Inbox
from ._link import link_to
from ._live import LiveQueue, broadcast, is_mailbox
from ._purge import Purge
from ._settings import Settings
from ._worker import is_event_exchange

LOG: Final = logging.getLogger("fitzwire.celery")

BINDING_SECONDS_MIN: Final = 60
"""The least time for which a binding outlasts its last renewal. It covers an outage, and clocks that differ."""


@dataclass(frozen=True, slots=True)
class Declaration:
    """The options of a queue that matter here."""

    durable: bool = True
    exclusive: bool = False
    auto_delete: bool = False
    expires: float | None = None
    """In seconds."""

    def is_live(self, binding: Binding) -> bool:
        """Whether each consumer gets its own copy of a message, and the queue has no use without a consumer.

        Any other queue is stored, whatever its lifetime, because workers may share it.
        """
        if binding.type == "fanout" or is_mailbox(binding.exchange):
            return self.exclusive or self.auto_delete
        private = self.exclusive or (self.auto_delete and is_event_exchange(binding.exchange))
        return private and binding.type == "topic" and not self.durable

    def lifetime_of(self, binding: Binding) -> float | None:
        """Returns for how long a stored queue's binding outlasts its last renewal, or None if it stays."""
        transient = self.auto_delete and not self.durable and binding.type == "topic"
        temporary = self.exclusive or transient or self.expires is not None
        return max(self.expires or 0, BINDING_SECONDS_MIN) if temporary else None


class Session:
    """Its coroutines run on the runner's loop."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.link = link_to(settings.endpoint)
        self.declared: dict[str, Declaration] = {}
        self.live: dict[str, LiveQueue] = {}
        self._bound: dict[Binding, asyncio.Task[None] | None] = {}  # of stored queues, with the task that renews it

    @cached_property
    def inbox(self) -> Inbox:
        """Made on first use, because a producer needs none."""
        return Inbox()

    def _queue_route(self, queue: str) -> str:
        return self.settings.route("queue", "queues", queue)

    def is_live(self, binding: Binding) -> bool:
        return self.declared.get(binding.queue, Declaration()).is_live(binding)

    def live_queue(self, name: str) -> LiveQueue:
        if name not in self.live:
            self.live[name] = LiveQueue(self.link, self.settings, self.inbox, name)
        return self.live[name]

    async def bind(self, binding: Binding) -> None:
        """Binds a stored queue. A temporary one's binding lapses after the last connection that declared it."""
        lifetime = self.declared.get(binding.queue, Declaration()).lifetime_of(binding)
        if self._bound.get(binding) is None:
            await self._store_binding(binding, lifetime)
            self._bound[binding] = None if lifetime is None else self.link.runner.spawn(self._renew(binding, lifetime))

    async def _store_binding(self, binding: Binding, lifetime: float | None) -> None:
        store = partial(_bindings.bind, settings=self.settings, binding=binding, lifetime=lifetime)
        await self.link.persist(store, self.settings.outage_timeout)

    async def _renew(self, binding: Binding, lifetime: float) -> None:
        pause = lifetime / 3
        while True:
            await asyncio.sleep(pause)
            try:
                await self._store_binding(binding, lifetime)
                pause = lifetime / 3
            except fitzwire.FitzError as error:
                LOG.warning("the binding of the queue %s was not renewed: %s", binding.queue, error)
                pause = 1

    async def unbind(self, exchange: str, queue: str | None = None, key: str | None = None) -> None:
        """Removes the stored bindings of an exchange, or only those with a queue and a key."""

        def drop(one: Binding) -> bool:
            return one.exchange == exchange and queue in (None, one.queue) and key in (None, one.key)

        for binding in list(filter(drop, self._bound)):
            if (renewal := self._bound.pop(binding)) is not None:
                renewal.cancel()
        remove = partial(_bindings.unbind, settings=self.settings, exchange=exchange, drop=drop)
        await self.link.persist(remove, self.settings.outage_timeout)

    async def bindings(self, exchange: str) -> list[Binding]:
        read = partial(_bindings.read_table, settings=self.settings, exchange=exchange)
        table, version = await self.link.persist(read, self.settings.outage_timeout)
        if version == 0 and (own := [one for one in self._bound if one.exchange == exchange]):
            for binding in own:  # the broker has lost its data, and kombu does not declare twice
                lifetime = self.declared.get(binding.queue, Declaration()).lifetime_of(binding)
                await self._store_binding(binding, lifetime)
            return own
        return list(table)

    async def send(self, queue: str, envelope: Envelope) -> None:
        async def send(client: fitzwire.Client) -> None:
            await client.queue.send(
                self._queue_route(queue),
                envelope.body,
                key=envelope.key,
                priority=envelope.priority,
                run_at=envelope.run_at,
                headers=await _revocations.make_revocable(client, self.settings, envelope),
            )

        await self.link.persist(send, self.settings.outage_timeout)

    async def publish(self, exchange: str, type: str | None, key: str, envelope: Envelope, revoked: list[str]) -> None:
        """Routes a message through an exchange, whose type is None if this connection has not declared it."""
        settings = self.settings
        if revoked:
            await self.link.persist(lambda one: _revocations.revoke(one, settings, revoked), settings.outage_timeout)
        if type != "direct" or is_mailbox(exchange):
            notify = partial(broadcast, settings=settings, exchange=exchange, routing_key=key, body=envelope.body)
            await self.link.persist(notify, settings.outage_timeout)
        for queue in {binding.queue for binding in await self.bindings(exchange) if binding.matches(key)}:
            await self.send(queue, envelope)

    async def size(self, queue: str) -> int:
        if queue in self.live:
            return await self.live[queue].size()
        route = self._queue_route(queue)
        return (await self.link.persist(lambda client: client.queue.info(route), self.settings.outage_timeout)).ready

    async def purge(self, queue: str) -> int:
        """Removes a queue's backlog, and returns its number of messages."""
        if queue in self.live:
            return await self.live[queue].purge()
        return await Purge(self.link, self._queue_route(queue), self.settings.outage_timeout).run()

    async def delete(self, queue: str) -> int:
        """Removes all of a queue's messages, and the bindings that this connection knows. Returns the message count."""
        for exchange in {binding.exchange for binding in self._bound if binding.queue == queue}:
            await self.unbind(exchange, queue)
        if (live := self.live.pop(queue, None)) is not None:
            count = await live.purge()
            await live.close()
        else:
            route = self._queue_route(queue)
            count = await self.link.persist(lambda client: client.queue.purge(route), self.settings.outage_timeout)
        self.declared.pop(queue, None)
        return count

    async def close(self) -> None:
        """Deletes the queues that belong to this connection."""
        for renewal in filter(None, self._bound.values()):
            renewal.cancel()
        for queue in list(self.live):
            await self.delete(queue)
        for queue in [name for name, declaration in self.declared.items() if declaration.exclusive]:
            await self.delete(queue)
