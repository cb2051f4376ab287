"""The commands of KV, queues, streams and schedules."""

from __future__ import annotations

import asyncio
import dataclasses
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Any

from call import Call, Handle, Result
from commands import (
    SUBSCRIPTION_AHEAD,
    body_of,
    command,
    end_as_asked,
    keep_subscription,
    notice_event,
    report_loss,
    status_of,
)
from failure import Failure
from payloads import attached, attaching
from streams import Ahead

from fitzwire import KvChange, KvEntry, QueueConsumer, QueueMessage, ScheduleEntry, StreamEntry, StreamRecord


def binary(args: Result, name: str) -> bytes:
    return bytes.fromhex(args.get(name) or "")


def integers(args: Result, *names: str) -> Result:
    """Returns the arguments that are given as numbers. Large ones arrive as strings."""
    return {name: int(args[name]) for name in names if args.get(name) is not None}


def stream_entry(args: Result) -> StreamEntry:
    return StreamEntry(body_of(args), binary(args, "metadata"), args.get("type") or "", args.get("headers") or {})


def read_at_once(call: Call, items: AsyncIterator[Any], write: Callable[[Any], Result]) -> Handle:
    handle = Handle(stream=(stream := Ahead(items, write, SUBSCRIPTION_AHEAD)))
    call.keep(handle)
    stream.start()
    return handle


# KV.


@command("kv.run")
async def kv_run(call: Call) -> None:
    """Runs a transaction with a block that does nothing, until `kv.finish`."""
    kv, route = call.client.kv, call.args.get("route") or ""
    async with kv.view(route) if call.args.get("read_only") else kv.update(route, **call.given("buffered")) as tx:
        finished = call.driver.bodies[call.name] = asyncio.get_running_loop().create_future()
        call.keep(Handle(transaction=tx))
        call.emit("kv.body", {})
        await asyncio.shield(finished)


def kv_method(call: Call, name: str) -> Callable[..., Any]:
    """Returns what a transaction and a client can both do."""
    if call.has("transaction"):
        return getattr(call.handle("transaction"), name)
    options = call.given("buffered") | attaching(call.args)
    return partial(getattr(call.client.kv, name), call.args.get("route") or "", **options)


@command("kv.get")
async def kv_get(call: Call) -> Result:
    value = await kv_method(call, "get")(binary(call.args, "key"))
    return {} if value is None else {"bytes": value.hex()}


@command("kv.put")
async def kv_put(call: Call) -> None:
    key, value = binary(call.args, "key"), body_of(call.args)
    if call.has("transaction") and (option := attaching(call.args)):
        return await call.handle("transaction").put_attachment(key, value, **option)
    ttl = call.given("ttl_ms")
    await kv_method(call, "put_with_ttl" if ttl else "put")(key, value, **ttl)


@command("kv.insert")
async def kv_insert(call: Call) -> None:
    ttl = call.given("ttl_ms")
    await kv_method(call, "insert_with_ttl" if ttl else "insert")(binary(call.args, "key"), body_of(call.args), **ttl)


@command("kv.delete")
async def kv_delete(call: Call) -> None:
    await kv_method(call, "delete")(binary(call.args, "key"))


@command("kv.get_entry")
async def kv_get_entry(call: Call) -> Result:
    return kv_entry(await kv_method(call, "get_entry")(binary(call.args, "key")))


@command("kv.get_many")
async def kv_get_many(call: Call) -> Result:
    keys: list[str] = call.args.get("keys") or []
    entries = await call.client.kv.get_many(call.args.get("route") or "", map(bytes.fromhex, keys))
    return {"items": [kv_entry(entry) for entry in entries]}


def kv_entry(entry: KvEntry | None) -> Result:
    if entry is None:
        return {}
    expires_at = entry.expires_at and round(entry.expires_at.timestamp() * 1000)
    return attached(entry.attachment) | {
        "bytes": entry.value.hex(),
        "version": str(entry.version),
        "expires_at_ms": expires_at,
    }


@command("kv.set")
async def kv_set(call: Call) -> Result:
    options = call.given("ttl_ms") | integers(call.args, "if_version")
    return {"version": str(await kv_method(call, "set")(binary(call.args, "key"), body_of(call.args), **options))}


@command("kv.delete_if")
async def kv_delete_if(call: Call) -> None:
    await kv_method(call, "delete_if")(binary(call.args, "key"), int(call.args.get("version") or 0))


@command("kv.delete_range")
async def kv_delete_range(call: Call) -> None:
    await call.handle("transaction").delete_range(binary(call.args, "start"), binary(call.args, "end"))


@command("kv.scan")
async def kv_scan(call: Call) -> Result:
    keys = {name: binary(call.args, name) for name in ("prefix", "start", "end")}
    items: list[Result] = []
    async for pair in kv_method(call, "scan")(**keys, **call.given("reverse", "page_size")):
        items.append({"key": pair.key.hex(), "bytes": pair.value.hex(), **attached(pair.attachment)})
        if len(items) == call.args.get("n"):
            break
    return {"items": items}


