"""Makes Fitz known to kombu and Celery."""
# pyright: basic

from __future__ import annotations

from typing import Any

from celery.app.backends import BACKEND_ALIASES
from celery.signals import worker_init
from kombu.transport import TRANSPORT_ALIASES

from ._callers import pass_on_limits
from ._masking import MaskedStats, mask_settings
from ._settings import SCHEMES


def register() -> None:
    for scheme in SCHEMES:
        TRANSPORT_ALIASES[scheme] = f"{__package__}._transport:Transport"
        BACKEND_ALIASES[scheme] = f"{__package__}._backend:Backend"
    mask_settings()
    pass_on_limits()
    worker_init.connect(enable_gossip)
    worker_init.connect(add_steps)


def add_steps(sender: Any, **_: object) -> None:
    from ._guard import OutcomeGuard  # here, because producers do not need it

    sender.app.steps["worker"].add(OutcomeGuard)
    sender.app.steps["consumer"].add(MaskedStats)


def enable_gossip(**_: object) -> None:
    """Lets workers exchange their clocks and revoked tasks, which Celery does only on the transports that it lists."""
    from celery.worker.consumer import Gossip, Mingle  # here, because producers do not need them

    Gossip.compatible_transports.add("fitz")
    Mingle.compatible_transports.add("fitz")
