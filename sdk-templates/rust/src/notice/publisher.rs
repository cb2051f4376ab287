use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use tokio::task::coop::consume_budget;

use crate::base::codec::{Record, push_record};
use crate::base::error::{Error, failure, invalid, refused, violation};
use crate::base::operation::Request;
use crate::client::{Open, lock};
use crate::generated::bounds::SDK_REFUSALS_MAX;
use crate::generated::errors::Code;
use crate::generated::names::operation;
use crate::generated::notice::NoticePublishRequest;
use crate::generated::routes;
use crate::generated::session::decode_refusal;

/// Publishes and subscribes. Notices are live: delivered at most once, and never stored.
#[derive(Clone)]
pub struct NoticeClient(pub(crate) Arc<Open>);

/// Publishes that the broker has refused.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NoticeRefusal {
    /// Empty when the broker has not named it, or when too many routes were refused (N-13).
    pub route: String,
    /// Why they were refused.
    pub code: Code,
    /// How many.
    pub count: u64,
}

/// What the next flush reports.
#[derive(Default)]
pub(crate) struct Report {
    refusals: Vec<NoticeRefusal>,
    /// A session has ended with unconfirmed publishes.
    pub unsure: bool,
}

impl Report {
    /// Counts the error frame of a PUBLISH (N-11, N-13).
    pub fn refused(&mut self, value: &[u8]) -> Result<(), Error> {
        let refusal = decode_refusal(value).ok_or_else(|| violation("the refusal of a notice"))?;
        let error = refused(NoticePublishRequest::TYPE, NoticePublishRequest::DOMAIN, refusal);
        let (text, code) = (error.text(), error.code());
        let route = text.find(&format!(": {}://", routes::NOTICE.scheme)).map_or("", |at| &text[at + ": ".len()..]);
        let most = usize::try_from(SDK_REFUSALS_MAX).unwrap_or(usize::MAX);
        let known = self.refusals.iter().position(|one| one.route == route && one.code == code);
        let at = known.unwrap_or(self.refusals.len().min(most));
        if at == self.refusals.len() {
            self.refusals.push(NoticeRefusal { route: if at < most { route } else { "" }.to_owned(), code, count: 0 });
        }
        self.refusals[at].count += 1;
        Ok(())
    }
}

impl NoticeClient {
    /// Hands a copy of a notice, bytes or text, to the session. It does not wait for the broker, unless that is far
    /// behind; [`flush`](Self::flush) reports whether it took the notice. Calls that wait keep the order in which they
    /// were first polled. A call that fails or is given up has sent nothing.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad route or a body that is too large; `request.timeout` or `request.overload` when it
    /// cannot wait for a session or for the broker; `conn.closed`.
    pub async fn publish(&self, route: impl AsRef<str>, body: impl AsRef<[u8]>) -> Result<(), Error> {
        let (route, body, core) = (route.as_ref(), body.as_ref(), self.0.core());
        core.operation(operation::NOTICE_PUBLISH, route, async {
            let message = encode(NoticePublishRequest { route: route.to_owned(), body: body.to_vec() })?;
            // It must get in line now, and select! polls nothing in a task that has used up its budget.
            let mut send = pin!(self.send(message));
            if let Poll::Ready(sent) = poll_fn(|context| Poll::Ready(send.as_mut().poll(context))).await {
                return sent;
            }
            core.in_time(send).await
        })
        .await
    }

    /// Sends a PUBLISH behind those that wait, as soon as a session has room for it (N-12).
    async fn send(&self, mut message: Vec<u8>) -> Result<(), Error> {
        let core = self.0.core();
        let mut place = None;
        let _turn = if let Ok(turn) = core.publishing.try_lock() {
            turn
        } else {
            place = match core.session() {
                Some(_) => core.enqueue_connected(message.len())?,
                None => Some(core.enqueue(message.len())?),
            };
            core.wait_for_turn(place.as_ref(), core.clock().now(), core.publishing.lock()).await?
        };
        consume_budget().await; // a loop that never has to wait would keep other tasks from running
        loop {
            core.refused()?;
            if let Some(session) = core.session() {
                match session.publish(&mut message, &mut place).await {
                    Err(error) if error.is_unsent() => continue,
                    result => return result,
                }
            }
            if place.is_none() {
                place = Some(core.enqueue(message.len())?);
            }
            core.next_session().await;
        }
    }

    /// Waits until the broker has taken or refused every notice whose [`publish`](Self::publish) has returned, and
    /// returns the refusals since the last flush. A call that fails or is given up leaves them to the next one.
    ///
    /// # Errors
    ///
    /// `conn.lost`, once, when a session has ended before that was known; `request.timeout`; `conn.closed`.
    pub async fn flush(&self) -> Result<Vec<NoticeRefusal>, Error> {
        let core = self.0.core();
        core.operation(operation::NOTICE_FLUSH, "", async {
            core.refused()?;
            let latest = lock(&core.latest).clone();
            let confirmed = match latest.filter(|session| !session.is_over()) {
                Some(session) => core.clock().at_most(core.options.request_timeout, session.confirm()).await,
                None => Some(true), // the report knows how it ended
            };
            let confirmed = confirmed.ok_or_else(|| failure(Code::RequestTimeout, "no reply in time"))?;
            let mut report = lock(&core.report);
            if std::mem::take(&mut report.unsure) || !confirmed {
                return Err(failure(Code::ConnLost, "the session ended before the broker confirmed all notices"));
            }
            Ok(std::mem::take(&mut report.refusals))
        })
        .await
    }
}

/// Makes the transport message of a PUBLISH, which has no label (W-53).
fn encode(request: NoticePublishRequest) -> Result<Vec<u8>, Error> {
    NoticePublishRequest::check(request.subject()).map_err(invalid)?;
    let mut message = Vec::new();
    let too_large = |error| invalid(format!("{error}; store the payload in KV and publish its key"));
    push_record(&mut message, NoticePublishRequest::TYPE, &request.encode().map_err(too_large)?);
    Ok(message)
}
