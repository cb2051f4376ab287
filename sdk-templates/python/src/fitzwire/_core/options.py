from __future__ import annotations

import os
import random
import socket
import ssl
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import MISSING, dataclass, field, fields
from datetime import timedelta
from math import inf
from typing import TYPE_CHECKING, ClassVar, Final, TypeAlias, TypedDict, Unpack
from unicodedata import category

from .._base.clock import Clock, Seconds
from .._base.failures import invalid
from .._base.telemetry import Hooks
from .._gen.bounds import (
    LEASE_OWNER_BYTES_MAX,
    LEASE_TTL_SECS_MAX,
    SDK_CLOSE_TIMEOUT_MS,
    SDK_QUEUE_BYTES_MAX,
    SDK_STATUS_EVENTS,
    SERVICE_NAME_MAX,
    TOKEN_BYTES_MAX,
)
from .._gen.defaults import (
    BODY_MAX,
    CONNECT_TIMEOUT,
    IN_FLIGHT,
    MAX_FRAME,
    QUEUE,
    REQUEST_TIMEOUT,
    TOKEN_FILE_ENV,
    TRANSFERS,
)
from .transport import Dial, dial

TokenSource: TypeAlias = Callable[[], "str | Awaitable[str]"]
"""Returns the token of the next session. It is cancelled when the connect timeout is over."""


class DefaultLimit(int):
    """The value of a limit that the program has not set."""


DEFAULT_QUEUE: Final = DefaultLimit(QUEUE)
DEFAULT_QUEUE_BYTES: Final = DefaultLimit(SDK_QUEUE_BYTES_MAX)


class GivenOptions(TypedDict, total=False):
    """The keyword arguments of `Options`, which unlike its attributes may all be None."""

    token: str | TokenSource | None
    token_file: str | os.PathLike[str] | None
    owner_id: str | None
    service_name: str | None
    wait_for_broker: bool | None
    ssl: ssl.SSLContext | Callable[[], ssl.SSLContext] | None
    server_name: str | None
    hooks: Hooks | Sequence[Hooks] | None
    connect_timeout: Seconds | timedelta | None
    request_timeout: Seconds | timedelta | None
    close_timeout: Seconds | timedelta | None
    in_flight: int | None
    queue: int | None
    queue_bytes: int | None
    max_frame: int | None
    status_events: int | None
    body_max: int | None
    transfers: int | None
    dial: Dial | None
    clock: Clock | None
    random: Callable[[], float] | None


