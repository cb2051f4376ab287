"""Passes messages from the runner's loop to the thread that drains a kombu connection."""

from __future__ import annotations

import asyncio
import socket
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Literal, TypeAlias

from ._diagnosis import Diagnosis

Verdict: TypeAlias = Literal["ack", "requeue", "release", "reject", "malformed"]
"""A consumer requeues a message, which marks it as redelivered. The adapter releases one that nobody has decided on."""


@dataclass(eq=False, slots=True)
class Delivery:
    """A message on its way to a consumer, and then until it is acknowledged. It is made on the loop."""

    consumer_tag: str
    body: bytes
    redelivered: bool = False
    revoked_task: str | None = None
    diagnosis: Diagnosis | None = None
    """Of the error because of which it is requeued or rejected."""
    verdict: asyncio.Future[Verdict] = field(default_factory=lambda: asyncio.get_running_loop().create_future())
    settled: asyncio.Event = field(default_factory=asyncio.Event)
    """Set once the verdict is carried out, or is certain to be."""

    def decide(self, verdict: Verdict) -> None:
        if not self.verdict.done():
            self.verdict.set_result(verdict)


class Inbox:
    """A queue with a socket that is readable while it has items, so that kombu's event loop can wait for it."""

    def __init__(self) -> None:
        self.items: deque[Delivery | Exception] = deque()
        self.bell, self._ringer = socket.socketpair()
        self._ringer.setblocking(False)
        self._ringing = False

    def put(self, item: Delivery | Exception) -> None:
        """Adds an item, on the loop. Messages that arrive together ring once."""
        self.items.append(item)
        if not self._ringing:
            self._ringing = True
            asyncio.get_running_loop().call_soon(self._ring_once)

    def _ring_once(self) -> None:
        self._ringing = False
        self.ring()

    def ring(self) -> None:
        with suppress(OSError):  # it is full, and so readable, or closed
            self._ringer.send(b"!")

    def wait(self, timeout: float | None) -> None:
        """Returns when the bell has rung or the time is over."""
        self.bell.settimeout(timeout)
        with suppress(TimeoutError, BlockingIOError):
            self.bell.recv(4096)

    def close(self) -> None:
        self._ringer.close()
        self.bell.close()
