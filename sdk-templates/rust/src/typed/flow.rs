//! The public API of a flow's scope, which gives its values their types.

use std::fmt::{self, Display};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{Codec, invalid_payload, step_subject};
use super::flow_value::{decode, encode, encode_body};
use super::queue::StepJob;
use crate::base::error::{Error, with_causes};
use crate::core::method::decode_instant;
use crate::core::options::Failure;
use crate::generated::methods::{QueueJobState, QueueParent};
use crate::generated::names::operation::QUEUE_PROCESS;
use crate::generated::options::StepOptions;
use crate::queue::flow::cancel::FlowCancelled;
use crate::queue::flow::failure::StepFailed;
use crate::queue::flow::restart::RESTART;
use crate::queue::flow::scope::{Ended, Scope};
use crate::queue::flow::step::Encode;
use crate::queue::flow::wait::Limit;
use crate::queue::message::{EncodeBody, QueueMessage};

type Decode<'a, T> = &'a (dyn Fn(&[u8]) -> Result<T, Failure> + Sync);

impl QueueMessage {
    /// Runs a flow, and returns the result of its code. It needs the default feature `typed`.
    ///
    /// The handler runs again from the top after each suspension or failure. In every run, the calls of the [`Flow`]
    /// return the same results in the same order, so put all effects into its steps.
    ///
    /// ```no_run
    /// # use std::time::Duration;
    /// # async fn pay(order: &[u8]) -> std::io::Result<String> { Ok(String::new()) }
    /// # async fn ship(charge: &str) -> std::io::Result<()> { Ok(()) }
    /// async fn order(job: fitzwire::QueueMessage) -> anyhow::Result<()> {
    ///     job.flow(async |flow| {
    ///         let charge = flow.step("charge", || pay(&job.body)).await?;
    ///         flow.sleep("cool-off", Duration::from_secs(3600)).await;
    ///         flow.step("ship", || ship(&charge)).await?;
    ///         Ok(())
    ///     })
    ///     .await
    /// }
    /// ```
    ///
    /// # Errors
    ///
    /// The code's own. If the handler fails with a [`StepFailed`], also as a source or as part of a message, the job
    /// has failed an attempt. It becomes a dead letter instead if the error was final, the step has used its own
    /// `attempts`, or the flow has acted on the failure.
    ///
    /// After a graceful cancel outside any [`cancellable`](Flow::cancellable), the code is dropped and this fails with
    /// `queue.job_cancelled`. If the handler fails with that error or succeeds, the job ends as cancelled.
    ///
    /// Any other trouble *ends* the scope. No call returns any more, running steps get 30 seconds
    /// (`queue_failure_join_max`) to store their values, the code is dropped, and this fails with the cause:
    ///
    /// - `config.invalid` for a call that is invalid or could not be replayed. The job becomes a dead letter that says
    ///   what to write, whatever the handler returns.
    /// - A transient error of a request. The job runs again after 5 seconds (`queue_step_pause`) without using an
    ///   attempt, whatever the handler returns.
    /// - `config.invalid` if the run *diverges*: it does not repeat a call of an earlier run, as after a step was
    ///   renamed or has become a send. No new function has begun. The job is delayed without using an attempt, until a
    ///   rollback or a handler with [`patched`](Flow::patched), [`added`](StepOptions::added) or
    ///   [`removed`](Flow::removed) continues it. If the code has failed before such a call, this fails with the code's
    ///   own error, and the job is delayed too.
    /// - `job.suspended` if a [stopping worker](crate::Client::run_until_signal) hands the job over. Running steps then
    ///   get an hour (`queue_wait_join_max`), and the job is released, whatever the handler returns.
    /// - `payload.invalid` for a stored value that does not decode, `handle.stale` for a call after the delivery has
    ///   an outcome, or another error of a request.
    ///
    /// Before any code runs: `config.invalid` for a message of `receive` or a second flow.
    pub async fn flow<T, E: From<Error>>(&self, code: impl AsyncFnOnce(&Flow) -> Result<T, E>) -> Result<T, E> {
        let scope = Arc::new(Box::pin(Scope::open(self)).await?);
        let flow = Flow { scope, encode_body: self.encode_body.clone(), shield: false, shielded: OnceLock::new() };
        flow.scope.run(Box::pin(code(&flow))).await
    }
}

