"""A generated file contains those of these declarations that it needs."""

from __future__ import annotations

import abc
import builtins
import contextlib
import json
import logging
import math
import typing
from collections.abc import Callable
from datetime import UTC, datetime

import fitzwire
import fitzwire.typed

_T = typing.TypeVar("_T")


class _Mismatch(Exception):
    """A value does not fit its type. The message does not quote the value."""

    def __init__(self, problem: str, path: str = "") -> None:
        super().__init__(problem)
        self.path = path


def _at(step: str | int, convert: Callable[[object], _T], value: object) -> _T:
    """Converts a field or an item, and adds it to the path of an error."""
    try:
        return convert(value)
    except _Mismatch as mismatch:
        plain = isinstance(step, str) and step.isidentifier() and len(step) <= 64
        shown = f".{step}" if plain else f"[{json.dumps(step)[:66]}]"
        mismatch.path = shown + mismatch.path
        raise


def _expect(value: object, what: str, *kinds: type) -> typing.Any:
    """Returns a value that has one of some types. A bool does not count as an int."""
    if not isinstance(value, kinds) or (isinstance(value, bool) and bool not in kinds):
        found = "null" if value is None else type(value).__name__
        raise _Mismatch(f"expected {what}, got {found}")
    return value


def _shallow(data: typing.Any, depth: int = 1) -> object:
    """Returns JSON data, unless it is nested deeper than every language reads."""
    if data.__class__ in (list, dict):
        if depth > 100:
            raise _Mismatch("the value is nested more than 100 levels deep")
        for item in data.values() if hasattr(data, "values") else data:
            _shallow(item, depth + 1)
    return data


class _Codec(abc.ABC, typing.Generic[_T]):
    """Converts a type to JSON and back, and checks it in both directions."""

    format: typing.Any = None
    """The class of a time or of bytes, which are strings in JSON."""

    def encode(self, value: _T, /) -> bytes:
        """Returns a value as JSON in UTF-8. Raises ValueError if it is invalid."""
        data = self._convert(lambda root: _shallow(self.write(root)), value)
        return json.dumps(data, ensure_ascii=False, separators=(",", ":")).encode()

    def decode(self, body: bytes, /) -> _T:
        """Returns the value of a JSON body. Raises ValueError if it is invalid."""
        try:
            text = str(body, "utf-8")
            data = json.loads(text, parse_int=self._number, parse_constant=self._reject)
        except (ValueError, RecursionError) as error:
            raise ValueError(f"the body is not JSON: {error}") from None
        value: _T = self._convert(self.read, data)
        return value

    @abc.abstractmethod
    def read(self, data: object, /) -> _T:
        """Converts what `json.loads` returns."""

    def write(self, value: object, /) -> object:
        """Returns what `json.dumps` takes."""
        return self.read(value)

    def leaf(self) -> _Codec[typing.Any]:
        """Returns the codec of what lists and maps hold, or else this one."""
        return self

    @staticmethod
    def _number(digits: str) -> float:
        """Keeps the sign of -0, which is how Go and .NET write the float -0.0."""
        return -0.0 if digits == "-0" else int(digits)

    @staticmethod
    def _reject(constant: str) -> typing.NoReturn:
        raise ValueError(f"it contains {constant}")

    @staticmethod
    def _convert(convert: Callable[[object], object], value: object) -> typing.Any:
        try:
            return convert(value)
        except _Mismatch as mismatch:
            path = mismatch.path.removeprefix(".")
            problem = f"field {path}: {mismatch}" if path else str(mismatch)
        except RecursionError:
            problem = "the value has a cycle, or is nested too deeply"
        raise ValueError(problem)


class _String(_Codec[str]):
    def read(self, data: object, /) -> str:
        text: str = _expect(data, "a string", str)
        try:
            text.encode()
        except UnicodeEncodeError:
            raise _Mismatch("the string contains a lone surrogate") from None
        return text


class _Boolean(_Codec[bool]):
    def read(self, data: object, /) -> bool:
        return bool(_expect(data, "a boolean", bool))


class _Integer(_Codec[int]):
    def __init__(self, bits: int) -> None:
        self.bits = bits
        self.limit = 1 << (bits - 1)

    def read(self, data: object, /) -> int:
        number: int = _expect(data, "an integer", int)
        if not -self.limit <= number < self.limit:
            raise _Mismatch(f"the integer does not fit in {self.bits} bits")
        return number


class _Number(_Codec[float]):
    def read(self, data: object, /) -> float:
        try:
            number = float(_expect(data, "a number", int, float))
        except OverflowError:
            raise _Mismatch("the number is too large") from None
        if not math.isfinite(number):
            raise _Mismatch("the number is not finite")
        return number


