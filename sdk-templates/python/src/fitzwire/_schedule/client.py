from __future__ import annotations

from typing import Final

from .._base.inherited import listing_inherited
from .._base.opening import Opening
from .._core.method import decode_instant
from .._core.registration import Source
from .._core.subscription import Notice, NoticeSubscription, decoders, subscribe
from .._gen import schedule as wire
from .._gen.defaults import SUBSCRIPTION_BUFFER
from .._gen.routes import SCHEDULE_ROUTES
from .._gen.schedule_methods import ScheduleMethods

OCCURRENCES: Final = Source(
    wire.SCHEDULE_FEED,
    decoders(wire.SCHEDULE_NOTIFY, SCHEDULE_ROUTES, lambda push: Notice(push.concrete_route, push.payload))
    | decoders(
        wire.SCHEDULE_DUE,
        SCHEDULE_ROUTES,
        lambda push: Notice(push.concrete_route, push.payload, due=decode_instant(push.due_at)),
    ),
)


@listing_inherited
class ScheduleClient(ScheduleMethods):
    """Keeps cron definitions in the broker and receives their occurrences.

    Definitions are durable; an occurrence is live, like a notice.
    """

    def subscribe(self, selector: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> Opening[NoticeSubscription]:
        """Yields the occurrences whose routes match a selector such as `schedule://acme/**`, with the payload as body.

        The subscription is restored and has gaps, like one to notices; an occurrence in a gap is not redelivered.
        """
        buffer = SUBSCRIPTION_BUFFER if buffer is None else buffer
        return Opening(subscribe(self._engine, OCCURRENCES, selector, buffer))
