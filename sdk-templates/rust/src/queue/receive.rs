//! The task of a consumer: it takes messages for free slots, starts their handlers, and stops in order.

use std::collections::{BTreeSet, VecDeque};
use std::future::pending;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, watch};

use super::client::QueueClient;
use super::consumer::{Consumer, Event, Handler, SourceWatch};
use super::delivery::{Delivery, take};
use super::job::{CLOSED, Job};
use super::message::{Holder, Reservation, Verdict};
use super::outcomes::{Outcome, Outcomes};
use super::renewal::Running;
use super::service::Consumers;
use crate::base::clock::Alarm;
use crate::base::error::{Error, failure};
use crate::base::expiry::expiry;
use crate::base::logging::{CONSUMER_FAILED, HANDLER_FAILED, REQUEST_FAILED, STUCK};
use crate::core::engine::Engine;
use crate::core::session::{Busy, Session, Work};
use crate::generated::bounds::{QUEUE_WAIT_SECS_MAX, SDK_QUEUE_UNSETTLED_MAX};
use crate::generated::defaults::{GAP_BACKOFF, QUEUE_KEEP_AFTER, QUEUE_STUCK_LOG_INTERVAL, QUEUE_TIMEOUT_GRACE};
use crate::generated::errors::Code;
use crate::generated::names::operation;

type Taken = Result<Vec<Delivery>, Error>;

pub(super) struct Receive {
    consumer: Arc<Consumer>,
    queues: QueueClient,
    engine: Arc<Engine>,
    handler: Arc<Handler>,
    events: mpsc::UnboundedReceiver<Event>,
    session: Option<Arc<Session>>,
    /// The session has announced its end.
    leaving: bool,
    /// Holds the session open until the consumer is ready to leave it.
    busy: Option<Busy>,
    /// Makes a client that drains or closes wait.
    awaited: Option<watch::Receiver<()>>,
    /// The TAKE in flight. Dropping it cancels the request, and releases what still arrives.
    take: Option<Pin<Box<dyn Future<Output = Taken> + Send>>>,
    /// The jobs that were cancelled since that TAKE was sent. A recall can overtake the reply.
    recalled: BTreeSet<u64>,
    watch: Option<SourceWatch>,
    /// Failed TAKEs in a row, and when the next one may be sent.
    failures: u32,
    take_after: Duration,
    /// Messages that wait for a slot, with the instant of their arrival.
    buffer: VecDeque<(Delivery, Duration)>,
    running: Running,
    started: u64,
    outcomes: Outcomes,
    /// While every slot is overdue: when that is logged next.
    stuck_log_at: Option<Duration>,
    /// The error with which `stop_when_stuck` has stopped the consumer.
    stuck: Option<Error>,
    stopped_at: Option<Duration>,
    client_closed_at: Option<Duration>,
    client_ended: Option<Error>,
}

impl Receive {
    /// Continues after the first TAKE, during which `busy` has held its session open.
    pub fn new(
        (consumer, events): (Arc<Consumer>, mpsc::UnboundedReceiver<Event>),
        queues: &QueueClient,
        handler: Arc<Handler>,
        busy: Busy,
        first: Vec<Delivery>,
        watch: Option<SourceWatch>,
    ) -> Self {
        let engine = Arc::clone(queues.0.engine());
        let now = engine.clock().now();
        Self {
            consumer,
            queues: queues.clone(),
            handler,
            events,
            session: Some(Arc::clone(busy.session())),
            leaving: false,
            busy: Some(busy),
            awaited: Some(engine.state::<Consumers>().running.subscribe()),
            take: None,
            recalled: BTreeSet::new(),
            watch,
            failures: 0,
            take_after: Duration::ZERO,
            buffer: first.into_iter().map(|delivery| (delivery, now)).collect(),
            running: Running::default(),
            started: 0,
            outcomes: Outcomes::default(),
            stuck_log_at: None,
            stuck: None,
            stopped_at: None,
            client_closed_at: None,
            client_ended: None,
            engine,
        }
    }

