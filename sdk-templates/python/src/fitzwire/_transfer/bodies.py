"""Large bodies: which ones travel as files, and fetching those that a reply names."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final, Generic, Protocol, TypeVar, cast

from .._base.clock import Seconds
from .._base.error import FitzError
from .._base.failures import invalid, own_refusal
from .._base.operation import Operation
from .._gen.bounds import ATTACHMENT_LIST_BYTES
from .attachment import Attachment, check_attachment
from .files import read, upload

if TYPE_CHECKING:
    from .._core.engine import Engine

Q = TypeVar("Q")
A = TypeVar("A")

SMALL_BODY: Final = 32 << 10
"""A body of at most half a record is never moved. So at most one of the others can stay in a request."""

NO_ID: Final = "0" * 32
"""The ID of a file in a request that is only checked."""


class WireFile(Protocol):
    """An entry of the list `files`, which has the same layout in every domain."""

    index: int
    is_body: bool
    id: str
    size: int


@dataclass(frozen=True, slots=True)
class Item:
    """A message, value or record that is to be written."""

    route: str
    body: bytes
    inline_max: float
    """The longest body that its domain takes inline."""
    attachment: Attachment | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class RequestDraft(Generic[Q]):
    """A request with items."""

    items: Sequence[Item]
    file: Callable[..., WireFile]
    """The domain's class for an entry of `files`."""
    build: Callable[[list[bytes], Any], Q]
    """Returns the request with these inline bodies, one for each item, and these files."""
    check: Callable[[Q], object]
    """Raises what is wrong with a request."""
    separate: bool = False
    """Each item may get a record of its own."""
    blame: Callable[[FitzError, int], FitzError] = lambda error, _: error
    """Names the item that an error is about."""

    def assemble(self, ids: dict[int, str]) -> Q:
        """Returns the request in which the bodies of some items are replaced by files."""
        files: list[WireFile] = []
        for index, item in enumerate(self.items):
            if index in ids:
                files.append(self.file(index=index, is_body=True, id=ids[index], size=len(item.body)))
            if item.attachment is not None:
                attachment = check_attachment(item.attachment)
                files.append(self.file(index=index, is_body=False, id=attachment.id, size=attachment.size))
        bodies = [b"" if index in ids else item.body for index, item in enumerate(self.items)]
        return self.build(bodies, tuple(files) or None)


def may_need_files(body: bytes, attachment: Attachment | None) -> bool:
    """Whether an item may need the list `files`. The usual one does not, and skips all planning."""
    return len(body) > SMALL_BODY or attachment is not None


def check_body_max(engine: Engine, body: bytes) -> None:
    if len(body) > (most := engine.options.body_max):
        raise invalid(f"a body has at most {most} bytes (body_max), not {len(body)}: send it as an attachment")


def plan(engine: Engine, draft: RequestDraft[Q]) -> dict[int, str]:
    """Checks a request, and returns the items whose bodies do not fit it, each with an ID that is to be replaced."""
    items, moved = draft.items, dict[int, str]()
    large = [i for i, item in enumerate(items) if len(item.body) > SMALL_BODY]
    large.sort(key=lambda index: -len(items[index].body))

    def move(index: int) -> None:
        try:
            check_body_max(engine, items[index].body)
        except FitzError as error:
            raise draft.blame(error, index) from None
        moved[index] = NO_ID

    for index in large:
        item = items[index]
        over_limit = len(item.body) > item.inline_max - (0 if item.attachment is None else ATTACHMENT_LIST_BYTES)
        if over_limit or not (draft.separate or index == large[-1]):
            move(index)
    try:
        draft.check(draft.assemble(moved))
        return moved
    except FitzError:
        if not large or large[-1] in moved:
            raise
    move(large[-1])
    draft.check(draft.assemble(moved))
    return moved


async def upload_large_bodies(engine: Engine, draft: RequestDraft[Q]) -> Q:
    """Returns a request after uploading the bodies that do not fit it."""
    return await upload_bodies(engine, draft, plan(engine, draft))


async def upload_bodies(engine: Engine, draft: RequestDraft[Q], moved: dict[int, str]) -> Q:
    """Returns a request after uploading the bodies of some items."""
    for index in moved:
        moved[index] = (await upload(engine, draft.items[index].route, draft.items[index].body, is_body=True)).id
    return draft.assemble(moved)


@dataclass(frozen=True, slots=True)
class Payloads:
    """What a reply names for one of its items."""

    body: Attachment | None = None
    attachment: Attachment | None = None


NO_PAYLOADS: Final = Payloads()


def payloads_of(files: Sequence[WireFile] | None, index: int = 0) -> Payloads:
    if not files:
        return NO_PAYLOADS
    named = {one.is_body: Attachment(one.id, one.size) for one in files if one.index == index}
    return Payloads(named.get(True), named.get(False))


async def fetch_body(engine: Engine, route: str, file: Attachment, pipe: bool = False, held: int = 0) -> bytes:
    """Reads a large body into memory. held bytes were read before, and count for the same limit."""
    if file.size == 0:
        raise own_refusal("attachment.corrupt", "a large body has no size")
    if held + file.size > (most := engine.options.body_max):
        raise own_refusal("attachment.too_large", f"the body has {held + file.size} bytes, above {most} (body_max)")
    return b"".join([block async for block in read(engine, route, file, pipe, is_body=True)])


async def body_of(engine: Engine, route: str, inline: bytes, payloads: Payloads) -> bytes:
    """Returns the body of an item of a reply: its large one, or else its inline bytes."""
    return inline if payloads.body is None else await fetch_body(engine, route, payloads.body)


async def ask_body(engine: Engine, op: Operation[Q, A], request: Q, wait: Seconds = 0) -> A:
    """Is `Engine.ask` for a reply with one body, which may be large."""
    route = op.subject(request)
    with engine.operating(op, route):
        reply = cast(Any, await engine.exchange(op, request, wait))
        return replace(reply, body=await body_of(engine, route, reply.body, payloads_of(reply.files)))
