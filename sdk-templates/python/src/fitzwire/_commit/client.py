"""Changes to keyspaces, streams and queues that take effect together or not at all (X-20 to X-23)."""

from __future__ import annotations

import re
from collections.abc import Generator, Iterable
from contextlib import contextmanager
from dataclasses import dataclass, fields, replace
from datetime import timedelta
from typing import Any, Final, Protocol, Self

from .._base.clock import Seconds
from .._base.codec import Refusal
from .._base.error import FitzError, changed
from .._base.failures import invalid, naming, refused, violation
from .._core.engine import Engine
from .._core.method import encode_id
from .._core.options import check_number, check_type
from .._core.session import Session, check, encode
from .._core.window import Data, bytes_of
from .._durable.headers import merged
from .._durable.levels import Writes
from .._durable.own_key import OWN_JOB, own_key_error
from .._durable.propagation import traced
from .._durable.records import APPEND, StreamEntry, new_record, record_item
from .._durable.sending import message_item
from .._durable.writing import resending
from .._gen import commit as wire
from .._gen.bounds import COMMIT_PARTS_MAX
from .._gen.kv import KV_WRITE
from .._gen.lease import LEASE_RENEW
from .._gen.queue import QUEUE_ENQUEUE
from .._gen.queue_methods import QueueEntry, QueueParent, encode_queue_entry
from .._kv.entry import check_sizes, condition, ttl_ms, value_item
from .._transfer.attachment import Attachment, check_attachment
from .._transfer.bodies import SMALL_BODY, Item, RequestDraft, may_need_files, upload_large_bodies
from .._transfer.packing import may_pack, pack

COMMIT: Final = replace(wire.COMMIT_APPLY, name="commit")
"""The request under the name by which errors and hooks know it."""

LIFETIME: Final = re.compile("[0-9a-fA-F]{32}")

SIGN_BIT: Final = 1 << 63

WITHOUT_BODY: Final = (wire.CommitPartRemove, wire.CommitPartCheck, wire.CommitPartIncrement)


class Grant(Protocol):
    """A lease of the async or the blocking client."""

    @property
    def route(self) -> str: ...

    @property
    def fencing_token(self) -> int: ...

    @property
    def broker_lifetime(self) -> str: ...


@dataclass(frozen=True, slots=True)
class Draft:
    """A part as it was added."""

    part: wire.CommitPart
    attachment: Attachment | None = None

    @property
    def _body_field(self) -> str:
        return "value" if isinstance(self.part, wire.CommitPartPut | wire.CommitPartInsert) else "body"

    @property
    def body(self) -> bytes:
        return getattr(self.part, self._body_field, b"")

    def with_body(self, body: bytes) -> wire.CommitPart:
        if body is self.body or not self.body:
            return self.part
        return replace(self.part, **{self._body_field: body})

    def item(self) -> Item:
        match part := self.part:
            case wire.CommitPartPut() | wire.CommitPartInsert():
                return value_item(part.route, part.key, part.value, self.attachment)
            case wire.CommitPartAppend():
                return record_item(part.route, part, self.attachment)
            case _:
                return message_item(part.route, self.body, self.attachment)


