from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeAlias

from ._clock import Seconds
from ._codec import Refusal
from ._error import FitzError
from ._failures import coded, failure, invalid, named, text_of
from ._gen.bounds import RPC_RESPONSE_BODY_MAX
from ._gen.errors import REFUSALS
from ._gen.rpc import RPC_CALL, RPC_CANCEL, RPC_RESPONSE, RpcCancel, RpcInvoke, RpcNoteDone, RpcResponse
from ._gen.session import CODED_STATUS, decode_refusal
from ._session import Session, record
from ._telemetry import FitzEvent
from ._window import bytes_of


class RpcRequest:
    """A call as its handler sees it."""

    def __init__(self, invocation: Invocation, invoke: RpcInvoke) -> None:
        self.route: str = invoke.route
        self.body: bytes = invoke.body
        self.budget: Seconds | None = None if invoke.ext is None else max(invoke.ext.budget, 1) / 1000
        """Time that was left when the broker passed the call on. None: the caller has set no limit."""
        self._invocation = invocation

    async def send(self, body: bytes | bytearray | memoryview | str) -> None:
        """Sends a frame of the answer ahead of the result.

        It waits while the broker is far behind, but never for the caller (P-19). The body is copied, a text as UTF-8. A
        frame that still waits when its handler ends is not sent. Once that is cancelled, it raises CancelledError.
        """
        try:
            await self._invocation.send(frame_of(body))
        except FitzError as error:
            if self._invocation.cancelled:
                raise asyncio.CancelledError from None
            raise named("rpc.send", self.route, error) from error.__cause__


RpcHandler: TypeAlias = Callable[[RpcRequest], Awaitable[bytes | bytearray | memoryview | str | None]]
"""Serves one call, in a task of its own. What it returns is the last frame of the answer, a text as UTF-8. The text of
what it raises reaches the caller as `rpc.backend_error`.

The task is cancelled when the call is cancelled or past its deadline, or the session or the worker ends. It should then
end. Until it does, it occupies one slot of the worker's concurrency.
"""


class Invocation:
    """A call that this client answers."""

    def __init__(self, session: Session, invoke: RpcInvoke) -> None:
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
        result = None if self.cancelled else await handler(RpcRequest(self, self._invoke))
        return b"" if result is None else frame_of(result)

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
        def attempt() -> bool:
            if self.cancelled or self._over:
                raise failure("handle.stale", "the handler has ended")
            if room := self._window.has_room():
                self._frame(body, last=False)
            return room

        self._session.engine.check_process()
        if attempt():
            return await self._window.pace()
        self._waiting += 1
        try:
            await self._window.wait(len(body), attempt)
        finally:
            self._waiting -= 1

    def _frame(self, body: bytes, last: bool) -> None:
        """A frame gets its number when it is sent, so that one that is given up leaves no gap."""
        frame = RpcResponse(call_id=self._invoke.call_id, sequence=self._sequence, last=last, body=body)
        self._window.charge(self._session, record(RPC_RESPONSE, frame))
        self._sequence += 1

    def finish(self, last: bytes | None) -> None:
        """Sends the last frame, unless that was done, and 304 (P-38)."""
        session, id = self._session, self._invoke.call_id
        self._over = True
        session.calls.invocations.pop(id, None)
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


def frame_of(content: bytes | bytearray | memoryview | str) -> bytes:
    body = bytes_of(content)
    if len(body) > RPC_RESPONSE_BODY_MAX:
        raise invalid(f"a frame has at most {RPC_RESPONSE_BODY_MAX} bytes, not {len(body)}")
    return body


def describe(error: BaseException) -> str:
    """The text of an error is code of the program, which can fail too."""
    try:
        return text_of(error)
    except Exception:
        return type(error).__name__
