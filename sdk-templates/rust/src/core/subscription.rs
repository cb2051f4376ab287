//! Subscriptions that are restored after a reconnect, and the notices that most of them yield.

use std::any::Any;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, SystemTime};

use futures_core::Stream;
use tokio::sync::oneshot;

use super::engine::{Engine, Open};
use super::registration::{Watcher, Watching};
use super::session::Session;
use super::spans::EventCounter;
use crate::base::channel::{Queue, Updates};
use crate::base::clock::Once;
use crate::base::error::{Error, invalid, subscription_lost, violation};
use crate::base::operation::Subscribe;
use crate::base::pattern::{Grammar, parse_route};
use crate::base::telemetry::event;
use crate::generated::defaults::{GAP_BACKOFF, GAP_BACKOFF_RESET};
use crate::generated::errors::{Class, Code, Retry};
use crate::generated::names::{SubscriptionLostReason as Reason, event as name};
use crate::generated::options::SubscribeOptions;

/// Returns the size of a subscription's buffer, or what is wrong with its options. A subscription to notices clears
/// `no_echo` first, because no other accepts it.
pub(crate) fn checked_buffer(options: &SubscribeOptions) -> Result<usize, Error> {
    if options.no_echo {
        return Err(invalid("no_echo: only a subscription to notices has this option"));
    }
    options.check().map(|()| options.buffer)
}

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

/// What was published on a route, an occurrence of a schedule, or a hint of KV or of a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Notice {
    /// Where it was published.
    pub route: String,
    /// Its content, unchanged, or the payload of a schedule. That of a hint is empty.
    pub body: Vec<u8>,
    /// Of the hint of a queue.
    pub backlog: Option<QueueBacklog>,
    /// The minute for which a schedule fired. Other notices have none.
    pub due: Option<SystemTime>,
}

/// Reports that a subscription has missed notices, or may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NoticeGap {
    /// Why they were missed.
    pub reason: Reason,
    /// How many, as far as known: what is published while there is no registration is not counted.
    pub lost: u64,
}

impl NoticeGap {
    /// Adds an item that is dropped. Only the count of an overflow is complete, so that any other reason wins.
    fn join<T>(self, item: SubscriptionEvent<T>) -> Self {
        let other = if let SubscriptionEvent::Gap(gap) = item { gap } else { Self { lost: 1, ..self } };
        let reason = if self.reason == Reason::Overflow { other.reason } else { self.reason };
        Self { reason, lost: self.lost.saturating_add(other.lost) }
    }
}

/// One item of a [`NoticeSubscription`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoticeEvent {
    /// A notice has arrived.
    Notice(Notice),
    /// Notices are or may be missing at this point of the stream.
    Gap(NoticeGap),
}

impl Notice {
    /// Makes a notice of a push, whose route must be one of the domain.
    pub(crate) fn routed(grammar: &Grammar, route: String, body: Vec<u8>) -> Result<Self, Error> {
        parse_route(grammar, &route).map_err(violation)?;
        Ok(Self { route, body, backlog: None, due: None })
    }
}

/// One item of a [`Subscription`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SubscriptionEvent<T> {
    /// The broker has pushed an item.
    Item(T),
    /// Items are or may be missing at this point of the stream.
    Gap(NoticeGap),
}

/// A stream of a domain's pushes and of gaps, which is restored after a reconnect. Dropping it ends it. Otherwise its
/// last item is an error: `sub.lost` when the client was closed, or the error response that prevents its restoration.
pub struct Subscription<T> {
    pattern: String,
    items: Updates<Result<SubscriptionEvent<T>, Error>>,
    counter: EventCounter,
}

impl<T> Subscription<T> {
    /// The selector that was subscribed to.
    #[must_use]
    pub fn pattern(&self) -> &str {
        &self.pattern
    }

    /// Returns the next item, or waits for it; None after the last one. A call that is cancelled takes nothing.
    pub async fn next(&mut self) -> Option<Result<SubscriptionEvent<T>, Error>> {
        poll_fn(|context| Pin::new(&mut *self).poll_next(context)).await
    }
}

