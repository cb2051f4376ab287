"""fitzd-test, whose clock a test moves through the control port (broker/internal/control)."""

from __future__ import annotations

import json
import socket
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, TextIO

from fitzd import fitzd


@dataclass
class Controlled:
    """A running fitzd-test."""

    addresses: dict[str, str]
    control: TextIO

    def command(self, name: str, **arguments: object) -> dict[str, Any]:
        """Blocks until the broker has carried out a command, and returns its answer."""
        print(json.dumps({"do": name, **arguments}), file=self.control, flush=True)
        answer = json.loads(self.control.readline())
        assert "error" not in answer, answer
        return answer["ok"]


def connect_to(address: str) -> socket.socket:
    host, port = address.rsplit(":", 1)
    connection = socket.create_connection((host, int(port)))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


@contextmanager
def controlled(*flags: str) -> Generator[Controlled]:
    with (
        fitzd("fitzd-test", *flags) as addresses,
        connect_to(addresses["control"]) as connection,
        connection.makefile("rw") as control,
    ):
        yield Controlled(addresses, control)
