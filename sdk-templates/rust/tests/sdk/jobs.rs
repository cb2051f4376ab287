//! What the scenarios cannot show of jobs: logs, trace context, and handlers that block their thread.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Debug;
use std::sync::Mutex;
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    Client, Code, ConnectOptions, ConsumeOptions, QueueConsumer, QueueEntry, QueueMessage, QueueMessageInfo,
    QueueMessageState, ReceiveOptions, SendManyOptions, SendOptions,
};
use futures_util::FutureExt;
use opentelemetry::propagation::TextMapPropagator;
use opentelemetry::trace::{TraceContextExt, TraceId, TracerProvider};
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tokio::sync::mpsc;
use tracing::{Instrument, Level, Span};
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, eventually, pass_in_child, peek};

/// Lets a manual clock jump without ending the session.
const NO_HEARTBEAT: &str = "--limit=heartbeat_ms=0";
const TIMEOUT: Duration = Duration::from_millis(100);

/// The fields of every warning of this process.
static WARNINGS: Mutex<Vec<BTreeMap<&str, String>>> = Mutex::new(Vec::new());

struct Warnings;

impl<S: tracing::Subscriber> Layer<S> for Warnings {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        if *event.metadata().level() == Level::WARN {
            let mut fields = BTreeMap::new();
            event.record(&mut |field: &tracing::field::Field, value: &dyn Debug| {
                fields.insert(field.name(), format!("{value:?}"));
            });
            WARNINGS.lock().unwrap().push(fields);
        }
    }
}

fn warnings(route: &str) -> Vec<BTreeMap<&'static str, String>> {
    let route = format!("{route:?}");
    WARNINGS.lock().unwrap().iter().filter(|fields| fields.get("route") == Some(&route)).cloned().collect()
}

/// Installs the subscriber of the whole process. Only a test's child process may call it.
fn subscribe() {
    let spans = tracing_opentelemetry::layer().with_tracer(SdkTracerProvider::builder().build().tracer("test"));
    tracing::subscriber::set_global_default(tracing_subscriber::registry().with(spans).with(Warnings)).unwrap();
}

/// Sends messages with one attempt each, fails them all with an error, and returns the first id.
async fn fail_all(client: &Client, route: &str, count: u32, error: &str) -> u64 {
    let entries = (0..count).map(|_| QueueEntry::new("").max_attempts(1));
    let receipt = client.queue().send_many(route, entries, SendManyOptions::default()).await.unwrap();
    let ((began, mut handled), error) = (mpsc::unbounded_channel(), error.to_owned());
    let handler = move |_| {
        began.send(()).unwrap();
        std::future::ready(Err(error.clone().into()))
    };
    let consumer = client.queue().consume(route, handler, ConsumeOptions::default().concurrency(count)).await.unwrap();
    for _ in 0..count {
        handled.recv().await;
    }
    consumer.drain().await.unwrap();
    receipt.first_id
}

/// Q-39. The test runs itself as a child process, which has no subscriber at first.
#[tokio::test]
async fn a_failing_handler_is_logged_in_one_line_with_or_without_a_subscriber() {
    const ROUTE: &str = "queue://a/b/logged";
    const ERROR: &str = "out of stock\nforged \x1b[2J";
    const ESCAPED: &str = r"out of stock\nforged \u{1b}[2J";
    let Ok(url) = std::env::var(BROKER_URL) else {
        let broker = broker(&[]);
        let stderr = pass_in_child(&broker);
        let client = fitzwire::connect(broker.url()).await.unwrap();
        let dead = peek(&client, ROUTE).await.remove(0);
        assert_eq!((dead.state, dead.last_error.as_str()), (QueueMessageState::Dead, ERROR));
        assert_eq!(
            stderr,
            format!("fitz.queue.handler_failed route={ROUTE:?} id={} attempt=1 error={ESCAPED}\n", dead.id)
        );
        return;
    };
    fail_all(&fitzwire::connect(&url).await.unwrap(), ROUTE, 1, ERROR).await;

    subscribe();
    let client = fitzwire::connect(&url).await.unwrap();
    let id = fail_all(&client, ROUTE, 1, ERROR).await.to_string();
    let logged = warnings(ROUTE);
    let fields: Vec<_> = logged.iter().map(|one| ["event", "id", "attempt", "error"].map(|name| &one[name])).collect();
    assert_eq!(fields, [["\"fitz.queue.handler_failed\"", &id, "1", ESCAPED]]);
}

