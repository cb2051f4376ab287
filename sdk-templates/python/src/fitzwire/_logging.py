"""Writes the client's events to the logger `fitzwire`."""

from __future__ import annotations

import logging
import re
import traceback
from typing import Final

from ._error import FitzError
from ._telemetry import FitzEvent

log: Final = logging.getLogger("fitzwire")

CONTROL: Final = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff]")


def log_event(event: FitzEvent, detail: str, hooked: bool) -> None:
    """Logs an event. hooked says whether the program receives it through a hook.

    A program that has not set up logging hears only of failing queue handlers and of stream records that a reader has
    missed, through the handler of last resort.
    """
    error, job_failed = event.error, event.name == "fitz.queue.handler_failed"
    missed = event.name == "fitz.stream.records_removed"
    level = logging.WARNING if error is not None or missed else logging.DEBUG
    if not log.isEnabledFor(level) or not (log.hasHandlers() or ((job_failed or missed) and not hooked)):
        return
    text = f"{event.count} records were removed before they were read" if missed else describe(error)
    arguments = (event.name, event.route, detail, one_line(text))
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
