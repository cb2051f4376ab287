from __future__ import annotations

import asyncio
import warnings
from collections.abc import AsyncIterator
from dataclasses import dataclass

from ._commit import Commit, apply, contents
from ._engine import ConnStatus, Engine, follow
from ._handle import Opening
from ._kv import KvClient
from ._lease import LeaseClient
from ._logs import StreamClient
from ._notice import NoticeClient
from ._options import Options
from ._queue import QueueClient
from ._rpc import RpcClient
from ._schedule import ScheduleClient


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientStats:
    """What a client is at work on at one moment. The last three count since it was made."""

    pending: int
    """Requests that are sent and whose last reply has not arrived, those that were given up included."""
    given_up: int
    queued: int
    """Requests that wait to be sent."""
    leases: int
    acquiring: int
    """Acquires that are under way or wait in the line of this client."""
    registrations: int
    """As the broker knows them: subscriptions and observers of one selector share one."""
    buffered: int
    """Changes that open subscriptions have and their readers have not."""
    sessions: int
    unknown_records: int
    """Records that the client does not know and has ignored (W-05)."""
    late_replies: int
    """Replies of requests that were given up (W-58)."""


class Client:
    """A connection to a broker that is opened again whenever it is lost, until it is closed. It is made by `connect`.

    Calls that are made while there is no session wait for the next one, at most for the request timeout. What belongs
    to a session ends with it: leases are lost, subscriptions of leases end. A client and everything that it returns
    belong to the event loop and to the process that it was made in: no other thread may use them, not even to read a
    state.
    """

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self.lease: LeaseClient = LeaseClient(engine)
        """The operations on leases."""
        self.notice: NoticeClient = NoticeClient(engine)
        """The operations on notices."""
        self.rpc: RpcClient = RpcClient(engine)
        """The operations on calls."""
        self.kv: KvClient = KvClient(engine)
        """The operations on keys and values."""
        self.queue: QueueClient = QueueClient(engine)
        """The operations on queues."""
        self.stream: StreamClient = StreamClient(engine)
        """The operations on streams."""
        self.schedule: ScheduleClient = ScheduleClient(engine)
        """The operations on schedules."""

    @property
    def status(self) -> ConnStatus:
        """The current state."""
        self._engine.check_process()
        return self._engine.status

    def status_changes(self) -> AsyncIterator[ConnStatus]:
        """Yields the current state and then every change, until the client is closed.

        A reader that falls behind misses the oldest changes and sees how many.
        """
        engine = self._engine
        return follow(engine, engine.readers, lambda: engine.status, lambda: engine.status.state == "closed")

    def stats(self) -> ClientStats:
        """Returns what the client is at work on."""
        engine = self._engine
        latest = engine.latest
        session = latest if latest is not None and latest.over is None else None
        return ClientStats(
            pending=session.pending if session else 0,
            given_up=session.given_up if session else 0,
            queued=engine.queued,
            leases=len(session.leases) if session else 0,
            acquiring=engine.acquiring,
            registrations=session.registrations.count + len(session.calls.enlisted) if session else 0,
            buffered=session.registrations.buffered if session else 0,
            sessions=engine.status.sessions,
            unknown_records=engine.unknown_records,
            late_replies=engine.late_replies,
        )

    async def commit(self, commit: Commit) -> list[int]:
        """Stores all parts of a commit or none, and returns one result for each part once they are durable.

        If the broker rejects a part, the error is the one that the part would get alone, and its `part` is the index.
        The commit waits for open transactions on its routes, at most for the request timeout. After an error with the
        outcome `unknown`, or a cancellation, it may have been stored. In a queue handler, use `QueueMessage.commit`.
        """
        return await apply(self._engine, *contents(commit))

    async def drain(self) -> None:
        """Closes the client in order.

        Its workers and consumers are drained; then nothing new begins, which fails with `conn.closed`; what is running
        is waited for, transactions too, but no acquire in line and no receive or follower that waits. When the call is
        cancelled, what is still running is given up.
        """
        await self._engine.drain()

    async def aclose(self) -> None:
        """Releases every lease of the client, ends its subscriptions and its session, and waits for that.

        All that is done within the close timeout, also when the call is cancelled. It can be called again; calls that
        are running fail with `conn.closed`.
        """
        await asyncio.shield(self._engine.close())

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __del__(self) -> None:
        if "_engine" in self.__dict__ and self._engine.closed is None:
            warnings.warn(f"a client of {self._engine.address.server} was not closed", ResourceWarning, 2, self)


@dataclass(eq=False)
class connect(Options, Opening[Client]):
    """Opens a client, which stays connected until it is closed: await it, or use it with `async with`.

    The url is `fitz://host:port` or `tcp://host:port` for TCP, `ws://host:port/path` for WebSocket, and with TLS
    `fitzs://`, `tls://` or `wss://`; a port that is left out is that of the default listener.

    One attempt is made, so that a mistake shows at once; `wait_for_broker` makes more. Afterwards the client connects
    again without end. Raises ConfigError for a bad url, option or file, AuthError when the broker refuses the token,
    and ConnectionRefused when there is no session.
    """

    def __post_init__(self) -> None:
        self._opening = self._open()

    async def _open(self) -> Client:
        engine = Engine(self)
        await engine.open()
        return Client(engine)
