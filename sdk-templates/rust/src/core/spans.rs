//! The spans of operations and handlers, with OpenTelemetry's messaging conventions.

use std::any::Any;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use tracing::{Instrument, Level, Span, field};

use super::engine::Engine;
use super::options::{ConnectOptions, Failure, Headers};
use crate::base::error::{Error, chain};
use crate::base::telemetry::TARGET;
use crate::generated::conventions::span_rule;
use crate::generated::names::{TELEMETRY_SYSTEM, attribute, operation};

tokio::task_local! {
    static BACKGROUND: bool;
}

fn is_background() -> bool {
    BACKGROUND.try_with(|&background| background).unwrap_or(false)
}

/// Runs work that the SDK does of its own accord, such as polls and renewals. Its operations have no spans. Tasks that
/// it spawns, such as handlers, are not affected.
pub(crate) fn background<F: Future>(work: F) -> impl Future<Output = F::Output> {
    BACKGROUND.scope(true, work)
}

/// Makes a task [`background`] work if the caller is.
pub(super) fn inherit_background<F: Future>(task: F) -> impl Future<Output = F::Output> {
    BACKGROUND.scope(is_background(), task)
}

/// The `error.type` of a panic, or of an error without a code.
pub(crate) const OTHER_ERROR: &str = "_OTHER";

/// Returns the `error.type` of a program's error: the code of the first [`Error`] among it and its sources.
pub(crate) fn error_type(error: &dyn Any) -> &'static str {
    let outer = error.downcast_ref::<Error>().map(|error| error as &dyn std::error::Error);
    let outer = outer.or_else(|| error.downcast_ref::<Failure>().map(|error| &**error as _));
    #[cfg(feature = "opentelemetry")]
    let outer = outer.or_else(|| error.downcast_ref::<anyhow::Error>().map(|error| &**error as _));
    // The program's `source` may panic.
    let find = || chain(outer?).find_map(|one| one.downcast_ref::<Error>()).map(|error| error.code().as_str());
    catch_unwind(AssertUnwindSafe(find)).ok().flatten().unwrap_or(OTHER_ERROR)
}

/// Marks a span as failed.
pub(crate) fn record_error(span: &Span, error_type: &'static str) {
    let record = || _ = span.record(attribute::ERROR_TYPE, error_type).record("otel.status_code", "ERROR");
    let _ = catch_unwind(AssertUnwindSafe(record));
}

/// Makes a span, or none if a hook or subscriber panics.
fn span_or_none(make: impl FnOnce() -> Span) -> Span {
    catch_unwind(AssertUnwindSafe(make)).unwrap_or_else(|_| Span::none())
}

/// What a tracing system adds to the spans.
pub(crate) trait Instrumentation: Send + Sync {
    /// Returns the headers that carry the current span's context.
    fn context(&self) -> Headers;

    /// Makes a handler's span, which has not been entered, a child of the span that sent these headers.
    fn continue_trace(&self, span: &Span, headers: &Headers);

    /// Links a span to the span that sent these headers.
    fn link(&self, span: &Span, headers: &Headers);

    /// Records the metrics of an operation or a handler that has ended.
    fn measure(&self, ended: &Ended<'_>);

    /// Adds an event to its counter, if it has one.
    fn count_event(&self, name: &'static str, count: u64);
}

/// An operation or a handler that has ended.
#[cfg_attr(not(feature = "opentelemetry"), allow(dead_code))]
pub(crate) struct Ended<'a> {
    pub name: &'static str,
    /// The route, if metrics have it.
    pub route: Option<&'a str>,
    /// The broker's host and port.
    pub server: (&'a str, Option<i64>),
    /// None for background work.
    pub time: Option<Duration>,
    pub messages: usize,
    /// The queue of each received job, which counts for that queue and not for the selector in `route`.
    pub queues: &'a [&'a str],
    pub error: Option<&'static str>,
}

/// Counts the events of a client, if it is instrumented.
pub(crate) struct EventCounter(Option<Arc<dyn Instrumentation>>);

impl EventCounter {
    /// Takes the name and the count of an event. A meter that panics must not end a task of the client.
    pub fn add(&self, name: &'static str, count: u64) {
        if let Some(instrumentation) = &self.0 {
            let _ = catch_unwind(AssertUnwindSafe(|| instrumentation.count_event(name, count)));
        }
    }
}

/// An operation or a handler that has begun.
pub(crate) struct Traced {
    pub span: Span,
    /// The spans around it, the innermost first, if `extract` hooks have made some.
    outer: Vec<Span>,
    name: &'static str,
    /// The route, if metrics have it.
    route: Option<Box<str>>,
    /// None if it is not measured.
    began: Option<Duration>,
}

impl Engine {
    pub fn event_counter(&self) -> EventCounter {
        EventCounter(self.options.instrumentation.clone())
    }

