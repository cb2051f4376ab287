"""The flow's calls in docs/guides/contracts.md, with a contract's handles."""

import asyncio
import sys
from datetime import timedelta

from gen.flow import Approval, Charge, Flow, Label, Parcel

import fitzwire


async def pay() -> Charge:
    return Charge(charge_id="paid")


async def pack(parcel: Parcel, _: fitzwire.QueueMessage) -> Label:
    return Label(text=parcel.item.upper())


async def main() -> None:
    async def order(first: Parcel, job: fitzwire.QueueMessage) -> Label:
        parcels, week = [first, Parcel(item="cups")], timedelta(days=7)
        async with job.flow() as flow:
            charge = await flow.step("charge", pay, Charge)
            await flow.send("pack", lambda parent: packing.send_many(parcels, parent=parent))
            await flow.wait("pack")
            labels = [parcel.result for parcel in await flow.results("pack", Label)]
            signal = await flow.wait("approval", week, type=Approval)
        assert signal is not None
        return Label(text=" ".join([charge.charge_id, *(one.text for one in labels if one), signal.value.approved_by]))

    async with fitzwire.connect(sys.argv[1]) as client:
        orders, packing = Flow(client).orders(), Flow(client).packing()
        async with orders.consume(order), packing.consume(pack):
            id, approval = await orders.send(Parcel(item="tea")), Approval(approved_by="Ada")
            await orders.signal(id, "approval", approval, Approval)
            record = await orders.wait(id, 60)
            assert record.result == Label(text="paid TEA CUPS Ada"), record


asyncio.run(main())
