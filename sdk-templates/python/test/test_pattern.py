from __future__ import annotations

from dataclasses import replace

import pytest
from vectors import reason_text, route_vectors

from fitzwire._base.pattern import RouteError, parse_route, parse_selector
from fitzwire._gen.routes import GRAMMARS

VECTORS = route_vectors()


def test_every_text_is_read_as_the_specification_says() -> None:
    for vector in VECTORS["texts"]:
        parse = parse_route if vector["use"] == "route" else parse_selector
        text = vector["text"].decode(errors="surrogateescape")  # what is no UTF-8 is half a character
        grammar = GRAMMARS[vector["scheme"]]
        if vector["verdict"] == "reject":
            with pytest.raises(RouteError) as refused:
                parse(grammar, text)
            assert str(refused.value).startswith(reason_text(vector["reason"])), vector["id"]
        elif parse is parse_selector:
            assert parse_selector(grammar, text).exact == vector.get("exact", False), vector["id"]
        else:
            parse_route(grammar, text)
    assert VECTORS["texts"]


def test_every_pattern_matches_what_the_specification_says() -> None:
    for vector in VECTORS["matches"]:
        grammar = GRAMMARS[vector["scheme"]]
        matches = parse_selector(grammar, vector["pattern"]).matches(parse_route(grammar, vector["route"]))
        assert matches == vector["matches"], vector["id"]
    assert VECTORS["matches"]


def test_every_pattern_contains_what_the_specification_says() -> None:
    for vector in VECTORS["containment"]:
        grammar = GRAMMARS[vector["scheme"]]
        # The vectors are about permissions, which may have segments and shapes that no selector has.
        wide = replace(grammar, reserved=(), shapes=None)
        try:
            contained = parse_selector(wide, vector["grant"]).contains(parse_selector(grammar, vector["request"]))
        except RouteError as error:  # a permission of another depth matches nothing, and is no selector
            assert str(error).startswith("depth: "), vector["id"]
            contained = False
        assert contained == vector["contained"], vector["id"]
    assert VECTORS["containment"]
