"""OpenTelemetry spans and metrics: `fitzwire.connect(hooks=fitzwire.otel.Hooks())`.

It needs the extra `otel`, and uses the global tracer provider, meter provider and propagator. Trace context travels in
the headers of queue messages, stream records and calls, so that a handler continues its sender's trace.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import replace
from typing import Final

import fitzwire
from fitzwire import Attribute, Metric

from ._base.telemetry import received_routes
from ._gen.bounds import ROUTE_BYTES_MAX, SDK_METRIC_ROUTES_MAX
from ._gen.telemetry import BUCKETS, COUNTERS, HISTOGRAMS, SPAN_RULES, SYSTEM, SpanRule

try:
    from opentelemetry import context, metrics, propagate, trace
except ModuleNotFoundError as _error:
    raise ModuleNotFoundError('fitzwire.otel needs OpenTelemetry: pip install "fitzwire[otel]"') from _error

__all__ = ["Hooks"]

_SENDER: Final = ContextVar[trace.Span | None]("fitzwire.otel.sender", default=None)
"""The span for `inject`. It is not made current, because an operation such as `rpc.stream` yields to the program."""

_PLAIN: Final = SpanRule()

_OTHER_ROUTES: Final = "_OTHER"
"""Stands for the routes that metrics do not name."""

_EVENT_COUNTERS: Final = {
    "fitz.connected": Metric.RECONNECTS,
    "fitz.lease.renewed": Metric.LEASE_RENEWALS,
    "fitz.lease.lost": Metric.LEASE_LOST,
    "fitz.subscription.lost": Metric.SUBSCRIPTION_DROPPED,
}


class Hooks(fitzwire.Hooks):
    """Records a span and a duration for each operation and handler, and counts messages and background events.

    Each try of a flow's step gets the span `fitz.step`. Polls and renewals get neither a span nor a duration. To add
    hooks of your own, pass both in a list. A subclass that overrides a hook must call the inherited one.

    omit_route_in_span_names: Names a span `fitz.queue.send` instead of `fitz.queue.send queue://acme/jobs/mail`. The
    route stays an attribute of the span, but is left out of metrics too. The default is False.
    """

    def __init__(self, *, omit_route_in_span_names: bool | None = False) -> None:
        self._omit_route = bool(omit_route_in_span_names)
        self._metric_routes: set[str] = set()
        meter = metrics.get_meter("fitzwire")
        self._tracer = trace.get_tracer("fitzwire")
        self._histograms: dict[str, metrics.Histogram] = {
            name: meter.create_histogram(name, unit, description, explicit_bucket_boundaries_advisory=BUCKETS)
            for name, unit, description in HISTOGRAMS
        }
        self._counters: dict[str, metrics.Counter] = {
            name: meter.create_counter(name, unit, description) for name, unit, description in COUNTERS
        }

    def begin(self, operation: fitzwire.OperationInfo) -> Callable[[BaseException | None], None] | None:
        if operation.background:
            return lambda error: self._count_operation(operation, error)
        span, end = self._start(operation, None, Metric.OPERATION_DURATION)
        if operation.domain != "attachment":  # it can be a step of a send, whose span the headers must carry
            _SENDER.set(span)

        def end_operation(error: BaseException | None) -> None:
            if _SENDER.get() is span:
                _SENDER.set(None)
            if SPAN_RULES.get(operation.name, _PLAIN).batch:
                span.set_attribute(Attribute.BATCH_COUNT.value, operation.messages)
            for link in _links_to(*operation.received_headers):
                span.add_link(link.context)
            self._count_operation(operation, error)
            end(error)

        return end_operation

    def inject(self, headers: dict[str, str]) -> None:
        sender = _SENDER.get()
        propagate.inject(headers, None if sender is None else trace.set_span_in_context(sender))

    def process(self, process: fitzwire.ProcessInfo) -> Callable[[BaseException | None], None]:
        is_job = process.name == "queue.process"
        sender = propagate.extract(process.headers, context.Context())
        span, end = self._start(process, sender, Metric.PROCESS_DURATION, _links_to(process.headers) if is_job else ())
        if is_job:
            span.set_attribute(Attribute.MESSAGE_ID.value, str(process.message_id))
            span.set_attribute(Attribute.ATTEMPT.value, process.attempt)
        context.attach(trace.set_span_in_context(span, sender))  # until the handler's task ends

        def end_handler(error: BaseException | None) -> None:
            if error is not None:  # the caller of an operation records its own errors
                span.record_exception(error)
            self._count_messages(process, 1, error)
            end(error)

        return end_handler

    def step(self, step: fitzwire.StepInfo) -> Callable[[BaseException | None], None]:
        attributes: dict[str, str | int] = {
            Attribute.SYSTEM.value: SYSTEM,
            Attribute.OPERATION.value: "step",
            Attribute.DESTINATION.value: step.route,
            Attribute.MESSAGE_ID.value: str(step.message_id),
            Attribute.STEP_NAME.value: step.step,
            Attribute.STEP_TRY.value: step.try_,
        }
        span = self._tracer.start_span(f"{SYSTEM}.step", kind=trace.SpanKind.INTERNAL, attributes=attributes)
        context.attach(trace.set_span_in_context(span))  # until the try's task ends

        def end_try(error: BaseException | None) -> None:
            if error is not None:
                span.record_exception(error)
            _end_span(span, error)

        return end_try

    def event(self, event: fitzwire.FitzEvent) -> None:
        metric = _EVENT_COUNTERS.get(event.name)
        if metric is None or (metric is Metric.RECONNECTS and event.count == 1):  # the first session
            return
        amount = (event.count or 0) if metric is Metric.SUBSCRIPTION_DROPPED else 1
        self._counters[metric].add(amount, {Attribute.SYSTEM.value: SYSTEM})

    def _count_operation(self, operation: fitzwire.OperationInfo, error: BaseException | None) -> None:
        """Counts an operation's messages. Received jobs count for their own queues, and not for a selector."""
        if not (routes := received_routes(operation)):
            return self._count_messages(operation, operation.messages, error)
        for route, messages in Counter(routes).items():
            self._count_messages(replace(operation, route=route), messages, error)

    def _count_messages(
        self, info: fitzwire.OperationInfo | fitzwire.ProcessInfo, messages: int, error: BaseException | None
    ) -> None:
        """Adds the messages of an operation or a handler to its counter, if it has one."""
        counter = SPAN_RULES.get(info.name, _PLAIN).counter
        if counter and messages > 0:
            self._counters[counter].add(messages, self._metric_attributes(info, error))

    def _names_route(self, info: fitzwire.OperationInfo | fitzwire.ProcessInfo) -> bool:
        """Returns whether the route is in the span's name and in the metrics."""
        return SPAN_RULES.get(info.name, _PLAIN).route_in_name and bool(info.route) and not self._omit_route

    def _metric_attributes(
        self, info: fitzwire.OperationInfo | fitzwire.ProcessInfo, error: BaseException | None
    ) -> dict[str, str | int]:
        attributes = _shared_attributes(info.name, info.server) | _failure(error)
        if self._names_route(info):
            attributes[Attribute.DESTINATION.value] = self._admit(str(info.route))
        return attributes

    def _admit(self, route: str) -> str:
        """Returns the route if it has a slot or gets one. Each adds time series that are never removed."""
        encoded = route.encode(errors="replace")  # a lone surrogate would fail every later export
        route = encoded.decode()
        # Threads that share the hooks can each add one route too many. A lock could block the child of a fork.
        if len(self._metric_routes) < SDK_METRIC_ROUTES_MAX and len(encoded) <= ROUTE_BYTES_MAX:
            self._metric_routes.add(route)
        return route if route in self._metric_routes else _OTHER_ROUTES

    def _start(
        self,
        info: fitzwire.OperationInfo | fitzwire.ProcessInfo,
        parent: context.Context | None,
        histogram: Metric,
        links: Sequence[trace.Link] = (),
    ) -> tuple[trace.Span, Callable[[BaseException | None], None]]:
        """Starts a span, and returns it with the function that ends it and records its duration in a histogram."""
        rule, shared = SPAN_RULES.get(info.name, _PLAIN), _shared_attributes(info.name, info.server)
        name = f"{SYSTEM}.{info.name}"
        if self._names_route(info):
            name += f" {info.route}"
        destination = {Attribute.DESTINATION.value: info.route} if info.route else {}
        span = self._tracer.start_span(name, parent, trace.SpanKind[rule.kind.upper()], shared | destination, links)
        began = time.perf_counter()

        def end(error: BaseException | None) -> None:
            _end_span(span, error)
            self._histograms[histogram].record(time.perf_counter() - began, self._metric_attributes(info, error))

        return span, end