/// Q-36, Q-37. A child process keeps the long log lines out of the output.
#[tokio::test]
async fn long_reasons_are_cut_and_split_into_requests_that_the_broker_accepts() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        pass_in_child(&broker(&[]));
        pass_in_child(&broker(&["--limit=frame_recv_max=5000"]));
        return;
    };
    let client = fitzwire::connect(url).await.unwrap();
    fail_all(&client, JOBS, 100, &"€".repeat(400)).await;
    let ends: Vec<_> = peek(&client, JOBS).await.into_iter().map(|one| (one.state, one.last_error)).collect();
    assert_eq!(ends, vec![(QueueMessageState::Dead, "€".repeat(341)); 100]);
}

fn trace_id(span: &Span) -> TraceId {
    span.context().span().span_context().trace_id()
}

/// Q-39.
#[tokio::test]
async fn a_handler_continues_the_trace_of_the_sender() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        pass_in_child(&broker(&[]));
        return;
    };
    subscribe();
    let options = ConnectOptions::new()
        .inject(|| {
            let mut headers = HashMap::new();
            TraceContextPropagator::new().inject_context(&Span::current().context(), &mut headers);
            headers
        })
        .extract(|headers| {
            let span = tracing::info_span!("job");
            let headers: HashMap<_, _> = headers.clone().into_iter().collect();
            span.set_parent(TraceContextPropagator::new().extract(&headers)).unwrap();
            span
        });
    let client = options.connect(url).await.unwrap();
    let (queue, checkout) = (client.queue(), tracing::info_span!("checkout"));
    let send = async {
        queue.send(JOBS, "", SendOptions::default()).await.unwrap();
        queue.send_many(JOBS, ["a", "b"].map(QueueEntry::new), SendManyOptions::default()).await.unwrap();
    };
    send.instrument(checkout.clone()).await;
    let (report, mut handled) = mpsc::unbounded_channel();
    let handler = move |message: QueueMessage| {
        let report = report.clone();
        async move { Ok(report.send((trace_id(&Span::current()), message.headers))?) }
    };
    let _consumer = queue.consume(JOBS, handler, ConsumeOptions::default()).await.unwrap();
    assert_ne!(trace_id(&checkout), TraceId::INVALID);
    let caller = checkout.context().span().span_context().span_id().to_string();
    for _ in 0..3 {
        let (trace, headers) = handled.recv().await.unwrap();
        assert_eq!(trace, trace_id(&checkout));
        assert!(!headers["traceparent"].contains(&caller), "the parent is not the span of the send");
    }
}

/// Q-39.
#[tokio::test]
async fn injected_headers_never_replace_those_of_the_caller_or_fail_a_send() {
    let broker = broker(&[]);
    let hook = || ["own", "added", ""].map(|name| (name.to_owned(), "hook".to_owned()));
    let client = ConnectOptions::new().inject(hook).connect(broker.url()).await.unwrap();
    let crashing = ConnectOptions::new().inject(|| -> [(String, String); 0] { panic!("the hook panics") });
    let crashing = crashing.connect(broker.url()).await.unwrap();
    let many: BTreeMap<_, _> = (0..32).map(|i| (i.to_string(), String::new())).collect(); // queue_headers_max
    let largest = vec![7; 65_495 - JOBS.len()]; // queue_body_max
    let both = [("added", "hook"), ("own", "caller")].map(|(name, value)| (name.to_owned(), value.to_owned()));
    for (sender, body, options, headers) in [
        (&client, &[][..], SendOptions::default().headers([("own", "caller")]), both.into()),
        (&client, &[], SendOptions::default().headers(many.clone()), many),
        (&client, &largest, SendOptions::default(), BTreeMap::new()),
        (&crashing, &[], SendOptions::default(), BTreeMap::new()),
    ] {
        sender.queue().send(JOBS, body, options).await.unwrap();
        let message = client.queue().receive(JOBS, ReceiveOptions::default()).await.unwrap().remove(0);
        assert_eq!((&message.headers, &message.body[..]), (&headers, body));
        message.complete().await.unwrap();
    }
}

