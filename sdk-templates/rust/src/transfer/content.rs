//! Where each domain's requests have their bodies, and how large these may be inline.

use super::bodies::{Bodies, Item};
use crate::base::codec::Record;
use crate::base::error::{Error, invalid};
use crate::generated::bounds::{
    ATTACHMENT_LIST_BYTES, KV_VALUE_BYTES_MAX, QUEUE_BODY_MAX, RECORD_VALUE_MAX, RPC_REQUEST_BODY_MAX,
    STREAM_RECORD_BYTES_MAX,
};
use crate::generated::kv::{KvFile, KvInsertRequest, KvPutRequest, KvWriteRequest};
use crate::generated::queue::{QueueEnqueueBatchRequest, QueueEnqueueRequest, QueueFile};
use crate::generated::rpc::{RpcCallRequest, RpcFile};
use crate::generated::stream::{StreamAppendBatchRequest, StreamFile};

impl<'a> Item<'a> {
    /// Returns a body that shares a limit with its route and with so many further bytes.
    fn sharing(limit: u64, route: &'a str, further: usize, body: &'a mut Vec<u8>) -> Self {
        Self { route, body, limit: limit.saturating_sub((route.len() + further) as u64) }
    }

    pub fn message(route: &'a str, body: &'a mut Vec<u8>) -> Self {
        Self::sharing(QUEUE_BODY_MAX, route, 0, body)
    }

    pub fn value(route: &'a str, key: &[u8], value: &'a mut Vec<u8>) -> Self {
        Self::sharing(KV_VALUE_BYTES_MAX, route, key.len(), value)
    }

    /// `headers` is their encoded size.
    pub fn record(route: &'a str, metadata: &[u8], headers: usize, body: &'a mut Vec<u8>) -> Self {
        Self::sharing(STREAM_RECORD_BYTES_MAX, route, metadata.len() + headers, body)
    }
}

/// Implements `Bodies` for requests that have one item.
macro_rules! one_body {
    ($($name:ident: $file:ident, |$request:ident| $item:expr;)*) => {
        $(impl Bodies for $name {
            type File = $file;

            fn files(&mut self) -> &mut Option<Vec<$file>> {
                &mut self.files
            }

            fn item(&mut self, _: usize) -> Option<Item<'_>> {
                let $request = self;
                Some($item)
            }
        })*
    };
}
one_body! {
    QueueEnqueueRequest: QueueFile, |r| Item::message(&r.route, &mut r.body);
    KvWriteRequest: KvFile, |r| Item::value(&r.route, &r.key, &mut r.value);
    KvPutRequest: KvFile, |r| Item::value(&r.route, &r.key, &mut r.value);
    KvInsertRequest: KvFile, |r| Item::value(&r.route, &r.key, &mut r.value);
    RpcCallRequest: RpcFile, |r| Item::sharing(call_limit(r), &r.route, 0, &mut r.body);
}

/// A download takes as much off the inline limit of a call as an upload, whose list `files` does that already.
fn call_limit(call: &RpcCallRequest) -> u64 {
    let only_downloads = call.attachments.is_some() && call.files.is_none();
    RPC_REQUEST_BODY_MAX - if only_downloads { ATTACHMENT_LIST_BYTES } else { 0 }
}

impl Bodies for QueueEnqueueBatchRequest {
    type File = QueueFile;

    fn files(&mut self) -> &mut Option<Vec<QueueFile>> {
        &mut self.files
    }

    fn count(&self) -> usize {
        self.entries.len()
    }

    fn item(&mut self, index: usize) -> Option<Item<'_>> {
        Some(Item::message(&self.route, &mut self.entries[index].body))
    }
}

/// The encoded size of an `APPEND` without its body, metadata, type, files and headers.
const APPEND_BYTES: usize = 2 * size_of::<u64>() + 3 * size_of::<u32>() + 2 * size_of::<u8>();

impl Bodies for StreamAppendBatchRequest {
    type File = StreamFile;
    const ONE_RECORD: bool = false;

    fn files(&mut self) -> &mut Option<Vec<StreamFile>> {
        &mut self.files
    }

    fn count(&self) -> usize {
        self.records.len()
    }

    fn item(&mut self, index: usize) -> Option<Item<'_>> {
        let record = &mut self.records[index];
        let headers = record.later_size();
        let beside = APPEND_BYTES + record.metadata.len() + record.discriminator.len() + headers;
        let item = Item::record(&self.route, &record.metadata, headers, &mut record.body);
        Some(Item { limit: item.limit.min(RECORD_VALUE_MAX.saturating_sub(beside as u64)), ..item })
    }

    fn check_fit(&self) -> Result<(), Error> {
        self.records.iter().try_for_each(|record| record.encode().map(drop).map_err(invalid))
    }
}
