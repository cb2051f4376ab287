"""What the driver can do."""

from __future__ import annotations

import asyncio
import dataclasses
import importlib
import io
import itertools
import math
import random
import ssl
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any, TypeAlias

from call import Call, Handle, Result
from failure import Failure, describe
from payloads import attached
from streams import Ahead, Listing
from vector import read_vector

from fitzwire import (
    ConnStatus,
    FitzError,
    FitzEvent,
    HeldKey,
    Hooks,
    Inventory,
    InventoryChange,
    Lease,
    LeaseChange,
    LeaseEntry,
    NoticeEvent,
    NoticeGap,
    NoticeSubscription,
    QueueEntry,
    Reset,
    RpcRequest,
    Stale,
    Subscription,
    connect,
)
from fitzwire._gen.arguments import OPTIONS
from fitzwire.testing import SPEC_VERSION, SUBSCRIPTIONS, call_named, parse_queue_entry

Command: TypeAlias = Callable[[Call], Coroutine[Any, Any, Result | None]]

COMMANDS: dict[str, Command] = {}

FEATURES = (
    "virtual real labels tcp ws lease scoped methods list sub obs vectors stats rng wall token tokens tls notice rpc "
    "kv queue stream schedule transfer levels workers kv_control kv_updates no_echo stream_control opentelemetry "
    "returns"
)

HELLO: Result = {
    "protocol": 1,
    "name": "fitz-python",
    "version": SPEC_VERSION,
    "language": "python",
    "features": FEATURES.split(),
}

ARGUMENTS = set(
    """
    url mode route selector cursor_of dir bytes fail token_file ca_file server_name client_cert client_key owner_id
    token tokens seed wait_for_broker manual_renew heed paused id n in_flight queue status_events page_size buffer
    queue_bytes max_frame connect_timeout_ms request_timeout_ms close_timeout_ms ttl_ms wait_ms wall_shift_ms to_ms
    method values timeout_ms request crash read_only buffered key start end prefix reverse delay_ms count
    reservation_ms message stuck reason offset entries follow cron single if_version version cursor parts lease
    fence body_max transfers source hold zeros discard download attachment level number naive jump service_name
    headers events options text keys opentelemetry name allow_failure
    """.split()
).union(*OPTIONS.values())
"""The arguments of all commands."""

SUBSCRIPTION_AHEAD = 1 << 12
"""How many changes of a subscription are read ahead, so that a runner that reads none loses none to an overflow."""


def command(name: str) -> Callable[[Command], Command]:
    def add(run: Command) -> Command:
        COMMANDS[name] = run
        return run

    return add


@command("hello")
async def hello(_: Call) -> Result:
    return HELLO


@command("cancel")
async def cancel(call: Call) -> Result:
    running = call.driver.running.get(int(call.args["id"]))
    if running is not None:
        running.cancel()
    return {"found": running is not None}


@command("stats")
async def stats(call: Call) -> Result:
    """Reports what is left: work that has not ended."""
    out: Result = {"pending": 0, "buffered": 0}
    for handle in call.driver.handles.values():
        if handle.client is not None:
            for name, count in dataclasses.asdict(handle.client.stats()).items():
                out[name] = out.get(name, 0) + count
    driver = call.driver
    return {**out, "commands": len(driver.running) - 1, "timers": driver.time.clock.pending, "tasks": driver.left()}


@command("clock.set")
async def clock_set(call: Call) -> None:
    time, mode = call.driver.time, call.args.get("mode")
    if mode is not None:
        time.virtual = mode == "virtual"
    time.clock.shift_wall(int(call.args.get("wall_shift_ms") or 0) / 1000)


@command("clock.advance")
async def clock_advance(call: Call) -> Result:
    move = call.driver.time.jump if call.args.get("jump") else call.driver.time.advance
    return await move(int(call.args.get("to_ms") or 0))


@command("clock.settle")
async def clock_settle(call: Call) -> Result:
    return await call.driver.time.settle()


@command("rng.seed")
async def rng_seed(call: Call) -> None:
    call.driver.time.random = random.Random(int(call.args["seed"]))


@command("vector.read")
async def vector_read(call: Call) -> Result:
    return read_vector(call.args.get("bytes") or "", call.args["dir"])


# Clients.


