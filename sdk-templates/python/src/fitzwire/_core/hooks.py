"""Calls the hooks of a client in the order given, and what they return in the reverse order (Q-260)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, TypeAlias

from .._base.telemetry import FitzEvent, Hooks, OperationInfo, ProcessInfo, StepInfo, overridden

Ending: TypeAlias = Callable[[BaseException | None], None]
"""Is called with the error, if any, when that which a hook surrounds has ended."""


class HookChain:
    """The methods that the program's hooks override."""

    def __init__(self, given: Hooks | Sequence[Hooks] | None) -> None:
        every = () if given is None else given if isinstance(given, Sequence) else (given,)

        def named(name: str) -> list[Callable[[Any], Any]]:
            return [hook for hooks in every if (hook := overridden(hooks, name)) is not None]

        self._begin, self._inject, self._step = named("begin"), named("inject"), named("step")
        self._extract, self._process = named("extract"), named("process")
        self.events: list[Callable[[FitzEvent], None]] = named("event")
        self.has_begin: bool = bool(self._begin)
        self.has_inject: bool = bool(self._inject)
        self.has_step: bool = bool(self._step)
        self.has_handler: bool = bool(self._extract or self._process)

    def inject(self, headers: dict[str, str]) -> None:
        """Adds the headers of each hook. One that fails adds none, and does not affect the others."""

        def apply(hook: Callable[[dict[str, str]], None]) -> None:
            hook(changed := headers.copy())
            headers.clear()
            headers.update(changed)

        for hook in self._inject:
            call_hook(apply, hook)

    def begin_operation(self, operation: OperationInfo) -> Ending:
        return begin((hook, operation) for hook in self._begin)

    def begin_handler(self, headers: Mapping[str, str], process: ProcessInfo) -> Ending:
        """Calls every `extract` first, so that each `process` sees all that the headers carry."""
        return begin([*((hook, headers) for hook in self._extract), *((hook, process) for hook in self._process)])

    def begin_step(self, step: StepInfo) -> Ending:
        return begin((hook, step) for hook in self._step)


def begin(calls: Iterable[tuple[Callable[[Any], Ending | None], object]]) -> Ending:
    endings = [call_hook(hook, argument) for hook, argument in calls]

    def end(error: BaseException | None) -> None:
        for ending in reversed(endings):
            if ending is not None:
                call_hook(ending, error)

    return end


def call_hook[A, T](hook: Callable[[A], T], argument: A) -> T | None:
    """Calls a hook. An exception of it changes no result: it goes to the exception handler of the event loop."""
    try:
        return hook(argument)
    except Exception as error:
        loop = asyncio.get_running_loop()
        loop.call_soon(loop.call_exception_handler, {"message": "a hook has failed", "exception": error})
        return None