    /// Runs until the consumer has stopped, its handlers have returned and their outcomes are answered or given up.
    pub async fn run(mut self) {
        let _running = self.engine.tasks.subscribe();
        let mut alarm = Alarm::new(self.engine.clock());
        loop {
            let mut changed = pin!(self.observe());
            loop {
                alarm.ring_by(self.step());
                if self.stopped_at.is_some() && self.running.jobs().len() == 0 && self.outcomes.unanswered() == 0 {
                    return;
                }
                tokio::select! {
                    biased;
                    () = &mut changed => break,
                    taken = maybe(self.take.as_mut()) => self.taken(taken),
                    () = self.outcomes.answered(&self.engine, &self.consumer.log) => {}
                    error = maybe(self.watch.as_mut()) => self.fail(error, self.engine.clock().now()),
                    Some(event) = self.events.recv() => {
                        self.note(event);
                        if self.running.jobs().len() > 1 {
                            tokio::task::yield_now().await; // so that handlers that end together settle together
                        }
                    }
                    () = alarm.rung() => {}
                }
            }
        }
    }

    /// Acts on the state of the consumer, the client and the session, and returns a future for its next change.
    fn observe(&mut self) -> impl Future<Output = ()> + use<> {
        let (engine, consumer) = (Arc::clone(&self.engine), Arc::clone(&self.consumer));
        let now = engine.clock().now();
        self.follow_session();
        self.client_ended = engine.ended.get();
        if let Some(reason) = engine.closed.get() {
            consumer.stopped.set(Err(reason));
            self.client_closed_at.get_or_insert(now);
        }
        let closed = consumer.closed.happened();
        if consumer.stopped.happened() || engine.state::<Consumers>().draining.happened() {
            self.stopped_at.get_or_insert(now);
        }
        if self.leaving {
            self.running.start_renewals(Duration::MAX); // each sends a KEEP at once
        }
        self.running.jobs().for_each(|job| job.wake());
        let (session, leaving, stopped) = (self.session.clone(), self.leaving, self.stopped_at.is_some());
        let (client_closed, client_ended) = (self.client_closed_at.is_some(), self.client_ended.is_some());
        async move {
            tokio::select! {
                biased;
                _ = consumer.stopped.wait(), if !stopped => {}
                () = engine.state::<Consumers>().draining.wait(), if !stopped => {}
                () = consumer.closed.wait(), if !closed => {}
                _ = engine.closed.wait(), if !client_closed => {}
                _ = engine.ended.wait(), if !client_ended => {}
                _ = maybe(session.as_ref().map(|session| session.ended.wait())) => {}
                _ = maybe(session.as_ref().map(|session| session.leaving.wait())), if !leaving => {}
                _ = engine.next_session(), if session.is_none() => {}
            }
        }
    }

    fn follow_session(&mut self) {
        if self.session.as_ref().is_none_or(|session| session.is_over()) {
            self.release_buffer(); // the broker holds a job that excludes others until it is released
            self.session = self.engine.session();
            self.busy = self.session.as_ref().map(|session| session.busy(Work::Handover));
            if self.session.is_some() {
                self.outcomes.resend();
            }
        }
        self.leaving = self.session.as_ref().is_some_and(|session| session.leaving.happened());
    }

    fn note(&mut self, event: Event) {
        match event {
            Event::Outcome(outcome) => {
                let paused = outcome.pause_scope();
                self.outcomes.add(outcome);
                if let Some(paused) = paused {
                    self.release_if(paused); // their handlers would start during the pause
                }
            }
            Event::Returned(number) => self.running.remove(number),
            Event::Overdue(number) => self.running.mark_overdue(number),
            Event::Recalled(ids) => self.recall(&ids.iter().copied().collect()),
            Event::CancelDue(ids) => {
                self.running
                    .jobs()
                    .filter(|job| ids.contains(&job.reservation.id))
                    .for_each(|job| job.note_cancel_due());
                self.release_if(|message| ids.contains(&message.id));
            }
            Event::Paused(ids) => self.release_if(|message| ids.contains(&message.id)),
        }
    }

    /// Cancels the handlers of cancelled jobs, and releases those that have not started.
    fn recall(&mut self, ids: &BTreeSet<u64>) {
        self.running.jobs().filter(|job| ids.contains(&job.reservation.id)).for_each(|job| job.recall());
        self.release_if(|message| ids.contains(&message.id));
        // Beyond the limit, a job's first KEEP finds it cancelled.
        if self.take.is_some() && (self.recalled.len() as u64) < SDK_QUEUE_UNSETTLED_MAX {
            self.recalled.extend(ids);
        }
    }

