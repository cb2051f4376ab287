"""Hashes the public key of a certificate, for which the standard library has no function (W-29)."""

from __future__ import annotations

from hashlib import sha256
from typing import Final

VERSION_TAG: Final = 0xA0
FIELDS_BEFORE_KEY: Final = 5
"""Serial number, signature algorithm, issuer, validity and subject (RFC 5280, section 4.1)."""


def key_of(certificate: bytes) -> str:
    """Returns `sha256:HEX` of the SubjectPublicKeyInfo of a certificate in DER. Raises ValueError for anything else."""
    signed, _ = element(certificate, 0)
    at, _ = element(certificate, signed)
    versioned = certificate[at : at + 1] == bytes([VERSION_TAG])
    for _ in range(FIELDS_BEFORE_KEY + versioned):
        _, at = element(certificate, at)
    _, end = element(certificate, at)
    return f"sha256:{sha256(certificate[at:end]).hexdigest()}"


def element(der: bytes, at: int) -> tuple[int, int]:
    """Returns where the content of the element at an offset starts and ends.

    OpenSSL also reads long tags and indefinite lengths. They are rejected, so that both always find the same key.
    """
    start = at + 2
    if start <= len(der) and der[at] & 0x1F != 0x1F and (length := der[at + 1]) != 0x80:
        if length > 0x80:
            start += length - 0x80
            length = int.from_bytes(der[at + 2 : start], "big")
        if start + length <= len(der):
            return start, start + length
    raise ValueError("the broker's certificate is not in DER")
