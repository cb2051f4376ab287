"""Tests the classes of web.yaml as FastAPI's bodies and replies."""

import asyncio
import dataclasses
import unittest
from datetime import UTC, datetime
from typing import Annotated, Any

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


def post(path: str, body: object) -> httpx.Response:
    async def request() -> httpx.Response:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://app") as client:
            return await client.post(path, json=body)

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
    "last_event": {"by_whom": "c"},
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

    def test_an_error_names_the_field(self) -> None:
        reply = post("/orders", {"orderId": "x"})
        self.assertEqual(reply.status_code, 422)
        self.assertEqual([error["loc"] for error in reply.json()["detail"]], [["body", "from_"], ["body", "orderId"]])

    def test_the_tag_chooses_the_variant(self) -> None:
        for body, event in [
            ({"event-type": "paid", "byWhom": "a"}, web.Paid(by_whom="a")),
            ({"event-type": "refunded", "byWhom": "a"}, web.Refunded(by_whom="a")),
            ({"event-type": "lost", "byWhom": "a"}, web.UnknownEvent("lost")),
            ({"by_whom": "a"}, web.Paid(by_whom="a")),
            ({"tag": "lost"}, web.UnknownEvent("lost")),
        ]:
            self.assertEqual(post("/events", body).json(), dataclasses.asdict(event))
            self.assertEqual(received, [event])

    def test_a_malformed_variant_is_rejected(self) -> None:
        for body in {"event-type": "refunded", "byWhom": 1}, {"event-type": ["paid"]}, "paid":
            self.assertEqual(post("/events", body).status_code, 422)

    def test_without_a_tag_the_members_choose_the_variant(self) -> None:
        visits: list[tuple[object, web.Visit]] = [
            ({"requestId": 1, "scan": None}, web.Opened()),
            ({"kind": "opened", "pageCount": "x"}, web.Opened()),
            ({"byWhom": "a", "other": 1}, web.Viewed(by_whom="a")),
            ({"by_whom": "a", "page_count": 2}, web.Signed(by_whom="a", page_count=2)),
        ]
        for body, visit in visits:
            post("/visits", body)
            self.assertEqual(received, [visit])

    def test_an_invalid_variant_without_a_tag_does_not_become_another(self) -> None:
        for body in {"page_count": "x"}, {"pageCount": "x", "kind": None}, {"scan": ""}:
            self.assertEqual(post("/visits", body).status_code, 422, body)

    def test_a_variant_alone_ignores_other_members(self) -> None:
        row = {"by_whom": "a", "page_count": 2, "scan": None}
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

    def test_bytes_are_base64_under_a_name_that_only_the_contract_has(self) -> None:
        signed = web.Signed(page_count=2, page_scans=[b"\x00\xff", b""])
        post("/visits", httpx.Response(200, content=web.VISIT_CODEC.encode(signed)).json())
        self.assertEqual(received, [signed])
        reply = post("/orders", {"from": "a", "orderId": 1, "rawData": "not Base64"})
        self.assertEqual(reply.status_code, 422)
        self.assertIn("field rawData", reply.text)

    def test_bytes_are_text_under_the_attributes_name(self) -> None:
        with self.assertNoLogs("fitzwire"):
            post("/orders", {"from": "a", "orderId": 1, "raw_data": "AP8=", "rawData": "ignored"})
        self.assertEqual(received, [web.Order(from_="a", order_id=1, raw_data=b"AP8=")])

    def test_base64_under_a_name_that_both_have_is_logged_once(self) -> None:
        adapter = pydantic.TypeAdapter(web.Signed)
        with self.assertLogs("fitzwire") as logs:
            for text in "some text", "AP8=", "AP8=":
                self.assertEqual(adapter.validate_python({"page_count": 1, "scan": text}).scan, text.encode())
        self.assertEqual(len(logs.output), 1)
        self.assertIn("Signed.scan as text", logs.output[0])

    def test_a_models_own_encoding_of_bytes_still_applies(self) -> None:
        class Upload(pydantic.BaseModel, val_json_bytes="base64", strict=True):
            signed: web.Signed

        with self.assertNoLogs("fitzwire"):
            upload = Upload.model_validate_json('{"signed": {"page_count": 1, "scan": "AP8="}}')
        self.assertEqual(upload.signed.scan, b"\x00\xff")

    def test_strict_mode_reads_times_and_bytes_from_json(self) -> None:
        body = '{"page_count": 1, "at": "2030-01-02T00:00:00Z", "page_scans": ["a b"]}'
        self.assertEqual(
            pydantic.TypeAdapter(web.Signed).validate_json(body, strict=True),
            web.Signed(page_count=1, at=datetime(2030, 1, 2, tzinfo=UTC), page_scans=[b"a b"]),
        )

    def test_the_openapi_document_has_the_attributes(self) -> None:
        schemas = app.openapi()["components"]["schemas"]
        for name in "Order-Input", "Order-Output":
            self.assertEqual(list(schemas[name]["properties"]), list(WITH_ATTRIBUTES))
        self.assertEqual(list(schemas["Paid"]["properties"]), ["by_whom"])

    def test_a_models_own_aliases_still_apply(self) -> None:
        class Basket(pydantic.BaseModel, alias_generator=str.upper, extra="forbid"):
            line: web.Line

        for name in "UNIT_PRICE", "unitPrice":
            basket = Basket.model_validate({"LINE": {name: 2}})
            self.assertEqual(basket.model_dump(by_alias=True), {"LINE": {"UNIT_PRICE": 2}})

        class Entry(pydantic.BaseModel, alias_generator=str.upper):
            visit: web.Visit

        self.assertEqual(Entry.model_validate({"VISIT": {"BY_WHOM": "a"}}).visit, web.Viewed(by_whom="a"))


unittest.main()
