use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::client::Open;
use crate::error::{Error, invalid, violation};
use crate::generated::bounds::{QUEUE_BATCH_MAX, QUEUE_RESERVATION_SECS_MAX, QUEUE_WAIT_SECS_MAX};
use crate::generated::defaults::QUEUE_RESERVATION;
use crate::generated::names::operation;
use crate::generated::queue::{
    QueueCompleteRequest, QueueExtendRequest, QueueReserveReply, QueueReserveRequest, QueueReserveRoutedRequest,
    QueueReservedMessage, QueueRoutedMessage, QueueSubscribeRequest,
};
use crate::lease::SubscribeOptions;
use crate::notice::{NoticeSubscription, subscribe};
use crate::operation::{Operation, Request};
use crate::options::{check_range, check_seconds, options};
use crate::session::Session;

/// Sends and receives messages that wait in the broker, in one queue for each route such as `queue://acme/jobs/mail`.
/// A message is delivered at least once. Times are whole seconds, and are never rounded.
#[derive(Clone)]
pub struct QueueClient(pub(crate) Arc<Open>);

/// How to receive messages.
#[derive(Clone, Debug)]
pub struct ReceiveOptions {
    count: u32,
    wait: Duration,
    reservation: Duration,
}

impl Default for ReceiveOptions {
    fn default() -> Self {
        Self { count: 1, wait: Duration::ZERO, reservation: QUEUE_RESERVATION }
    }
}

options!(ReceiveOptions {
    /// At most so many messages, up to `queue_batch_max`; the default is one.
    count: u32,
    /// How long to wait for the first message; the default is not at all.
    wait: Duration,
    /// Time after which the messages are delivered again.
    reservation: Duration,
});

/// How long one RESERVE can wait.
pub(crate) const LONGEST_WAIT: Duration = Duration::from_secs(QUEUE_WAIT_SECS_MAX);

/// The messages of a queue at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct QueueBacklog {
    /// Those that can be received.
    pub ready: u64,
    /// Those whose delay is not over.
    pub delayed: u64,
    /// Those that were received, and are not completed.
    pub reserved: u64,
}

impl QueueClient {
    /// Reserves the oldest messages of the queues that match a selector; none when the wait is over. The caller
    /// completes each message, and extends it when the work takes longer; [`consume`](Self::consume) does both.
    /// Messages that come for a receive that was dropped are given back.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad selector or option, or what a request has failed with.
    pub async fn receive(
        &self,
        selector: impl AsRef<str>,
        mut options: ReceiveOptions,
    ) -> Result<Vec<QueueMessage>, Error> {
        let selector = selector.as_ref();
        let run = async {
            QueueReserveRequest::check(selector).map_err(invalid)?;
            check_range("number of messages", options.count.into(), 1, QUEUE_BATCH_MAX)?;
            check_seconds("wait", options.wait, 0, u64::MAX)?;
            check_reservation(options.reservation)?;
            loop {
                let session = self.0.core().ready(0, Duration::ZERO).await?;
                match self.reserve(&session, selector, &options).await {
                    Err(error) if error.is_unsent() => {}
                    Ok(messages) if messages.is_empty() && options.wait > LONGEST_WAIT => options.wait -= LONGEST_WAIT,
                    result => return result,
                }
            }
        };
        run.await.map_err(|error| error.named(operation::QUEUE_RECEIVE, selector))
    }

    /// Sends one RESERVE, whose reply has the layout that its selector asks for.
    pub(crate) async fn reserve(
        &self,
        session: &Arc<Session>,
        selector: &str,
        options: &ReceiveOptions,
    ) -> Result<Vec<QueueMessage>, Error> {
        let (core, longest) = (self.0.core(), options.wait.min(LONGEST_WAIT));
        let (reservation, batch, wait) = (options.reservation.as_secs(), Some(options.count), Some(longest.as_secs()));
        let run = async {
            let (selector, sent) = (selector.to_owned(), core.clock().now());
            let messages = if selector.contains('*') {
                let request = QueueReserveRoutedRequest { selector, reservation, batch, wait };
                take(session, &request, longest, |reply, _| reply.messages).await?
            } else {
                take(session, &QueueReserveRequest { selector, reservation, batch, wait }, longest, with_route).await?
            };
            if messages.len() > options.count as usize {
                let mistake = violation("more messages than were asked for");
                session.end(&mistake);
                return Err(mistake);
            }
            let message = |QueueRoutedMessage { concrete_route: route, message_id: id, token, body }| {
                let reservation = Reservation { session: Arc::clone(session), route: route.clone(), id, token, sent };
                QueueMessage { id, route, body, reservation, consumed: false, _client: self.clone() }
            };
            Ok(messages.into_iter().map(message).collect())
        };
        core.operation(operation::QUEUE_RECEIVE, selector, Box::pin(run)).await // keeps futures of callers small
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
        subscribe(&self.0, QueueSubscribeRequest { pattern: pattern.as_ref().to_owned() }, Some(options)).await
    }
}

