"""Remembers that a delayed task was revoked. Workers forget that after three hours, and when they all restart."""
# pyright: basic

from __future__ import annotations

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from kombu.exceptions import DecodeError
from kombu.serialization import loads

import fitzwire

from ._envelope import Envelope
from ._settings import Settings

HEADER: Final = "celery-revocable"
"""Holds the task's ID, in a message that has a marker."""

SHORT_DELAY: Final = timedelta(minutes=1)
"""A task that is due sooner gets no marker, which would cost a second write."""

GRACE: Final = timedelta(days=7)
"""How long a marker outlasts its task's ETA, in case the task waits for a worker."""

REVOKED: Final = b"revoked"


def route(settings: Settings) -> str:
    return settings.route("kv", "state", "delayed")


async def make_revocable(client: fitzwire.Client, settings: Settings, envelope: Envelope) -> dict[str, str]:
    """Stores a marker for a task with a long delay, and returns the headers for its message."""
    if envelope.task_id is None or envelope.run_at is None:
        return {}
    if (delay := envelope.run_at - datetime.now(UTC)) < SHORT_DELAY:
        return {}
    await client.kv.set(route(settings), envelope.task_id, b"waiting", ttl=delay + GRACE)
    return {HEADER: envelope.task_id}


def revoked_by(exchange: str, message: dict[str, Any]) -> list[str]:
    """Returns the IDs of the tasks that a message revokes, if it is such a remote control command."""
    if not exchange.endswith(".pidbox") or exchange.startswith("reply."):
        return []
    try:
        # This process has just serialized it, with the setting task_serializer.
        command: Any = loads(message["body"], message["content-type"], message["content-encoding"], force=True)
        ids = command["arguments"]["task_id"] if command["method"] == "revoke" else []
    except DecodeError, LookupError, TypeError:
        return []
    return [str(one) for one in (ids if isinstance(ids, list | tuple | set | frozenset) else [ids])]


async def revoke(client: fitzwire.Client, settings: Settings, task_ids: Iterable[str]) -> None:
    ids = list(task_ids)
    for task_id, marker in zip(ids, await client.kv.get_many(route(settings), ids), strict=True):
        if marker is not None and marker.expires_at is not None:
            left = max(marker.expires_at - datetime.now(UTC), GRACE)
            await client.kv.set(route(settings), task_id, REVOKED, ttl=left)


async def is_revoked(client: fitzwire.Client, settings: Settings, task_id: str) -> bool:
    return await client.kv.get(route(settings), task_id) == REVOKED
