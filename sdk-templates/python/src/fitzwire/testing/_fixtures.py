"""The pytest plugin. pytest finds it through the package's entry point; nothing else imports it."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from ._process import BrokerProcess


@pytest.fixture
def fitz_broker() -> Iterator[BrokerProcess]:
    """An empty fitzd with memory storage for this test alone. Connect to its `url`."""
    try:
        broker = BrokerProcess()
    except RuntimeError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with broker:
        yield broker