/// The steps and waits of a job, inside [`QueueMessage::flow`].
///
/// Only a step can fail, and only because its function has. A suspension drops the handler, and an outage drops the
/// flow's code, so neither can start a compensation. A graceful cancel drops the code inside
/// [`cancellable`](Self::cancellable), which then lets the flow clean up.
///
/// A call begins when it is first polled. The second use of a name is the step `name#2`, so loops need no counter.
/// Steps may run concurrently under different names, as in `try_join!`, and a `select!` of steps has the same winner in
/// every run. No call may begin during a wait or inside a step's function.
///
/// A step returns a new failure only when no other step or send runs, so the code that handles it knows all that it
/// must undo. The other branches of a `try_join!` finish first, and `buffer_unordered` keeps starting items while it
/// has a free slot. A failing step loses a `select!` of steps, unless all fail. A branch that pauses outside a step is
/// not waited for, and calls that the code no longer polls delay the failure by about 3 seconds.
///
/// After a step has failed, the function of a later step or send first waits for those that were running at the
/// failure, so that an undo never overtakes them. Keep polling them, as `join!` does, or drop them, as `try_join!`
/// does. Otherwise the job becomes a dead letter, as when the body of a loop over a buffered stream makes such a call.
///
/// Values are stored as [JSON](super::Json), except that a `Vec<u8>` is stored as it is. `()` ignores a stored value. A
/// `String` also takes text that is not JSON, and an `Option` an empty value.
///
/// A value has at most 16 MiB (`queue_value_bytes_max`). One above 16 KiB (`queue_result_bytes_max`) travels as a
/// file that every later run fetches again.
pub struct Flow {
    scope: Arc<Scope>,
    encode_body: Option<EncodeBody>,
    /// A graceful cancel spares the steps, sends and waits that are made through this value.
    shield: bool,
    /// What [`shielded`](Self::shielded) lends. Its first call makes it.
    shielded: OnceLock<Box<Self>>,
}

impl fmt::Debug for Flow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Flow").field(&self.scope.route()).finish()
    }
}

/// What a [`wait`](Flow::wait) or [`first`](Flow::first) has received.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FlowSignal<T> {
    /// The name that the call was given, without a count.
    pub name: String,
    /// The signal's value. Children have none, so wait for them with `()` or an `Option`.
    pub value: T,
}

impl Flow {
    /// Runs a function unless the step has a result, and returns the stored value, which is decoded also in the first
    /// run. The function is tried 3 times (`flow_step_attempts`) with exponential backoff, and not again after a
    /// [`FinalError`](crate::FinalError). It runs at least once: it runs again if the worker crashes before its value
    /// is stored.
    ///
    /// Dropping this call drops the function, and stores nothing. If the flow then continues, later runs take the same
    /// path, but a timer around the call runs again in each of them. Prefer the option
    /// [`timeout`](StepOptions::timeout).
    ///
    /// A panic in the function fails the job's attempt, as it does anywhere in a handler. No further try follows.
    ///
    /// # Errors
    ///
    /// The last try has failed. Once the flow acts on that, with another call or by succeeding, the failure is stored
    /// and every later run gets it.
    ///
    /// A new failure is returned only when no other step or send runs, so give a timeout to a step that can hang. The
    /// worker logs a warning after 30 seconds (`queue_failure_join_max`), and returns the failure after an hour
    /// (`queue_wait_join_max`).
    pub async fn step<T, E, F>(&self, name: impl AsRef<str>, run: impl FnMut() -> F) -> Result<T, StepFailed>
    where
        T: Serialize + DeserializeOwned + 'static,
        E: Into<Box<dyn std::error::Error + Send + Sync>> + 'static,
        F: Future<Output = Result<T, E>>,
    {
        self.step_with(name, run, StepOptions::default()).await
    }

