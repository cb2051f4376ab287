//! Traces a job from its sender to its handler with OpenTelemetry, and prints the spans.

use std::time::Duration;

use fitzwire::{ConnectOptions, ConsumeOptions, Error, QueueWaitOptions, SendOptions};
use opentelemetry::trace::TracerProvider;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

const ORDERS: &str = "queue://acme/shop/orders";

#[tokio::main]
pub(crate) async fn main() -> Result<(), Error> {
    let exporter = opentelemetry_stdout::SpanExporter::default();
    let provider = SdkTracerProvider::builder().with_simple_exporter(exporter).build();
    tracing_subscriber::registry().with(tracing_opentelemetry::layer().with_tracer(provider.tracer("shop"))).init();
    opentelemetry::global::set_text_map_propagator(TraceContextPropagator::new());

    let client = ConnectOptions::default().opentelemetry().connect("").await?;

    let consumer = client.queue().consume(ORDERS, async |_| Ok(()), ConsumeOptions::default()).await?;
    let id = client.queue().send(ORDERS, "tea", SendOptions::default()).await?;
    client.queue().wait(ORDERS, id, Duration::from_secs(30), QueueWaitOptions::default()).await?;
    consumer.drain().await?;
    client.close().await?;
    Ok(())
}
