//! Traces with OpenTelemetry's SDK and a real broker. Each test has a process of its own, for the global state.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Context as _;
use fitzwire::{
    AcquireOptions, CallOptions, Client, ConnectOptions, ConsumeOptions, HoldOptions, ObserveOptions, QueueMessage,
    ReadOptions, ReceiveOptions, RetryOptions, SendOptions, ServeOptions, StepOptions, StreamConsumeOptions,
    StreamEntry, WriteOptions, handler, typed,
};
use futures_util::FutureExt;
use opentelemetry::metrics::{
    Counter, Histogram, HistogramBuilder, InstrumentBuilder, InstrumentProvider, Meter, MeterProvider, SyncInstrument,
};
use opentelemetry::trace::{SpanKind, Status, TracerProvider};
use opentelemetry::{InstrumentationScope, KeyValue, global};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use tokio::sync::{Notify, mpsc};
use tracing::Instrument;
use tracing::field::Field;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use crate::support::child;
use crate::support::jobs::{JOBS, broker, finished, suspended_at, with_client};

const LOG: &str = "stream://a/b/c";
const CALLS: &str = "rpc://a/b";

static SPANS: Mutex<Vec<SpanData>> = Mutex::new(Vec::new());
static MEASURED: Mutex<Vec<(String, Vec<KeyValue>)>> = Mutex::new(Vec::new());
static COUNTED: Mutex<Vec<(String, u64, Vec<KeyValue>)>> = Mutex::new(Vec::new());
static RENEWED: Notify = Notify::const_new();

/// Collects the spans and the measurements, and signals renewals.
#[derive(Debug)]
struct Collector;

impl SpanExporter for Collector {
    fn export(&self, batch: Vec<SpanData>) -> impl Future<Output = OTelSdkResult> + Send {
        SPANS.lock().unwrap().extend(batch);
        std::future::ready(Ok(()))
    }
}

impl MeterProvider for Collector {
    fn meter_with_scope(&self, _: InstrumentationScope) -> Meter {
        Meter::new(Arc::new(Self))
    }
}

impl InstrumentProvider for Collector {
    fn f64_histogram(&self, builder: HistogramBuilder<'_, Histogram<f64>>) -> Histogram<f64> {
        Histogram::new(Arc::new(Metric(builder.name.into_owned())))
    }

    fn u64_counter(&self, builder: InstrumentBuilder<'_, Counter<u64>>) -> Counter<u64> {
        Counter::new(Arc::new(Metric(builder.name.into_owned())))
    }
}

impl<S: tracing::Subscriber> Layer<S> for Collector {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        event.record(&mut |_: &Field, value: &dyn std::fmt::Debug| {
            if format!("{value:?}") == r#""fitz.lease.renewed""# {
                RENEWED.notify_waiters();
            }
        });
    }
}

struct Metric(String);

impl SyncInstrument<f64> for Metric {
    fn measure(&self, _: f64, attributes: &[KeyValue]) {
        MEASURED.lock().unwrap().push((self.0.clone(), attributes.to_vec()));
    }
}

impl SyncInstrument<u64> for Metric {
    fn measure(&self, count: u64, attributes: &[KeyValue]) {
        COUNTED.lock().unwrap().push((self.0.clone(), count, attributes.to_vec()));
    }
}

/// Installs everything but the propagator, with the usual filter.
fn install() {
    let provider = SdkTracerProvider::builder().with_simple_exporter(Collector).build();
    let spans = tracing_opentelemetry::layer().with_tracer(provider.tracer("test")).with_filter(LevelFilter::INFO);
    tracing::subscriber::set_global_default(tracing_subscriber::registry().with(spans).with(Collector)).unwrap();
    global::set_meter_provider(Collector);
}

async fn traced(options: ConnectOptions, test: impl AsyncFnOnce(&Client)) {
    if child::passed_alone() {
        return;
    }
    install();
    global::set_text_map_propagator(TraceContextPropagator::new());
    Box::pin(with_client(options.opentelemetry(), &[], test)).await;
}

fn forget() {
    SPANS.lock().unwrap().clear();
    MEASURED.lock().unwrap().clear();
}

