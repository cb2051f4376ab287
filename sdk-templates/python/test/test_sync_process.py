"""The blocking client in a program of its own: fork, Ctrl-C and exit."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from textwrap import dedent

import pytest

PRELUDE = """
import os, signal, sys, threading, warnings
import fitzwire, fitzwire.sync

warnings.filterwarnings("ignore", ".*multi-threaded")
client = fitzwire.sync.connect()

def code_of(call):
    try:
        call()
    except fitzwire.FitzError as error:
        return error.code

def interrupt_when(condition):
    def watch():
        while not condition():
            pass
        os.kill(os.getpid(), signal.SIGINT)
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job inherits SIG_IGN
    threading.Thread(target=watch).start()
"""


def run(broker: dict[str, str], program: str, prelude: str = PRELUDE, status: int = 0) -> list[str]:
    """Returns the lines that a program prints. It must exit with the status and without a warning."""
    environment = {**os.environ, "FITZ_URL": f"tcp://{broker['tcp']}"}
    command = [sys.executable, "-u", "-W", "error", "-c", prelude + dedent(program)]
    done = subprocess.run(command, env=environment, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (status, "")
    return done.stdout.splitlines()


def test_a_child_gets_its_own_connection_and_leaves_that_of_its_parent_alone(broker: dict[str, str]) -> None:
    program = """
        leases = client.lease
        with (
            client,
            client.rpc.serve("rpc://fork/pid", lambda _: str(os.getpid())),
            client.notice.subscribe("notice://fork/a/b") as notices,
            leases.acquire("lease://fork/sync/parent", ttl=600) as lease,
            client.kv.update("kv://fork/a/b") as tx,
        ):
            tx.put("key", "parent")
            client.rpc.call("rpc://fork/pid", "")  # leaves an idle thread, which the child lacks
            if os.fork() == 0:
                print(*map(code_of, [lambda: lease.state, notices.next, lambda: tx.get("key")]))
                print(leases.try_acquire(lease.route, ttl=600))
                print(leases.acquire("lease://fork/sync/child", ttl=600).owner_id != lease.owner_id)
                print(int(client.rpc.call("rpc://fork/pid", "")) == os.getppid())
                client.rpc.serve("rpc://fork/child", lambda _: "served")
                print(client.rpc.call("rpc://fork/child", ""))
                client.notice.publish("notice://fork/a/b", "from the child")
                sys.exit()  # leaves every block, and runs the finalizers
            assert os.wait()[1] == 0
            print(next(notices).body, lease.state, leases.query(lease.route).held)
            print(leases.query("lease://fork/sync/child").held, client.status.sessions, tx.get("key"))
    """
    assert run(broker, program) == [
        "conn.closed conn.closed conn.closed",
        "None",
        "True",
        "True",
        "b'served'",
        "b'from the child' held True",
        "False 1 b'parent'",
    ]


def test_a_fork_is_safe_while_other_threads_make_calls(broker: dict[str, str]) -> None:
    program = """
        stop = threading.Event()
        def busy():
            while not stop.is_set():
                client.kv.get("kv://fork/busy/a", "key")
        threads = [threading.Thread(target=busy) for _ in range(3)]
        for thread in threads:
            thread.start()
        for number in range(6):
            if os.fork() == 0:
                if number % 2:  # the others never connect
                    client.queue.send("queue://fork/busy/a", "")
                sys.exit()
            assert os.wait()[1] == 0
        stop.set()
        for thread in threads:
            thread.join()
        print(len(client.queue.receive("queue://fork/busy/a", count=10)), client.status.sessions)
    """
    assert run(broker, program) == ["3 1"]


def test_ctrl_c_cancels_a_call_and_keeps_the_client(broker: dict[str, str]) -> None:
    program = """
        route = "lease://interrupt/a/b"
        other = fitzwire.sync.connect()
        held = other.lease.acquire(route, ttl=600)
        try:
            interrupt_when(lambda: client.lease.query(route).pending_waiters)
            client.lease.acquire(route, ttl=600, wait=600)
        except KeyboardInterrupt:
            print("acquiring", client.stats().acquiring)
        held.release()
        print(client.lease.acquire(route, ttl=600, wait=20).state)
    """
    assert run(broker, program) == ["acquiring 0", "held"]


def test_ctrl_c_in_another_thread_ends_a_wait(broker: dict[str, str]) -> None:
    program = """
        route = "lease://interrupt/a/other"
        other = fitzwire.sync.connect()
        held = other.lease.acquire(route, ttl=600)
        def interrupt():
            while not client.lease.query(route).pending_waiters:
                pass
            signal.pthread_kill(threading.get_ident(), signal.SIGINT)
        signal.signal(signal.SIGINT, signal.default_int_handler)
        try:
            threading.Thread(target=interrupt).start()
            client.lease.acquire(route, ttl=600, wait=600)
        except KeyboardInterrupt:
            print("interrupted")
    """
    assert run(broker, program) == ["interrupted"]


def test_ctrl_c_lets_the_handlers_of_a_consumer_finish(broker: dict[str, str]) -> None:
    program = """
        begun, interrupted = threading.Event(), threading.Event()
        def handler(message):
            begun.set()
            interrupted.wait()
            print("cancelled", message.cancelled.is_set())
        try:
            with client.queue.consume("queue://interrupt/a/b", handler) as consumer:
                try:
                    interrupt_when(begun.is_set)
                    client.queue.send("queue://interrupt/a/b", "")
                    consumer.wait()
                finally:
                    interrupted.set()
        except KeyboardInterrupt:
            client.close()  # a message that was not completed is ready again
        with fitzwire.sync.connect() as other:
            print(other.queue.receive("queue://interrupt/a/b"))
    """
    assert run(broker, program) == ["cancelled False", "[]"]


def test_exit_closes_the_client_and_does_not_wait_for_a_stuck_handler(broker: dict[str, str]) -> None:
    program = """
        import atexit
        class Report(fitzwire.Hooks):
            def event(self, event):
                if event.name == "fitz.lease.lost":
                    print(event.error.reason)
        client.close()
        client = fitzwire.sync.connect(close_timeout=1, hooks=Report())
        begun = threading.Event()
        def stuck(message):
            begun.set()
            threading.Event().wait()
        client.queue.send("queue://exit/a/b", "")
        client.queue.consume("queue://exit/a/b", stuck)
        begun.wait()
        def holding():
            with client.lease.acquire("lease://exit/a/b", ttl=600):
                yield
        suspended = holding()  # its block ends while the interpreter shuts down
        next(suspended)
        atexit.register(lambda: print(client.stats().leases))
    """
    assert run(broker, program) == ["1", "client_closed"]


def test_an_outbox_starts_empty_in_a_child_and_is_flushed_at_exit(broker: dict[str, str]) -> None:
    program = """
        import asyncio
        queue = "queue://fork/outbox/a"
        client.close()
        client = fitzwire.sync.connect(close_timeout=600)
        outbox = client.queue.outbox(queue, level="accepted")
        outbox.put("parent")
        if os.fork() == 0:
            print([outbox.put(bytes(30_000)) for _ in range(50)][0])
            sys.exit()
        assert os.wait()[1] == 0
        async def forget_to_close():
            outbox = (await fitzwire.connect(close_timeout=600)).queue.outbox(queue, level="accepted")
            for _ in range(50):
                await outbox.put(bytes(30_000))
        warnings.simplefilter("ignore", ResourceWarning)
        asyncio.run(forget_to_close())
        print(outbox.drain().accepted, len(list(client.queue.peek(queue))))
    """
    assert run(broker, program) == ["1", "1 101"]


def test_a_multiprocessing_child_flushes_its_outbox_after_its_last_thread(broker: dict[str, str]) -> None:
    program = """
        import multiprocessing
        sys.stderr = sys.stdout
        client.close()
        client = fitzwire.sync.connect(close_timeout=600)
        outbox = client.queue.outbox("queue://fork/outbox/b", level="accepted")
        async def fill(inner):  # in one call, so that the messages outrun the broker
            for _ in range(50):
                await inner.put(bytes(30_000))
        def early():
            outbox._run(fill)
        def late():
            threading.Thread(target=lambda: (threading.main_thread().join(), early())).start()
        for target, daemon in (early, False), (late, False), (lambda: (early(), late()), True):
            child = multiprocessing.get_context("fork").Process(target=target, daemon=daemon)
            child.start()
            child.join()
            print(len(list(client.queue.peek("queue://fork/outbox/b"))))
    """
    assert [line[:33] for line in run(broker, program)] == ["50", "100", "an outbox in the daemonic process", "200"]


def test_exit_flushes_the_outbox_of_a_stopped_event_loop_and_reports_a_closed_one(broker: dict[str, str]) -> None:
    program = """
        import asyncio, atexit, os, sys, warnings
        @atexit.register  # before the SDK's function, so it runs afterwards
        def count():
            print(outboxes[0]._sender.counts["accepted"])
            os._exit(0)
        import fitzwire
        warnings.simplefilter("ignore", ResourceWarning)
        sys.stderr, outboxes = sys.stdout, []
        async def fill(queue):
            outboxes.append((await fitzwire.connect(close_timeout=600)).queue.outbox(queue, level="accepted"))
            for _ in range(50):
                await outboxes[-1].put(bytes(30_000))
        for name in "stopped", "closed":
            loop = asyncio.new_event_loop()
            loop.set_exception_handler(lambda *_: None)
            loop.run_until_complete(fill(f"queue://exit/loop/{name}"))
        loop.close()
    """
    logged, exiting, flushed = run(broker, program, "")
    assert "loop/closed': outbox abandoned messages" in logged and flushed == "50"
    assert exiting.startswith("exiting with status 120")


def test_signals_end_the_children_of_a_handler_and_a_blocked_worker(broker: dict[str, str]) -> None:
    program = """
        import asyncio
        async def handle(message):
            reader, writer = os.pipe()
            if (child := os.fork()) == 0:
                os._exit(len(os.read(reader, 1)))
            os.kill(child, signal.SIGTERM)
            os.write(writer, b"x")
            print(os.waitstatus_to_exitcode(os.wait()[1]))
            for number in range(3):
                signal.raise_signal(signal.SIGTERM)
                print(number)
        async def main():
            async with fitzwire.connect() as worker:
                await worker.queue.send("queue://interrupt/a/blocked", "")
                await worker.queue.consume("queue://interrupt/a/blocked", handle)
                await worker.run_until_signal()
        asyncio.run(main())
    """
    assert run(broker, program, status=-signal.SIGTERM) == ["-15", "0", "1"]


def test_a_lazy_client_connects_on_first_use_and_tries_again_after_a_failure(broker: dict[str, str]) -> None:
    program = """
        tokens = []
        with fitzwire.sync.connect(lazy=True, token=tokens.pop) as lazy:
            outbox = lazy.queue.outbox("queue://lazy/a/b", level="accepted")
            print(code_of(lambda: lazy.queue.outbox("queue://emails")), code_of(lambda: outbox.put("")))
            tokens.append("")
            print(outbox.put(""), outbox.drain().accepted)
    """
    assert run(broker, program) == ["config.invalid conn.refused", "1 1"]


PATCH = "from gevent import monkey; monkey.patch_all(ssl=False)\n"
LAZY = "import fitzwire.sync; client = fitzwire.sync.connect(lazy=True)\n"


@pytest.mark.parametrize("prelude", [PATCH + LAZY, LAZY + PATCH], ids=["patched first", "preloaded"])
def test_under_gevent_the_event_loop_is_hidden_and_stays_with_its_process(broker: dict[str, str], prelude: str) -> None:
    program = """
        import asyncio, gevent, os, signal, sys, warnings
        warnings.filterwarnings("ignore", ".*multi-threaded")
        queue = f"queue://gevent/jobs/{os.getpid()}"
        client.queue.send(queue, "first")
        print(asyncio._get_running_loop())  # Django rejects queries if there is one
        child = os.fork()
        sends = [gevent.spawn(client.queue.send, queue, "") for _ in range(20)]
        gevent.joinall(sends, raise_error=True)
        if child == 0:
            sys.exit()
        assert os.waitpid(child, 0)[1] == 0
        print(client.status.sessions)
        loops = []
        def handle(message):
            loops.append(asyncio._get_running_loop())
            if len(loops) == 41:
                signal.raise_signal(signal.SIGTERM)
        client.queue.consume(queue, handle, concurrency=2)
        client.run_until_signal()
        print(set(loops), len(loops))
    """
    assert run(broker, program, prelude) == ["None", "1", "{None} 41"]


IDLE = """
import asyncio, os, signal, sys, fitzwire

