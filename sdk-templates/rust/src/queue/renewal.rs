//! Renews the reservations of running handlers, and enforces their time limit.
//!
//! A job gets a renewal task only when its first KEEP or its timeout is due. Until then it is an entry in a
//! sorted set, served by the consumer's one timer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::job::Job;
use super::message::Reservation;
use crate::base::expiry::expiry;
use crate::base::logging::REQUEST_FAILED;
use crate::base::operation::Request;
use crate::core::session::{Busy, Session, Work};
use crate::core::spans::background;
use crate::generated::defaults::{QUEUE_RENEW_MAX, QUEUE_TIMEOUT_GRACE, RENEW_FRACTION, RETRY_BACKOFF};
use crate::generated::names::operation;
use crate::generated::queue::QueueKeepRequest;

/// The jobs whose handlers have not returned.
#[derive(Default)]
pub(super) struct Running {
    jobs: BTreeMap<u64, Arc<Job>>,
    /// When each job without a renewal task needs one, and its number.
    young: BTreeSet<(Duration, u64)>,
    /// The numbers of the jobs whose handlers still run after their timeout and the grace period.
    overdue: BTreeSet<u64>,
}

fn young(job: &Job) -> (Duration, u64) {
    (job.renewal_due, job.number)
}

impl Running {
    pub fn add(&mut self, job: Arc<Job>) {
        self.young.insert(young(&job));
        self.jobs.insert(job.number, job);
    }

    pub fn remove(&mut self, number: u64) {
        if let Some(job) = self.jobs.remove(&number) {
            self.young.remove(&young(&job));
            self.overdue.remove(&number);
        }
    }

    pub fn mark_overdue(&mut self, number: u64) {
        if self.jobs.contains_key(&number) {
            self.overdue.insert(number);
        }
    }

    /// Returns the reservations of the overdue jobs.
    pub fn overdue(&self) -> impl ExactSizeIterator<Item = &Reservation> {
        self.overdue.iter().map(|number| &*self.jobs[number].reservation)
    }

    /// Returns the jobs, oldest first.
    pub fn jobs(&self) -> impl ExactSizeIterator<Item = &Arc<Job>> {
        self.jobs.values()
    }

    /// When the next job needs a renewal task.
    pub fn next_due(&self) -> Option<Duration> {
        self.young.first().map(|&(due, _)| due)
    }

    /// Starts the renewal tasks that are due by an instant.
    pub fn start_renewals(&mut self, by: Duration) {
        while self.next_due().is_some_and(|due| due <= by)
            && let Some((_, number)) = self.young.pop_first()
        {
            let job = Arc::clone(&self.jobs[&number]);
            let renewal = Renewal::new(&job);
            job.engine().runtime.clone().spawn(supervise(job, renewal));
        }
    }
}

async fn supervise(job: Arc<Job>, renewal: Renewal) {
    let renewals = async {
        tokio::select! {
            biased;
            () = job.concluded() => {}
            () = pulse(&job) => {}
            () = renewal.run(&job) => job.lose(),
        }
    };
    tokio::select! {
        biased;
        () = job.returned() => {}
        _ = async { tokio::join!(renewals, limit(&job)) } => {}
    }
}

fn renewal_interval(reservation: Duration) -> Duration {
    (reservation / RENEW_FRACTION).min(QUEUE_RENEW_MAX)
}

/// Runs a timer at the pace of the renewals, but also while a KEEP is unanswered, so that no stall goes unnoticed.
async fn pulse(job: &Job) {
    let mut due = job.first_keep;
    loop {
        job.engine().clock().sleep_until(due).await;
        due = job.pulse(renewal_interval(job.consumer.options.reservation));
    }
}

/// Cancels a handler at its timeout, and stops waiting for one that blocks its thread.
async fn limit(job: &Job) {
    let mut times_out = job.may_start().await;
    if times_out == Duration::MAX {
        return;
    }
    let clock = job.engine().clock();
    while clock.now() < times_out {
        clock.sleep_until(times_out).await;
        times_out = job.times_out(); // a flow's stay starts it again
    }
    job.wake();
    // The grace counts from now: after a stall, the handler has had no chance to be dropped yet.
    clock.sleep(QUEUE_TIMEOUT_GRACE).await;
    job.mark_overdue();
}

struct Renewal {
    session: Arc<Session>,
    /// Holds the session open after a GOAWAY, until a KEEP sent after it has succeeded.
    busy: Option<Busy>,
    due: Duration,
}

impl Renewal {
    fn new(job: &Job) -> Self {
        let session = Arc::clone(&job.reservation.session);
        Self { busy: Some(session.busy(Work::Handover)), session, due: job.first_keep }
    }

    /// Renews the reservation, and returns when it may have ended.
    async fn run(mut self, job: &Job) {
        loop {
            let renewed = tokio::select! {
                biased;
                () = job.engine().clock().sleep_until(job.deadline()) => false,
                renewed = self.renew(job) => renewed,
            };
            if !renewed {
                return;
            }
        }
    }

    /// Sends KEEP when it is due, until one succeeds. False: the reservation is lost.
    async fn renew(&mut self, job: &Job) -> bool {
        let (engine, held, reservation) = (job.engine(), &job.reservation, job.consumer.reservation());
        let (route, message_id, token) = (held.route.clone(), held.id, held.token);
        let request =
            QueueKeepRequest { route, message_id, token, reservation: reservation.as_secs(), ..Default::default() };
        let (mut failures, mut leaving) = (0_u32, self.busy.is_none());
        loop {
            tokio::select! {
                biased;
                _ = self.session.ended.wait() => {
                    if !job.is_kept() {
                        return false;
                    }
                    self.session = engine.next_session().await;
                    self.busy = Some(self.session.busy(Work::Handover));
                }
                _ = self.session.leaving.wait(), if !leaving => {}
                () = engine.clock().sleep_until(self.due) => {}
            }
            leaving = self.session.leaving.happened();
            let sent = engine.clock().now();
            let keep = async {
                self.session.require(request.needs())?;
                self.session.exchange(&request).await
            };
            match background(engine.operation(operation::QUEUE_KEEP, &held.route, keep)).await {
                Ok(reply) => {
                    let granted = Duration::from_millis(reply.granted);
                    job.kept_until(expiry(sent, granted));
                    self.due = sent + renewal_interval(granted.min(reservation));
                    if leaving {
                        self.busy = None;
                    }
                    return true;
                }
                Err(_) if self.session.is_over() => {}
                Err(error) => {
                    if !error.passes() {
                        job.undecided().await; // the job's own commit or wait may have ended the reservation
                    }
                    job.consumer.log.limited(REQUEST_FAILED.of(&held.route).error(&error));
                    if !error.passes() {
                        return false;
                    }
                    self.due = engine.clock().now() + engine.delay(RETRY_BACKOFF, failures);
                    failures = failures.saturating_add(1);
                }
            }
        }
    }
}
