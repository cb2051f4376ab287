//! Drives a flow through its sleeps, timeouts and signals in a moment.

use std::collections::BTreeSet;
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::{Duration, SystemTime};

use serde::Serialize;

use crate::base::channel::Updates;
use crate::base::error::{Error, failure};
use crate::client::Client;
use crate::generated::defaults::{FLOW_TEST_POLL, FLOW_TEST_SKIP_MIN, FLOW_TEST_TIMEOUT};
use crate::generated::errors::Code;
use crate::generated::methods::{
    QueueGetOptions, QueueJobRecord, QueueJobState, QueueRescheduleOptions, QueueSignalOptions, QueueStep,
    QueueStepJobsOptions, QueueStepState, QueueStepsOptions, QueueWaitOptions,
};
use crate::generated::session::capability::FLOW_JOURNAL;
use crate::queue::client::QueueClient;

/// The options of [`run_flow`].
#[derive(Clone, Debug)]
pub struct RunFlowOptions {
    /// Each name with its value as JSON, or with the reason why that does not encode.
    signals: Vec<(String, Result<Vec<u8>, String>)>,
    until: Option<String>,
    advance: Option<Duration>,
    timeout: Duration,
}

impl Default for RunFlowOptions {
    fn default() -> Self {
        Self { signals: Vec::new(), until: None, advance: None, timeout: FLOW_TEST_TIMEOUT }
    }
}

impl RunFlowOptions {
    /// Adds signals with a name. Each value is sent as JSON when the job or one of its children waits for that name.
    /// If it waits for several names, it gets the signal that was added first.
    #[must_use]
    pub fn signals(mut self, name: impl AsRef<str>, values: impl IntoIterator<Item = impl Serialize>) -> Self {
        let encode = |value| serde_json::to_vec(&value).map_err(|problem| problem.to_string());
        self.signals.extend(values.into_iter().map(|value| (name.as_ref().to_owned(), encode(value))));
        self
    }

    /// Returns as soon as the job is suspended at this step, such as `approval` or `approval#2`. By default the job
    /// runs to its end.
    #[must_use]
    pub fn until(self, step: impl Into<String>) -> Self {
        Self { until: Some(step.into()), ..self }
    }

    /// Returns instead of skipping more than this time of the job's waits and delays in all, and when the job waits
    /// without a timeout for a signal that was not given. It is for a flow that never ends. By default there is no
    /// limit.
    #[must_use]
    pub fn advance(self, advance: Duration) -> Self {
        Self { advance: Some(advance), ..self }
    }

    /// How long the flow may take in real time. The default is 30 seconds (`flow_test_timeout`).
    #[must_use]
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }
}

/// Drives a job until it has finished or is a dead letter, and returns its record. It needs the default feature
/// `typed`, and the test runs the workers.
///
/// It skips the delays, backoffs and sleeps of the job and its children. A wait gets the next of the given signals with
/// its name. Without one it times out, unless it waits for unfinished children. Times below 250 ms
/// (`flow_test_skip_min`) pass in real time. A job that has already diverged from its earlier runs gets one more run.
/// What it skips moves the [job's clock](crate::Flow::now), and it follows a job through its restarts.
///
/// # Errors
///
/// `request.timeout`, which names each job's state, awaited step and last error; `payload.invalid` for a signal that
/// does not encode; or the error of a request. `config.invalid` if the job has ended without waiting for one of the
/// given names, while a wait or sleep got no signal: that name is probably misspelled. Also `config.invalid`,
/// with the job's last error, if a job diverges.
pub async fn run_flow(
    client: &Client,
    route: impl AsRef<str>,
    id: u64,
    options: RunFlowOptions,
) -> Result<QueueJobRecord, Error> {
    let (route, RunFlowOptions { signals, until, advance, timeout }) = (route.as_ref(), options);
    let mut runner = Runner {
        queue: client.queue(),
        id,
        time_left: advance,
        has_clock: client.queue().0.engine().can_send(0, FLOW_JOURNAL),
        signals: Vec::new(),
        seen: Vec::new(),
        known: BTreeSet::new(),
        awaited: BTreeSet::new(),
        unanswered: false,
    };
    for (name, value) in signals {
        let value = value.map_err(|problem| failure(Code::PayloadInvalid, format!("signal {name:?}: {problem}")))?;
        runner.signals.push((name, value));
    }
    let job = tokio::select! {
        biased;
        // A wait that is parked from the start sees the end of a job that leaves no record.
        job = Box::pin(client.queue().wait(route, id, timeout, QueueWaitOptions::default())) => job?,
        suspended = Box::pin(runner.drive(route, id, until.as_deref())) => return suspended,
    };
    let unused = runner.describe_unused();
    if !is_unfinished(job.state) {
        if let Some(unused) = unused.filter(|_| runner.unanswered) {
            return Err(failure(Code::ConfigInvalid, format!("{}; {unused}", describe(route, &job))));
        }
        return Ok(job);
    }
    let jobs: Vec<_> =
        std::iter::once(describe(route, &job)).chain(runner.seen.into_iter().skip(1)).chain(unused).collect();
    Err(failure(Code::RequestTimeout, format!("the flow has not ended after {timeout:?}: {}", jobs.join("; "))))
}

