"""A generated file contains those of these declarations that it needs."""

from __future__ import annotations

import abc
import builtins
import json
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

    def read(self, data: object, /) -> list[_T]:
        items = enumerate(_expect(data, "a list", list))
        return [_at(index, self.item.read, item) for index, item in items]

    def write(self, value: object, /) -> object:
        items = enumerate(_expect(value, "a list", list, tuple))
        return [_at(index, self.item.write, item) for index, item in items]


class _Map(_Codec[dict[str, _T]]):
    def __init__(self, item: _Codec[_T]) -> None:
        self.item = item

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


class _Body:
    """Lets pydantic, and so FastAPI, also read a dataclass in the contract's form.

    It edits pydantic's core schema, so this file does not depend on pydantic. What
    pydantic reads anyway comes first, and what it writes does not change.
    """

    def __init__(
        self,
        kind: typing.Any,
        names: Callable[[], dict[str, str]],
        prepare: Callable[[typing.Any], object] | None,
    ) -> None:
        self.names = names
        """Returns the name in JSON of each attribute."""
        self.prepare = prepare
        """Checks or converts the input before its fields are read."""
        kind.__get_pydantic_core_schema__ = self.schema

    def schema(self, source: object, handler: typing.Any) -> object:
        schema = handler(source)
        try:
            parent = handler.resolve_ref_schema(schema)
        except builtins.LookupError:  # a recursive type is not yet complete
            return schema
        while parent["schema"]["type"] != "dataclass-args":
            parent = parent["schema"]
        arguments = parent["schema"]
        if "fitz" not in arguments.setdefault("metadata", {}):
            arguments["metadata"]["fitz"] = True
            self.add_aliases(arguments["fields"])
            if self.prepare:
                parent["schema"] = {
                    "type": "function-before",
                    "function": {"type": "no-info", "function": self.prepare},
                    "schema": arguments,
                }
        return schema

    def add_aliases(self, fields: list[typing.Any]) -> None:
        names = self.names()
        for field in fields:
            attribute = field["name"]
            if names.get(attribute, attribute) != attribute:
                # An application's alias is a name, a path or a list of paths.
                alias: typing.Any = field.get("validation_alias") or attribute
                path: typing.Any = [alias] if alias.__class__ is str else alias
                paths = path if path[0].__class__ is list else [path]
                field["validation_alias"] = [*paths, [names[attribute]]]


class _Object(_Codec[_T]):
    def __init__(self, kind: type[_T], tag: dict[str, str] | None = None) -> None:
        self.kind = kind
        self.tag = tag or {}
        """The constant field of a union's variant."""
        self.fields: list[tuple[str, str, _Codec[typing.Any], bool]] = []
        """Each field's name in JSON, attribute, codec, and whether it is required."""
        owner: typing.Any = kind
        owner.__fitz_codec__ = self  # for typed calls that get the class, whose attributes are not the names in JSON
        _Body(kind, self.names, self.check_tag if tag else None)

    def names(self) -> dict[str, str]:
        return {attribute: name for name, attribute, *_ in self.fields}

    def check_tag(self, data: typing.Any) -> object:
        """Rejects another variant's tag. Without a tag, pydantic goes by the fields."""
        for name, constant in self.tag.items():
            if data.__class__ is dict and data.get(name, constant) != constant:
                raise ValueError(f"expected {name} to be {constant!r}")
        return data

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
        if unknown:
            _Body(unknown, dict, self.as_unknown)

    def as_unknown(self, data: typing.Any) -> object:
        """Returns the fields of the unknown variant, unless the tag is a known one."""
        if data.__class__ is not dict or self.tag not in data:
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
