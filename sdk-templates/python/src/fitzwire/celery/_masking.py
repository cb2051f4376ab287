"""Keeps tokens out of what Celery shows: `inspect stats`, `inspect conf` and `report`."""
# pyright: basic

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from celery import bootsteps
from celery.app import utils

from ._settings import masked

MASK: Final = "*" * 8
FITZ_URL: Final = re.compile(r"fitzs?://", re.IGNORECASE)


def is_fitz_url(value: object) -> bool:
    return isinstance(value, str) and FITZ_URL.search(value) is not None


def without_tokens(value: Any) -> Any:
    """Returns a setting with the tokens of its Fitz URLs hidden."""
    if isinstance(value, Mapping):
        return {key: without_tokens(item) for key, item in value.items()}
    if type(value) in (list, tuple):
        return type(value)(map(without_tokens, value))
    return masked(value, MASK) if is_fitz_url(value) else value


def plain(value: Any) -> Any:
    """Returns a value that JSON can hold. Any other object, which may contain a secret, becomes its type's name."""
    if isinstance(value, Mapping):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [plain(item) for item in value]
    return value if value is None or isinstance(value, str | int | float) else f"<{type(value).__name__}>"


def mask_settings() -> None:
    """Extends Celery's own filters, for which it has no hook.

    They miss the later URLs of a list with commas, and any URL under another name, such as Django's CELERY_BROKER_URL.
    """
    name = "sanitize_url" if hasattr(utils, "sanitize_url") else "maybe_sanitize_url"  # before Celery 5.7
    filter_settings, sanitize_url = utils.filter_hidden_settings, getattr(utils, name)
    utils.filter_hidden_settings = lambda conf: without_tokens(filter_settings(conf))
    setattr(utils, name, lambda url, mask=MASK: masked(url, mask) if is_fitz_url(url) else sanitize_url(url, mask))


class MaskedStats(bootsteps.StartStopStep):
    """Replaces the broker's part of a worker's statistics, where Celery hides only a field named password."""

    requires = ("celery.worker.consumer.connection:Connection",)

    def info(self, obj: Any) -> Any:
        if obj.connection is None or obj.connection.transport.driver_type != "fitz":
            return None
        broker = without_tokens(obj.connection.info())
        del broker["password"]
        broker["transport_options"] = utils.filter_hidden_settings(broker["transport_options"])
        return {"broker": plain(broker)}