class Telemetry(Hooks):
    """Adds the headers and emits the events that `client.connect` has asked for."""

    def __init__(self, call: Call) -> None:
        self._call = call

    def inject(self, headers: dict[str, str]) -> None:
        headers.update(self._call.args.get("headers") or {})

    def event(self, event: FitzEvent) -> None:
        if self._call.args.get("events") and event.name.startswith(("fitz.queue.", "fitz.outbox.", "fitz.kv.")):
            count = {} if event.count is None else {"count": event.count}
            self._call.emit("client.event", {"name": event.name, **count})


def recorder() -> Any:
    """Loads the module on first use, because importing OpenTelemetry would slow down every start of the driver."""
    return importlib.import_module("recorder")


@command("telemetry.read")
async def telemetry_read(_: Call) -> Result:
    return recorder().read()


@command("client.connect")
async def client_connect(call: Call) -> Result:
    """Opens a client. Its states are reported from then on."""
    args = call.args
    options = call.given(
        *("owner_id", "token", "token_file", "wait_for_broker", "in_flight", "queue", "queue_bytes", "max_frame"),
        *("status_events", "connect_timeout_ms", "request_timeout_ms", "close_timeout_ms", "server_name"),
        *("body_max", "transfers", "service_name"),
    )
    if args.get("tokens") is not None:
        options["token"] = source_of(args["tokens"])
    if args.get("ca_file") or args.get("client_cert"):
        options["ssl"] = lambda: context(args)
    if args.get("headers") or args.get("events"):
        options["hooks"] = Telemetry(call)
    if args.get("opentelemetry"):
        options["hooks"] = recorder().Hooks()
    client = await connect(args.get("url"), **options, **call.driver.time.options)
    call.keep(Handle(client=client))
    changes = client.status_changes()
    call.driver.background(report(changes, lambda status: call.emit("client.state", conn_status(status))))
    return conn_status(client.status)


def context(args: Result) -> ssl.SSLContext:
    made = ssl.create_default_context(cafile=args.get("ca_file"))
    if args.get("client_cert"):
        made.load_cert_chain(args["client_cert"], args.get("client_key"))
    return made


def source_of(tokens: list[Any]) -> Callable[[], str]:
    """Makes a source of tokens: each question gets the next one, the last one again and again."""
    left = list(tokens)

    def ask() -> str:
        entry = left.pop(0) if len(left) > 1 else left[0]
        if isinstance(entry, str):
            return entry
        raise RuntimeError(entry["error"])

    return ask


async def report(items: AsyncIterator[Any], write: Callable[[Any], None]) -> None:
    async for item in items:
        write(item)


def conn_status(status: ConnStatus) -> Result:
    return {
        "state": status.state,
        "sessions": status.sessions,
        "lifetime": status.broker_lifetime,
        "missed": status.missed or None,
        "reason": status.reason.code if status.reason is not None else None,
    }


@command("client.status")
async def client_status(call: Call) -> Result:
    return conn_status(call.client.status)


@command("client.drain")
async def client_drain(call: Call) -> None:
    await call.client.drain()


@command("client.close")
async def client_close(call: Call) -> None:
    await call.client.aclose()


# Leases.


def terms(call: Call) -> Result:
    given = call.given("route", "owner_id", "ttl_ms", "wait_ms")
    return {"route": "", "ttl": 0, **given, "auto_renew": not call.args.get("manual_renew")}


def keep_lease(call: Call, lease: Lease) -> Result:
    """Keeps a lease and reports its loss."""
    call.keep(Handle(lease=lease))
    call.driver.background(report_loss(call, lease, "lease.lost"))
    return written(lease)


def keep_bare_lease(call: Call, lease: Lease) -> Result:
    """Is `keep_lease` for a lease without a block, which it releases when a GOAWAY waits for that."""
    kept = keep_lease(call, lease)
    call.driver.background(release_after_goaway(lease))
    return kept


async def release_after_goaway(lease: Lease) -> None:
    lost = await lease.wait_lost()
    if lost is not None and isinstance(lost.__cause__, FitzError) and lost.__cause__.code == "conn.goaway":
        with suppress(FitzError):  # a failure is an event
            await lease.release()


async def report_loss(call: Call, held: Lease | HeldKey, event: str) -> None:
    lost = await held.wait_lost()
    if lost is not None:
        call.emit(event, describe(lost))