    /// Does everything that is due, and returns when more will be.
    fn step(&mut self) -> Option<Duration> {
        let now = self.engine.clock().now();
        let abandon_at = self.client_closed_at.map(|closed| closed.saturating_add(self.engine.options.handler_grace()));
        let abandoned = abandon_at.is_some_and(|at| at <= now);
        if abandoned {
            self.running.jobs().for_each(|job| job.interrupt(CLOSED));
        }
        while let Ok(event) = self.events.try_recv() {
            self.note(event);
        }
        self.check_stuck(now);
        if self.stopped_at.is_some() {
            self.watch = None;
        }
        let taking = self.stopped_at.is_none() && !self.leaving;
        if taking {
            self.start_handlers(now);
        } else {
            self.take = None;
        }
        if !taking || self.buffer_expires().is_some_and(|at| at <= now) {
            self.release_buffer();
        }
        self.running.start_renewals(now);
        self.outcomes.flush(self.session.as_ref(), now);
        if let Some(reason) = &self.client_ended {
            self.outcomes.give_up(&self.consumer.log, reason);
        }
        let timeout = self.engine.options.request_timeout;
        let gives_up =
            self.stopped_at.and_then(|stopped| self.outcomes.expire(&self.consumer.log, stopped, timeout, now));
        if taking {
            self.ask(now);
        } else if self.outcomes.unanswered() == 0 && (self.leaving || abandoned || self.stuck.is_some()) {
            self.busy = None;
            if abandoned || self.stuck.is_some() {
                self.awaited = None;
            }
            if let Some(error) = &self.stuck {
                self.consumer.done.set(Err(error.clone())); // the task continues, so that late successes count
            }
        }
        let dues = [self.running.next_due(), self.buffer_expires(), self.outcomes.next_due(now), gives_up];
        dues.into_iter()
            .chain([abandon_at, self.stuck_log_at, Some(self.take_after)])
            .flatten()
            .filter(|&due| due > now)
            .min()
    }

    /// Reports a consumer whose slots are all overdue, or stops it.
    fn check_stuck(&mut self, now: Duration) {
        let Consumer { options, log, selector, .. } = &*self.consumer;
        if self.running.overdue().len() < self.consumer.slots() || self.stuck.is_some() {
            self.stuck_log_at = None;
        } else if options.stop_when_stuck {
            let error = failure(Code::ConsumerStuck, "every handler blocks its thread beyond the timeout");
            self.stuck = Some(error.clone());
            self.fail(error, now);
        } else if self.stuck_log_at.is_none_or(|at| at <= now) {
            log.limited(STUCK.of(selector).count(self.consumer.slots() as u64));
            self.stuck_log_at = Some(now + QUEUE_STUCK_LOG_INTERVAL);
        }
    }

    /// Stops the consumer for good.
    fn fail(&mut self, error: Error, now: Duration) {
        let error = error.named(operation::QUEUE_RECEIVE, &self.consumer.selector);
        self.consumer.log.always(CONSUMER_FAILED.of(&self.consumer.selector).error(&error));
        self.consumer.stopped.set(Err(error.clone()));
        self.engine.state::<Consumers>().failed.set(error);
        self.stopped_at.get_or_insert(now);
    }

    /// Whether a message's overdue runs hold half of the slots.
    fn is_hogging(&self, message: &Reservation) -> bool {
        let runs = self.running.overdue().filter(|run| run.id == message.id && run.route == message.route).count();
        2 * runs >= self.consumer.slots()
    }

    /// Settles a job that is hogging. That uses an attempt, as one more timeout would, but never the last: that is left
    /// to a consumer that starts it.
    fn pass_over(&mut self, message: &Arc<Reservation>) {
        const REASON: &str = "earlier runs of this job have not returned";
        self.consumer.log.always(HANDLER_FAILED.of(&message.route).job(message.id, message.attempt).error(REASON));
        let verdict =
            if message.is_last_attempt() { Verdict::snooze(QUEUE_TIMEOUT_GRACE) } else { Verdict::retry(REASON) };
        self.outcomes.add(Outcome::new(message, verdict, None));
    }

    fn free_slots(&self) -> usize {
        self.consumer.slots() - self.running.jobs().len()
    }

