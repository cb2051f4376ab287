//! Makes every operation a span of OpenTelemetry, here on the standard output, and continues the trace of a
//! queue message in its handler.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use fitzwire::{AcquireOptions, ConnectOptions, Error};
use opentelemetry::propagation::TextMapPropagator;
use opentelemetry::trace::TracerProvider;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

#[tokio::main]
async fn main() -> Result<(), Error> {
    let exporter = opentelemetry_stdout::SpanExporter::default();
    let provider = SdkTracerProvider::builder().with_simple_exporter(exporter).build();
    let spans = tracing_opentelemetry::layer().with_tracer(provider.tracer("fitz"));
    tracing_subscriber::registry().with(spans).init();

    let client = ConnectOptions::new().inject(inject).extract(extract).connect("").await?;
    let options = AcquireOptions::ttl(Duration::from_secs(30));
    let lease = client.lease().acquire("lease://acme/renderers/1", options).await?;
    lease.release().await?;
    client.close().await;
    Ok(())
}

/// Returns the W3C `traceparent` and `tracestate` of the span of a send.
fn inject() -> HashMap<String, String> {
    let mut headers = HashMap::new();
    TraceContextPropagator::new().inject_context(&Span::current().context(), &mut headers);
    headers
}

/// Returns the span of a handler, as a child of the span that sent its message.
fn extract(headers: &BTreeMap<String, String>) -> Span {
    let headers: HashMap<_, _> = headers.clone().into_iter().collect();
    let span = tracing::info_span!("job", otel.kind = "consumer");
    let _ = span.set_parent(TraceContextPropagator::new().extract(&headers)); // fails if the span is filtered out
    span
}
