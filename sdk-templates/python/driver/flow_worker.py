"""The workers of conformance/flows, whose package comment describes their programs."""

from __future__ import annotations

import asyncio
import json
import os
import select
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from queue import SimpleQueue
from typing import Any, TypeAlias, cast

import fitzwire
from fitzwire import FinalError, FlowCancelled, FlowSignal, QueueEntry, QueueParent, StepFailed, sync

SELECTOR = "queue://flows/test/*"
CHILDREN = "queue://flows/test/children"
CANCEL_CHECK_SECONDS = 0.05
EPOCH = datetime.fromtimestamp(0, UTC)
MILLISECOND = timedelta(milliseconds=1)

Op: TypeAlias = dict[str, Any]
Address: TypeAlias = tuple[str, int]


def seconds(op: Op, member: str = "timeout_ms") -> float | None:
    return op[member] / 1000 if op.get(member) else None


def options_of(op: Op) -> Op:
    return {"timeout": seconds(op)} | {name: op.get(name) for name in ("attempts", "added", "shield")}


def until(op: Op) -> datetime | None:
    return EPOCH + op["until_ms"] * MILLISECOND if op.get("until_ms") else None


def is_cancelled(error: BaseException) -> bool:
    if isinstance(error, BaseExceptionGroup):
        return cast("BaseExceptionGroup[BaseException]", error).subgroup(FlowCancelled) is not None
    return isinstance(error, FlowCancelled)


def ops_after(race: Op, winner: int) -> list[Op]:
    then: list[list[Op] | None] = race.get("then", [])
    return (then[winner] if winner < len(then) else None) or []


def value_of(answer: Op) -> str:
    if answer.get("error"):
        raise (FinalError if answer.get("final") else RuntimeError)(answer["error"])
    return answer["value"]


def caught(error: Exception) -> str:
    if not isinstance(error, StepFailed):
        return "caught other"
    why = "still running" if error.still_running else "timed out" if error.timed_out else error.reason
    return f"caught {error.step}: {why}"


def received(name: str, signal: FlowSignal[str] | None) -> str:
    return f"{name} timed out" if signal is None else f"{signal.name}={signal.value}"


def batches_of(op: Op) -> list[list[QueueEntry]]:
    if op.get("forget_parent"):
        return []
    children = [QueueEntry(body) for body in op.get("children", ())]
    return [[child] for child in children] if op.get("one_by_one") else [children]


async def ask(world: Address, question: Op) -> Op:
    reader, writer = await asyncio.open_connection(*world)
    try:
        writer.write(json.dumps(question).encode() + b"\n")
        return json.loads(await reader.readline())
    finally:
        writer.close()


