"""Tests the classes of web.yaml as FastAPI's bodies and replies."""

import asyncio
import dataclasses
import unittest
from datetime import UTC, datetime
from typing import Annotated, Any, cast

import httpx
import pydantic
from fastapi import FastAPI
from gen import web

app = FastAPI()
received: list[object] = []


@app.post("/orders")
async def echo_order(order: web.Order) -> web.Order:
    received.append(order)
    return order


@app.post("/events")
async def echo_event(event: web.Event) -> web.Event:
    received.append(event)
    return event


@app.post("/visits")
async def take_visit(visit: web.Visit) -> None:
    received.append(visit)


@app.post("/signed")
async def echo_signed(signed: web.Signed) -> web.Visit:
    return signed


@app.get("/stored")
async def stored() -> web.Order:
    return web.ORDER_CODEC.decode(b'{"from":"a","orderId":1,"internalNote":"secret"}')


def post(path: str, body: object) -> httpx.Response:
    async def request() -> httpx.Response:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://app") as client:
            return await (client.get(path) if body is None else client.post(path, json=body))

    received.clear()
    return asyncio.run(request())


ORDER = web.Order(
    from_="a",
    order_id=2**53 + 1,
    placed_at=datetime(2030, 1, 2, tzinfo=UTC),
    line_items={"unitPrice": web.Line(unit_price=1.5)},
    sub_orders=[web.Order(from_="b", order_id=2)],
    last_event=web.Paid(by_whom="c"),
    meta_data={"orderId": [None], "order_id": 1},
)
ABSENT = dict.fromkeys(["placed_at", "raw_data", "line_items", "sub_orders", "last_event", "meta_data"])
WITH_ATTRIBUTES: dict[str, Any] = {
    "from_": "a",
    "order_id": 2**53 + 1,
    "placed_at": "2030-01-02T00:00:00Z",
    "raw_data": None,
    "line_items": {"unitPrice": {"unit_price": 1.5}},
    "sub_orders": [{"from_": "b", "order_id": 2, **ABSENT}],
    "last_event": {"event-type": "paid", "by_whom": "c"},
    "meta_data": {"orderId": [None], "order_id": 1},
}


