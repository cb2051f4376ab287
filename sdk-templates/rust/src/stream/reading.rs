//! Fetches the pages of one reader (S-61, S-62).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::cursor::Origin;
use super::reader::{Progress, StreamRecord, filter, start_cursor};
use super::removals::Removals;
use crate::base::channel::Output;
use crate::base::error::{Error, invalid, subscription_lost, violation};
use crate::base::operation::Operation;
use crate::base::pattern::parse_selector;
use crate::core::engine::Engine;
use crate::core::method::{decode_instant, encode_instant, unless_zero};
use crate::core::spans::background;
use crate::durable::headers::decode_headers;
use crate::generated::bounds::{STREAM_FETCH_WAIT_MS_MAX, STREAM_READ_ITEMS_MAX};
use crate::generated::errors::Code;
use crate::generated::names::{SubscriptionLostReason, operation};
use crate::generated::options::ReadOptions;
use crate::generated::routes;
use crate::generated::stream::{StreamFetchReply, StreamFetchRequest, StreamFetchedRecord, StreamLocateRequest};
use crate::transfer::attachment::Attachment;
use crate::transfer::bodies::Files;
use crate::transfer::download::fetch_body;
use crate::transfer::link::Medium;

/// Hands the records of a selector to a reader, until the last one or, if it follows, until an error.
pub(super) async fn run(
    engine: &Arc<Engine>,
    selector: &str,
    options: ReadOptions,
    follow: bool,
    progress: &Progress,
    out: &Output<StreamRecord>,
) -> Result<(), Error> {
    let mut reading = Reading::new(engine, selector, options, follow)?;
    engine.refused()?;
    reading.run(progress, out).await.map_err(|error| {
        // A follower ends with its client as a subscription does.
        if follow && error.code() == Code::ConnClosed {
            return subscription_lost(selector, SubscriptionLostReason::ClientClosed, 0, Some(error));
        }
        error
    })
}

/// The offsets by which a selector is read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Axis {
    Global,
    Realm,
    Area,
    Resource,
}

impl Axis {
    /// Returns the position after a record, or None if the record has no usable offset on this axis.
    fn after(self, record: &StreamFetchedRecord) -> Option<u64> {
        let offset = match self {
            Self::Global => record.global_offset?,
            Self::Realm => record.realm_offset,
            Self::Area => record.area_offset,
            Self::Resource => record.resource_offset,
        };
        offset.checked_add(1)
    }
}

struct Reading<'a> {
    engine: &'a Arc<Engine>,
    follow: bool,
    axis: Axis,
    /// Finds the first position, unless the options give it.
    locate: Option<StreamLocateRequest>,
    /// The request for the next page.
    fetch: StreamFetchRequest,
    /// Removed records below this position are skipped. A reader that begins with the records that exist has None
    /// until its first page (S-65).
    horizon: Option<u64>,
    skip_removed: bool,
    /// Where a read of the global scope ends, so that it reads one moment.
    until: Option<u64>,
}

impl<'a> Reading<'a> {
    fn new(engine: &'a Arc<Engine>, selector: &str, options: ReadOptions, follow: bool) -> Result<Self, Error> {
        let axis = match parse_selector(&routes::STREAM, selector).map_err(invalid)?.prefix() {
            0 => Axis::Global,
            1 => Axis::Realm,
            2 => Axis::Area,
            _ => Axis::Resource,
        };
        let (start, skip_removed) = (start_cursor(&options, selector)?, options.skip_removed);
        if options.fail_on_removed && skip_removed {
            return Err(invalid("only one of fail_on_removed and skip_removed can be set"));
        }
        let has_position = start.position > 0 || start.data_id != 0 || options.from_end;
        let horizon = (has_position || options.fail_on_removed).then_some(0);
        let since = options.since.map(|since| encode_instant("since", since)).transpose()?;
        let locate = (options.from_end || since.is_some()).then(|| StreamLocateRequest {
            selector: selector.to_owned(),
            since,
            ..Default::default()
        });
        options.check()?;
        let limit = options.page_size.map_or(STREAM_READ_ITEMS_MAX, u64::from);
        let wait = if follow { STREAM_FETCH_WAIT_MS_MAX } else { 0 };
        let fetch = StreamFetchRequest {
            selector: selector.to_owned(),
            position: start.position,
            limit: u32::try_from(limit).unwrap_or(u32::MAX),
            wait: u32::try_from(wait).unwrap_or(u32::MAX),
            data_id: unless_zero(start.data_id),
            known_end: start.position,
            filter: filter(options)?,
            ..Default::default()
        };
        Ok(Self { engine, follow, axis, locate, fetch, horizon, skip_removed, until: None })
    }