class Commit:
    """Collects KV writes, stream appends and queue messages that `Client.commit` stores all together or not at all.

        commit = Commit().put(orders, "17", "open").send(jobs, QueueEntry("17"))
        version, message_id = await client.commit(commit)

    Each method but `attach` and the two fences adds one part, and all return the builder. They copy their arguments and
    send nothing. An invalid argument raises `config.invalid` at once and adds no part. A commit holds at most 256 parts
    and 4 MiB, not counting values and bodies above 32 KiB, and names each key at most once. The async and the blocking
    client both take it.
    """

    def __init__(self) -> None:
        self._parts = list[Draft]()
        self._fence: wire.CommitFence | None = None

    def put(
        self,
        route: str,
        key: Data,
        value: Data,
        *,
        ttl: Seconds | timedelta | None = None,
        if_version: int | None = None,
    ) -> Self:
        """Sets the value of a key, with the options of `KvClient.set`. The result is the key's new version."""
        with self._adding(route):
            key, value = checked_pair(route, key, value)
            expected = condition("if_version", if_version)
            return self._add(
                wire.CommitPartPut(route=route, key=key, value=value, ttl=ttl_ms(ttl), if_version=expected)
            )

    def insert(self, route: str, key: Data, value: Data, *, ttl: Seconds | timedelta | None = None) -> Self:
        """Sets the value of a key that must be absent. The result is the key's version."""
        with self._adding(route):
            key, value = checked_pair(route, key, value)
            return self._add(wire.CommitPartInsert(route=route, key=key, value=value, ttl=ttl_ms(ttl)))

    def delete(self, route: str, key: Data, *, if_version: int | None = None) -> Self:
        """Removes a key, which must have the version if_version unless that is None. The result is 0."""
        with self._adding(route):
            key, _ = checked_pair(route, key, b"")
            return self._add(
                wire.CommitPartRemove(route=route, key=key, if_version=condition("if_version", if_version))
            )

    def check(self, route: str, key: Data, version: int) -> Self:
        """Requires a key to have a version, or to be absent if that is 0. The result is the version."""
        with self._adding(route):
            key, _ = checked_pair(route, key, b"")
            return self._add(
                wire.CommitPartCheck(route=route, key=key, version=check_number("version", version, 0, None))
            )

    def increment(self, route: str, key: Data, amount: int, *, ttl: Seconds | timedelta | None = None) -> Self:
        """Adds a number to a key like `KvClient.increment`. The result is the new value, which may be negative.

        ttl: How long the key lives if this part creates it, rounded up to milliseconds.
        """
        with self._adding(route):
            key, _ = checked_pair(route, key, b"")
            check_number("amount", amount, -SIGN_BIT, SIGN_BIT - 1)
            return self._add(wire.CommitPartIncrement(route=route, key=key, amount=amount, ttl=ttl_ms(ttl)))

    def append(self, route: str, entry: StreamEntry, *, expected_offset: int | None = None) -> Self:
        """Appends a record. The result is its offset, which must be expected_offset unless that is None."""
        with self._adding(route):
            check(APPEND, route)
            record = new_record(entry)
            part = wire.CommitPartAppend(
                route=route,
                body=record.body,
                metadata=record.metadata,
                discriminator=record.discriminator,
                expected_offset=condition("expected_offset", expected_offset),
                headers=merged(wire.CommitHeader, None, record.headers or ()) or None,
            )
            return self._add(part)

    def send(
        self,
        route: str,
        entry: QueueEntry,
        *,
        after: Iterable[int] | None = None,
        parent: QueueParent | None = None,
        allow_failure: bool | None = False,
    ) -> Self:
        """Stores a queue message. The result is its ID.

        after: The indexes of earlier sends, counting all parts from 0. The job is delivered once those have completed,
        and reads their results as its step "after".
        parent: Makes the job a child, from `Flow.send`. Sends with the same parent form one step.
        allow_failure: Counts dead and cancelled jobs of either step as ended. By default the waiting job fails too.
        """
        with self._adding(route):
            check(QUEUE_ENQUEUE, route)
            message = encode_queue_entry(COMMIT, entry)
            # The part has every field of an entry, under the same name.
            values = {field.name: getattr(message, field.name) for field in fields(message)}
            if message.headers is not None:
                values["headers"] = tuple(wire.CommitHeader(key=one.key, value=one.value) for one in message.headers)
            if after is not None:
                check_type("after", after, Iterable)
                values["after"] = tuple(check_number("an index of after", one, 0, None) for one in after) or None
            if parent is not None:
                check_type("parent", parent, QueueParent)
                parent_id = encode_id("id", parent.id)
                values["parent"] = wire.CommitParent(route=parent.route, id=parent_id, step=parent.step)
            return self._add(wire.CommitPartSend(route=route, allow_failure=allow_failure or None, **values))

    def attach(self, attachment: Attachment) -> Self:
        """Gives a payload from `Client.upload` to the part that was added last: a put, insert, append or send."""
        last = self._parts[-1] if self._parts else None
        try:
            if last is None or last.attachment or isinstance(last.part, WITHOUT_BODY):
                raise invalid("attach must follow a put, insert, append or send that has no attachment")
            self._parts[-1] = Draft(last.part, check_attachment(attachment))
        except FitzError as error:
            raise about_part(error, max(len(self._parts) - 1, 0), last.part.route if last else "") from None
        return self

    def fence(self, lease: Grant) -> Self:
        """Makes the commit fail with `commit.fenced` unless the broker still holds this grant of the lease.

        A commit has one fence: a later call replaces it.
        """
        return self.fence_token(lease.route, lease.fencing_token, lease.broker_lifetime)

    def fence_token(self, route: str, fencing_token: int, broker_lifetime: str) -> Self:
        """Sets the fence like `fence`, from the values of a lease that another client or process holds."""
        with naming(COMMIT, route):
            check(LEASE_RENEW, route)
            check_number("fencing_token", fencing_token, 0, None)
            check_type("broker_lifetime", broker_lifetime, str)
            if not LIFETIME.fullmatch(broker_lifetime):
                raise invalid(f"broker_lifetime must be 32 hex digits, not {broker_lifetime!r}")
        self._fence = wire.CommitFence(
            route=route, fencing_token=fencing_token, broker_lifetime_id=broker_lifetime.lower()
        )
        return self

    @contextmanager
    def _adding(self, route: str) -> Generator[None]:
        try:
            yield
        except FitzError as error:
            raise about_part(error, len(self._parts), route) from error.__cause__

    def _add(self, part: wire.CommitPart) -> Self:
        draft = Draft(part)
        check_part(draft.with_body(b"") if len(draft.body) > SMALL_BODY else part)  # the client may move a large body
        self._parts.append(draft)
        return self


