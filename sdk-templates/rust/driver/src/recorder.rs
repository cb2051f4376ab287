//! Records what the feature `opentelemetry` reports: spans with OpenTelemetry's SDK, and metrics as its API gets them.

use std::sync::{Arc, Mutex};

use opentelemetry::metrics::{
    Counter, Histogram, HistogramBuilder, InstrumentBuilder, InstrumentProvider, Meter, MeterProvider, SyncInstrument,
};
use opentelemetry::trace::{Status, TracerProvider};
use opentelemetry::{InstrumentationScope, KeyValue, global};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use serde_json::{Value, json};
use tracing::level_filters::LevelFilter;
use tracing_subscriber::{Layer, Registry};

use crate::driver::lock;

static SPANS: Mutex<Vec<Value>> = Mutex::new(Vec::new());
/// Each series with its sum, or with the number of its samples.
static SERIES: Mutex<Vec<(Value, u64)>> = Mutex::new(Vec::new());

/// Sets the global meter provider and propagator, and returns the layer for spans. The layer leaves out the DEBUG spans
/// of clients that are not instrumented.
pub fn install() -> impl Layer<Registry> + Send + Sync {
    global::set_meter_provider(Recorder);
    global::set_text_map_propagator(TraceContextPropagator::new());
    let provider = SdkTracerProvider::builder().with_simple_exporter(Recorder).build();
    let layer = tracing_opentelemetry::layer().with_tracer(provider.tracer("driver"));
    // Without the attributes that the layer adds to every span.
    let layer = layer.with_location(false).with_threads(false).with_tracked_inactivity(false).with_target(false);
    layer.with_filter(LevelFilter::INFO)
}

/// Returns the result of `telemetry.read`.
pub fn read() -> Value {
    let point = |(mut series, value): (Value, u64)| {
        series["value"] = value.into();
        series
    };
    let metrics: Vec<_> = lock(&SERIES).drain(..).map(point).collect();
    json!({ "spans": std::mem::take(&mut *lock(&SPANS)), "metrics": metrics })
}

fn values(attributes: &[KeyValue]) -> Value {
    let value = |one: &KeyValue| match &one.value {
        opentelemetry::Value::I64(number) => json!(number),
        other => json!(other.to_string()),
    };
    attributes.iter().map(|one| (one.key.to_string(), value(one))).collect()
}

#[derive(Debug)]
struct Recorder;

impl SpanExporter for Recorder {
    fn export(&self, batch: Vec<SpanData>) -> impl Future<Output = OTelSdkResult> + Send {
        lock(&SPANS).extend(batch.iter().map(|span| {
            json!({
                "name": span.name,
                "kind": format!("{:?}", span.span_kind).to_lowercase(),
                "failed": matches!(span.status, Status::Error { .. }),
                "id": span.span_context.span_id().to_string(),
                "parent": span.parent_span_id.to_string(),
                "links": span.links.iter().map(|link| link.span_context.span_id().to_string()).collect::<Vec<_>>(),
                "attributes": values(&span.attributes),
            })
        }));
        std::future::ready(Ok(()))
    }
}

impl MeterProvider for Recorder {
    fn meter_with_scope(&self, _: InstrumentationScope) -> Meter {
        Meter::new(Arc::new(Self))
    }
}

impl InstrumentProvider for Recorder {
    fn u64_counter(&self, it: InstrumentBuilder<'_, Counter<u64>>) -> Counter<u64> {
        Counter::new(Arc::new(Metric(json!({ "name": it.name, "unit": it.unit, "description": it.description }))))
    }

    fn f64_histogram(&self, it: HistogramBuilder<'_, Histogram<f64>>) -> Histogram<f64> {
        let metric =
            json!({ "name": it.name, "unit": it.unit, "description": it.description, "buckets": it.boundaries });
        Histogram::new(Arc::new(Metric(metric)))
    }
}

struct Metric(Value);

impl SyncInstrument<u64> for Metric {
    fn measure(&self, amount: u64, attributes: &[KeyValue]) {
        let mut series = self.0.clone();
        series["attributes"] = values(attributes);
        let mut all = lock(&SERIES);
        match all.iter_mut().find(|(known, _)| *known == series) {
            Some((_, sum)) => *sum += amount,
            None => all.push((series, amount)),
        }
    }
}

impl SyncInstrument<f64> for Metric {
    fn measure(&self, _: f64, attributes: &[KeyValue]) {
        SyncInstrument::<u64>::measure(self, 1, attributes);
    }
}