fn check_reservation(reservation: Duration) -> Result<(), Error> {
    check_seconds("reservation", reservation, 1, QUEUE_RESERVATION_SECS_MAX)
}

/// Carries out a RESERVE of either layout. Messages that come when it was given up are given back.
async fn take<R: Operation<Reply: 'static>>(
    session: &Arc<Session>,
    request: &R,
    wait: Duration,
    messages: fn(R::Reply, &str) -> Vec<QueueRoutedMessage>,
) -> Result<Vec<QueueRoutedMessage>, Error> {
    let selector = request.subject().to_owned();
    let undo = move |session: &Session, late| {
        for message in messages(late, &selector) {
            give_back(session, message.concrete_route, message.message_id, message.token);
        }
    };
    Ok(messages(session.obtain(request, wait, undo).await?, request.subject()))
}

fn with_route(reply: QueueReserveReply, route: &str) -> Vec<QueueRoutedMessage> {
    let routed = |QueueReservedMessage { message_id, token, body }| QueueRoutedMessage {
        concrete_route: route.to_owned(),
        message_id,
        token,
        body,
    };
    reply.messages.into_iter().map(routed).collect()
}

/// Ends a reservation as soon as the wire allows, and does not wait.
fn give_back(session: &Session, route: String, message_id: u64, token: u64) {
    session.insist(&QueueExtendRequest { route, message_id, token, reservation: 1 });
}

/// A message that this client has reserved. Unless it is completed, it is delivered again when its reservation expires
/// or the session ends. Dropping it does nothing.
#[derive(Clone)]
pub struct QueueMessage {
    /// The same in every delivery, and never that of another message.
    pub id: u64,
    /// Of its queue.
    pub route: String,
    /// What was sent, unchanged.
    pub body: Vec<u8>,
    pub(crate) reservation: Reservation,
    pub(crate) consumed: bool,
    _client: QueueClient,
}

impl fmt::Debug for QueueMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "QueueMessage({} {})", self.route, self.id)
    }
}

impl QueueMessage {
    /// Lets the reservation expire after a time from now on, which may be shorter than before: a message that is
    /// extended and dropped is delivered again after that time.
    ///
    /// # Errors
    ///
    /// `handle.stale` in a later session, `config.invalid` in the handler of a consumer, or what the request has failed
    /// with.
    pub async fn extend(&self, reservation: Duration) -> Result<(), Error> {
        self.by_hand(operation::QUEUE_EXTEND)?.extend(reservation).await
    }

    /// Removes the message for good.
    ///
    /// # Errors
    ///
    /// As [`extend`](Self::extend).
    pub async fn complete(&self) -> Result<(), Error> {
        self.by_hand(operation::QUEUE_COMPLETE)?.complete().await
    }

    fn by_hand(&self, name: &'static str) -> Result<&Reservation, Error> {
        if self.consumed {
            return Err(invalid("the consumer extends and completes the message").named(name, &self.route));
        }
        Ok(&self.reservation)
    }
}

/// The hold of one session on a message.
#[derive(Clone)]
pub(crate) struct Reservation {
    pub session: Arc<Session>,
    pub route: String,
    pub id: u64,
    token: u64,
    /// When its RESERVE was sent.
    pub sent: Duration,
}

impl Reservation {
    pub async fn extend(&self, time: Duration) -> Result<(), Error> {
        let (route, message_id, token) = (self.route.clone(), self.id, self.token);
        let run = async {
            check_reservation(time)?;
            self.session.exchange(&QueueExtendRequest { route, message_id, token, reservation: time.as_secs() }).await
        };
        self.session.core.operation(operation::QUEUE_EXTEND, &self.route, run).await.map(drop)
    }

    pub async fn complete(&self) -> Result<(), Error> {
        let request = QueueCompleteRequest { route: self.route.clone(), message_id: self.id, token: self.token };
        let run = self.session.exchange(&request);
        self.session.core.operation(operation::QUEUE_COMPLETE, &self.route, run).await.map(drop)
    }

    pub fn give_back(&self) {
        give_back(&self.session, self.route.clone(), self.id, self.token);
    }
}
