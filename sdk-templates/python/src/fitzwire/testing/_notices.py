from __future__ import annotations

from .._base.failures import number_of
from .._base.pattern import parse_route, parse_selector
from .._gen.notice import (
    NOTICE_FEED,
    NOTICE_NOTIFY,
    NOTICE_PUBLISH,
    NOTICE_SUBSCRIBE,
    NOTICE_UNSUBSCRIBE,
    NoticeNotify,
    NoticeSubscribeReply,
    NoticeUnsubscribeReply,
)
from .._gen.routes import NOTICE_ROUTES
from .._gen.session import SUB_ENDED, SubEnded
from ._leases import Call, Registration, Session, record


class Notices:
    """The notices of a broker, by the rules of docs/protocol/notice.md."""

    def __init__(self) -> None:
        self._registrations: list[Registration] = []
        self._subscriptions = 0

    def execute(self, session: Session, label: int, type: int, value: bytes) -> bool:
        """Executes a request. False: it is none that an SDK sends for notices."""
        if type == NOTICE_PUBLISH.type:
            request = NOTICE_PUBLISH.request.decode(value)
            route = parse_route(NOTICE_ROUTES, request.route)
            for hit in self._registrations:
                if hit.pattern.matches(route):
                    notice = NoticeNotify(subscription_id=hit.id, concrete_route=request.route, body=request.body)
                    hit.session.send(record(NOTICE_NOTIFY, notice))
        elif type == NOTICE_SUBSCRIBE.type:
            text = NOTICE_SUBSCRIBE.request.decode(value).pattern
            hit = next((one for one in self._registrations if one.session is session and one.selector == text), None)
            if hit is None:
                self._subscriptions += 1
                hit = Registration(session, text, parse_selector(NOTICE_ROUTES, text), self._subscriptions)
                self._registrations.append(hit)
            Call(session, label, NOTICE_SUBSCRIBE).reply(NoticeSubscribeReply(subscription_id=hit.id))
        elif type == NOTICE_UNSUBSCRIBE.type:
            id = NOTICE_UNSUBSCRIBE.request.decode(value).subscription_id
            self._registrations = [one for one in self._registrations if one.session is not session or one.id != id]
            Call(session, label, NOTICE_UNSUBSCRIBE).reply(NoticeUnsubscribeReply())
        else:
            return False
        return True

    def leave(self, session: Session) -> None:
        """Forgets the registrations of a session."""
        self._registrations = [one for one in self._registrations if one.session is not session]

    def end_registrations(self, session: Session) -> None:
        """Ends the registrations of a session, and tells it (W-68)."""
        code = number_of("sub.slow_consumer")
        for ended in self._registrations:
            if ended.session is session:
                end = SubEnded(domain=NOTICE_FEED.domain, subscription_id=ended.id, code=code, dropped=0, reason="")
                session.send(record(SUB_ENDED, end))
        self.leave(session)