/// The routes and IDs of the jobs to look at next, or a break if the run is over.
type Next = ControlFlow<(), Vec<(String, u64)>>;

struct Runner<'a> {
    queue: &'a QueueClient,
    /// The ID of the flow's own job.
    id: u64,
    /// How much of that job's time may yet be skipped, with the option `advance`.
    time_left: Option<Duration>,
    /// Whether the broker gives jobs a clock.
    has_clock: bool,
    /// The signals that have yet to be sent.
    signals: Vec<(String, Vec<u8>)>,
    /// Describes the jobs of the last complete round, beginning with the flow's own.
    seen: Vec<String>,
    /// The routes and IDs of the jobs that it has looked at.
    known: BTreeSet<(String, u64)>,
    /// The names for which a job has waited.
    awaited: BTreeSet<String>,
    /// Whether a wait has got no signal.
    unanswered: bool,
}

impl Runner<'_> {
    /// Describes the given signals for which no job has waited, if there are any.
    fn describe_unused(&self) -> Option<String> {
        let names = self.signals.iter().map(|(name, _)| name);
        let unused: BTreeSet<_> = names.filter(|name| !self.awaited.contains(without_count(name))).collect();
        let (unused, awaited) = (Vec::from_iter(unused), Vec::from_iter(&self.awaited));
        (!unused.is_empty()).then(|| format!("the signals {unused:?} were not used: the flow waited for {awaited:?}"))
    }

    /// Advances a job and its children in rounds. It returns only at the step `until`, or at the limit of `advance`.
    async fn drive(&mut self, route: &str, id: u64, until: Option<&str>) -> Result<QueueJobRecord, Error> {
        loop {
            let (mut jobs, mut seen) = (vec![(route.to_owned(), id)], Vec::new());
            while let Some((route, id)) = jobs.pop() {
                let job = match self.queue.get(&route, id, QueueGetOptions::default()).await {
                    Err(error) if error.code() == Code::QueueResultDropped => continue, // it has finished
                    job => job?,
                };
                if seen.is_empty() && job.state == QueueJobState::Blocked && until == Some(&job.awaited_step) {
                    return Ok(job);
                }
                seen.push(describe(&route, &job));
                match self.advance(&route, &job).await {
                    Ok(Continue(children)) => jobs.extend(children),
                    // The record may be older than the wait, which can have the same name after a restart.
                    Ok(Break(())) => return self.queue.get(&route, id, QueueGetOptions::default()).await,
                    // The job has continued since it was read.
                    Err(error) if matches!(error.code(), Code::QueueMessageNotFound | Code::QueueMessageNotWaiting) => {
                    }
                    Err(error) => return Err(error),
                }
            }
            self.seen = seen;
            tokio::time::sleep(FLOW_TEST_POLL).await;
        }
    }

    /// Ends a job's delay or wait, which would last until a time. It breaks instead if that exceeds `advance`.
    async fn skip(&mut self, route: &str, id: u64, until: Option<SystemTime>, is_wait: bool) -> Result<Next, Error> {
        let skipped = until.and_then(|until| until.duration_since(SystemTime::now()).ok()).unwrap_or_default();
        let counts = id == self.id;
        if counts && self.time_left.is_some_and(|left| skipped > left) {
            return Ok(Break(()));
        }
        let options = QueueRescheduleOptions::default().end_wait(is_wait).advance_clock(self.has_clock);
        self.queue.reschedule(route, id, options).await?;
        if counts {
            self.time_left = self.time_left.map(|left| left.saturating_sub(skipped));
        }
        Ok(Continue(Vec::new()))
    }

    /// Ends what a job waits for, or returns the unfinished jobs that it waits for.
    async fn advance(&mut self, route: &str, job: &QueueJobRecord) -> Result<Next, Error> {
        let is_delayed = job.state == QueueJobState::Delayed;
        let has_diverged = is_delayed && job.waits.iter().any(|wait| wait.cause == "diverged");
        if !self.known.insert((route.to_owned(), job.id)) && has_diverged {
            return Err(failure(Code::ConfigInvalid, format!("job {} of {route}: {}", job.id, job.last_error)));
        }
        if has_diverged || is_delayed && is_far(job.ready_at) {
            return self.skip(route, job.id, job.ready_at, false).await;
        }
        if job.state != QueueJobState::Blocked || job.awaited_step.is_empty() {
            return Ok(Continue(Vec::new()));
        }
        let steps = collect(self.queue.steps(route, job.id, QueueStepsOptions::default().omit_values(true))).await?;
        let is_open = |step: &QueueStep| step.state == QueueStepState::Open;
        let Some(awaited) = steps.iter().find(|step| step.name == job.awaited_step && is_open(step)) else {
            return Ok(Continue(Vec::new()));
        };
        let names = if awaited.any.is_empty() { std::slice::from_ref(&awaited.name) } else { &awaited.any };
        let named: Vec<_> = steps.iter().filter(|step| names.contains(&step.name)).collect();
        if !named.iter().copied().all(is_open) {
            return Ok(Continue(Vec::new())); // the broker is about to wake it
        }
        let sends: Vec<_> = named.into_iter().filter(|step| step.jobs > 0).map(|step| &step.name).collect();
        let others: Vec<_> = names.iter().filter(|step| !sends.contains(step)).collect();
        self.awaited.extend(others.iter().map(|step| without_count(step).to_owned()));
        let takes = |signal: &str| others.iter().any(|step| *step == signal || without_count(step) == signal);
        if let Some(index) = self.signals.iter().position(|(name, _)| takes(name)) {
            let (name, value) = self.signals.remove(index);
            self.queue.signal(route, job.id, name, value, QueueSignalOptions::default()).await?;
            return Ok(Continue(Vec::new()));
        }
        self.unanswered |= !others.is_empty();
        if sends.is_empty() && is_far(awaited.deadline) {
            return self.skip(route, job.id, awaited.deadline, true).await;
        }
        if sends.is_empty() && awaited.deadline.is_none() && job.id == self.id && self.time_left.is_some() {
            return Ok(Break(()));
        }
        let mut children = Vec::new();
        for step in sends {
            let jobs = collect(self.queue.step_jobs(route, job.id, step, QueueStepJobsOptions::default())).await?;
            children.extend(jobs.into_iter().filter(|job| is_unfinished(job.state)).map(|job| (job.route, job.id)));
        }
        Ok(Continue(children))
    }
}

async fn collect<T>(mut pages: Updates<Result<T, Error>>) -> Result<Vec<T>, Error> {
    let mut items = Vec::new();
    while let Some(item) = pages.next().await {
        items.push(item?);
    }
    Ok(items)
}

/// Returns `name` for the steps `name`, `name#2`, `name#3` and so on.
fn without_count(step: &str) -> &str {
    step.rsplit_once('#').filter(|(_, count)| count.parse::<u32>().is_ok()).map_or(step, |(name, _)| name)
}

/// Whether a time is far enough to skip. A nearer one could pass first, and the skip would then end the next wait.
fn is_far(time: Option<SystemTime>) -> bool {
    time.is_some_and(|time| time >= SystemTime::now() + FLOW_TEST_SKIP_MIN)
}

fn is_unfinished(state: QueueJobState) -> bool {
    matches!(state, QueueJobState::Ready | QueueJobState::Delayed | QueueJobState::Blocked | QueueJobState::Running)
}

fn describe(route: &str, job: &QueueJobRecord) -> String {
    let QueueJobRecord { id, state, awaited_step, last_error, .. } = job;
    format!("job {id} of {route} is {state}, with the awaited step {awaited_step:?} and the last error {last_error:?}")
}
