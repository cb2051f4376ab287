from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Generator, Mapping
from contextlib import contextmanager
from functools import partial
from inspect import isawaitable
from typing import TypeAlias

from .._base.awaiting import not_async
from .._base.background import in_background
from .._base.clock import Seconds
from .._base.codec import Refusal
from .._base.error import FitzError
from .._base.failures import coded, failure, named, text_of
from .._base.telemetry import FitzEvent
from .._core.session import Session, record
from .._core.window import bytes_of
from .._durable.headers import decode_headers
from .._gen.bounds import RPC_BUDGET_MS_MAX, RPC_RESPONSE_BODY_MAX
from .._gen.errors import REFUSALS
from .._gen.names import OperationName
from .._gen.rpc import RPC_CALL, RPC_CANCEL, RPC_RESPONSE, RpcCancel, RpcFile, RpcInvoke, RpcNoteDone, RpcResponse
from .._gen.session import CODED_STATUS, decode_refusal
from .._transfer.attachment import Attachment, Content
from .._transfer.bodies import fetch_body, payloads_of
from .._transfer.link import UPLOAD, link_of
from .pipes import Payload, attachment_payload, body_payload, send_pipes


class RpcRequest:
    """A call as its handler sees it."""

    def __init__(self, invocation: Invocation, invoke: RpcInvoke) -> None:
        self.route: str = invoke.route
        self.body: bytes = invoke.body
        self.budget: Seconds | None = budget_of(invoke)
        """Time that was left when the broker passed the call on. None: the caller has set no limit."""
        self.attachment: Attachment | None = payloads_of(invoke.files).attachment
        """The caller's upload. Read it once with `Client.download`."""
        self.headers: Mapping[str, str] = decode_headers(invoke.headers)
        """The headers that the call was made with."""
        self._invocation = invocation

    async def send(self, body: bytes | bytearray | memoryview | str) -> None:
        """Sends a frame of the answer ahead of the result.

        It waits while the broker has a large backlog, but never for the caller. The body is copied, a string as UTF-8.
        A frame that still waits when its handler ends is not sent. Once that is cancelled, it raises CancelledError. A
        body above 64 KiB does wait until the caller has read it.
        """
        with self._failing_as("rpc.send"):
            await self._invocation.send(bytes_of(body))

    async def upload(self, source: Content) -> None:
        """Sends a payload of any size to the caller's download, and returns when the caller has read all of it.

        The source is as for `Client.upload`. If the caller has given no download, its call fails.
        """
        with self._failing_as("attachment.upload"):
            await self._invocation.send_pipe(attachment_payload(source))

    @contextmanager
    def _failing_as(self, operation: OperationName) -> Generator[None]:
        try:
            yield
        except FitzError as error:
            if self._invocation.cancelled:
                raise asyncio.CancelledError from None
            raise named(operation, self.route, error) from error.__cause__


def budget_of(invoke: RpcInvoke) -> Seconds | None:
    """Returns a call's budget. Headers follow it on the wire, and the largest one then stands for none (P-28)."""
    if invoke.ext is None or (invoke.headers is not None and invoke.ext.budget == RPC_BUDGET_MS_MAX):
        return None
    return max(invoke.ext.budget, 1) / 1000


RpcHandler: TypeAlias = Callable[[RpcRequest], Awaitable[bytes | bytearray | memoryview | str | None]]
"""Serves one call, in a task of its own. What it returns is the last frame of the answer, a string as UTF-8. The
message of what it raises reaches the caller as `rpc.backend_error`.

The task is cancelled when the call is cancelled or past its deadline, or the session or the worker ends. It should then
end. Until it does, it occupies one slot of the worker's concurrency.
"""


