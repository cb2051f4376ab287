//! One TAKE, for `receive` and for consumers.

use std::sync::Arc;
use std::time::Duration;

use super::QueueClient;
use super::message::{Holder, QueueMessage, Reservation, SETTLE_BYTES, SETTLEMENT_BYTES, Verdict};
use crate::error::{Error, violation};
use crate::generated::errors::Code;
use crate::generated::names::operation;
use crate::generated::queue::{
    QueueDelivery, QueueReadBodyRequest, QueueSettleRequest, QueueTakeReply, QueueTakeRequest,
};
use crate::method::decode_instant;
use crate::operation::Request;
use crate::session::Session;

/// A reserved message that the program has not seen yet.
pub(crate) struct Delivery {
    pub reservation: Arc<Reservation>,
    /// The reservation began no earlier than this instant.
    pub reserved_at: Duration,
    details: QueueDelivery,
}

impl Delivery {
    pub fn attempt(&self) -> u32 {
        self.details.attempt
    }

    pub fn into_message(self, holder: Holder, client: &QueueClient) -> QueueMessage {
        let QueueDelivery { message_id, attempt, sent_at, headers, last_error, body, .. } = self.details;
        QueueMessage {
            id: message_id,
            route: self.reservation.route.clone(),
            body: body.unwrap_or_default(),
            attempt,
            sent_at: decode_instant(sent_at),
            headers: headers.into_iter().flatten().map(|header| (header.key, header.value)).collect(),
            last_error: last_error.unwrap_or_default(),
            holder,
            _client: client.clone(),
        }
    }
}

/// Sends one TAKE and fetches the bodies that its reply leaves out. If it fails or is dropped, its messages are
/// released, also those that arrive later.
pub(crate) async fn take(session: &Arc<Session>, request: &QueueTakeRequest) -> Result<Vec<Delivery>, Error> {
    let run = async {
        session.require(request.needs())?;
        let clock = session.core.clock();
        let (sent, selector) = (clock.now(), request.selector.clone());
        let undo = move |session: &Session, late: QueueTakeReply| release(session, &selector, &late.deliveries);
        let reply = session.obtain(request, Duration::from_secs(request.wait), undo).await?;
        check(request, &reply.deliveries).inspect_err(|mistake| session.end(mistake))?;
        let reserved_at = sent.saturating_add(Duration::from_millis(reply.waited)).min(clock.now());
        let mut unseen = Unseen { session, selector: &request.selector, deliveries: reply.deliveries };
        unseen.read_bodies().await?;
        let delivery = |details| {
            let reservation = Reservation::new(session, route(&request.selector, &details), &details);
            Delivery { reservation: Arc::new(reservation), reserved_at, details }
        };
        Ok(std::mem::take(&mut unseen.deliveries).into_iter().map(delivery).collect())
    };
    // The box keeps the futures of callers small.
    session.core.operation(operation::QUEUE_RECEIVE, &request.selector, Box::pin(run)).await
}

fn check(request: &QueueTakeRequest, deliveries: &[QueueDelivery]) -> Result<(), Error> {
    if deliveries.len() > request.batch as usize {
        return Err(violation("more messages than were asked for"));
    }
    if request.selector.contains('*') && deliveries.iter().any(|one| one.concrete_route.is_none()) {
        return Err(violation("a message without its queue"));
    }
    Ok(())
}

fn route<'a>(selector: &'a str, delivery: &'a QueueDelivery) -> &'a str {
    delivery.concrete_route.as_deref().unwrap_or(selector)
}

/// Makes messages ready again without using an attempt, and does not wait.
fn release(session: &Session, selector: &str, deliveries: &[QueueDelivery]) {
    for run in deliveries.chunk_by(|a, b| a.concrete_route == b.concrete_route) {
        let route = route(selector, &run[0]);
        let fit = session.value_max().saturating_sub(SETTLE_BYTES + route.len()) / SETTLEMENT_BYTES;
        for part in run.chunks(fit.max(1)) {
            let settlements = part.iter().map(|one| Verdict::RELEASE.of(one.message_id, one.token, one.sent_at));
            session.insist(&QueueSettleRequest { route: route.to_owned(), settlements: settlements.collect() });
        }
    }
}

/// The messages of a reply, which are released if this is dropped while it holds them.
struct Unseen<'a> {
    session: &'a Arc<Session>,
    selector: &'a str,
    deliveries: Vec<QueueDelivery>,
}

impl Unseen<'_> {
    async fn read_bodies(&mut self) -> Result<(), Error> {
        for delivery in self.deliveries.iter_mut().filter(|one| one.body.is_none()) {
            let route = route(self.selector, delivery).to_owned();
            let read = self.session.core.ask(&QueueReadBodyRequest { route, message_id: delivery.message_id }).await;
            // The read is retried across sessions, but the reservations end with theirs.
            self.session.reason().map_or(Ok(()), Err)?;
            match read {
                Ok(reply) => delivery.body = Some(reply.body),
                Err(error) if error.code() == Code::QueueMessageNotFound => {} // a late success has completed it
                Err(error) => return Err(error),
            }
        }
        self.deliveries.retain(|one| one.body.is_some());
        Ok(())
    }
}

impl Drop for Unseen<'_> {
    fn drop(&mut self) {
        release(self.session, self.selector, &self.deliveries);
    }
}
