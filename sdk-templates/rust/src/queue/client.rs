use std::sync::Arc;
use std::time::Duration;

use super::closing::Receives;
use super::delivery::{Delivery, take};
use super::message::{Holder, QueueMessage};
use crate::base::error::{Error, invalid};
use crate::base::operation::Request;
use crate::core::engine::Open;
use crate::core::subscription::{NoticeSubscription, subscribe};
use crate::generated::bounds::QUEUE_WAIT_SECS_MAX;
use crate::generated::names::operation;
use crate::generated::options::{ReceiveOptions, SubscribeOptions};
use crate::generated::queue::{QueueSubscribeRequest, QueueTakeRequest};

/// Sends and receives messages that wait in the broker, in one queue for each route such as `queue://acme/jobs/mail`.
/// A message is delivered at least once. Reservations and the wait of `receive` are whole seconds, and are never
/// rounded. The delay and the expiry of a message are rounded up to milliseconds.
#[derive(Clone)]
pub struct QueueClient(pub(crate) Arc<Open>);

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
    /// `config.invalid` for a bad selector or option, or the error of a request.
    pub async fn receive(
        &self,
        selector: impl AsRef<str>,
        options: ReceiveOptions,
    ) -> Result<Vec<QueueMessage>, Error> {
        let selector = selector.as_ref();
        let run = async {
            QueueTakeRequest::check(selector).map_err(invalid)?;
            options.check()?;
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
    /// subscription is restored after a reconnect and reports gaps, like one to notices. A consumer does not need it.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad pattern or option, or the error of the request.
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
