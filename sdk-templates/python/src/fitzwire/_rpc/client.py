from __future__ import annotations

from collections.abc import AsyncGenerator, Mapping
from datetime import timedelta
from math import inf

from .._base.awaiting import check_async
from .._base.clock import Seconds
from .._base.inherited import listing_inherited
from .._base.opening import Opening
from .._core.options import seconds_of
from .._core.session import check
from .._gen import rpc_signatures as generated
from .._gen.serve_options import CheckedServeOptions, ServeOptions
from .._transfer.attachment import Content, Writable
from .caller import frames
from .invocation import RpcHandler
from .worker import RPC_SERVE, RpcWorker, Worker


@listing_inherited
class RpcClient(generated.RpcClient):
    """Calls workers and serves calls. A call goes to one worker, at most once."""

    async def call(
        self,
        route: str,
        body: bytes | bytearray | memoryview | str,
        *,
        timeout: Seconds | timedelta | None = None,
        upload: Content | None = None,
        download: Writable | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> bytes:
        """Returns the answer of one worker of the route, all its frames joined. A string is sent as UTF-8.

        The timeout, by default the request timeout, limits the whole call and is the budget of its handler; the broker
        allows at most its rpc_deadline_ms. Cancelling the task cancels the call.

        It fails with `rpc.route_not_registered` when there is no worker, and with `rpc.backend_error` when the handler
        has failed. The `outcome` of its error says whether a worker may have run it. The client resends a call only if
        a draining broker has rejected it.

        headers: Strings that the handler reads from its request: at most 32 (rpc_headers_max), and 8 KiB in all.
        upload: A source as for `Client.upload`, which the handler reads as its request's `attachment` while it is being
        sent. Only a worker with the option attachments gets such a call.
        download: A binary file, blocking or async, that receives what the handler passes to its request's `upload`. It
        is flushed and not closed, and after an error it may hold only a part.

        With upload or download there is no default timeout: the call lasts while frames or blocks keep coming.
        """
        default = self._engine.request_timeout if upload is None and download is None else inf
        limit = default if timeout is None else seconds_of(timeout)
        answer = frames(self._engine, route, body, limit, upload, download, headers, joined=True)
        return b"".join([frame async for frame in answer])

    def stream(
        self,
        route: str,
        body: bytes | bytearray | memoryview | str,
        *,
        timeout: Seconds | timedelta | None = None,
        upload: Content | None = None,
        download: Writable | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> AsyncGenerator[bytes, None]:
        """Makes a call like `call`, and yields its frames. Without a timeout it lasts while frames keep coming.

        The call is made with the first read. It is cancelled when a read is, or when the generator is closed or
        dropped, as by leaving `async for frame in client.rpc.stream(...)`.

        Nothing slows the worker down. A loop that is far too slow fails with `request.overload`, and the broker fails
        a call whose connection is too slow for the frames.
        """
        limit = inf if timeout is None else seconds_of(timeout)
        return frames(self._engine, route, body, limit, upload, download, headers, joined=False)

    def _serve(self, pattern: str, handler: RpcHandler, options: ServeOptions) -> Opening[RpcWorker]:
        """Registers a handler for the routes that match a pattern such as `rpc://acme/images/**`.

        It returns when the broker has confirmed that. Calls are spread evenly over all workers that match; those beyond
        the concurrency wait in the broker. A handler that is cancelled must end, or the session is closed.
        """

        async def start() -> RpcWorker:
            check(RPC_SERVE, pattern)
            check_async(handler)
            worker = Worker(self._engine, pattern, handler, CheckedServeOptions(options))
            await worker.start()
            return RpcWorker(worker)

        return Opening(self._engine.operation(RPC_SERVE, pattern, start()))
