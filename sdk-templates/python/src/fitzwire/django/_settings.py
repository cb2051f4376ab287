"""The OPTIONS of a backend, and the client and the routes that follow from them."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final
from urllib.parse import quote

from django.core.exceptions import ImproperlyConfigured

import fitzwire.sync

DEFAULTS: Final[dict[str, Any]] = {
    "URL": None,
    "CONNECT": {},
    "REALM": "django",
    "KEEP_RESULTS": timedelta(days=1),
    "MAX_ATTEMPTS": 5,
    "TRACES": True,
}

KEEP_RESULTS_MAX: Final = timedelta(days=365)
NOT_IN_SEGMENT: Final = re.compile(r"[%/*\x00-\x1f\x7f-\x9f]")

CLIENTS: Final[list[tuple[dict[str, Any], fitzwire.sync.Client]]] = []
"""The clients with their options. Django makes a backend for each thread or request, and these share a connection."""


@dataclass(frozen=True)
class Settings:
    client: fitzwire.sync.Client
    prefix: str
    """The realm and the area of the backend's routes."""
    keep_results: timedelta
    max_attempts: int
    traces: bool

    @property
    def results_route(self) -> str:
        return f"kv://{self.prefix}/results"

    def queue_route(self, name: str | None) -> str:
        """Returns the route of a Django queue, or for None the selector of all of them."""
        return f"queue://{self.prefix}/{'*' if name is None else segment(name)}"


def segment(name: str) -> str:
    """Percent-encodes the characters that a route segment cannot contain."""
    return NOT_IN_SEGMENT.sub(lambda found: quote(found[0], safe=""), name)


def read_settings(alias: str, given: dict[str, Any]) -> Settings:
    """Checks the options. It does not connect, because Django makes a backend when a task's module is imported."""

    def require(condition: object, problem: str) -> None:
        if not condition:
            raise ImproperlyConfigured(f"TASKS[{alias!r}]['OPTIONS']: {problem}")

    require(given.keys() <= DEFAULTS.keys(), f"{list(given.keys() - DEFAULTS.keys())} is none of {', '.join(DEFAULTS)}")
    options = DEFAULTS | given
    realm, keep, attempts = options["REALM"], options["KEEP_RESULTS"], options["MAX_ATTEMPTS"]
    keep = timedelta(seconds=keep) if isinstance(keep, int | float) else keep
    require(isinstance(realm, str) and realm, "REALM must be a string that is not empty")
    require(
        isinstance(keep, timedelta) and timedelta(0) < keep <= KEEP_RESULTS_MAX,
        "KEEP_RESULTS must be seconds or a timedelta, above zero and at most a year",
    )
    require(isinstance(attempts, int) and attempts >= 1, "MAX_ATTEMPTS must be a whole number of at least 1")
    require(isinstance(options["TRACES"], bool), "TRACES must be True or False")
    try:
        client = shared_client({"url": options["URL"], **options["CONNECT"]})
    except (TypeError, fitzwire.ConfigError) as error:
        raise ImproperlyConfigured(f"TASKS[{alias!r}]['OPTIONS']['CONNECT']: {error}") from error
    return Settings(client, f"{segment(realm)}/{segment(alias)}", keep, attempts, options["TRACES"])


def shared_client(options: dict[str, Any]) -> fitzwire.sync.Client:
    """Returns a client that connects on first use, and again in each forked child."""
    for known, client in CLIENTS:
        if known == options:
            return client
    client = fitzwire.sync.connect(**options, lazy=True)
    CLIENTS.append((options, client))
    return client