@dataclass
class AsyncRun:
    """One branch of one run of a handler."""

    world: Address
    client: fitzwire.Client
    job: fitzwire.QueueMessage
    trace: list[str]
    scope: fitzwire.Flow | None = None

    @property
    def flow(self) -> fitzwire.Flow:
        assert self.scope is not None
        return self.scope

    def flow_of(self, op: Op) -> fitzwire.Flow:
        return self.flow.shielded() if op.get("via_shielded") else self.flow

    async def run(self, ops: list[Op]) -> None:
        for op in ops:
            await getattr(self, f"op_{op['op']}")(op)

    async def op_flow(self, op: Op) -> None:
        async with self.job.flow() as flow:
            await replace(self, scope=flow).run(op.get("body", []))

    async def op_step(self, op: Op) -> None:
        name, question = op["name"], {"flow": self.job.body.decode(), "step": op["name"], "trace": list(self.trace)}

        async def function() -> str:
            await self.run(op.get("body", []))
            asking = asyncio.create_task(ask(self.world, question))
            while op.get("stubborn") and not asking.done():
                try:
                    await asyncio.wait([asking])
                except asyncio.CancelledError:
                    continue
            return value_of(await asking)

        try:
            async with asyncio.timeout(seconds(op, "cancel_after_ms")):
                value = await self.flow_of(op).step(name, function, str, **options_of(op))
        except TimeoutError:
            self.trace.append(f"{name}=cancelled")
            await self.run(op.get("catch", []))
        else:
            self.trace.append(f"{name}={value}")

    async def op_pause(self, op: Op) -> None:
        if op.get("block"):
            time.sleep(seconds(op) or 0)  # noqa: ASYNC251
        else:
            await asyncio.sleep(seconds(op) or 0)

    async def op_patched(self, op: Op) -> None:
        patched = await self.flow.patched(op["name"])
        self.trace.append(f"{op['name']} {'patched' if patched else 'unpatched'}")
        await self.run(op.get("body", []) if patched else [])

    async def op_removed(self, op: Op) -> None:
        self.flow.removed(op["name"])

    async def op_try(self, op: Op) -> None:
        try:
            await self.run(op.get("body", []))
        except Exception as error:
            self.trace.append(caught(error))
            await self.run(op.get("catch", []))
            if op.get("rethrow"):
                raise

    def start_branches(self, op: Op) -> list[asyncio.Task[list[str]]]:
        slots = asyncio.Semaphore(op.get("limit") or len(op["branches"]))

        async def branch(trace: list[str], ops: list[Op]) -> list[str]:
            start = len(trace)
            async with slots:
                await replace(self, trace=trace).run(ops)
            return trace[start:]

        return [asyncio.create_task(branch([*self.trace, f"branch {n}"], ops)) for n, ops in enumerate(op["branches"])]

    async def op_all(self, op: Op) -> None:
        for entries in await asyncio.gather(*self.start_branches(op)):
            self.trace += entries

    async def op_race(self, op: Op) -> None:
        branches = self.start_branches(op)
        try:
            done, _ = await asyncio.wait(branches, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for branch in branches:
                branch.cancel()
        number = min(map(branches.index, done))
        self.trace += [f"won {number}", *branches[number].result()]
        await self.run(ops_after(op, number))

    async def op_guard(self, op: Op) -> None:
        try:
            await self.run(op.get("body", []))
        except BaseException as error:
            if not is_cancelled(error):
                raise
            self.trace.append("cancelled")
            await self.run(op.get("catch", []))
            if op.get("rethrow"):
                raise

    async def op_restart(self, op: Op) -> None:
        await self.flow.restart(op["name"])

    async def op_now(self, op: Op) -> None:
        self.trace.append(f"now={(await self.flow.now() - EPOCH) // MILLISECOND}")

    async def op_sleep(self, op: Op) -> None:
        if (end := until(op)) is not None:
            await self.flow_of(op).sleep_until(op["name"], end)
        else:
            await self.flow_of(op).sleep(op["name"], seconds(op) or 0)

    async def op_wait(self, op: Op) -> None:
        signal = await self.flow_of(op).wait(op["name"], seconds(op), until=until(op), type=str)
        self.trace.append(received(op["name"], signal))

    async def op_first(self, op: Op) -> None:
        signal = await self.flow_of(op).first(op["names"], seconds(op), until=until(op), type=str)
        self.trace.append(received("first", signal))

    async def op_send(self, op: Op) -> None:
        async def function(parent: QueueParent) -> None:
            for batch in batches_of(op):
                await self.client.queue.send_many(CHILDREN, batch, parent=parent, allow_failure=op.get("allow_failure"))

        await self.flow_of(op).send(op["name"], function)

    async def op_results(self, op: Op) -> None:
        self.trace.append(f"{op['name']}={','.join(child.state for child in await self.flow.results(op['name']))}")


def ask_blocking(world: Address, question: Op, flow: sync.Flow | None = None) -> Op:
    """With a flow, it hangs up when its try is cancelled."""
    with socket.create_connection(world) as connection, connection.makefile("rb") as lines:
        connection.sendall(json.dumps(question).encode() + b"\n")
        while flow is not None and not select.select([connection], [], [], CANCEL_CHECK_SECONDS)[0]:
            if flow.cancelled.is_set():
                raise RuntimeError("cancelled")
        return json.loads(lines.readline())


@dataclass
class BlockingRun:
    """Is `AsyncRun` with threads, which cannot be cancelled."""

    world: Address
    client: sync.Client
    job: sync.QueueMessage
    trace: list[str]
    scope: sync.Flow | None = None

    @property
    def flow(self) -> sync.Flow:
        assert self.scope is not None
        return self.scope

    def flow_of(self, op: Op) -> sync.Flow:
        return self.flow.shielded() if op.get("via_shielded") else self.flow

    def run(self, ops: list[Op]) -> None:
        for op in ops:
            getattr(self, f"op_{op['op']}")(op)

    def op_flow(self, op: Op) -> None:
        with self.job.flow() as flow:
            replace(self, scope=flow).run(op.get("body", []))

    def op_step(self, op: Op) -> None:
        name, question = op["name"], {"flow": self.job.body.decode(), "step": op["name"], "trace": list(self.trace)}

        def function() -> str:
            self.run(op.get("body", []))
            return value_of(ask_blocking(self.world, question, None if op.get("stubborn") else self.scope))

        value = self.flow_of(op).step(name, function, str, **options_of(op))
        self.trace.append(f"{name}={value}")

    def op_pause(self, op: Op) -> None:
        time.sleep(seconds(op) or 0)

    def op_patched(self, op: Op) -> None:
        patched = self.flow.patched(op["name"])
        self.trace.append(f"{op['name']} {'patched' if patched else 'unpatched'}")
        self.run(op.get("body", []) if patched else [])

    def op_removed(self, op: Op) -> None:
        self.flow.removed(op["name"])

    def op_try(self, op: Op) -> None:
        try:
            self.run(op.get("body", []))
        except Exception as error:
            self.trace.append(caught(error))
            self.run(op.get("catch", []))
            if op.get("rethrow"):
                raise

    def branch(self, trace: list[str], number: int, ops: list[Op]) -> list[str]:
        own = [*trace, f"branch {number}"]
        replace(self, trace=own).run(ops)
        return own[len(trace) + 1 :]

    def op_all(self, op: Op) -> None:
        with ThreadPoolExecutor(op.get("limit") or len(op["branches"])) as threads:
            branches = [threads.submit(self.branch, self.trace, n, ops) for n, ops in enumerate(op["branches"])]
        self.trace += [entry for one in branches for entry in one.result()]

    def op_race(self, op: Op) -> None:
        trace, ended = list(self.trace), SimpleQueue[tuple[int, list[str] | BaseException]]()

        def run(number: int, ops: list[Op]) -> None:
            try:
                ended.put((number, self.branch(trace, number, ops)))
            except BaseException as error:
                ended.put((number, error))

        for branch in enumerate(op["branches"]):
            threading.Thread(target=run, args=branch, daemon=True).start()
        number, entries = ended.get()
        if isinstance(entries, BaseException):
            raise entries
        self.trace += [f"won {number}", *entries]
        self.run(ops_after(op, number))

    def op_guard(self, op: Op) -> None:
        try:
            self.run(op.get("body", []))
        except BaseException as error:
            if not is_cancelled(error):
                raise
            self.trace.append("cancelled")
            self.run(op.get("catch", []))
            if op.get("rethrow"):
                raise

    def op_restart(self, op: Op) -> None:
        self.flow.restart(op["name"])

    def op_now(self, op: Op) -> None:
        self.trace.append(f"now={(self.flow.now() - EPOCH) // MILLISECOND}")

    def op_sleep(self, op: Op) -> None:
        if (end := until(op)) is not None:
            self.flow_of(op).sleep_until(op["name"], end)
        else:
            self.flow_of(op).sleep(op["name"], seconds(op) or 0)

    def op_wait(self, op: Op) -> None:
        signal = self.flow_of(op).wait(op["name"], seconds(op), until=until(op), type=str)
        self.trace.append(received(op["name"], signal))

    def op_first(self, op: Op) -> None:
        signal = self.flow_of(op).first(op["names"], seconds(op), until=until(op), type=str)
        self.trace.append(received("first", signal))

    def op_send(self, op: Op) -> None:
        def function(parent: QueueParent) -> None:
            for batch in batches_of(op):
                self.client.queue.send_many(CHILDREN, batch, parent=parent, allow_failure=op.get("allow_failure"))

        self.flow_of(op).send(op["name"], function)

    def op_results(self, op: Op) -> None:
        self.trace.append(f"{op['name']}={','.join(child.state for child in self.flow.results(op['name']))}")


def report_ready() -> None:
    print("ready", flush=True)


async def serve_async(url: str, world: Address) -> None:
    client = await fitzwire.connect(url)

    async def handle(job: fitzwire.QueueMessage) -> None:
        program = await ask(world, {"flow": job.body.decode()})
        await AsyncRun(world, client, job, []).run(program.get("ops", []))

    await client.queue.consume(SELECTOR, handle, concurrency=32, reservation=5)
    asyncio.get_running_loop().call_soon(report_ready)  # once the signals are trapped
    await client.run_until_signal()


def serve_blocking(url: str, world: Address) -> None:
    client = sync.connect(url)

    def handle(job: sync.QueueMessage) -> None:
        program = ask_blocking(world, {"flow": job.body.decode()})
        BlockingRun(world, client, job, []).run(program.get("ops", []))

    client.queue.consume(SELECTOR, handle, concurrency=32, reservation=5)
    report_ready()
    client.run_until_signal()


def exit_at_end_of_input() -> None:
    sys.stdin.buffer.read()
    os._exit(0)


async def serve(mode: str, url: str, address: str) -> None:
    """Consumes until the standard input ends, or until SIGTERM."""
    host, _, port = address.rpartition(":")
    if mode not in ("flows", "blocking-flows"):
        raise ValueError(f"unknown mode {mode!r}")
    threading.Thread(target=exit_at_end_of_input, daemon=True).start()
    if mode == "flows":
        await serve_async(url, (host, int(port)))
    else:
        serve_blocking(url, (host, int(port)))
