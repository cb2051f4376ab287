from __future__ import annotations

import fitzwire

from .._base.inherited import listing_inherited
from .._core.window import Data
from .._gen.rpc_blocking import BlockingRpcMethods
from .._gen.serve_options import ServeOptions
from ._handlers import check_handler, handle
from ._worker import RpcHandler, RpcRequest, RpcWorker


@listing_inherited
class RpcClient(BlockingRpcMethods):
    """The blocking form of `fitzwire.RpcClient`."""

    def _serve(self, pattern: str, handler: RpcHandler, options: ServeOptions) -> RpcWorker:
        """Registers a handler that runs in up to concurrency threads, and returns once the broker has confirmed."""
        check_handler(handler)

        async def answer(inner: fitzwire.RpcRequest) -> Data | None:
            request = RpcRequest(inner)
            return await handle(lambda: handler(request), request.cancelled)

        worker = self._connection.run(
            lambda client: client.rpc.serve(pattern, answer, **options), undo=fitzwire.RpcWorker.aclose
        )
        return RpcWorker(worker)
