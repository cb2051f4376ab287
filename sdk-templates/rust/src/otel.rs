//! Connects the SDK's spans to OpenTelemetry's global propagator and meter provider.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, Once, PoisonError};

use opentelemetry::metrics::{Counter, Histogram};
use opentelemetry::propagation::Extractor;
use opentelemetry::trace::TraceContextExt;
use opentelemetry::{Context, KeyValue, global};
use tracing::Span;
use tracing_opentelemetry::{OpenTelemetrySpanExt, SetParentError};

use crate::base::logging::warn;
use crate::core::options::{ConnectOptions, Headers};
use crate::core::spans::{Ended, Instrumentation};
use crate::generated::bounds::{ROUTE_BYTES_MAX, SDK_METRIC_ROUTES_MAX};
use crate::generated::conventions::{BUCKETS, COUNTERS, HISTOGRAMS, span_rule};
use crate::generated::names::{TELEMETRY_SYSTEM, attribute, event, metric, operation};

const NO_PROPAGATOR: &str =
    "Fitz cannot pass traces on to handlers: call opentelemetry::global::set_text_map_propagator";
const NO_LAYER: &str = "Fitz cannot continue traces in handlers: the tracing subscriber has no layer from the version \
                        of tracing-opentelemetry that fitzwire depends on";

/// Stands for the routes that metrics do not name.
const OTHER_ROUTES: &str = "_OTHER";

impl ConnectOptions {
    /// Continues each trace from a sender to its handler, and records the metrics of the messaging conventions. It
    /// needs the feature `opentelemetry`.
    ///
    /// First install a `tracing-opentelemetry` layer, the global propagator and, for metrics, the global meter
    /// provider. The client's spans then have the level INFO instead of DEBUG. An [`inject`](Self::inject) hook adds
    /// its headers to the trace context, and an [`extract`](Self::extract) hook is called inside the handler's span.
    #[must_use]
    pub fn opentelemetry(mut self) -> Self {
        let meter = global::meter("fitzwire");
        let histograms = HISTOGRAMS.iter().map(|&(name, unit, description)| {
            let builder = meter.f64_histogram(name).with_unit(unit).with_description(description);
            (name, builder.with_boundaries(BUCKETS.to_vec()).build())
        });
        let counters = COUNTERS.iter().map(|&(name, unit, description)| {
            (name, meter.u64_counter(name).with_unit(unit).with_description(description).build())
        });
        self.instrumentation = Some(Arc::new(OpenTelemetry {
            histograms: histograms.collect(),
            counters: counters.collect(),
            routes: Mutex::default(),
            warned: Once::new(),
        }));
        self
    }
}

struct OpenTelemetry {
    histograms: HashMap<&'static str, Histogram<f64>>,
    counters: HashMap<&'static str, Counter<u64>>,
    /// The routes that metrics name.
    routes: Mutex<HashSet<Arc<str>>>,
    /// A setup that breaks traces is logged once.
    warned: Once,
}

impl OpenTelemetry {
    /// Returns the attribute with the route, if it has a slot or gets one. Each adds series that are never removed.
    fn destination(&self, route: &str) -> KeyValue {
        let mut routes = self.routes.lock().unwrap_or_else(PoisonError::into_inner);
        let fits = (routes.len() as u64) < SDK_METRIC_ROUTES_MAX && route.len() as u64 <= ROUTE_BYTES_MAX;
        if fits && !routes.contains(route) {
            routes.insert(route.into());
        }
        match routes.get(route) {
            Some(route) => KeyValue::new(attribute::DESTINATION, Arc::clone(route)),
            None => KeyValue::new(attribute::DESTINATION, OTHER_ROUTES),
        }
    }
}

impl Instrumentation for OpenTelemetry {
    fn context(&self) -> Headers {
        let (context, mut headers) = (Span::current().context(), HashMap::new());
        global::get_text_map_propagator(|propagator| propagator.inject_context(&context, &mut headers));
        if headers.is_empty() && context.span().span_context().is_valid() {
            self.warned.call_once(|| warn(NO_PROPAGATOR));
        }
        headers.into_iter().collect()
    }

    fn continue_trace(&self, span: &Span, headers: &Headers) {
        if let Err(SetParentError::LayerNotFound) = span.set_parent(sender_of(headers)) {
            self.warned.call_once(|| warn(NO_LAYER));
        }
    }

    fn link(&self, span: &Span, headers: &Headers) {
        span.add_link(sender_of(headers).span().span_context().clone()); // it ignores an invalid context
    }

    fn measure(&self, &Ended { name, route, server, time, messages, queues, error }: &Ended<'_>) {
        let rule = span_rule(name);
        let counter = rule.counter.filter(|_| messages > 0);
        if time.is_none() && counter.is_none() {
            return;
        }
        let attributes = |route: Option<&str>| -> Vec<_> {
            let all = [
                Some(KeyValue::new(attribute::SYSTEM, TELEMETRY_SYSTEM)),
                Some(KeyValue::new(attribute::OPERATION, name)),
                rule.operation_type.map(|kind| KeyValue::new(attribute::OPERATION_TYPE, kind)),
                route.map(|route| self.destination(route)),
                Some(KeyValue::new(attribute::SERVER_ADDRESS, server.0.to_owned())),
                server.1.map(|port| KeyValue::new(attribute::SERVER_PORT, port)),
                error.map(|error| KeyValue::new(attribute::ERROR_TYPE, error)),
            ];
            all.into_iter().flatten().collect()
        };
        if let Some(time) = time {
            let is_handler = matches!(name, operation::QUEUE_PROCESS | operation::RPC_PROCESS);
            let histogram = if is_handler { metric::PROCESS_DURATION } else { metric::OPERATION_DURATION };
            self.histograms[histogram].record(time.as_secs_f64(), &attributes(route));
        }
        let Some(counter) = counter.map(|name| &self.counters[name]) else { return };
        if route.is_none() || queues.is_empty() {
            counter.add(messages as u64, &attributes(route));
            return;
        }
        for jobs in queues.chunk_by(PartialEq::eq) {
            counter.add(jobs.len() as u64, &attributes(Some(jobs[0])));
        }
    }

    fn count_event(&self, name: &'static str, count: u64) {
        let (counter, amount) = match name {
            event::CONNECTED if count > 1 => (metric::RECONNECTS, 1),
            event::LEASE_RENEWED => (metric::LEASE_RENEWALS, 1),
            event::LEASE_LOST => (metric::LEASE_LOST, 1),
            event::SUBSCRIPTION_LOST => (metric::SUBSCRIPTION_DROPPED, count),
            _ => return,
        };
        self.counters[counter].add(amount, &[KeyValue::new(attribute::SYSTEM, TELEMETRY_SYSTEM)]);
    }
}

/// Returns the context of the span that sent these headers.
fn sender_of(headers: &Headers) -> Context {
    global::get_text_map_propagator(|one| one.extract_with_context(&Context::new(), &Carrier(headers)))
}

struct Carrier<'a>(&'a Headers);

impl Extractor for Carrier<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        self.0.iter().find(|(name, _)| name.eq_ignore_ascii_case(key)).map(|(_, value)| value.as_str())
    }

    fn keys(&self) -> Vec<&str> {
        self.0.keys().map(String::as_str).collect()
    }
}
