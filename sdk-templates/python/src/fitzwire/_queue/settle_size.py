"""The sizes that decide what fits one SETTLE."""

from __future__ import annotations

from typing import Final

from .._base.codec import cut_text
from .._base.failures import invalid
from .._core.session import Session
from .._gen.bounds import RECORD_VALUE_MAX
from .._gen.queue import QueueFailStepRequest, QueueSettlement
from .._transfer.values import check_value, is_large
from .diagnosis import cut_middle

SETTLEMENT_BYTES: Final = 39
"""The size of a settlement with a delay, not counting the text of its reason."""

TOKEN_BYTES: Final = 8

RESULT_BYTES: Final = 9
"""What a result adds to a SETTLE besides its bytes: its index, flag and length."""

UNSTARTED_BYTES: Final = 8
"""What the mark of an unstarted release adds to a SETTLE beyond the delay, which a release lacks."""

UNDECODABLE_BYTES: Final = 15
"""At most what `undecodable` adds to a SETTLE: its index, flags and value, and the start of their list."""

PAUSE_BYTES: Final = 23
"""At most what a pause adds to a SETTLE: its index, flags and values, and the start of their list."""

DIAGNOSIS_BYTES: Final = 25
"""At most what causes and a trace add to a SETTLE besides their texts, including the start of their list."""

LARGE_RESULT_BYTES: Final = 41
"""At most what a large result adds to a SETTLE: its index, flags and file, and the start of their list."""

DIVERGENCE_BYTES: Final = 31
"""At most what a divergence adds to a SETTLE besides its names, including the start of their list."""

REQUEST_BYTES: Final = 37
"""Room for what a SETTLE adds to its route and settlements: lengths, record headers and the correlation ID."""


def settle_room(session: Session, route: str) -> float:
    """Returns how many bytes one SETTLE has for its settlements."""
    return min(RECORD_VALUE_MAX, session.frame_max) - REQUEST_BYTES - len(route.encode())


def fit_diagnosis(failed: QueueSettlement | QueueFailStepRequest, room: float) -> int:
    """Cuts a failure's causes and trace to the room that is left in its request, and returns their size."""
    left = int(room) - DIAGNOSIS_BYTES
    causes = cut_text(failed.causes or "", max(left, 0))
    trace = cut_middle(failed.trace or "", max(left - len(causes.encode()), 0))
    failed.causes, failed.trace = causes or None, trace or None
    return DIAGNOSIS_BYTES + len(causes.encode()) + len(trace.encode()) if causes or trace else 0


def check_result(session: Session, route: str, result: bytes) -> None:
    """Rejects a result with which the completion could never be sent, so that its job would run forever."""
    check_value("a result", result)
    if not is_large(result) and SETTLEMENT_BYTES + RESULT_BYTES + len(result) > settle_room(session, route):
        raise invalid(f"a result of {len(result)} bytes does not fit the broker's frame_recv_max")
