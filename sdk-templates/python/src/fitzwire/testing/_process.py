from __future__ import annotations

import json
import logging
import os
import shutil
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, Self
from urllib.parse import quote

from .._gen.defaults import SCHEME

BINARY_VARIABLE: Final = "FITZ_BROKER_BINARY"
BROKER_MODULE: Final = "fitzwire_broker"
USUAL_CONTRACT: Final = "fitz.contract.yaml"
CONTRACT_IGNORED: Final = (
    f"BrokerProcess does not apply {USUAL_CONTRACT}: pass it as contract, or name it in pytest's setting fitz_contract"
)
START_TIMEOUT: Final = 60
START_POLL: Final = 0.01


class BrokerProcess:
    """A real broker for tests: a fitzd process with memory storage on free loopback ports.

    It serves every domain, on real time, and exits when this process does, however that ends. With pytest, the fixture
    `fitz_broker` starts one for each test.

        with BrokerProcess() as broker:
            async with connect(broker.url) as client:
                ...
    """

    url: str
    """Address of the Unix socket if there is one, else of the TCP listener."""
    websocket_url: str
    """Address of the WebSocket listener, or empty without one."""

    def __init__(
        self,
        *,
        binary: str | os.PathLike[str] | None = None,
        contract: str | os.PathLike[str] | None = None,
        args: Sequence[str] | None = (),
    ) -> None:
        """Starts fitzd with further arguments, and blocks until it accepts connections.

        With `--unix=PATH` among them the broker listens on that socket and on no port.

        The default binary is the environment variable FITZ_BROKER_BINARY, else `fitzd` on PATH, else the program in the
        package fitzwire-broker. It inherits no `FITZ_*` variable. Raises RuntimeError if the program is missing, or
        with its log if it does not start.

        contract: Path of a contract file, which is applied before this returns. The default is none, with a logged
        warning if the working directory contains `fitz.contract.yaml`. An empty string means none, without the warning.
        """
        program = os.fspath(binary or find_binary())
        args = with_contract(contract, list(args or ()))
        with ExitStack() as cleanup:
            folder = Path(cleanup.enter_context(TemporaryDirectory(prefix="fitzd-")))
            addresses, log = folder / "addresses.json", folder / "log"
            process = spawn(program, [f"--addresses-file={addresses}", *args], log)
            cleanup.enter_context(process)  # closes its standard input, and waits
            cleanup.callback(process.kill)
            late = time.monotonic() + START_TIMEOUT
            while not addresses.exists():
                if process.poll() is not None or time.monotonic() > late:
                    raise RuntimeError(f"{program} did not start: {log.read_text('utf-8', 'replace').strip()}")
                time.sleep(START_POLL)
            bound = json.loads(addresses.read_bytes())
            if "unix" in bound:
                self.url = f"unix://{quote(os.fsencode(Path(bound['unix']).absolute()))}"
            else:
                self.url = f"{SCHEME}://{bound['tcp']}"
            self.websocket_url = f"ws://{bound['http']}/ws" if "http" in bound else ""
            self._cleanup = cleanup.pop_all()

    def stop(self) -> None:
        """Kills the broker and waits for it to exit. Its data is gone then. Further calls do nothing."""
        self._cleanup.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def find_binary() -> str:
    """Returns the program that FITZ_BROKER_BINARY names, else fitzd on PATH, else that of fitzwire-broker."""
    if found := os.environ.get(BINARY_VARIABLE) or shutil.which("fitzd"):
        return found
    try:
        return import_module(BROKER_MODULE).find_fitzd()
    except ModuleNotFoundError as error:
        if error.name != BROKER_MODULE:
            raise
        others = (
            "build that package in a clone of Fitz as docs/operating/install.md describes, "
            f"put fitzd on PATH or set {BINARY_VARIABLE} to its path"
        )
        raise RuntimeError(f'cannot run fitzd: install it with "pip install fitzwire-broker", {others}') from None
    except FileNotFoundError as error:  # it names the cure
        raise RuntimeError(f"cannot run fitzd: {error}") from None


def with_contract(contract: str | os.PathLike[str] | None, args: list[str]) -> list[str]:
    """Adds the flag for a contract. Without one it warns if the project's contract would be ignored."""
    if contract:
        return [f"--contract={os.fspath(contract)}", *args]
    chosen = contract is not None or any(arg.partition("=")[0] == "--contract" for arg in args)
    if not chosen and Path(USUAL_CONTRACT).exists():
        logging.getLogger("fitzwire").warning(CONTRACT_IGNORED)
    return args


def spawn(program: str, args: Sequence[str], log: Path) -> subprocess.Popen[bytes]:
    port = "off" if any(arg.partition("=")[0] == "--unix" for arg in args) else "127.0.0.1:0"
    command = [
        program,
        f"--tcp={port}",
        f"--http={port}",
        "--admin=off",
        "--storage=memory",
        "--exit-with-stdin",
        *args,
    ]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("FITZ_")}
    with log.open("wb") as output:
        try:
            return subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=output, stderr=output)
        except OSError as error:
            advice = f"put fitzd on PATH or set {BINARY_VARIABLE} to its path"
            raise RuntimeError(f"cannot run {program}: {advice} ({error.strerror})") from None