class Bodies(unittest.TestCase):
    def test_a_body_has_either_names_and_a_reply_has_the_attributes(self) -> None:
        with_members = httpx.Response(200, content=web.ORDER_CODEC.encode(ORDER)).json()
        self.assertIn("placed-at", with_members)
        for body in with_members, WITH_ATTRIBUTES:
            self.assertEqual(post("/orders", body).json(), WITH_ATTRIBUTES)
            self.assertEqual(received, [ORDER])

    def test_the_attribute_wins_over_the_member(self) -> None:
        post("/orders", {"from": "member", "from_": "attribute", "orderId": 1})
        self.assertEqual(received, [web.Order(from_="attribute", order_id=1)])

    def test_the_contracts_name_wins_over_another_fields_attribute(self) -> None:
        adapter = pydantic.TypeAdapter(web.Swapped)
        swapped = adapter.validate_python({"left": "a"})
        self.assertEqual(web.SWAPPED_CODEC.encode(swapped), b'{"left":"a"}')
        self.assertEqual(adapter.dump_python(swapped, by_alias=True), {"left": "a", "right": None})

    def test_an_error_names_the_field(self) -> None:
        reply = post("/orders", {"orderId": "x"})
        self.assertEqual(reply.status_code, 422)
        self.assertEqual([error["loc"] for error in reply.json()["detail"]], [["body", "from_"], ["body", "orderId"]])

    def test_the_tag_chooses_the_variant(self) -> None:
        for body, event in [
            ({"event-type": "paid", "byWhom": "a"}, web.Paid(by_whom="a")),
            ({"event-type": "refunded", "byWhom": "a"}, web.Refunded(by_whom="a")),
            ({"event-type": "lost", "byWhom": "a"}, web.UnknownEvent("lost")),
        ]:
            reply = post("/events", body).json()
            self.assertEqual(received, [event])
            self.assertEqual((post("/events", reply).json(), received), (reply, [event]))

    def test_a_malformed_variant_is_rejected(self) -> None:
        for body in {"event-type": "refunded", "byWhom": 1}, {"event-type": ["paid"]}, "paid":
            self.assertEqual(post("/events", body).status_code, 422)

    def test_a_variant_needs_its_tag(self) -> None:
        bodies: list[object] = [
            {},
            {"byWhom": "a"},
            {"page_count": 2},
            {"pageCount": "x", "kind": None},
            {"knid": "opened"},
        ]
        for body in bodies:
            self.assertEqual(post("/visits", body).status_code, 422, body)
        for body in {"by_whom": "a"}, {"tag": "lost"}:
            self.assertEqual(post("/events", body).status_code, 422, body)
        self.assertEqual(post("/signed", {"page_count": 2}).status_code, 422)

    def test_a_variant_alone_ignores_other_members(self) -> None:
        row = {"kind": "viewed", "by_whom": "a", "page_count": 2, "scan": None}
        self.assertEqual(pydantic.TypeAdapter(web.Viewed).validate_python(row), web.Viewed(by_whom="a"))

    def test_a_model_that_forbids_extra_members_takes_the_tag(self) -> None:
        class Entry(pydantic.BaseModel, extra="forbid"):
            visit: web.Visit

        self.assertEqual(Entry.model_validate({"visit": {"kind": "viewed"}}).visit, web.Viewed())

    def test_an_error_beside_binary_data_is_reported(self) -> None:
        reply = post("/orders", {"rawData": "/w=="})
        self.assertEqual(reply.status_code, 422)
        self.assertEqual(reply.json()["detail"][0]["input"], {"rawData": "/w=="})

    def test_a_subclasss_own_fields_get_the_input_unchanged(self) -> None:
        @dataclasses.dataclass(kw_only=True)
        class Express(web.Signed):
            kind: str
            at: Annotated[datetime | None, pydantic.BeforeValidator(datetime.fromisoformat)] = None
            page_scans: list[pydantic.Base64Bytes] | None = None

        body = '{"kind": "express", "pageCount": 1, "at": "2030-01-02T00:00:00Z", "pageScans": ["dGVzdA=="]}'
        self.assertEqual(
            pydantic.TypeAdapter(Express).validate_json(body),
            Express(kind="express", page_count=1, at=datetime(2030, 1, 2, tzinfo=UTC), page_scans=[b"test"]),
        )

    def test_bytes_are_base64_under_every_name(self) -> None:
        for name in "rawData", "raw_data":
            reply = post("/orders", {"from": "a", "orderId": 1, name: "AP8="})
            self.assertEqual(received, [web.Order(from_="a", order_id=1, raw_data=b"\x00\xff")])
            self.assertEqual(reply.json()["raw_data"], "AP8=")
            reply = post("/orders", {"from": "a", "orderId": 1, name: "not Base64"})
            self.assertEqual((reply.status_code, reply.json()["detail"][0]["loc"]), (422, ["body", name]))
        body = {"kind": "signed", "by_whom": None, "page_count": 2, "at": None, "scan": "+/8=", "page_scans": ["AP8="]}
        self.assertEqual(post("/signed", body).json(), body)
        post("/visits", body)
        self.assertEqual(received, [web.Signed(page_count=2, scan=b"\xfb\xff", page_scans=[b"\x00\xff"])])

    def test_bytes_stay_bytes_in_python(self) -> None:
        adapter, signed = pydantic.TypeAdapter(web.Signed), web.Signed(page_count=1, scan=b"AP8=")
        self.assertEqual(adapter.dump_python(signed)["scan"], b"AP8=")
        self.assertEqual(adapter.validate_python(adapter.dump_python(signed)), signed)

    def test_a_strict_model_that_reads_base64_decodes_it_once(self) -> None:
        class Upload(pydantic.BaseModel, val_json_bytes="base64", strict=True):
            signed: web.Signed

        upload = Upload.model_validate_json('{"signed": {"kind": "signed", "page_count": 1, "scan": "AP8="}}')
        self.assertEqual(upload.signed.scan, b"\x00\xff")

    def test_strict_mode_reads_times_and_bytes_from_json(self) -> None:
        body = '{"kind": "signed", "page_count": 1, "at": "2030-01-02T00:00:00Z", "page_scans": ["YSBi"]}'
        self.assertEqual(
            pydantic.TypeAdapter(web.Signed).validate_json(body, strict=True),
            web.Signed(page_count=1, at=datetime(2030, 1, 2, tzinfo=UTC), page_scans=[b"a b"]),
        )

    def test_the_openapi_document_has_the_attributes(self) -> None:
        schemas = app.openapi()["components"]["schemas"]
        for name in "Order-Input", "Order-Output":
            self.assertEqual(list(schemas[name]["properties"]), list(WITH_ATTRIBUTES))
        self.assertEqual(list(schemas["Paid"]["properties"]), ["event-type", "by_whom"])

    def test_the_openapi_document_requires_the_tag_and_shows_base64(self) -> None:
        schemas = app.openapi()["components"]["schemas"]
        variants = [schema for schema in schemas.values() if schema["title"] in ("Paid", "UnknownEvent", "Signed")]
        self.assertGreaterEqual(len(variants), 3)
        for schema in variants:
            if schema["title"] != "Signed":
                self.assertEqual(schema["required"], ["event-type"])
                continue
            self.assertEqual(schema["required"], ["kind", "page_count"])
            self.assertEqual(schema["properties"]["kind"], {"type": "string", "const": "signed"})
            self.assertIn({"type": "string", "contentEncoding": "base64"}, schema["properties"]["scan"]["anyOf"])

    def test_a_clients_unknown_members_are_not_passed_on(self) -> None:
        class Lenient(pydantic.BaseModel, extra="allow"):
            line: web.Line

        extra = {"isAdmin": True, "_unknown": {"isAdmin": True}}
        self.assertEqual(post("/orders", {"from": "a", "orderId": 1, **extra}).status_code, 200)
        self.assertEqual(web.ORDER_CODEC.encode(cast(web.Order, received[0])), b'{"from":"a","orderId":1}')
        line = Lenient.model_validate({"line": {"unitPrice": 1.5, "_unknown": {"isAdmin": True}}}).line
        self.assertEqual(web.LINE_CODEC.encode(line), b'{"unitPrice":1.5}')
        post("/events", {"event-type": "lost", **extra})
        self.assertRaisesRegex(ValueError, "as it was read", web.EVENT_CODEC.encode, received[0])
        self.assertNotIn("_unknown", str(app.openapi()))

    def test_stored_unknown_members_survive_a_model_and_stay_out_of_replies(self) -> None:
        self.assertEqual(post("/stored", None).json(), {"from_": "a", "order_id": 1, **ABSENT})
        body = b'{"unitPrice":1.5,"newer":1}'
        line = pydantic.TypeAdapter(web.Line).validate_python(web.LINE_CODEC.decode(b'{"cents":150,' + body[1:]))
        self.assertEqual(web.LINE_CODEC.encode(line), body)
        self.assertEqual(pydantic.TypeAdapter[Any](Any).dump_python(line), {"unit_price": 1.5})

    def test_a_models_own_aliases_still_apply(self) -> None:
        class Basket(pydantic.BaseModel, alias_generator=str.upper, extra="forbid"):
            line: web.Line

        for name in "UNIT_PRICE", "unitPrice":
            basket = Basket.model_validate({"LINE": {name: 2}})
            self.assertEqual(basket.model_dump(by_alias=True), {"LINE": {"UNIT_PRICE": 2}})

        class Entry(pydantic.BaseModel, alias_generator=str.upper):
            visit: web.Visit

        self.assertEqual(
            Entry.model_validate({"VISIT": {"kind": "viewed", "BY_WHOM": "a"}}).visit, web.Viewed(by_whom="a")
        )


unittest.main()
