"""The causes and the stack trace that a retry or a rejection carries (Q-203)."""

from __future__ import annotations

import traceback
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Final, cast

from .._base.codec import SURROGATE, fit_text
from .._gen.bounds import QUEUE_REASON_BYTES_MAX, QUEUE_TRACE_BYTES_MAX

CUT: Final = "\n...\n"

CAUSES_MAX: Final = 10_000
"""Ends a chain whose errors make up their causes on demand."""

CUT_LINE_BYTES: Final = 255
"""What is left of each cause if they do not all fit."""


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """Both texts are valid UTF-8, and within their limits."""

    causes: str
    trace: str


def diagnose(error: BaseException, trace: str | None = None) -> Diagnosis:
    """Describes an error. trace replaces its own, which is lost when an error comes from another process."""
    causes = fit_causes([line_of(cause) for cause in islice(causes_of(error), CAUSES_MAX)])
    trace = trace_of(error) if trace is None else trace
    return Diagnosis(causes, cut_middle(trace.rstrip("\n"), QUEUE_TRACE_BYTES_MAX))


def fit_causes(lines: list[str]) -> str:
    """Joins lines within the limit. It keeps the last one, which is the root cause."""
    whole = SURROGATE.sub("\ufffd", "\n".join(lines))
    if len(whole.encode()) <= QUEUE_REASON_BYTES_MAX:
        return whole
    *outer, root = [fit_text(line, CUT_LINE_BYTES) for line in lines]
    kept, room = list[str](), QUEUE_REASON_BYTES_MAX - len(root.encode())
    for line in outer:
        room -= len(line.encode()) + 1
        if room < 0:
            break
        kept.append(line)
    return "\n".join([*kept, root])


def causes_of(error: BaseException) -> Iterator[BaseException]:
    """Yields each error that an error wraps or groups once, depth first."""
    pending, seen = parts_of(error)[::-1], {id(error)}
    while pending:
        if id(one := pending.pop()) not in seen:
            seen.add(id(one))
            yield one
            pending.extend(reversed(parts_of(one)))


def parts_of(error: BaseException) -> list[BaseException]:
    try:
        parts = [error.__cause__, None if error.__suppress_context__ else error.__context__]
        if isinstance(error, BaseExceptionGroup):
            parts.extend(cast("BaseExceptionGroup[BaseException]", error).exceptions)
    except Exception:  # a subclass can replace these attributes
        return []
    return [part for part in parts if isinstance(part, BaseException)]


def line_of(error: BaseException) -> str:
    try:
        message = " ".join(str(error)[:QUEUE_REASON_BYTES_MAX].splitlines())
    except Exception:
        message = "<exception str() failed>"  # as in a traceback
    return f"{type(error).__name__}: {message}" if message else type(error).__name__


def trace_of(error: BaseException) -> str:
    try:
        return "".join(traceback.format_exception(error))
    except Exception:  # an attribute that raises, or groups that are nested too deeply
        return "".join([*traceback.format_tb(error.__traceback__), line_of(error)])


def cut_middle(text: str, limit: int) -> str:
    """Returns text as valid UTF-8 of at most limit bytes, with a line `...` in place of its middle."""
    data = SURROGATE.sub("\ufffd", text).encode()
    if len(data) <= limit:
        return data.decode()
    if (half := (limit - len(CUT)) // 2) <= 0:
        return ""
    return data[:half].decode(errors="ignore") + CUT + data[-half:].decode(errors="ignore")
