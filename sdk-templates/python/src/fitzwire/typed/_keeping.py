"""Sends a handle's default for keeping records, also to a broker that knows no such default."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Generic, TypeVar

from fitzwire import FitzError, QueueEntry

A = TypeVar("A")
R = TypeVar("R")


@dataclass(frozen=True, slots=True)
class Forms(Generic[A]):
    """The argument of a send, and its form for a broker without the capability job_endings.

    That broker is sent nothing of the usual form. The other makes the default the job's own time, so that its result is
    kept at all.
    """

    usual: A
    older: Callable[[], A] | None = None

    def _instead(self, error: FitzError) -> A:
        if self.older is None or error.code != "conn.unsupported" or error.outcome != "rejected":
            raise error
        return self.older()

    async def send(self, send: Callable[[A], Awaitable[R]]) -> R:
        try:
            return await send(self.usual)
        except FitzError as error:
            older = self._instead(error)
        return await send(older)

    def send_blocking(self, send: Callable[[A], R]) -> R:
        try:
            return send(self.usual)
        except FitzError as error:
            older = self._instead(error)
        return send(older)


def with_own_keep(entry: QueueEntry) -> QueueEntry:
    keep = entry.default_keep_finished if entry.keep_finished is None else entry.keep_finished
    return replace(entry, keep_finished=keep, default_keep_finished=None)
