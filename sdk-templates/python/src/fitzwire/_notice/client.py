from __future__ import annotations

from dataclasses import replace
from typing import Final

from .._base.inherited import listing_inherited
from .._base.opening import Opening
from .._base.operation import Named
from .._core.registration import Source
from .._core.subscription import Notice, NoticeEvent, NoticeGap, NoticeSubscription, decoders, subscribe
from .._core.window import bytes_of
from .._gen.defaults import SUBSCRIPTION_BUFFER
from .._gen.names import OperationName
from .._gen.notice import (
    NOTICE_FEED,
    NOTICE_LOST,
    NOTICE_NOTIFY,
    NOTICE_PUBLISH,
    NoticePublishRequest,
    NoticeSubscribeRequest,
)
from .._gen.notice_methods import NoticeMethods
from .._gen.routes import NOTICE_ROUTES
from .publisher import NoticeRefusal, Publisher


@listing_inherited
class NoticeClient(NoticeMethods):
    """Publishes and subscribes. Notices are live: delivered at most once, and never stored."""

    async def publish(self, route: str, body: bytes | bytearray | memoryview | str) -> None:
        """Hands a notice to the session.

        It does not wait for the broker, unless that has a large backlog; `flush` reports whether it took the notice.
        The body is copied, a string as UTF-8. Notices are sent in the order in which their calls begin to run. That of
        a cancelled call may have been sent before, and is never sent later.

        A rejected notice is logged. If the permission was missing, the next publish to that route raises Unauthorized
        and sends nothing, unless `flush` has returned the rejection.
        """
        await self._engine.operation(NOTICE_PUBLISH, route, self._publish(route, body), sent=1)

    async def flush(self) -> list[NoticeRefusal]:
        """Waits until the broker has accepted or rejected every notice that was published before.

        Returns the rejections since the last `flush`. It fails once with `conn.lost` when a session has ended before
        that was known.
        """
        name: OperationName = "notice.flush"
        op = Named(name=name, domain=NOTICE_PUBLISH.domain)
        return await self._engine.operation(op, "", self._engine.state(Publisher).flush())

    def subscribe(
        self, pattern: str, *, buffer: int | None = SUBSCRIPTION_BUFFER, no_echo: bool | None = False
    ) -> Opening[NoticeSubscription]:
        """Yields the notices whose routes match a pattern such as `notice://acme/builds/**`, from now on.

        When more than the buffer holds stay unread, the oldest are dropped. After a reconnect the subscription resumes
        automatically. Both leave a gap. What the broker drops for a slow connection is a gap too.

        With `no_echo` the broker leaves out the notices that this client publishes, also after a reconnect.
        """
        return Opening(subscribe(self._engine, NO_ECHO if no_echo else NOTICES, pattern, buffer))

    async def _publish(self, route: str, body: bytes | bytearray | memoryview | str) -> None:
        request = NoticePublishRequest(route=route, body=bytes_of(body))
        await self._engine.state(Publisher).publish(request)


def decode_lost(value: bytes) -> tuple[int, NoticeEvent]:
    message = NOTICE_LOST.decode(value)
    return message.subscription_id, NoticeGap("overflow", message.count)


NOTICES: Final = Source(
    NOTICE_FEED,
    decoders(NOTICE_NOTIFY, NOTICE_ROUTES, lambda push: Notice(push.concrete_route, push.body))
    | {NOTICE_LOST.type: decode_lost},
)


def begin_no_echo(pattern: str) -> NoticeSubscribeRequest:
    return NoticeSubscribeRequest(pattern=pattern, no_echo=True)


NO_ECHO: Final = Source(replace(NOTICE_FEED, variant="no_echo", begin=begin_no_echo), NOTICES.decoders)
