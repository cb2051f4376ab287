use std::sync::Arc;

use crate::client::Open;
use crate::error::{Error, invalid, violation};
use crate::generated::bounds::SCHEDULE_LIST_PAGE_MAX;
use crate::generated::names::operation;
use crate::generated::schedule::{
    self as wire, ScheduleCancelRequest, ScheduleCreateBatchRequest, ScheduleCreateRequest, ScheduleDeliveryMode,
    ScheduleListV2Request, ScheduleSubscribeRequest,
};
use crate::lease::SubscribeOptions;
use crate::notice::{NoticeSubscription, subscribe};
use crate::operation::Request;
use crate::updates::Updates;

/// Keeps cron definitions in the broker and receives their occurrences. Definitions are durable; an occurrence is live,
/// like a notice.
#[derive(Clone)]
pub struct ScheduleClient(pub(crate) Arc<Open>);

/// One definition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScheduleEntry {
    /// Its identity, such as `schedule://acme/ops/report/run`.
    pub route: String,
    /// Minute, hour, day, month and weekday, in UTC (H-06).
    pub cron: String,
    /// The body of every occurrence.
    pub payload: Vec<u8>,
    /// An occurrence goes to one registration that matches, instead of to all.
    pub single: bool,
}

impl ScheduleEntry {
    fn on_wire(self) -> wire::ScheduleEntry {
        let mode = if self.single { ScheduleDeliveryMode::Single } else { ScheduleDeliveryMode::Broadcast };
        wire::ScheduleEntry { route: self.route, cron: self.cron, mode, payload: self.payload }
    }
}

impl ScheduleClient {
    /// Stores a definition, in place of one with the same route.
    ///
    /// # Errors
    ///
    /// What the request has failed with. The broker judges the cron text.
    pub async fn create(&self, entry: ScheduleEntry) -> Result<(), Error> {
        let wire::ScheduleEntry { route, cron, mode, payload } = entry.on_wire();
        self.0.core().ask(&ScheduleCreateRequest { route, cron, mode, payload }).await.map(drop)
    }

    /// Stores from 1 to `schedule_batch_max` definitions with different routes, all or none.
    ///
    /// # Errors
    ///
    /// As [`create`](Self::create).
    pub async fn create_many(&self, entries: impl IntoIterator<Item = ScheduleEntry>) -> Result<(), Error> {
        let entries: Vec<_> = entries.into_iter().map(ScheduleEntry::on_wire).collect();
        for entry in &entries {
            let checked = ScheduleCreateRequest::check(&entry.route);
            checked.map_err(|error| invalid(error).named(operation::SCHEDULE_CREATE_MANY, &entry.route))?;
        }
        self.0.core().ask(&ScheduleCreateBatchRequest { entries }).await.map(drop)
    }

    /// Removes a definition, if there is one.
    ///
    /// # Errors
    ///
    /// What the request has failed with.
    pub async fn cancel(&self, route: impl AsRef<str>) -> Result<(), Error> {
        self.0.core().ask(&ScheduleCancelRequest { route: route.as_ref().to_owned() }).await.map(drop)
    }

    /// Yields every definition in the order of routes, and asks for them page by page as they are read. It needs read
    /// access to `schedule://**`. An error comes once and last.
    #[must_use]
    pub fn list(&self) -> Updates<Result<ScheduleEntry, Error>> {
        let client = Arc::clone(&self.0);
        Updates::lazy(|out| async move {
            let mut request = ScheduleListV2Request { continuation: None, limit: Some(SCHEDULE_LIST_PAGE_MAX) };
            loop {
                let page = client.core().ask(&request).await?;
                for wire::ScheduleEntry { route, cron, mode, payload } in page.entries {
                    out.give(ScheduleEntry { route, cron, payload, single: mode == ScheduleDeliveryMode::Single })
                        .await;
                }
                if !page.has_more {
                    return Ok(());
                }
                if page.continuation.is_none() || page.continuation == request.continuation {
                    return Err(violation("the page cursor does not advance").named(operation::SCHEDULE_LIST, ""));
                }
                request.continuation = page.continuation;
            }
        })
    }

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
