from __future__ import annotations

import sys
from collections.abc import AsyncGenerator
from datetime import timedelta
from math import ceil, inf

from ._calls import Outgoing
from ._clock import TICK, Seconds
from ._codec import encode_record
from ._failures import invalid
from ._gen.bounds import RPC_BUDGET_MS_MAX, RPC_WORKER_CREDIT_MAX, SDK_FRAME_OVERHEAD
from ._gen.defaults import RPC_CONCURRENCY
from ._gen.rpc import RPC_CALL, RpcBudgetExt, RpcCallRequest
from ._gen.rpc_methods import RpcMethods
from ._handle import Opening
from ._invocation import RpcHandler
from ._options import check_number, seconds_of
from ._session import check, encode
from ._stream import Stream
from ._window import bytes_of
from ._worker import RPC_SERVE, Worker


class RpcClient(RpcMethods):
    """Calls workers and serves calls. A call goes to one worker, at most once."""

    async def call(
        self, route: str, body: bytes | bytearray | memoryview | str, *, timeout: Seconds | timedelta | None = None
    ) -> bytes:
        """Returns the answer of one worker of the route, all its frames joined. A text is sent as UTF-8.

        The timeout, by default the request timeout, limits the whole call and is the budget of its handler; the broker
        allows at most its rpc_deadline_ms. Cancelling the task cancels the call.

        It fails with `rpc.route_not_registered` when there is no worker, and with `rpc.backend_error` when the handler
        has failed. A call is never repeated: the `outcome` of its error says whether a worker may have run it.
        """
        limit = self._engine.request_timeout if timeout is None else seconds_of(timeout)
        return b"".join([frame async for frame in self._frames(route, body, limit, joined=True)])

    def stream(
        self, route: str, body: bytes | bytearray | memoryview | str, *, timeout: Seconds | timedelta | None = None
    ) -> AsyncGenerator[bytes, None]:
        """Is `call` with the frames as they come. Without a timeout it lasts while frames keep coming.

        The call is made with the first read. It is cancelled when a read is, or when the generator is closed or
        dropped, as by leaving `async for frame in client.rpc.stream(...)`.

        Nothing slows the worker down. A loop that falls far behind fails with `request.overload`, and the broker fails
        a call whose connection is too slow for the frames (P-19).
        """
        return self._frames(route, body, inf if timeout is None else seconds_of(timeout), joined=False)

    def serve(self, pattern: str, handler: RpcHandler, *, concurrency: int = RPC_CONCURRENCY) -> Opening[RpcWorker]:
        """Registers a handler for the routes that match a pattern such as `rpc://acme/images/**`.

        It returns when the broker has confirmed that. Calls are spread evenly over all workers that match; those beyond
        the concurrency wait in the broker. A handler that is cancelled must end, or the session is closed (P-32).
        """
        return Opening(self._engine.operation(RPC_SERVE, pattern, self._serve(pattern, handler, concurrency)))

    async def _serve(self, pattern: str, handler: RpcHandler, concurrency: int) -> RpcWorker:
        check(RPC_SERVE, pattern)
        check_number("concurrency", concurrency, 1, RPC_WORKER_CREDIT_MAX)
        worker = Worker(self._engine, pattern, handler, concurrency)
        await worker.start()
        return RpcWorker(worker)

    async def _frames(
        self, route: str, body: bytes | bytearray | memoryview | str, timeout: Seconds, joined: bool
    ) -> AsyncGenerator[bytes, None]:
        with self._engine.operating(RPC_CALL, route):
            # Frames are bounded by their bytes, not by their number (P-42).
            call = Outgoing(Stream(self._engine.check_process, sys.maxsize, lambda unread, _: unread, lambda _: None))
            try:
                await self._send(call, route, bytes_of(body), timeout)
                async for frame in call.frames:
                    if not joined:
                        call.unread -= len(frame) + SDK_FRAME_OVERHEAD
                    yield frame
            finally:
                call.cancel()

    async def _send(self, call: Outgoing, route: str, body: bytes, timeout: Seconds) -> None:
        """Hands a call to a session (P-40, P-41)."""
        if not timeout > 0:
            raise invalid(f"timeout must be above 0 s, not {timeout}")
        clock, window = self._engine.clock, self._engine.window
        due = clock.now() + timeout

        def message() -> bytes:
            left = min(max(due - clock.now() - TICK, 0) * 1000, RPC_BUDGET_MS_MAX)
            ext = RpcBudgetExt(budget=ceil(left)) if due < inf else None
            request = RpcCallRequest(call_id=call.id, route=route, body=body, ext=ext)
            return encode_record(RPC_CALL.type, encode(RPC_CALL, request))

        def attempt() -> bool:
            if (session := window.vacant()) is None:
                return False
            session.calls.check_support()
            call.id = session.calls.next_id()
            window.charge(session, message())
            call.session, session.calls.outgoing[call.id] = session, call
            if due < inf:
                call.stop_timer = clock.call_later(due - clock.now(), call.overdue)
            return True

        size = len(message())  # which checks route and body first
        if not attempt():
            await window.wait(size, attempt, timeout)


class RpcWorker:
    """Serves the calls of a pattern, in every session of its client, until it is drained or closed.

    The end of `async with` drains it, and closes it when that is cancelled.
    """

    def __init__(self, worker: Worker) -> None:
        self.pattern: str = worker.pattern
        """What is served."""
        self._worker = worker

    async def drain(self) -> None:
        """Ends the worker in order: it gets no new calls, and those that it has are finished.

        When this is cancelled, the handlers go on until `aclose`.
        """
        await self._worker.finish()

    async def aclose(self) -> None:
        """Ends the worker at once: its handlers are cancelled, and their calls fail with `rpc.worker_not_found`.

        It does not wait for the handlers.
        """
        self._worker.close()

    async def __aenter__(self) -> RpcWorker:
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            await self.drain()
        finally:
            self._worker.close()