class _Formatted(_Codec[_T]):
    """A time or bytes, as the string that the SDK makes of it."""

    def __init__(self, kind: type[_T]) -> None:
        self.format = kind
        self.codec: fitzwire.typed.Codec[typing.Any] = fitzwire.typed.JsonCodec(kind)

    def read(self, data: object, /) -> _T:
        body = json.dumps(_expect(data, "a string", str)).encode()
        try:
            value: _T = self.codec.decode(body)
        except ValueError as error:
            raise _Mismatch(str(error)) from None
        return value

    def write(self, value: object, /) -> object:
        try:
            return json.loads(self.codec.encode(value))
        except (ValueError, OverflowError) as error:
            raise _Mismatch(str(error)) from None


class _Time(_Formatted[datetime]):
    """Writes UTC, because not every language can hold every offset."""

    def read(self, data: object, /) -> datetime:
        value = super().read(data)
        self._in_utc(value)
        return value

    def write(self, value: object, /) -> object:
        if isinstance(value, datetime) and value.utcoffset() is not None:
            value = self._in_utc(value)
        return super().write(value)

    @staticmethod
    def _in_utc(value: datetime) -> datetime:
        try:
            return value.astimezone(UTC)
        except OverflowError:
            raise _Mismatch("the year in UTC must be from 1 to 9999") from None


class _Enum(_Codec[_T]):
    def __init__(self, *values: _T) -> None:
        self.values: dict[object, _T] = {value: value for value in values}

    def read(self, data: object, /) -> _T:
        if _expect(data, "a string", str) not in self.values:
            raise _Mismatch(f"expected one of {list(self.values)}")
        return self.values[data]


class _List(_Codec[list[_T]]):
    def __init__(self, item: _Codec[_T]) -> None:
        self.item = item

    def leaf(self) -> _Codec[typing.Any]:
        return self.item.leaf()

    def read(self, data: object, /) -> list[_T]:
        items = enumerate(_expect(data, "a list", list))
        return [_at(index, self.item.read, item) for index, item in items]

    def write(self, value: object, /) -> object:
        items = enumerate(_expect(value, "a list", list, tuple))
        return [_at(index, self.item.write, item) for index, item in items]


class _Map(_Codec[dict[str, _T]]):
    def __init__(self, item: _Codec[_T]) -> None:
        self.item = item

    def leaf(self) -> _Codec[typing.Any]:
        return self.item.leaf()

    def read(self, data: object, /) -> dict[str, _T]:
        items = _expect(data, "an object", dict).items()
        return {self._key(key): _at(key, self.item.read, v) for key, v in items}

    def write(self, value: object, /) -> object:
        items = _expect(value, "a dict", dict).items()
        return {self._key(key): _at(key, self.item.write, v) for key, v in items}

    @staticmethod
    def _key(key: object) -> str:
        return _STRING.read(_expect(key, "a string as key", str))


_Json: typing.TypeAlias = typing.Any
"""Free JSON: None, a bool, an int, a float, a str, or a list or dict of these."""


class _Free(_Codec[_Json]):
    def read(self, data: object, /) -> _Json:
        if data is None or isinstance(data, bool):
            return data
        if isinstance(data, int | float):
            _NUMBER.read(data)
            return data
        if isinstance(data, str):
            return _STRING.read(data)
        items = _expect(data, "a JSON value", dict, list, tuple)
        return (_Map(self) if isinstance(data, dict) else _List(self)).write(items)


def _extend_pydantic(kind: typing.Any, edit: Callable[[typing.Any], object]) -> None:
    """Has `edit` change the part of pydantic's core schema that holds a class's fields.

    The schema is plain data, so this file does not depend on pydantic.
    """

    def get_schema(source: object, handler: typing.Any) -> object:
        schema = handler(source)
        try:
            parent = handler.resolve_ref_schema(schema)
        except builtins.LookupError:  # a recursive type is not yet complete
            return schema
        while parent["schema"]["type"] != "dataclass-args":
            parent = parent["schema"]
        metadata = parent["schema"].setdefault("metadata", {})
        if "fitz" not in metadata:
            metadata["fitz"] = True
            edit(parent)
        return schema

    kind.__get_pydantic_core_schema__ = get_schema


def _run_before(parent: typing.Any, kind: type, change: Callable[..., object]) -> None:
    """Passes input of one class through `change` before a schema reads it."""

    def function(data: object, info: object) -> object:
        return change(data, info) if data.__class__ is kind else data

    parent["schema"] = {
        "type": "function-before",
        "function": {"type": "with-info", "function": function},
        "schema": parent["schema"],
    }


