"""The Celery result backend."""
# pyright: basic

from __future__ import annotations

import logging
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import closing
from functools import partial
from math import inf
from typing import Any, Final, TypeVar

from celery import states
from celery.backends.base import KeyValueStoreBackend
from celery.canvas import maybe_signature
from celery.exceptions import BackendStoreError, ChordError, TimeoutError
from celery.result import GroupResult, ResultSet, allow_join_result
from kombu.utils.encoding import bytes_to_str, ensure_bytes
from kombu.utils.functional import LRUCache

import fitzwire

from ._chords import Chord
from ._limits import deadline_after
from ._link import is_transient, link_to
from ._settings import masked, read_settings
from ._waiter import EARLIER_SECONDS, Waiter, earlier_key
from ._worker import is_in_task

T = TypeVar("T")
Meta = dict[str, Any]

LOG: Final = logging.getLogger("fitzwire.celery")

WORKER_PATIENCE: Final = 300
"""The least time, in seconds, for which a state waits for the broker. One that a task stores waits without a limit."""

REPORTED_MAX: Final = 10_000
"""For how many tasks a backend remembers the last state that it has passed to an `on_message` callback."""

CHORD_SECONDS_MIN: Final = 30 * 86_400
"""A running chord's keys are not renewed, so they live at least this long. They are deleted when it ends."""