impl<T> Stream for Subscription<T> {
    type Item = Result<SubscriptionEvent<T>, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let item = ready!(Pin::new(&mut self.items).poll_next(context));
        if let Some(Ok(SubscriptionEvent::Gap(gap))) = &item {
            // Not earlier, because a gap grows until it is read.
            let lost = subscription_lost(&self.pattern, gap.reason, gap.lost, None);
            event(name::SUBSCRIPTION_LOST, &self.pattern, gap.lost, Some(&lost));
            self.counter.add(name::SUBSCRIPTION_LOST, gap.lost);
        }
        Poll::Ready(item)
    }
}

impl NoticeEvent {
    fn of(event: SubscriptionEvent<Notice>) -> Self {
        match event {
            SubscriptionEvent::Item(notice) => Self::Notice(notice),
            SubscriptionEvent::Gap(gap) => Self::Gap(gap),
        }
    }
}

/// A stream of notices and gaps that is restored automatically after a reconnect. Dropping it ends it. Otherwise its
/// last item is an error: `sub.lost` when the client was closed, or the broker's error if the subscription cannot be
/// restored.
pub struct NoticeSubscription {
    notices: Subscription<Notice>,
}

impl NoticeSubscription {
    /// The pattern that was subscribed to.
    #[must_use]
    pub fn pattern(&self) -> &str {
        self.notices.pattern()
    }

    /// Returns the next item, or waits for it; None after the last one. A cancelled call loses no item.
    pub async fn next(&mut self) -> Option<Result<NoticeEvent, Error>> {
        self.notices.next().await.map(|item| item.map(NoticeEvent::of))
    }
}

impl Stream for NoticeSubscription {
    type Item = Result<NoticeEvent, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        Pin::new(&mut self.notices).poll_next(context).map_ok(NoticeEvent::of)
    }
}

/// As [`subscribe_items`], in a domain whose pushes are notices.
pub(crate) async fn subscribe<R: Subscribe + Send + Sync + 'static>(
    client: &Arc<Open>,
    request: R,
    options: SubscribeOptions,
) -> Result<NoticeSubscription, Error> {
    Ok(NoticeSubscription { notices: subscribe_items(client, request, options).await? })
}

/// Subscribes in a domain whose service makes a `SubscriptionEvent<T>` of each push.
pub(crate) async fn subscribe_items<R: Subscribe + Send + Sync + 'static, T: Clone + Send + 'static>(
    client: &Arc<Open>,
    request: R,
    options: SubscribeOptions,
) -> Result<Subscription<T>, Error> {
    let (pattern, engine) = (request.subject().to_owned(), client.engine());
    let run = async {
        let buffer = checked_buffer(&options)?;
        R::check(&pattern).map_err(invalid)?;
        let inbox = Arc::new(Inbox { request, buffer, items: Queue::new(buffer) });
        let first = loop {
            match inbox.register(&engine.ready(0, Duration::ZERO).await?, None).await {
                Err(error) if error.is_unsent() => {}
                result => break result?,
            }
        };
        let (reader, dropped) = oneshot::channel();
        let items = Updates::new(&inbox.items, Some(Box::new((reader, Arc::clone(client)))));
        inbox.start(engine, first, dropped);
        Ok(Subscription { pattern: pattern.clone(), items, counter: engine.event_counter() })
    };
    engine.operation(R::NAME, &pattern, Box::pin(run)).await // keeps futures of callers small
}

/// The part of a subscription that outlasts its registrations.
struct Inbox<R, T> {
    request: R,
    buffer: usize,
    items: Queue<Result<SubscriptionEvent<T>, Error>>,
}

type Registered<R, T> = (Watching, Arc<Source<R, T>>);

