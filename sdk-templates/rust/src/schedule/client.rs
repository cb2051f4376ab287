use std::sync::Arc;

use crate::base::error::Error;
use crate::base::operation::Message;
use crate::core::engine::Open;
use crate::core::method::decode_instant;
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State};
use crate::core::subscription::{Notice, NoticeSubscription, SubscriptionEvent, subscribe};
use crate::generated::options::SubscribeOptions;
use crate::generated::registry::domain;
use crate::generated::routes;
use crate::generated::schedule::{ScheduleDue, ScheduleNotify, ScheduleSubscribeRequest};

/// Keeps cron definitions in the broker and receives their occurrences. Definitions are durable; an occurrence is live,
/// like a notice.
#[derive(Clone)]
pub struct ScheduleClient(pub(crate) Arc<Open>);

impl ScheduleClient {
    /// Returns the occurrences whose routes match a selector such as `schedule://acme/**`, with the payload as the
    /// body. The subscription is restored after a reconnect and reports gaps, like one to notices. An occurrence in a
    /// gap is not redelivered.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad selector or option, or the error of the request.
    pub async fn subscribe(
        &self,
        selector: impl AsRef<str>,
        options: SubscribeOptions,
    ) -> Result<NoticeSubscription, Error> {
        subscribe(
            &self.0,
            ScheduleSubscribeRequest { selector: selector.as_ref().to_owned(), ..Default::default() },
            options,
        )
        .await
    }
}

/// Hands the occurrences of schedules to their subscriptions.
pub(crate) struct Occurrences;

impl Service for Occurrences {
    fn pushes(&self) -> &'static [u16] {
        &[ScheduleNotify::TYPE, ScheduleDue::TYPE]
    }

    fn received(&self, session: &Arc<Session>, state: &mut State, kind: u16, value: &[u8]) -> Result<Then, Error> {
        let occurrence = |route, payload, due| {
            Ok(SubscriptionEvent::Item(Notice { due, ..Notice::routed(&routes::SCHEDULE, route, payload)? }))
        };
        Ok(if kind == ScheduleDue::TYPE {
            session.pushed(state, domain::SCHEDULE, value, |push: ScheduleDue| {
                occurrence(push.concrete_route, push.payload, Some(decode_instant(push.due_at)))
            })
        } else {
            session.pushed(state, domain::SCHEDULE, value, |push: ScheduleNotify| {
                occurrence(push.concrete_route, push.payload, None)
            })
        })
    }
}
