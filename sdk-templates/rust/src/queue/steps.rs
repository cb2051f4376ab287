//! The checkpoints and children of a job.

use super::message::QueueMessage;
use super::step_call::StepCall;
use crate::base::channel::Updates;
use crate::base::clock::Finally;
use crate::base::error::{Error, invalid};
use crate::core::method::checked;
use crate::generated::bounds::QUEUE_STEP_NAME_BYTES_MAX;
use crate::generated::errors::Code;
use crate::generated::methods::{QueueParent, QueueStepJob, QueueStepJobsOptions};
use crate::generated::names::operation;
use crate::generated::queue::{QueueStepState, QueueStepsRequest};
use crate::transfer::values::check_value;

/// What the function of a [`step`](QueueMessage::step) can return: bytes, a string, or `()` for an empty value.
pub trait IntoStepValue {
    /// Returns the bytes to store.
    fn into_step_value(self) -> Vec<u8>;
}

impl IntoStepValue for () {
    fn into_step_value(self) -> Vec<u8> {
        Vec::new()
    }
}

macro_rules! step_values {
    ($($type:ty),*) => {
        $(impl IntoStepValue for $type {
            fn into_step_value(self) -> Vec<u8> {
                self.into()
            }
        })*
    };
}

step_values!(Vec<u8>, &[u8], String, &str);

impl QueueMessage {
    /// Names a step of this job for the option `parent` of a send, whose jobs then become that step. If the step
    /// exists, the send stores nothing, so a handler that runs again sends no child twice. Each send therefore needs a
    /// name of its own.
    ///
    /// After another [step](Self::step) was interrupted, this cancels the handler as soon as no step is running, and a
    /// send with the result fails with `handle.stale`.
    #[deprecated(since = "0.5.0", note = "use `Flow::send` inside `QueueMessage::flow` (feature `typed`)")]
    #[must_use]
    pub fn as_parent(&self, name: impl AsRef<str>) -> QueueParent {
        let mut parent = QueueParent::new(&self.route, self.id, name.as_ref());
        if let Some(job) = self.holder.job()
            && let Err(rejection) =
                job.interruptions.check_no_scope().and_then(|()| job.interruptions.admit(&parent.step))
        {
            // A handler is dropped only when it yields, which is after a send has written its request.
            parent.step = job.interruptions.reject_parent(rejection);
            job.wake();
        }
        parent
    }

    /// Lists the jobs of a step with their states and results, in the order of sending. Call [`wait`](Self::wait)
    /// first, because this does not wait for them. An unknown step is `queue.bad_request`. It needs await or
    /// consume access to their queues.
    #[must_use]
    pub fn results(&self, name: impl AsRef<str>) -> Updates<Result<QueueStepJob, Error>> {
        let (holder, name) = (self.holder.clone(), name.as_ref().to_owned());
        let mut jobs = self.client.step_jobs(&self.route, self.id, &name, QueueStepJobsOptions::default());
        Updates::lazy(|out| async move {
            while let Some(job) = jobs.next().await {
                out.give(job.inspect_err(|error| StepCall::of(&holder, &name).note_failed_fetch(error))?).await;
            }
            Ok(())
        })
    }

