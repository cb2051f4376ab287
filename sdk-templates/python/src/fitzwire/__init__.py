"""Client of the Fitz broker: leases, notices, calls, KV, queues, streams and schedules."""

from ._address import Address
from ._attachment import Attachment
from ._client import Client, ClientStats, connect
from ._clock import Clock, Seconds
from ._commit import Commit
from ._consumer import QueueConsumer, QueueHandler
from ._engine import ConnStatus
from ._entry import KvEntry
from ._error import FitzError, LeaseLost, SubscriptionLost
from ._gen import errors as _errors
from ._gen import methods as _methods
from ._gen.errors import *  # noqa: F403
from ._gen.methods import *  # noqa: F403
from ._gen.names import (
    ConnState,
    ErrorCode,
    EventName,
    LeaseLostReason,
    LeaseState,
    ObserverState,
    OperationName,
    Outcome,
    Retry,
    StaleReason,
    SubscriptionLostReason,
)
from ._gen.telemetry import Attribute, Metric
from ._handle import Lease
from ._inventory import Inventory
from ._invocation import RpcHandler, RpcRequest
from ._kv import KvChange, KvClient, KvPair, KvTransaction
from ._lease import LeaseClient
from ._levels import Level
from ._list import Cursor, LeaseChange, LeaseEntry, Page, Pager
from ._logs import StreamClient, StreamEntry, StreamInfo, StreamWriter
from ._message import QueueMessage
from ._notice import NoticeClient
from ._observer import (
    Added,
    Changed,
    Fresh,
    InventoryChange,
    InventoryObserver,
    ObserveOptions,
    ObserverStatus,
    Removed,
    Reset,
    Stale,
)
from ._opening import Opening
from ._options import Options, TokenSource
from ._outbox import Outbox, OutboxCounts, OutboxFull, OutboxInDoubt
from ._publisher import NoticeRefusal
from ._queue import QueueClient
from ._reader import StreamReader, StreamRecord
from ._restored import Notice, NoticeEvent, NoticeGap, NoticeSubscription, QueueBacklog
from ._rpc import RpcClient, RpcWorker
from ._schedule import ScheduleClient
from ._selector import Selector
from ._subscription import Subscription
from ._telemetry import FitzEvent, Hooks, OperationInfo
from ._transport import Dial, Dialling, Receiver, Transport

__all__ = [
    "Added",
    "Address",
    "Attachment",
    "Attribute",
    "Changed",
    "Client",
    "ClientStats",
    "Clock",
    "Commit",
    "ConnState",
    "ConnStatus",
    "Cursor",
    "Dial",
    "Dialling",
    "ErrorCode",
    "EventName",
    "FitzError",
    "FitzEvent",
    "Fresh",
    "Hooks",
    "Inventory",
    "InventoryChange",
    "InventoryObserver",
    "KvChange",
    "KvClient",
    "KvEntry",
    "KvPair",
    "KvTransaction",
    "Lease",
    "LeaseChange",
    "LeaseClient",
    "LeaseEntry",
    "LeaseLost",
    "LeaseLostReason",
    "LeaseState",
    "Level",
    "Metric",
    "Notice",
    "NoticeClient",
    "NoticeEvent",
    "NoticeGap",
    "NoticeRefusal",
    "NoticeSubscription",
    "ObserveOptions",
    "ObserverState",
    "ObserverStatus",
    "Opening",
    "OperationInfo",
    "OperationName",
    "Options",
    "Outbox",
    "OutboxCounts",
    "OutboxFull",
    "OutboxInDoubt",
    "Outcome",
    "Page",
    "Pager",
    "QueueBacklog",
    "QueueClient",
    "QueueConsumer",
    "QueueHandler",
    "QueueMessage",
    "Receiver",
    "Removed",
    "Reset",
    "Retry",
    "RpcClient",
    "RpcHandler",
    "RpcRequest",
    "RpcWorker",
    "ScheduleClient",
    "Seconds",
    "Selector",
    "Stale",
    "StaleReason",
    "StreamClient",
    "StreamEntry",
    "StreamInfo",
    "StreamReader",
    "StreamRecord",
    "StreamWriter",
    "Subscription",
    "SubscriptionLost",
    "SubscriptionLostReason",
    "TokenSource",
    "Transport",
    "connect",
]
__all__ += _errors.__all__
__all__ += _methods.__all__