def written(lease: Lease) -> Result:
    return {
        "route": lease.route,
        "owner_id": lease.owner_id,
        "fencing_token": str(lease.fencing_token),
        "lifetime": lease.broker_lifetime,
    }


@command("lease.acquire")
async def lease_acquire(call: Call) -> Result:
    return keep_bare_lease(call, await call.client.lease.acquire(**terms(call)))


@command("lease.try_acquire")
async def lease_try_acquire(call: Call) -> Result:
    lease = await call.client.lease.try_acquire(**terms(call))
    return {"acquired": False} if lease is None else {**keep_bare_lease(call, lease), "acquired": True}


@command("lease.extend")
async def lease_extend(call: Call) -> Result:
    await call.lease.extend(call.given("ttl_ms")["ttl"])
    return written(call.lease)


@command("lease.release")
async def lease_release(call: Call) -> None:
    await call.lease.release()


@command("lease.status")
async def lease_status(call: Call) -> Result:
    return written(call.lease) | status_of(call.lease)


def status_of(held: Lease | HeldKey) -> Result:
    out: Result = {"state": held.state}
    if held.state == "held":
        out["deadline_ms"] = whole_ms(held.remaining)
    return out if held.lost is None else {**out, "why": describe(held.lost)}


def whole_ms(seconds: float) -> int:
    return math.floor(round(seconds * 1000, 3))


@command("lease.query")
async def lease_query(call: Call) -> Result:
    info = await call.client.lease.query(call.args.get("route") or "")
    return {
        "held": info.held,
        "owner_id": info.owner_id,
        "ttl_remaining_ms": None if info.ttl_remaining is None else info.ttl_remaining * 1000,
        "pending_waiters": info.pending_waiters,
    }


@command("method.call")
async def method_call(call: Call) -> Result:
    return {"values": await call_named(call.client, call.args["method"], call.args["values"])}


@command("lease.run")
async def lease_run(call: Call) -> None:
    """Runs the scoped form with a body that does nothing.

    It ends when `lease.finish` asks for it, or when the SDK cancels it if it heeds that.
    """
    on_lost = "cancel" if call.args.get("heed") else "signal"
    async with call.client.lease.acquire(**terms(call), on_lost=on_lost) as lease:
        finished = call.driver.bodies[call.name] = asyncio.get_running_loop().create_future()
        call.emit("lease.body", keep_lease(call, lease))
        cancelled = False
        while not finished.done():
            try:
                await asyncio.shield(finished)
            except asyncio.CancelledError:
                cancelled = True
                if call.args.get("heed"):
                    raise
        if cancelled:
            raise asyncio.CancelledError
        finished.result()


@command("lease.finish")
@command("kv.finish")
async def lease_finish(call: Call) -> None:
    finished = call.driver.bodies.pop(call.of, None)
    if finished is None:
        raise Failure(f"no body runs: {call.of}")
    if call.args.get("fail") is not None:
        finished.set_exception(RuntimeError(call.args["fail"]))
    else:
        finished.set_result(None)


# Listings and subscriptions.


def entry(lease: LeaseEntry) -> Result:
    return {
        "route": lease.route,
        "owner_id": lease.owner_id,
        "holder_incarnation": lease.holder_incarnation,
        "acquired_at": lease.acquired_at.isoformat(),
        "expires_in_ms": whole_ms(lease.remaining),
        "renewals": lease.renewals,
    }


@command("list.open")
async def list_open(call: Call) -> None:
    other = call.args.get("cursor_of")
    cursor = None if other is None else call.handle("listing", other).next
    selector, page_size = call.args.get("selector") or "", call.args.get("page_size")
    call.keep(Handle(listing=Listing(call.client.lease, selector, page_size, cursor, cursor)))


@command("list.next_page")
async def list_next_page(call: Call) -> Result:
    listing: Listing = call.handle("listing")
    if listing.over:
        return {"items": [], "ended": True}
    pages = listing.leases.list(listing.selector, page_size=listing.page_size, cursor=listing.next).pages()
    page = await anext(pages)
    listing.next = page.cursor
    listing.over = page.cursor is None
    return {"items": [entry(item) for item in page.items], "has_next": not listing.over}


@command("list.collect")
async def list_collect(call: Call) -> Result:
    listing: Listing = call.handle("listing")
    items = listing.leases.list(listing.selector, page_size=listing.page_size, cursor=listing.start)
    return {"items": [entry(item) async for item in items]}