    /// Runs a function unless the job already has a value for this step, stores what it returns, and returns the stored
    /// value. The checkpoint outlasts retries and suspensions. The function runs at least once: it runs again if the
    /// handler ends before its value is stored.
    ///
    /// A handler resends the value through any outage, until it is cancelled. If a request of this call or of a
    /// [`wait`](Self::wait) still fails with a transient error, the step is *interrupted*: until a call with its name
    /// succeeds, any other step or wait fails with `handle.stale`. The job then runs again after 5 seconds without
    /// using an attempt, whatever the handler returns. Only a handler that exceeds its timeout still uses one. The same
    /// follows if a value above 16 KiB (`queue_result_bytes_max`), which travels as a file, cannot be fetched.
    ///
    /// # Errors
    ///
    /// The function's own, after which nothing is stored. Before the function runs: `config.invalid` for a bad name or
    /// a step that has jobs or has timed out, `handle.stale` if this delivery has an outcome, or `conn.unsupported` if
    /// the broker lacks the capability `flows`.
    ///
    /// Also `queue.bad_request` for too many steps (`queue_steps_max`), and after it has run, `config.invalid` above
    /// 16 MiB (`queue_value_bytes_max`) or another error of the request. That limit is 16 KiB if the broker lacks the
    /// capability `job_history`. If a handler fails with one of the first two, its job becomes a dead letter, because a
    /// retry would fail again.
    #[deprecated(since = "0.5.0", note = "use `Flow::step` inside `QueueMessage::flow` (feature `typed`)")]
    pub async fn step<T: IntoStepValue, E: From<Error>, F: Future<Output = Result<T, E>>>(
        &self,
        name: impl AsRef<str>,
        run: impl FnOnce() -> F,
    ) -> Result<Vec<u8>, E> {
        let call = &StepCall::new(self, name.as_ref());
        let step = async move {
            let stored = if let Some(stored) = self.read_step(call).await? {
                stored
            } else {
                let value = call.function(async { run().await }).await?.into_step_value();
                call.request(self.store_step(call, value)).await?
            };
            call.succeeded();
            Ok(stored)
        };
        let _ended = Finally(|| {
            if let Some(job) = self.holder.job().filter(|job| job.interruptions.cancels_handler()) {
                job.wake(); // that cancellation waits for the running steps
            }
        });
        self.holder.reservation().waits.steps.run(Box::pin(step)).await
    }

    /// Returns a step's value, or None if it can still get one.
    async fn read_step(&self, call: &StepCall<'_>) -> Result<Option<Vec<u8>>, Error> {
        let name = call.name;
        checked(operation::QUEUE_STEPS, &self.route, || check_name(name).and_then(|()| call.begin()))?;
        let (route, message_id) = (self.route.clone(), self.id);
        let request = QueueStepsRequest { route, message_id, name: Some(name.to_owned()), ..Default::default() };
        let mut step = call.request(self.client.0.engine().ask(&request)).await?.steps.pop();
        if let Some(step) = &mut step {
            call.fetch_into(step).await?;
        }
        checked(operation::QUEUE_STEPS, &self.route, || {
            self.holder.check_open()?; // a concurrent wait may have suspended the job
            match step {
                Some(step) if step.value.is_some() => Ok(step.value),
                Some(step) if step.timed_out => Err(timed_out(name)),
                // Without a value or a timeout, only an empty list of jobs makes a step done.
                Some(step) if step.jobs > 0 || step.state == QueueStepState::Done => {
                    Err(invalid(format!("step {name:?} has jobs, so it cannot have a value")))
                }
                _ => call.admit().map(|()| None), // a concurrent step may have been interrupted
            }
        })
    }

    /// Offers a value for a step, and returns the one that the broker has stored.
    async fn store_step(&self, call: &StepCall<'_>, value: Vec<u8>) -> Result<Vec<u8>, Error> {
        let name = call.name;
        let engine = self.client.0.engine();
        let run = async {
            check_value(engine, &value).map_err(|problem| invalid(format!("step {name:?}: {problem}")))?;
            let reply = call.store_value(call.offer(value).await?).await?;
            if reply.timed_out { Err(timed_out(name)) } else { Ok(reply.value) }
        };
        engine.operation(operation::QUEUE_SET_STEP, &self.route, run).await.inspect_err(|error| {
            if matches!(error.code(), Code::ConfigInvalid | Code::QueueBadRequest) {
                self.note_unstorable(error);
            }
        })
    }
}

pub(super) fn check_name(name: &str) -> Result<(), Error> {
    if (1..=QUEUE_STEP_NAME_BYTES_MAX).contains(&(name.len() as u64)) {
        return Ok(());
    }
    let limit = format!("1 to {QUEUE_STEP_NAME_BYTES_MAX} bytes (queue_step_name_bytes_max)");
    Err(invalid(format!("the name of a step must have {limit}, not {}", name.len())))
}

fn timed_out(name: &str) -> Error {
    invalid(format!("step {name:?} has timed out, so it cannot have a value"))
}
