"""A generated file contains those of these declarations that it needs."""

from __future__ import annotations

import abc
import builtins
import contextlib
import dataclasses
import functools
import json
import math
import typing
from collections.abc import Callable
from datetime import UTC, datetime

import fitzwire
import fitzwire.typed

_T = typing.TypeVar("_T")


class _Extensible:
    """Has room for the members that only another version of the contract declares."""

    __slots__ = ("_unknown",)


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


class _Digits(float):
    """A number with the text that it was read from, which a float may not hold."""

    text: str


def _expect(value: object, what: str, *kinds: type) -> typing.Any:
    """Returns a value that has one of some types. A bool does not count as an int."""
    if not isinstance(value, kinds) or (isinstance(value, bool) and bool not in kinds):
        kind = float if value.__class__ is _Digits else value.__class__
        found = "null" if value is None else kind.__name__
        raise _Mismatch(f"expected {what}, got {found}")
    return value


_ENCODER = json.JSONEncoder(ensure_ascii=False)


def _dump(data: typing.Any, depth: int = 1) -> str:
    """Returns JSON text, unless it is nested deeper than every language reads."""
    kind = data.__class__
    if kind is _Digits:
        return str(data.text)
    if kind not in (list, dict):
        return repr(data) if kind in (int, float) else _ENCODER.encode(data)
    if depth > 100:
        raise _Mismatch("the value is nested more than 100 levels deep")
    if kind is list:
        return f"[{','.join([_dump(item, depth + 1) for item in data])}]"
    members = [f"{_ENCODER.encode(k)}:{_dump(v, depth + 1)}" for k, v in data.items()]
    return f"{{{','.join(members)}}}"


class _Codec(abc.ABC, typing.Generic[_T]):
    """Converts a type to JSON and back, and checks it in both directions."""

    format: typing.Any = None
    """The class of a time or of bytes, which are strings in JSON."""

    def encode(self, value: _T, /) -> bytes:
        """Returns a value as JSON in UTF-8. Raises ValueError if it is invalid."""
        text: str = self._convert(lambda root: _dump(self.write(root)), value)
        # An unknown member may have a lone surrogate, which becomes an escape again.
        return text.encode(errors="backslashreplace")

    def decode(self, body: bytes, /) -> _T:
        """Returns the value of a JSON body. Raises ValueError if it is invalid."""
        try:
            data = json.loads(
                str(body, "utf-8"),
                parse_int=self._integer,
                parse_float=self._real,
                parse_constant=self._reject,
            )
        except (ValueError, RecursionError) as error:
            raise ValueError(f"the body is not JSON: {error}") from None
        value: _T = self._convert(self.read, data)
        return value

    @abc.abstractmethod
    def read(self, data: object, /) -> _T:
        """Converts what `json.loads` returns."""

    def write(self, value: object, /) -> object:
        """Returns lists, dicts and JSON's scalars."""
        return self.read(value)

    def leaf(self) -> _Codec[typing.Any]:
        """Returns the codec of what lists and maps hold, or else this one."""
        return self

    @classmethod
    def _integer(cls, text: str) -> float:
        """Keeps the sign of -0, which is how Go and .NET write the float -0.0.

        A number of that length fits no field, and `int` may reject it.
        """
        return cls._real(text) if text == "-0" or len(text) > 400 else int(text)

    @staticmethod
    def _real(text: str) -> float:
        number = _Digits(text)
        number.text = text
        return number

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
            number = _NUMBER.read(data)
            return number if isinstance(data, float) else data
        if isinstance(data, str):
            return _STRING.read(data)
        items = _expect(data, "a JSON value", dict, list, tuple)
        return (_Map(self) if isinstance(data, dict) else _List(self)).write(items)


class _Members(dict[str, object]):
    """The unknown members of a value. Only a codec makes them, so no input can."""

    @staticmethod
    def of(value: object) -> dict[str, object]:
        members = getattr(value, "_unknown", None)
        return members if isinstance(members, _Members) else {}

    def give_to(self, value: _T) -> _T:
        if self:
            object.__setattr__(value, "_unknown", self)
        return value


class _Fields(dict[str, object]):
    """The fields of a dataclass, with which `replace` copies unknown members.

    A value that has some lists them as an InitVar. Its class does not, so that they
    stay out of `asdict`, comparisons, subclasses and pydantic.
    """

    hidden: typing.ClassVar[dict[str, object]] = vars(
        dataclasses.make_dataclass("Hidden", [("_unknown", dataclasses.InitVar, None)])
    )["__dataclass_fields__"]

    def __get__(self, value: object, _: object = None) -> dict[str, object]:
        return self | self.hidden if _Members.of(value) else self

    @classmethod
    def install(cls, kind: typing.Any) -> None:
        declared = kind.__init__

        @functools.wraps(declared)
        def initialize(value: object, /, *args: object, **fields: typing.Any) -> None:
            if isinstance(fields.get("_unknown"), _Members):
                fields.pop("_unknown").give_to(value)
            declared(value, *args, **fields)

        kind.__init__ = initialize
        kind.__dataclass_fields__ = cls(kind.__dataclass_fields__)


