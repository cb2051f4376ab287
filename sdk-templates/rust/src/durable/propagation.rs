//! Carries trace context from a sender to a handler or reader, in the headers of a message, record or call.

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::headers::{Header, add_headers};
use crate::base::codec::Record;
use crate::core::engine::Engine;
use crate::core::options::{ConnectOptions, Headers};
use crate::core::session::Session;
use crate::generated::bounds::STREAM_BATCH_BYTES_MAX;
use crate::generated::queue::{QueueEnqueueBatchRequest, QueueEnqueueRequest};
use crate::generated::rpc::RpcCallRequest;
use crate::generated::stream::StreamAppendBatchRequest;
use crate::transfer::bodies::{Bodies, is_over_limit};

/// A request that can send messages.
pub(crate) trait Carrier: Clone {
    /// Whether it has an item that can get headers.
    fn takes_headers(&self) -> bool {
        true
    }

    /// Adds headers to each item that has none of their name.
    fn add_headers(&mut self, added: &Headers);
}

impl Carrier for QueueEnqueueRequest {
    fn add_headers(&mut self, added: &Headers) {
        add_headers(&mut self.headers, added);
    }
}

impl Carrier for QueueEnqueueBatchRequest {
    fn add_headers(&mut self, added: &Headers) {
        for entry in &mut self.entries {
            add_headers(&mut entry.headers, added);
        }
    }
}

/// Adds headers to a list in a request, unless the request is invalid with them.
fn add_if_valid<R, H: Header>(
    request: &mut R,
    list: impl Fn(&mut R) -> Option<&mut Option<Vec<H>>>,
    added: &Headers,
    is_valid: impl FnOnce(&mut R) -> bool,
) {
    let Some(headers) = list(request) else { return };
    let own = headers.clone();
    add_headers(headers, added);
    if !is_valid(request)
        && let Some(headers) = list(request)
    {
        *headers = own;
    }
}

/// Adds headers to the item of a request that is a record, unless it would exceed a limit with them (S-66).
pub(crate) fn add_to_record<R: Bodies, H: Header>(
    request: &mut R,
    index: usize,
    list: impl Fn(&mut R) -> Option<&mut Option<Vec<H>>>,
    added: &Headers,
    encodes: impl FnOnce(&R) -> bool,
) {
    add_if_valid(request, list, added, |request| !is_over_limit(request, index) && encodes(request));
}

fn injects(engine: &Engine) -> bool {
    !engine.options.inject.is_empty() || engine.options.instrumentation.is_some()
}

/// Returns the trace context and the headers of the `inject` hooks, if there are any. The later ones win.
fn injected(engine: &Engine) -> Option<Headers> {
    let ConnectOptions { inject, instrumentation, .. } = &engine.options;
    let context = instrumentation.as_ref().and_then(|one| catch_unwind(AssertUnwindSafe(|| one.context())).ok());
    let mut added = context.unwrap_or_default();
    added.extend(inject.iter().flat_map(|hook| catch_unwind(AssertUnwindSafe(|| hook())).unwrap_or_default()));
    added.remove(""); // the broker would reject the request
    (!added.is_empty()).then_some(added)
}

/// Returns a copy of a request with the headers of the `inject` hook, if there are any.
pub(crate) fn inject<R: Carrier>(engine: &Engine, request: &R) -> Option<R> {
    if !injects(engine) || !request.takes_headers() {
        return None;
    }
    let (added, mut traced) = (injected(engine)?, request.clone());
    traced.add_headers(&added);
    Some(traced)
}

/// Whether an append certainly stays within `stream_batch_bytes_max` if every record gets these headers.
fn fits_commit(batch: &StreamAppendBatchRequest, added: &Headers) -> bool {
    const LENGTHS: usize = 2 * size_of::<u32>();
    let size = |key: &str, value: &str| LENGTHS + key.len() + value.len();
    let each = LENGTHS + added.iter().map(|(key, value)| size(key, value)).sum::<usize>();
    let sizes = batch.records.iter().map(|record| {
        let own: usize = record.headers.iter().flatten().map(|header| size(&header.key, &header.value)).sum();
        each + own + record.body.len() + record.metadata.len() + record.discriminator.len()
    });
    sizes.sum::<usize>() as u64 <= STREAM_BATCH_BYTES_MAX
}

/// Adds the headers of the `inject` hook to the records of an append, as far as they fit.
pub(crate) fn inject_records(engine: &Engine, batch: &mut StreamAppendBatchRequest) {
    if !injects(engine) {
        return;
    }
    let Some(added) = injected(engine).filter(|added| fits_commit(batch, added)) else { return };
    for index in 0..batch.records.len() {
        let encodes = |batch: &StreamAppendBatchRequest| batch.records[index].encode().is_ok();
        add_to_record(batch, index, |batch| Some(&mut batch.records[index].headers), &added, encodes);
    }
}

/// Adds the headers of the `inject` hook to a call, if they fit (P-47).
pub(crate) fn inject_call(session: &Session, call: &mut RpcCallRequest) {
    if let Some(added) = injected(&session.engine) {
        let fits = |call: &mut RpcCallRequest| call.encode().is_ok_and(|value| value.len() <= session.value_max());
        add_if_valid(call, |call| Some(&mut call.headers), &added, fits);
    }
}
