"""Reads and writes the string in which a program stores its place in the streams of a selector (S-67)."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from .._base.failures import invalid
from .._core.method import U64_MAX
from .._core.options import check_type

NUMBER: Final = "([0-9]{1,20})"
FORM: Final = re.compile(f"{NUMBER}-{NUMBER}@(.*)", re.DOTALL)


class Scope(NamedTuple):
    """The parts of a cursor other than its position, which the records of one page share."""

    selector: str = ""
    data_id: int = 0
    """It is 0 if the identity of the broker's data is not known."""

    def cursor(self, position: int) -> str:
        if not self.data_id:
            return str(position or "")
        return f"{self.data_id}-{position}@{self.selector}"


def parse_cursor(text: str, selector: str) -> tuple[Scope, int]:
    """Returns the scope and the position of a cursor of the selector, or of a position alone."""
    check_type("cursor", text, str)
    if re.fullmatch(NUMBER, text) and int(text) <= U64_MAX:
        return Scope(selector), int(text)
    found = FORM.fullmatch(text)
    data_id, position = map(int, found.group(1, 2)) if found else (0, 0)
    if found is None or data_id == 0 or max(data_id, position) > U64_MAX:
        raise invalid(f"{text[:200]!r} is not the cursor of a record or a reader")
    if found[3] != selector:
        raise invalid(f"the cursor belongs to the selector {found[3]!r}, not to {selector!r}")
    return Scope(selector, data_id), position
