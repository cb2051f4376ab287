"""The probe of generated Python. The contract probe uses the blocking client, and shop the async one."""

import asyncio
import math
import sys
from contextlib import AsyncExitStack
from datetime import UTC, datetime, timedelta, timezone
from typing import Any, cast

from gen import probe, shop

import fitzwire
import fitzwire.sync
from fitzwire import typed

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def invalid_values() -> list[probe.All]:
    changes: list[dict[str, Any]] = [
        {"from_": None},
        {"from_": "\ud800"},
        {"tags": [None]},
        {"tags": "ab"},
        {"small": 2**31},
        {"small": 1.0},
        {"small": True},
        {"big_id": -(2**63) - 1},
        {"real": math.nan},
        {"at": datetime(2030, 1, 1)},
        {"at": datetime.min.replace(tzinfo=timezone(timedelta(hours=1)))},
        {"at": datetime.max.replace(tzinfo=timezone(timedelta(hours=-1)))},
        {"data": "AA=="},
        {"color": "green"},
        {"pay": probe.Up(by=1)},
        {"move": probe.UnknownMove("down")},
        {"counts": {1: 1}},
        {"counts": {"a": None}},
        {"children": [{"from": "a", "tags": []}]},
        {"free": [math.nan]},
        {"free": 10**400},
        {"free": {1: 1}},
        {"free": {"a": EPOCH}},
        {"free": b"a"},
        {"remark": probe.Note(body=None)},
    ]
    least: dict[str, Any] = {"from_": "a", "tags": []}
    cycle = probe.All(**least)
    cycle.children = [cycle]
    return [probe.All(**(least | change)) for change in changes] + [cycle]


class Probe:
    kept: probe.All | None = None
    notices: typed.Items[typed.Published[shop.Stock] | fitzwire.NoticeGap]

    def __init__(self, client: fitzwire.Client, blocking: fitzwire.sync.Client, running: AsyncExitStack) -> None:
        self.probe = probe.SyncProbe(blocking)
        self.shop = shop.Shop(client)
        self.running = running

    async def answer(self, command: list[str]) -> list[object]:
        match command:
            case ["read", shelf, key]:
                self.kept = await asyncio.to_thread(self.probe.all(shelf).get, key)
            case ["write", key]:
                assert self.kept is not None
                await asyncio.to_thread(self.probe.all("a").set, key, self.kept)
            case ["invalid", index, key]:
                if int(index) >= len(values := invalid_values()):
                    return ["none"]
                await asyncio.to_thread(self.probe.all("a").set, key, values[int(index)])
            case ["send", region, sender, to]:
                mail = shop.Mail(from_=sender, to=[to], attachment=b"\x00\xff")
                return ["ok", await self.shop.mail(cast(shop.Region, region)).send(mail)]
            case ["await", region, id]:
                receipt = (await self.shop.mail(cast(shop.Region, region)).wait(id, 60)).result
                assert receipt is not None
                return ["ok", receipt.message_id, (receipt.sent_at - EPOCH) // timedelta(milliseconds=1)]
            case ["order", order, item, count]:
                await self.shop.orders(order).append(shop.Placed(items={item: int(count)}))
            case ["reserve", item, count]:
                return shown(await self.shop.reserve().call(shop.Stock(item=item, count=int(count))))
            case ["stock", key]:
                return shown(await self.shop.stock().get(key))
            case ["subscribe"]:
                self.notices = await self.running.enter_async_context(self.shop.low_stock().subscribe())
            case ["notice"]:
                event = await anext(self.notices)
                assert event.kind == "notice"
                return shown(event.value)
            case ["mailer"]:
                await self.running.enter_async_context(self.shop.any_mail().consume(deliver))
            case ["billing"]:
                await self.running.enter_async_context(self.shop.reserve().serve(reserve))
                await self.running.enter_async_context(self.shop.invoices().consume(self.bill))
            case _:
                raise ValueError(f"unknown command {command}")
        return ["ok"]

    async def bill(self, event: shop.OrderEvent, message: fitzwire.QueueMessage) -> None:
        if isinstance(event, shop.Placed):
            for item, count in event.items.items():
                await self.shop.stock().set(item, shop.Stock(item=item, count=count))
                await self.shop.low_stock().publish(shop.Stock(item=item, count=count))


def shown(stock: shop.Stock | None) -> list[object]:
    assert stock is not None
    return ["ok", stock.item, stock.count]


async def deliver(mail: shop.Mail, message: fitzwire.QueueMessage) -> shop.Receipt:
    id = 9007199254740993 + len(mail.from_) + len(mail.to) + sum(mail.attachment or b"")
    return shop.Receipt(message_id=id, sent_at=datetime(2030, 1, 2, 3, 4, 5, 678_000, UTC))


async def reserve(stock: shop.Stock, request: fitzwire.RpcRequest) -> shop.Stock:
    return shop.Stock(item=stock.item, count=stock.count + 1)


async def main(url: str, token: str) -> None:
    with fitzwire.sync.connect(url, token=token) as blocking:
        async with fitzwire.connect(url, token=token) as client, AsyncExitStack() as running:
            program = Probe(client, blocking, running)
            print("ready", flush=True)
            while line := await asyncio.to_thread(sys.stdin.readline):
                try:
                    answer = await program.answer(line.removesuffix("\n").split("\t"))
                except fitzwire.FitzError as error:
                    answer = ["error", error.code, str(error).replace("\n", " ")]
                print(*answer, sep="\t", flush=True)


asyncio.run(main(*sys.argv[1:]))
