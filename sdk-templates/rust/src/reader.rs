use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime};

use futures_core::Stream;

use crate::client::{Core, Open};
use crate::codec::Record;
use crate::error::{Error, invalid, violation};
use crate::generated::bounds::STREAM_READ_ITEMS_MAX;
use crate::generated::names::operation;
use crate::generated::routes;
use crate::generated::stream::{
    StreamChoice, StreamCondition, StreamConditionAnyOf, StreamConditionDifferent, StreamConditionStartsWith,
    StreamConditions, StreamEntry, StreamGlobalEntry, StreamGlobalItemContent, StreamItemContent,
    StreamReadGlobalRequest, StreamReadRequest, StreamSubscribeRequest,
};
use crate::notice::subscribe;
use crate::options::{check_range, options};
use crate::pattern::parse_selector;
use crate::stream::StreamClient;
use crate::updates::{Output, Updates};

/// A record that was read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamRecord {
    /// Of its log.
    pub route: String,
    /// In its log.
    pub offset: u64,
    /// Among the logs of its area.
    pub area_offset: u64,
    /// Among the logs of its realm.
    pub realm_offset: u64,
    /// Among all logs. None unless the realm of the selector is a wildcard.
    pub global_offset: Option<u64>,
    /// From which a read of the same selector goes on behind this record.
    pub position: u64,
    /// What was appended, unchanged.
    pub body: Vec<u8>,
    /// Empty when there is none.
    pub metadata: Vec<u8>,
    /// Time of day of the broker at the commit.
    pub created_at: SystemTime,
}

/// The offsets by which a selector is read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Axis {
    Global,
    Realm,
    Area,
    Resource,
}

impl StreamRecord {
    pub(crate) fn new(route: String, entry: StreamGlobalEntry, axis: Axis) -> Self {
        let on_axis = match axis {
            Axis::Global => entry.global_offset,
            Axis::Realm => entry.realm_offset,
            Axis::Area => entry.area_offset,
            Axis::Resource => Some(entry.resource_offset),
        };
        let epoch = SystemTime::UNIX_EPOCH;
        Self {
            route,
            offset: entry.resource_offset,
            area_offset: entry.area_offset.unwrap_or_default(),
            realm_offset: entry.realm_offset.unwrap_or_default(),
            global_offset: entry.global_offset,
            position: on_axis.map_or(0, behind),
            body: entry.body,
            metadata: entry.metadata.unwrap_or_default(),
            created_at: epoch.checked_add(Duration::from_millis(entry.created_at)).unwrap_or(epoch),
        }
    }
}

/// Returns the position behind an offset. The largest has none, so that its page does not lead on.
fn behind(offset: u64) -> u64 {
    offset.wrapping_add(1)
}

/// Returns a record in the layout of the global scope, which has every field.
pub(crate) fn widen(entry: StreamEntry) -> StreamGlobalEntry {
    let StreamEntry { resource_offset, area_offset, realm_offset, body, metadata, created_at } = entry;
    StreamGlobalEntry { resource_offset, area_offset, realm_offset, global_offset: None, body, metadata, created_at }
}

/// Which records to read. The default is all. Every condition on the type must hold.
#[derive(Clone, Debug, Default)]
pub struct ReadOptions {
    from: u64,
    types: Vec<String>,
    except_types: Vec<String>,
    type_prefix: String,
    page_size: Option<u32>,
}

options!(ReadOptions {
    /// A position of the same selector; for one log, the offset of the first record.
    from: u64,
    /// The type begins with this.
    type_prefix: impl Into<String>,
    /// At most so many items are asked for at a time; the default is `stream_read_items_max`.
    page_size: impl Into<Option<u32>>,
});

impl ReadOptions {
    /// The type is one of these, unless there are none.
    #[must_use]
    pub fn types(mut self, types: impl IntoIterator<Item: Into<String>>) -> Self {
        self.types = types.into_iter().map(Into::into).collect();
        self
    }

    /// The type is none of these.
    #[must_use]
    pub fn except_types(mut self, types: impl IntoIterator<Item: Into<String>>) -> Self {
        self.except_types = types.into_iter().map(Into::into).collect();
        self
    }

    /// Returns the conditions as the broker takes them, if there are any.
    fn filter(self) -> Result<Option<Vec<u8>>, Error> {
        let mut clauses = Vec::new();
        if !self.types.is_empty() {
            let choices = self.types.into_iter().map(|text| StreamChoice { text }).collect();
            clauses.push(StreamCondition::AnyOf(StreamConditionAnyOf { choices }));
        }
        for text in self.except_types {
            clauses.push(StreamCondition::Different(StreamConditionDifferent { text }));
        }
        if !self.type_prefix.is_empty() {
            clauses.push(StreamCondition::StartsWith(StreamConditionStartsWith { text: self.type_prefix }));
        }
        (!clauses.is_empty()).then(|| StreamConditions { clauses }.encode().map_err(invalid)).transpose()
    }
}

/// A stream of the records of a selector in one order, which asks for them page by page as they are read. An error
/// comes once and last, also `config.invalid` for a bad selector or option. Dropping it ends it.
pub struct StreamReader {
    records: Updates<Result<StreamRecord, Error>>,
    position: Arc<AtomicU64>,
}

impl StreamReader {
    /// Returns the next record, or waits for it; None behind the last one. A call that is given up takes nothing.
    pub async fn next(&mut self) -> Option<Result<StreamRecord, Error>> {
        self.records.next().await
    }

    /// Where the reader goes on: behind the last record that it has returned, and behind what it has passed over since.
    /// It stays valid for ever as [`ReadOptions::from`] of the same selector.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position.load(Ordering::Relaxed)
    }
}

