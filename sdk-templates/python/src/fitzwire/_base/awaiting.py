"""Detects handlers that the async client cannot await."""

from __future__ import annotations

import dis
import inspect
from itertools import pairwise
from typing import Final

from .error import FitzError
from .failures import invalid

SUSPENDS: Final = inspect.CO_COROUTINE | inspect.CO_ITERABLE_COROUTINE

LOADS_CONSTANT: Final = ("LOAD_CONST", "LOAD_COMMON_CONSTANT", "LOAD_SMALL_INT")


def not_async(handler: object) -> FitzError:
    name = getattr(handler, "__qualname__", None) or repr(handler)
    return invalid(f'the handler {name} returns nothing to await: define it with "async def", or use fitzwire.sync')


def check_async(handler: object) -> None:
    """Rejects a handler that can never return an awaitable, before it has any effect.

    A lambda or a decorator's wrapper is a plain function too, but may return a coroutine. Only calling it can tell.
    """
    function = handler.__func__ if inspect.ismethod(handler) else handler
    if not callable(function):
        raise invalid(f"the handler must be a function, not {type(handler).__name__}")
    if not inspect.isfunction(function) or function.__code__.co_flags & SUSPENDS:
        return
    returns_constant = [
        previous.opname in LOADS_CONSTANT and not step.is_jump_target
        for previous, step in pairwise(dis.get_instructions(function))
        if step.opname == "RETURN_VALUE"
    ]
    if returns_constant and all(returns_constant):
        raise not_async(function)
