from __future__ import annotations

from .._base.failures import invalid, named
from .._base.pattern import parse_route, parse_selector
from .._gen.routes import GRAMMARS, LEASE_ROUTES


class Selector:
    """A pattern of routes such as `lease://acme/renderers/*` that was checked once.

    Raises `config.invalid`. Calls that take the text of a selector take its `text`.
    """

    __slots__ = ("_grammar", "_pattern")

    def __init__(self, text: str) -> None:
        self._grammar = GRAMMARS.get(text.split("://", 1)[0], LEASE_ROUTES)  # it finds what is wrong
        try:
            self._pattern = parse_selector(self._grammar, text)
        except ValueError as error:
            raise named("selector", text, invalid(error)) from None

    @property
    def text(self) -> str:
        """The text that was parsed. It is the identity of a subscription and never rewritten."""
        return self._pattern.text

    def __str__(self) -> str:
        return self.text

    def __repr__(self) -> str:
        return f"Selector({self.text!r})"

    def matches(self, route: str) -> bool:
        """Whether a concrete route matches. What is none matches nothing."""
        try:
            return self._pattern.matches(parse_route(self._grammar, route))
        except ValueError:
            return False

    def contains(self, other: Selector) -> bool:
        """Whether every route that the other selector can match is matched.

        A view of this one can then answer what the other one asks.
        """
        return self._grammar is other._grammar and self._pattern.contains(other._pattern)