fn value(attributes: &[KeyValue], name: &str) -> String {
    attributes.iter().find(|one| one.key.as_str() == name).map_or_default(|one| one.value.to_string())
}

/// Q-77, P-47.
#[tokio::test]
async fn one_trace_runs_through_a_retry_a_call_and_a_stream() {
    let options = ConnectOptions::new().inject(|| [("tenant".to_owned(), "acme".to_owned())]);
    traced(options, async |client| {
        let (caller, writer) = (client.clone(), client.clone());
        let job = move |message: QueueMessage| {
            let client = caller.clone();
            async move {
                if message.attempt == 1 {
                    message.retry("busy", RetryOptions::default().delay(Duration::from_millis(1))).await?;
                    return Err("busy".into());
                }
                Ok(client.rpc().call(CALLS, "", CallOptions::default()).await.map(drop)?)
            }
        };
        let append = move |_| {
            let client = writer.clone();
            async move {
                client.stream().append(LOG, WriteOptions::default(), &[StreamEntry::default()]).await?;
                Ok("")
            }
        };
        let (handled, mut tenants) = mpsc::unbounded_channel();
        let record = move |message: QueueMessage| {
            let _own = tracing::info_span!("project").entered();
            std::future::ready(handled.send(message.headers["tenant"].clone()).map_err(Into::into))
        };
        let jobs = client.queue().consume(JOBS, job, ConsumeOptions::default()).await.unwrap();
        let _worker = client.rpc().serve(CALLS, append, ServeOptions::default()).await.unwrap();
        let records = client.stream().consume(LOG, "queue://a/b/d", record, StreamConsumeOptions::default());
        let records = records.await.unwrap();
        forget();
        let send = client.queue().send(JOBS, "", SendOptions::default());
        let id = send.instrument(tracing::info_span!("checkout")).await.unwrap();
        assert_eq!(tenants.recv().await.unwrap(), "acme");
        jobs.drain().await.unwrap();
        records.drain().await.unwrap();

        let spans = SPANS.lock().unwrap().clone();
        let describe = |span: &SpanData| {
            let parent = spans.iter().find(|one| one.span_context.span_id() == span.parent_span_id);
            let [kind, route, attempt] = ["operation.type", "destination.name", "fitz.message.attempt"]
                .map(|name| value(&span.attributes, &format!("messaging.{name}")));
            let error = value(&span.attributes, "error.type");
            let parent = parent.map_or("", |parent| &parent.name);
            format!("{parent} > {} {:?} {kind} {route} {attempt} {error}", span.name, span.span_kind)
                .replace("queue://a/b/", "")
        };
        let mut described: Vec<_> =
            spans.iter().map(|span| describe(span).split_whitespace().collect::<Vec<_>>().join(" ")).collect();
        described.sort();
        let expected = [
            "> checkout Internal",
            "checkout > fitz.queue.send c Producer send c",
            "fitz.queue.process c > fitz.rpc.call Client rpc://a/b",
            "fitz.queue.process d > project Internal",
            "fitz.queue.send c > fitz.queue.process c Consumer process c 1 _OTHER",
            "fitz.queue.send c > fitz.queue.process c Consumer process c 2",
            "fitz.rpc.call > fitz.rpc.process Server rpc://a/b",
            "fitz.rpc.process > fitz.stream.append Producer send stream://a/b/c",
            "fitz.stream.append > fitz.queue.process d Consumer process d 1",
        ];
        assert_eq!(described, expected);
        assert!(spans.iter().all(|span| span.span_context.trace_id() == spans[0].span_context.trace_id()));
        let failed = spans.iter().find(|span| span.status != Status::Unset).unwrap();
        assert_eq!(value(&failed.attributes, "messaging.message.id"), id.to_string());

        let measured = MEASURED.lock().unwrap();
        let count = |metric| measured.iter().filter(|(name, _)| name == metric).count();
        assert_eq!((count("messaging.client.operation.duration"), count("messaging.process.duration")), (3, 4));
        for (_, attributes) in measured.iter() {
            let is_of_queue = value(attributes, "messaging.operation.name").starts_with("queue.");
            assert_eq!(value(attributes, "messaging.destination.name").contains("://"), is_of_queue, "{attributes:?}");
        }
    })
    .await;
}

