"""Prints what a release puts into pickles, for test_pickles.py: python record.py SRC > VERSION.json

SRC is the folder generated/python/src of that release.
"""

import base64
import dataclasses
import importlib.util
import inspect
import json
import pickle
import sys
from datetime import UTC, datetime
from importlib import import_module
from typing import Any


def classes() -> dict[str, type]:
    names = [name for name in ("fitzwire", "fitzwire.sync", "fitzwire.testing") if importlib.util.find_spec(name)]
    public = {f"{one.__name__}.{name}": getattr(one, name) for one in map(import_module, names) for name in one.__all__}
    found = {name: value for name, value in public.items() if inspect.isclass(value)}
    return {name: kind for name, kind in found.items() if kind.__module__.startswith("fitzwire")}


def describe(kind: type) -> str:
    """Returns the module of a class, and then its fields if their values are pickled as a list."""
    module = kind.__module__
    listed = dataclasses.fields(kind) if dataclasses.is_dataclass(kind) and hasattr(kind, "__setstate__") else ()
    return " ".join([module, *(field.name for field in listed)])


def values(sdk: Any) -> dict[str, object]:
    """Returns public values that hold private ones, and some plain ones."""
    at, route = datetime(2026, 1, 1, tzinfo=UTC), "lease://a/b/c"
    entry = sdk.LeaseEntry(route=route, owner_id="me", holder_incarnation="1", acquired_at=at, remaining=9, renewals=0)
    items = [sdk._inventory.item_of(entry, 0)]
    made = {
        "error": sdk.LeaseLost(code="lease.lost", retry="never", outcome="", reason="expired"),
        "inventory": sdk.Inventory(items, 0, version=1, broker_lifetime="", taken_at=at, stale=False),
        "notice": sdk.Notice("notice://a/b/c", b"body"),
        "options": sdk.Options("tcp://broker"),
        "page": sdk._list.LeasePage((entry,), None, 1),
        "selector": sdk.Selector("lease://a/b/*"),
    }
    if hasattr(sdk, "Commit"):
        made["commit"] = sdk.Commit().put("kv://a/b/c", "key", "value").attach(sdk.Attachment("0" * 32, 1))
        made["kv_entry"] = sdk.KvEntry(value=b"value", version=1)
    return made


sys.path.insert(0, sys.argv[1])
released = import_module("fitzwire")
assert str(released.__file__).startswith(sys.argv[1]), "the package was not taken from the release"
pickles = {name: base64.b64encode(pickle.dumps(value)).decode() for name, value in values(released).items()}
print(json.dumps({"classes": {name: describe(kind) for name, kind in classes().items()}, "pickles": pickles}, indent=2))