class Invocation:
    """A call that this client answers."""

    def __init__(self, session: Session, invoke: RpcInvoke, running: dict[str, Invocation]) -> None:
        """running lists the invocations of the session by ID. This one removes itself when it has finished."""
        self._running = running
        self.cancelled: bool = False
        self._session = session
        self._window = session.engine.window
        self._invoke = invoke
        self._task: asyncio.Task[object] | None = None
        self._sequence = 0
        self._waiting = 0  # frames
        self._over = False

    def cancel(self) -> None:
        """Cancels the handler, only once, so that it can clean up."""
        if not self.cancelled:
            self.cancelled = True
            if self._task is not None:
                self._task.cancel()
            if self._waiting:
                self._window.wake()

    async def run(self, handler: RpcHandler) -> bytes:
        self._task = asyncio.current_task()
        invoke = self._invoke
        if self.cancelled:
            return b""
        if (file := payloads_of(invoke.files).body) is not None:
            with in_background():
                invoke.body = await fetch_body(self._session.engine, invoke.route, file, pipe=True)
        request, engine = RpcRequest(self, invoke), self._session.engine
        done = engine.begin_handler("rpc.process", request.route, request.headers) if engine.hooks_handlers else None
        try:
            running = handler(request)
            if not isawaitable(running):
                raise not_async(handler)
            result = await running
        except BaseException as error:
            if done is not None:
                done(error)
            raise
        if done is not None:
            done(None)
        body = b"" if result is None else bytes_of(result)
        if len(body) <= RPC_RESPONSE_BODY_MAX or self.cancelled:
            return body
        await self.send(body)  # not as the last frame, so that the slot and a drain last until the caller has read it
        return b""

    def ended(self, task: asyncio.Task[bytes]) -> None:
        """Ends the call, however its handler has ended (P-45)."""
        try:
            result = task.result()
            if not self.cancelled:
                ambiguous = failure_in(result) is not None
                self._frame(result, last=not ambiguous)
                return self.finish(b"" if ambiguous else None)
        except BaseException as error:
            if not self.cancelled:
                event = FitzEvent(name="fitz.rpc.handler_failed", route=self._invoke.route, error=error)
                self._session.engine.event(event)
                return self.finish(coded("rpc.backend_error", describe(error)))
        self.finish(coded("rpc.worker_not_found", "the handler was cancelled"))

    async def send(self, body: bytes) -> None:
        if len(body) > RPC_RESPONSE_BODY_MAX:
            return await self.send_pipe(body_payload(self._session.engine, body))
        await self._send_frame(body, None)

    async def send_pipe(self, payload: Payload) -> None:
        with link_of(self._session.engine).running(UPLOAD, self._invoke.route) as transfer:
            async with transfer.scope:
                await send_pipes(transfer, [payload], partial(self._send_frame, b""))

    async def _send_frame(self, body: bytes, files: tuple[RpcFile, ...] | None) -> None:
        def attempt() -> bool:
            if self.cancelled or self._over:
                raise failure("handle.stale", "the handler has ended")
            if room := self._window.has_room():
                self._frame(body, last=False, files=files)
            return room

        self._session.engine.check_process()
        if attempt():
            return await self._window.pace()
        self._waiting += 1
        try:
            await self._window.wait(len(body), attempt)
        finally:
            self._waiting -= 1

    def _frame(self, body: bytes, last: bool, files: tuple[RpcFile, ...] | None = None) -> None:
        """A frame gets its number when it is sent, so that one that is given up leaves no gap."""
        frame = RpcResponse(call_id=self._invoke.call_id, sequence=self._sequence, last=last, body=body, files=files)
        self._window.charge(self._session, record(RPC_RESPONSE, frame))
        self._sequence += 1

    def finish(self, last: bytes | None) -> None:
        """Sends the last frame, unless that was done, and 304 (P-38)."""
        session, id = self._session, self._invoke.call_id
        self._over = True
        self._running.pop(id, None)
        try:
            if last is not None:
                self._frame(last, last=True)
            session.tell(record(RPC_CANCEL, RpcCancel(note=RpcNoteDone(call_id=id))))
        except FitzError as error:
            session.end(error)  # it has ended, or would keep the credit for ever
        if self._waiting:
            self._window.wake()


def failure_in(body: bytes) -> Refusal | None:
    """Returns the failure that the body of a last frame means, if any (P-11)."""
    refusal = decode_refusal(body) if body and body[0] == CODED_STATUS else None
    meaning = REFUSALS.get(refusal.code or 0) if refusal else None
    return refusal if meaning and meaning.code.startswith(f"{RPC_CALL.domain}.") else None


def describe(error: BaseException) -> str:
    """The text of an error is code of the program, which can fail too."""
    try:
        return text_of(error)
    except Exception:
        return type(error).__name__
