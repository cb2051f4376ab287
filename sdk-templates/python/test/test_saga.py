"""The guide's saga under seeded random failures, with a real broker."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from random import Random

import pytest
from faults import Faults
from test_durable import route

import fitzwire
from fitzwire import typed
from fitzwire._gen.defaults import FLOW_STEP_BACKOFF
from fitzwire._queue.scope import tries

sys.path.append(str(Path(__file__).resolve().parents[1] / "examples"))

import saga

ORDERS = 60


def number_of(key: str) -> str:
    return key.partition("/")[0]


class FailingShop(saga.Shop):
    """Fails before and after its effects. Its carrier ships some orders, and loses every answer about them.

    A charge and a refund share one space of keys, as at a real provider.
    """

    def __init__(self, seed: int, disconnect: Callable[[], None]) -> None:
        self.effects = defaultdict[str, set[str]](set)
        self.recalled = set[str]()  # the orders that had shipped when they were cancelled
        self._paid_keys = set[str]()
        self._random = {str(number): Random(f"{seed}/{number}") for number in range(ORDERS)}
        self._deliverable = {key: random.random() < 0.7 for key, random in self._random.items()}
        self._silent = {key for key, random in self._random.items() if random.random() < 0.3}
        self._disconnect_at = set(Random(seed).sample(sorted(self._random), 2))
        self._disconnect = disconnect

    @contextmanager
    def _request(self, key: str) -> Generator[set[str]]:
        chance = self._random[number_of(key)].random()
        if chance < 0.2:
            raise ConnectionError("503")
        yield self.effects[number_of(key)]
        if chance < 0.45:
            raise TimeoutError("the answer was lost")

    def _pay(self, key: str, effect: str) -> None:
        with self._request(key) as effects:
            if key not in self._paid_keys:
                self._paid_keys.add(key)
                effects.add(effect)

    async def charge(self, key: str) -> None:
        self._pay(key, "charged")

    async def ship(self, key: str) -> None:
        number = number_of(key)
        with self._request(key) as effects:
            if self._deliverable[number]:
                effects.add("shipped")
        if number in self._disconnect_at:
            self._disconnect_at.remove(number)
            self._disconnect()
        if number in self._silent:
            raise TimeoutError("the answer was lost")
        if not self._deliverable[number]:
            raise saga.Undeliverable("no such address")

    async def cancel_shipment(self, key: str) -> None:
        with self._request(key) as effects:
            if "shipped" in effects:
                effects.remove("shipped")
                self.recalled.add(key)

    async def refund(self, key: str) -> None:
        self._pay(key, "refunded")


@pytest.mark.asyncio
@pytest.mark.parametrize("seed", [1, 2])
async def test_an_order_is_never_both_refunded_and_shipped(
    broker: dict[str, str], seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tries, "FLOW_STEP_BACKOFF", replace(FLOW_STEP_BACKOFF, first=0.001))
    jobs, faults = route("queue"), Faults()
    shop = FailingShop(seed, lambda: faults.tap.close())
    async with (
        fitzwire.connect(broker["tcp"]) as client,
        fitzwire.connect(broker["tcp"], dial=faults.dial, hooks=faults) as worker,
    ):
        await client.queue.configure(jobs, first_backoff=0.001, longest_backoff=0.001)
        orders = typed.Queue(client, jobs, saga.Order, str)
        ids = [await orders.send(saga.Order(str(number)), keep_finished=600) for number in range(ORDERS)]
        async with typed.Queue(worker, jobs, saga.Order, str).consume(partial(saga.saga, shop), concurrency=8):
            assert [(await client.queue.wait(jobs, id, 120)).state for id in ids] == ["completed"] * ORDERS
    endings = {" and ".join(sorted(effects)) for effects in shop.effects.values()}
    assert (len(shop.effects), endings) == (ORDERS, {"charged and shipped", "charged and refunded"})
    assert shop.recalled
    assert not faults.events["fitz.queue.handler_failed"].empty()  # some steps have used all their tries


@pytest.mark.asyncio
async def test_the_example_ships_one_order_and_refunds_the_other(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("FITZ_URL", broker["tcp"])
    await saga.main()
    assert capsys.readouterr().out == (
        "charged 17/charge\nshipped 17/ship\ncharged 18/charge\ncancelled 18/ship\nrefunded 18/refund\n"
    )
