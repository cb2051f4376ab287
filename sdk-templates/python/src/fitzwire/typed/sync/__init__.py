"""The typed handles of the blocking client. `fitzwire.typed` documents them, and has the codecs and the item types."""

from ._handles import Call, Kv, Notice, Queue, Stream
from ._iterators import Items, StreamReader

__all__ = ["Call", "Items", "Kv", "Notice", "Queue", "Stream", "StreamReader"]
