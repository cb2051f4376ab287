from __future__ import annotations

from typing import TypeVar

import fitzwire

from .._core import subscription
from .._core.subscription import Notice, NoticeGap
from ._items import Items
from ._loop import Background

T = TypeVar("T")


class RestoredSubscription(Items[T | NoticeGap]):
    """Yields items, and gaps where some may be missing. It resumes after a reconnect."""

    def __init__(self, inner: subscription.RestoredSubscription[T]) -> None:
        super().__init__(Background.current(), inner)
        self.pattern: str = inner.pattern
        """What was subscribed to."""


class NoticeSubscription(RestoredSubscription[Notice]):
    """Yields notices, and gaps where some may be missing. It resumes after a reconnect."""

    def __init__(self, inner: fitzwire.NoticeSubscription) -> None:
        super().__init__(inner)