/// Q-260. The worker has a wildcard, and its handler fails after a replay.
#[tokio::test]
async fn hooks_nest_in_their_order_around_the_tries_of_a_step_and_the_log_of_a_failure() {
    let header = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let options = ConnectOptions::new()
        .inject(move || [header("tenant", "acme"), header("request", "1")])
        .inject(move || [header("request", "2")])
        .extract(|headers| tracing::info_span!("tenant", id = headers["tenant"]))
        .extract(|_| panic!("the hook panics"))
        .extract(|headers| tracing::info_span!("request", id = headers["request"]));
    traced(options, async |client| {
        let order = handler(async |job: QueueMessage| {
            job.flow(async |flow| {
                let mut answers = [Err("busy"), Ok(())].into_iter();
                let charge = || tracing::info_span!("pay").in_scope(|| std::future::ready(answers.next().unwrap()));
                flow.step_with("charge", charge, StepOptions::default().attempts(2)).await?;
                flow.sleep("nap", Duration::from_millis(1)).await;
                anyhow::bail!("out of stock")
            })
            .await
        });
        let consumer = client.queue().consume("queue://a/b/*", order, ConsumeOptions::default()).await.unwrap();
        forget();
        finished(client, client.queue().send(JOBS, "", SendOptions::default().max_attempts(1)).await.unwrap()).await;
        consumer.drain().await.unwrap();

        let spans = SPANS.lock().unwrap().clone();
        let parent = |span: &&SpanData| spans.iter().find(|one| one.span_context.span_id() == span.parent_span_id);
        let path = |span| {
            let names = std::iter::successors(Some(span), parent)
                .map(|one| format!("{}{}", one.name, value(&one.attributes, "id")));
            names.collect::<Vec<_>>().join(" < ")
        };
        let handler = format!("request2 < tenantacme < fitz.queue.process {JOBS} < fitz.queue.send {JOBS}");
        let paid: Vec<_> = spans.iter().filter(|span| span.name == "pay").map(path).collect();
        assert_eq!(paid, vec![format!("pay < fitz.step < {handler}"); 2]);
        let tries = spans.iter().filter(|span| span.name == "fitz.step" && span.span_kind == SpanKind::Internal);
        let attributes = ["messaging.fitz.step.name", "messaging.fitz.step.try", "error.type"];
        let tries: Vec<_> = tries.map(|span| attributes.map(|name| value(&span.attributes, name))).collect();
        assert_eq!(tries, [["charge", "1", "_OTHER"], ["charge", "2", ""]]);
        let logs_failure = |span: &&SpanData| {
            span.events.iter().any(|event| value(&event.attributes, "event") == "fitz.queue.handler_failed")
        };
        assert_eq!(spans.iter().filter(logs_failure).map(path).collect::<Vec<_>>(), [handler]);

        let measured = MEASURED.lock().unwrap();
        assert!(measured.iter().all(|(_, attributes)| value(attributes, "messaging.operation.name") != "step"));
        let runs = measured.iter().filter(|(name, _)| name == "messaging.process.duration");
        let queues: Vec<_> = runs.map(|(_, attributes)| value(attributes, "messaging.destination.name")).collect();
        assert_eq!(queues, [JOBS; 2]);
    })
    .await;
}

/// Receives three jobs of two queues with a selector, and returns the queue under which each was counted.
async fn count_received_jobs(client: &Client) -> Vec<String> {
    for queue in [JOBS, "queue://a/b/d", JOBS] {
        client.queue().send(queue, "", SendOptions::default()).await.unwrap();
    }
    let mut received = Vec::new();
    while received.len() < 3 {
        received.extend(client.queue().receive("queue://a/b/*", ReceiveOptions::default().count(3)).await.unwrap());
    }
    let mut queues = Vec::new();
    for (name, count, attributes) in COUNTED.lock().unwrap().iter() {
        if name == "messaging.client.consumed.messages" {
            queues.extend((0..*count).map(|_| value(attributes, "messaging.destination.name")));
        }
    }
    queues.sort();
    queues
}