@command("sub.open")
async def sub_open(call: Call) -> None:
    changes = await call.client.lease.subscribe(call.args.get("selector") or "", **call.options("sub.open"))
    keep_subscription(call, changes, lease_change)


def keep_subscription(call: Call, items: Subscription | NoticeSubscription, write: Callable[[Any], Result]) -> None:
    ended: Callable[[Exception], None] = lambda error: call.emit("sub.ended", describe(error))  # noqa: E731
    stream = Ahead[Any](items, write, SUBSCRIPTION_AHEAD, ended, items.aclose)
    call.keep(Handle(stream=stream))
    if not call.args.get("paused"):
        stream.start()


def lease_change(change: LeaseChange) -> Result:
    held = {} if change.held is None else {"held": entry(change.held)}
    return {"route": change.route, "revision": change.revision, **held}


@command("sub.read")
async def sub_read(call: Call) -> Result:
    return await call.handle("stream").read(int(call.args.get("n", 1)), "items")


@command("sub.close")
@command("obs.changes.close")
async def stream_close(call: Call) -> None:
    await call.handle("stream").close()


# Notices.


@command("notice.publish")
async def notice_publish(call: Call) -> None:
    await call.client.notice.publish(call.args.get("route") or "", body_of(call.args))


@command("notice.flush")
async def notice_flush(call: Call) -> Result:
    return {"refusals": [dataclasses.asdict(refusal) for refusal in await call.client.notice.flush()]}


@command("notice.subscribe")
async def notice_subscribe(call: Call) -> None:
    notices = await call.client.notice.subscribe(call.args.get("selector") or "", **call.options("sub.open"))
    keep_subscription(call, notices, notice_event)


def notice_event(item: NoticeEvent) -> Result:
    if isinstance(item, NoticeGap):
        return {"gap": {"reason": item.reason, "lost": item.lost}}
    backlog = {} if item.backlog is None else {"backlog": dataclasses.asdict(item.backlog)}
    due = {} if item.due is None else {"due_ms": round(item.due.timestamp() * 1000)}
    return {"route": item.route, "bytes": item.body.hex(), **backlog, **due}


async def subscribe_named(name: str, call: Call) -> None:
    """Opens a generated subscription."""
    method, show = SUBSCRIPTIONS[name]
    items = await method(call.client)(call.args.get("selector") or "", **call.given("buffer"))
    keep_subscription(
        call, items, lambda item: notice_event(item) if isinstance(item, NoticeGap) else {"values": show(item)}
    )


COMMANDS.update({name: partial(subscribe_named, name) for name in SUBSCRIPTIONS})


def entry_of(args: Result, **given: Any) -> QueueEntry:
    """Returns a message with the options of a command. They are in the form of `method.call`, and override given."""
    options: Result = args.get("options") or {}
    given = {name: value for name, value in given.items() if name not in options}
    return dataclasses.replace(parse_queue_entry({"body": "", **options}), body=body_of(args), **given)


# Calls.


def body_of(args: Result) -> bytes:
    return bytes.fromhex(args.get("bytes") or "")


@command("rpc.call")
async def rpc_call(call: Call) -> Result:
    source = call.handle("source", call.args["source"]) if call.args.get("source") else None
    sink = io.BytesIO() if call.args.get("download") else None
    options = call.given("route", "timeout_ms", "headers")
    answer = await call.client.rpc.call(body=body_of(call.args), upload=source, download=sink, **options)
    return {"bytes": answer.hex()} | ({} if sink is None else {"downloaded": sink.getvalue().hex()})


@command("rpc.stream")
async def rpc_stream(call: Call) -> None:
    frames = call.client.rpc.stream(body=body_of(call.args), **call.given("route", "timeout_ms", "headers"))
    stream = Ahead(frames, lambda frame: {"bytes": frame.hex()}, SUBSCRIPTION_AHEAD)
    call.keep(Handle(stream=stream))
    stream.start()


