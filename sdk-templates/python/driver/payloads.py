"""Sources and attachments as the runner writes them."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Any

from fitzwire import Attachment

PIECE = 64 << 10


class Source:
    """What an upload reads."""

    def __init__(self, args: dict[str, Any]) -> None:
        self.ending: asyncio.Future[dict[str, Any]] = asyncio.get_running_loop().create_future()
        self._args = args
        if not args.get("hold"):
            self.ending.set_result({})

    async def __aiter__(self) -> AsyncIterator[bytes]:
        for left in range(int(self._args.get("zeros") or 0), 0, -PIECE):
            yield bytes(min(left, PIECE))
        yield bytes.fromhex(self._args.get("bytes") or "")
        how = await asyncio.shield(self.ending)
        yield bytes.fromhex(how.get("bytes") or "")
        if how.get("fail") is not None:
            raise RuntimeError(how["fail"])


def attaching(args: dict[str, Any]) -> dict[str, Any]:
    """Returns the option attachment of a command, if it has one."""
    given = args.get("attachment")
    return {} if given is None else {"attachment": Attachment(given["id"], int(given["size"]))}


def attached(attachment: Attachment | None) -> dict[str, Any]:
    """Returns the field of a result that reports an attachment."""
    return {} if attachment is None else {"attachment": {"id": attachment.id, "size": attachment.size}}
