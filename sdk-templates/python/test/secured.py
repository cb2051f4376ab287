"""A broker that requires JWTs, and whose clock a test moves."""

from __future__ import annotations

import base64
import hmac
import json
from collections.abc import Generator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path

from control import Controlled, controlled

SECRET = "s" * 32
EVERYTHING = [f"{scheme}://**#*" for scheme in ("queue", "kv", "notice", "lease", "rpc", "stream")]
LIFE = 4
"""The seconds for which a short JWT is valid."""


class Secured(Controlled):
    @property
    def url(self) -> str:
        return f"fitz://{self.addresses['tcp']}"

    def advance(self, seconds: int) -> int:
        """Moves the broker's clock, and returns its Unix time."""
        return int(datetime.fromisoformat(self.command("advance", ms=seconds * 1000)["wall"]).timestamp())

    def short_jwt(self, later: int = 0) -> str:
        """Returns a JWT as it would be issued so many seconds from now."""
        return jwt(*EVERYTHING, exp=self.advance(0) + later + LIFE)

    def expire(self) -> None:
        """Passes the life of a short JWT and the grace after it."""
        self.advance(LIFE + 5)


@contextmanager
def secured_broker(folder: Path) -> Generator[Secured]:
    (secret := folder / "secret").write_text(SECRET)
    with controlled(f"--hmac-secret-file={secret}", "--auth=token", "--family=a=1") as broker:
        yield Secured(broker.addresses, broker.control)


def jwt(*grants: str, **claims: object) -> str:
    """Returns a token for a broker with `SECRET`. By default it grants everything and does not expire."""

    def encode(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    permissions = grants or [f"{scheme}://**#*" for scheme in ("queue", "kv", "notice")]
    claims = {"aud": "fitz", "exp": 2**32, "iss": "", "sub": "w", "tid": "a", "permissions": permissions, **claims}
    text = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": "HS256", "typ": "JWT"}, claims))
    return (text + b"." + encode(hmac.digest(SECRET.encode(), text, "sha256"))).decode()
