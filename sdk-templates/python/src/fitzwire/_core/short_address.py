"""Addresses as people write them: without a scheme, or with what an environment file leaves around them (W-25)."""

from __future__ import annotations

import re
from typing import Final
from unicodedata import category

from .._base.failures import invalid
from .._gen.defaults import SCHEME, TCP_PORT, WEBSOCKET_PORT

QUOTED: Final = re.compile("\"[^\"]*\"|'[^']*'|\u201c[^\u201d]*\u201d|\u2018[^\u2019]*\u2019")
SHORT_FORM: Final = re.compile(r"(\[[^\]]+\]|[^\s:/?#@\[\]]*)(?::([0-9]*))?(/.*)?")
PORTLESS: Final = re.compile(r"localhost|[0-9]+(\.[0-9]+){3}|\[.+\]", re.IGNORECASE)
"""The hosts that need no port."""


def clean_address(text: str) -> str:
    """Removes the white space, the invisible characters and one pair of quotes around an address."""
    invisible = "".join(char for char in text if char.isspace() or category(char) == "Cf" or char == "\x1a")
    text = text.strip(invisible)
    return text[1:-1].strip(invisible) if QUOTED.fullmatch(text) else text


def complete_address(text: str, tls: bool) -> str:
    """Turns a clean short address such as `localhost:4191`, or a list of them, into URLs. URLs stay as they are."""
    text = re.sub("(?i)^unix:/(?=[^/])", "unix:///", text)
    if "://" in text:
        if "," in text.partition("://")[0]:
            raise invalid("address: each address of a list needs its scheme")
        return text
    urls, in_path = list[str](), False
    for piece in text.split(","):
        url = complete_short(clean_address(piece), tls)
        if url is not None:
            in_path = "/" in piece
        elif not in_path:
            raise invalid(f"address: expected a URL or HOST:PORT, such as {SCHEME}://broker or broker:{TCP_PORT}")
        urls.append(url or piece)
    return ",".join(urls)


def complete_short(text: str, tls: bool) -> str | None:
    """Returns the URL of HOST[:PORT][/PATH]. A bare word has none: it could be a secret, which must not reach DNS."""
    if (found := SHORT_FORM.fullmatch(text)) is None:
        return None
    host, port, path = found.groups("")
    if not port and not PORTLESS.fullmatch(host):
        return None
    scheme = "ws" if len(path) > 1 or port == str(WEBSOCKET_PORT) else SCHEME
    return f"{scheme}{'s' if tls else ''}://{'' if host else 'localhost'}{text}"