    /// Begins an operation's span, unless it is background work.
    pub fn begin_operation(&self, name: &'static str, route: &str) -> Traced {
        if is_background() {
            return Traced {
                span: Span::none(),
                outer: Vec::new(),
                name,
                route: self.metric_route(name, route),
                began: None,
            };
        }
        self.traced(name, route, self.span(name, route, None, None))
    }

    /// As [`operation`](Self::operation), for one that moves messages. `count` gets its span and any result, and
    /// returns how many messages it has tried to send, or has received for the program.
    pub async fn moving<T>(
        &self,
        name: &'static str,
        route: &str,
        count: impl FnOnce(&Span, Option<&T>) -> usize,
        run: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let traced = self.begin_operation(name, route);
        let result = run.instrument(traced.span.clone()).await.map_err(|error| error.named(name, route));
        let messages = count(&traced.span, result.as_ref().ok());
        self.end_moving(&traced, messages, &[], result.as_ref().err().map(|error| error.code().as_str()));
        result
    }

    /// As [`moving`](Self::moving), for a receive. `queues` returns the queue of each job that the program gets.
    pub async fn receiving<T>(
        &self,
        selector: &str,
        queues: impl for<'a> FnOnce(&Span, &'a T) -> Vec<&'a str>,
        run: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let name = operation::QUEUE_RECEIVE;
        let traced = self.begin_operation(name, selector);
        let result = run.instrument(traced.span.clone()).await.map_err(|error| error.named(name, selector));
        let queues = result.as_ref().map_or_default(|received| queues(&traced.span, received));
        self.end_moving(&traced, queues.len(), &queues, result.as_ref().err().map(|error| error.code().as_str()));
        result
    }

    /// Links a span to the senders of messages with these headers, which are read only if the client is instrumented.
    pub fn link_senders(&self, span: &Span, messages: impl Iterator<Item = Headers>) {
        if let Some(instrumentation) = &self.options.instrumentation {
            let _ = catch_unwind(AssertUnwindSafe(|| messages.for_each(|one| instrumentation.link(span, &one))));
        }
    }

    /// Begins the span of a handler, which for a job has its id and attempt, and inside it the `extract` hooks' spans.
    /// A hook or subscriber that panics must not fail the handler, which then lacks that span.
    pub fn begin_handler(&self, name: &'static str, route: &str, headers: &Headers, job: Option<(u64, u32)>) -> Traced {
        let ConnectOptions { extract, instrumentation, .. } = &self.options;
        let own = || {
            if instrumentation.is_none() && !extract.is_empty() {
                return Span::none();
            }
            let span = self.span(name, route, job, None);
            if let Some(instrumentation) = instrumentation {
                instrumentation.continue_trace(&span, headers);
                if job.is_some() {
                    instrumentation.link(&span, headers);
                }
            }
            span
        };
        let mut traced = self.traced(name, route, span_or_none(own));
        for hook in extract {
            let inner = span_or_none(|| traced.span.in_scope(|| hook(headers)));
            if !inner.is_none() {
                traced.outer.insert(0, std::mem::replace(&mut traced.span, inner));
            }
        }
        traced
    }

    /// Returns the span for one try of the function of a flow's step. It has no metric.
    #[cfg(feature = "typed")]
    pub fn step_span(&self, route: &str, job: (u64, u32), step: &str, number: u32) -> Span {
        span_or_none(|| self.span(operation::QUEUE_STEP, route, Some(job), Some((step, number))))
    }

