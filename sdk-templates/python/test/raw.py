"""A session without the SDK."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, TypeVar

from fitzwire import Address, Dial, Options, Transport
from fitzwire._base.codec import Refusal, encode_record, split_records
from fitzwire._base.failures import number_of
from fitzwire._base.operation import Message, Operation
from fitzwire._gen.bounds import RECORDS_PER_FRAME_MAX
from fitzwire._gen.lease import LEASE_CHANGED, LeaseChanged
from fitzwire._gen.session import (
    CLIENT_HELLO,
    CONNECT,
    CORRELATE,
    CORRELATED,
    SERVER_HELLO,
    SUB_ENDED,
    Capability,
    ClientHello,
    Connect,
    Correlate,
    ServerHello,
    SubEnded,
    decode_refusal,
)

T = TypeVar("T")
Q = TypeVar("Q")
A = TypeVar("A")


class RawSession:
    """Sends what a test asks for, and reports what comes back."""

    hello: ServerHello
    transport: Transport

    def __init__(self) -> None:
        self.on_change: Callable[[LeaseChanged], None] = lambda _: None
        self.on_closed: Callable[[], None] = lambda: None
        self._labels = 0
        self._calls: dict[int, Callable[[bytes], None]] = {}
        self._greeted: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    @classmethod
    async def open(cls, dial: Dial, port: int = 1) -> RawSession:
        session = cls()
        address = Address(websocket=False, tls=False, host="localhost", port=port, path="")
        session.transport = await dial(address, session, Options())
        wanted = Capability.CORRELATION | Capability.LIFECYCLE | Capability.LIVE_INVENTORY
        hello = ClientHello(capabilities=wanted, sdk_name="test", sdk_version="", spec_fingerprint=0)
        session.transport.send(record(CONNECT, Connect(token="")) + record(CLIENT_HELLO, hello))
        await session._greeted
        return session

    def send(self, op: Operation[Q, A], request: Q, replied: Callable[[A | Refusal], None]) -> int:
        """Sends a request. Each reply to it is given to `replied`, first or second."""
        self._labels += 1
        self._calls[self._labels] = lambda value: replied(decode_refusal(value) or op.reply.decode(value))
        label = record(CORRELATE, Correlate(id=self._labels))
        self.transport.send(label + encode_record(op.type, op.request.encode(request)))
        return self._labels

    async def request(self, op: Operation[Q, A], request: Q) -> A | Refusal:
        reply: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        self.send(op, request, reply.set_result)
        return await reply

    def received(self, message: bytes) -> None:
        label = 0
        for one in split_records(message, RECORDS_PER_FRAME_MAX):
            if one.type == SERVER_HELLO.type:
                self.hello = SERVER_HELLO.decode(one.value)
                self._greeted.set_result(None)
            elif one.type == CORRELATED.type:
                label = CORRELATED.decode(one.value).id
            elif label != 0:
                self._calls[label](one.value)
                label = 0
            elif one.type == LEASE_CHANGED.type:
                self.on_change(LEASE_CHANGED.decode(one.value))

    def closed(self, cause: Exception | None) -> None:
        self.on_closed()


def record(message: Message[T], value: T) -> bytes:
    return encode_record(message.type, message.encode(value))


def sub_ended(domain: int, id: int) -> bytes:
    """Returns the message with which a broker ends the registration of a client that does not read (W-68)."""
    code = number_of("sub.slow_consumer")
    return record(SUB_ENDED, SubEnded(domain=domain, subscription_id=id, code=code, dropped=0, reason=""))
