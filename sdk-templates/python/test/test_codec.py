from __future__ import annotations

import base64
import dataclasses
import re
from collections.abc import Callable
from importlib import import_module
from importlib.util import find_spec
from typing import Any, cast

import pytest
from vectors import all_vectors, reason_text

from fitzwire._base.codec import CodecError, Reader, Refusal, encode_record, split_records
from fitzwire._base.operation import OneWay, RecordCodec
from fitzwire._gen.bounds import RECORDS_PER_FRAME_MAX
from fitzwire._gen.messages import MESSAGES
from fitzwire._gen.registry import RECORD_CLASSES
from fitzwire._gen.routes import GRAMMARS
from fitzwire._gen.schedule import SCHEDULE_CREATE, SCHEDULE_CREATE_BATCH
from fitzwire._gen.session import CORRELATE, CORRELATED, decode_refusal

VECTORS = all_vectors()


@dataclasses.dataclass
class Mistake:
    """What is wrong, in the words of the vectors."""

    kind: str
    offset: int


@dataclasses.dataclass
class Found:
    """What was read."""

    value: Any
    message: RecordCodec | None = None


def attempt(read: Callable[[], Any], offset: int = 0) -> Found | Mistake:
    try:
        return Found(read())
    except CodecError as error:
        problem = re.sub(r" at byte \d+$", "", str(error)).replace(" ", "_")
        too_large = re.search("^too large|but at most", str(error))
        return Mistake("over_bound" if too_large else problem, offset + error.offset)


def read_record(dir: str, raw: bytes) -> Found | Mistake:
    """Reads a record as a client does, or as a broker does."""
    split = attempt(lambda: split_records(raw, 1))
    if isinstance(split, Mistake):
        return split
    [record] = split.value
    header = len(raw) - len(record.value)
    message = next((one for one in MESSAGES if (one.type, one.dir) == (record.type, dir)), None)
    replies = dir == "down" and RECORD_CLASSES.get(record.type) == "request"
    refusal = decode_refusal(record.value) if replies else None
    if refusal is not None:
        return Found(refusal)
    if message is None:
        if replies:
            return Mistake("bad_envelope", header)
        return Mistake("unknown_type", 0) if dir == "up" else Found(None)  # W-05
    answer = attempt(lambda: message.codec.decode(record.value), header)
    if isinstance(answer, Found):
        return Found(answer.value, message)
    if message.form == "reply" and answer == Mistake("bad_constant", header):
        return Mistake("bad_envelope", header)
    return answer


def read_message(dir: str, raw: bytes) -> Found | Mistake:
    """Reads a transport message: all boundaries first, then record by record, each with the label in front of it."""
    split = attempt(lambda: split_records(raw, RECORDS_PER_FRAME_MAX))
    if isinstance(split, Mistake):
        return split
    label = CORRELATE.type if dir == "up" else CORRELATED.type
    records: list[Found] = []
    labelled: int | None = None
    start = 0
    for record in split.value:
        end = start + len(encode_record(record.type, record.value))
        kind = RECORD_CLASSES.get(record.type)
        unlabelled = record.type == label or (dir == "down" and kind in ("push", "control"))
        if labelled is not None and unlabelled:
            return Mistake("bad_label", labelled)  # W-50
        answer = read_record(dir, raw[start:end])
        if isinstance(answer, Mistake):
            return Mistake(answer.kind, start + answer.offset)
        if record.type == label and end == len(raw):
            return Mistake("bad_label", start)
        labelled = start if record.type == label else None
        if labelled is None:
            records.append(answer)
        start = end
    return Found(records)


def attribute(record: object, name: str) -> str:
    """Returns how a record spells a field. A name that Python needs, such as `from`, has an underscore."""
    return f"{name}_" if not hasattr(record, name) and hasattr(record, f"{name}_") else name


