use std::sync::Arc;

use crate::base::error::Error;
use crate::client::Open;
use crate::core::subscription::{NoticeSubscription, subscribe};
use crate::generated::schedule::ScheduleSubscribeRequest;
use crate::lease::client::SubscribeOptions;

/// Keeps cron definitions in the broker and receives their occurrences. Definitions are durable; an occurrence is live,
/// like a notice.
#[derive(Clone)]
pub struct ScheduleClient(pub(crate) Arc<Open>);

impl ScheduleClient {
    /// Returns the occurrences whose routes match a selector such as `schedule://acme/**`, with the payload as the
    /// body. The subscription comes back by itself and has gaps, like one to notices; an occurrence in a gap does not
    /// come again.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad selector or option, or what the request has failed with.
    pub async fn subscribe(
        &self,
        selector: impl AsRef<str>,
        options: SubscribeOptions,
    ) -> Result<NoticeSubscription, Error> {
        subscribe(&self.0, ScheduleSubscribeRequest { selector: selector.as_ref().to_owned() }, Some(options)).await
    }
}
