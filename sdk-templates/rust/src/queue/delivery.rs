//! One TAKE, for `receive` and for consumers.

use std::sync::Arc;
use std::time::Duration;

use tracing::Span;

use super::client::QueueClient;
use super::message::{Holder, MARK_BYTES, QueueMessage, Reservation, SETTLE_BYTES, SETTLEMENT_BYTES, Verdict};
use super::stale::StaleMessages;
use crate::base::error::{Error, violation};
use crate::base::operation::Request;
use crate::core::method::decode_instant;
use crate::core::session::Session;
use crate::generated::bounds::SDK_BODY_HELD_BYTES_MAX;
use crate::generated::defaults::RENEW_FRACTION;
use crate::generated::errors::Code;
use crate::generated::queue::{
    QueueDelivery, QueueExtendRequest, QueueReadBodyRequest, QueueSettleRequest, QueueTakeReply, QueueTakeRequest,
};
use crate::transfer::attachment::Attachment;
use crate::transfer::bodies::Files;
use crate::transfer::download::fetch_body;
use crate::transfer::link::Medium;

/// A reserved message that the program has not seen yet.
pub(crate) struct Delivery {
    pub reservation: Arc<Reservation>,
    /// The reservation began no earlier than this instant.
    pub(super) reserved_at: Duration,
    /// The reservation time that its TAKE asked for.
    pub(super) reserved_for: Duration,
    details: QueueDelivery,
    files: Files,
}

impl Delivery {
    /// Whether this is a last attempt, which must be kept before its handler starts.
    pub(super) fn keeps_first(&self) -> bool {
        self.details.keep_first == Some(true)
    }

    /// The body that has yet to be fetched, before a handler may see the message.
    pub(super) fn large_body(&self) -> Option<Attachment> {
        self.files.body
    }

    pub(super) fn into_message(self, holder: Holder, client: &QueueClient) -> QueueMessage {
        let QueueDelivery { message_id, attempt, max_attempts, sent_at, headers, last_error, body, .. } = self.details;
        QueueMessage {
            id: message_id,
            route: self.reservation.route.clone(),
            body: body.unwrap_or_default(),
            attempt,
            max_attempts,
            sent_at: decode_instant(sent_at),
            headers: headers.into_iter().flatten().map(|header| (header.key, header.value)).collect(),
            last_error: last_error.unwrap_or_default(),
            group: self.details.group.unwrap_or_default(),
            unique: self.details.unique.unwrap_or_default(),
            priority: self.details.priority.unwrap_or_default(),
            attachment: self.files.attachment,
            holder,
            client: client.clone(),
            #[cfg(feature = "typed")]
            encode_body: None,
        }
    }
}

/// Sends one TAKE and fetches the bodies that its reply leaves out, except a consumer's large ones. If it fails or is
/// dropped, its messages are released, also those that arrive later.
pub(crate) async fn take(session: &Arc<Session>, request: &QueueTakeRequest) -> Result<Vec<Delivery>, Error> {
    let run = async {
        session.require(request.needs())?;
        let clock = session.engine.clock();
        let (sent, selector) = (clock.now(), request.selector.clone());
        let undo = move |session: &Session, late: QueueTakeReply| release(session, &selector, &with_files(late));
        let reply = session.obtain(request, Duration::from_secs(request.wait), undo).await?;
        check(request, &reply.deliveries).inspect_err(|mistake| session.end(mistake))?;
        let reserved_at = sent.saturating_add(Duration::from_millis(reply.waited)).min(clock.now());
        let mut unseen = Unseen { session, selector: &request.selector, deliveries: with_files(reply) };
        unseen.read_bodies().await?;
        if !request.settles && unseen.deliveries.iter().any(|(_, files)| files.body.is_some()) {
            Box::pin(unseen.fetch_large_bodies(request.reservation)).await?;
        }
        let delivery = |(details, files)| {
            let reservation = Reservation::new(session, route(&request.selector, &details), &details);
            Delivery {
                reservation: Arc::new(reservation),
                reserved_at,
                reserved_for: Duration::from_secs(request.reservation),
                details,
                files,
            }
        };
        Ok(std::mem::take(&mut unseen.deliveries).into_iter().map(delivery).collect())
    };
    // The box keeps the futures of callers small.
    let run = Box::pin(run);
    session.engine.receiving(&request.selector, |span, taken: &Vec<_>| report(session, request, span, taken), run).await
}

/// Links the span of a receive to the senders of its jobs, and returns the queue of each job for the metrics.
fn report<'a>(session: &Session, request: &QueueTakeRequest, span: &Span, taken: &'a [Delivery]) -> Vec<&'a str> {
    if request.settles {
        return Vec::new(); // a consumer's jobs are counted by their handlers
    }
    let headers = taken.iter().map(|one| {
        one.details.headers.iter().flatten().map(|header| (header.key.clone(), header.value.clone())).collect()
    });
    session.engine.link_senders(span, headers);
    taken.iter().map(|one| one.reservation.route.as_str()).collect()
}

