"""Routes and selectors, by the grammar of their domain. Names no domain."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final


class RouteError(ValueError):
    """What is wrong with a route or selector. It begins with the reason word of the protocol reference."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Grammar:
    """The grammar of the routes of one domain."""

    scheme: str
    depth: int
    """Segments of a route; 0: any number."""
    max_bytes: int
    max_segments: int
    reserved: Sequence[str] = ()
    """Segments that are refused from the index `reserved_from` on."""
    reserved_from: int = 0
    shapes: Sequence[str] | None = None
    """The only selectors that are allowed, with L for a literal."""
    schemeless: bool = False
    """A route may leave out its scheme."""
    containment_segments_max: int
    containment_states_max: int


WILDCARDS: Final = ("*", "**")
_CONTROL: Final = re.compile("[\x00-\x1f\x7f-\x9f]")
_PLAIN: Final = re.compile("[^\x00-\x1f\x7f-\x9f*/]+(/[^\x00-\x1f\x7f-\x9f*/]+)*")  # with nothing to look for


def _parse(grammar: Grammar, text: str, concrete: bool) -> tuple[str, ...]:
    """Returns the segments of a text, after the checks of routes.md section 3 in their order."""
    prefix = grammar.scheme + "://"
    schemeless = concrete and grammar.schemeless and "://" not in text
    room = grammar.max_bytes - (len(prefix) if schemeless else 0)
    size = len(text.encode(errors="surrogatepass"))
    if size > room:
        raise RouteError(f"too_long: {size} bytes, at most {room}")
    if not text.isascii() and any("\ud800" <= char <= "\udfff" for char in text):
        raise RouteError("invalid_utf8: the string contains an unpaired surrogate")
    if not schemeless and not text.startswith(prefix):
        kind = "wrong" if "://" in text else "missing"
        raise RouteError(f"{kind}_scheme: it must begin with {prefix}{_hint(grammar)}")
    path = text if schemeless else text[len(prefix) :]
    if not path:
        raise RouteError(f"empty_path: no segment{_hint(grammar)}")
    segments = path.split("/")
    if not _PLAIN.fullmatch(path):
        _check(segments, concrete)
    if len(segments) > grammar.max_segments:
        raise RouteError(f"too_many_segments: {len(segments)}, at most {grammar.max_segments}")
    if "**" in segments and any(pair == ("**", "**") for pair in pairwise(segments)):
        raise RouteError("adjacent ** segments are not allowed")
    others = len(segments) - segments.count("**")
    if grammar.depth not in (0, others) and (others > grammar.depth or "**" not in segments):
        raise RouteError(f"depth: {others} segments, not {grammar.depth}{_hint(grammar)}")
    for segment in segments[grammar.reserved_from :]:
        if segment in grammar.reserved:
            raise RouteError(f"reserved_segment: {segment}")
    if not concrete and grammar.shapes is not None:
        shape = "/".join(segment if segment in WILDCARDS else "L" for segment in segments)
        if shape not in grammar.shapes:
            raise RouteError(f"shape: {shape} is not one of {', '.join(grammar.shapes)}")
    return tuple(segments)


def _hint(grammar: Grammar) -> str:
    """Describes a valid route, for a domain whose routes have a fixed depth."""
    scheme, depth = grammar.scheme, grammar.depth
    if depth == 0:
        return ""
    example = "/".join(("shop", "jobs", "emails", "daily")[:depth])
    return f'; a {scheme} route has {depth} parts after "{scheme}://", for example "{scheme}://{example}"'


def _check(segments: list[str], concrete: bool) -> None:
    """Looks at each segment by itself."""
    for segment in segments:
        if not segment:
            raise RouteError("empty_segment: an extra slash")
        if _CONTROL.search(segment):
            raise RouteError(f"control_character: in {segment!r}")
        if "*" in segment and concrete:
            raise RouteError(f"wildcard_not_allowed: {segment!r}")
        if "*" in segment and segment not in WILDCARDS:
            raise RouteError(f"partial_wildcard: {segment!r}")


def parse_route(grammar: Grammar, text: str) -> tuple[str, ...]:
    """Returns the segments of a concrete route. Raises RouteError."""
    return _parse(grammar, text, concrete=True)


def parse_selector(grammar: Grammar, text: str) -> Pattern:
    """Reads a selector. Raises RouteError."""
    return Pattern(grammar, text, _parse(grammar, text, concrete=False))


