"""Connections that carry whole transport messages."""

from __future__ import annotations

import asyncio
import os
import ssl
from collections.abc import Awaitable, Callable
from errno import EACCES, ECONNREFUSED, ENOENT, EPERM
from ipaddress import ip_address
from socket import SOCK_STREAM
from typing import Any, Final, Protocol, TypeAlias, cast
from weakref import WeakKeyDictionary

from websockets.client import ClientProtocol
from websockets.frames import CloseCode, Frame, Opcode
from websockets.http11 import Response
from websockets.protocol import State
from websockets.uri import parse_uri

from .._base.failures import invalid, violation
from .._gen.bounds import SDK_QUEUE_BYTES_MAX
from .address import Address, Target
from .pin import key_of
from .pipe import connect_pipe


class Transport(Protocol):
    """A connection."""

    @property
    def unsent(self) -> int:
        """Bytes that were sent and that the network has not taken yet."""
        ...

    def send(self, message: bytes) -> None:
        """Sends a message after the earlier ones, and never waits."""
        ...

    def leave(self) -> None:
        """Ends the connection gracefully after the messages that were sent, so that the broker knows at once."""
        ...

    def close(self) -> None:
        """Ends the connection at once."""
        ...


class Receiver(Protocol):
    """What a connection reports to. Nothing is reported before it is open."""

    def received(self, message: bytes) -> None:
        """Takes a transport message."""
        ...

    def closed(self, cause: Exception | None) -> None:
        """Takes note that the connection has ended. It is called once, also after `leave` and `close`."""
        ...


class Dialling(Protocol):
    """How a connection is opened; `Options` is one."""

    ssl: Any
    server_name: str | None
    max_frame: int


Dial: TypeAlias = Callable[[Address, Receiver, Dialling], Awaitable[Transport]]
"""Opens a connection to an address. It may not receive messages above `max_frame`. It is cancelled when it takes too
long.
"""


async def dial(address: Address, receiver: Receiver, options: Dialling) -> Transport:
    """Opens TCP connections, Unix sockets, named pipes and WebSockets."""
    context = secure(address, options)
    host = (options.server_name or address.host) if address.tls else None
    loop = asyncio.get_running_loop()

    def make() -> Tcp | WebSocket:
        return (WebSocket if address.websocket else Tcp)(address, receiver, options.max_frame)

    try:
        if address.socket is not None:
            _, connection = await loop.create_unix_connection(make, address.socket)
        elif address.pipe is not None:
            connection = make()
            await connect_pipe(address.pipe, connection)
        else:
            ip = address.ip if isinstance(address, Target) else None
            _, connection = await loop.create_connection(
                make, ip or address.host, address.port, ssl=context, server_hostname=host
            )
    except OSError as error:
        if address.socket is not None and error.errno in SOCKET_PROBLEMS:
            raise ConnectionError(f"{SOCKET_PROBLEMS[error.errno]} {address.socket}") from error
        if pin_of(address) is not None and isinstance(error, ssl.SSLCertVerificationError):
            raise ConnectionError(
                f"{error}: to trust the pinned key alone, give ssl a context with CERT_NONE"
            ) from error
        raise
    try:
        await connection.open
    except BaseException:
        connection.close()
        raise
    return connection


SOCKET_PROBLEMS: Final = {
    ENOENT: "no socket at",
    EACCES: "no permission to use the socket",
    EPERM: "no permission to use the socket",
    ECONNREFUSED: "no broker listens on the socket",
}


def is_name(target: Target) -> bool:
    """Whether a target has a host name that is not resolved yet."""
    try:
        ip_address(target.ip or target.host)
    except ValueError:
        return target.socket is None and target.pipe is None and target.ip is None
    return False


async def resolve(target: Target) -> list[str]:
    """Returns the IP addresses of a name. A link-local one keeps its zone."""
    found = await asyncio.get_running_loop().getaddrinfo(target.host, target.port, type=SOCK_STREAM)
    return [f"{at[0]}%{at[3]}" if len(at) == 4 and at[3] else str(at[0]) for *_, at in found]


