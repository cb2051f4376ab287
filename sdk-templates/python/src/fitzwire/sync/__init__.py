"""The blocking client, for code without asyncio such as Django, Flask and scripts.

It has the methods of the async client, which documents them in full, with `close` for `aclose`. Errors and data
classes are those of `fitzwire`. Ctrl-C cancels a call, as cancelling its task does in the async client.
"""

from .._gen import blocking as _blocking
from .._gen.blocking import *  # noqa: F403
from ._client import Client, connect
from ._consumer import QueueConsumer, QueueHandler, QueueMessage
from ._flow import Flow
from ._items import Items
from ._kv import HeldKey, KvClient, KvTransaction
from ._lease import Lease, LeaseClient, Pager, Subscription
from ._notice import NoticeClient
from ._observer import InventoryObserver
from ._outbox import Outbox
from ._queue import QueueClient
from ._reader import StreamReader
from ._rpc import RpcClient
from ._schedule import ScheduleClient
from ._stream import StreamClient, StreamWriter
from ._subscription import NoticeSubscription
from ._worker import RpcHandler, RpcRequest, RpcWorker

__all__ = [
    "Client",
    "Flow",
    "HeldKey",
    "InventoryObserver",
    "Items",
    "KvClient",
    "KvTransaction",
    "Lease",
    "LeaseClient",
    "NoticeClient",
    "NoticeSubscription",
    "Outbox",
    "Pager",
    "QueueClient",
    "QueueConsumer",
    "QueueHandler",
    "QueueMessage",
    "RpcClient",
    "RpcHandler",
    "RpcRequest",
    "RpcWorker",
    "ScheduleClient",
    "StreamClient",
    "StreamReader",
    "StreamWriter",
    "Subscription",
    "connect",
]
__all__ += _blocking.__all__
