use std::sync::Arc;
use std::time::Duration;

use super::entry::{StreamEntry, StreamEntryWithHeaders};
use super::reader::StreamRecord;
use crate::base::codec::Record;
use crate::base::error::{Error, failure, invalid};
use crate::base::operation::{Message, Operation, Request};
use crate::core::engine::Open;
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State};
use crate::core::subscription::{Notice, SubscriptionEvent};
use crate::durable::headers::decode_headers;
use crate::durable::propagation::inject_records;
use crate::durable::transaction::{Scope, check_unattached};
use crate::durable::writing::{until_accepted, write_once, writer_wait};
use crate::generated::bounds::STREAM_APPEND_RECORDS_MAX;
use crate::generated::errors::Code;
use crate::generated::names::operation;
use crate::generated::options::WriteOptions;
use crate::generated::registry::domain;
use crate::generated::routes;
use crate::generated::stream::{
    StreamAppendBatchRequest, StreamAppendRequest, StreamBeginWaitReply, StreamBeginWaitRequest, StreamCommitRequest,
    StreamGetMetadataRequest, StreamLastRequest, StreamNewRecord, StreamNotify, StreamRollbackRequest,
};
use crate::transfer::bodies::{Files, attached, upload_large_bodies, whole_body};

/// Appends to logs and reads them. There is one log for each route such as `stream://acme/orders/17`.
#[derive(Clone)]
pub struct StreamClient(pub(crate) Arc<Open>);

/// The encoded size of an `APPEND_BATCH` without its route, records and expected offset: two lengths, two flags and
/// the wait.
const BATCH_BYTES: usize = 3 * size_of::<u32>() + 2 * size_of::<u8>();
/// The encoded size of a record without its contents: three lengths.
const RECORD_BYTES: usize = 3 * size_of::<u32>();

/// The encoded size of a list `files` without its entries, and that of an entry.
const FILES_BYTES: usize = size_of::<u8>() + size_of::<u32>();
const FILE_BYTES: usize = size_of::<u32>() + size_of::<u8>() + size_of::<u128>() + size_of::<u64>();

/// The encoded size of the list of headers without its entries, and of the flag of `files` before it.
const HEADERS_BYTES: usize = 2 * size_of::<u8>() + size_of::<u32>();

/// Whether records can be appended in one request of at most so many bytes.
fn fits_batch(batch: &StreamAppendBatchRequest, max: usize) -> bool {
    let size = |one: &StreamNewRecord| RECORD_BYTES + one.body.len() + one.metadata.len() + one.discriminator.len();
    let fixed = BATCH_BYTES + batch.route.len() + batch.expected_offset.map_or(0, |_| size_of::<u64>());
    let files = batch.files.as_ref().map_or(0, |files| FILES_BYTES + files.len() * FILE_BYTES);
    let headers: usize = batch.records.iter().map(Record::later_size).sum();
    let headers = if headers == 0 { 0 } else { HEADERS_BYTES + headers };
    batch.records.len() as u64 <= STREAM_APPEND_RECORDS_MAX
        && fixed + files + headers + batch.records.iter().map(size).sum::<usize>() <= max
}

/// What the broker knows of a log. Of one that was never written every field is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamInfo {
    /// The records with first <= offset < next are kept.
    pub first: u64,
    /// The offset of the next record.
    pub next: u64,
    /// The next offset of its area.
    pub area_next: u64,
    /// The next offset of its realm.
    pub realm_next: u64,
    /// At which the broker removes records, if it does.
    pub max_age: Option<Duration>,
    /// Of one append.
    pub max_batch_records: u64,
    /// Of one append.
    pub max_batch_bytes: u64,
}

impl StreamClient {
    /// Stores records at the end of a log, all or none, and returns the offset of the first; without records the next
    /// offset. While the log has an open append session, which only large appends need, this waits for it to end, at
    /// most for the request timeout.
    ///
    /// # Errors
    ///
    /// The error of a request. After an error with the [outcome](Error::outcome) unknown the records may have been
    /// stored, as when this is dropped. After any other they were not.
    pub async fn append(
        &self,
        route: impl AsRef<str>,
        options: WriteOptions,
        entries: &[StreamEntry],
    ) -> Result<u64, Error> {
        append_at(self, route.as_ref(), None, options, records(entries)).await
    }

