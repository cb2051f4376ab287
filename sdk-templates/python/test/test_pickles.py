"""Pickles that earlier releases wrote. released/record.py has recorded them."""

from __future__ import annotations

import base64
import dataclasses
import json
import pickle
import pkgutil
from pathlib import Path
from typing import Any

import pytest

import fitzwire
from fitzwire._commit.client import contents
from fitzwire._gen.commit import COMMIT_APPLY, CommitApplyRequest, CommitPartSend
from fitzwire._gen.session import Capability

RELEASES = {file.stem: json.loads(file.read_text()) for file in Path(__file__).with_name("released").glob("*.json")}


def load(release: str, name: str) -> Any:
    return pickle.loads(base64.b64decode(RELEASES[release]["pickles"][name]))


@pytest.mark.parametrize("release", sorted(RELEASES))
def test_every_public_class_is_found_under_its_released_module(release: str) -> None:
    classes: dict[str, str] = RELEASES[release]["classes"]
    assert "fitzwire.Client" in classes
    for public, recorded in classes.items():
        module = recorded.split()[0]
        reference = f"c{module}\n{public.rpartition('.')[2]}\n.".encode()
        assert pickle.loads(reference) is pkgutil.resolve_name(public)


@pytest.mark.parametrize("release", sorted(RELEASES))
def test_fields_keep_their_values_and_newer_ones_get_their_defaults(release: str) -> None:
    for public, recorded in RELEASES[release]["classes"].items():
        if names := recorded.split()[1:]:
            kind = pkgutil.resolve_name(public)
            loaded = kind.__new__(kind)
            loaded.__setstate__(names)  # each field holds its own name
            for field in dataclasses.fields(kind):
                default = field.default if field.default_factory is dataclasses.MISSING else field.default_factory()
                default = None if default is dataclasses.MISSING and "None" in str(field.type) else default
                assert getattr(loaded, field.name) == (field.name if field.name in names else default)
                assert getattr(loaded, field.name) is not dataclasses.MISSING


@pytest.mark.parametrize("release", sorted(RELEASES))
def test_values_load_with_the_private_ones_that_they_hold(release: str) -> None:
    (entry,) = load(release, "page").items
    assert isinstance(entry, fitzwire.LeaseEntry) and load(release, "inventory").get(entry.route) == entry
    assert load(release, "selector").matches(entry.route)
    assert load(release, "notice") == fitzwire.Notice("notice://a/b/c", b"body")
    assert load(release, "options").dial is fitzwire.Options().dial
    error = load(release, "error")
    assert isinstance(error, fitzwire.LeaseLost) and error.reason == "expired"


def test_a_commit_and_an_entry_of_0_2_0_load() -> None:
    commit = fitzwire.Commit().put("kv://a/b/c", "key", "value").attach(fitzwire.Attachment("0" * 32, 1))
    assert contents(load("0.2.0", "commit")) == contents(commit)
    assert load("0.2.0", "kv_entry") == fitzwire.KvEntry(value=b"value", version=1)


def test_a_message_in_a_commit_lacks_the_options_that_are_newer_than_its_pickle() -> None:
    loaded: Any = CommitPartSend.__new__(CommitPartSend)
    loaded.__setstate__((None, {"route": "queue://a/b/c", "body": b"job"}))
    assert loaded == CommitPartSend(route="queue://a/b/c", body=b"job")
    commit = fitzwire.Commit().send("queue://a/b/c", fitzwire.QueueEntry("job", delay=1, headers={"a": "b"}))
    assert contents(pickle.loads(pickle.dumps(commit))) == contents(commit)


def test_an_entry_from_before_job_control_can_be_sent() -> None:
    loaded: Any = fitzwire.QueueEntry.__new__(fitzwire.QueueEntry)
    loaded.__setstate__([b"job", 1, {"a": "b"}, 3, 60])
    assert loaded == fitzwire.QueueEntry(b"job", 1, {"a": "b"}, 3, 60)
    ((draft,), _) = contents(fitzwire.Commit().send("queue://a/b/c", loaded))
    assert COMMIT_APPLY.needs(CommitApplyRequest(parts=(draft.part,), wait=0)) == Capability.COMMITS


def test_a_released_module_has_no_other_names() -> None:
    with pytest.raises(AttributeError, match="Missing"):
        pickle.loads(b"cfitzwire._entry\nMissing\n.")


def test_public_functions_are_found_under_their_released_module() -> None:
    for name in ("encode_record", "split_records"):
        reference = f"cfitzwire._codec\n{name}\n.".encode()
        assert pickle.loads(reference) is pkgutil.resolve_name(f"fitzwire.testing.{name}")