    /// Is [`step`](Self::step) with its own number of tries, a timeout for each, or the options `added` and
    /// `shield`.
    ///
    /// # Errors
    ///
    /// As [`step`](Self::step).
    pub async fn step_with<T, E, F>(
        &self,
        name: impl AsRef<str>,
        run: impl FnMut() -> F,
        options: StepOptions,
    ) -> Result<T, StepFailed>
    where
        T: Serialize + DeserializeOwned + 'static,
        E: Into<Box<dyn std::error::Error + Send + Sync>> + 'static,
        F: Future<Output = Result<T, E>>,
    {
        self.step_as(name.as_ref(), run, options, &encode, &decode).await
    }

    /// Is [`step_with`](Self::step_with) with another codec than JSON.
    ///
    /// # Errors
    ///
    /// As [`step`](Self::step).
    pub async fn step_with_codec<T, E, F>(
        &self,
        name: impl AsRef<str>,
        codec: impl Codec<T>,
        run: impl FnMut() -> F,
        options: StepOptions,
    ) -> Result<T, StepFailed>
    where
        E: Into<Box<dyn std::error::Error + Send + Sync>> + 'static,
        F: Future<Output = Result<T, E>>,
    {
        self.step_as(name.as_ref(), run, options, &|value| codec.encode(value), &|stored| codec.decode(stored)).await
    }

    /// Runs a function that sends children, unless the step has them. The function must give its argument to the option
    /// `parent` of one send, batch or commit. An empty batch counts. It is tried once, and its error ends the scope.
    pub async fn send<R, F>(&self, name: impl AsRef<str>, run: impl FnOnce(QueueParent) -> F)
    where
        F: Future<Output = Result<R, Error>>,
    {
        let name = name.as_ref();
        Ended::or_pending(self.scope.attend(|number| Box::pin(self.scope.send(number, name, run, self.shield)))).await;
    }