impl Stream for StreamReader {
    type Item = Result<StreamRecord, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        Pin::new(&mut self.records).poll_next(context)
    }
}

impl StreamClient {
    /// Returns a reader that ends behind the last record of the logs that match a selector such as
    /// `stream://acme/orders/*`. Nothing is sent before it is read.
    #[must_use]
    pub fn read(&self, selector: impl AsRef<str>, options: ReadOptions) -> StreamReader {
        self.reader(selector.as_ref().to_owned(), options, false)
    }

    /// As [`read`](Self::read), with a reader that waits for further records. It misses and repeats none, also over
    /// reconnects and restarts of the broker, and ends only with an error.
    #[must_use]
    pub fn follow(&self, selector: impl AsRef<str>, options: ReadOptions) -> StreamReader {
        self.reader(selector.as_ref().to_owned(), options, true)
    }

    fn reader(&self, selector: String, options: ReadOptions, follow: bool) -> StreamReader {
        let position = Arc::new(AtomicU64::new(options.from));
        let (client, moved) = (Arc::clone(&self.0), Arc::clone(&position));
        let records = Updates::lazy(|out| async move {
            let run = async { Reading::new(&selector, options)?.run(&client, follow, &moved, &out).await };
            run.await.map_err(|error| error.named(operation::STREAM_READ, &selector))
        });
        StreamReader { records, position }
    }
}

/// A read, with the request for its next page.
struct Reading {
    axis: Axis,
    request: StreamReadRequest,
}

/// A page of any scope.
struct Page {
    records: Vec<StreamRecord>,
    /// The offset on the axis that was examined last.
    last: Option<u64>,
    has_more: bool,
    /// The fingerprint and the watermark with which a global read goes on.
    continuation: Option<(u64, u64)>,
}

impl Reading {
    fn new(selector: &str, options: ReadOptions) -> Result<Self, Error> {
        let axis = match parse_selector(&routes::STREAM, selector).map_err(invalid)?.prefix() {
            0 => Axis::Global,
            1 => Axis::Realm,
            2 => Axis::Area,
            _ => Axis::Resource,
        };
        let limit = options.page_size.map_or(STREAM_READ_ITEMS_MAX, u64::from);
        let request = StreamReadRequest {
            selector: selector.to_owned(),
            from_offset: options.from,
            limit: check_range("page_size", limit, 1, STREAM_READ_ITEMS_MAX)?,
            max_bytes: None,
            filter: options.filter()?,
            fingerprint: None,
            watermark: None,
        };
        Ok(Self { axis, request })
    }

    /// S-61, S-62.
    async fn run(
        mut self,
        client: &Arc<Open>,
        follow: bool,
        position: &AtomicU64,
        out: &Output<StreamRecord>,
    ) -> Result<(), Error> {
        let (core, selector) = (client.core(), self.request.selector.clone());
        let mut hints =
            if follow { Some(subscribe(client, StreamSubscribeRequest { selector }, None).await?) } else { None };
        loop {
            let page = if follow { core.persist(|| self.fetch(core)).await } else { self.fetch(core).await }?;
            for record in page.records {
                position.store(record.position, Ordering::Relaxed);
                out.give(record).await;
            }
            if let Some(last) = page.last {
                position.store(behind(last), Ordering::Relaxed);
            }
            self.request.from_offset = position.load(Ordering::Relaxed);
            (self.request.fingerprint, self.request.watermark) = page.continuation.unzip();
            if !page.has_more {
                let Some(hints) = &mut hints else { return Ok(()) };
                hints.next().await.expect("a subscription ends with an error")?;
            }
        }
    }

    /// Asks for one page, and checks that it leads on.
    async fn fetch(&self, core: &Arc<Core>) -> Result<Page, Error> {
        let page = if self.axis == Axis::Global { self.global_page(core).await } else { self.scope_page(core).await }?;
        let from = self.request.from_offset;
        let at = page.records.iter().try_fold(from, |at, record| Some(record.position).filter(|&next| next > at));
        let end = at.and_then(|at| Some(page.last.map_or(at, behind)).filter(|&end| end >= at));
        if end.is_none_or(|end| page.has_more && end == from) {
            return Err(violation("the page cursor does not advance"));
        }
        Ok(page)
    }

    async fn global_page(&self, core: &Arc<Core>) -> Result<Page, Error> {
        let StreamReadRequest { selector, from_offset, limit, max_bytes, filter, fingerprint, watermark } =
            self.request.clone();
        let request =
            StreamReadGlobalRequest { selector, from_offset, limit, max_bytes, filter, fingerprint, watermark };
        let page = core.ask(&request).await?.page;
        let mut records = Vec::new();
        for item in page.items {
            if let StreamGlobalItemContent::Stored(stored) = item.content {
                records.push(StreamRecord::new(item.concrete_route, stored.entry, self.axis));
            }
        }
        let continuation = page.fingerprint.zip(page.watermark).filter(|_| page.has_more);
        Ok(Page { records, last: page.last_global, has_more: page.has_more, continuation })
    }

    async fn scope_page(&self, core: &Arc<Core>) -> Result<Page, Error> {
        let page = core.ask(&self.request).await?.page;
        let last = match self.axis {
            Axis::Realm => page.last_realm,
            Axis::Area => page.last_area,
            // The offset is always there, and of an empty log it is 0 (S-22).
            _ => (!page.items.is_empty() || page.has_more).then_some(page.last_resource),
        };
        let mut records = Vec::new();
        for item in page.items {
            if let StreamItemContent::Stored(stored) = item.content {
                records.push(StreamRecord::new(item.concrete_route, widen(stored.entry), self.axis));
            }
        }
        Ok(Page { records, last, has_more: page.has_more, continuation: None })
    }
}