class Backend(KeyValueStoreBackend):
    """Keeps results in KV, and waits for them with watches."""

    supports_autoexpire = True
    supports_native_join = True
    supports_result_compression = True
    supports_failure_expires = True

    app: Any
    expires: Any
    decode: Any
    decode_result: Any

    def __init__(self, *args: Any, url: str | None = None, **options: Any) -> None:
        super().__init__(*args, url=url, **{**options, "expires_type": float})
        self._settings = read_settings(url or "fitz://", self.app.conf.result_backend_transport_options or {})
        self._route = self._settings.route("kv", "state", "results")
        self._failure_expires = self.prepare_expires(self.app.conf.get("result_failure_expires"), float)
        self._reported = LRUCache(REPORTED_MAX)

    def _add_global_keyprefix(self) -> None:
        """Does nothing, because the prefix is part of the realm."""

    def __reduce__(self, args: Any = (), kwargs: Any = None) -> Any:
        return super().__reduce__(args, {**(kwargs or {}), "url": self.url, "expires": self.expires})

    def as_uri(self, include_password: bool = False) -> str:
        return (self.url or "fitz://") if include_password else masked(self.url or "fitz://", "**")

    def exception_safe_to_retry(self, exc: Exception) -> Any:
        return isinstance(exc, fitzwire.FitzError) and is_transient(exc)

    @property
    def is_async(self) -> Any:
        """Makes a group's `then` callbacks run when it has been joined."""
        return True

    def _ask(self, operation: Callable[[fitzwire.Client], Awaitable[T]], patience: float = 0) -> T:
        link = link_to(self._settings.endpoint)
        return link.persist_blocking(operation, max(patience, self._settings.outage_timeout))

    def _record(self, operation: Callable[[fitzwire.Client], Awaitable[T]]) -> T:
        """Stores an outcome, which nobody could produce again. A task also waits while the broker is full."""
        return self._ask(operation, inf if is_in_task() else WORKER_PATIENCE)

    # Keys.

    def _get_key_for(self, prefix: Any, id: Any, key: Any = "") -> bytes:
        """Ends the key, so that watching one task does not watch all whose IDs begin like it."""
        return super()._get_key_for(prefix, id, key) + b";"

    def get(self, key: bytes) -> bytes | None:
        return self._ask(lambda client: client.kv.get(self._route, key))

    def mget(self, keys: list[bytes]) -> list[bytes | None]:
        entries = self._ask(lambda client: client.kv.get_many(self._route, keys))
        return [None if entry is None else entry.value for entry in entries]

    def set(self, key: bytes, value: bytes | str) -> None:
        self._ask(lambda client: client.kv.set(self._route, key, value, ttl=self.expires))

    def delete(self, key: bytes) -> None:
        self._ask(lambda client: client.kv.delete(self._route, key))

    def _store_result(
        self, task_id: str, result: Any, state: str, traceback: Any = None, request: Any = None, **_: Any
    ) -> Any:
        """Stores a state unless the task has succeeded. The first state of a task takes one request."""
        meta = self._get_result_meta(result=result, state=state, traceback=traceback, request=request)
        meta["task_id"] = bytes_to_str(task_id)
        key, value = self.get_key_for_task(task_id), self.encode(meta)
        ttl = self._failure_expires if state == states.FAILURE else self.expires

        async def replace(client: fitzwire.Client, old: fitzwire.KvEntry | None, keep: bool) -> fitzwire.KvEntry | None:
            """Returns the entry that is in the way, if there is one. With keep, waiters still get the old state."""
            while True:
                try:
                    if old is None:
                        await client.kv.set(self._route, key, value, ttl=ttl, if_version=0)
                    else:
                        commit = fitzwire.Commit().put(self._route, key, value, ttl=ttl, if_version=old.version)
                        if keep:
                            commit.put(self._route, earlier_key(key, old.version), old.value, ttl=EARLIER_SECONDS)
                        await client.commit(commit)
                    return None
                except fitzwire.KvVersionConflict:
                    if (old := await client.kv.get_entry(self._route, key)) is not None:
                        return old

        entry, keep = None, False
        try:
            while entry := self._record(partial(replace, old=entry, keep=keep)):
                if (status := self.decode(entry.value)["status"]) == states.SUCCESS:
                    break
                keep = status not in states.READY_STATES  # a replaced failure must not end a later wait
        except fitzwire.ConfigError as error:  # it is too large
            raise BackendStoreError(str(error), state=state, task_id=task_id) from error
        return result

    # Waiting.

    def wait_for_pending(
        self, result: Any, timeout: float | None = None, callback: Any = None, propagate: bool = True, **options: Any
    ) -> Any:
        meta = self.wait_for(result.id, timeout, **options)
        result._maybe_set_cache(meta)
        if meta["status"] in states.PROPAGATE_STATES and options.get("on_interval"):
            options["on_interval"]()  # it raises the error of a failed parent, which is the cause
        return result.maybe_throw(propagate=propagate, callback=callback)

    def wait_for(self, task_id: str, timeout: float | None = None, **options: Any) -> Meta:
        self._ensure_not_eager()
        [(_, meta)] = self.get_many([task_id], timeout, **options)
        return meta

    def iter_native(self, result: Any, timeout: float | None = None, **options: Any) -> Iterator[tuple[str, Any]]:
        self._ensure_not_eager()
        members: dict[str, list[Any]] = {}
        for member in result.results:
            if isinstance(member, ResultSet):
                yield member.id, member.results  # pyright: ignore[reportAttributeAccessIssue]
            elif member._cache:
                yield member.id, member._cache
            else:
                members.setdefault(bytes_to_str(str(member.id)), []).append(member)
        for task_id, meta in self.get_many(members, timeout, **options):
            for member in members[task_id]:
                member._maybe_set_cache(dict(meta))
            yield members[task_id][0].id, meta

    def get_many(
        self,
        task_ids: Iterable[str],
        timeout: float | None = None,
        interval: float | None = 0.5,
        on_message: Callable[[Meta], object] | None = None,
        on_interval: Callable[[], object] | None = None,
        max_iterations: int | None = None,
        READY_STATES: frozenset[str] = states.READY_STATES,
        **_: Any,
    ) -> Iterator[tuple[str, Meta]]:
        """Yields results as they become ready. The interval only paces on_interval."""
        pending = {self.get_key_for_task(task_id): task_id for task_id in task_ids}
        if max_iterations == 1:
            stored = zip(list(pending), self.mget(list(pending)), strict=True)
            values = ((key, value) for key, value in stored if value is not None)
        else:
            link, reported = link_to(self._settings.endpoint), None if on_message is None else self._reported
            waiter = Waiter(link, self._route, pending, deadline_after(timeout), reported)
            values = waiter.follow(interval or 0.5, on_interval)
        with closing(values):
            for key, value in values:
                meta = self.decode_result(value)
                if on_message is not None:
                    on_message(meta)
                if meta["status"] in READY_STATES:
                    yield pending.pop(key), meta
        if pending and max_iterations != 1:
            raise TimeoutError("The operation timed out.")

    # Chords.

    def _chord(self, group_id: str) -> Chord:
        expires = getattr(self, "chord_expires", self.expires)  # Celery has it from 5.7 on
        ttl = max(int(expires), CHORD_SECONDS_MIN) if expires else None
        return Chord(self._settings.route("kv", "state", "chords"), str(group_id), ttl)

    def apply_chord(self, header_result_args: Any, body: Any, **_: Any) -> None:
        """Saves a header that contains groups, whose results the body gets as nested lists."""
        group_id, members = header_result_args
        is_lazy = type(members) not in (list, tuple)  # a generator must stay unread
        if not is_lazy and any(isinstance(member, GroupResult) for member in members):
            key, ttl = self.get_key_for_group(group_id), self._chord(group_id).ttl
            value = self.encode({"result": self.app.GroupResult(group_id, members).as_tuple()})
            self._ask(lambda client: client.kv.set(self._route, key, value, ttl=ttl))

    def set_chord_size(self, group_id: str, chord_size: int) -> None:
        self._ask(lambda client: self._chord(group_id).set_size(client, chord_size))

    def add_to_chord(self, chord_id: str, result: Any) -> None:
        self._record(lambda client: self._chord(chord_id).grow(client, str(result.id)))

    def on_chord_part_return(self, request: Any, state: str, result: Any, **_: Any) -> Any:
        if not request.group or not request.id:
            return None
        chord, task_id = self._chord(request.group), str(request.id)
        index = getattr(request, "group_index", None)
        part = ensure_bytes(self.encode([index, time.time(), task_id, state, self.encode_result(result, state)]))
        parts = self._record(lambda client: chord.add_part(client, task_id, part))
        if parts is None:
            return None
        body, failure = maybe_signature(request.chord, app=self.app), None
        try:
            body.delay(self._join(request.group, parts))  # pyright: ignore[reportOptionalMemberAccess]
        except Exception as error:
            LOG.exception("Chord %r raised: %r", request.group, error)
            failure = self.chord_error_from_stack(body, as_chord_error(error))
        self._record(chord.finish)
        return failure

    def _join(self, group_id: str, parts: list[bytes]) -> list[Any]:
        """Returns the results of a chord's header in their order, or raises for the first that has failed."""
        if (header := self.restore_group(group_id, cache=False)) is not None:
            with allow_join_result():
                return header.join_native(timeout=self.app.conf.result_chord_join_timeout)
        decoded = sorted(map(self.decode, parts), key=lambda part: (inf if part[0] is None else part[0], part[1]))
        values = []
        for _, _, task_id, state, value in decoded:
            values.append(self.exception_to_python(value) if state in states.EXCEPTION_STATES else value)
            if state in states.PROPAGATE_STATES:
                raise ChordError(f"Dependency {task_id} raised {values[-1]!r}") from values[-1]
        return values


def as_chord_error(error: Exception) -> ChordError:
    return error if isinstance(error, ChordError) else ChordError(f"Join error: {error!r}")