def _before(schema: object, change: Callable[..., object]) -> dict[str, object]:
    """Returns a core schema of pydantic that passes its input through `change`."""
    function = {"type": "with-info", "function": change}
    return {"type": "function-before", "function": function, "schema": schema}


class _Body(abc.ABC):
    """Lets pydantic, and so FastAPI, read and write a dataclass of the contract.

    It edits the core schema, which is plain data, so this file needs no pydantic.
    """

    def __init__(self, kind: typing.Any) -> None:
        def get_schema(source: object, handler: typing.Any) -> object:
            schema = handler(source)
            try:
                root = parent = handler.resolve_ref_schema(schema)
            except builtins.LookupError:  # a recursive type is not yet complete
                return schema
            while parent["schema"]["type"] != "dataclass-args":
                parent = parent["schema"]
            metadata = parent["schema"].setdefault("metadata", {})
            if "fitz" not in metadata:
                metadata["fitz"] = True
                self.edit(root, parent)
            return schema

        kind.__get_pydantic_core_schema__ = get_schema

    @abc.abstractmethod
    def edit(self, root: typing.Any, parent: typing.Any) -> None:
        """Changes the class's schema, and the part of it that holds the fields."""

    @staticmethod
    def add_tag(
        root: typing.Any,
        write: Callable[[typing.Any], object],
        describe: Callable[[typing.Any], None],
    ) -> None:
        """Has `write` change what is written, and `describe` the JSON schema."""

        def serialize(value: object, handler: typing.Any) -> object:
            return write(handler(value))

        def get_schema(schema: object, handler: typing.Any) -> object:
            described = handler(schema)
            describe(handler.resolve_ref_schema(described))
            return described

        writer = {"type": "function-wrap", "function": serialize}
        root.setdefault("serialization", writer)
        metadata = root.setdefault("metadata", {})
        metadata.setdefault("pydantic_js_functions", []).append(get_schema)


class _ObjectBody(_Body):
    """Reads the attributes' names and the contract's, and writes the attributes'.

    Members that the class lacks are dropped. They come from outside, and only a newer
    service could tell whether that client may set them.
    """

    def __init__(self, codec: _Object[typing.Any]) -> None:
        super().__init__(codec.kind)
        self.codec = codec

    def edit(self, root: typing.Any, parent: typing.Any) -> None:
        names = {attribute: name for name, attribute, _, _ in self.codec.fields}
        codecs = {name: codec for name, _, codec, _ in self.codec.fields}
        taken = {*names.values(), *self.codec.tag}
        fields = parent["schema"]["fields"]
        for field in fields:
            if (name := names.get(field["name"])) is not None:
                self.add_name(field, name, taken - {name})
                self.add_formats(field, "schema", codecs[name].leaf())
        # A subclass that declares the tag as a field reads and writes it itself.
        if self.codec.tag.keys() - ({f["name"] for f in fields} - names.keys()):
            parent["schema"] = _before(parent["schema"], self.without_tag)
            self.add_tag(root, self.with_tag, self.describe_tag)

    @staticmethod
    def add_name(field: typing.Any, name: str, others: set[str]) -> None:
        # An application's alias is a name, a path or a list of paths.
        alias: typing.Any = field.get("validation_alias") or field["name"]
        path: typing.Any = [alias] if alias.__class__ is str else alias
        paths = path if path[0].__class__ is list else [path]
        if paths[0][0] in others:  # in the contract, that name means another member
            field["validation_alias"] = field["serialization_alias"] = name
        elif [name] not in paths:
            field["validation_alias"] = [*paths, [name]]

    def add_formats(self, holder: typing.Any, key: str, codec: _Codec[object]) -> None:
        """Edits the times and bytes in a field, unless the application encodes them."""
        schema = holder[key]
        if codec.format is None:
            return
        if schema["type"] == "bytes":
            holder[key] = self.as_base64(schema, codec)
        elif schema["type"] == "datetime":
            holder[key] = _before(schema, functools.partial(self.read_time, codec))
        elif not self.has_encoder(schema):
            for inner in schema.keys() & {"schema", "items_schema", "values_schema"}:
                self.add_formats(schema, inner, codec)

    @staticmethod
    def has_encoder(schema: typing.Any) -> bool:
        """Is true of a type such as pydantic's Base64Bytes."""
        function = schema["type"] == "function-after" and schema["function"]["function"]
        return hasattr(getattr(function, "__self__", None), "encoder")

    @staticmethod
    def as_base64(schema: object, codec: _Codec[object]) -> object:
        def read(value: object, _: object) -> object:
            try:
                return codec.read(value) if isinstance(value, str) else value
            except _Mismatch as mismatch:
                raise ValueError(str(mismatch)) from None

        def describe(*_: object) -> object:
            return {"type": "string", "contentEncoding": "base64"}

        write = {"type": "function-plain", "function": codec.write, "when_used": "json"}
        metadata = {"pydantic_js_functions": [describe]}
        return _before(schema, read) | {"serialization": write, "metadata": metadata}

    @staticmethod
    def read_time(codec: _Codec[object], value: object, info: typing.Any) -> object:
        """Reads JSON's time. After a function, pydantic's strict mode would not."""
        if info.mode == "json" and isinstance(value, str) and "T" in value:
            with contextlib.suppress(ValueError):  # pydantic reports it
                return codec.format.fromisoformat(value)
        return value

    def without_tag(self, data: typing.Any, _: object) -> object:
        """Rejects a body without this variant's tag, which pydantic would misread."""
        if not hasattr(data, "keys"):
            return data
        members = {**data}
        for tag, constant in self.codec.tag.items():
            if members.pop(tag, None) != constant:
                raise ValueError(f"expected {tag} to be {constant!r}")
        return members

    def with_tag(self, members: dict[str, object]) -> object:
        return self.codec.tag | members

    def describe_tag(self, schema: typing.Any) -> None:
        for tag, constant in self.codec.tag.items():
            described = {tag: {"type": "string", "const": constant}}
            schema["properties"] = described | schema.get("properties", {})
            schema["required"] = list(dict.fromkeys([tag, *schema.get("required", ())]))


