"""Client of the Fitz broker: leases, notices, calls, KV, queues, streams and schedules."""

from ._base.clock import Clock, Seconds
from ._base.error import FitzError, LeaseLost, SubscriptionLost
from ._base.opening import Opening
from ._base.telemetry import FitzEvent, Hooks, OperationInfo, ProcessInfo, StepInfo
from ._client import Client, ClientStats, connect
from ._commit.client import Commit
from ._core.address import Address
from ._core.engine import ConnStatus
from ._core.options import Options, TokenSource
from ._core.subscription import Notice, NoticeEvent, NoticeGap, NoticeSubscription, QueueBacklog
from ._core.transport import Dial, Dialling, Receiver, Transport
from ._durable.levels import Level
from ._durable.records import StreamEntry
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
from ._gen.observe_options import ObserveOptions
from ._gen.telemetry import Attribute, Metric
from ._kv.client import KvClient
from ._kv.entry import KvEntry
from ._kv.held import HeldKey
from ._kv.transaction import KvPair, KvTransaction
from ._kv.watch import KvChange
from ._lease.client import LeaseClient
from ._lease.handle import Lease
from ._lease.inventory import Inventory
from ._lease.list import Cursor, LeaseChange, LeaseEntry, Page, Pager
from ._lease.observer import (
    Added,
    Changed,
    Fresh,
    InventoryChange,
    InventoryObserver,
    ObserverStatus,
    Removed,
    Reset,
    Stale,
)
from ._lease.selector import Selector
from ._lease.subscription import Subscription
from ._notice.client import NoticeClient
from ._notice.publisher import NoticeRefusal
from ._queue.client import QueueClient
from ._queue.consumer import QueueConsumer, QueueHandler
from ._queue.message import QueueMessage
from ._queue.outbox import Outbox, OutboxCounts
from ._queue.outbox_words import OutboxFull, OutboxInDoubt
from ._queue.scope.errors import FinalError, FlowCancelled, StepFailed
from ._queue.scope.flow import Flow
from ._queue.scope.values import FlowSignal
from ._rpc.client import RpcClient
from ._rpc.invocation import RpcHandler, RpcRequest
from ._rpc.worker import RpcWorker
from ._schedule.client import ScheduleClient
from ._stream.client import StreamClient, StreamInfo, StreamWriter
from ._stream.reader import StreamReader, StreamRecord
from ._transfer.attachment import Attachment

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
    "FinalError",
    "FitzError",
    "FitzEvent",
    "Flow",
    "FlowCancelled",
    "FlowSignal",
    "Fresh",
    "HeldKey",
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
    "ProcessInfo",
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
    "StepFailed",
    "StepInfo",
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