def same(want: Any, got: Any, where: str) -> None:
    """Compares what was read with a value of a vector. Constants are no attributes: the codec has compared them."""
    if isinstance(got, bytes):
        assert base64.b64encode(got).decode() == want, where
    elif isinstance(want, list):
        items = cast(list[Any], want)
        assert len(got) == len(items), where
        for i, item in enumerate(items):
            same(item, got[i], f"{where}[{i}]")
    elif isinstance(want, dict):
        fields = cast(dict[str, Any], want)
        variant = fields.get("$variant")
        assert variant is None or type(got).__name__.lower().endswith(variant.replace("_", "")), where
        present = {field.name for field in dataclasses.fields(got) if getattr(got, field.name) is not None}
        assert present <= {attribute(got, name) for name in fields}, where
        for name, value in fields.items():
            if hasattr(got, name := attribute(got, name)):
                same(value, getattr(got, name), f"{where}.{name}")
            else:
                assert isinstance(value, int) or name in ("$variant", "envelope"), f"{where} lacks {name}"
    elif isinstance(got, str) and re.fullmatch("[0-9a-f]{32}", got) and got != want:
        assert base64.b64encode(bytes.fromhex(got)).decode() == want, where
    else:
        assert got == want or str(got) == want, where


def same_record(want: dict[str, Any], answer: Found, where: str) -> None:
    if want["message"] == "":
        assert answer.value is None, where
        return
    if want["form"] == "refusal":
        assert isinstance(answer.value, Refusal), where
    else:
        assert answer.message is not None and answer.message.name == want["message"], where
    same(want.get("value", {}), answer.value, where)


def check_grammar(vector: dict[str, Any]) -> None:
    """Checks that the grammar of routes refuses the text at the offset of a vector, which the codec leaves to it."""
    [record] = split_records(vector["bytes"], 1)
    text = Reader(record.value[vector["offset"] - len(vector["bytes"]) + len(record.value) :]).route(len(record.value))
    names = [f"fitzwire._gen.{domain}" for domain in GRAMMARS]
    modules = [vars(import_module(name)) for name in names if find_spec(name) is not None]
    operations: list[OneWay[Any]] = [one for module in modules for one in module.values() if isinstance(one, OneWay)]
    kind = SCHEDULE_CREATE.type if record.type == SCHEDULE_CREATE_BATCH.type else record.type  # as the SDK checks it
    checks = [one.check for one in operations if one.type == kind]  # one for each layout of the reply
    assert checks, vector["id"]
    for check in checks:
        with pytest.raises(ValueError, match=f"^{re.escape(reason_text(vector['reason']))}"):
            check(text)


def test_every_golden_vector_is_read_as_the_specification_says() -> None:
    for vector in VECTORS:
        where = vector["id"]
        answer = (read_message if vector["unit"] == "message" else read_record)(vector["dir"], vector["bytes"])
        if vector.get("class") == "bad_route" and vector.get("reason") not in ("too_long", "invalid_utf8"):
            check_grammar(vector)
        elif vector["verdict"] == "reject":
            assert answer == Mistake(vector["class"], vector["offset"]), where
        elif vector["unit"] == "record":
            assert isinstance(answer, Found), where
            same_record(vector, answer, where)
        else:
            assert isinstance(answer, Found), where
            assert len(answer.value) == len(vector.get("records", [])), where
            for i, (want, got) in enumerate(zip(vector.get("records", []), answer.value, strict=True)):
                same_record(want, got, f"{where} record {i}")
    assert VECTORS


def test_what_is_read_is_written_again() -> None:
    canonical = 0
    for vector in VECTORS:
        if vector["verdict"] != "accept" or vector["unit"] != "record":
            continue
        answer = read_record(vector["dir"], vector["bytes"])
        assert isinstance(answer, Found)
        if answer.message is None:  # a refusal, or nothing that a client knows
            continue
        codec, value = answer.message.codec, answer.value
        again = attempt(lambda codec=codec, value=value: codec.encode(value))
        if isinstance(again, Mistake):  # larger than a sender may make it (W-13)
            assert not vector.get("canonical") and again.kind == "over_bound", vector["id"]
            continue
        assert codec.decode(again.value) == value, vector["id"]
        if vector.get("canonical"):
            canonical += 1
            assert encode_record(answer.message.type, again.value) == vector["bytes"], vector["id"]
    assert canonical > 0
