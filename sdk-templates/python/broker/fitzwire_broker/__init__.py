"""Finds the programs fitzd and fitz, which this package installs among the environment's scripts."""

import importlib.metadata
import os
import platform
import sys
from pathlib import Path

__all__ = ["find_fitz", "find_fitzd"]


def find_fitzd() -> str:
    """Returns the path of the broker, or raises FileNotFoundError with a line that says how to get it."""
    return _find("fitzd")


def find_fitz() -> str:
    """Returns the path of the command line tool, or raises FileNotFoundError with a line that says how to get it."""
    return _find("fitz")


def _find(program: str) -> str:
    name = program + ".exe" if sys.platform == "win32" else program
    site = Path(__file__).parent.parent
    # The installer's record says where the scripts went, for a virtual environment, --user and --prefix alike.
    for installed in importlib.metadata.distributions(name="fitzwire-broker", path=[str(site)]):
        if "Tag: py3-none-any" in (installed.read_text("WHEEL") or ""):
            raise FileNotFoundError(
                f"fitzwire-broker {installed.version} has no {program} for {sys.platform} {platform.machine()}: "
                'run "./task build" in a clone of Fitz, which needs Go, and put its bin folder on PATH'
            )
        recorded = [str(file.locate()) for file in installed.files or [] if file.name == name]
        # pip install --target moves the scripts into the target after it has written the record.
        for candidate in [str(site / "bin" / name), *recorded]:
            if os.path.isfile(candidate):
                return os.path.realpath(candidate)
    raise FileNotFoundError(
        f'the package fitzwire-broker has lost its {program}: run "pip install --force-reinstall fitzwire-broker"'
    )
