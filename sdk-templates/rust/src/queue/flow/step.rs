//! Tries a step's function, or returns what an earlier run has stored.

use std::time::Duration;

use tracing::{Instrument, Span};

use super::call::{Call, Kind};
use super::cancel::is_cancelled;
use super::failure::{FailedTry, StepFailed};
use super::names::Names;
use super::order::Write;
use super::scope::{Ended, NewFailure, Scope};
use crate::base::error::with_causes;
use crate::core::options::Failure;
use crate::core::spans::{error_type, record_error};
use crate::generated::defaults::{FLOW_STEP_ATTEMPTS, FLOW_STEP_BACKOFF};
use crate::generated::errors::Code;
use crate::generated::options::StepOptions;
use crate::generated::queue::{QueueStep, QueueStepState};
use crate::queue::traces::Traces;
use crate::transfer::values::{LargeValue, check_value};

/// The value of a step, or of a wait.
pub(crate) struct Stored {
    /// The counted name.
    pub step: String,
    pub value: Vec<u8>,
}

pub(crate) type Encode<'a, T> = &'a (dyn Fn(&T) -> Result<Vec<u8>, Failure> + Sync);

pub(super) fn has_value(step: &QueueStep) -> bool {
    step.value.is_some() || step.value_file.is_some()
}