@command("kv.watch")
async def kv_watch(call: Call) -> None:
    hints = await call.client.kv.watch(call.args.get("selector") or "", **call.given("buffer"))
    keep_subscription(call, hints, notice_event)


@command("kv.watch_prefix")
async def kv_watch_prefix(call: Call) -> None:
    changes = call.client.kv.watch_prefix(call.args.get("route") or "", binary(call.args, "prefix"))
    read_at_once(call, changes, lambda some: {"changes": [kv_change(one) for one in some]})


def kv_change(change: KvChange) -> Result:
    return {"key": change.key.hex()} | (
        {} if change.deleted else {"bytes": change.value.hex(), **attached(change.attachment)}
    )


@command("kv.hold")
async def kv_hold(call: Call) -> Result:
    terms: Result = {"route": "", "ttl": 0} | call.given("route", "ttl_ms", "wait_ms")
    held = await call.client.kv.hold(key=binary(call.args, "key"), value=body_of(call.args), **terms)
    call.keep(Handle(held=held))
    call.driver.background(report_loss(call, held, "kv.lost"))
    return {"version": str(held.version)}


@command("kv.held")
async def kv_held(call: Call) -> Result:
    held = call.handle("held")
    return {"version": str(held.version), **status_of(held)}


@command("kv.set_value")
async def kv_set_value(call: Call) -> None:
    await call.handle("held").set_value(body_of(call.args))


@command("kv.release")
async def kv_release(call: Call) -> None:
    await call.handle("held").release()


# Queues.


@command("queue.send")
async def queue_send(call: Call) -> Result:
    options = call.given("route", "delay_ms") | attaching(call.args)
    return {"message": str(await call.client.queue.send(body=body_of(call.args), **options))}


def keep_message(call: Call, message: QueueMessage) -> Result:
    call.driver.messages[message.id] = message
    call.driver.receivers[message.id] = call.client
    return {
        "message": str(message.id),
        "route": message.route,
        "bytes": message.body.hex(),
        "attempt": message.attempt,
        "max_attempts": message.max_attempts or 0,
        "sent_at_ms": str(round(message.sent_at.timestamp() * 1000)),
        "headers": dict(message.headers),
        "last_error": message.last_error,
        "group": message.group,
        "unique": message.unique,
        "priority": message.priority,
        **attached(message.attachment),
    }


def message_of(call: Call) -> QueueMessage:
    found = call.driver.messages.get(int(call.args["message"]))
    if found is None:
        raise Failure(f"there is no such message: {call.args['message']}")
    return found


@command("queue.receive")
async def queue_receive(call: Call) -> Result:
    messages = await call.client.queue.receive(**call.given("selector"), **call.options("queue.receive"))
    return {"items": [keep_message(call, message) for message in messages]}


@command("queue.extend")
async def queue_extend(call: Call) -> None:
    await message_of(call).extend(**call.given("reservation_ms"))


@command("queue.set_result")
async def queue_set_result(call: Call) -> None:
    message_of(call).set_result(body_of(call.args))


@command("queue.progress")
async def queue_progress(call: Call) -> None:
    await message_of(call).progress(call.args.get("text") or "")


@command("queue.complete")
async def queue_complete(call: Call) -> None:
    await message_of(call).complete()


@command("queue.retry")
async def queue_retry(call: Call) -> None:
    await message_of(call).retry(call.args.get("reason") or "", **call.options("queue.retry"))


@command("queue.reject")
async def queue_reject(call: Call) -> None:
    await message_of(call).reject(call.args.get("reason") or "")


@command("queue.snooze")
async def queue_snooze(call: Call) -> None:
    await message_of(call).snooze(int(call.args.get("delay_ms") or 0) / 1000)


@command("queue.pause")
async def queue_pause(call: Call) -> None:
    await message_of(call).pause(int(call.args.get("delay_ms") or 0) / 1000, **call.options("queue.pause"))


@command("queue.subscribe")
async def queue_subscribe(call: Call) -> None:
    hints = await call.client.queue.subscribe(call.args.get("selector") or "", **call.given("buffer"))
    keep_subscription(call, hints, notice_event)


@command("queue.consume")
async def queue_consume(call: Call) -> None:
    options = call.given("selector") | call.options("queue.consume")
    await keep_consumer(call, partial(call.client.queue.consume, **options))


