from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from fitzd import build, fitzd
from network import BROKER
from secured import Secured, secured_broker

collect_ignore = ["test_django.py"]  # it needs Django, and ./task test:django runs it


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--long", action="store_true", help="also run the tests that are marked long")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Skips the long tests. A run lists its skips, but not the tests that -m deselects."""
    for item in items:
        if item.get_closest_marker("long") and not config.getoption("long"):
            item.add_marker(pytest.mark.skip(reason=f"{item.name} needs --long; test:celery and test:full run it"))


def pytest_configure(config: pytest.Config) -> None:
    if "FITZ_SCHEDULES" in os.environ:  # a test may take hours
        config.pluginmanager.unregister(name="faulthandler")


def pytest_unconfigure() -> None:
    BROKER.stop()


@pytest.fixture(scope="session")
def broker() -> Iterator[dict[str, str]]:
    """Addresses of a running broker by name: tcp and http."""
    with fitzd() as addresses:
        yield addresses


@pytest.fixture
def secured(tmp_path: Path) -> Iterator[Secured]:
    with secured_broker(tmp_path) as broker:
        yield broker


@pytest.fixture(scope="session")
def binary() -> Path:
    """Path of fitzd."""
    return build()
