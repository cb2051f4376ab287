"""Stores a task exactly once, although a reply may be lost. The random key of its state is the idempotency key."""

from __future__ import annotations

import time
from dataclasses import replace
from datetime import timedelta
from typing import Final

from fitzwire import Commit, FitzError, QueueEntry
from fitzwire.sync import Client
from fitzwire.typed import sync as typed

from .._base.failures import is_closed
from ._records import State

RESEND_WINDOW: Final = 10
"""For how many seconds after a lost reply another attempt begins."""

RESEND_PAUSE: Final = 0.1


def is_transient(error: FitzError) -> bool:
    """Whether a request may succeed later, in this process or in another."""
    return error.retry in ("backoff", "immediate", "reconnect") or error.code == "request.timeout" or is_closed(error)


class Submission:
    """The job and the state of one task."""

    def __init__(self, client: Client, states: typed.Kv[State], state: State, route: str, entry: QueueEntry) -> None:
        self._client, self._states, self._state, self._route = client, states, state, route
        self._key = state.call.key
        self._entry = replace(entry, unique=self._key)

    def store(self, ttl: timedelta, keep_results: timedelta) -> int:
        """Returns the ID of the job. An error with the outcome `unknown` means that the task may run."""
        forgotten_at = time.monotonic() + keep_results.total_seconds()
        body = self._states.encode(self._state)
        commit = self._send().put(self._states.route, self._key, body, ttl=ttl, if_version=0)
        try:
            return self._client.commit(commit)[0]
        except FitzError as error:
            if error.outcome != "unknown":
                raise
            in_doubt = error
        late = time.monotonic() + RESEND_WINDOW
        while True:
            try:
                if (job_id := self._find()) is not None:
                    return job_id
                if time.monotonic() < forgotten_at:  # later, the task may have run and its result expired
                    return self._client.commit(commit)[0]
                break
            except FitzError as error:
                # After a conflict, the first request or a worker has written the state meanwhile.
                may_pass = is_transient(error) or error.outcome == "unknown" or error.code == "kv.version_conflict"
                if not may_pass or is_closed(error) or time.monotonic() >= late:
                    raise in_doubt from error
            time.sleep(RESEND_PAUSE)
        raise in_doubt

    def _send(self) -> Commit:
        return Commit().send(self._route, self._entry)

    def _find(self) -> int | None:
        """Returns the ID of the job, or None if the task is not stored."""
        stored = self._states.get_entry(self._key)
        if stored is None:
            return None
        if stored.value.job_id or stored.value.finished_at:  # a worker of 0.3 records no ID; a result needs none
            return stored.value.job_id
        # The job completes together with a change of the state. Until then its unique key returns its ID.
        return self._client.commit(self._send().check(self._states.route, self._key, stored.version))[0]
