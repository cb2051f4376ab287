"""Typed handles: one for each route, which encodes and decodes its payloads.

    orders = typed.Queue(client, "queue://acme/shop/orders", Order, Receipt)
    id = await orders.send(Order("ada", "tea", 2))

A handle takes a type, which `JsonCodec` maps to JSON, or a `Codec`. Making one sends nothing. Its methods take the
options of the untyped methods of the same names. A value that does not encode, and a body that does not decode, raise
`fitzwire.PayloadError`. `fitzwire.typed.sync` has the same handles for the blocking client.
"""

from .._queue.scope.values import StepJob
from .._values.codec import Codec, JsonCodec
from ._handles import Call, Items, Kv, Notice, Queue, Stream, StreamReader
from ._items import Change, Entry, Job, Pair, Published, Record

__all__ = [
    "Call",
    "Change",
    "Codec",
    "Entry",
    "Items",
    "Job",
    "JsonCodec",
    "Kv",
    "Notice",
    "Pair",
    "Published",
    "Queue",
    "Record",
    "StepJob",
    "Stream",
    "StreamReader",
]
