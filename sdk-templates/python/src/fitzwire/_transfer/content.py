"""A program's sources and sinks, as blocks. Whatever may block runs in a thread, so that it delays no renewal."""

from __future__ import annotations

import io
from collections.abc import AsyncIterable, AsyncIterator, Callable, Iterable, Iterator
from functools import partial
from inspect import isawaitable, iscoroutinefunction
from typing import Any, Final, cast

from .._base.clock import foreign
from .._base.error import FitzError
from .._base.failures import invalid, own_refusal, text_of
from .._base.threads import in_thread
from .._core.window import bytes_of
from .._gen.bounds import ATTACHMENT_BLOCK_BYTES
from .attachment import Content, Writable

IN_MEMORY: Final = (io.BytesIO, list, tuple)
"""What never blocks."""


def aborted(what: str, cause: Exception) -> FitzError:
    """Returns the error of a transfer whose source or sink has failed."""
    return own_refusal("attachment.aborted", f"the {what} has failed: {text_of(cause)}", cause)


async def invoke(owner: object, function: Callable[..., Any], *arguments: object) -> Any:
    """Calls a function of a source or a sink."""
    if iscoroutinefunction(function):
        return await function(*arguments)
    if type(owner) in IN_MEMORY:
        return function(*arguments)
    result = await in_thread(partial(function, *arguments))
    return await result if isawaitable(result) else result  # a plain function may wrap an async one


def gather(chunks: Iterator[bytes]) -> bytes:
    """Joins chunks until they fill a block, so that tiny ones share a trip to a thread. Only the end is empty."""
    parts: list[bytes] = []
    size = 0
    for chunk in chunks:
        parts.append(bytes_of(chunk, "a chunk"))
        size += len(parts[-1])
        if size >= ATTACHMENT_BLOCK_BYTES:
            break
    return b"".join(parts)


class Blocks:
    """The blocks of a source. Only its real end makes a short block, so a payload that was cut never looks complete."""

    def __init__(self, source: Content) -> None:
        self._source: Any = source
        self._rest = memoryview(b"")  # of the latest chunk
        self._chunks: Any = None
        if isinstance(source, bytes | bytearray | memoryview):
            self._rest, self._source = memoryview(bytes_of(cast(bytes, source), "source")), ()
        elif isinstance(source, str) or not (hasattr(source, "read") or isinstance(source, Iterable | AsyncIterable)):
            raise invalid(f"source must be bytes, a binary file or an iterable of bytes, not {type(source).__name__}")

    async def next(self) -> bytes:
        """Returns the next block. It must not be called after a short one."""
        block = bytearray()
        while len(block) < ATTACHMENT_BLOCK_BYTES:
            if not self._rest:
                try:
                    self._rest = memoryview(await foreign(self._pull()))
                except Exception as error:
                    raise aborted("source", error) from error
                if not self._rest:
                    break
            room = ATTACHMENT_BLOCK_BYTES - len(block)
            block += self._rest[:room]
            self._rest = self._rest[room:]
        return bytes(block)

    async def _pull(self) -> bytes:
        """Returns the next chunk, which is empty only at the end."""
        source = self._source
        if hasattr(source, "read"):  # first: a file also iterates, by lines of any length
            return bytes_of(await invoke(source, source.read, ATTACHMENT_BLOCK_BYTES), "a chunk")
        if self._chunks is None:
            self._chunks = aiter(source) if hasattr(source, "__aiter__") else await invoke(source, iter, source)
        if not hasattr(source, "__aiter__"):
            return await invoke(source, gather, self._chunks)
        async for chunk in cast(AsyncIterator[bytes], self._chunks):
            if chunk := bytes_of(chunk, "a chunk"):
                return chunk
        return b""


class Sink:
    """Where a call copies the attachments of its answer."""

    def __init__(self, target: Writable) -> None:
        if not callable(getattr(target, "write", None)):
            raise invalid(f"download must have a write method, which {type(target).__name__} lacks")
        self._target: Any = target

    async def write(self, block: bytes) -> None:
        try:
            await foreign(self._write(block))
        except Exception as error:
            raise aborted("sink", error) from error

    async def _write(self, block: bytes) -> None:
        target = self._target
        if iscoroutinefunction(getattr(target, "drain", None)):  # it belongs to the event loop
            writing = target.write(block)
            await (writing if isawaitable(writing) else target.drain())
            return
        while block:
            written = await invoke(target, target.write, block)
            if not isinstance(target, io.RawIOBase):
                return
            if not written:
                raise BlockingIOError("the file takes no bytes")
            block = block[written:]  # only a raw file may take a part

    async def flush(self) -> None:
        try:
            if (flush := getattr(self._target, "flush", None)) is not None:
                await foreign(invoke(self._target, flush))
        except Exception as error:
            raise aborted("sink", error) from error
