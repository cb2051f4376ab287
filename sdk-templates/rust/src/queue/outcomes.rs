//! Sends the outcomes of a consumer in batches, and resends them until the broker has answered.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use tokio::sync::oneshot;

use super::message::{
    DIVERGENCE_BYTES, LARGE_RESULT_BYTES, MARK_BYTES, PAUSE_BYTES, RESULT_BYTES, Reservation, SETTLE_BYTES,
    SETTLEMENT_BYTES, TRACES_BYTES, Verdict, reservation_ended,
};
use crate::base::error::{Error, failure};
use crate::base::logging::{Log, REQUEST_FAILED};
use crate::base::operation::Request;
use crate::core::engine::Engine;
use crate::core::session::Session;
use crate::core::session_requests::Follow;
use crate::generated::bounds::QUEUE_BATCH_MAX;
use crate::generated::defaults::RETRY_BACKOFF;
use crate::generated::errors::{self, Code};
use crate::generated::names::operation;
use crate::generated::queue::{QueueSettleReply, QueueSettleRequest, QueueSettlement};
use crate::generated::session::capability::FLOW_JOURNAL;

/// Tells a handler that has chosen an outcome what became of it.
pub(super) type Answer = oneshot::Sender<Result<(), Error>>;

pub(super) struct Outcome {
    reservation: Arc<Reservation>,
    settlement: QueueSettlement,
    answer: Option<Answer>,
}

impl Outcome {
    pub fn new(reservation: &Arc<Reservation>, verdict: Verdict, answer: Option<Answer>) -> Self {
        Self { reservation: Arc::clone(reservation), settlement: reservation.settlement(verdict), answer }
    }

    /// If this outcome is a pause, returns the test for the messages that the pause covers.
    pub fn pause_scope(&self) -> Option<impl Fn(&Reservation) -> bool + use<>> {
        self.settlement.pause?;
        let by = Arc::clone(&self.reservation);
        let whole_queue = self.settlement.pause_queue.is_some() || by.group.is_none();
        Some(move |other: &Reservation| other.route == by.route && (whole_queue || other.group == by.group))
    }

    fn bytes(&self) -> usize {
        let QueueSettlement { reason, result, unstarted, undecodable, pause, causes, trace, .. } = &self.settlement;
        let result = result.as_ref().map_or(0, |result| RESULT_BYTES + result.len());
        let mark = unstarted.or(*undecodable).map_or(0, |_| MARK_BYTES);
        let traces = causes.as_ref().or(trace.as_ref()).map_or(0, |_| TRACES_BYTES);
        let texts: usize = [reason, causes, trace].into_iter().flatten().map(String::len).sum();
        let large = if has_large_result(&self.settlement) { LARGE_RESULT_BYTES } else { 0 };
        let divergence = self.settlement.divergence.as_ref();
        let divergence = divergence.map_or(0, |steps| DIVERGENCE_BYTES + steps.missing.len() + steps.called.len());
        SETTLEMENT_BYTES + texts + divergence + result + large + mark + traces + pause.map_or(0, |_| PAUSE_BYTES)
    }
}

fn has_large_result(settlement: &QueueSettlement) -> bool {
    settlement.result_file.is_some() || settlement.result_dropped.is_some()
}

type Reply = Pin<Box<dyn Future<Output = Result<QueueSettleReply, Error>> + Send>>;

enum Progress {
    /// It is sent at this instant, or in the first session after it.
    Due(Duration),
    Sent(Arc<Session>, Reply),
}

/// One SETTLE.
struct Batch {
    request: QueueSettleRequest,
    answers: Vec<(u64, Answer)>,
    bytes: usize,
    since: Duration,
    sends: u32,
    progress: Progress,
}

impl Batch {
    fn new(route: &str, now: Duration) -> Self {
        // A cancelled handler is dropped and cannot return, so no retry is ever unconfirmed.
        let request = QueueSettleRequest { route: route.to_owned(), settlements: Vec::new(), ..Default::default() };
        let bytes = SETTLE_BYTES + route.len();
        Self { request, answers: Vec::new(), bytes, since: now, sends: 0, progress: Progress::Due(now) }
    }

    fn has_room(&self, outcome: &Outcome) -> bool {
        (self.request.settlements.len() as u64) < QUEUE_BATCH_MAX
            && self.bytes + outcome.bytes() <= outcome.reservation.session.value_max()
    }

    fn add(&mut self, outcome: Outcome) {
        self.bytes += outcome.bytes();
        self.answers.extend(outcome.answer.map(|answer| (outcome.settlement.message_id, answer)));
        self.request.settlements.push(outcome.settlement);
    }

    /// Drops causes and traces if the session's frames are too small for them. The outcomes matter more.
    fn drop_oversized_traces(&mut self, session: &Session) {
        if self.bytes > session.value_max() {
            for settlement in &mut self.request.settlements {
                (settlement.causes, settlement.trace) = (None, None);
            }
        }
    }

    /// Turns divergences into plain snoozes if the session's broker has no journals.
    fn drop_unsupported_divergences(&mut self, session: &Session) {
        if !session.can(FLOW_JOURNAL) {
            for settlement in self.request.settlements.iter_mut().filter(|one| one.divergence.is_some()) {
                (settlement.divergence, settlement.reason) = (None, None);
            }
        }
    }