@command("rpc.serve")
async def rpc_serve(call: Call) -> None:
    handlers: dict[int, tuple[RpcRequest, asyncio.Future[Result]]] = {}
    numbers = itertools.count(1)

    async def handle(request: RpcRequest) -> bytes:
        id = next(numbers)
        handlers[id] = request, asyncio.get_running_loop().create_future()
        budget = {} if request.budget is None else {"budget_ms": whole_ms(request.budget)}
        content = {"bytes": request.body.hex(), "headers": dict(request.headers), **attached(request.attachment)}
        call.emit("rpc.request", {"request": id, "route": request.route, **content, **budget})
        try:
            args = await handlers[id][1]
        except asyncio.CancelledError:
            call.emit("rpc.cancelled", {"request": id})
            raise
        finally:
            del handlers[id]
        end_as_asked(args)
        return body_of(args)

    options = call.options("rpc.serve")
    worker = await call.client.rpc.serve(call.args.get("selector") or "", handle, **options)
    call.keep(Handle(worker=worker, handlers=handlers))


def end_as_asked(args: Result) -> None:
    """Lets a handler fail, if the runner wants that."""
    if args.get("crash"):
        raise asyncio.CancelledError  # which is no Exception, and which nobody has asked for
    if args.get("fail") is not None:
        raise RuntimeError(args["fail"])


def handler_of(call: Call) -> tuple[RpcRequest, asyncio.Future[Result]]:
    found = call.handle("handlers").get(int(call.args["request"]))
    if found is None:
        raise Failure(f"no such handler runs: {call.args['request']}")
    return found


@command("rpc.send")
async def rpc_send(call: Call) -> None:
    await handler_of(call)[0].send(body_of(call.args))


@command("rpc.finish")
async def rpc_finish(call: Call) -> None:
    handler_of(call)[1].set_result(call.args)


@command("rpc.drain")
async def rpc_drain(call: Call) -> None:
    await call.handle("worker").drain()


@command("rpc.close")
async def rpc_close(call: Call) -> None:
    await call.handle("worker").aclose()


# Observers.


@command("obs.open")
async def obs_open(call: Call) -> None:
    observer = call.client.lease.observe(call.args.get("selector") or "", **call.options("obs.open"))
    call.keep(Handle(observer=observer))

    def write(status: Any) -> None:
        if status.state != "starting":
            call.emit("observer.state", {"state": status.state, "reason": status.reason})

    call.driver.background(report(observer.status_changes(), write))


@command("obs.ready")
async def obs_ready(call: Call) -> None:
    await call.observer.ready()


@command("obs.refresh")
async def obs_refresh(call: Call) -> None:
    await call.observer.refresh()


@command("obs.close")
async def obs_close(call: Call) -> None:
    await call.observer.aclose()


@command("obs.snapshot")
async def obs_snapshot(call: Call) -> Result:
    inventory = call.observer.snapshot()
    return {"synced": False} if inventory is None else {**snapshot(inventory), "synced": True}


def snapshot(inventory: Inventory) -> Result:
    items = [entry(lease) for lease in inventory]
    return {
        "version": inventory.version,
        "lifetime": inventory.broker_lifetime,
        "stale": inventory.stale,
        "taken_at_ms": round(inventory.taken_at.timestamp() * 1000),
        "routes": [item["route"] for item in items],
        "items": items,
    }


@command("obs.status")
async def obs_status(call: Call) -> Result:
    status = call.observer.status
    out = {field.name: getattr(status, field.name) for field in dataclasses.fields(status)}
    synced_at, error = out.pop("last_sync_at"), out.pop("last_error")
    del out["missed"]
    out["lifetime"] = out.pop("broker_lifetime")
    out["last_sync_at_ms"] = None if synced_at is None else round(synced_at.timestamp() * 1000)
    return out if error is None else {**out, "last_error": describe(error)}


@command("obs.changes.open")
async def obs_changes_open(call: Call) -> None:
    stream = Ahead(call.observer.changes(), inventory_change, 1)
    call.keep(Handle(stream=stream))
    stream.start()


@command("obs.changes.read")
async def obs_changes_read(call: Call) -> Result:
    return await call.handle("stream").read(int(call.args.get("n", 1)), "changes")


def inventory_change(change: InventoryChange) -> Result:
    out: Result = {"kind": change.kind}
    if isinstance(change, Reset):
        out["snapshot"] = snapshot(change.inventory)
    if isinstance(change, Stale):
        out["reason"] = change.reason
    for side in ("before", "after"):
        lease: LeaseEntry | None = getattr(change, side, None)
        if lease is not None:
            out |= {"route": lease.route, side: entry(lease)}
    return out