async def keep_consumer(call: Call, consume: Callable[..., Awaitable[QueueConsumer]]) -> None:
    """Starts a consumer whose handlers run until `queue.finish`."""
    endings: dict[int, asyncio.Future[Result]] = {}

    async def handle(message: QueueMessage) -> bytes | None:
        ending = endings[message.id] = asyncio.get_running_loop().create_future()
        call.emit("queue.message", keep_message(call, message))
        try:
            await asyncio.shield(ending)
        except asyncio.CancelledError:
            call.emit("queue.cancelled", {"message": str(message.id)})
            if call.args.get("naive"):
                return None
            if not call.args.get("stuck"):
                raise
            await ending
        finally:
            if endings.get(message.id) is ending:
                del endings[message.id]
        end_as_asked(ending.result())
        return body_of(ending.result()) or None

    call.keep(Handle(consumer=await consume(handler=handle), endings=endings))


@command("queue.finish")
async def queue_finish(call: Call) -> None:
    ending = call.handle("endings").pop(int(call.args["message"]), None)
    if ending is None:
        raise Failure(f"no handler of this message runs: {call.args['message']}")
    ending.set_result(call.args)


@command("queue.wait")
async def queue_wait(call: Call) -> None:
    await call.handle("consumer").wait()


@command("queue.drain")
async def queue_drain(call: Call) -> None:
    await call.handle("consumer").drain()


@command("queue.close")
async def queue_close(call: Call) -> None:
    await call.handle("consumer").aclose()


# Streams.


@command("stream.writer")
async def stream_writer(call: Call) -> None:
    offset = int(call.args.get("offset") or 0)
    call.keep(Handle(writer=call.client.stream.writer(offset=offset, **call.given("route", "buffered"))))


@command("stream.append")
async def stream_append(call: Call) -> Result:
    given: list[Result] = call.args.get("entries") or []
    entries = [stream_entry(one) for one in given]
    if call.has("writer"):
        writer = call.handle("writer")
        return {"offset": str(await writer.append(*entries)), "next": str(writer.offset)}
    options = call.given("buffered") | attaching(call.args)
    offset = await call.client.stream.append(call.args.get("route") or "", *entries, **options)
    return {"offset": str(offset)}


def stream_record(record: StreamRecord) -> Result:
    numbers = ("offset", "area_offset", "realm_offset", "global_offset", "position")
    return {
        **{name: str(value) for name in numbers if (value := getattr(record, name)) is not None},
        "route": record.route,
        "bytes": record.body.hex(),
        "metadata": record.metadata.hex(),
        "type": record.type,
        "headers": dict(record.headers),
        "created_at_ms": round(record.created_at.timestamp() * 1000),
        **attached(record.attachment),
    }


@command("stream.read")
async def stream_read(call: Call) -> None:
    read = call.client.stream.follow if call.args.get("follow") else call.client.stream.read
    reader = read(**call.given("selector"), **call.options("stream.read"))
    read_at_once(call, aiter(reader), lambda record: stream_record(record) | {"cursor": record.cursor}).reader = reader


@command("stream.consume")
async def stream_consume(call: Call) -> None:
    options = call.given("selector", "queue") | call.options("stream.consume")
    await keep_consumer(call, partial(call.client.stream.consume, **options))


@command("stream.position")
async def stream_position(call: Call) -> Result:
    reader = call.handle("reader")
    return {
        "position": str(reader.position),
        "data_id": reader.data_id and str(reader.data_id),
        "cursor": reader.cursor,
    }


@command("stream.last")
async def stream_last(call: Call) -> Result:
    record = await call.client.stream.last(call.args.get("route") or "")
    return {} if record is None else stream_record(record)


@command("stream.info")
async def stream_info(call: Call) -> Result:
    info = dataclasses.asdict(await call.client.stream.info(call.args.get("route") or ""))
    return {"max_age_ms": info.pop("max_age") * 1000, **{name: str(value) for name, value in info.items()}}


# Schedules.


def definition(args: Result) -> ScheduleEntry:
    return ScheduleEntry(args.get("route") or "", args.get("cron") or "", body_of(args), bool(args.get("single")))


@command("schedule.create")
async def schedule_create(call: Call) -> None:
    await call.client.schedule.create(definition(call.args))


@command("schedule.create_many")
async def schedule_create_many(call: Call) -> None:
    entries: list[Result] = call.args.get("entries") or []
    await call.client.schedule.create_many(map(definition, entries))


@command("schedule.cancel")
async def schedule_cancel(call: Call) -> None:
    await call.client.schedule.cancel(call.args.get("route") or "")


@command("schedule.list")
async def schedule_list(call: Call) -> Result:
    items = [
        {"route": one.route, "cron": one.cron, "bytes": one.payload.hex(), "single": one.single}
        async for one in call.client.schedule.list()
    ]
    return {"items": items}


@command("schedule.subscribe")
async def schedule_subscribe(call: Call) -> None:
    occurrences = await call.client.schedule.subscribe(call.args.get("selector") or "", **call.given("buffer"))
    keep_subscription(call, occurrences, notice_event)