    /// As [`append`](Self::append), for records that have [headers](StreamEntry::headers).
    ///
    /// # Errors
    ///
    /// As [`append`](Self::append).
    pub async fn append_with_headers(
        &self,
        route: impl AsRef<str>,
        options: WriteOptions,
        entries: &[StreamEntryWithHeaders],
    ) -> Result<u64, Error> {
        append_at(self, route.as_ref(), None, options, records(entries)).await
    }

    /// Returns a writer that expects an offset to be the next one of a log: 0 for a new log. Nothing is sent.
    #[must_use]
    pub fn writer(&self, route: impl AsRef<str>, offset: u64, options: WriteOptions) -> StreamWriter {
        StreamWriter { streams: self.clone(), route: route.as_ref().to_owned(), offset, options }
    }

    /// Returns the latest record of a log, if there is one.
    ///
    /// # Errors
    ///
    /// The error of the request.
    pub async fn last(&self, route: impl AsRef<str>) -> Result<Option<StreamRecord>, Error> {
        let request = StreamLastRequest { route: route.as_ref().to_owned(), ..Default::default() };
        let reply = describe(self, &request).await?;
        let Some(mut entry) = reply.entry else { return Ok(None) };
        let files = Files::of(reply.files.as_ref(), 0);
        entry.body = whole_body(self.0.engine(), &request.route, entry.body, files).await?;
        let (r#type, headers) = (reply.discriminator.unwrap_or_default(), decode_headers(reply.headers));
        Ok(Some(StreamRecord { r#type, headers, ..StreamRecord::latest(request.route, entry, files.attachment) }))
    }

    /// Describes a log.
    ///
    /// # Errors
    ///
    /// The error of the request.
    pub async fn info(&self, route: impl AsRef<str>) -> Result<StreamInfo, Error> {
        let reply =
            describe(self, &StreamGetMetadataRequest { route: route.as_ref().to_owned(), ..Default::default() })
                .await?;
        let Some(log) = reply.metadata else { return Ok(StreamInfo::default()) };
        let next = log.last.map_or(0, |last| last.saturating_add(1));
        Ok(StreamInfo {
            first: log.first.unwrap_or(next),
            next,
            area_next: log.area_watermark,
            realm_next: log.realm_watermark,
            max_age: log.ttl_seconds.map(Duration::from_secs),
            max_batch_records: log.max_batch_events,
            max_batch_bytes: log.max_batch_bytes,
        })
    }
}

fn records<E: Clone + Into<StreamEntryWithHeaders>>(entries: &[E]) -> Vec<StreamNewRecord> {
    entries.iter().map(|entry| entry.clone().into().into_record()).collect()
}

/// Appends in one request if the records fit, and otherwise in an append session (S-60).
async fn append_at(
    streams: &StreamClient,
    route: &str,
    expected: Option<u64>,
    options: WriteOptions,
    records: Vec<StreamNewRecord>,
) -> Result<u64, Error> {
    let (engine, messages) = (streams.0.engine(), records.len());
    let run = async {
        StreamAppendBatchRequest::check(route).map_err(invalid)?;
        if expected.is_some() || records.len() != 1 {
            check_unattached(options)?;
        }
        let mut request = StreamAppendBatchRequest {
            route: route.to_owned(),
            records,
            expected_offset: expected,
            sync: !options.buffered,
            wait: writer_wait(engine),
            files: attached(options.attachment),
            ..Default::default()
        };
        upload_large_bodies(engine, &mut request).await?;
        inject_records(engine, &mut request);
        let whole = &request;
        let batch = until_accepted(engine, route, |session| async move {
            if !fits_batch(whole, session.value_max()) {
                return Ok(None);
            }
            write_once(&session, whole).await.map(Some)
        });
        match batch.await? {
            Some(reply) => Ok(reply.first_offset),
            None => Box::pin(append_in_session(streams, request)).await,
        }
    };
    // The box keeps the futures of callers small.
    engine.moving(operation::STREAM_APPEND, route, move |_, _| messages, Box::pin(run)).await
}

async fn append_in_session(streams: &StreamClient, batch: StreamAppendBatchRequest) -> Result<u64, Error> {
    let StreamAppendBatchRequest { route, records, expected_offset: expected, sync, wait, files, .. } = batch;
    let (engine, begin) = (streams.0.engine(), StreamBeginWaitRequest { route, wait, ..Default::default() });
    let rollback = |reply: &StreamBeginWaitReply| StreamRollbackRequest {
        append_session: reply.append_session,
        ..Default::default()
    };
    let (scope, reply) = Scope::begin(engine, &begin, rollback).await?;
    let (append_session, first) = (reply.append_session, reply.next_offset);
    if let Some(expected) = expected.filter(|&expected| expected != first) {
        let text = format!("the next offset is {first}, not {expected}");
        return Err(failure(Code::StreamConcurrencyConflict, text));
    }
    for (index, record) in records.into_iter().enumerate() {
        let append = StreamAppendRequest {
            append_session,
            expected_offset: first.wrapping_add(index as u64),
            body: record.body,
            metadata: Some(record.metadata).filter(|metadata| !metadata.is_empty()),
            discriminator: Some(record.discriminator).filter(|text| !text.is_empty()),
            files: Files::of(files.as_ref(), index).list(),
            headers: record.headers,
            ..Default::default()
        };
        scope.transaction.write(&append).await?;
    }
    scope.commit(&StreamCommitRequest { append_session, sync, ..Default::default() }).await?;
    Ok(first)
}

/// Asks for something about one log. The wire would also take a pattern, and answer nothing.
async fn describe<R: Operation>(streams: &StreamClient, request: &R) -> Result<R::Reply, Error> {
    let route = request.subject();
    StreamAppendBatchRequest::check(route).map_err(|error| invalid(error).named(R::NAME, route))?;
    streams.0.engine().ask(request).await
}

/// Appends to a log only at the offset that it expects.
pub struct StreamWriter {
    streams: StreamClient,
    route: String,
    offset: u64,
    options: WriteOptions,
}

impl StreamWriter {
    /// [`StreamClient::append`] at the offset of the writer, which only a success moves. So records whose outcome is
    /// unknown can be appended again without being stored twice: for the only writer of a log, with sync, a conflict
    /// then means that they were stored the first time.
    ///
    /// # Errors
    ///
    /// `stream.concurrency_conflict` unless the log is where the writer expects it, or as [`StreamClient::append`].
    pub async fn append(&mut self, entries: &[StreamEntry]) -> Result<u64, Error> {
        self.append_records(records(entries)).await
    }

    /// As [`append`](Self::append), for records that have [headers](StreamEntry::headers).
    ///
    /// # Errors
    ///
    /// As [`append`](Self::append).
    pub async fn append_with_headers(&mut self, entries: &[StreamEntryWithHeaders]) -> Result<u64, Error> {
        self.append_records(records(entries)).await
    }

    async fn append_records(&mut self, records: Vec<StreamNewRecord>) -> Result<u64, Error> {
        let count = records.len() as u64;
        let first = append_at(&self.streams, &self.route, Some(self.offset), self.options, records).await?;
        self.offset = first.saturating_add(count);
        Ok(first)
    }

    /// The offset that the writer expects to be the next one.
    #[must_use]
    pub fn offset(&self) -> u64 {
        self.offset
    }
}

/// Hands the hints of streams to their subscriptions.
pub(crate) struct StreamHints;

impl Service for StreamHints {
    fn pushes(&self) -> &'static [u16] {
        &[StreamNotify::TYPE]
    }

    fn received(&self, session: &Arc<Session>, state: &mut State, _: u16, value: &[u8]) -> Result<Then, Error> {
        Ok(session.pushed(state, domain::STREAM, value, |push: StreamNotify| {
            Notice::routed(&routes::STREAM, push.concrete_route, Vec::new()).map(SubscriptionEvent::Item)
        }))
    }
}
