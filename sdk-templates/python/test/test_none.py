"""None means absent, for every option of the async, the blocking and the typed API."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Iterator
from contextlib import AsyncExitStack
from dataclasses import MISSING, fields
from typing import Any, get_args, get_type_hints

import pytest
from faults import faulty
from test_durable import route

import fitzwire
import fitzwire.sync
import fitzwire.testing
import fitzwire.typed.sync
from fitzwire import Commit, QueueEntry, StreamEntry
from fitzwire._core.options import GivenOptions
from fitzwire._gen.commit import COMMIT_APPLY
from fitzwire._gen.queue import QUEUE_ENQUEUE

MODULES: list[Any] = [fitzwire, fitzwire.sync, fitzwire.typed, fitzwire.typed.sync, fitzwire.testing]

# For this option, None switches the renewal off.
NONE_IS_FALSE = "auto_renew"


def options_of(function: Any) -> dict[str, object]:
    """Returns the annotation of each parameter that may be left out."""
    options = dict[str, object]()
    for one in inspect.signature(function).parameters.values():
        if one.kind == one.VAR_KEYWORD and "Unpack" in str(one.annotation):
            [declared] = get_args(eval(one.annotation, vars(sys.modules[function.__module__])))
            options |= get_type_hints(declared)
        elif one.default is not one.empty and one.name != NONE_IS_FALSE:
            options[one.name] = one.annotation
    return options


def methods_of(kind: type) -> Iterator[tuple[str, Any]]:
    for name, function in inspect.getmembers(kind, inspect.isfunction):
        if not name.startswith("_") and function.__module__.startswith("fitzwire") and options_of(function):
            yield name, function


def nones(function: Any) -> dict[str, Any]:
    return dict.fromkeys(options_of(function))


def test_every_option_is_annotated_with_none() -> None:
    testing = fitzwire.testing
    functions: list[Any] = [fitzwire.QueuePolicy, testing.BrokerProcess]
    for value in (getattr(module, name) for module in MODULES for name in module.__all__):
        if inspect.isclass(value) and value is not fitzwire.Opening and value is not fitzwire.connect:  # coroutines
            functions += [function for _, function in methods_of(value)]
    options = {(one.__qualname__, name): str(kind) for one in functions for name, kind in options_of(one).items()}
    options |= {("Options", name): str(kind) for name, kind in get_type_hints(GivenOptions).items()}
    assert GivenOptions.__annotations__.keys() == options_of(fitzwire.Options).keys() - {"url"}
    assert ("Queue.send", "delay") in options and ("QueueMethods.send", "delay") in options
    assert [option for option, kind in options.items() if "None" not in kind and "Optional" not in kind] == []


async def handle(*_: object) -> None:
    pass


async def call_with_nones(owner: object, scheme: str, stack: AsyncExitStack, blocking: bool) -> None:
    """Calls every method of a client or handle that has options. Only the broker may reject a call."""
    methods = list(methods_of(type(owner)))
    assert methods
    for name, function in methods:
        place = route(scheme) + ("/run" if scheme == "schedule" else "")
        handler = print if blocking else handle
        required: dict[str, Any] = {
            **dict.fromkeys(("route", "selector", "pattern"), place),
            **dict.fromkeys(("key", "value", "body", "job", "request", "payload", "prefix", "group", "unique"), "1"),
            **dict.fromkeys(("ttl", "amount", "message_id", "offset", "version", "wait", "priority", "token"), 1),
            **dict.fromkeys(("handler", "fn"), handler),
            "queue": route("queue"),
            "entries": [QueueEntry("1", **nones(QueueEntry))],
            "jobs": ["1"],
            "name": "step",
            "cron": "0 0 1 1 *",
        }
        arguments: list[Any] = []
        keywords = nones(function)
        for one in list(inspect.signature(function).parameters.values())[1:]:
            if one.kind == one.VAR_POSITIONAL:
                arguments.append(StreamEntry("1", **nones(StreamEntry)))
            elif one.default is one.empty and one.kind == one.KEYWORD_ONLY:
                keywords[one.name] = required[one.name]
            elif one.default is one.empty and one.kind != one.VAR_KEYWORD:
                arguments.append(required[one.name])
        try:
            result = getattr(owner, name)(*arguments, **keywords)
            result = await result if inspect.isawaitable(result) else result
            if hasattr(result, "__aenter__"):
                await stack.enter_async_context(result)
            elif hasattr(result, "__enter__"):
                stack.enter_context(result)
            elif inspect.isasyncgen(result) and name in ("peek", "scan"):
                assert [item async for item in result] == []
            elif name == "read":  # a reader looks at its options when it is iterated
                assert len(list(result) if blocking else [item async for item in result]) <= 1
        except fitzwire.FitzError as error:
            assert error.from_broker and not isinstance(error, fitzwire.ConfigError), f"{name}: {error}"


@pytest.mark.asyncio
@pytest.mark.parametrize("blocking", [False, True])
async def test_every_method_takes_none_for_all_options(broker: dict[str, str], blocking: bool) -> None:
    async with AsyncExitStack() as stack:
        connect: Any = fitzwire.sync.connect if blocking else fitzwire.connect
        opened = connect(**nones(connect) | {"url": broker["tcp"]})
        client: Any = stack.enter_context(opened) if blocking else await stack.enter_async_context(opened)
        for scheme in "lease", "notice", "rpc", "kv", "queue", "stream", "schedule":
            await call_with_nones(getattr(client, scheme), scheme, stack, blocking)
        typed: Any = fitzwire.typed.sync if blocking else fitzwire.typed
        for scheme, kind in {"kv": "Kv", "queue": "Queue", "stream": "Stream", "notice": "Notice"}.items():
            await call_with_nones(getattr(typed, kind)(client, route(scheme), str), scheme, stack, blocking)
        await call_with_nones(typed.Call(client, route("rpc"), str, str), "rpc", stack, blocking)


@pytest.mark.asyncio
async def test_none_sends_what_leaving_out_sends(broker: dict[str, str]) -> None:
    jobs, log = route("queue"), route("stream")
    async with faulty(broker) as (client, faults):
        await client.queue.send(jobs, "1")
        await client.queue.send(jobs, "1", **nones(client.queue.send))
        await client.commit(Commit().send(jobs, QueueEntry("1")).append(log, StreamEntry("1")))
        entry, record = QueueEntry("1", **nones(QueueEntry)), StreamEntry("1", **nones(StreamEntry))
        await client.commit(Commit().send(jobs, entry).append(log, record))
        [message] = await client.queue.receive(jobs, **nones(client.queue.receive))
        await message.retry("", **nones(message.retry))
        left_out, given = faults.tap.requests(QUEUE_ENQUEUE)
        assert left_out == given
        left_out, given = faults.tap.requests(COMMIT_APPLY)
        assert left_out.parts == given.parts


def test_none_selects_the_defaults_of_a_client() -> None:
    checked = fitzwire.Options(**nones(fitzwire.Options))
    for option in fields(checked):
        assert option.default is MISSING or getattr(checked, option.name) is option.default, option.name


def test_attributes_are_never_none_for_their_readers(broker: dict[str, str]) -> None:
    """The type checker reads this test too."""
    assert QueueEntry("1", **nones(QueueEntry)) == QueueEntry("1")
    assert StreamEntry("1", **nones(StreamEntry)) == StreamEntry("1")
    entry, record = QueueEntry("1", delay=None, headers=None, priority=None), StreamEntry("1", None, None, None)
    assert (entry.priority + 1, dict(entry.headers), record.type.upper(), dict(record.headers)) == (1, {}, "", {})
    dialling: fitzwire.Dialling = fitzwire.Options(max_frame=None)
    assert dialling.max_frame > 0
    with fitzwire.sync.connect(broker["tcp"], request_timeout=None, lazy=None) as client:
        assert client.kv.get(route("kv"), "key") is None
