"""A job's result that travels as a file (Q-218)."""

from __future__ import annotations

from dataclasses import dataclass

from .._base.error import FitzError
from .._core.engine import Engine
from .._gen.queue import QueueSettlement, QueueValueFile
from .._transfer.values import Repeat, upload_value


@dataclass(eq=False, slots=True)
class LargeResult:
    value: bytes
    file: QueueValueFile | None = None
    dropped: bool = False
    """Whether storage has had no room for it."""
    error: FitzError | None = None
    """Why a handler's upload has ended without either."""

    @property
    def ready(self) -> bool:
        """Whether a completion can be sent."""
        return self.file is not None or self.dropped

    async def upload(self, engine: Engine, route: str, repeat: Repeat | None = None) -> None:
        """Makes it ready, or raises. A completion does not wait for room, because it frees some."""
        self.file, self.dropped = None, False  # the broker sweeps the file of a completion that has failed
        try:
            uploaded = await upload_value(engine, route, self.value, repeat)
            self.file = QueueValueFile(id=uploaded.id, size=uploaded.size)
        except FitzError as error:
            if error.code != "attachment.full":
                raise
            self.dropped = True

    def add_to(self, completion: QueueSettlement) -> None:
        completion.result_file, completion.result_dropped = self.file, self.dropped or None
