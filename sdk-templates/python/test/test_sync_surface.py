"""The blocking client offers everything that the async one does."""

from __future__ import annotations

import inspect
from typing import Any

import pytest

import fitzwire
import fitzwire.sync

COUNTERPARTS = {
    "aclose": "close",
    "__aenter__": "__enter__",
    "__aexit__": "__exit__",
    "__aiter__": "__iter__",
    "__anext__": "__next__",
}

# A thread cannot be cancelled, so a blocking lease always behaves like on_lost="signal".
ASYNC_ONLY_PARAMETERS = {"on_lost"}

# What is only awaited, and the options, whose default `dial` looks like an async method.
NO_COUNTERPART = {"Opening", "Options", "connect"}


def is_async(kind: type) -> bool:
    functions = [value for name, value in inspect.getmembers(kind, inspect.isfunction) if not name.startswith("_")]
    awaited = any(inspect.iscoroutinefunction(one) or inspect.isasyncgenfunction(one) for one in functions)
    return awaited or hasattr(kind, "__aiter__") or kind.__name__.endswith("Client")


CLASSES = [
    name
    for name in vars(fitzwire)["__all__"]
    if inspect.isclass(kind := getattr(fitzwire, name)) and is_async(kind) and name not in NO_COUNTERPART
]


def parameters(function: Any) -> list[tuple[str, object, object, object]]:
    return [
        (one.name, one.kind, one.default, str(one.annotation).replace("bytes | bytearray | memoryview | str", "Data"))
        for one in inspect.signature(function).parameters.values()
        if one.name not in ASYNC_ONLY_PARAMETERS
    ]


@pytest.mark.parametrize("name", CLASSES)
def test_every_public_member_has_a_blocking_form_with_the_same_parameters(name: str) -> None:
    blocking = getattr(fitzwire.sync, name)
    for member, value in inspect.getmembers(getattr(fitzwire, name)):
        if member.startswith("_") and member not in COUNTERPARTS:
            continue
        counterpart = getattr(blocking, COUNTERPARTS.get(member, member))
        assert isinstance(counterpart, property) == isinstance(value, property), member
        if inspect.isfunction(value) and not member.startswith("_"):
            assert not inspect.iscoroutinefunction(counterpart), member
            wanted, offered = parameters(value), parameters(counterpart)
            assert offered[: len(wanted)] == wanted, member
            assert [extra[0] for extra in offered[len(wanted) :]] in ([], ["timeout"]), member


def test_the_comparison_covers_every_blocking_class() -> None:
    assert set(vars(fitzwire.sync)["__all__"]) - set(CLASSES) == {"Items", "QueueHandler", "RpcHandler", "connect"}


def test_connect_takes_the_same_options() -> None:
    *shared, own = parameters(fitzwire.sync.connect)
    assert (shared, own[0]) == (parameters(fitzwire.connect), "lazy")


@pytest.mark.asyncio
async def test_the_clients_have_the_same_domains(broker: dict[str, str]) -> None:
    def domains(client: object) -> dict[str, str]:
        return {name: type(value).__name__ for name, value in vars(client).items() if not name.startswith("_")}

    async with fitzwire.connect(f"tcp://{broker['tcp']}") as client:
        with fitzwire.sync.connect(f"tcp://{broker['tcp']}") as blocking:
            assert domains(blocking) == domains(client)