@dataclass(kw_only=True, eq=False)
class Options:
    """How a client is made. None selects an option's default."""

    url: str | None = field(default=None, kw_only=False)
    """Address of the broker. The default is the environment variable FITZ_URL, else a broker on this machine."""
    token: str | TokenSource | None = field(default=None, repr=False)
    """Token of every session, or where it comes from. A source is asked before an attempt to connect, never twice at a
    time. Tokens are in no error, event or status. Send them over TLS only, unless broker and client are on one machine.

    The client closes when a JWT that was given as a string expires. A source or `token_file` is asked again in time.
    """
    token_file: str | os.PathLike[str] | None = None
    """File that holds the token of each session, in place of `token`. White space around the token does not count.
    Without either option, the default is the environment variable FITZ_TOKEN_FILE.
    """
    owner_id: str | None = None
    """Logical owner of the leases, which everybody with read access can see."""
    service_name: str | None = None
    """Names the client in the console, in at most 128 bytes. It is for display only, and proves no identity."""
    wait_for_broker: bool = False
    """Go on trying to connect until the call is cancelled, for programs that may start before their broker."""
    ssl: ssl.SSLContext | Callable[[], ssl.SSLContext] | None = None
    """How connections with TLS are secured; the default trusts what the machine trusts. A function is called for every
    connection, so that certificates can be replaced while the client runs. With a pinned key, a context's own checks
    apply too: turn them off with `check_hostname = False` and `verify_mode = ssl.CERT_NONE`.
    """
    server_name: str | None = None
    """Name that the certificate of the broker must have, instead of the host of the address."""
    hooks: Hooks | Sequence[Hooks] | None = None
    """What is called for the client's work. Those of a list are called in its order, and end in the reverse order."""

    connect_timeout: Seconds | timedelta = CONNECT_TIMEOUT
    """For one attempt to connect."""
    request_timeout: Seconds | timedelta = REQUEST_TIMEOUT
    """The time limit of one request. The wait for a lease does not count."""
    close_timeout: Seconds | timedelta = SDK_CLOSE_TIMEOUT_MS / 1000
    """For closing the client, the release of its leases included."""
    in_flight: int = IN_FLIGHT
    """Requests that are sent and not answered."""
    queue: int = DEFAULT_QUEUE
    """Requests that wait to be sent, and calls that wait for one lease. If you set this limit or `queue_bytes`,
    further requests fail at once with `request.overload`. Otherwise they wait in order while the client is connected,
    at most for the request timeout.
    """
    queue_bytes: int = DEFAULT_QUEUE_BYTES
    """Bytes of the requests that wait to be sent."""
    max_frame: int = MAX_FRAME
    """Bytes of a transport message that is received."""
    status_events: int = SDK_STATUS_EVENTS
    """Changes of a status that are kept for each reader."""
    body_max: int = BODY_MAX
    """The largest body or value, in bytes, that the client sends or receives."""
    transfers: int = TRANSFERS
    """How many uploads, how many downloads and how many calls with a payload run at a time.

    Large bodies and attachments are counted separately. A further transfer waits, and fails with `request.overload` if
    those that it waits for make no progress for the request timeout.
    """

    dial: Dial = dial
    """Opens connections, for example through a proxy or to a broker in memory."""
    clock: Clock = field(default_factory=Clock)
    """Clock of everything that the client measures."""
    random: Callable[[], float] = random.random
    """Source of jitter: numbers that are uniform from 0 to 1, without 1."""

    _declined: ClassVar[int] = 0
    """Capabilities that an adapter does not ask for, because it cannot keep their promises."""

    if TYPE_CHECKING:

        def __init__(self, url: str | None = None, **options: Unpack[GivenOptions]) -> None: ...

    def __post_init__(self) -> None:
        replace_none(self)

    def _check(self) -> None:
        """Raises `config.invalid` for a value that is out of its range."""
        replace_none(self)  # a subclass may have its own __post_init__
        for name in ("connect_timeout", "request_timeout", "close_timeout"):
            if not seconds_of(getattr(self, name)) > 0:
                raise invalid(f"{name} must be above 0 s, not {seconds_of(getattr(self, name))}")
        for name in ("in_flight", "queue", "queue_bytes", "max_frame", "status_events", "body_max", "transfers"):
            check_number(name, getattr(self, name), 1, None)
        if self.owner_id is not None:
            check_owner(self.owner_id)
        if self.service_name is not None:
            check_service_name(self.service_name)
        if self.token is not None and self.token_file is not None:
            raise invalid("give token or token_file, not both")
        if self.token is not None and not callable(self.token):
            check_token(self.token)

    async def _ask_token(self) -> str:
        """Returns the token of the next session."""
        if self.token_file is not None:
            return read_token(self.token_file)
        if self.token is None and (name := os.environ.get(TOKEN_FILE_ENV)):
            return read_token(name)
        if self.token is None or isinstance(self.token, str):
            return self.token or ""
        token = self.token()
        return check_token(await token if isinstance(token, Awaitable) else token)


def replace_none(options: Options) -> None:
    """Gives each option that is None its default."""
    for option in fields(Options):
        if getattr(options, option.name) is None:
            factory = option.default_factory
            setattr(options, option.name, option.default if factory is MISSING else factory())


def size_of(text: str) -> float:
    """Returns the length of a text in UTF-8. One with half a character in it has none, and is longer than any bound."""
    try:
        return len(text.encode())
    except UnicodeEncodeError:
        return inf


def check_token(token: object) -> str:
    """Returns what can be a token."""
    if isinstance(token, str) and size_of(token) <= TOKEN_BYTES_MAX:
        return token
    raise invalid(f"a token must be a string of at most {TOKEN_BYTES_MAX} bytes of UTF-8")


TEXT_FILE_MAX: Final = 4 << 20
"""The largest token file. The limit keeps a path such as /dev/zero from using up memory."""


def read_token(name: str | os.PathLike[str]) -> str:
    """Reads a token file in UTF-8, or in UTF-16 with a byte order mark."""
    with open(name, "rb") as file:
        content = file.read(TEXT_FILE_MAX + 1)
    if len(content) > TEXT_FILE_MAX:
        raise ValueError(f"{os.fspath(name)}: larger than {TEXT_FILE_MAX} bytes")
    token = content.decode("utf-16" if content.startswith((b"\xff\xfe", b"\xfe\xff")) else "utf-8-sig").strip()
    if 0 < len(token.encode()) <= TOKEN_BYTES_MAX:
        return token
    raise ValueError(f"{os.fspath(name)}: not a token of 1 to {TOKEN_BYTES_MAX} bytes")


