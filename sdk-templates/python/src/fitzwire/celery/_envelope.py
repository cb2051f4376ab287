"""Converts between kombu's messages and those of Fitz."""
# pyright: basic

from __future__ import annotations

import time
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Final
from uuid import uuid4

from kombu.utils.json import dumps, loads

from ._settings import Settings

PRIORITY_MAX: Final = 100

DELAY_MAX: Final = timedelta(days=364)
"""Just below the broker's limit. A worker holds a task for the rest of a longer delay."""

KEY: Final = "fitz_key"
DEADLINE: Final = "fitz_deadline"

ORIGIN: Final = "fitz_queue"
"""In a consumed message's `delivery_info`: the queue that it came from, or None for a live queue."""


@dataclass(frozen=True, slots=True)
class Envelope:
    """A message that is ready to be sent."""

    body: bytes
    key: str
    """The idempotency key."""
    priority: int
    run_at: datetime | None
    task_id: str | None


def pack(message: dict[str, Any], settings: Settings) -> Envelope:
    """Packs a message of a virtual transport.

    Nothing expires in the broker, where it would become a dead letter. The worker gets an expired task, and records it
    as revoked. Any other message carries a deadline, after which its consumer discards it.
    """
    headers, given = message["headers"], message["properties"]
    key = given.setdefault(KEY, uuid4().hex)  # kombu passes the same properties when it retries
    properties = {name: value for name, value in given.items() if name != KEY}
    packed = {**message, "properties": properties}
    task_id = str(headers["id"]) if "task" in headers and "id" in headers else None
    if task_id is None and properties.get("expiration") is not None:
        packed[DEADLINE] = time.time() + int(properties["expiration"]) / 1000
    priority = max(-PRIORITY_MAX, min(int(properties.get("priority") or 0), PRIORITY_MAX))
    return Envelope(
        body=dumps(packed).encode(),
        key=key,
        priority=-priority if settings.lowest_priority_first else priority,
        run_at=due_time(headers) if task_id else None,
        task_id=task_id,
    )


def due_time(headers: dict[str, Any]) -> datetime | None:
    """Returns when a worker should get a task: at its ETA, or when it expires before that."""
    if (eta := instant(headers.get("eta"))) is None:
        return None
    now = datetime.now(UTC)
    due = min(eta, instant(headers.get("expires")) or eta, now + DELAY_MAX)
    return due if due > now else None


def instant(text: object) -> datetime | None:
    """Reads a time with an offset. Any other is left to the worker, which knows the time zone and reports errors."""
    try:
        time = datetime.fromisoformat(text) if isinstance(text, str) else None
    except ValueError:
        return None
    return time if time is not None and time.tzinfo is not None else None


def unpack(body: bytes, redelivered: bool) -> dict[str, Any] | None:
    """Returns the message with a new delivery tag, or None if it has expired. It raises for any other body."""
    message = loads(body)
    if DEADLINE in message and message[DEADLINE] <= time.time():
        return None
    properties = message["properties"]
    properties["delivery_tag"] = uuid4().hex
    properties["delivery_info"]["redelivered"] = redelivered
    return message