    fn start_handlers(&mut self, now: Duration) {
        while self.free_slots() > 0
            && let Some((delivery, _)) = self.buffer.pop_front()
        {
            if now >= expiry(delivery.reserved_at, delivery.reserved_for) {
                self.release(&delivery);
                continue;
            }
            if self.is_hogging(&delivery.reservation) {
                self.pass_over(&delivery.reservation);
                continue;
            }
            self.started += 1;
            let job = Arc::new(Job::new(&self.consumer, &delivery, self.started, now));
            let message = delivery.into_message(Holder::Consumer(Arc::clone(&job)), &self.queues);
            let (handler, running, ending) = (Arc::clone(&self.handler), Arc::clone(&job), Arc::clone(&job));
            self.engine.spawn(async move { running.run(&*handler, message).await }, move || ending.finish());
            self.running.add(job);
        }
    }

    /// From when the oldest handler counts as slow, so that no message may wait for a slot.
    fn slow_from(&self) -> Option<Duration> {
        self.running.jobs().next().map(|job| job.started + QUEUE_KEEP_AFTER)
    }

    /// When the buffered messages are released for other consumers.
    fn buffer_expires(&self) -> Option<Duration> {
        let waited = self.buffer.front()?.1 + QUEUE_KEEP_AFTER;
        Some(self.slow_from().map_or(waited, |slow| slow.min(waited)))
    }

    fn release_buffer(&mut self) {
        while let Some((delivery, _)) = self.buffer.pop_front() {
            self.release(&delivery);
        }
    }

    fn release_if(&mut self, unwanted: impl Fn(&Reservation) -> bool) {
        for (delivery, arrived) in std::mem::take(&mut self.buffer) {
            if unwanted(&delivery.reservation) {
                self.release(&delivery);
            } else {
                self.buffer.push_back((delivery, arrived));
            }
        }
    }

    fn release(&mut self, delivery: &Delivery) {
        self.outcomes.add(Outcome::new(&delivery.reservation, Verdict::UNSTARTED, None));
    }

    /// Starts a TAKE if none is in flight, and a slot is free or half of the buffer is used.
    fn ask(&mut self, now: Duration) {
        let Some(session) = self.session.as_ref().filter(|_| self.take.is_none() && self.take_after <= now) else {
            return;
        };
        let slow = self.slow_from().is_some_and(|slow| slow <= now);
        let prefetch = if slow { 0 } else { self.consumer.options.prefetch as usize };
        let wanted = (self.free_slots() + prefetch).saturating_sub(self.buffer.len());
        if wanted == 0
            || self.buffer.len() > prefetch / 2
            || self.outcomes.unanswered() as u64 >= SDK_QUEUE_UNSETTLED_MAX
        {
            return;
        }
        let (session, request) = (Arc::clone(session), self.consumer.request(wanted, QUEUE_WAIT_SECS_MAX));
        self.recalled.clear();
        self.take = Some(Box::pin(async move { take(&session, &request).await }));
    }

    fn taken(&mut self, taken: Taken) {
        let now = self.engine.clock().now();
        self.take = None;
        match taken {
            Ok(deliveries) => {
                self.failures = 0;
                for delivery in deliveries {
                    if delivery.reservation.session.is_over() || self.recalled.contains(&delivery.reservation.id) {
                        self.release(&delivery);
                    } else {
                        self.buffer.push_back((delivery, now));
                    }
                }
            }
            Err(error) if error.is_unsent() => {}
            Err(error) if error.passes() || matches!(error.code(), Code::QueueUnauthorized | Code::QueueBadRequest) => {
                self.consumer.log.limited(REQUEST_FAILED.of(&self.consumer.selector).error(error));
                self.take_after = now + self.engine.delay(GAP_BACKOFF, self.failures);
                self.failures = self.failures.saturating_add(1);
            }
            Err(error) if error.code() == Code::ConnClosed => {
                self.consumer.stopped.set(Err(error));
                self.stopped_at = Some(now);
            }
            Err(refusal) => self.fail(refusal, now),
        }
    }
}

/// Waits for a future, or for ever if there is none.
async fn maybe<F: Future>(future: Option<F>) -> F::Output {
    match future {
        Some(future) => future.await,
        None => pending().await,
    }
}