def default_owner() -> str:
    """Makes an owner id of host, process and a random part (L-10)."""
    return f"{socket.gethostname()}-{os.getpid()}-{os.urandom(8).hex()}"


def check_number(name: str, value: int, least: int, most: int | None) -> int:
    """Returns a whole number that is in its range."""
    if isinstance(value, int) and value >= least and (most is None or value <= most):  # pyright: ignore[reportUnnecessaryIsInstance]
        return value
    limit = f"from {least} to {most}" if most is not None else f"of at least {least}"
    raise invalid(f"{name} must be a whole number {limit}, not {value!r}")


SESSION_PREFIX: Final = "session:"
"""What some clients show before an owner id, without its first parts (C-40)."""


def check_owner(owner_id: str) -> str:
    """Returns a text that can be an owner id (L-10, C-40)."""
    if 0 < size_of(owner_id) <= LEASE_OWNER_BYTES_MAX and not owner_id.startswith(SESSION_PREFIX):
        return owner_id
    limit = f"1 to {LEASE_OWNER_BYTES_MAX} bytes of UTF-8"
    raise invalid(f'owner_id must have {limit} and not begin with "{SESSION_PREFIX}"')


def check_service_name(name: str) -> None:
    check_type("service_name", name, str)
    if not 0 < size_of(name.strip()) <= SERVICE_NAME_MAX or any(category(char) == "Cc" for char in name.strip()):
        raise invalid(f"service_name must have 1 to {SERVICE_NAME_MAX} bytes of UTF-8 and no control characters")


def seconds_of(duration: Seconds | timedelta) -> Seconds:
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def check_ttl(ttl: Seconds | timedelta) -> int:
    """Returns the ttl of a lease in whole seconds."""
    return check_seconds("ttl", ttl, 1, LEASE_TTL_SECS_MAX)


def check_type(name: str, value: object, expected: type) -> None:
    if not isinstance(value, expected):
        raise invalid(f"{name} must be a {expected.__name__}, not {type(value).__name__}")


def check_seconds(name: str, value: Seconds | timedelta, least: int, most: int | None) -> int:
    """Returns a time in whole seconds, which is never rounded (L-102)."""
    value = seconds_of(value)
    number = isinstance(value, int | float)  # pyright: ignore[reportUnnecessaryIsInstance]
    if number and least <= value <= (most or value) and value != inf and value == int(value):
        return int(value)
    limit = f"from {least} s to {most} s" if most is not None else f"of at least {least} s"
    raise invalid(f"{name} must be whole seconds {limit}, not {value} s")


def check_span(name: str, value: Seconds | timedelta, most: Seconds = inf, *, least: Seconds = 0) -> Seconds:
    """Returns a time in seconds that need not be whole."""
    value = seconds_of(value)
    if isinstance(value, int | float) and least <= value <= most:  # pyright: ignore[reportUnnecessaryIsInstance]
        return value
    limit = f"at least {least} s" if most == inf else f"from {least} s to {most} s"
    raise invalid(f"{name} must be {limit}, not {value!r} s")


def check_real(name: str, value: float, least: float, most: float | None) -> float:
    if least <= value <= (inf if most is None else most):
        return value
    limit = f"at least {least}" if most is None else f"from {least} to {most}"
    raise invalid(f"{name} must be {limit}, not {value!r}")


def check_bool(name: str, value: bool) -> bool:
    check_type(name, value, bool)
    return value


def check_word[W: str](name: str, word: W, words: Sequence[str]) -> W:
    if word in words:
        return word
    raise invalid(f"{name} must be one of {', '.join(words)}, not {word!r}")


def whole_units(name: str, value: object, unit_ms: int) -> int:
    """Returns a time of a generated method in the unit of its field. It is never rounded (L-102)."""
    value = seconds_of(value) if isinstance(value, timedelta) else value
    if isinstance(value, int | float) and 0 <= value < 1 << 64:
        units, rest = divmod(round(value * 1_000_000), unit_ms * 1000)  # microseconds: 0.1 + 0.2 is 300 ms
        if rest == 0:
            return units
    raise invalid(f"{name} must be a multiple of {unit_ms} ms, at least 0, not {value!r} s")
