use std::sync::Arc;
use std::time::Duration;

use super::closing::Receives;
use super::delivery::{Delivery, take};
use super::message::{Holder, QueueMessage};
use crate::base::error::{Error, invalid};
use crate::base::operation::Request;
use crate::core::engine::Open;
use crate::core::options::{check_range, check_seconds, options};
use crate::core::subscription::{NoticeSubscription, SubscribeOptions, subscribe};
use crate::generated::bounds::{QUEUE_BATCH_MAX, QUEUE_RESERVATION_SECS_MAX, QUEUE_WAIT_SECS_MAX};
use crate::generated::defaults::QUEUE_RESERVATION;
use crate::generated::names::operation;
use crate::generated::queue::{QueueSubscribeRequest, QueueTakeRequest};

/// Sends and receives messages that wait in the broker, in one queue for each route such as `queue://acme/jobs/mail`.
/// A message is delivered at least once. Reservations and the wait of `receive` are whole seconds, and are never
/// rounded. The delay and the expiry of a message are rounded up to milliseconds.
#[derive(Clone)]
pub struct QueueClient(pub(crate) Arc<Open>);

/// How to receive messages.
#[derive(Clone, Debug)]
pub struct ReceiveOptions {
    count: u32,
    wait: Duration,
    reservation: Duration,
    attachments: bool,
}

impl Default for ReceiveOptions {
    fn default() -> Self {
        Self { count: 1, wait: Duration::ZERO, reservation: QUEUE_RESERVATION, attachments: false }
    }
}

options!(ReceiveOptions {
    /// At most so many messages, up to `queue_batch_max`; the default is one.
    count: u32,
    /// How long to wait for the first message; the default is not at all.
    wait: Duration,
    /// Time after which the messages are delivered again.
    reservation: Duration,
    /// Also receives messages that have an [attachment](QueueMessage::attachment). By default they wait for a receiver
    /// that asks for them.
    attachments: bool,
});

impl QueueClient {
    /// Reserves the oldest messages of the queues that match a selector; none when the wait is over. The caller
    /// completes each message, and extends it when the work takes longer; [`consume`](Self::consume) does both.
    /// Messages that come for a receive that was dropped are released. So are all messages without an outcome when the
    /// client is closed or drained.
    ///
    /// Large bodies are fetched before it returns, up to 64 MiB (`sdk_body_held_bytes_max`). If that fails for a
    /// message, the others are released and the error is returned. The message is delayed for 5 seconds without using
    /// an attempt, or becomes a dead letter if its body is corrupt.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad selector or option, or what a request has failed with.
    pub async fn receive(
        &self,
        selector: impl AsRef<str>,
        options: ReceiveOptions,
    ) -> Result<Vec<QueueMessage>, Error> {
        let selector = selector.as_ref();
        let run = async {
            check_terms(selector, options.count, options.reservation)?;
            check_seconds("wait", options.wait, 0, u64::MAX)?;
            self.0.engine().state::<Receives>().note();
            let mut left = options.wait.as_secs();
            loop {
                let session = self.0.engine().ready(0, Duration::ZERO).await?;
                let request = QueueTakeRequest {
                    selector: selector.to_owned(),
                    reservation: options.reservation.as_secs(),
                    batch: options.count,
                    wait: left.min(QUEUE_WAIT_SECS_MAX),
                    settles: false,
                    attachments: options.attachments.then_some(true),
                    ..Default::default()
                };
                match take(&session, &request).await {
                    Err(error) if error.is_unsent() => {}
                    Ok(deliveries) if deliveries.is_empty() && left > request.wait => left -= request.wait,
                    result => return result,
                }
            }
        };
        let deliveries = run.await.map_err(|error| error.named(operation::QUEUE_RECEIVE, selector))?;
        let message = |delivery: Delivery| {
            let holder = Holder::Caller(Arc::clone(&delivery.reservation));
            delivery.into_message(holder, self)
        };
        Ok(deliveries.into_iter().map(message).collect())
    }

    /// Returns a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern. The
    /// subscription comes back by itself and has gaps, like one to notices. A consumer does not need it.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad pattern or option, or what the request has failed with.
    pub async fn subscribe(
        &self,
        pattern: impl AsRef<str>,
        options: SubscribeOptions,
    ) -> Result<NoticeSubscription, Error> {
        subscribe(
            &self.0,
            QueueSubscribeRequest { pattern: pattern.as_ref().to_owned(), ..Default::default() },
            options,
        )
        .await
    }
}

pub(super) fn check_reservation(reservation: Duration) -> Result<(), Error> {
    check_seconds("reservation", reservation, 1, QUEUE_RESERVATION_SECS_MAX)
}

/// Checks what `receive` and `consume` have in common.
pub(super) fn check_terms(selector: &str, count: u32, reservation: Duration) -> Result<(), Error> {
    QueueTakeRequest::check(selector).map_err(invalid)?;
    check_range("number of messages", count.into(), 1, QUEUE_BATCH_MAX)?;
    check_reservation(reservation)
}
