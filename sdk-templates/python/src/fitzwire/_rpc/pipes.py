"""The sending end of the pipes that a call or a frame names."""

from __future__ import annotations

from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, TypeAlias

from .._gen.rpc import RpcFile
from .._transfer.attachment import Content
from .._transfer.bodies import NO_ID, check_body_max
from .._transfer.content import Blocks
from .._transfer.files import Created, create, fill
from .._transfer.link import Transfer

if TYPE_CHECKING:
    from .._core.engine import Engine

Announce: TypeAlias = Callable[[tuple[RpcFile, ...]], Awaitable[None]]
"""Sends the call or frame that names some pipes."""


@dataclass(frozen=True, slots=True)
class Payload:
    """A large body or an attachment that is to be sent."""

    file: RpcFile
    """Its entry in the list `files`, still without an ID."""
    blocks: Blocks


def body_payload(engine: Engine, body: bytes) -> Payload:
    check_body_max(engine, body)
    return Payload(RpcFile(index=0, is_body=True, id=NO_ID, size=len(body)), Blocks(body))


def attachment_payload(source: Content) -> Payload:
    return Payload(RpcFile(index=0, is_body=False, id=NO_ID, size=0), Blocks(source))


async def send_pipes(transfer: Transfer, payloads: Sequence[Payload], announce: Announce) -> None:
    """Creates a pipe for each payload, announces them, and returns when the other end has read all.

    It writes one after the other, in the order in which the other end reads them.
    """
    unfinished: deque[Created] = deque()
    try:
        for _ in payloads:
            unfinished.append(await create(transfer, pipe=True))
        await announce(tuple(replace(one.file, id=pipe.id) for one, pipe in zip(payloads, unfinished, strict=True)))
        for payload in payloads:
            await fill(transfer, unfinished[0], await payload.blocks.next(), payload.blocks)
            unfinished.popleft()
    finally:
        for pipe in unfinished:
            transfer.link.drop(pipe.id)
