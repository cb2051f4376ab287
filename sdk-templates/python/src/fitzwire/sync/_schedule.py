from __future__ import annotations

from .._base.inherited import listing_inherited
from .._gen.defaults import SUBSCRIPTION_BUFFER
from .._gen.schedule_blocking import BlockingScheduleMethods
from ._notice import NoticeSubscription


@listing_inherited
class ScheduleClient(BlockingScheduleMethods):
    """The blocking form of `fitzwire.ScheduleClient`."""

    def subscribe(self, selector: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> NoticeSubscription:
        """Yields the occurrences whose routes match a selector, with the payload as body."""
        inner = self._connection.run(lambda client: client.schedule.subscribe(selector, buffer=buffer))
        return NoticeSubscription(inner)
