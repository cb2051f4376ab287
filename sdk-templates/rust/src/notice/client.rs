//! The client of notices, and its subscriptions.

use std::sync::Arc;

use crate::base::error::Error;
use crate::base::operation::Message;
use crate::core::engine::Open;
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State};
use crate::core::subscription::{Notice, NoticeGap, NoticeSubscription, SubscriptionEvent, subscribe};
use crate::generated::names::SubscriptionLostReason;
use crate::generated::notice::{NoticeLost, NoticeNotify, NoticeSubscribeRequest};
use crate::generated::options::SubscribeOptions;
use crate::generated::registry::domain;
use crate::generated::routes;

/// Publishes and subscribes. Notices are live: delivered at most once, and never stored.
#[derive(Clone)]
pub struct NoticeClient(pub(crate) Arc<Open>);

impl NoticeClient {
    /// Returns the notices whose routes match a pattern such as `notice://acme/builds/**`, from now on.
    ///
    /// When the reader is too slow the oldest notices are dropped. After a reconnect the subscription is restored
    /// automatically. Both leave a gap. What the broker drops for a slow connection is a gap too.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad pattern or option, or the error of the request.
    pub async fn subscribe(
        &self,
        pattern: impl AsRef<str>,
        options: SubscribeOptions,
    ) -> Result<NoticeSubscription, Error> {
        let mut options = options;
        let (pattern, no_echo) = (pattern.as_ref().to_owned(), std::mem::take(&mut options.no_echo).then_some(true));
        subscribe(&self.0, NoticeSubscribeRequest { pattern, no_echo, ..Default::default() }, options).await
    }
}

/// Hands notices to their subscriptions. What the broker has dropped becomes a gap (N-16).
pub(crate) struct Notices;

impl Service for Notices {
    fn pushes(&self) -> &'static [u16] {
        &[NoticeNotify::TYPE, NoticeLost::TYPE]
    }

    fn received(&self, session: &Arc<Session>, state: &mut State, kind: u16, value: &[u8]) -> Result<Then, Error> {
        Ok(if kind == NoticeLost::TYPE {
            session.pushed(state, domain::NOTICE, value, |push: NoticeLost| {
                Ok(SubscriptionEvent::<Notice>::Gap(NoticeGap {
                    reason: SubscriptionLostReason::Overflow,
                    lost: push.count,
                }))
            })
        } else {
            session.pushed(state, domain::NOTICE, value, |push: NoticeNotify| {
                Notice::routed(&routes::NOTICE, push.concrete_route, push.body).map(SubscriptionEvent::Item)
            })
        })
    }
}
