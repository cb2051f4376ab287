"""A proxy in front of the real broker, with the faults of a network, for tests that run in virtual time."""

from __future__ import annotations

import asyncio
import socket
from collections import deque
from collections.abc import Callable
from contextlib import ExitStack, suppress
from math import ceil, floor
from select import select
from typing import Final

from control import Controlled, connect_to, controlled

from fitzwire import Address, Clock, Receiver, Seconds, Transport

LENGTH_BYTES: Final = 4
"""What precedes each message in a TCP connection."""

BURST_BYTES: Final = 32 << 10
"""After a read of this size, the broker may have more that did not fit the socket."""


class SharedBroker:
    """One fitzd-test for all networks in turn. It starts on first use."""

    def __init__(self) -> None:
        self._process = ExitStack()
        self._running: Controlled | None = None
        self._sockets = set[socket.socket]()

    @property
    def running(self) -> Controlled:
        if self._running is None:
            self._running = self._process.enter_context(controlled())
        return self._running

    def connect(self) -> socket.socket:
        connection = connect_to(self.running.addresses["tcp"])
        self._sockets.add(connection)
        return connection

    def disconnect(self, connection: socket.socket) -> None:
        self._sockets.discard(connection)
        connection.close()

    def disconnect_all(self) -> None:
        """Ends every session, which frees its leases and registrations."""
        for connection in list(self._sockets):
            self.disconnect(connection)

    def stop(self) -> None:
        self.disconnect_all()
        self._process.close()
        self._running = None


BROKER: Final = SharedBroker()


class Network:
    """Connects clients to the broker, whose time follows a clock. A new network ends the sessions of the last one.

    The event loop blocks while the broker works. So `settle` and a `ManualClock` see its replies as if it ran in this
    process, and no time passes while a message is in a socket.
    """

    url: Final = "fitz://proxy"
    """What `connect` is given, with one of the two functions that dial."""

    def __init__(self, clock: Clock, latency: Callable[[], Seconds] = lambda: 0) -> None:
        """latency returns for how long a message is on its way."""
        self.clock = clock
        self.latency = latency
        self.stuck: list[Callable[[], None]] | None = None
        """The deliveries that wait for the end of the black hole, or None without one."""
        self._links: dict[socket.socket, Link] = {}
        self._refusing = False
        self._broker_ms = self._now_ms()
        self._polling = False
        self._stop_timer: Callable[[], None] = lambda: None
        BROKER.disconnect_all()
        BROKER.running.command("settle")

    async def dial(self, address: Address, receiver: Receiver, options: object) -> Transport:
        return await self._open(Link(self, receiver, direct=False))

    async def dial_direct(self, address: Address, receiver: Receiver, options: object) -> Transport:
        """Is `dial` for a client that no fault and no latency reaches."""
        return await self._open(Link(self, receiver, direct=True))

    async def _open(self, link: Link) -> Transport:
        arrived: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        link.up.send(lambda: arrived.done() or arrived.set_result(None))
        await arrived
        if self._refusing and not link.direct:
            raise ConnectionRefusedError("the connection was refused")
        self._catch_up()
        link.socket = BROKER.connect()
        self._links[link.socket] = link
        return link

    # Faults.

    def cut(self) -> None:
        """Ends all connections. Client and broker see it at once."""
        for link in list(self._links.values()):
            if not link.direct:
                link.cut("the connection was cut")

    def refuse(self, on: bool) -> None:
        self._refusing = on

    def black_hole(self, on: bool) -> None:
        """Holds all messages in both directions, or delivers those whose connections have not ended meanwhile."""
        if on:
            self.stuck = self.stuck or []
            return
        stuck, self.stuck = self.stuck or [], None
        for deliver in stuck:
            deliver()

    def restart(self) -> None:
        """Kills the broker, and starts another one."""
        BROKER.stop()
        links, self._links = list(self._links.values()), {}
        self._poll_soon()
        for link in links:
            link.cut("the broker was restarted")

    # The broker's side.

    def write(self, link: Link, message: bytes) -> None:
        if link.socket in self._links:
            self._catch_up()
            with suppress(ConnectionError):  # the broker has closed it, which the poll finds
                link.socket.sendall(len(message).to_bytes(LENGTH_BYTES) + message)

    def hang_up(self, link: Link) -> None:
        if self._links.pop(link.socket, None) is not None:
            self._catch_up()
            BROKER.disconnect(link.socket)

    def _now_ms(self) -> int:
        return floor(self.clock.now() * 1000 + 0.001)

    def _catch_up(self) -> None:
        """Moves the broker to the present before it is sent something, and polls afterwards."""
        if self._now_ms() > self._broker_ms:
            self._advance()
        self._poll_soon()

    def _advance(self) -> None:
        """Returns when the broker has reached the present, and has written everything that follows from that."""
        before, self._broker_ms = self._broker_ms, self._now_ms()
        BROKER.running.command("advance", ms=self._broker_ms - before)

    def _poll_soon(self) -> None:
        if not self._polling:
            self._polling = True
            asyncio.get_running_loop().call_soon(self._poll)

    def _poll(self) -> None:
        """Forwards what the broker has sent, and does so again at the broker's next timer."""
        self._polling = False
        self._stop_timer()
        self._advance()
        if not self._links:
            return
        for connection in select(list(self._links), [], [], 0)[0]:
            self._read(self._links[connection])
        if (due := BROKER.running.command("next").get("next_ns")) is not None:
            delay = (self._broker_ms + max(ceil(due / 1e6), 1)) / 1000 - self.clock.now()
            self._stop_timer = self.clock.call_later(delay, self._poll_soon)

    def _read(self, link: Link) -> None:
        size = 0
        while select([link.socket], [], [], 0)[0]:
            try:
                data = link.socket.recv(1 << 20)
            except ConnectionResetError:
                data = b""
            if not data:
                return link.end()
            size += len(data)
            link.forward(data)
        if size >= BURST_BYTES:
            self._poll_soon()