class Pattern:
    """A selector that was parsed."""

    __slots__ = ("_grammar", "_masks", "_segments", "exact", "text")

    def __init__(self, grammar: Grammar, text: str, segments: tuple[str, ...]) -> None:
        self.text: Final = text
        self.exact: Final = not any(segment in WILDCARDS for segment in segments)
        self._grammar = grammar
        self._segments = segments
        self._masks = frozenset(_masks(segments, grammar.depth)) if grammar.depth else None

    def matches(self, route: Sequence[str]) -> bool:
        """Whether the segments of a route match."""
        if self._masks is None:
            return _match(self._segments, route)
        return any(_covers(mask, route) for mask in self._masks)

    def contains(self, other: Pattern) -> bool:
        """Whether every route that the other one can match is matched (R-30 to R-33)."""
        if self._masks is not None and other._masks is not None:
            # A union of masks contains a mask only if one of them does, because there are always further literals.
            return bool(other._masks) and all(
                any(_covers(mask, wanted) for mask in self._masks) for wanted in other._masks
            )
        if self._segments == other._segments:
            return True
        if other.exact:
            return _match(self._segments, other._segments)
        return _contains(self._grammar, self._segments, other._segments)


def _masks(segments: tuple[str, ...], depth: int) -> list[tuple[str, ...]]:
    """Returns what a pattern is at a fixed depth, with "*" only (R-20)."""
    if "**" not in segments:
        return [segments] if len(segments) == depth else []
    at = segments.index("**")
    room = depth - sum(segment != "**" for segment in segments)
    found: list[tuple[str, ...]] = []
    for stars in range(room + 1):
        found += _masks(segments[:at] + ("*",) * stars + segments[at + 1 :], depth)
    return found


def _covers(mask: Sequence[str], other: Sequence[str]) -> bool:
    return len(mask) == len(other) and all(a in ("*", b) for a, b in zip(mask, other, strict=True))


def _match(pattern: Sequence[str], route: Sequence[str]) -> bool:
    """Matches at any depth. It goes back only to the last "**"."""
    at = taken = 0
    retry: tuple[int, int] | None = None  # place behind the last "**", and the first segment that it has not taken
    while taken < len(route):
        if at < len(pattern) and pattern[at] == "**":
            at += 1
            retry = (at, taken)
        elif at < len(pattern) and pattern[at] in ("*", route[taken]):
            at += 1
            taken += 1
        elif retry is not None:
            at, taken = retry[0], retry[1] + 1
            retry = (at, taken)
        else:
            return False
    return all(segment == "**" for segment in pattern[at:])


def _contains(grammar: Grammar, grant: Sequence[str], request: Sequence[str]) -> bool:
    """Walks pairs of a state of the request and the states that the grant can be in after the same segments (R-32).

    State i has taken i segments that are not "**". Beyond the bounds of the grammar the answer is no.
    """
    if len(grant) + len(request) > grammar.containment_segments_max:
        return False
    grant_steps, grant_loops = _automaton(grant)
    steps, loops = _automaton(request)
    literals = {segment for segment in (*grant, *request) if segment not in WILDCARDS}
    symbols = (*literals, None)  # None is any other text
    visited: set[tuple[int, frozenset[int]]] = set()
    pending = [(0, frozenset([0]))]  # the empty path is no route, so that it is not looked at
    while pending:
        state, held = pending.pop()
        for symbol in symbols:
            fits = state < len(steps) and steps[state] in ("*", symbol)
            if not fits and state not in loops:
                continue
            taken = {i + 1 for i in held if i < len(grant_steps) and grant_steps[i] in ("*", symbol)}
            after = frozenset(taken | (held & grant_loops))
            for pair in [(state, after)] * (state in loops) + [(state + 1, after)] * fits:
                if not after or (pair[0] == len(steps) and len(grant_steps) not in after):
                    return False  # a route of the request is outside the grant
                if pair not in visited:
                    if len(visited) >= grammar.containment_states_max:
                        return False
                    visited.add(pair)
                    pending.append(pair)
    return True


def _automaton(segments: Sequence[str]) -> tuple[list[str], frozenset[int]]:
    """Returns the segments that are not "**", and the states in which a "**" may take any number of segments."""
    steps: list[str] = []
    loops: set[int] = set()
    for segment in segments:
        if segment == "**":
            loops.add(len(steps))
        else:
            steps.append(segment)
    return steps, frozenset(loops)
