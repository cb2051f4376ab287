"""The kombu transport."""
# pyright: basic

from __future__ import annotations

import logging
import time
from contextlib import suppress
from functools import cache
from importlib.metadata import PackageNotFoundError, version
from ssl import SSLContext
from typing import Any, Final

from kombu.transport import virtual

import fitzwire

from ._channel import Channel, await_settled
from ._inbox import Delivery
from ._session import Session
from ._settings import Settings, invalid, masked, read_settings
from ._worker import fail_worker, is_failing, is_source

LOG: Final = logging.getLogger("fitzwire.celery")

CONNECTION_ERRORS: Final = (fitzwire.ConnectionError, fitzwire.TimeoutError, fitzwire.AuthError, fitzwire.ProtocolError)
CHANNEL_ERRORS: Final = (fitzwire.ServerError, fitzwire.OverloadedError)


class Transport(virtual.Transport):
    """A connection for kombu. The SDK reconnects underneath it, so Celery keeps its tasks through an outage."""

    Channel = Channel
    driver_type = "fitz"
    driver_name = "fitzwire"
    can_parse_url = True
    implements = virtual.Transport.implements.extend(
        asynchronous=True, exchange_type=frozenset(["direct", "topic", "fanout"])
    )
    connection_errors = (*virtual.Transport.connection_errors, *CONNECTION_ERRORS, fitzwire.SubscriptionLost)
    channel_errors = (*virtual.Transport.channel_errors, *CHANNEL_ERRORS)

    channels: Any
    client: Any

    def __init__(self, client: Any, **options: Any) -> None:
        super().__init__(client, **options)
        self._session: Session | None = None
        self._hub: Any = None

    @property
    def session(self) -> Session:
        """The state of this connection. A forked child starts afresh, and leaves the parent's alone."""
        if self._session is None or not self._session.link.runner.alive:
            for channel in self.channels:
                channel.disown()
            self._session, self._hub = Session(settings_of(self.client)), None
        return self._session

    @property
    def is_open_here(self) -> bool:
        return self._session is not None and self._session.link.runner.alive

    def driver_version(self) -> str:
        try:
            return version("fitzwire")
        except PackageNotFoundError:
            return "N/A"

    def as_uri(self, uri: str, include_password: bool = False, mask: str = "**") -> str:
        urls = urls_of(self.client)
        return urls if include_password else masked(urls, mask)

    def establish_connection(self) -> Any:
        async def check(_: fitzwire.Client) -> None:
            """`persist` calls it once there is a session."""

        settings = self.session.settings
        try:
            self.session.link.persist_blocking(check, settings.outage_timeout)
        except fitzwire.AuthError as error:
            if settings.endpoint.has_expired(error) and is_source(settings.endpoint) and not is_failing():
                fail_worker()  # Celery would keep reconnecting
                LOG.critical("this worker's JWT has expired and cannot be renewed, so it shuts down: %s", error)
            raise
        return self

    def close_connection(self, connection: Any) -> None:
        session = self._session if self.is_open_here else None
        try:
            super().close_connection(connection)
            if session is not None:
                session.link.runner.run(session.close())
        finally:
            self.unregister_from_event_loop(connection, self._hub)
            if self._session is not None and "inbox" in vars(self._session):
                self._session.inbox.close()
            self._session = None

    def register_with_event_loop(self, connection: Any, loop: Any) -> None:
        inbox = self.session.inbox
        self._hub = loop
        loop.add_reader(inbox.bell.fileno(), self._on_readable)
        inbox.ring()

    def unregister_from_event_loop(self, connection: Any, loop: Any) -> None:
        if self._hub is not None and self.is_open_here:
            self._hub.remove(self.session.inbox.bell.fileno())
        self._hub = None

    def _on_readable(self) -> None:
        """Delivers the messages that have arrived. Later ones wait, so that the event loop gets on with its work."""
        inbox = self.session.inbox
        inbox.wait(0)
        try:
            for _ in range(len(inbox.items)):
                self._deliver_next()
        except BaseException:
            inbox.ring()  # for the rest
            raise

    def drain_events(self, connection: Any, timeout: float | None = None, **_: Any) -> None:
        """Waits for a message and delivers it. It is only one, because callers count messages by their calls."""
        inbox, began = self.session.inbox, time.monotonic()
        while not self._deliver_next():
            left = None if timeout is None else began + timeout - time.monotonic()
            if left is not None and left <= 0:
                raise TimeoutError("no message within the timeout")
            inbox.wait(left)
        if self._hub is not None and inbox.items:
            inbox.ring()

    def _deliver_next(self) -> bool:
        """Returns whether a consumer got a message."""
        items = self.session.inbox.items
        while items:
            if isinstance(item := items.popleft(), Exception):
                raise item
            channel_id, _, tag = item.consumer_tag.partition("/")
            owners = (one for one in self.channels if str(one.channel_id) == channel_id and tag in one.consumers)
            if (channel := next(owners, None)) is None:
                self.session.link.runner.post(item.decide, "release")
            elif channel.deliver(tag, item):
                return True
        return False

    def release_undrained(self, consumer_tag: str) -> None:
        """Releases the messages that have arrived for a cancelled consumer."""
        runner, items = self.session.link.runner, self.session.inbox.items
        orphans = [one for one in list(items) if isinstance(one, Delivery) and one.consumer_tag == consumer_tag]
        for delivery in orphans:
            with suppress(ValueError):  # another thread has just drained it
                items.remove(delivery)
                runner.post(delivery.decide, "release")
        if orphans:
            runner.run(await_settled(orphans))


def urls_of(connection: Any) -> str:
    """Returns all URLs of a kombu connection, because the SDK chooses among them itself."""
    if connection.alt:
        return ";".join(connection.alt)
    if "://" in (host := connection.hostname or ""):
        return host
    scheme = "fitzs" if connection.transport_cls == "fitzs" else "fitz"
    return f"{scheme}://{host}:{connection.port}" if connection.port else f"{scheme}://{host}"


def settings_of(connection: Any) -> Settings:
    """Adds Celery's `broker_password` and `broker_use_ssl` to the transport options."""
    urls, options = urls_of(connection), dict(connection.transport_options)
    if connection.password and "@" not in urls:
        options.setdefault("token", connection.password)
    if isinstance(connection.ssl, SSLContext):
        options.setdefault("ssl", connection.ssl)
    elif connection.ssl and (connection.ssl is not True or not urls.startswith("fitzs:")):
        raise invalid("for TLS use a fitzs:// URL, and an ssl.SSLContext as the transport option ssl")
    if "priority_steps" in options and "lowest_priority_first" not in options:
        warn_about_priorities()
    return read_settings(urls, options)


@cache
def warn_about_priorities() -> None:
    LOG.warning("Fitz runs higher priorities first. For the order of Redis, set the option lowest_priority_first")
