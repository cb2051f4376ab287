"""Writes and reads files and pipes."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import aclosing, suppress
from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING
from zlib import crc32

from .._base.error import FitzError, changed
from .._base.failures import own_refusal
from .._base.operation import part_of
from .._core.session import Session
from .._gen import attachment as wire
from .._gen.bounds import ATTACHMENT_BLOCK_BYTES
from .._gen.defaults import CONTENTION_BACKOFF
from .attachment import Attachment, Content
from .content import Blocks
from .flow import Flow, is_resumable
from .link import DOWNLOAD, UPLOAD, Transfer, at_once, link_of, stalled

if TYPE_CHECKING:
    from .._core.engine import Engine


@dataclass(frozen=True, slots=True)
class Created:
    """A file or pipe that waits for its blocks."""

    session: Session
    id: str
    key: str
    pipe: bool


async def create(transfer: Transfer, pipe: bool, is_value: bool = False) -> Created:
    """Sends CREATE, again after a transient error until the request timeout."""
    link, engine, op = transfer.link, transfer.link.engine, part_of(transfer.op, transfer.route, wire.ATTACHMENT_CREATE)
    request = wire.AttachmentCreateRequest(route=transfer.route, pipe=pipe, value=is_value or None)
    late, attempt = engine.clock.now() + engine.request_timeout, 0

    def unwanted(value: bytes) -> None:
        with suppress(ValueError):  # an error response
            link.drop(op.reply.decode(value).id)

    while True:
        session = await link.session()
        try:
            reply = await session.exchange(op, request, labelled=at_once, unwanted=unwanted)
            return Created(session, reply.id, reply.key, pipe)
        except FitzError as error:
            if not is_resumable(error):
                raise changed(error, outcome="rejected") from error.__cause__
            if engine.clock.reached(late):
                raise stalled(error) from error.__cause__
        await engine.pause(engine.delay(CONTENTION_BACKOFF, attempt))
        attempt += 1


async def fill(transfer: Transfer, target: Created, data: bytes, blocks: Blocks) -> int:
    """Writes a first block and those that follow it, and returns their size when the broker has answered the last."""
    with Flow(transfer, target.session, wire.ATTACHMENT_WRITE, target.pipe) as flow:
        block = 0
        while True:
            while flow.full or flow.ready:
                await flow.next()
            flow.send(wire.AttachmentWriteRequest(key=target.key, block=block, crc=crc32(data, block), data=data))
            if len(data) < ATTACHMENT_BLOCK_BYTES:
                break
            block, data = block + 1, await blocks.next()
        while flow:
            await flow.next()
        return block * ATTACHMENT_BLOCK_BYTES + len(data)


async def upload(engine: Engine, route: str, source: Content, *, is_body: bool, is_value: bool = False) -> Attachment:
    """Stores a source as a file. is_value marks that of a step, a signal or a result (Q-215)."""
    link = link_of(engine)
    with link.running(UPLOAD, route) as transfer:
        async with transfer.scope:
            blocks = Blocks(source)
            data = await blocks.next()  # a source that has nothing yet holds no slot
            await transfer.take_slot("upload", is_body)
            file = await create(transfer, pipe=False, is_value=is_value)
            try:
                return Attachment(file.id, await fill(transfer, file, data, blocks))
            except BaseException:
                link.drop(file.id)
                raise


async def read(
    engine: Engine, route: str, payload: Attachment, pipe: bool = False, *, is_body: bool
) -> AsyncGenerator[bytes, None]:
    """Yields the blocks of a payload. One without a size may be a pipe, and is read as one."""
    link, pipe = link_of(engine), pipe or payload.size == 0
    with link.running(DOWNLOAD, route) as transfer:
        if not pipe:
            async with transfer.scope:
                await transfer.take_slot("download", is_body)
        async with aclosing(checked_blocks(transfer, payload, pipe)) as blocks:
            async for block in blocks:
                yield block


async def checked_blocks(transfer: Transfer, payload: Attachment, pipe: bool) -> AsyncGenerator[bytes, None]:
    """Yields each block after its checksum and its length were checked."""
    link, size, block, asked, whole = transfer.link, payload.size, 0, 0, False
    with Flow(transfer, await link.session(), wire.ATTACHMENT_READ, pipe) as flow:
        try:
            while not whole:
                while not flow.full and asked * ATTACHMENT_BLOCK_BYTES <= (size or inf):
                    flow.send(wire.AttachmentReadRequest(id=payload.id, block=asked))
                    asked += 1
                reply = await flow.next()
                if reply.crc != crc32(reply.data, block):
                    raise own_refusal("attachment.corrupt", f"block {block} does not match its checksum")
                if size and len(reply.data) != min(size - block * ATTACHMENT_BLOCK_BYTES, ATTACHMENT_BLOCK_BYTES):
                    raise own_refusal("attachment.corrupt", f"block {block} does not match the size of {size} bytes")
                block, whole = block + 1, len(reply.data) < ATTACHMENT_BLOCK_BYTES
                if reply.data:
                    yield reply.data
                    link.engine.check_process()
        finally:
            if pipe and not whole:
                link.drop(payload.id)
