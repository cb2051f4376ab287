"""The pytest plugin. pytest finds it through the package's entry point; nothing else imports it."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from ._process import BrokerProcess


def pytest_addoption(parser: pytest.Parser) -> None:
    description = "contract file that the fixture fitz_broker applies, relative to the root directory; empty for none"
    parser.addini("fitz_contract", description, default=None)


@pytest.fixture
def fitz_broker_contract(pytestconfig: pytest.Config) -> str | None:
    """The contract that `fitz_broker` applies: the setting `fitz_contract`. Override it for other tests' contracts."""
    name: str | None = pytestconfig.getini("fitz_contract")
    return name and str(pytestconfig.rootpath / name)


@pytest.fixture
def fitz_broker(fitz_broker_contract: str | None) -> Iterator[BrokerProcess]:
    """A new fitzd with memory storage for this test alone, with its contract applied. Connect to its `url`."""
    try:
        broker = BrokerProcess(contract=fitz_broker_contract)
    except RuntimeError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with broker:
        yield broker