impl<R: Subscribe + Send + Sync + 'static, T: Clone + Send + 'static> Inbox<R, T> {
    /// Subscribes in one session. The gap, if any, comes in front of its items.
    async fn register(
        self: &Arc<Self>,
        session: &Arc<Session>,
        gap: Option<NoticeGap>,
    ) -> Result<Registered<R, T>, Error> {
        session.require(self.request.needs())?;
        let source = Arc::new(Source { inbox: Arc::clone(self), gap, lost: Once::new() });
        Ok((session.watch(&self.request, source.clone()).await?, source))
    }

    /// Keeps the subscription until its reader is dropped or the client ends, also with its runtime.
    fn start(self: Arc<Self>, engine: &Arc<Engine>, first: Registered<R, T>, dropped: oneshot::Receiver<()>) {
        let (inbox, client, ending) = (Arc::clone(&self), Arc::clone(engine), Arc::clone(engine));
        let running = engine.tasks.subscribe();
        let task = async move {
            let _running = running;
            tokio::select! {
                biased;
                _ = dropped => {}
                _ = client.ended.wait() => {}
                refusal = inbox.keep(&client, first) => inbox.items.end(Some(Err(refusal))),
            }
        };
        engine.spawn(task, move || {
            let lost = subscription_lost(self.request.subject(), Reason::ClientClosed, 0, ending.ended.get());
            self.items.end(Some(Err(lost)));
        });
    }

    /// Registers again whenever the registration ends, until that is refused for good (N-15).
    async fn keep(self: &Arc<Self>, engine: &Engine, mut registered: Registered<R, T>) -> Error {
        let mut attempts = 0_u32;
        loop {
            let since = engine.clock().now();
            let lost = registered.1.lost.wait().await;
            drop(registered);
            let gap = lost.subscription_lost().map(|reason| NoticeGap { reason, lost: lost.dropped() });
            if engine.clock().now().saturating_sub(since) >= GAP_BACKOFF_RESET {
                attempts = 0;
            }
            registered = loop {
                if attempts > 0 {
                    engine.clock().sleep(engine.delay(GAP_BACKOFF, attempts - 1)).await;
                }
                attempts = attempts.saturating_add(1);
                match self.register(&engine.next_session().await, gap).await {
                    Ok(registered) => break registered,
                    Err(error) if error.is(Class::Unauthorized) => {} // permissions are granted later
                    Err(error) if error.from_broker() && error.retry() == Retry::Never => return error,
                    Err(error) if error.code() == Code::ConnUnsupported => return error,
                    Err(_) => {}
                }
            };
        }
    }

    /// Keeps an item for the reader. One gap in front of a full buffer stands for all that was dropped.
    fn add(&self, item: SubscriptionEvent<T>) {
        self.items.put(vec![Ok(item)], |unread, items| {
            unread.extend(items);
            let dropped = unread.drain(..unread.len() - self.buffer).flatten();
            let gap = dropped.fold(NoticeGap { reason: Reason::Overflow, lost: 0 }, NoticeGap::join);
            unread.push_front(Ok(SubscriptionEvent::Gap(gap)));
        });
    }
}

/// Hands the items of one registration to a subscription.
struct Source<R, T> {
    inbox: Arc<Inbox<R, T>>,
    gap: Option<NoticeGap>,
    lost: Once<Error>,
}

impl<R: Subscribe + Send + Sync + 'static, T: Clone + Send + 'static> Watcher for Source<R, T> {
    fn began(&self) {
        if let Some(gap) = self.gap {
            self.inbox.add(SubscriptionEvent::Gap(gap));
        }
    }

    fn pushed(&self, item: &dyn Any) -> bool {
        let event: &SubscriptionEvent<T> = item.downcast_ref().expect("the domain decides the type");
        self.inbox.add(event.clone());
        true
    }

    fn ended(&self, lost: Error) {
        self.lost.set(lost);
    }

    fn unread(&self) -> usize {
        self.inbox.items.unread()
    }

    fn needs_turn(&self) -> bool {
        self.inbox.items.needs_turn()
    }
}
