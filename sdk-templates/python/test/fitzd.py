"""Starts the broker."""

from __future__ import annotations

import subprocess
from collections.abc import Generator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import urlsplit

from fitzwire.testing import BrokerProcess

ROOT = Path(__file__).resolve().parents[3]


@cache
def build(name: str = "fitzd") -> Path:
    """Returns the path of the shared build of fitzd, or of fitzd-test, whose clock is moved by hand."""
    command = ["go", "run", "./internal/dev/cmd/testbuild", f"broker/cmd/{name}"]
    return Path(subprocess.check_output(command, cwd=ROOT, text=True).strip())


@contextmanager
def fitzd(name: str = "fitzd", *flags: str) -> Generator[dict[str, str]]:
    """Builds a broker, starts it and yields its addresses by name. Only fitzd-test has a control port."""
    with TemporaryDirectory() as folder:
        control = Path(folder, "control")
        own = [f"--control-file={control}"] if name == "fitzd-test" else []
        with BrokerProcess(binary=build(name), args=[*own, *flags]) as broker:
            addresses = {"tcp": urlsplit(broker.url).netloc, "http": urlsplit(broker.websocket_url).netloc}
            if own:
                addresses["control"] = control.read_text()
            yield addresses
