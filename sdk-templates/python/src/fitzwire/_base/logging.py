"""Writes the client's events to the logger `fitzwire`."""

from __future__ import annotations

import logging
import re
import traceback
from typing import Final

from .._gen.names import EventName
from .error import FitzError
from .telemetry import FitzEvent

log: Final = logging.getLogger("fitzwire")

CONTROL: Final = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff]")

WARNINGS: Final[dict[EventName, str]] = {
    "fitz.auth.rejected": "the broker rejected the JWT; retrying: {error}",
    "fitz.connection_outage": "no connection to the broker; retrying (count {count}): {error}",
    "fitz.connection_restored": "connected to the broker again",
    "fitz.notice.rejected": "the broker rejected a notice: {error}",
    "fitz.stream.records_removed": "{count} records were removed before they were read",
    "fitz.stream.consumer_missing": 'no stream consumer feeds this queue: run "fitz contract apply"',
    "fitz.queue.handler_failed": "{error}",
    "fitz.queue.handler_interrupted": "queue handler was interrupted; its job is not completed",
    "fitz.queue.result_ignored": "{error}",
    "fitz.queue.request_failed": "queue request failed: {error}",
    "fitz.queue.stalled": "queue consumer stalled; raising its reservation",
    "fitz.queue.stuck": "queue consumer is stuck: every handler is overdue (count {count})",
    "fitz.queue.consumer_failed": "queue consumer stopped: {error}",
    "fitz.queue.step_overdue": "{error}",
    "fitz.token.refresh_failed": "the token was not refreshed, so the broker will end the session: {error}",
    "fitz.kv.key_permanent": "key is permanent: nobody can hold it until it is deleted",
    "fitz.outbox.resent": "outbox resends messages that may already be stored (count {count})",
    "fitz.outbox.abandoned": "outbox abandoned messages (count {count}): {error}",
}
"""The events that mean lost, repeated or stalled work, with their messages."""

EXPIRED: Final = "the JWT has expired and cannot be renewed; the client is closed: {error}"
"""The message of `fitz.auth.rejected` when the client does not retry."""


def log_event(event: FitzEvent, detail: str, hooked: bool, message: str | None = None) -> None:
    """Logs an event. hooked says whether the program receives it through a hook. message replaces its usual one.

    A program that has not set up logging hears only of WARNINGS, through the handler of last resort.
    """
    error, job_failed = event.error, event.name == "fitz.queue.handler_failed"
    warning = message or WARNINGS.get(event.name)
    level = logging.WARNING if error is not None or warning else logging.DEBUG
    if event.name == "fitz.auth.rejected":
        level = logging.ERROR
    # A held key has the events of a lease, whose names would mislead the reader of a log.
    name = event.name.replace("fitz.lease.", "held key ") if event.route.startswith("kv://") else event.name
    if name == "held key lost":
        name, warning = "held key was lost", "{error}"
        if error and isinstance(error.__cause__, FitzError) and error.__cause__.code == "conn.closed":
            level = logging.DEBUG  # the program has closed the client
    if not log.isEnabledFor(level) or not (log.hasHandlers() or (warning and not hooked)):
        return
    text = (warning or "{error}").format(count=event.count, error=describe(error))
    arguments = (name, event.route, detail, one_line(text))
    record = log.makeRecord(log.name, level, __file__, 0, "%s %r%s: %s", arguments, None, extra={"event": event})
    if error is not None and (job_failed or not isinstance(error, FitzError)):
        record.exc_info = (type(error), error, error.__traceback__)
        # Formatters use this text. Its lines are indented, so that an error's message cannot pass for a log record.
        stack = "".join(traceback.format_exception(error)).rstrip("\n")
        record.exc_text = "\n".join(f"  {one_line(line)}" for line in stack.split("\n"))
    log.handle(record)


def describe(error: BaseException | None) -> str:
    """Returns an error's message, after its type unless it is the SDK's own."""
    if error is None or isinstance(error, FitzError):
        return str(error)
    return "".join(traceback.format_exception_only(error)).strip()


def one_line(text: str) -> str:
    return CONTROL.sub(lambda found: ascii(found[0])[1:-1], text)
