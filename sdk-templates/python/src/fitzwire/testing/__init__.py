"""What tests use: a broker process, a driver of flows, a clock that moves by hand, and the records of the protocol."""

from .._base.codec import Codec, CodecError, Record, Refusal, encode_record, split_records
from .._base.operation import RecordCodec
from .._gen.calls import SUBSCRIPTIONS, call_named, parse_queue_entry
from .._gen.defaults import SPEC_VERSION
from .._gen.messages import MESSAGES
from .._gen.session import decode_refusal
from ._clock import ManualClock, settle
from ._flows import run_flow
from ._process import BrokerProcess

__all__ = [
    "MESSAGES",
    "SPEC_VERSION",
    "SUBSCRIPTIONS",
    "BrokerProcess",
    "Codec",
    "CodecError",
    "ManualClock",
    "Record",
    "RecordCodec",
    "Refusal",
    "call_named",
    "decode_refusal",
    "encode_record",
    "parse_queue_entry",
    "run_flow",
    "settle",
    "split_records",
]
