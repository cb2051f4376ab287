//! Stores the values and failures of a scope's steps through any outage, and sends the
//! entries of its calls.

use std::sync::Arc;

use super::journal::Begun;
use super::scope::Scope;
use crate::base::error::Error;
use crate::base::operation::Operation;
use crate::generated::defaults::RETRY_BACKOFF;
use crate::generated::errors::{Code, Outcome};
use crate::generated::queue::{QueueSetStepReply, QueueSetStepRequest, QueueStepCall};
use crate::generated::session::capability::FLOW_JOURNAL;
use crate::queue::send::resending;
use crate::queue::uploads::WhenFull;
use crate::transfer::values::{LargeValue, Offer, fetch_into, is_large, needs_new_upload};

impl Scope {
    /// Sends a request, which is told whether the broker has the capability `flow_journal`.
    pub(super) async fn with_journal<T, F: Future<Output = Result<T, Error>>>(
        &self,
        send: impl Fn(bool) -> F,
    ) -> Result<T, Error> {
        let mut has_journal = self.engine().can_send(0, FLOW_JOURNAL);
        loop {
            match send(has_journal).await {
                // The client has meanwhile reconnected to another broker.
                Err(error) if has_journal && error.code() == Code::ConnUnsupported => has_journal = false,
                result => return result,
            }
        }
    }

    /// Resends the entries of running functions in each new session, because a failover may have lost them. It never
    /// returns.
    pub(super) async fn resend_entries(&self) {
        let mut session = Arc::clone(&self.job.reservation.session);
        loop {
            session.ended.wait().await;
            session = self.engine().next_session().await;
            if !session.can(FLOW_JOURNAL) {
                continue;
            }
            for Begun { step, entry, shield } in self.view(|state| state.journal.begun.clone()).into_values() {
                // The request that stores the function's result carries the entry again, and meets any lasting error.
                let _ = self.ask_step(&step, Some(&entry), shield, false).await;
            }
        }
    }

    /// Sends `SET_STEP` or `FAIL_STEP`, and resends it until the broker answers or the delivery ends, because the
    /// step's work is done. An error response is never resent, so a full quota cannot stall the handler.
    pub(super) async fn send_until_answered<R: Operation + Clone>(&self, request: R) -> Result<R::Reply, Error> {
        let engine = self.engine();
        let is_unanswered = |error: &Error| error.is_transient() && !error.from_broker();
        let mut result = resending(engine, request.clone(), 0).await;
        let mut failures = 0_u32;
        while result.as_ref().is_err_and(is_unanswered) {
            let resend = async {
                engine.pause(engine.delay(RETRY_BACKOFF, failures)).await?;
                resending(engine, request.clone(), 0).await
            };
            tokio::select! {
                biased;
                () = self.job.concluded() => break,
                resent = Box::pin(resend) => result = resent.map_err(|error| error.but(Outcome::Unknown)),
            }
            failures = failures.saturating_add(1);
        }
        result
    }

    /// Makes a value ready to be stored, by uploading a large one.
    pub(super) async fn offer_value(&self, bytes: Vec<u8>) -> Result<Offer, Error> {
        let file = if is_large(&bytes) { Some(self.holder.upload(&bytes, WhenFull::Repeat).await?) } else { None };
        Ok(Offer { bytes, file })
    }

    /// Returns a `SET_STEP` without its value.
    pub(super) fn set_step_request(
        &self,
        step: &str,
        entry: Option<&QueueStepCall>,
        has_journal: bool,
    ) -> QueueSetStepRequest {
        QueueSetStepRequest {
            route: self.route().to_owned(),
            message_id: self.job.reservation.id,
            name: step.to_owned(),
            call: entry.filter(|_| has_journal).cloned(),
            generation: self.generation.filter(|_| has_journal),
            ..Default::default()
        }
    }

    /// Sends `SET_STEP`, and returns its reply with the stored value inline.
    pub(super) async fn set_step(
        &self,
        step: &str,
        mut offer: Offer,
        entry: Option<&QueueStepCall>,
    ) -> Result<QueueSetStepReply, Error> {
        let mut failures = 0_u32;
        let mut reply = loop {
            let send =
                |has_journal| self.send_until_answered(offer.within(&self.set_step_request(step, entry, has_journal)));
            match self.with_journal(send).await {
                Err(error) if offer.file.is_some() && needs_new_upload(&error) => {
                    self.holder.pause_before_upload(error, failures).await?;
                }
                result => break result?,
            }
            offer = self.offer_value(offer.bytes).await?;
            failures = failures.saturating_add(1);
        };
        offer.restore(&mut reply);
        self.fetch_into(step, &mut reply).await.map(|()| reply)
    }

    /// Replaces the file that a reply names for a step with its bytes.
    pub(super) async fn fetch_into(&self, step: &str, record: &mut impl LargeValue) -> Result<(), Error> {
        if record.file().is_none() {
            return Ok(());
        }
        let fetched = Box::pin(fetch_into(self.engine(), self.route(), record)).await;
        fetched.inspect_err(|error| self.job.interruptions.note_failed_fetch(step, error))
    }
}
