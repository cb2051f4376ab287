"""The threads that run a program's blocking functions."""

from __future__ import annotations

import asyncio
import threading

import pytest

from fitzwire._base import threads


def test_a_thread_whose_event_loop_has_closed_takes_the_next_function(monkeypatch: pytest.MonkeyPatch) -> None:
    release, listed = threading.Event(), threading.Event()

    class Idle(list[threads.Inbox]):
        def append(self, inbox: threads.Inbox) -> None:
            super().append(inbox)
            listed.set()

    async def abandon() -> None:
        threads.in_thread(release.wait).cancel()

    async def use() -> str:
        return await asyncio.wait_for(threads.in_thread(lambda: "done"), 60)

    monkeypatch.setattr(threads, "IDLE", Idle())
    asyncio.run(abandon())
    release.set()
    listed.wait()
    assert asyncio.run(use()) == "done"