def pin_of(address: Address) -> str | None:
    return address.pin if isinstance(address, Target) else None


def secure(address: Address, options: Dialling) -> ssl.SSLContext | None:
    if not address.tls:
        if options.ssl is not None or options.server_name is not None:
            raise invalid("address: TLS options were given for an address without TLS")
        return None
    try:
        context = options.ssl() if callable(options.ssl) else options.ssl
        # The caller's context stays as it is: it cannot be copied, and may secure other connections too.
        if context is None and pin_of(address) is not None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
        return cast(ssl.SSLContext, context or ssl.create_default_context())
    except (OSError, ValueError) as error:
        raise invalid(error) from None


SOCKETS: Final[WeakKeyDictionary[Connection, Any]] = WeakKeyDictionary()
"""The sockets of the open connections of this process."""


def drop_sockets() -> None:
    """Drops the copies that a forked process has, which would keep the leases of a parent that has died."""
    while SOCKETS:
        _, socket = SOCKETS.popitem()
        if socket is not None and socket.fileno() >= 0:
            with open(os.devnull, "rb") as nothing:  # the number stays in use, because its owner may close it
                os.dup2(nothing.fileno(), socket.fileno(), inheritable=False)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=drop_sockets)


TURN_BYTES: Final = 8 << 10
"""How much is parsed in one turn of the event loop, so that readers of subscriptions run during a burst of changes."""


class Connection(asyncio.Protocol):
    """What TCP connections and WebSockets have in common."""

    def __init__(self, address: Address, receiver: Receiver, max_frame: int) -> None:
        self.open: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._address = address
        self._receiver = receiver
        self._max_frame = max_frame
        self._cause: Exception | None = None
        self._transport: asyncio.Transport
        self._out: list[bytes] = []
        self._in = bytearray()  # what waits for a later turn

    def data_received(self, data: bytes) -> None:
        if not self._in:
            if len(data) <= TURN_BYTES:
                return self._parse(data)
            self._transport.pause_reading()
            asyncio.get_running_loop().call_soon(self._catch_up)
        self._in += data

    def _catch_up(self, most: int = TURN_BYTES) -> None:
        data = bytes(self._in[:most])
        del self._in[:most]
        if not data or self._transport.is_closing():
            return
        if self._in:
            asyncio.get_running_loop().call_soon(self._catch_up)
        else:
            self._transport.resume_reading()
        try:
            self._parse(data)
        except Exception as error:  # as the event loop treats one of data_received
            self.fail(error)
            raise

    def eof_received(self) -> None:
        self._catch_up(len(self._in))  # TLS reports the end although reading is paused

    def _parse(self, data: bytes) -> None:
        raise NotImplementedError

    @property
    def unsent(self) -> int:
        return self._transport.get_write_buffer_size()

    def write(self, data: bytes) -> None:
        """Hands data to the network, together with all that is written in this turn of the event loop."""
        self._out.append(data)
        if len(self._out) == 1:
            asyncio.get_running_loop().call_soon(self.flush)

    def flush(self) -> None:
        out, self._out = self._out, []
        if out:
            self._transport.write(b"".join(out))

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        SOCKETS[self] = transport.get_extra_info("socket")
        try:
            self._check_pin()
        except ValueError as error:
            return self.fail(error)
        self._begin()

    def _check_pin(self) -> None:
        if (pin := pin_of(self._address)) is None:
            return
        key = key_of(self._transport.get_extra_info("ssl_object").getpeercert(binary_form=True) or b"")
        if key != pin:
            raise ValueError(f"the broker's key is {key}, but the address pins {pin}")

    def _begin(self) -> None:
        """Starts the protocol, once the peer is trusted."""
        raise NotImplementedError

    def connection_lost(self, exc: Exception | None) -> None:
        SOCKETS.pop(self, None)
        self._in.clear()
        cause = self._cause or exc
        if self.open.done():
            if not self.open.cancelled() and self.open.exception() is None:
                self._receiver.closed(cause)
        else:
            self.open.set_exception(cause or ConnectionResetError("the connection has ended"))
            self.open.exception()  # maybe nobody waits for it any more

    def leave(self) -> None:
        """Ends the connection behind what was written."""
        self.flush()
        self._transport.close()

    def close(self) -> None:
        self._out.clear()
        self._transport.abort()

    def fail(self, cause: Exception) -> None:
        """Ends the connection because of a mistake of the peer."""
        self._cause = self._cause or cause
        self.close()