class Way:
    """One direction of a connection: what is sent arrives in order."""

    def __init__(self, network: Network, direct: bool) -> None:
        self._network = network
        self._direct = direct
        self._sent = deque[tuple[Seconds, Callable[[], object]]]()  # with the time of its arrival

    def send(self, arrive: Callable[[], object]) -> None:
        self._sent.append((self._network.clock.now() + (0 if self._direct else self._network.latency()), arrive))
        if len(self._sent) == 1:
            asyncio.get_running_loop().call_soon(self._deliver)

    def _deliver(self) -> None:
        clock = self._network.clock
        while self._sent:
            due, arrive = self._sent[0]
            if self._network.stuck is not None and not self._direct:
                self._network.stuck.append(self._deliver)
                return
            if not clock.reached(due):
                clock.call_later(due - clock.now(), self._deliver)
                return
            arrive()
            self._sent.popleft()


class Link:
    """A connection through the proxy, and the client's `Transport`."""

    socket: socket.socket
    unsent = 0

    def __init__(self, network: Network, receiver: Receiver, direct: bool) -> None:
        self.direct = direct
        self.up = Way(network, direct)
        self._down = Way(network, direct)
        self._network = network
        self._receiver = receiver
        self._is_open = True  # at the client
        self._partial = bytearray()

    def send(self, message: bytes) -> None:
        self.up.send(lambda: self._network.write(self, message))

    def leave(self) -> None:
        self.up.send(self.end)

    def close(self) -> None:
        if self._is_open:
            self._is_open = False
            asyncio.get_running_loop().call_soon(self._receiver.closed, None)
        self.up.send(lambda: self._network.hang_up(self))

    def end(self) -> None:
        """Ends it at the broker now, and at the client after the messages that are on their way."""
        self._network.hang_up(self)
        self._down.send(self._closed)

    def cut(self, why: str) -> None:
        self._closed(ConnectionResetError(why))
        self._network.hang_up(self)

    def _closed(self, cause: Exception | None = None) -> None:
        if self._is_open:
            self._is_open = False
            self._receiver.closed(cause)

    def forward(self, data: bytes) -> None:
        """Sends the client each message that the broker's bytes complete."""
        self._partial += data
        while len(self._partial) >= (end := LENGTH_BYTES + int.from_bytes(self._partial[:LENGTH_BYTES])):
            message = bytes(self._partial[LENGTH_BYTES:end])
            del self._partial[:end]
            self._down.send(lambda message=message: self._is_open and self._receiver.received(message))