def check_part(part: wire.CommitPart) -> None:
    """Checks a part on its own, so that a field above its limit is blamed on its part."""
    if (key := getattr(part, "key", None)) is not None:
        check_sizes(part.route, key, getattr(part, "value", b""))
    encode(COMMIT, wire.CommitApplyRequest(parts=(part,), wait=0))  # only a request has the later fields


def checked_pair(route: str, key: Data, value: Data) -> tuple[bytes, bytes]:
    check(KV_WRITE, route)
    return bytes_of(key, "key"), bytes_of(value, "value")


def about_part(error: FitzError, index: int, route: str) -> FitzError:
    return changed(error, operation=COMMIT.name, route=route, part=index, text=f"part {index}: {error.text}")


def contents(commit: Commit) -> tuple[tuple[Draft, ...], wire.CommitFence | None]:
    """Returns the parts and the fence that a builder holds at this moment."""
    with naming(COMMIT, ""):
        check_type("commit", commit, Commit)
    return tuple(commit._parts), commit._fence  # pyright: ignore[reportPrivateUsage]


def draft_of(drafts: tuple[Draft, ...], request: wire.CommitApplyRequest) -> RequestDraft[wire.CommitApplyRequest]:
    """Describes a request, whose parts are those of the drafts with the headers of the `inject` hook."""
    drafts = tuple(Draft(part, draft.attachment) for part, draft in zip(request.parts, drafts, strict=True))

    def blame(error: FitzError, index: int) -> FitzError:
        return about_part(error, index, drafts[index].part.route)

    def build(bodies: list[bytes], files: Any) -> wire.CommitApplyRequest:
        parts = tuple(draft.with_body(body) for draft, body in zip(drafts, bodies, strict=True))
        return replace(request, parts=parts, files=files)

    def check_request(built: wire.CommitApplyRequest) -> None:
        for index, part in enumerate(built.parts):
            try:
                check_part(part)
            except FitzError as error:
                raise blame(error, index) from None
        encode(COMMIT, built)

    items = [draft.item() for draft in drafts]
    return RequestDraft(items=items, file=wire.CommitFile, build=build, check=check_request, blame=blame)


def result_of(part: wire.CommitPart, result: int) -> int:
    """Returns the result of a part. An increment's is in two's complement on the wire."""
    return result - 2 * SIGN_BIT if result >= SIGN_BIT and isinstance(part, wire.CommitPartIncrement) else result


def check_own_key(engine: Engine, parts: tuple[wire.CommitPart, ...]) -> None:
    """Rejects a handler's commit that sends its job's unique key, unless it also completes that job."""
    if (own := OWN_JOB.get()) is None or own.is_completed_by(parts):
        return
    for index, part in enumerate(parts):
        if isinstance(part, wire.CommitPartSend) and (error := own_key_error(own, engine, part.route, part)):
            raise about_part(error, index, part.route)


async def apply(engine: Engine, drafts: tuple[Draft, ...], fence: wire.CommitFence | None) -> list[int]:
    """Sends one COMMIT. Returns the results of its parts, or raises the error of the rejected one."""
    parts = tuple(draft.part for draft in drafts)

    async def send(session: Session, request: wire.CommitApplyRequest) -> list[int]:
        verdict = (await session.exchange(COMMIT, request)).verdict
        if isinstance(verdict, wire.CommitVerdictCommitted) and len(verdict.results) == len(parts):
            engine.state(Writes).count += 1
            return list(map(result_of, parts, verdict.results, strict=True))
        if isinstance(verdict, wire.CommitVerdictRejected) and verdict.part < len(parts):
            error = refused(COMMIT.name, COMMIT.domain, Refusal(verdict.code, verdict.message))
            raise about_part(error, verdict.part, parts[verdict.part].route)
        raise violation("a verdict that does not match the parts of its commit")

    async def exchange(request: wire.CommitApplyRequest) -> list[int]:
        return await resending(engine, COMMIT, lambda wait: replace(request, wait=wait), send)

    async def fit_and_send(request: wire.CommitApplyRequest) -> list[int]:
        try:
            if any(may_need_files(draft.body, draft.attachment) for draft in drafts):
                return await exchange(await upload_large_bodies(engine, draft_of(drafts, request)))
            return await exchange(request)
        except FitzError as error:
            if not may_pack(error):
                raise
            packed = await pack(engine, draft_of(drafts, request), error)
        return await exchange(packed)

    with engine.operating(COMMIT, ""):
        if not 0 < len(parts) <= COMMIT_PARTS_MAX:
            raise invalid(f"a commit needs 1 to {COMMIT_PARTS_MAX} parts (commit_parts_max), not {len(parts)}")
        check_own_key(engine, parts)
        return await traced(engine, wire.CommitApplyRequest(parts=parts, fence=fence, wait=0), fit_and_send)