class _UnknownBody(_Body):
    """Reads and writes only the tag of a variant that the contract does not declare."""

    def __init__(self, kind: type, tag: str, known: list[str]) -> None:
        super().__init__(kind)
        self.tag = tag
        self.known = known

    def edit(self, root: typing.Any, parent: typing.Any) -> None:
        field = parent["schema"]["fields"][0]
        field["validation_alias"] = field["serialization_alias"] = "tag"
        parent["schema"] = _before(parent["schema"], self.read)
        self.add_tag(root, self.write, self.describe)

    def read(self, data: typing.Any, _: object) -> object:
        if not hasattr(data, "keys"):
            return data
        if data.get(self.tag) is None or data[self.tag] in self.known:
            raise ValueError(f"expected {self.tag} to name an unknown variant")
        return {"tag": data[self.tag]}

    def write(self, members: dict[str, object]) -> object:
        return {self.tag: members["tag"]} if members else {}

    def describe(self, schema: typing.Any) -> None:
        schema["properties"] = {self.tag: {"type": "string"}}
        schema["required"] = [self.tag]


class _Object(_Codec[_T]):
    def __init__(self, kind: type[_T], tag: dict[str, str] | None = None) -> None:
        self.kind = kind
        self.tag = tag or {}
        """The constant field of a union's variant."""
        self.fields: list[tuple[str, str, _Codec[typing.Any], bool]] = []
        """Each field's name in JSON, attribute, codec, and whether it is required."""
        self.retired: list[str] = []
        """The names of former fields, which are not kept."""
        owner: typing.Any = kind
        owner.__fitz_codec__ = self  # for typed calls that get the class, whose attributes are not the names in JSON
        _Fields.install(kind)
        _ObjectBody(self)

    @functools.cached_property
    def known(self) -> set[str]:
        return {*self.tag, *self.retired, *(row[0] for row in self.fields)}

    def read(self, data: object, /) -> _T:
        members = _expect(data, "an object", dict)
        for name, constant in self.tag.items():
            if members.get(name) != constant:
                raise _Mismatch(f"expected {constant!r}", f".{name}")
        values: dict[str, object] = {}
        for name, attribute, codec, required in self.fields:
            if required or members.get(name) is not None:
                values[attribute] = self._field(name, codec.read, members.get(name))
        if self.known.issuperset(members):
            return self.kind(**values)
        unknown = _Members((k, v) for k, v in members.items() if k not in self.known)
        return unknown.give_to(self.kind(**values))

    def write(self, value: object, /) -> object:
        _expect(value, self.kind.__name__, self.kind)
        members: dict[str, object] = {**self.tag}
        for name, attribute, codec, required in self.fields:
            field = getattr(value, attribute)
            if required or field is not None:
                members[name] = self._field(name, codec.write, field)
        if unknown := _Members.of(value):  # another version may have pickled them
            members |= {k: v for k, v in unknown.items() if k not in self.known}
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
        unknown: typing.Any = None,
    ) -> None:
        self.tag = tag
        self.variants = {variant.tag[tag]: variant for variant in variants}
        self.unknown = unknown
        """The class of the variants that an open union does not declare."""
        if unknown:
            _Fields.install(unknown)
            _UnknownBody(unknown, tag, list(self.variants))

    def read(self, data: object, /) -> _T:
        members = _expect(data, "an object", dict)
        tag = _at(self.tag, _STRING.read, members.get(self.tag))
        value: _T
        if tag in self.variants:
            value = self.variants[tag].read(data)
        elif self.unknown is None:
            raise _Mismatch(f"expected one of {list(self.variants)}", f".{self.tag}")
        else:
            value = _Members(members).give_to(self.unknown(tag))
        return value

    def write(self, value: object, /) -> object:
        for variant in self.variants.values():
            if isinstance(value, variant.kind):
                return variant.write(value)
        if value.__class__ is not self.unknown:
            raise _Mismatch(f"expected a known variant, got {type(value).__name__}")
        members = _Members.of(value)
        if not members or members[self.tag] != getattr(value, "tag", None):
            raise _Mismatch("an unknown variant can only be written as it was read")
        return {**members}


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