fn with_files(reply: QueueTakeReply) -> Vec<(QueueDelivery, Files)> {
    let files = (0..).map(|index| Files::of(reply.files.as_ref(), index));
    reply.deliveries.into_iter().zip(files).collect()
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

/// Makes messages that the program has not seen ready again without using an attempt, and does not wait.
fn release(session: &Session, selector: &str, deliveries: &[(QueueDelivery, Files)]) {
    for run in deliveries.chunk_by(|(a, _), (b, _)| a.concrete_route == b.concrete_route) {
        let route = route(selector, &run[0].0);
        let fit = session.value_max().saturating_sub(SETTLE_BYTES + route.len()) / (SETTLEMENT_BYTES + MARK_BYTES);
        for part in run.chunks(fit.max(1)) {
            let settlements = part.iter().map(|(one, _)| Verdict::UNSTARTED.of(one.message_id, one.token, one.sent_at));
            let request = QueueSettleRequest {
                route: route.to_owned(),
                settlements: settlements.collect(),
                ..Default::default()
            };
            StaleMessages::release(session, request);
        }
    }
}

/// The messages of a reply, which are released if this is dropped while it holds them.
struct Unseen<'a> {
    session: &'a Arc<Session>,
    selector: &'a str,
    deliveries: Vec<(QueueDelivery, Files)>,
}

impl Unseen<'_> {
    async fn read_bodies(&mut self) -> Result<(), Error> {
        for (delivery, files) in self.deliveries.iter_mut().filter(|one| !has_body(one)) {
            let route = route(self.selector, delivery).to_owned();
            let read = self
                .session
                .engine
                .ask(&QueueReadBodyRequest { route, message_id: delivery.message_id, ..Default::default() })
                .await;
            // The read is retried across sessions, but the reservations end with theirs.
            self.session.reason().map_or(Ok(()), Err)?;
            match read {
                Ok(reply) => {
                    files.body = Files::of(reply.files.as_ref(), 0).body;
                    delivery.body = Some(reply.body);
                }
                Err(error) if error.code() == Code::QueueMessageNotFound => {} // a late success has completed it
                Err(error) => return Err(error),
            }
        }
        self.deliveries.retain(has_body);
        Ok(())
    }

    /// Fetches as many large bodies as may be held, and meanwhile extends all reservations by so many seconds.
    async fn fetch_large_bodies(&mut self, reservation: u64) -> Result<(), Error> {
        let (session, selector) = (self.session, self.selector);
        let mut held = 0_u64;
        let surplus = self.deliveries.extract_if(.., |(_, files)| {
            let full = held >= SDK_BODY_HELD_BYTES_MAX;
            held = held.saturating_add(files.body.map_or(0, |body| body.size));
            full && files.body.is_some()
        });
        release(session, selector, &surplus.collect::<Vec<_>>());
        let extension = |(one, _): &(QueueDelivery, Files)| {
            let route = route(selector, one).to_owned();
            QueueExtendRequest {
                route,
                message_id: one.message_id,
                token: one.token,
                reservation,
                ..Default::default()
            }
        };
        let extensions: Vec<_> = self.deliveries.iter().map(extension).collect();
        let extend = async {
            loop {
                session.engine.clock().sleep(Duration::from_secs(reservation) / RENEW_FRACTION).await;
                for extension in &extensions {
                    drop(session.post(extension)); // the caller's own request finds out if it has failed
                }
            }
        };
        tokio::select! {
            biased;
            reason = session.ended.wait() => Err(reason),
            fetched = self.fetch_each() => fetched,
            () = extend => Ok(()),
        }
    }

    /// Fetches the large bodies in order. It settles a message whose body cannot be fetched, and fails.
    async fn fetch_each(&mut self) -> Result<(), Error> {
        for index in 0..self.deliveries.len() {
            let (delivery, files) = &mut self.deliveries[index];
            let Some(body) = files.body.take() else { continue };
            let route = route(self.selector, delivery).to_owned();
            match fetch_body(&self.session.engine, &route, body, Medium::File).await {
                Ok(body) => delivery.body = Some(body),
                Err(error) if error.code() == Code::ConnClosed => return Err(error),
                Err(error) => {
                    let (failed, _) = self.deliveries.remove(index);
                    let outcome = Verdict::unfetched(&error).of(failed.message_id, failed.token, failed.sent_at);
                    self.session.insist(&QueueSettleRequest {
                        route,
                        settlements: vec![outcome],
                        ..Default::default()
                    });
                    return Err(error);
                }
            }
        }
        Ok(())
    }
}

fn has_body((delivery, files): &(QueueDelivery, Files)) -> bool {
    delivery.body.is_some() || files.body.is_some()
}

impl Drop for Unseen<'_> {
    fn drop(&mut self) {
        release(self.session, self.selector, &self.deliveries);
    }
}
