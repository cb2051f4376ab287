"""Reads a broker's or backend's URL and transport options."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from ssl import SSLContext
from typing import Any, Final
from urllib.parse import quote, unquote

import fitzwire

SCHEMES: Final = ("fitz", "fitzs")
URL: Final = re.compile(r"(fitzs?)://(?:([^:@/]*):([^@/]*)@)?([^@/?#]*)(?:/+([^/?#]*)/*)?")
SEPARATOR: Final = re.compile(r" *[,;] *(?=[A-Za-z]+://)")

CLIENT_OPTIONS: Final = ("token", "token_file", "ssl", "server_name", "body_max")
"""The transport options that are passed to `fitzwire.connect`."""

RESERVATION: Final = 25
"""In seconds. It leaves time for the broker's backoff, so that a killed worker's task returns within 30 s."""

OUTAGE_TIMEOUT: Final = 30


@dataclass(frozen=True, slots=True)
class Endpoint:
    """The arguments of `fitzwire.connect`. Equal endpoints share a client."""

    url: str
    options: tuple[tuple[str, Any], ...] = field(repr=False)

    @property
    def has_fixed_token(self) -> bool:
        """Whether every connection presents the same token, unlike with a file or a function."""
        return isinstance(dict(self.options).get("token"), str)

    def has_expired(self, rejection: fitzwire.AuthError) -> bool:
        """Whether a rejection is for a fixed token that has expired, so that no later connection can succeed."""
        return self.has_fixed_token and getattr(rejection.__cause__, "code", None) == "token.expired"


@dataclass(frozen=True, slots=True)
class Settings:
    endpoint: Endpoint
    realm: str
    reservation: int
    outage_timeout: float
    lowest_priority_first: bool
    traces: bool

    def route(self, scheme: str, area: str, name: str) -> str:
        return f"{scheme}://{self.realm}/{area}/{segment(name)}"


def segment(name: str) -> str:
    """Turns any name into one segment of a route. Different names give different segments."""
    return quote(name, safe="@:") or "%"


def invalid(text: str) -> fitzwire.ConfigError:
    return fitzwire.ConfigError(code="config.invalid", retry="never", outcome="rejected", text=text)


def read_settings(urls: str, options: Mapping[str, Any]) -> Settings:
    """Reads one URL, or several with semicolons or commas between them. No error quotes them: they may hold a token."""
    addresses: list[str] = []
    tokens, realms = set[str](), set[str]()
    for url in SEPARATOR.split(urls):
        if (found := URL.fullmatch(url)) is None:
            raise invalid("a Celery URL is fitz://[:TOKEN@]HOST[:PORT][/REALM], or the same with fitzs:// for TLS")
        scheme, user, password, host, realm = found.groups("")
        if user not in ("", "sha256"):
            raise invalid("Fitz has no user names: write the token as fitz://:TOKEN@HOST")
        pin = f"{user}:{password}@" if user else ""
        addresses.append(f"{scheme}://{pin}{host or 'localhost'}")
        tokens.add("" if pin else unquote(password))
        realms.add(unquote(realm))
    client = {name: options[name] for name in CLIENT_OPTIONS if options.get(name) is not None}
    if token := single("token", tokens):
        if "token" in client:
            raise invalid("give the token in the URL or in the transport options, not both")
        client["token"] = token
    check_tls(client.get("ssl"), addresses[0])
    return Settings(
        endpoint=Endpoint(",".join(addresses), tuple(sorted(client.items()))),
        realm=segment(options.get("global_keyprefix", "") + (single("realm", realms) or "celery")),
        reservation=seconds(options, "reservation", RESERVATION),
        outage_timeout=seconds(options, "outage_timeout", OUTAGE_TIMEOUT),
        lowest_priority_first=bool(options.get("lowest_priority_first")),
        traces=options.get("traces") is None or bool(options["traces"]),
    )


def single(name: str, values: set[str]) -> str:
    """Returns the value that the URLs of a list share. Any of them may omit it."""
    if len(values - {""}) > 1:
        raise invalid(f"the URLs of a list must have the same {name}")
    return max(values)


def check_tls(context: object, address: str) -> None:
    if context is None:
        return
    if not isinstance(context, SSLContext) and not callable(context):
        raise invalid(f"the option ssl must be an ssl.SSLContext, not {type(context).__name__}")
    if not address.startswith("fitzs:"):
        raise invalid("the option ssl needs a fitzs:// URL")


def seconds(options: Mapping[str, Any], name: str, default: int) -> int:
    value = options.get(name, default)
    if not isinstance(value, int) or value < 1:
        raise invalid(f"the option {name} must be whole seconds of at least 1, not {value!r}")
    return value


def masked(urls: str, mask: str) -> str:
    """Hides the tokens of URLs, even of malformed ones."""

    def hide(url: str) -> str:
        url = re.sub(r"(?<=://).*@", lambda _: f":{mask}@", url)
        url = re.sub(r"(?<=://):(?!\d*(/|$))[^@]*$", lambda _: f":{mask}", url)  # the host is missing
        return re.sub(r"(?<=[?#]).+", lambda _: mask, url)

    return ";".join(map(hide, SEPARATOR.split(urls)))