class _Decoded(str):
    """Takes bytes to their field as text, since FastAPI cannot quote them in errors."""

    value: object


class _Body:
    """Lets pydantic, and so FastAPI, also read a dataclass in the contract's form.

    The attributes' names come first, and what pydantic writes does not change.
    """

    def __init__(self, codec: _Object[typing.Any], parent: typing.Any) -> None:
        self.codec = codec
        self.keys: set[str] = set()
        """The names under which pydantic reads the fields."""
        self.formatted: dict[str, _Codec[typing.Any]] = {}
        """The codecs of the fields that hold times or bytes, by those names."""
        self.encoded: dict[str, list[str]] = {}
        """Names of bytes that only the contract has, and the names that come first."""
        self.warned: set[str] = set()
        rows = {attribute: (name, item) for name, attribute, item, _ in codec.fields}
        for field in parent["schema"]["fields"]:
            self.add_field(field, *rows.get(field["name"], (field["name"], None)))
        if codec.tag or bytes in [c.leaf().format for c in self.formatted.values()]:
            _run_before(parent, dict, self.prepare)

    def add_field(
        self,
        field: typing.Any,
        name: str,
        codec: _Codec[typing.Any] | None,
    ) -> None:
        # An application's alias is a name, a path or a list of paths.
        alias: typing.Any = field.get("validation_alias") or field["name"]
        path: typing.Any = [alias] if alias.__class__ is str else alias
        paths = path if path[0].__class__ is list else [path]
        own = [field["name"], *(path[0] for path in paths)]
        self.keys |= {*own, name}
        if name not in own:
            field["validation_alias"] = [*paths, [name]]
        if codec and self.is_formatted(field):
            self.formatted |= dict.fromkeys([*own, name], codec)
            if name not in own and codec.leaf().format is bytes:
                self.encoded[name] = own
                inner = field["schema"]
                holder = inner if inner["type"] == "default" else field
                _run_before(holder, _Decoded, self.unwrap)

    @staticmethod
    def is_formatted(schema: typing.Any) -> bool:
        """Is true of times and bytes, unless an application's validator reads them."""
        inner = {"list": "items_schema", "dict": "values_schema"}
        while schema["type"] in ("dataclass-field", "default", "nullable", *inner):
            schema = schema[inner.get(schema["type"], "schema")]
        return schema["type"] in ("bytes", "datetime")

    @staticmethod
    def unwrap(decoded: _Decoded, _: object) -> object:
        return decoded.value

    def prepare(self, data: dict[str, object], info: typing.Any) -> object:
        data = self.without_tag(data)
        for key in data.keys() & self.formatted:
            if key not in self.encoded:
                data[key] = self.convert(key, data[key], info)
            elif data[key] is not None and not data.keys() & self.encoded[key]:
                data[key] = self.decode(key, data[key])
        return data

    def without_tag(self, data: dict[str, object]) -> dict[str, object]:
        """Returns a copy, or rejects another variant, which pydantic would misread."""
        data = {**data}
        for tag, constant in self.codec.tag.items():
            found = None if tag in self.keys else data.pop(tag, None)
            if found not in (None, constant):
                raise ValueError(f"expected {tag} to be {constant!r}")
            if found is None and not data.keys() & self.keys:
                rows = [row for other in self.codec.variants for row in other.fields]
                if any(data.get(key) is not None for row in rows for key in row[:2]):
                    raise ValueError(f"the members are not those of {constant!r}")
        return data

    def decode(self, key: str, value: object) -> _Decoded:
        decoded = _Decoded(value)
        try:
            decoded.value = self.formatted[key].read(value)
        except _Mismatch as mismatch:
            raise ValueError(f"field {key}{mismatch.path}: {mismatch}") from None
        return decoded

    def convert(self, key: str, value: typing.Any, info: typing.Any) -> object:
        """Reads JSON's strings as pydantic would. After a function it no longer knows
        that they are JSON, and rejects them in strict mode.
        """
        if value.__class__ is list:
            return [self.convert(key, item, info) for item in value]
        if value.__class__ is dict:
            return {k: self.convert(key, item, info) for k, item in value.items()}
        if value.__class__ is not str:
            return value
        leaf, config = self.formatted[key].leaf(), info.config
        encoding = config.get("val_json_bytes", "utf8") if config else "utf8"
        read: object = value
        with contextlib.suppress(ValueError, _Mismatch):  # pydantic reports it
            if leaf.format is not bytes:
                read = leaf.format.fromisoformat(value) if "T" in value else value
            elif encoding == "base64":
                read = leaf.read(value)
            elif encoding == "utf8":
                read = value.encode()
                if leaf.read(value):
                    self.warn_of_base64(key)
        return read if info.mode == "json" else value

    def warn_of_base64(self, key: str) -> None:
        """Warns once if the name is the contract's too, where it means Base64."""
        if key not in self.warned and any(row[0] == key for row in self.codec.fields):
            self.warned.add(key)
            logging.getLogger("fitzwire").warning(
                "pydantic reads %s.%s as text, although it looks like Base64; "
                "to decode it, read the body with the type's codec",
                self.codec.kind.__name__,
                key,
            )