async def handle(_): ...

async def main():
    async with fitzwire.connect() as client:
        if sys.argv[1] == "consumer":
            await client.queue.consume("queue://idle/a/b", handle)
        if sys.argv[1] == "worker":
            await client.rpc.serve("rpc://idle/a/b", handle)
        if sys.argv[1] == "key":
            held = await client.kv.hold("kv://idle/a/b", "leader", "", 1)
            await client.kv.delete(held.route, "leader")
            await held.wait_lost()
            await client.kv.hold(held.route, "other", "", 60)  # closing the client loses it
            return
        asyncio.get_running_loop().call_soon(os.kill, os.getpid(), signal.SIGTERM)
        await client.run_until_signal()

asyncio.run(main())
"""


@pytest.mark.parametrize(
    ("running", "log"),
    [
        ("nothing", "waiting for a signal, but no consumer or RPC worker is running\n"),
        ("consumer", ""),
        ("worker", ""),
        ("key", "held key was lost 'kv://idle/a/b' .*'leader'.*kv.hold_lost.*\n"),
    ],
)
def test_a_program_without_logging_hears_of_nothing_to_run_and_of_a_lost_key(
    broker: dict[str, str], running: str, log: str
) -> None:
    command, environment = [sys.executable, "-c", IDLE, running], {**os.environ, "FITZ_URL": broker["tcp"]}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0 and re.fullmatch(log, done.stderr), done.stderr
