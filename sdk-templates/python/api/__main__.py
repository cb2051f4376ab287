"""Prints the API of a package in the form of internal/dev/cmd/sdkparity: python api WHEEL"""

import ast
import dataclasses
import inspect
import re
import sys
import typing
from importlib import import_module
from types import UnionType
from typing import Any, Literal, Union, get_args, get_origin

import adapters
from adapters import Lines
from documentation import cited_rules

sys.path.insert(0, sys.argv[1])
sdk = import_module("fitzwire")
assert str(sdk.__file__).startswith(sys.argv[1]), "the package was not taken from the wheel"

MODULES = ("testing", "testing.sync", "sync", "typed", "typed.sync", "otel")
"""What they export has no place in the matrix of the SDKs."""


def load(name: str) -> Any:
    return import_module(name, sdk.__name__)


def values(kind: str, name: str, value: Any) -> Lines:
    if isinstance(value, int | float | str):
        yield kind, name, value
    elif kind == "constant":
        for field in value.__annotations__:
            yield kind, f"{name}.{field}", getattr(value, field)


def function(kind: str, name: str, value: Any) -> Lines:
    """A parameter that may be left out is an option, with a line of its own."""
    signature = inspect.signature(value)
    known = {"None", *sdk.__all__, *load(".testing").__all__, *dir(typing), "Kind", "T", "R"}
    if name.endswith("__init__") and set(re.findall(r"\b[A-Z]\w+", str(value.__annotations__))) - known:
        return  # it takes a private type, so no program calls it
    parameters = signature.parameters.values()
    kept = [one for one in parameters if one.kind != one.KEYWORD_ONLY or one.default is one.empty]
    text = ", ".join(str(one if one.default is one.empty else one.replace(default=...)) for one in kept)
    yield kind, name, f"{'async ' * inspect.iscoroutinefunction(value)}({text}) -> {signature.return_annotation}"
    owner = f"{name.rpartition('.')[2]}_options"  # shared by the methods of that name in all classes
    for one in parameters:
        if one.default is one.empty or (one in kept and one.default is None):
            continue
        yield "other", f"{name}({one.name})", one.annotation
        if kind == "member":
            yield kind, f"{owner}.{one.name}", one.annotation
            yield "type", owner, "parameters"
            yield from values("default", f"{owner}.{one.name}", one.default)


def members(name: str, owner: Any) -> Lines:
    """What one class declares, without its bases."""
    for field, annotation in inspect.get_annotations(owner).items():
        if not field.startswith("_"):
            yield "member", f"{name}.{field}", getattr(annotation, "__forward_arg__", annotation)
    for field, value in owner.__dict__.items():
        value = getattr(value, "__func__", value)
        if field in inspect.get_annotations(owner) or (field.startswith("_") and not field.endswith("__")):
            continue
        if isinstance(value, property):
            yield "member", f"{name}.{field}", value.fget.__annotations__["return"]
        elif inspect.isfunction(value) and inspect.unwrap(value).__code__.co_filename.startswith(sys.argv[1]):
            yield from function("other" if field.startswith("_") else "member", f"{name}.{field}", value)
        elif not field.startswith("_"):
            yield "other", f"{name}.{field}", ""
    # Attributes that only instances have.
    for node in ast.walk(ast.parse(inspect.getsource(owner))):
        match node:
            case ast.Attribute(ast.Name("self"), field, ast.Store()) if not field.startswith("_"):
                yield "member", f"{name}.{field}", ""
            case _:
                pass


def choices(value: Any) -> list[Any]:
    """Returns the words or classes of a union."""
    if get_origin(value) in (Literal, Union, UnionType):
        return [leaf for one in get_args(value) for leaf in choices(one) or [one]]
    return []


def declaration(name: str, value: Any) -> Lines:
    if inspect.isfunction(value):
        yield from function("member", name, value)
    elif choices(value):
        yield "type", name, "union"
        yield from (("value", f"{name}.{getattr(one, '__name__', one)}", "") for one in choices(value))
    elif not inspect.isclass(value):
        yield "type", name, getattr(value, "__name__", "")
    elif name.islower():  # a class that is called like a function
        yield "member", name, [base.__name__ for base in value.__bases__]
        yield from function("other", name, value)
    elif sdk.FitzError in value.__mro__[1:]:
        yield "class", name, [base.__name__ for base in value.__bases__]
        yield from members(name, value)
    else:
        yield "type", name, "class"
        for base in value.__mro__:
            if base.__module__.startswith(sdk.__name__):
                yield from members(name, base)


def lines() -> Lines:
    variants = choices(sdk.InventoryChange)  # other languages have no types for them
    for module, prefix in (sdk, ""), *((load(f".{name}"), f"{name}.") for name in MODULES):
        for name in module.__all__:
            value = getattr(module, name)
            for kind, path, detail in declaration(name, value):
                yield "other" if prefix or value in variants else kind, prefix + path, detail
    for name, value in load("._gen.defaults").__dict__.items():
        if name.isupper():
            yield from values("constant", name, value)
    for field in dataclasses.fields(sdk.connect):
        yield from values("default", f"Options.{field.name}", field.default)
    observing = load("._gen.observe_options").CheckedObserveOptions({})
    for name in observing.__slots__:
        yield from values("default", f"ObserveOptions.{name}", getattr(observing, name))
    errors = load("._gen.errors")
    for number, one in [*errors.REFUSALS.items(), *((0, one) for one in errors.CONDITIONS.values())]:
        yield "error", one.code, f"{number} {one.type.__name__} {one.retry} {one.outcome}"
    yield from adapters.lines(sys.argv[1])


public = [sdk, *(load(f".{name}") for name in MODULES)]
if cited := cited_rules(public, [module for name, module in sys.modules.items() if name.startswith("fitzwire.")]):
    sys.exit("public documentation must cite no rule ids:\n" + "\n".join(cited))

for line in lines():
    print(*line, sep="\t")
