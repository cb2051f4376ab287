"""One call of this client: sending it with its pipes, and reading the frames of its answer (P-40, P-41)."""

from __future__ import annotations

import sys
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing, suppress
from functools import partial
from math import ceil, inf
from typing import Final

from .._base.channel import Channel
from .._base.clock import TICK, Scope, Seconds, first
from .._base.codec import encode_record
from .._base.error import FitzError, changed
from .._base.failures import failure, invalid, violation
from .._core.engine import Engine
from .._core.hooks import call_hook
from .._core.options import size_of
from .._core.session import Session, check, encode
from .._core.window import Data, bytes_of
from .._durable.headers import encode_headers, headers_size, merged, within
from .._durable.propagation import injected
from .._gen.bounds import (
    ATTACHMENT_LIST_BYTES,
    RPC_BUDGET_MS_MAX,
    RPC_HEADERS_BYTES_MAX,
    RPC_HEADERS_MAX,
    RPC_REQUEST_BODY_MAX,
    SDK_FRAME_OVERHEAD,
)
from .._gen.rpc import RPC_CALL, RpcBudgetExt, RpcCallRequest, RpcFile, RpcHeader, RpcResponse
from .._transfer.attachment import Content, Writable
from .._transfer.bodies import SMALL_BODY, fetch_body, payloads_of
from .._transfer.content import Sink
from .._transfer.files import read
from .._transfer.link import UPLOAD, link_of
from .calls import Answered, Outgoing, calls_in
from .pipes import Payload, attachment_payload, body_payload, send_pipes

HEADER_LIST_BYTES: Final = 7
"""What a call adds to its headers: their count, their flag, and the flags of the fields before them."""


async def frames(
    engine: Engine,
    route: str,
    body: Data,
    timeout: Seconds,
    upload: Content | None,
    download: Writable | None,
    headers: Mapping[str, str] | None,
    joined: bool,
) -> AsyncGenerator[bytes, None]:
    """Makes a call and yields the bodies of its frames. joined says that the reader keeps them all."""
    with engine.operating(RPC_CALL, route):
        calling = Calling(engine, route, timeout, download, headers)
        request = bytes_of(body)
        while True:
            call = calling.call
            try:
                await calling.start(request, upload)
                async for frame in call.frames:
                    if not joined:
                        call.unread -= len(frame.body) + SDK_FRAME_OVERHEAD
                    content = frame.body if frame.files is None else await calling.fetch(frame, joined)
                    if content is not None:
                        yield content
                return
            except FitzError:
                if call.turned_away_by is None or call.writing is not None:  # a pipe cannot be written again
                    raise
                left = call.turned_away_by
            finally:
                call.cancel()
            await calling.renew(left)


