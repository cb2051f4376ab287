"""Reads golden vectors with the codecs of the SDK."""

from __future__ import annotations

from typing import Any

from fitzwire.testing import MESSAGES, CodecError, decode_refusal, encode_record, split_records


def read_vector(digits: str, dir: str) -> dict[str, Any]:
    """Reads a record that a client gets (down) or sends (up), and writes again what it has read."""
    raw = bytes.fromhex(digits)
    try:
        [record] = split_records(raw, 1)
    except CodecError:
        return {"verdict": "reject"}
    message = next((one for one in MESSAGES if (one.type, one.dir) == (record.type, dir)), None)
    pushed = message is not None and message.form == "push"  # it may have the number of a request
    if dir == "down" and not pushed and any((one.type, one.form) == (record.type, "request") for one in MESSAGES):
        refusal = decode_refusal(record.value)
        if refusal is not None:
            return {"verdict": "accept", "code": refusal.code, "text": refusal.message}
        if message is None:  # only a refusal answers this request
            return {"verdict": "reject", "offset": len(raw) - len(record.value)}
    if message is None:
        return {"verdict": "ignore"}
    try:
        value = message.codec.encode(message.codec.decode(record.value))
    except CodecError as error:
        return {"verdict": "reject", "offset": len(raw) - len(record.value) + error.offset}
    return {"verdict": "accept", "bytes": encode_record(record.type, value).hex()}
