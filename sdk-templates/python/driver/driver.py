"""Reads commands, runs them beside each other, and writes answers and events."""

from __future__ import annotations

import asyncio
import json
import os
from collections import Counter
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from typing import Any, BinaryIO

from call import Call, Handle, Result
from commands import ARGUMENTS, COMMANDS, HELLO
from failure import Failure, describe
from timing import Time

from fitzwire import (
    Client,
    QueueMessage,
)


@dataclass
class Driver:
    out: BinaryIO
    time: Time = field(default_factory=Time)
    handles: dict[str, Handle] = field(default_factory=dict[str, Handle])
    bodies: dict[str, asyncio.Future[None]] = field(default_factory=dict[str, "asyncio.Future[None]"])
    """How scoped forms end whose bodies run, by handle."""
    messages: dict[int, QueueMessage] = field(default_factory=dict[int, QueueMessage])
    """The latest delivery of each id."""
    receivers: dict[int, Client] = field(default_factory=dict[int, Client])
    """The client of each of those deliveries."""
    running: dict[int, asyncio.Task[None]] = field(default_factory=dict[int, "asyncio.Task[None]"])
    _counts: Counter[str] = field(default_factory=Counter[str])  # events of each handle

    def __post_init__(self) -> None:
        self._main = asyncio.current_task()
        self._sockets = sockets()
        self._reports: set[asyncio.Task[None]] = set()
        self._line({"ev": "hello", **HELLO})

    def _line(self, value: Result) -> None:
        self.out.write(json.dumps(value, default=str).encode() + b"\n")
        self.out.flush()

    def emit(self, of: str, ev: str, fields: Result) -> None:
        self._counts[of] += 1
        self._line({"ev": ev, "of": of, "n": self._counts[of], **fields})

    def command(self, text: bytes) -> bool:
        """Starts a command. False: the line is none, and the driver cannot go on."""
        try:
            line = json.loads(text)
            id = int(line["id"])
        except (ValueError, KeyError, TypeError) as error:
            self._line({"ev": "fatal", "message": f"no command: {error!r}"})
            return False
        self.running[id] = asyncio.create_task(self._run(id, line))
        return True

    async def _run(self, id: int, line: Result) -> None:
        try:
            run: Callable[[Call], Coroutine[Any, Any, Result | None]] | None = COMMANDS.get(line["cmd"])
            if run is None:
                raise Failure(line["cmd"], "Unsupported")
            args: Result = line.get("args") or {}
            if unknown := args.keys() - ARGUMENTS:
                raise Failure(f"no command has the argument {min(unknown)}")
            call = Call(self, args, line.get("as", ""), line.get("of") or line.get("client") or "")
            answer: Result = {"ok": await run(call) or {}}
        except asyncio.CancelledError:
            answer = {"cancelled": True}  # as the language signals it, and nothing of the SDK around it
        except Exception as error:
            answer = {"err": describe(error)}
        del self.running[id]
        self._line({"id": id, **answer})

    def background(self, work: Coroutine[Any, Any, None]) -> None:
        """Reports something as long as it lives."""
        task = asyncio.create_task(work)
        self._reports.add(task)
        task.add_done_callback(self._reports.discard)

    def left(self) -> int:
        """Returns how many tasks and sockets there are besides those of the driver itself."""
        own = {self._main, *self.running.values()}
        return len(asyncio.all_tasks() - own) + sockets() - self._sockets

    async def end(self, in_order: bool) -> None:
        """Cancels what runs and closes every client, but waits not for long."""
        for task in self.running.values():
            task.cancel()
        clients = [handle.client for handle in self.handles.values() if handle.client is not None]
        await self.time.during(asyncio.gather(*(client.aclose() for client in clients), return_exceptions=True))
        if in_order:
            self._line({"ev": "bye"})


def sockets() -> int:
    """Returns how many sockets the process has open."""
    count = 0
    for name in os.listdir("/proc/self/fd"):
        try:
            count += os.readlink(f"/proc/self/fd/{name}").startswith("socket:")
        except FileNotFoundError:  # that of the folder itself
            pass
    return count
