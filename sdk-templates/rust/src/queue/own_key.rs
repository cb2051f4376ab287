//! Rejects a handler's send with the unique key of its own job, which the broker would drop as a duplicate.

use std::pin::Pin;
use std::sync::Arc;

use super::consumer::Handler;
use super::job::Job;
use super::message::{Holder, QueueMessage, Reservation};
use crate::base::error::{Error, failure};
use crate::commit::client::Commit;
use crate::core::engine::Engine;
use crate::core::options::Failure;
use crate::generated::errors::Code;

tokio::task_local! {
    /// The job and its unique key, while the handler of a job that has one is polled.
    static HANDLING: (Arc<Job>, String);
}

/// Calls a handler, so that its sends are checked.
pub(super) fn call(
    handler: &Handler,
    message: QueueMessage,
) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + Send>> {
    match &message.holder {
        Holder::Consumer(job) if !message.unique.is_empty() => {
            Box::pin(HANDLING.scope((Arc::clone(job), message.unique.clone()), handler(message)))
        }
        _ => handler(message),
    }
}

/// Checks one job that is about to be sent. Another client may have another broker or tenant, so its sends pass.
pub(super) fn check(
    engine: &Arc<Engine>,
    route: &str,
    unique: Option<&str>,
    replace: Option<bool>,
) -> Result<(), Error> {
    let Some(unique) = unique.filter(|_| replace != Some(true)) else { return Ok(()) };
    let is_own = HANDLING.try_with(|(job, own)| {
        own == unique && job.reservation.route == route && Arc::ptr_eq(job.engine(), engine) && !job.is_settled()
    });
    if !is_own.unwrap_or(false) {
        return Ok(());
    }
    let problem = format!("the unique key {unique:?} belongs to this handler's job, so the send would store nothing");
    let advice = "leave it out, or send the successor in the commit that completes the job";
    Err(failure(Code::JobOwnKey, format!("{problem}; {advice}")))
}

/// Checks the sends of a commit, unless it completes the handler's own job and so frees the key.
pub(crate) fn check_commit(
    engine: &Arc<Engine>,
    commit: &Commit,
    completed: Option<&Reservation>,
) -> Result<(), Error> {
    let is_own = |done| HANDLING.try_with(|(job, _)| std::ptr::eq(&raw const *job.reservation, done)).unwrap_or(false);
    if completed.is_some_and(|done| is_own(std::ptr::from_ref(done))) {
        return Ok(());
    }
    commit.sends().try_for_each(|(index, send)| {
        let checked = check(engine, &send.route, send.unique.as_deref(), send.replace);
        checked.map_err(|error| error.of_part(index, &send.route))
    })
}
