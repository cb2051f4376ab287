//! Stores the values of concurrent steps without waiting for each other's fsync, and keeps their order.
//!
//! The broker executes a session's requests in order. Only the oldest write is polled, so after a lost session the
//! values are resent in the order of their first sending.

use std::collections::VecDeque;
use std::future::pending;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;

use super::order::Written;
use super::scope::Scope;
use crate::base::error::Error;
use crate::base::operation::Request;
use crate::core::session::Session;
use crate::core::session_requests::{Follow, Pending};
use crate::generated::queue::{QueueSetStepReply, QueueSetStepRequest, QueueStepCall};
use crate::generated::session::capability::FLOW_JOURNAL;
use crate::transfer::values::is_large;

/// A value that a function has returned.
pub(super) struct NewValue {
    pub step: String,
    pub value: Vec<u8>,
    pub entry: Option<QueueStepCall>,
    pub answer: oneshot::Sender<Written>,
}

/// The value that the broker has stored, and the way to its call. None: the write has failed or was cancelled.
type Answered = Option<(Vec<u8>, oneshot::Sender<Written>)>;

/// The writes of values that have begun, oldest first.
#[derive(Default)]
pub(super) struct Pipeline<'a> {
    writes: VecDeque<Pin<Box<dyn Future<Output = Answered> + Send + 'a>>>,
    /// The session in which all of them were sent. It is None if the last has yet to be sent.
    session: Option<Arc<Session>>,
}

impl<'a> Pipeline<'a> {
    pub fn is_empty(&self) -> bool {
        self.writes.is_empty()
    }

    /// Whether another value may be added.
    pub fn is_open(&self) -> bool {
        self.is_empty() || self.session.is_some()
    }

    /// Sends a value at once if it can follow the others in their session, and otherwise when they are stored.
    pub async fn add(&mut self, scope: &'a Scope, new: NewValue) {
        let traffic = scope.traffic.begin();
        let follows = |session: &Arc<Session>| self.session.as_ref().is_some_and(|own| Arc::ptr_eq(own, session));
        let session = scope.engine().session().filter(|session| self.writes.is_empty() || follows(session));
        let sent = match &session {
            Some(session) if !is_large(&new.value) => scope.send_value(session, &new).await.ok(),
            _ => None,
        };
        self.session = session.filter(|_| sent.is_some());
        self.writes.push_back(Box::pin(async move {
            let _traffic = traffic;
            scope.store_value(new, sent).await
        }));
    }

    /// Returns when the oldest write has ended, and never if there is none. Dropping this loses nothing.
    pub async fn next(&mut self) -> Answered {
        let Some(oldest) = self.writes.front_mut() else { return pending().await };
        let answered = oldest.await;
        self.writes.pop_front();
        answered
    }
}

impl Scope {
    /// Returns once a value's request has its place in a session's order. After an error it was not sent.
    async fn send_value(&self, session: &Arc<Session>, new: &NewValue) -> Result<Pending, Error> {
        self.engine().refused()?;
        let request = self.set_step_request(&new.step, new.entry.as_ref(), session.can(FLOW_JOURNAL));
        let request = QueueSetStepRequest { value: new.value.clone(), ..request };
        session.require(request.needs())?;
        let pending = session.submit(&request, Follow::Plain).await?;
        pending.sent().await.map(|()| pending)
    }

    /// Stores a value, which may have been sent, unless its call loses a race before that.
    async fn store_value(&self, new: NewValue, sent: Option<Pending>) -> Answered {
        let NewValue { step, value, entry, mut answer } = new;
        let lost = async {
            answer.closed().await;
            if sent.is_some() || self.is_unseen(&step) {
                pending::<()>().await;
            }
        };
        let offer = tokio::select! {
            biased;
            () = lost => return None,
            offer = Box::pin(self.offer_value(value)) => offer,
        };
        let store = async {
            if let Some(reply) = self.first_reply(&step, sent).await? {
                return Ok(reply);
            }
            Box::pin(self.set_step(&step, offer?, entry.as_ref())).await
        };
        match self.engine().operation(QueueSetStepRequest::NAME, self.route(), store).await {
            Ok(reply) if reply.timed_out => self.meet_other_kind(&step),
            Ok(reply) => return Some((reply.value, answer)),
            Err(error) => self.fail(Some(&step), error),
        };
        None
    }

    /// Returns the reply to a value's request. None: the value has to be sent, for the first time or again.
    async fn first_reply(&self, step: &str, sent: Option<Pending>) -> Result<Option<QueueSetStepReply>, Error> {
        let Some(sent) = sent else { return Ok(None) };
        match sent.reply::<QueueSetStepRequest>(Duration::ZERO).await {
            Ok(mut reply) => self.fetch_into(step, &mut reply).await.map(|()| Some(reply)),
            Err(error) if error.is_unsent() || error.is_transient() && !error.from_broker() => Ok(None),
            Err(error) => Err(error),
        }
    }
}