class _Object(_Codec[_T]):
    def __init__(self, kind: type[_T], tag: dict[str, str] | None = None) -> None:
        self.kind = kind
        self.tag = tag or {}
        """The constant field of a union's variant."""
        self.variants: tuple[_Object[typing.Any], ...] = ()
        """All variants of that union."""
        self.fields: list[tuple[str, str, _Codec[typing.Any], bool]] = []
        """Each field's name in JSON, attribute, codec, and whether it is required."""
        owner: typing.Any = kind
        owner.__fitz_codec__ = self  # for typed calls that get the class, whose attributes are not the names in JSON
        _extend_pydantic(kind, lambda parent: _Body(self, parent))

    def read(self, data: object, /) -> _T:
        members = _expect(data, "an object", dict)
        for name, constant in self.tag.items():
            if members.get(name) != constant:
                raise _Mismatch(f"expected {constant!r}", f".{name}")
        values: dict[str, object] = {}
        for name, attribute, codec, required in self.fields:
            if required or members.get(name) is not None:
                values[attribute] = self._field(name, codec.read, members.get(name))
        return self.kind(**values)

    def write(self, value: object, /) -> object:
        _expect(value, self.kind.__name__, self.kind)
        members: dict[str, object] = {**self.tag}
        for name, attribute, codec, required in self.fields:
            field = getattr(value, attribute)
            if required or field is not None:
                members[name] = self._field(name, codec.write, field)
        return members

    @staticmethod
    def _field(name: str, convert: Callable[[object], object], value: object) -> object:
        if value is None:
            raise _Mismatch("it is missing", f".{name}")
        return _at(name, convert, value)


class _Union(_Codec[_T]):
    def __init__(
        self,
        tag: str,
        *variants: _Object[typing.Any],
        unknown: Callable[[str], _T] | None = None,
    ) -> None:
        self.tag = tag
        self.variants = {variant.tag[tag]: variant for variant in variants}
        self.unknown = unknown
        for variant in variants:
            variant.variants = variants
        if unknown:
            _extend_pydantic(unknown, lambda s: _run_before(s, dict, self.as_unknown))

    def as_unknown(self, data: dict[str, object], _: object) -> object:
        """Returns the fields of the unknown variant, unless the tag is a known one."""
        if data.get(self.tag) is None:
            return data
        if data[self.tag] in list(self.variants):
            raise ValueError(f"{self.tag} names a known variant")
        return {"tag": data[self.tag]}

    def read(self, data: object, /) -> _T:
        members = _expect(data, "an object", dict)
        tag = _at(self.tag, _STRING.read, members.get(self.tag))
        if tag in self.variants:
            value: _T = self.variants[tag].read(data)
            return value
        if self.unknown is None:
            raise _Mismatch(f"expected one of {list(self.variants)}", f".{self.tag}")
        return self.unknown(tag)

    def write(self, value: object, /) -> object:
        for variant in self.variants.values():
            if isinstance(value, variant.kind):
                return variant.write(value)
        raise _Mismatch(f"expected a known variant, got {type(value).__name__}")


def _route(template: str, *arguments: tuple[str, _Codec[typing.Any]]) -> str:
    """Replaces the parameters of a route. Each argument must be exactly one segment."""
    segments = template.split("/")
    indexes = [i for i, segment in enumerate(segments) if segment.startswith("{")]
    for index, (value, codec) in zip(indexes, arguments, strict=True):
        try:
            if not codec.write(value) or "/" in value or "*" in value:
                raise _Mismatch("it must not be empty, or contain / or *")
        except _Mismatch as mismatch:
            raise fitzwire.ConfigError(
                code="config.invalid",
                retry="never",
                outcome="rejected",
                text=f"parameter {segments[index][1:-1]} of {template}: {mismatch}",
            ) from None
        segments[index] = value
    return "/".join(segments)


_STRING = _String()

_BOOLEAN = _Boolean()

_INT32 = _Integer(32)

_INT64 = _Integer(64)

_NUMBER = _Number()

_TIME = _Time(datetime)

_BYTES = _Formatted(bytes)

_JSON = _Free()
