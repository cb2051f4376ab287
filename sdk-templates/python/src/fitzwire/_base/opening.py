from __future__ import annotations

from collections.abc import Coroutine, Generator
from contextlib import AbstractAsyncContextManager
from types import TracebackType
from typing import Any, TypeVar

H = TypeVar("H", bound=AbstractAsyncContextManager[Any])


class Opening(Coroutine[Any, Any, H]):
    """What is opened when it is awaited, or for the time of an `async with`. A task can run it, as any coroutine."""

    _handle: H

    def __init__(self, opening: Coroutine[Any, Any, H]) -> None:
        self._opening = opening

    def __await__(self) -> Generator[Any, Any, H]:
        return self._opening.__await__()

    def send(self, value: Any, /) -> Any:
        return self._opening.send(value)

    def throw(self, kind: Any, value: Any = None, trace: Any = None, /) -> Any:
        return self._opening.throw(kind if value is None else value)

    def close(self) -> None:
        self._opening.close()

    async def __aenter__(self) -> H:
        self._handle = await self
        return await self._handle.__aenter__()

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._handle.__aexit__(kind, error, trace)