#[tokio::test]
async fn received_jobs_count_for_their_queues_and_not_for_the_selector() {
    traced(ConnectOptions::new(), async |client| {
        assert_eq!(count_received_jobs(client).await, [JOBS, JOBS, "queue://a/b/d"]);
    })
    .await;
}

#[tokio::test]
async fn received_jobs_count_without_a_queue_if_the_route_is_left_out() {
    traced(ConnectOptions::new().omit_route_in_span_names(true), async |client| {
        assert_eq!(count_received_jobs(client).await, [""; 3]);
    })
    .await;
}

/// Q-77.
#[tokio::test]
async fn the_route_can_be_left_out_of_span_names() {
    traced(ConnectOptions::new().omit_route_in_span_names(true), async |client| {
        let consumer = client.queue().consume(JOBS, async |_| Ok(()), ConsumeOptions::default()).await.unwrap();
        forget();
        let kept = SendOptions::default().keep_finished(Duration::from_secs(3600));
        finished(client, client.queue().send(JOBS, "", kept).await.unwrap()).await;
        consumer.drain().await.unwrap();
        let spans = SPANS.lock().unwrap().clone();
        assert!(spans.iter().all(|span| !span.name.contains(' ')));
        for name in ["fitz.queue.send", "fitz.queue.process"] {
            let span = spans.iter().find(|span| span.name == name).expect(name);
            assert_eq!(value(&span.attributes, "messaging.destination.name"), JOBS);
        }
        assert!(!format!("{:?}", MEASURED.lock().unwrap()).contains("://"), "a metric has a route");
    })
    .await;
}

/// Q-77.
#[tokio::test]
async fn polls_and_renewals_make_no_spans() {
    traced(ConnectOptions::new(), async |client| {
        let ttl = Duration::from_secs(6); // its first renewal comes after a handler's
        let _lease = client.lease().acquire("lease://a/b/c", AcquireOptions::ttl(ttl)).await.unwrap();
        let _key = client.kv().hold("kv://a/b/c", "k", "", ttl, HoldOptions::default()).await.unwrap();
        client.stream().append(LOG, WriteOptions::default(), &[StreamEntry::default()]).await.unwrap();
        forget();

        let observer = client.lease().observe("lease://**", ObserveOptions::default()).unwrap();
        observer.ready().await.unwrap();
        let mut watch = client.kv().watch_prefix("kv://a/b/c", "");
        watch.next().await.unwrap().unwrap();
        let mut follower = client.stream().follow(LOG, ReadOptions::default());
        follower.next().await.unwrap().unwrap();
        assert!(watch.next().now_or_never().is_none() && follower.next().now_or_never().is_none());
        let idle = client.queue().consume("queue://a/b/d", async |_| Ok(()), ConsumeOptions::default()).await.unwrap();
        let slow = |_| RENEWED.notified().map(Ok);
        let consumer = client.queue().consume(JOBS, slow, ConsumeOptions::default().concurrency(4)).await.unwrap();
        for _ in 0..4 {
            client.queue().send(JOBS, "", SendOptions::default()).await.unwrap();
        }
        let handled = || SPANS.lock().unwrap().iter().filter(|span| span.span_kind == SpanKind::Consumer).count();
        while handled() < 4 {
            RENEWED.notified().await;
            tokio::task::yield_now().await;
        }
        consumer.drain().await.unwrap();
        idle.drain().await.unwrap();
        drop((observer, watch, follower));

        let mut names: Vec<_> = SPANS.lock().unwrap().iter().map(|span| span.name.to_string()).collect();
        names.sort();
        assert_eq!(names, [["fitz.queue.process queue://a/b/c"; 4], ["fitz.queue.send queue://a/b/c"; 4]].concat());
    })
    .await;
}

