"""Every duration that a program passes can be a timedelta."""

from __future__ import annotations

import inspect
from datetime import timedelta

import pytest

import fitzwire

MINUTE = timedelta(minutes=1)


def test_every_parameter_in_seconds_also_takes_a_timedelta() -> None:
    annotations = fitzwire.Options.__annotations__ | fitzwire.ObserveOptions.__annotations__
    for name in set[str](vars(fitzwire)["__all__"]) - {"Clock"}:  # programs implement a clock, and the SDK calls it
        for member, function in inspect.getmembers(getattr(fitzwire, name), inspect.isfunction):
            if not member.startswith("_"):
                parameters = inspect.signature(function).parameters.values()
                annotations |= {f"{name}.{member}({one.name})": one.annotation for one in parameters}
    durations = {name: str(annotation) for name, annotation in annotations.items() if "Seconds" in str(annotation)}
    assert "QueueClient.send(delay)" in durations
    assert [name for name, annotation in durations.items() if "timedelta" not in annotation] == []


@pytest.mark.asyncio
async def test_a_timedelta_counts_as_its_seconds(broker: dict[str, str]) -> None:
    async def budget(request: fitzwire.RpcRequest) -> str:
        return str(request.budget)

    url, queue = f"tcp://{broker['tcp']}", "queue://delta/a/b"
    async with fitzwire.connect(url, connect_timeout=MINUTE, request_timeout=MINUTE, close_timeout=MINUTE) as client:
        lease = await client.lease.acquire("lease://delta/a/b", ttl=10 * MINUTE, wait=MINUTE)
        assert 300 < lease.remaining <= 600
        await lease.extend(20 * MINUTE)
        assert 600 < lease.remaining <= 1200
        observer = client.lease.observe(lease.route, expected_ttl=MINUTE, reconcile_min=MINUTE, reconcile_max=MINUTE)
        await observer.ready()

        await client.queue.send(queue, "later", delay=timedelta(days=1))
        await client.queue.send(queue, "now")
        [message] = await client.queue.receive(queue, count=2, wait=MINUTE, reservation=MINUTE)
        assert message.body == b"now"
        await message.extend(MINUTE)

        await client.rpc.serve("rpc://delta/budget", budget)
        assert 0 < float(await client.rpc.call("rpc://delta/budget", "", timeout=MINUTE / 4)) <= 15
        assert len([frame async for frame in client.rpc.stream("rpc://delta/budget", "", timeout=MINUTE)]) == 1

        with pytest.raises(fitzwire.ConfigError, match=r"ttl must be whole seconds .* not 1\.5 s"):
            await lease.extend(timedelta(milliseconds=1500))
    with pytest.raises(fitzwire.ConfigError, match="request_timeout must be above 0 s"):
        await fitzwire.connect(url, request_timeout=-MINUTE)
