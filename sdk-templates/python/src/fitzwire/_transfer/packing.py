"""Sends the entries of a batch, or the parts of a commit, as one upload when they exceed a record (T-44)."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, TypeVar

from .._base.error import FitzError
from .._base.failures import invalid
from .._gen.bounds import BATCH_UPLOAD_BYTES_MAX, QUEUE_BATCH_MAX
from .._gen.commit import COMMIT_APPLY, CommitApplyRequest, CommitPartCheck
from .._gen.queue import QUEUE_ENQUEUE_BATCH, QueueEnqueueBatchRequest
from .bodies import NO_ID, SMALL_BODY, RequestDraft, check_body_max, upload_bodies
from .files import upload

if TYPE_CHECKING:
    from .._core.engine import Engine

Q = TypeVar("Q", bound=QueueEnqueueBatchRequest | CommitApplyRequest)


def may_pack(error: FitzError) -> bool:
    """Whether a request may have failed, unsent, only because of its size. `pack` finds any other cause again."""
    return error.code == "config.invalid" and error.outcome == "rejected" and error.part is None


async def pack(engine: Engine, draft: RequestDraft[Q], error: FitzError) -> Q:
    """Uploads the items of a request that has failed with an error, and returns the request that names the upload."""
    moved = {index: NO_ID for index, item in enumerate(draft.items) if len(item.body) > SMALL_BODY}
    unpacked = draft.assemble(moved)
    if is_valid(draft, unpacked):
        raise error
    if len(draft.items) > QUEUE_BATCH_MAX:
        raise invalid(f"a batch has at most {QUEUE_BATCH_MAX} entries (queue_batch_max), not {len(draft.items)}")
    draft.check(emptied(unpacked, NO_ID))
    engine.require(needs(unpacked))  # the request that names the upload no longer shows what its items need
    content = bytearray()
    for index, item in enumerate(draft.items):
        try:
            if index in moved:
                check_body_max(engine, item.body)
            value = encode_item(unpacked, index)
        except FitzError as mistake:
            raise draft.blame(mistake, index) from None
        content += len(value).to_bytes(4) + value
        if len(content) > BATCH_UPLOAD_BYTES_MAX:
            raise invalid(f"a batch or commit has at most {BATCH_UPLOAD_BYTES_MAX} bytes (batch_upload_bytes_max)")
    request = await upload_bodies(engine, draft, moved)
    return emptied(request, (await upload(engine, upload_route(request), content, is_body=True)).id)


def is_valid(draft: RequestDraft[Q], request: Q) -> bool:
    try:
        draft.check(request)
    except FitzError:
        return False
    return True


def needs(request: QueueEnqueueBatchRequest | CommitApplyRequest) -> int:
    """Returns the capabilities that a request and its items need."""
    if isinstance(request, CommitApplyRequest):
        return COMMIT_APPLY.needs(request)
    return QUEUE_ENQUEUE_BATCH.needs(request)


def encode_item(request: QueueEnqueueBatchRequest | CommitApplyRequest, index: int) -> bytes:
    """Returns the value of a request that holds only one of the items."""
    try:
        if isinstance(request, CommitApplyRequest):
            return COMMIT_APPLY.request.encode(CommitApplyRequest(parts=(request.parts[index],), wait=0))
        return QUEUE_ENQUEUE_BATCH.request.encode(QueueEnqueueBatchRequest(route="", entries=(request.entries[index],)))
    except ValueError as error:
        raise invalid(error) from None


def emptied(request: Q, file: str) -> Q:
    """Returns a request in which a file stands for the items."""
    if isinstance(request, CommitApplyRequest):
        return replace(request, parts=(), upload=file)
    return replace(request, entries=(), upload=file)


def upload_route(request: QueueEnqueueBatchRequest | CommitApplyRequest) -> str:
    """Returns a route that the request writes to, because an upload needs that permission."""
    if isinstance(request, QueueEnqueueBatchRequest):
        return request.route
    return next((part for part in request.parts if not isinstance(part, CommitPartCheck)), request.parts[0]).route