#[tokio::test]
async fn a_missing_propagator_is_logged_once() {
    if child::passed_alone() {
        return;
    }
    install();
    let broker = broker(&[]);
    let client = ConnectOptions::new().opentelemetry().connect(broker.url()).await.unwrap();
    for _ in 0..2 {
        client.queue().send(JOBS, "", SendOptions::default()).await.unwrap();
    }
    let spans = SPANS.lock().unwrap();
    let events = spans.iter().flat_map(|span| span.events.iter());
    assert_eq!(events.filter(|event| event.name.contains("set_text_map_propagator")).count(), 1);
}

#[tokio::test]
async fn a_wrapped_error_keeps_its_code() {
    traced(ConnectOptions::new(), async |client| {
        let (report, mut started) = mpsc::unbounded_channel();
        let reporter = report.clone();
        let plain = handler(async move |message: QueueMessage| {
            report.send(())?;
            let too_large = message.set_result(vec![0; (16 << 20) + 1]);
            match &*message.body {
                b"bare" => Ok(too_large?),
                b"context" => too_large.context("cannot bill"),
                _ => anyhow::bail!("out of stock"),
            }
        });
        let counted = typed::handler(async move |_: u32, message: QueueMessage| {
            reporter.send(())?;
            anyhow::Ok(message.set_result(vec![0; (16 << 20) + 1])?)
        });
        let numbers = typed::Queue::<u32>::new(client, "queue://a/b/typed");
        let plain = client.queue().consume(JOBS, plain, ConsumeOptions::default().concurrency(1)).await.unwrap();
        let counted = numbers.consume(counted, ConsumeOptions::default()).await.unwrap();
        for (route, body) in [(JOBS, "bare"), (JOBS, "context"), (JOBS, "own"), (numbers.route(), "1")] {
            client.queue().send(route, body, SendOptions::default().max_attempts(1)).await.unwrap();
            started.recv().await.unwrap();
        }
        plain.drain().await.unwrap();
        counted.drain().await.unwrap();
        let invalid = client.lease().query("lease://a/*/c").await.unwrap_err();
        let update = client.kv().update("kv://a/b/c", WriteOptions::default(), async |_| {
            Err::<(), _>(anyhow::Error::from(invalid.clone()))
        });
        update.await.unwrap_err();

        let types = |operation: &str| -> Vec<_> {
            let spans = SPANS.lock().unwrap();
            let named = spans.iter().filter(|span| span.name == operation);
            named.map(|span| value(&span.attributes, "error.type")).collect()
        };
        assert_eq!(types("fitz.queue.process queue://a/b/c"), ["config.invalid", "config.invalid", "_OTHER"]);
        assert_eq!(types("fitz.queue.process queue://a/b/typed"), ["config.invalid"]);
        assert_eq!(types("fitz.kv.update"), ["config.invalid"]);
    })
    .await;
}

/// Q-154.
#[tokio::test]
async fn one_trace_without_errors_runs_through_a_flow() {
    const CHILDREN: &str = "queue://a/b/d";
    traced(ConnectOptions::new(), async |client| {
        let (queue, sender) = (client.queue(), client.queue().clone());
        let parent = handler(async move |message: QueueMessage| {
            let code = message.flow(async |flow| {
                flow.send("child", |parent| sender.send(CHILDREN, "", SendOptions::default().parent(parent))).await;
                flow.wait::<()>("child", None).await;
                Ok::<_, fitzwire::Error>(())
            });
            code.await
        });
        let parents = queue.consume(JOBS, parent, ConsumeOptions::default()).await.unwrap();
        let id = queue.send(JOBS, "", SendOptions::default()).await.unwrap();
        suspended_at(client, id, "child").await;
        let children = queue.consume(CHILDREN, |_| async { Ok(()) }, ConsumeOptions::default()).await.unwrap();
        finished(client, id).await;
        parents.drain().await.unwrap();
        children.drain().await.unwrap();

        let spans = SPANS.lock().unwrap().clone();
        let runs = spans.iter().filter(|span| span.span_kind == SpanKind::Consumer);
        let traces: Vec<_> = runs.map(|span| span.span_context.trace_id()).collect();
        assert_eq!(traces, [traces[0]; 3]);
        assert!(spans.iter().all(|span| span.status == Status::Unset));
        assert!(!format!("{:?}", MEASURED.lock().unwrap()).contains("error.type"));
    })
    .await;
}