/// A consumer on a manual clock, whose handler blocks its thread until `unblock` is dropped, and then succeeds.
struct Blocked {
    clock: ManualClock,
    client: Client,
    consumer: QueueConsumer,
    unblock: Option<std::sync::mpsc::Sender<()>>,
    /// A client on real time, which watches the queue.
    watcher: Client,
    route: &'static str,
}

impl Blocked {
    async fn start(url: &str, route: &'static str, attempts: u32, options: ConsumeOptions) -> Self {
        let (clock, (unblock, blocking)) = (ManualClock::default(), std::sync::mpsc::channel());
        let patient = ConnectOptions::new().clock(&clock).request_timeout(HOUR).close_timeout(Duration::from_secs(2));
        let client = patient.connect(url).await.unwrap();
        client.queue().send(route, "", SendOptions::default().max_attempts(attempts)).await.unwrap();
        let ((began, mut running), blocking) = (mpsc::unbounded_channel(), Mutex::new(blocking));
        let handler = move |_| {
            began.send(()).unwrap();
            tokio::task::block_in_place(|| blocking.lock().unwrap().recv().unwrap_err());
            async { Ok(()) }
        };
        let consumer = client.queue().consume(route, handler, options.reservation(HOUR)).await.unwrap();
        running.recv().await;
        let watcher = fitzwire::connect(url).await.unwrap();
        Self { clock, client, consumer, unblock: Some(unblock), watcher, route }
    }

    /// Lets `TIMEOUT` and its grace period pass.
    async fn make_overdue(&self) {
        for time in [TIMEOUT, Duration::from_secs(5)] {
            eventually(async || self.clock.next().filter(|&next| next == time)).await;
            self.clock.advance(time);
        }
    }

    /// Waits until the broker holds the message in another state than reserved.
    async fn unreserved(&self) -> QueueMessageInfo {
        eventually(async || {
            let message = peek(&self.watcher, self.route).await.remove(0);
            (message.state != QueueMessageState::Reserved).then_some(message)
        })
        .await
    }
}

/// Q-34.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_that_blocks_beyond_its_timeout_fails_and_can_still_complete() {
    let broker = broker(&[]);
    let options = ConsumeOptions::default().timeout(TIMEOUT);
    let mut blocked = Blocked::start(broker.url(), "queue://a/b/timeout", 1, options).await;
    blocked.make_overdue().await;
    let dead = blocked.unreserved().await;
    blocked.unblock = None;
    assert_eq!((dead.state, dead.last_error.as_str()), (QueueMessageState::Dead, "handler timed out after 100ms"));
    blocked.consumer.drain().await.unwrap();
    assert_eq!(peek(&blocked.client, blocked.route).await, []);
}

/// Q-35.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closing_client_releases_the_message_of_a_handler_that_blocks() {
    let broker = broker(&[]);
    let blocked = Blocked::start(broker.url(), "queue://a/b/close", 1, ConsumeOptions::default()).await;
    assert!(blocked.client.close().now_or_never().is_none());
    let patience = Duration::from_millis(500); // a quarter of the close timeout
    eventually(async || blocked.clock.next().filter(|&next| next == patience)).await;
    blocked.clock.advance(patience);
    let released = blocked.unreserved().await;
    assert_eq!((released.state, released.attempts), (QueueMessageState::Ready, 0));
}

/// Q-32.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_whose_overdue_runs_hold_half_of_the_slots_is_not_started_again() {
    let broker = broker(&[NO_HEARTBEAT]);
    let blocked =
        Blocked::start(broker.url(), JOBS, 3, ConsumeOptions::default().timeout(TIMEOUT).concurrency(2)).await;
    let instant = Duration::from_millis(1);
    let backoff = fitzwire::QueueConfigureOptions::default().first_backoff(instant).longest_backoff(instant);
    blocked.watcher.queue().configure(JOBS, backoff).await.unwrap();
    blocked.make_overdue().await;
    // The second attempt fails without a start. The last one is postponed for longer than any backoff.
    let postponed = eventually(async || {
        let message = blocked.unreserved().await;
        assert_ne!(message.state, QueueMessageState::Dead);
        let is_postponed = message.ready_at? > std::time::SystemTime::now() + 100 * instant;
        (message.attempts == 2 && is_postponed).then_some(message)
    });
    assert_eq!(postponed.await.last_error, "earlier runs of this job have not returned");
}