    /// Returns the next [signal](crate::QueueClient::signal) with a name, or after a [`send`](Self::send) with that
    /// name, returns once its children have ended. It returns None after the timeout, which counts from the first run
    /// that reaches this call, is rounded up to milliseconds and is at most 100 years (`queue_flow_wait_ms_max`).
    ///
    /// Until then the job is suspended: the handler is dropped, frees its slot, and gets back its used attempts.
    /// Running steps finish first, for at most an hour (`queue_wait_join_max`). A wait cannot be raced or dropped, so
    /// use its timeout or [`first`](Self::first). A flow with many steps may instead stay in its worker through a short
    /// wait, which saves a replay and starts the worker's timeout again.
    pub async fn wait<T: DeserializeOwned + 'static>(
        &self,
        name: impl AsRef<str>,
        timeout: Option<Duration>,
    ) -> Option<FlowSignal<T>> {
        self.wait_as(name.as_ref(), Limit::Timeout(timeout), &decode).await
    }

    /// Is [`wait`](Self::wait) with another codec than JSON.
    pub async fn wait_with_codec<T>(
        &self,
        name: impl AsRef<str>,
        codec: impl Codec<T>,
        timeout: Option<Duration>,
    ) -> Option<FlowSignal<T>> {
        self.wait_as(name.as_ref(), Limit::Timeout(timeout), &|stored| codec.decode(stored)).await
    }

    /// Is [`wait`](Self::wait) with a timeout that ends at a time on the [job's clock](Self::now). A time in the past
    /// ends it at once.
    pub async fn wait_until<T: DeserializeOwned + 'static>(
        &self,
        name: impl AsRef<str>,
        until: SystemTime,
    ) -> Option<FlowSignal<T>> {
        self.wait_as(name.as_ref(), Limit::Until(until), &decode).await
    }

    /// Is [`wait_until`](Self::wait_until) with another codec than JSON.
    pub async fn wait_until_with_codec<T>(
        &self,
        name: impl AsRef<str>,
        codec: impl Codec<T>,
        until: SystemTime,
    ) -> Option<FlowSignal<T>> {
        self.wait_as(name.as_ref(), Limit::Until(until), &|stored| codec.decode(stored)).await
    }

    /// Suspends the job for a time, as [`wait`](Self::wait) does. A signal with the name wakes it early.
    pub async fn sleep(&self, name: impl AsRef<str>, duration: Duration) {
        self.wait::<()>(name, Some(duration)).await;
    }

    /// Is [`sleep`](Self::sleep) until a time on the [job's clock](Self::now). A time in the past ends it at once.
    pub async fn sleep_until(&self, name: impl AsRef<str>, time: SystemTime) {
        self.wait_until::<()>(name, time).await;
    }

    /// Is [`wait`](Self::wait) for whichever of several signals or sends is done first. The others remain for later
    /// waits.
    pub async fn first<T: DeserializeOwned + 'static>(
        &self,
        names: &[impl AsRef<str>],
        timeout: Option<Duration>,
    ) -> Option<FlowSignal<T>> {
        self.first_as(owned(names), Limit::Timeout(timeout), &decode).await
    }

    /// Is [`first`](Self::first) with another codec than JSON.
    pub async fn first_with_codec<T>(
        &self,
        names: &[impl AsRef<str>],
        codec: impl Codec<T>,
        timeout: Option<Duration>,
    ) -> Option<FlowSignal<T>> {
        self.first_as(owned(names), Limit::Timeout(timeout), &|stored| codec.decode(stored)).await
    }

    /// Is [`first`](Self::first) with a timeout that ends at a time on the [job's clock](Self::now).
    pub async fn first_until<T: DeserializeOwned + 'static>(
        &self,
        names: &[impl AsRef<str>],
        until: SystemTime,
    ) -> Option<FlowSignal<T>> {
        self.first_as(owned(names), Limit::Until(until), &decode).await
    }

    /// Is [`first_until`](Self::first_until) with another codec than JSON.
    pub async fn first_until_with_codec<T>(
        &self,
        names: &[impl AsRef<str>],
        codec: impl Codec<T>,
        until: SystemTime,
    ) -> Option<FlowSignal<T>> {
        self.first_as(owned(names), Limit::Until(until), &|stored| codec.decode(stored)).await
    }

    /// Returns the time on the job's clock when a run first made this call, in whole milliseconds. That clock is the
    /// broker's time plus what a test has skipped. The time is stored as the step `clock:now`, so every run gets the
    /// same. A graceful cancel does not end this call.
    pub async fn now(&self) -> SystemTime {
        Ended::or_pending(Box::pin(async {
            let stored = self.scope.attend(|number| Box::pin(self.scope.now(number))).await?;
            self.decoded(step_subject(&stored.step), decode(&stored.value)).map(decode_instant)
        }))
        .await
    }

    /// Lets the flow begin again with a new body and without its steps, so that it can live for ever. It never returns:
    /// running steps finish first, as before a [`wait`](Self::wait), and the handler is then dropped.
    ///
    /// The job keeps its ID, headers, unique key, clock and the signals that it has not taken, and gets back its used
    /// attempts. It becomes a dead letter instead if one of its children is unfinished or a dead letter.
    ///
    /// If a [typed handle](super::Queue) consumes the job, the body must have the type of that handle's jobs, and its
    /// codec encodes it. Otherwise bytes and strings stay as they are, and any other value is JSON. The encoded body
    /// must fit one request, which has at most 64 KiB.
    pub async fn restart<T: Serialize + 'static>(&self, body: T) -> ! {
        let encoded = self.encode_body.as_ref().map_or_else(|| encode_body(&body), |encode| encode(&body));
        self.restart_as(encoded).await
    }

    /// Is [`restart`](Self::restart) with a given codec, for a body that does not implement `Serialize`.
    pub async fn restart_with_codec<T>(&self, codec: impl Codec<T>, body: T) -> ! {
        let encoded = codec.encode(&body);
        self.restart_as(encoded).await
    }

    /// Runs a part of the flow that a graceful cancel may end, and returns its output. The clean-up follows this call.
    ///
    /// A graceful cancel drops the functions of running steps, and ends the current or next step, send or wait. That
    /// call does not return. Instead, the code inside the nearest `cancellable` is dropped, and later calls run
    /// normally. A step with the option [`shield`](StepOptions::shield) is never cancelled, and finishes first. Make
    /// the calls of the clean-up on the [`shielded`](Self::shielded) flow, because the cancel may arrive only then.
    ///
    /// ```no_run
    /// # use fitzwire::Flow;
    /// # async fn think() -> std::io::Result<()> { Ok(()) }
    /// # async fn close() -> std::io::Result<()> { Ok(()) }
    /// # async fn agent(flow: &Flow) -> anyhow::Result<()> {
    /// let outcome = flow.cancellable(flow.step("think", think)).await;
    /// flow.shielded().step("close", close).await?;
    /// outcome??;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// A call of the code was cancelled, in this run or an earlier one. The job then ends as cancelled, whether its
    /// handler succeeds or fails with this error.
    pub async fn cancellable<T>(&self, code: impl Future<Output = T>) -> Result<T, FlowCancelled> {
        self.scope.cancellable(code).await
    }

    /// Returns the same flow, with steps, sends and waits that a graceful cancel does not end. It does not cancel the
    /// children of those sends either. The cancel reaches the next call without a shield, and if there is none, the job
    /// completes. This sends nothing, and works inside and after [`cancellable`](Self::cancellable).
    ///
    /// A shielded wait still ends if the cancel ends a call that runs concurrently, because no clean-up could begin
    /// during the wait.
    ///
    /// ```no_run
    /// # use std::time::Duration;
    /// # async fn think() -> std::io::Result<()> { Ok(()) }
    /// # async fn flush() -> std::io::Result<()> { Ok(()) }
    /// # async fn agent(flow: &fitzwire::Flow) -> anyhow::Result<()> {
    /// let outcome = flow.cancellable(flow.step("think", think)).await;
    /// let safe = flow.shielded();
    /// safe.step("flush", flush).await?;
    /// safe.wait::<()>("flushed", Some(Duration::from_secs(60))).await;
    /// outcome??;
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn shielded(&self) -> &Self {
        if self.shield {
            return self;
        }
        self.shielded.get_or_init(|| {
            let (scope, encode_body) = (Arc::clone(&self.scope), self.encode_body.clone());
            Box::new(Self { scope, encode_body, shield: true, shielded: OnceLock::new() })
        })
    }

    /// Returns the children of the last [`send`](Self::send) with a name, in the order of sending, with their states
    /// and results. Wait for them first. It needs await or consume access to their queues.
    pub async fn results<R: DeserializeOwned + 'static>(&self, name: impl AsRef<str>) -> Vec<StepJob<R>> {
        self.results_as(name.as_ref(), &decode).await
    }

    /// Is [`results`](Self::results) with another codec than JSON.
    pub async fn results_with_codec<R>(&self, name: impl AsRef<str>, codec: impl Codec<R>) -> Vec<StepJob<R>> {
        self.results_as(name.as_ref(), &|stored| codec.decode(stored)).await
    }

    /// Returns whether this job takes the code that a deploy has added here. That is false for a job that had passed
    /// this point before the deploy. The first answer is stored as the step `patch:NAME`, so all runs and all calls
    /// with that name agree.
    ///
    /// ```no_run
    /// # async fn scan() -> std::io::Result<()> { Ok(()) }
    /// # async fn ingest(flow: &fitzwire::Flow) -> Result<(), fitzwire::StepFailed> {
    /// if flow.patched("scan").await {
    ///     flow.step("scan", scan).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn patched(&self, name: impl AsRef<str>) -> bool {
        let name = name.as_ref();
        Ended::or_pending(Box::pin(async {
            let stored = self.scope.attend(|number| Box::pin(self.scope.patched(number, name))).await?;
            self.decoded(step_subject(&stored.step), decode(&stored.value))
        }))
        .await
    }

    /// Stands where a deploy has removed a call, so that jobs which have made that call continue. It counts as one use
    /// of the name, and neither waits nor stores anything.
    ///
    /// The name is that of a step, a wait, a sleep, or a send with its wait. After a send, it stands for the wait
    /// alone. A removed [`patched`](Self::patched) is `patch:NAME`, and a removed [`first`](Self::first) is `first:`
    /// and the smallest of its names. Do not wait for the name afterwards, because the removed call would get the
    /// signal.
    pub fn removed(&self, name: impl AsRef<str>) {
        let _ = self.scope.removed(name.as_ref()); // an invalid call has ended the scope, which reports it
    }

    async fn step_as<T, E: Into<Failure> + 'static, F: Future<Output = Result<T, E>>>(
        &self,
        name: &str,
        run: impl FnMut() -> F,
        mut options: StepOptions,
        encode: Encode<'_, T>,
        decode: Decode<'_, T>,
    ) -> Result<T, StepFailed> {
        options.shield |= self.shield;
        Ended::or_pending(Box::pin(async {
            match self.scope.attend(|number| Box::pin(self.scope.step(number, name, run, encode, options))).await? {
                Ok(stored) => self.decoded(step_subject(&stored.step), decode(&stored.value)).map(Ok),
                Err(failed) => Ok(Err(failed)),
            }
        }))
        .await
    }

    async fn restart_as(&self, body: Result<Vec<u8>, Failure>) -> ! {
        let _ended = match body {
            Ok(body) => Box::pin(self.scope.restart(body)).await,
            Err(problem) => {
                let problem = with_causes(&*problem);
                Err(self.scope.reject(Some(RESTART), format_args!("has a body that cannot be stored: {problem}")))
            }
        };
        std::future::pending().await
    }

    async fn wait_as<T>(&self, name: &str, limit: Limit, decode: Decode<'_, T>) -> Option<FlowSignal<T>> {
        Ended::or_pending(Box::pin(async {
            let Some(stored) = self.scope.wait(name, limit, self.shield).await? else { return Ok(None) };
            let value = self.decoded(step_subject(&stored.step), decode(&stored.value))?;
            Ok(Some(FlowSignal { name: name.to_owned(), value }))
        }))
        .await
    }

    async fn first_as<T>(&self, names: Vec<String>, limit: Limit, decode: Decode<'_, T>) -> Option<FlowSignal<T>> {
        Ended::or_pending(Box::pin(async {
            let Some((index, stored)) = self.scope.first(&names, limit, self.shield).await? else { return Ok(None) };
            let value = self.decoded(step_subject(&stored.step), decode(&stored.value))?;
            Ok(Some(FlowSignal { name: names[index].clone(), value }))
        }))
        .await
    }

    async fn results_as<R>(&self, name: &str, decode: Decode<'_, R>) -> Vec<StepJob<R>> {
        Ended::or_pending(Box::pin(async {
            let children = self.scope.attend(|number| Box::pin(self.scope.results(number, name))).await?;
            let mut jobs = Vec::with_capacity(children.len());
            for raw in children {
                let has_result = raw.state == QueueJobState::Completed && !raw.result.is_empty();
                let result = has_result.then(|| decode(&raw.result)).transpose();
                let result = self.decoded(format!("the result of job {}", raw.id), result)?;
                jobs.push(StepJob { result, raw });
            }
            Ok(jobs)
        }))
        .await
    }

    /// Ends the scope if a value has not decoded.
    fn decoded<T>(&self, subject: impl Display, value: Result<T, Failure>) -> Result<T, Ended> {
        value.map_err(|problem| {
            self.scope.end(invalid_payload(subject, problem).named(QUEUE_PROCESS, self.scope.route()))
        })
    }
}

fn owned(names: &[impl AsRef<str>]) -> Vec<String> {
    names.iter().map(|name| name.as_ref().to_owned()).collect()
}
