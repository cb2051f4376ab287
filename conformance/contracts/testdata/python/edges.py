"""Tests the codecs and routes of edges.yaml."""

import copy
import dataclasses
import pickle
import unittest
from typing import Any, cast

from gen import edges

import fitzwire
from fitzwire import typed


class Edges(unittest.TestCase):
    def test_special_names_stay_data(self) -> None:
        body = b'{"__proto__":"a","constructor":"b","toJSON":"c","totals":{"__class__":[9007199254740993]}}'
        odd = edges.Odd(proto="a", constructor="b", to_json="c", totals={"__class__": [2**53 + 1]})
        self.assertEqual(edges.ODD_CODEC.decode(body), odd)
        self.assertEqual(edges.ODD_CODEC.encode(odd), body)

    def test_a_class_stands_for_its_codec(self) -> None:
        codec, odd = typed.JsonCodec(edges.Odd), edges.Odd(to_json="c")
        self.assertEqual(codec.encode(odd), b'{"toJSON":"c"}')
        self.assertEqual(codec.decode(b'{"toJSON":"c"}'), odd)
        with self.assertRaisesRegex(fitzwire.ConfigError, "a contract's class"):
            typed.JsonCodec(list[edges.Odd])

    def test_an_error_names_the_path(self) -> None:
        for body, message in {
            b'{"totals":{"a b":[1,1.0]}}': 'field totals["a b"][1]: expected an integer, got float',
            b'{"totals":{"a":[1e2]}}': "field totals.a[0]: expected an integer, got float",
            b'{"sent-at":"2030-01-01T24:00:00Z"}': 'field ["sent-at"]: expected an RFC 3339 time with a zone',
            b'{"real":1e999}': "field real: the number is not finite",
            b'{"other":NaN}': "the body is not JSON: it contains NaN",
        }.items():
            with self.assertRaises(ValueError) as raised:
                edges.ODD_CODEC.decode(body)
            self.assertEqual(str(raised.exception), message)

    def test_a_variant_has_its_tag_also_alone(self) -> None:
        self.assertEqual(edges.OPENED_CODEC.encode(edges.Opened()), b'{"event_type":"opened"}')
        self.assertRaisesRegex(ValueError, "field event_type", edges.OPENED_CODEC.decode, b'{"event_type":"closed"}')
        self.assertEqual(edges.EVENT_CODEC.decode(b'{"event_type":"closed"}'), edges.UnknownEvent("closed"))

    def test_unknown_members_survive_a_change(self) -> None:
        unknown = b'"new":{"id":18446744073709551617,"price":[0.10000000000000000001,1e999,-0],"text":"\\ud800"}}'
        odd = edges.ODD_CODEC.decode(b'{"toJSON":"a","real":1.50,' + unknown)
        copies = dataclasses.replace(odd), copy.replace(odd), copy.deepcopy(odd), pickle.loads(pickle.dumps(odd))
        for changed in *copies, odd:
            changed.to_json = None
            self.assertEqual(edges.ODD_CODEC.encode(dataclasses.replace(changed, real=2)), b'{"real":2.0,' + unknown)
        self.assertIs(type(odd.real), float)

    def test_unknown_members_are_invisible(self) -> None:
        @dataclasses.dataclass
        class Checked(edges.Odd):
            def __post_init__(self) -> None:
                self.to_json = "checked"

        read, made = edges.ODD_CODEC.decode(b'{"toJSON":"a","new":1}'), edges.Odd(to_json="a")
        self.assertEqual((read, repr(read), dataclasses.asdict(read)), (made, repr(made), dataclasses.asdict(made)))
        self.assertEqual(dataclasses.replace(Checked()).to_json, "checked")
        self.assertRaises(TypeError, edges.Odd, _unknown={"new": 1})

    def test_variants_keep_their_members(self) -> None:
        for body in b'{"event_type":"opened","by":[1.0]}', b'{"event_type":"closed","by":[1.0]}':
            self.assertEqual(edges.EVENT_CODEC.encode(dataclasses.replace(edges.EVENT_CODEC.decode(body))), body)
        renamed = dataclasses.replace(edges.EVENT_CODEC.decode(b'{"event_type":"closed"}'), tag="opened")
        self.assertRaisesRegex(ValueError, "as it was read", edges.EVENT_CODEC.encode, renamed)

    def test_keys_have_no_wildcard_handle(self) -> None:
        self.assertEqual([name for name in dir(edges.Edges) if not name.startswith("_")], ["boxes"])

    def test_a_parameter_is_checked(self) -> None:
        handles = edges.SyncEdges(cast(Any, None))
        self.assertEqual(handles.boxes("s", "{size}").route, "kv://boxes/s/{size}")
        self.assertRaisesRegex(fitzwire.ConfigError, "parameter size", handles.boxes, "xl", "a")
        self.assertRaisesRegex(fitzwire.ConfigError, "parameter ownerId", handles.boxes, "s", 7)


unittest.main()
