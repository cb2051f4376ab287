"""A command that runs, and the handles that it works on."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeAlias

from failure import Failure
from payloads import Source
from streams import Ahead, Listing

from fitzwire import (
    Client,
    HeldKey,
    InventoryObserver,
    KvTransaction,
    Lease,
    Outbox,
    QueueConsumer,
    RpcRequest,
    RpcWorker,
    StreamReader,
    StreamWriter,
)
from fitzwire._gen.arguments import OPTIONS

if TYPE_CHECKING:
    from driver import Driver

Result: TypeAlias = dict[str, Any]


@dataclass
class Handle:
    """What the runner gives a name to."""

    client: Client | None = None
    lease: Lease | None = None
    listing: Listing | None = None
    stream: Ahead[Any] | None = None
    observer: InventoryObserver | None = None
    worker: RpcWorker | None = None
    handlers: dict[int, tuple[RpcRequest, asyncio.Future[Result]]] | None = None
    """Those of a worker that run, by their numbers, each with what ends it."""
    transaction: KvTransaction | None = None
    held: HeldKey | None = None
    consumer: QueueConsumer | None = None
    endings: dict[int, asyncio.Future[Result]] | None = None
    """What ends the handlers of a consumer that run, by the ids of their messages."""
    writer: StreamWriter | None = None
    reader: StreamReader | None = None
    source: Source | None = None
    outbox: Outbox | None = None


@dataclass
class Call:
    """A command that runs."""

    driver: Driver
    args: Result
    name: str
    """Name of the handle that it makes."""
    of: str
    """Name of the handle that it is done to."""

    def has(self, kind: str) -> bool:
        """Whether the handle that it is done to is of a kind."""
        return getattr(self.driver.handles.get(self.of), kind, None) is not None

    def handle(self, kind: str, name: str | None = None) -> Any:
        """Returns the handle that it is done to, or another one."""
        name = self.of if name is None else name
        found = getattr(self.driver.handles.get(name), kind, None)
        if found is None:
            raise Failure(f"there is no such {kind}: {name!r}")
        return found

    @property
    def client(self) -> Client:
        return self.handle("client")

    @property
    def lease(self) -> Lease:
        return self.handle("lease")

    @property
    def observer(self) -> InventoryObserver:
        return self.handle("observer")

    def keep(self, handle: Handle) -> None:
        """Makes a handle known under the name that the runner has given it."""
        self.driver.handles[self.name] = handle

    def emit(self, ev: str, fields: Result) -> None:
        """Writes an event of the handle that it makes."""
        self.driver.emit(self.name, ev, fields)

    def options(self, command: str) -> Result:
        """Returns the options that the specification declares for a command, as keyword arguments of the SDK."""
        return {
            name: decode(value)
            for argument, (name, decode) in OPTIONS[command].items()
            if (value := self.args.get(argument)) is not None
        }

    def given(self, *names: str, **renamed: str) -> Result:
        """Returns arguments as those of the SDK, without those that were not given. Times are in seconds there."""
        wanted = dict.fromkeys(names, "") | renamed
        out: Result = {}
        for name, other in wanted.items():
            value = self.args.get(name)
            if value is not None:
                seconds = name.endswith("_ms")
                out[other or name.removesuffix("_ms")] = int(value) / 1000 if seconds else value
        return out