def _end_span(span: trace.Span, error: BaseException | None) -> None:
    if error is not None:
        span.set_attributes(_failure(error))
        span.set_status(trace.StatusCode.ERROR)
    span.end()


def _links_to(*messages: Mapping[str, str]) -> list[trace.Link]:
    """Returns a link to the sender of each message whose headers have a trace context."""
    senders = (trace.get_current_span(propagate.extract(headers, context.Context())) for headers in messages)
    return [trace.Link(sender.get_span_context()) for sender in senders if sender.get_span_context().is_valid]


def _failure(error: BaseException | None) -> dict[str, str | int]:
    """Returns the attribute that names an error, if there is one."""
    if error is None:
        return {}
    name = error.code if isinstance(error, fitzwire.FitzError) else type(error).__qualname__
    return {Attribute.ERROR_TYPE.value: name}


def _shared_attributes(operation: str, server: str) -> dict[str, str | int]:
    """Returns the attributes that spans and metrics share. A cluster is named by its first address."""
    shared: dict[str, str | int] = {Attribute.SYSTEM.value: SYSTEM, Attribute.OPERATION.value: operation}
    if operation_type := SPAN_RULES.get(operation, _PLAIN).type:
        shared[Attribute.OPERATION_TYPE.value] = operation_type
    address = server.partition(",")[0]
    host, _, port = address.rpartition(":")
    if host and port.isdecimal():
        return shared | {Attribute.SERVER_ADDRESS.value: host.strip("[]"), Attribute.SERVER_PORT.value: int(port)}
    return shared | {Attribute.SERVER_ADDRESS.value: address}  # a Unix socket