impl Scope {
    pub async fn step<T, E: Into<Failure> + 'static, F: Future<Output = Result<T, E>>>(
        &self,
        number: usize,
        name: &str,
        run: impl FnMut() -> F,
        encode: Encode<'_, T>,
        options: StepOptions,
    ) -> Result<Result<Stored, StepFailed>, Ended> {
        options.check().map_err(|error| self.reject(Some(name), format_args!("has a bad option: {}", error.text())))?;
        let kind = if options.added { Kind::Added } else { Kind::Plain };
        self.run_step(Call::begin(self, number, name, Names::begin_step, kind)?, run, encode, options).await
    }

    pub(super) async fn run_step<T, E: Into<Failure> + 'static, F: Future<Output = Result<T, E>>>(
        &self,
        mut call: Call<'_>,
        mut run: impl FnMut() -> F,
        encode: Encode<'_, T>,
        options: StepOptions,
    ) -> Result<Result<Stored, StepFailed>, Ended> {
        call.shield |= options.shield;
        if let Some(result) = self.replay_step(&mut call).await? {
            return Ok(result);
        }
        let default = self.job.reservation.max_attempts.map_or(FLOW_STEP_ATTEMPTS, |max| max.min(FLOW_STEP_ATTEMPTS));
        let attempts = if options.attempts == 0 { default } else { options.attempts };
        let mut tries = 0;
        loop {
            tries += 1;
            let Some(tried) = self.try_once(&call, tries, &mut run, encode, options.timeout).await? else {
                return Err(call.cancel().await);
            };
            let failed = match tried {
                Ok(value) => {
                    let write = Write::Value { step: call.step.clone(), value, entry: call.entry.clone() };
                    let value = call.store(write).await?;
                    return Ok(Ok(self.return_value(&call, value)));
                }
                Err(failed) => failed,
            };
            self.check()?;
            if failed.is_final || tries >= attempts {
                return self.return_failure(&mut call, failed, options.attempts > 0).await.map(Err);
            }
            let pause = self.engine().delay(FLOW_STEP_BACKOFF, tries - 1);
            self.unless_cancelled(call.shield, self.engine().clock().at_most(pause, self.ended.wait())).await;
            self.check()?;
            if self.is_stopping() {
                call.read_before_function().await?;
            }
        }
    }

    /// Tries a step's function once, in its span. None: a graceful cancel has ended the try, or has come before it.
    async fn try_once<T, E: Into<Failure> + 'static, F: Future<Output = Result<T, E>>>(
        &self,
        call: &Call<'_>,
        number: u32,
        run: &mut impl FnMut() -> F,
        encode: Encode<'_, T>,
        timeout: Duration,
    ) -> Result<Option<Result<Vec<u8>, FailedTry>>, Ended> {
        if !call.shield && self.is_cancelling() {
            return Ok(None);
        }
        let held = &self.job.reservation;
        let span = match call.kind {
            Kind::Patch { .. } => Span::none(),
            _ => self.engine().step_span(&held.route, (held.id, held.attempt), &call.step, number),
        };
        let function = self.function(Box::pin(async { run().await }).instrument(span.clone()));
        let timed = async {
            if timeout.is_zero() {
                Some(function.await)
            } else {
                self.engine().clock().at_most(timeout, function).await
            }
        };
        let Some(result) = self.unless_cancelled(call.shield, timed).await else {
            record_error(&span, Code::QueueJobCancelled.as_str());
            return Ok(None);
        };
        let failed = match result.transpose()? {
            Some(Ok(value)) => return self.check_encoded(&call.step, encode(&value)).map(|value| Some(Ok(value))),
            Some(Err(error)) => FailedTry::new(error),
            None => FailedTry::timed_out(timeout),
        };
        record_error(&span, failed.source.as_ref().map_or(Code::RequestTimeout.as_str(), |source| error_type(source)));
        Ok(Some(Err(failed)))
    }

    fn check_encoded(&self, step: &str, encoded: Result<Vec<u8>, Failure>) -> Result<Vec<u8>, Ended> {
        let reject = |problem| self.reject(Some(step), format_args!("has a value that cannot be stored: {problem}"));
        let value = encoded.map_err(|problem| reject(with_causes(&*problem)))?;
        check_value(&value).map_err(reject)?;
        Ok(value)
    }

    /// Returns a step's stored result in its turn, or None if its function has to run.
    pub(super) async fn replay_step(&self, call: &mut Call<'_>) -> Result<Option<Result<Stored, StepFailed>>, Ended> {
        let (position, step) = match self.listed.get(&call.step).filter(|(_, step)| step.closed == Some(true)) {
            Some((position, step)) => (Some(*position), Some(step.clone())),
            None => (None, call.prepare().await?),
        };
        if let Some(step) = step.as_ref().filter(|step| is_cancelled(step)) {
            return Err(call.replay_cancellation(position, step.failure.clone()).await);
        }
        if let Some(file) = step.as_ref().and_then(LargeValue::file) {
            let value = call.fetch_in_turn(position, file).await?;
            return Ok(Some(Ok(self.return_value(call, value))));
        }
        match step {
            Some(QueueStep { value: Some(value), .. }) => {
                call.take_turn(position).await?;
                Ok(Some(Ok(self.return_value(call, value))))
            }
            Some(QueueStep { failure: Some(failure), .. }) if failure.abandoned => {
                Err(call.replay_abandoned(&failure).await)
            }
            Some(QueueStep { failure: Some(failure), .. }) => {
                call.take_turn(position).await?;
                let error = StepFailed::new(&call.step, failure);
                self.update(|state| {
                    state.replayed.push(error.clone());
                    state.begun_before_failure = state.begun;
                    state.last_step = Some(call.step.clone());
                });
                Ok(Some(Err(error)))
            }
            Some(step) if step.jobs > 0 || step.state != QueueStepState::Open => Err(self.meet_other_kind(&call.step)),
            _ => Ok(None),
        }
    }

    pub(super) fn return_value(&self, call: &Call<'_>, value: Vec<u8>) -> Stored {
        self.update(|state| state.last_step = Some(call.step.clone()));
        Stored { step: call.step.clone(), value }
    }

    /// Returns a new failure once no other call is busy, and keeps it until the scope's code acts on it.
    async fn return_failure(
        &self,
        call: &mut Call<'_>,
        mut failed: FailedTry,
        has_own_attempts: bool,
    ) -> Result<StepFailed, Ended> {
        failed.failure.ran_for = call.ran_for();
        call.hold_failure().await?;
        let (error, is_permanent) = (StepFailed::new(&call.step, failed.failure), failed.is_final || has_own_attempts);
        let traced = failed.source.as_deref().filter(|_| self.job.consumer.options.traces);
        let traces = traced.map_or(Traces::NONE, |source| Traces::of_error(source, None));
        self.update(|state| {
            let follows = state.last_step.replace(call.step.clone());
            state.begun_before_failure = state.begun;
            state.failures.push(NewFailure {
                call: call.number,
                error: error.clone(),
                follows,
                entry: call.entry.clone(),
                source: failed.source,
                traces,
                is_permanent,
                is_cancellation: false,
            });
        });
        Ok(error)
    }
}
