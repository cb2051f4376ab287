"""Carries the causes and the stack trace of a task's error to the rejection of its message."""
# pyright: basic

from __future__ import annotations

from typing import Any, Final

from billiard.einfo import ExceptionInfo, ExceptionWithTraceback

from .._queue.diagnosis import Diagnosis, diagnose
from .._queue.message import explain

__all__ = ["Diagnosis", "diagnose", "diagnosis_of", "explain"]

ATTRIBUTE: Final = "fitz_diagnosis"


def diagnosis_of(result: object) -> Diagnosis | None:
    """Describes the error in a result of Celery's tracer or pool, if there is one.

    The result keeps the description, because an error loses its causes on the way to the main process.
    """
    info: Any = result[1] if isinstance(result, tuple) and len(result) > 1 else result
    if not isinstance(info, ExceptionInfo):
        return None
    if not hasattr(info, ATTRIBUTE):
        error: Any = info.exception
        if isinstance(error, ExceptionWithTraceback):
            error = error.exc
        setattr(info, ATTRIBUTE, diagnose(error, info.traceback))
    return getattr(info, ATTRIBUTE)
