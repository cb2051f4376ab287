"""Reads what users of the adapters for Celery and Django depend on: names, settings, routes and stored formats.

A sample is what an adapter makes of a fixed input. Django needs a newer Python than the SDK, so its adapter is read
from the source, except for the settings.
"""

import ast
import ssl
import sys
import zipfile
from collections.abc import Iterator
from datetime import timedelta
from importlib import import_module
from types import ModuleType
from typing import Any

Lines = Iterator[tuple[str, str, object]]

CELERY_URLS = (
    "fitz://",
    "fitzs://:a%2Fb@host:1/shop",
    "fitz://one//shop/;fitz://two",
    "fitzs://sha256:abcd@one,fitzs://two",
)
CELERY_OPTIONS: dict[str, object] = {
    "token": "secret",
    "token_file": "/run/token",
    "ssl": ssl.create_default_context,
    "server_name": "broker",
    "body_max": 1000,
    "outage_timeout": 7,
    "reservation": 8,
    "lowest_priority_first": True,
    "global_keyprefix": "test/",
    "traces": False,
}
CELERY_MESSAGE = (
    b'{"body": "W10=", "content-encoding": "utf-8", "content-type": "application/json",'
    b' "headers": {"id": "1", "task": "shop.mail"},'
    b' "properties": {"body_encoding": "base64", "delivery_info": {"exchange": "", "routing_key": "celery"}}}'
)
DJANGO_OPTIONS: tuple[dict[str, object], ...] = (
    {},
    {"URL": "fitz://host", "CONNECT": {"token_file": "/run/token"}},
    {"REALM": "a/b*", "KEEP_RESULTS": 1.5, "MAX_ATTEMPTS": 1},
    {"KEEP_RESULTS": timedelta(days=365)},
)


def lines(wheel: str) -> Lines:
    with zipfile.ZipFile(wheel) as archive:
        files = {name: archive.read(name).decode() for name in archive.namelist()}
    for name, text in files.items():
        if name.endswith(".dist-info/METADATA"):
            extras = (line.partition(": ")[2] for line in text.splitlines() if line.startswith("Provides-Extra: "))
            yield from (("other", f"fitzwire[{extra}]", "") for extra in extras)
    # Earlier releases lack the adapters.
    if sources := modules(files, "fitzwire/celery/"):
        yield from celery_settings()
        yield from celery_stored(sources)
    if sources := modules(files, "fitzwire/django/"):
        yield from django_settings(wheel)
        yield from django_declarations(sources)


def modules(files: dict[str, str], folder: str) -> dict[str, ast.Module]:
    names = (name for name in files if name.startswith(folder) and name.endswith(".py"))
    return {name.removeprefix(folder).removesuffix(".py"): ast.parse(files[name]) for name in names}


def celery_settings() -> Lines:
    read = import_module("fitzwire.celery._settings").read_settings
    for scheme, target in import_module("kombu.transport").TRANSPORT_ALIASES.items():
        if target.startswith("fitzwire."):
            yield "other", f"celery broker {scheme}://", ""
    for scheme, target in import_module("celery.app.backends").BACKEND_ALIASES.items():
        if target.startswith("fitzwire."):
            yield "other", f"celery backend {scheme}://", ""

    def meaning(url: str, options: dict[str, object]) -> dict[str, object]:
        settings = read(url, options)
        names = "reservation", "outage_timeout", "lowest_priority_first", "traces"
        own = {name: getattr(settings, name) for name in names}
        passed = {name: getattr(value, "__name__", value) for name, value in settings.endpoint.options}
        return {"url": settings.endpoint.url, "route": settings.route("queue", "queues", "a/b *"), **own, **passed}

    for url in CELERY_URLS:
        yield from (("sample", f"celery {url} {name}", value) for name, value in meaning(url, {}).items())
    plain = meaning("fitzs://host", {})
    for option, given in CELERY_OPTIONS.items():
        effect = meaning("fitzs://host", {option: given})
        yield "sample", f"celery option {option}", {name: v for name, v in effect.items() if plain.get(name) != v}


def celery_stored(sources: dict[str, ast.Module]) -> Lines:
    """Yields the routes that outlive an upgrade, and what a worker reads from a queued task."""
    for node in (node for module in sources.values() for node in ast.walk(module)):
        match node:
            case ast.Call(ast.Attribute(_, "route"), [ast.Constant(scheme), ast.Constant(area), name]):
                last = name.value if isinstance(name, ast.Constant) else "NAME"
                yield "other", f"celery route {scheme!s}://REALM/{area!s}/{last!s}", ""
            case _:
                pass
    message = import_module("fitzwire.celery._envelope").unpack(CELERY_MESSAGE, False)
    yield from (("sample", f"celery queued task {name}", message[name]) for name in ("body", "headers"))


def django_settings(wheel: str) -> Lines:
    # The package's __init__ needs Django, and its settings need only one exception of Django.
    package, exceptions = ModuleType("fitzwire.django"), ModuleType("django.core.exceptions")
    package.__path__ = [f"{wheel}/fitzwire/django"]
    exceptions.__dict__["ImproperlyConfigured"] = ValueError
    sys.modules |= {package.__name__: package, exceptions.__name__: exceptions}
    module: Any = import_module("fitzwire.django._settings")
    module.shared_client = dict  # so that the client is the arguments of its connect
    for options in DJANGO_OPTIONS:
        settings = module.read_settings("default", options)
        meaning = {name: getattr(settings, name) for name in ("keep_results", "max_attempts", "results_route")}
        meaning |= {"queue": settings.queue_route("a/b"), **settings.client}
        yield from (("sample", f"django OPTIONS {options} {name}", value) for name, value in meaning.items())


def django_declarations(sources: dict[str, ast.Module]) -> Lines:
    for module, tree in sources.items():
        command = module.partition("management/commands/")[2]
        for node in ast.walk(tree):
            match node:
                case ast.Assign([ast.Name("__all__")], names):
                    yield from (("other", f"django.{name}", "") for name in ast.literal_eval(names))
                case ast.AnnAssign(ast.Name(name), _, ast.Constant(value)) if module in ("apps", "_backend"):
                    yield "sample", f"django {module.lstrip('_')} {name}", value
                case ast.Call(ast.Attribute(_, "add_argument"), flags, keywords) if command:
                    form = [ast.unparse(one) for one in keywords if one.arg not in ("help", "metavar", "dest")]
                    yield from (("sample", f"django {command} {ast.literal_eval(f)}", sorted(form)) for f in flags)
                case ast.ClassDef(name, body=body) if module == "_records":
                    fields = [one for one in body if isinstance(one, ast.AnnAssign)]
                    for one in fields:
                        yield "sample", f"django stored {name}.{ast.unparse(one.target)}", ast.unparse(one.annotation)
                    required = sorted(ast.unparse(one.target) for one in fields if one.value is None)
                    yield "sample", f"django stored {name} requires", required
                case _:
                    pass
