from __future__ import annotations

from .._base.inherited import listing_inherited
from .._gen.notice_blocking import BlockingNoticeMethods


@listing_inherited
class NoticeClient(BlockingNoticeMethods):
    """The blocking form of `fitzwire.NoticeClient`."""
