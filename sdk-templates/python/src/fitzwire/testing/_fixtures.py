"""The pytest plugin. pytest finds it through the package's entry point; nothing else imports it."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from ._process import CONTRACT_IGNORED, BrokerProcess


def pytest_addoption(parser: pytest.Parser) -> None:
    description = "contract file that the fixture fitz_broker applies, relative to the root directory; empty for none"
    parser.addini("fitz_contract", description, default=None)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Repeats the warning about an ignored contract, because pytest hides the log of a test that passes.

    `warnings.warn` would fail the tests of a project that treats warnings as errors.
    """
    if any(CONTRACT_IGNORED in report.caplog for report in terminalreporter.stats.get("passed", ())):
        terminalreporter.write_line(CONTRACT_IGNORED, yellow=True)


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