    /// Writes the request before it returns, so that a later TAKE cannot overtake it.
    fn send(&mut self, session: &Arc<Session>) {
        // Nothing holds a SETTLE back, so that the next TAKE cannot overtake it. The consumer limits them.
        let started = session.require(self.request.needs()).and_then(|()| session.start(&self.request, Follow::Urgent));
        self.sends = self.sends.saturating_add(started.is_ok().into());
        let (engine, route) = (Arc::clone(&session.engine), self.request.route.clone());
        let reply = async { started?.reply::<QueueSettleRequest>(Duration::ZERO).await };
        let reply = async move { engine.operation(operation::QUEUE_SETTLE, &route, reply).await };
        self.progress = Progress::Sent(Arc::clone(session), Box::pin(reply));
    }

    fn succeed(&mut self, stale: &[u64]) {
        for (id, answer) in self.answers.drain(..) {
            // An earlier send may have been applied, which also makes the reservation stale.
            let applied = self.sends > 1 || !stale.contains(&id);
            let _ = answer.send(if applied { Ok(()) } else { Err(reservation_ended()) });
        }
    }

    fn fail(&mut self, log: &Log, error: Error) {
        let error = error.named(operation::QUEUE_SETTLE, &self.request.route);
        let error = if self.sends > 1 { error.but(errors::Outcome::Unknown) } else { error };
        log.limited(REQUEST_FAILED.of(&self.request.route).error(&error));
        for (_, answer) in self.answers.drain(..) {
            let _ = answer.send(Err(error.clone()));
        }
    }

    /// Ends a batch that has no answer.
    fn give_up(&mut self, log: &Log, error: Error) {
        self.fail(log, error.but(if self.sends == 0 { errors::Outcome::Rejected } else { errors::Outcome::Unknown }));
    }
}

/// The outcomes that the broker has not answered. The consumer's task drives it.
#[derive(Default)]
pub(super) struct Outcomes {
    ready: Vec<Outcome>,
    batches: Vec<Batch>,
}

impl Outcomes {
    pub fn add(&mut self, outcome: Outcome) {
        self.ready.push(outcome);
    }

    pub fn unanswered(&self) -> usize {
        self.ready.len() + self.batches.iter().map(|batch| batch.request.settlements.len()).sum::<usize>()
    }

    /// Groups the new outcomes by queue, and sends every batch that is due.
    pub fn flush(&mut self, session: Option<&Arc<Session>>, now: Duration) {
        let ready = std::mem::take(&mut self.ready);
        let mut filling: BTreeMap<String, usize> = BTreeMap::new();
        for outcome in ready {
            let route = &outcome.reservation.route;
            let open = filling.get(route).copied().filter(|&index| self.batches[index].has_room(&outcome));
            let index = open.unwrap_or_else(|| {
                filling.insert(route.clone(), self.batches.len());
                self.batches.push(Batch::new(route, now));
                self.batches.len() - 1
            });
            self.batches[index].add(outcome);
        }
        let Some(session) = session else { return };
        for batch in &mut self.batches {
            if matches!(batch.progress, Progress::Due(due) if due <= now) {
                batch.drop_oversized_traces(session);
                batch.drop_unsupported_divergences(session);
                batch.send(session);
            }
        }
    }

    /// Makes every batch due, because a new session has begun.
    pub fn resend(&mut self) {
        for batch in &mut self.batches {
            batch.progress = Progress::Due(Duration::ZERO);
        }
    }

    /// When the next batch is resent after a transient error.
    pub fn next_due(&self, now: Duration) -> Option<Duration> {
        let due = |batch: &Batch| match batch.progress {
            Progress::Due(due) if due > now => Some(due),
            _ => None,
        };
        self.batches.iter().filter_map(due).min()
    }

    /// Gives up the batches that have waited for the request timeout since the consumer stopped, and returns when the
    /// next one is given up.
    pub fn expire(&mut self, log: &Log, stopped: Duration, timeout: Duration, now: Duration) -> Option<Duration> {
        let limit = |batch: &Batch| batch.since.max(stopped).saturating_add(timeout);
        for mut batch in self.batches.extract_if(.., |batch| limit(batch) <= now) {
            batch.give_up(log, failure(Code::RequestTimeout, "the consumer has stopped, and no reply came in time"));
        }
        self.batches.iter().map(limit).min()
    }

    /// Gives up every batch, because the client has ended.
    pub fn give_up(&mut self, log: &Log, reason: &Error) {
        for mut batch in self.batches.drain(..) {
            batch.give_up(log, reason.clone());
        }
    }

    /// Waits until at least one request has ended, and acts on the results.
    pub async fn answered(&mut self, engine: &Engine, log: &Log) {
        poll_fn(|context| {
            let mut progress = Poll::Pending;
            self.batches.retain_mut(|batch| {
                let Progress::Sent(session, reply) = &mut batch.progress else { return true };
                let Poll::Ready(result) = reply.as_mut().poll(context) else { return true };
                progress = Poll::Ready(());
                match result {
                    Ok(reply) => batch.succeed(&reply.stale),
                    Err(error) if error.passes() || session.is_over() => {
                        let delay = engine.delay(RETRY_BACKOFF, batch.sends.saturating_sub(1));
                        batch.progress = Progress::Due(engine.clock().now() + delay);
                        return true;
                    }
                    Err(error) => batch.fail(log, error),
                }
                false
            });
            progress
        })
        .await;
    }
}