    async fn run(&mut self, progress: &Progress, out: &Output<StreamRecord>) -> Result<(), Error> {
        if let Some(locate) = &self.locate {
            let start = self.ask(locate, Duration::ZERO, |_| 0).await?;
            self.fetch.position = start.position;
            self.fetch.known_end = start.position;
            progress.position.store(start.position, Ordering::Relaxed);
            self.identify(start.data_id, progress);
        }
        let mut removals = Removals::new(self.engine, &self.fetch.selector);
        'pages: loop {
            self.limit_skipping();
            let wait = Duration::from_millis(self.fetch.wait.into());
            let page = self.ask(&self.fetch, wait, |page| page.records.len()).await?;
            let stops_before = |until: Option<u64>| page.next < page.end.min(until.unwrap_or(u64::MAX));
            let (more, is_partial) = (stops_before(self.until), stops_before(self.fetch.until));
            let positions =
                self.positions(&page, is_partial).ok_or_else(|| violation("the page cursor does not advance"))?;
            self.identify(page.data_id, progress);
            self.horizon.get_or_insert(page.end);
            removals.add(page.removed);
            for (index, (mut record, position)) in page.records.into_iter().zip(positions).enumerate() {
                let files = Files::of(page.files.as_ref(), index);
                if let Some(body) = files.body {
                    record.body = match Box::pin(self.fetch_body(&record.concrete_route, body)).await {
                        // Retention has removed it while the program was busy with the earlier records.
                        Err(error) if error.code() == Code::AttachmentNotFound && index > 0 => continue 'pages,
                        fetched => fetched?,
                    };
                }
                self.fetch.position = position;
                progress.position.store(position, Ordering::Relaxed);
                if self.axis == Axis::Resource {
                    self.horizon = Some(0); // a stream loses only its oldest records
                }
                let origin = Origin {
                    selector: Arc::clone(&progress.selector),
                    data_id: self.fetch.data_id.unwrap_or_default(),
                };
                out.give(public(record, position, files.attachment, origin)).await;
            }
            progress.position.store(page.next, Ordering::Relaxed);
            if !more && !self.follow {
                return Ok(());
            }
            self.fetch.position = page.next;
            self.fetch.known_end = self.fetch.known_end.max(page.end);
            if self.axis == Axis::Global && !self.follow {
                self.until.get_or_insert(page.end);
            }
        }
    }

    /// Sends a request, and counts the records of its reply. A follower retries it while the error is transient.
    async fn ask<R: Operation>(
        &self,
        request: &R,
        wait: Duration,
        records: fn(&R::Reply) -> usize,
    ) -> Result<R::Reply, Error> {
        let ask = || {
            let run = async move {
                R::check(request.subject()).map_err(invalid)?;
                self.engine.exchange_as(operation::STREAM_READ, request, wait, 0).await
            };
            self.engine.moving(operation::STREAM_READ, request.subject(), move |_, reply| reply.map_or(0, records), run)
        };
        if self.follow { background(self.engine.persist(ask)).await } else { ask().await }
    }

    /// Fetches a large body. A follower retries for as long as the error is transient.
    async fn fetch_body(&self, route: &str, body: Attachment) -> Result<Vec<u8>, Error> {
        let fetch = || fetch_body(self.engine, route, body, Medium::File);
        if self.follow { background(self.engine.persist(fetch)).await } else { fetch().await }
    }

    /// Adopts the identity of the broker's data, unless the reader has one. The broker compares it in every FETCH.
    fn identify(&mut self, data_id: u64, progress: &Progress) {
        progress.data_id.store(*self.fetch.data_id.get_or_insert(data_id), Ordering::Relaxed);
    }

    /// Decides which removed records the next page may pass over. One that may stops at the horizon, because those
    /// beyond it are an error.
    fn limit_skipping(&mut self) {
        let horizon = self.horizon.filter(|_| !self.skip_removed);
        self.fetch.fail_on_removed = horizon.is_some_and(|horizon| self.fetch.position >= horizon);
        self.fetch.until = horizon.filter(|&horizon| self.fetch.position < horizon).into_iter().chain(self.until).min();
    }

    /// Returns the position after each record, or None if the page goes backwards or has more without advancing.
    fn positions(&self, page: &StreamFetchReply, more: bool) -> Option<Vec<u64>> {
        let mut at = self.fetch.position;
        let mut positions = Vec::with_capacity(page.records.len());
        for record in &page.records {
            at = self.axis.after(record).filter(|&after| after > at)?;
            positions.push(at);
        }
        (page.next >= at && (page.next > self.fetch.position || !more)).then_some(positions)
    }
}

fn public(record: StreamFetchedRecord, position: u64, attachment: Option<Attachment>, origin: Origin) -> StreamRecord {
    StreamRecord {
        route: record.concrete_route,
        offset: record.resource_offset,
        area_offset: record.area_offset,
        realm_offset: record.realm_offset,
        global_offset: record.global_offset,
        position,
        body: record.body,
        metadata: record.metadata,
        r#type: record.discriminator.unwrap_or_default(),
        headers: decode_headers(record.headers),
        created_at: decode_instant(record.created_at),
        attachment,
        origin,
    }
}