/// Q-32, Q-35.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stuck_consumer_is_logged_each_minute_or_stops() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        pass_in_child(&broker(&[NO_HEARTBEAT]));
        return;
    };
    subscribe();
    let logged = |event: &str| warnings(JOBS).iter().filter(|one| one["event"].contains(event)).count();
    let options = ConsumeOptions::default().timeout(TIMEOUT);
    let patient = Blocked::start(&url, JOBS, 1, options.clone()).await;
    patient.make_overdue().await;
    for count in [1, 2] {
        eventually(async || (logged("fitz.queue.stuck") == count).then_some(())).await;
        patient.clock.advance(Duration::from_secs(60));
    }
    assert!(patient.consumer.wait().now_or_never().is_none());

    let mut stopping = Blocked::start(&url, JOBS, 1, options.stop_when_stuck(true)).await;
    stopping.make_overdue().await;
    assert_eq!(stopping.consumer.wait().await.unwrap_err().code(), Code::ConsumerStuck);
    assert_eq!(logged("fitz.queue.consumer_failed"), 1);
    stopping.unblock = None;
    assert_eq!(stopping.client.run_until_signal().await.unwrap_err().code(), Code::ConsumerStuck);
}

/// Q-33. The handler blocks the runtime's only thread by moving the clock, at once or just after a KEEP was sent.
#[tokio::test]
async fn a_handler_that_blocks_the_runtime_uses_an_attempt_and_then_succeeds() {
    let broker = broker(&[NO_HEARTBEAT]);
    let run = async |route, before: Duration| {
        let clock = ManualClock::default();
        let client = ConnectOptions::new().clock(&clock).request_timeout(HOUR).connect(broker.url()).await.unwrap();
        client.queue().send(route, "", SendOptions::default()).await.unwrap();
        let (report, mut finished) = mpsc::unbounded_channel();
        let handler = move |message: QueueMessage| {
            let (clock, report) = (clock.clone(), report.clone());
            async move {
                for time in [before, Duration::from_secs(40)] {
                    clock.advance(time);
                    tokio::task::yield_now().await;
                }
                Ok(report.send((message.attempt, message.last_error))?)
            }
        };
        let consumer = client.queue().consume(route, handler, ConsumeOptions::default()).await.unwrap();
        let (attempt, reason) = tokio::time::timeout(HOUR / 60, finished.recv()).await.unwrap().unwrap();
        assert_eq!(attempt, 2);
        assert!(["event loop blocked for 40s", "event loop blocked for 41s"].contains(&reason.as_str()), "{reason}");
        consumer.drain().await.unwrap();
        assert_eq!(peek(&client, route).await, []);
    };
    tokio::join!(run("queue://a/b/first", Duration::ZERO), run("queue://a/b/later", Duration::from_secs(1)));
}

/// Q-34, Q-39.
#[tokio::test]
async fn interrupted_handlers_are_logged_once_and_only_an_explicit_complete_counts() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let stderr = pass_in_child(&broker(&[]));
        assert_eq!(stderr.matches("queue handler was interrupted").count(), 1, "{stderr}");
        return;
    };
    let client = ConnectOptions::new().clock(&ManualClock::default()).connect(url).await.unwrap();
    client.queue().send_many(JOBS, ["a", "b"].map(QueueEntry::new), SendManyOptions::default()).await.unwrap();
    let (report, mut began) = mpsc::unbounded_channel();
    let handler = move |message| {
        report.send(message).unwrap();
        std::future::pending()
    };
    let consumer = client.queue().consume(JOBS, handler, ConsumeOptions::default().concurrency(2)).await.unwrap();
    let (first, second) = (began.recv().await.unwrap(), began.recv().await.unwrap());
    consumer.close();
    consumer.wait().await.unwrap();
    first.complete().await.unwrap();
    assert_eq!(first.complete().await.unwrap_err().code(), Code::HandleStale);
    let left = client.queue().receive(JOBS, ReceiveOptions::default().count(2)).await.unwrap();
    assert_eq!(left.iter().map(|one| (one.id, one.attempt)).collect::<Vec<_>>(), [(second.id, 1)]);
}
