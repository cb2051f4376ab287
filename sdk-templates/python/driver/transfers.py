"""The commands of attachments, acknowledgement levels and outboxes."""

from __future__ import annotations

import dataclasses

from call import Call, Handle, Result
from commands import body_of, command, entry_of, handler_of
from durable import binary
from payloads import Source, attached, attaching


@command("source.open")
async def source_open(call: Call) -> None:
    call.keep(Handle(source=Source(call.args)))


@command("source.end")
async def source_end(call: Call) -> None:
    call.handle("source").ending.set_result(call.args)


@command("attachment.upload")
async def attachment_upload(call: Call) -> Result:
    return attached(await call.client.upload(call.args.get("route") or "", call.handle("source", call.args["source"])))


@command("attachment.download")
async def attachment_download(call: Call) -> Result:
    blocks = call.client.download(**attaching(call.args))
    if not call.args.get("discard"):
        return {"bytes": b"".join([block async for block in blocks]).hex()}
    size = 0
    async for block in blocks:
        size += len(block)
    return {"size": size}


@command("rpc.upload")
async def rpc_upload(call: Call) -> None:
    await handler_of(call)[0].upload(call.handle("source", call.args["source"]))


@command("kv.attachment")
async def kv_attachment(call: Call) -> Result:
    return attached(await call.handle("transaction").attachment(binary(call.args, "key")))


@command("client.sync")
async def client_sync(call: Call) -> None:
    await call.client.sync(call.args["level"])


@command("outbox.open")
async def outbox_open(call: Call) -> None:
    options = call.given("route") | call.options("outbox.open")
    call.keep(Handle(outbox=call.client.queue.outbox(**options)))


@command("outbox.put")
async def outbox_put(call: Call) -> Result:
    outbox, delay = call.handle("outbox"), call.given("delay_ms")
    if delay or "options" in call.args:
        return {"number": await outbox.put_entry(entry_of(call.args, **delay))}
    return {"number": await outbox.put(body_of(call.args))}


@command("outbox.wait")
async def outbox_wait(call: Call) -> None:
    await call.handle("outbox").wait(int(call.args.get("number") or 0), call.args.get("level"))


@command("outbox.drain")
async def outbox_drain(call: Call) -> Result:
    return dataclasses.asdict(await call.handle("outbox").drain(**call.given("timeout_ms")))