class Calling:
    """What a call needs besides its entry in a session."""

    def __init__(
        self, engine: Engine, route: str, timeout: Seconds, download: Writable | None, headers: Mapping[str, str] | None
    ) -> None:
        if not timeout > 0:
            raise invalid(f"timeout must be above 0 s, not {timeout}")
        self._engine = engine
        self.call: Outgoing = self._new_call()
        self._route = route
        self._due = engine.clock.now() + timeout
        self._sink = None if download is None else Sink(download)
        self._sent = False
        self._fetched = 0  # bytes of large bodies
        self._own_headers = None if headers is None else encode_headers(RpcHeader, headers)
        self._headers = self._with_injected(self._own_headers)

    def _with_injected(self, own: tuple[RpcHeader, ...] | None) -> tuple[RpcHeader, ...] | None:
        """Adds the headers of the `inject` hook if they are within the limits (P-47)."""
        inject = self._engine.inject
        if inject is None:
            return own
        headers = merged(RpcHeader, own, call_hook(injected, inject) or ())
        return headers if headers and within(headers, RPC_HEADERS_MAX, RPC_HEADERS_BYTES_MAX) else own

    def _new_call(self) -> Outgoing:
        # Frames are bounded by their bytes, not by their number (P-42).
        return Outgoing(Channel(self._engine.check_process, sys.maxsize, lambda rest, _: rest, lambda _: None))

    # Sending.

    async def renew(self, left: Session) -> None:
        """Waits until the session that has turned the call away has ended. Then `start` may send it again."""
        clock = self._engine.clock
        await first(clock, max(self._due - clock.now(), 0) if self._due < inf else None, left.ended)
        if left.over is None:
            raise failure("request.timeout", "no session", outcome="rejected")
        self.call, self._sent = self._new_call(), False

    async def start(self, body: bytes, upload: Content | None) -> None:
        """Hands the call to a session. One with pipes is sent, and they are written, by a task of its own."""
        engine, streams = self._engine, upload is not None or self._sink is not None
        payloads: list[Payload] = []
        if len(body) > SMALL_BODY:
            check(RPC_CALL, self._route)
            beside = size_of(self._route) + (ATTACHMENT_LIST_BYTES if streams else 0)
            beside += HEADER_LIST_BYTES + headers_size(self._headers) if self._headers else 0
            if len(body) > RPC_REQUEST_BODY_MAX - beside:
                payloads, body = [body_payload(engine, body)], b""
        if upload is not None:
            payloads.append(attachment_payload(upload))
        if not payloads:
            await self._send(body, None)
            return self._set_timer()
        self._message(body, None)  # an invalid call creates no pipe
        engine.check_process()
        if engine.closed is not None:
            raise changed(engine.closed)
        self._set_timer()
        engine.spawn(self._write(body, payloads)).add_done_callback(lambda _: self._writer_ended())

    def _set_timer(self) -> None:
        clock = self._engine.clock
        if self._due < inf and not self.call.over:
            self.call.stop_timer = clock.call_later(max(self._due - clock.now(), 0), self.call.overdue)

    def _message(self, body: bytes, files: tuple[RpcFile, ...] | None) -> bytes:
        attachments = self._sink is not None or None
        left = min(max(self._due - self._engine.clock.now() - TICK, 0) * 1000, RPC_BUDGET_MS_MAX)
        ext = RpcBudgetExt(budget=ceil(left)) if self._due < inf or attachments or files or self._headers else None
        request = RpcCallRequest(
            call_id=self.call.id,
            route=self._route,
            body=body,
            ext=ext,
            attachments=attachments,
            files=files,
            headers=self._headers,
        )
        return encode_record(RPC_CALL.type, encode(RPC_CALL, request))

    async def _send(self, body: bytes, files: tuple[RpcFile, ...] | None) -> None:
        call, window = self.call, self._engine.window

        def attempt() -> bool:
            if call.over:  # it was given up, and its task hears that in the next turn
                raise failure("handle.stale", "the call has ended")
            if (session := window.vacant()) is None:
                return False
            calls = calls_in(session)
            calls.check_support()
            call.id = calls.next_id()
            message = self._message(body, files)
            if len(message) > session.frame_max:  # the hook's headers must not make a call fail
                self._headers = self._own_headers
                message = self._message(body, files)
            window.charge(session, message)
            call.session, calls.outgoing[call.id] = session, call
            self._sent = True
            return True

        if not attempt():
            size = len(self._message(body, files))  # an invalid call fails before it waits
            await window.wait(size, attempt, max(self._due - self._engine.clock.now(), 0))

    async def _write(self, body: bytes, payloads: list[Payload]) -> None:
        if self.call.over:
            return
        link = link_of(self._engine)
        try:
            with link.running(UPLOAD, self._route) as transfer, suppress(Answered):
                self.call.writing = transfer.scope
                async with transfer.scope:
                    await transfer.take_slot("call", all(one.file.is_body for one in payloads))
                    await send_pipes(transfer, payloads, partial(self._send, body))
        except FitzError as error:
            # A worker may answer without reading, and otherwise the call's own error says more.
            if not (self._sent and error.from_broker and error.code in ("attachment.aborted", "attachment.not_found")):
                self.call.cancel(self._of_call(error))

    def _writer_ended(self) -> None:
        if not self._sent:  # only the end of the client cancels the task
            self.call.cancel(failure("conn.closed", "the client was closed"))

    def _of_call(self, error: FitzError) -> FitzError:
        """Returns the error of a transfer as that of its call. Once the call is sent, its worker may have run."""
        return changed(error, outcome="unknown") if self._sent else error

    # Receiving.

    async def fetch(self, frame: RpcResponse, joined: bool) -> bytes | None:
        """Fetches the large body of a frame and copies its attachment. None: the frame is only an attachment."""
        call = self.call
        call.reading = Scope()
        try:
            if call.error is not None and not call.error.from_broker:
                raise call.error
            async with call.reading:
                return await self._fetch(frame, joined)
        except FitzError as error:
            call.cancel(self._of_call(error))
            raise changed(call.error or self._of_call(error)) from (call.error or error).__cause__

    async def _fetch(self, frame: RpcResponse, joined: bool) -> bytes | None:
        engine, payloads, body = self._engine, payloads_of(frame.files), frame.body
        if payloads.body is not None:
            body = await fetch_body(engine, self._route, payloads.body, pipe=True, held=self._fetched)
            self._fetched += len(body) if joined else 0
        if payloads.attachment is None:
            return body
        if self._sink is None:
            raise violation("an attachment that the call did not ask for")
        async with aclosing(read(engine, self._route, payloads.attachment, is_body=False)) as blocks:
            async for block in blocks:
                await self._sink.write(block)
        await self._sink.flush()
        return body or None