PREFIX: Final = 4
"""Bytes of the length in front of a message."""


class Tcp(Connection):
    """A TCP connection, a Unix socket or a named pipe, which carries each message behind its length."""

    def __init__(self, address: Address, receiver: Receiver, max_frame: int) -> None:
        super().__init__(address, receiver, max_frame)
        self._chunks = bytearray()  # what has arrived, whatever length was declared (D-1)

    def _begin(self) -> None:
        self.open.set_result(None)

    def _parse(self, data: bytes) -> None:
        chunks = self._chunks
        chunks += data
        start = 0
        while len(chunks) >= start + PREFIX and not self._transport.is_closing():
            size = int.from_bytes(chunks[start : start + PREFIX], "big")
            if not 0 < size <= self._max_frame:
                self.fail(violation("a transport message that is empty or too large"))
                return
            end = start + PREFIX + size
            if len(chunks) < end:
                break
            self._receiver.received(bytes(chunks[start + PREFIX : end]))
            start = end
        del chunks[:start]

    def send(self, message: bytes) -> None:
        self.write(len(message).to_bytes(PREFIX, "big") + message)


class WebSocket(Connection):
    """A WebSocket, which carries each message in a binary message."""

    def __init__(self, address: Address, receiver: Receiver, max_frame: int) -> None:
        super().__init__(address, receiver, max_frame)
        url = f"{'wss' if address.tls else 'ws'}://{address.server}{address.path}"
        self._protocol = ClientProtocol(parse_uri(url), max_size=max_frame)
        self._fragments = bytearray()

    def _begin(self) -> None:
        self._protocol.send_request(self._protocol.connect())
        self._answer()

    def _parse(self, data: bytes) -> None:
        self._protocol.receive_data(data)
        for event in self._protocol.events_received():
            if isinstance(event, Frame) and not self._transport.is_closing():
                self._frame(event)
            elif isinstance(event, Response) and self._protocol.state is State.OPEN:
                if not self.open.done():  # it was given up
                    self.open.set_result(None)
        self._answer()
        mistake = self._protocol.handshake_exc or self._protocol.parser_exc
        if mistake is not None:
            self._cause = self._cause or violation("a WebSocket", mistake)
            super().leave()

    def _frame(self, frame: Frame) -> None:
        if frame.opcode is Opcode.TEXT:
            self.fail(violation("a text message"))
        elif frame.opcode is Opcode.PING and self.unsent > SDK_QUEUE_BYTES_MAX:
            self.fail(violation("pings whose answers are not read"))
        elif frame.opcode is Opcode.CLOSE:
            self._answer()
            self._cause = ConnectionResetError(f"the WebSocket was closed: {self._protocol.close_rcvd}")
            super().leave()
        elif frame.opcode in (Opcode.BINARY, Opcode.CONT):
            self._fragments += frame.data
            if frame.fin:
                message, self._fragments = bytes(self._fragments), bytearray()
                self._receiver.received(message)

    def _answer(self) -> None:
        """Writes what the protocol has to say."""
        for data in self._protocol.data_to_send():
            self.write(data)

    def send(self, message: bytes) -> None:
        if self._protocol.state is State.OPEN:
            self._protocol.send_binary(message)
            self._answer()

    def leave(self) -> None:
        if self._protocol.state is State.OPEN:
            self._protocol.send_close(CloseCode.NORMAL_CLOSURE)
            self._answer()