    /// Records the duration and, after a failure, the `error.type`. The span closes when it is dropped.
    pub fn end_span(&self, traced: &Traced, error: Option<&'static str>) {
        self.end_moving(traced, usize::from(traced.name == operation::QUEUE_PROCESS), &[], error);
    }

    fn end_moving(&self, traced: &Traced, messages: usize, queues: &[&str], error: Option<&'static str>) {
        let _ = catch_unwind(AssertUnwindSafe(|| {
            if let Some(error) = error {
                std::iter::once(&traced.span).chain(&traced.outer).for_each(|span| record_error(span, error));
            }
            if !traced.span.is_disabled() && span_rule(traced.name).batch {
                traced.span.record(attribute::BATCH_COUNT, i64::try_from(messages).unwrap_or(i64::MAX));
            }
            if let Some(instrumentation) = &self.options.instrumentation {
                let time = traced.began.map(|began| self.clock().now().saturating_sub(began));
                let (name, route) = (traced.name, traced.route.as_deref());
                instrumentation.measure(&Ended { name, route, server: self.server(), time, messages, queues, error });
            }
        }));
    }

    fn traced(&self, name: &'static str, route: &str, span: Span) -> Traced {
        let began = self.options.instrumentation.as_ref().map(|_| self.clock().now());
        Traced { span, outer: Vec::new(), name, route: self.metric_route(name, route), began }
    }

    /// Returns the route for an operation's metrics, which have it if the span's name does.
    fn metric_route(&self, name: &'static str, route: &str) -> Option<Box<str>> {
        let wanted = self.options.instrumentation.is_some() && !self.options.omit_route_in_span_names;
        (wanted && span_rule(name).route_in_name && !route.is_empty()).then(|| route.into())
    }

    /// Returns the broker's host, and its port unless it has a Unix socket.
    fn server(&self) -> (&str, Option<i64>) {
        let target = self.targets.current();
        (&target.host, Some(i64::from(target.port)).filter(|&port| port != 0))
    }

    fn span(&self, name: &'static str, route: &str, job: Option<(u64, u32)>, step: Option<(&str, u32)>) -> Span {
        let named_route = if self.options.omit_route_in_span_names { "" } else { route };
        // The level is a part of the call site, so it cannot be a variable.
        macro_rules! span {
            ($level:expr) => {
                tracing::span!(
                    target: TARGET,
                    $level,
                    "fitz",
                    otel.name = field::display(SpanName { operation: name, route: named_route }),
                    otel.kind = if step.is_some() { "internal" } else { span_rule(name).kind },
                    { attribute::SYSTEM } = TELEMETRY_SYSTEM,
                    { attribute::OPERATION } = name,
                    { attribute::OPERATION_TYPE } = span_rule(name).operation_type,
                    { attribute::DESTINATION } = (!route.is_empty() && name != operation::CONNECT).then_some(route),
                    { attribute::MESSAGE_ID } = job.map(|(id, _)| field::display(id)),
                    { attribute::ATTEMPT } = job.map(|(_, attempt)| i64::from(attempt)),
                    { attribute::STEP_NAME } = step.map(|(name, _)| name),
                    { attribute::STEP_TRY } = step.map(|(_, number)| i64::from(number)),
                    { attribute::SERVER_ADDRESS } = self.server().0,
                    { attribute::SERVER_PORT } = self.server().1,
                    { attribute::BATCH_COUNT } = field::Empty,
                    { attribute::ERROR_TYPE } = field::Empty,
                    otel.status_code = field::Empty,
                    fitz.route = route,
                )
            };
        }
        // The usual filter passes INFO, and a trace breaks where a span is filtered out.
        if self.options.instrumentation.is_some() { span!(Level::INFO) } else { span!(Level::DEBUG) }
    }
}

struct SpanName<'a> {
    operation: &'static str,
    route: &'a str,
}

impl fmt::Display for SpanName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{TELEMETRY_SYSTEM}.{}", self.operation)?;
        if span_rule(self.operation).route_in_name && !self.route.is_empty() {
            write!(f, " {}", self.route)?;
        }
        Ok(())
    }
}
