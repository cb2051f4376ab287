use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::SystemTime;

use futures_core::Stream;

use super::client::StreamClient;
use super::cursor::{Cursor, Origin};
use crate::base::channel::Updates;
use crate::base::codec::Record;
use crate::base::error::{Error, invalid};
use crate::core::method::{decode_instant, unless_zero};
use crate::generated::names::operation;
use crate::generated::options::ReadOptions;
use crate::generated::stream::{
    StreamChoice, StreamCondition, StreamConditionAnyOf, StreamConditionDifferent, StreamConditionStartsWith,
    StreamConditions, StreamEntry,
};
use crate::transfer::attachment::Attachment;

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
    /// From which a read of the same selector continues after this record. To continue in a later run, store the
    /// [`cursor`](Self::cursor).
    pub position: u64,
    /// What was appended, unchanged.
    pub body: Vec<u8>,
    /// Empty when there is none.
    pub metadata: Vec<u8>,
    /// The type that it was appended with. Empty if it has none.
    pub r#type: String,
    /// The headers that it was appended with.
    pub headers: BTreeMap<String, String>,
    /// Time of day of the broker at the commit.
    pub created_at: SystemTime,
    /// The attachment that it was appended with.
    pub attachment: Option<Attachment>,
    pub(super) origin: Origin,
}

impl StreamRecord {
    /// Returns the string to store once this record is processed. With [`ReadOptions::cursor`], a reader of the same
    /// selector then gets every later record, or an error. For the record of [`StreamClient::last`] it is the position
    /// alone.
    #[must_use]
    pub fn cursor(&self) -> String {
        let Origin { ref selector, data_id } = self.origin;
        Cursor { data_id, position: self.position }.text(selector)
    }

    /// Returns the latest record of a log, without its type and headers.
    pub(crate) fn latest(route: String, entry: StreamEntry, attachment: Option<Attachment>) -> Self {
        Self {
            route,
            offset: entry.resource_offset,
            area_offset: entry.area_offset.unwrap_or_default(),
            realm_offset: entry.realm_offset.unwrap_or_default(),
            global_offset: None,
            position: entry.resource_offset.wrapping_add(1),
            body: entry.body,
            metadata: entry.metadata.unwrap_or_default(),
            r#type: String::new(),
            headers: BTreeMap::new(),
            created_at: decode_instant(entry.created_at),
            attachment,
            origin: Origin::default(),
        }
    }
}

/// Returns the position that `cursor`, or `from` and `data_id`, give.
pub(super) fn start_cursor(options: &ReadOptions, selector: &str) -> Result<Cursor, Error> {
    let (has_cursor, data_id) = (!options.cursor.is_empty(), options.data_id.unwrap_or_default());
    let starts = [has_cursor, options.from > 0, options.from_end, options.since.is_some()];
    if starts.into_iter().filter(|&set| set).count() > 1 {
        return Err(invalid("only one of cursor, from, from_end and since can be set"));
    }
    if has_cursor && data_id != 0 {
        return Err(invalid("cursor cannot be combined with data_id, which it contains"));
    }
    if has_cursor { Cursor::parse(&options.cursor, selector) } else { Ok(Cursor { data_id, position: options.from }) }
}

/// Returns the conditions as the broker takes them, if there are any.
pub(super) fn filter(options: ReadOptions) -> Result<Option<Vec<u8>>, Error> {
    let mut clauses = Vec::new();
    if !options.types.is_empty() {
        let choices = options.types.into_iter().map(|text| StreamChoice { text, ..Default::default() }).collect();
        clauses.push(StreamCondition::AnyOf(StreamConditionAnyOf { choices, ..Default::default() }));
    }
    for text in options.except_types {
        clauses.push(StreamCondition::Different(StreamConditionDifferent { text, ..Default::default() }));
    }
    if !options.type_prefix.is_empty() {
        clauses.push(StreamCondition::StartsWith(StreamConditionStartsWith {
            text: options.type_prefix,
            ..Default::default()
        }));
    }
    (!clauses.is_empty())
        .then(|| StreamConditions { clauses, ..Default::default() }.encode().map_err(invalid))
        .transpose()
}

/// A stream of the records of a selector in one order, which asks for them page by page as they are read. An error
/// comes once and last, also `config.invalid` for a bad selector or option. Dropping it ends it.
pub struct StreamReader {
    records: Updates<Result<StreamRecord, Error>>,
    progress: Arc<Progress>,
    /// The option `cursor`.
    given: String,
}

/// Where a reader is.
pub(super) struct Progress {
    pub(super) selector: Arc<str>,
    pub(super) position: AtomicU64,
    /// 0 until it is known.
    pub(super) data_id: AtomicU64,
}

impl StreamReader {
    /// Returns the next record, or waits for it; None after the last one. A cancelled call loses no record.
    pub async fn next(&mut self) -> Option<Result<StreamRecord, Error>> {
        self.records.next().await
    }

    /// Returns the string to store for [`ReadOptions::cursor`]. It is after the last record that the reader has
    /// returned, and after what it has passed over since.
    #[must_use]
    pub fn cursor(&self) -> String {
        let data_id = self.data_id().unwrap_or_default();
        if data_id == 0 && !self.given.is_empty() {
            return self.given.clone();
        }
        Cursor { data_id, position: self.position() }.text(&self.progress.selector)
    }

    /// Returns where the reader continues: after the last record that it has returned, and after those that it has
    /// skipped since. It stays valid as [`ReadOptions::from`] of the same selector while the broker has the same
    /// [`data_id`](Self::data_id).
    #[must_use]
    pub fn position(&self) -> u64 {
        self.progress.position.load(Ordering::Relaxed)
    }

    /// The identity of the data that the position belongs to, or None until the broker has told it. A restore changes
    /// it. A [`cursor`](Self::cursor) contains both.
    #[must_use]
    pub fn data_id(&self) -> Option<u64> {
        unless_zero(self.progress.data_id.load(Ordering::Relaxed))
    }
}

impl Stream for StreamReader {
    type Item = Result<StreamRecord, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        Pin::new(&mut self.records).poll_next(context)
    }
}

impl StreamClient {
    /// Returns a reader that ends after the last record of the logs that match a selector such as
    /// `stream://acme/orders/*`. Nothing is sent before it is read.
    #[must_use]
    pub fn read(&self, selector: impl AsRef<str>, options: ReadOptions) -> StreamReader {
        reader(self, selector.as_ref().to_owned(), options, false)
    }

    /// As [`read`](Self::read), with a reader that waits for further records. It misses and repeats none, also over
    /// reconnects and restarts of the broker, and ends only with an error, such as `stream.log_replaced` after a
    /// restore, or `stream.records_removed` if retention overtakes it.
    #[must_use]
    pub fn follow(&self, selector: impl AsRef<str>, options: ReadOptions) -> StreamReader {
        reader(self, selector.as_ref().to_owned(), options, true)
    }
}

fn reader(streams: &StreamClient, selector: String, options: ReadOptions, follow: bool) -> StreamReader {
    // The first read reports invalid options.
    let Cursor { data_id, position } = start_cursor(&options, &selector).unwrap_or_default();
    let progress =
        Arc::new(Progress { selector: selector.as_str().into(), position: position.into(), data_id: data_id.into() });
    let given = options.cursor.clone();
    let (client, moved) = (Arc::clone(&streams.0), Arc::clone(&progress));
    let records = Updates::lazy(|out| async move {
        let read = super::reading::run(client.engine(), &selector, options, follow, &moved, &out).await;
        read.map_err(|error| error.named(operation::STREAM_READ, &selector))
    });
    StreamReader { records, progress, given }
}
