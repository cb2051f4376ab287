//! Reads several keys from one snapshot (K-38).

use std::sync::Arc;

use super::client::{KvClient, KvTransaction};
use super::entry::{KvEntry, check_sizes};
use crate::base::error::{Error, invalid, violation};
use crate::base::operation::Request;
use crate::core::engine::Engine;
use crate::core::method::{decode_instant, unless_zero};
use crate::generated::bounds::KV_SCAN_PAGE_MAX;
use crate::generated::kv::{KvGetManyReply, KvGetManyRequest, KvNamedKey};
use crate::transfer::bodies::{Files, whole_body};

/// The encoded size of a `GET_MANY` without its route and keys: two lengths, a flag and the transaction.
const REQUEST_BYTES: usize = 2 * size_of::<u32>() + size_of::<u8>() + size_of::<u64>();

impl KvClient {
    /// Returns one item for each key, in their order: its entry, or None if it is absent. All come from one snapshot.
    /// It takes one request, unless the keys or the entries exceed 64 KiB.
    ///
    /// # Errors
    ///
    /// As [`get`](Self::get).
    pub async fn get_many(
        &self,
        route: impl AsRef<str>,
        keys: impl IntoIterator<Item = impl AsRef<[u8]>>,
    ) -> Result<Vec<Option<KvEntry>>, Error> {
        let (engine, route) = (self.0.engine(), route.as_ref());
        let keys: Vec<_> =
            keys.into_iter().map(|key| KvNamedKey { key: key.as_ref().to_vec(), ..Default::default() }).collect();
        let run = async {
            KvGetManyRequest::check(route).map_err(invalid)?;
            keys.iter().try_for_each(|named| check_sizes(route, &named.key, &[]))?;
            let request = page(route, &keys, None, engine.latest().map_or(0, |session| session.value_max()));
            if request.keys.len() == keys.len() {
                let reply = engine.exchange(&request).await?;
                if reply.entries.len() == keys.len() {
                    return entries(engine, route, reply).await;
                }
            }
            self.view(route, |tx| read_pages(tx, &keys)).await
        };
        engine.operation(KvGetManyRequest::NAME, route, Box::pin(run)).await // keeps futures of callers small
    }
}

/// Returns a request for the first key, and for as many further ones as fit so many bytes.
fn page(route: &str, keys: &[KvNamedKey], tx: Option<u64>, max: usize) -> KvGetManyRequest {
    let sizes = keys.iter().scan(REQUEST_BYTES + route.len(), |size, named| {
        *size += size_of::<u32>() + named.key.len();
        Some(*size)
    });
    let count = sizes.zip(0..KV_SCAN_PAGE_MAX).take_while(|&(size, index)| size <= max || index == 0).count();
    KvGetManyRequest { route: route.to_owned(), keys: keys[..count].to_vec(), tx, ..Default::default() }
}

async fn read_pages(tx: KvTransaction, keys: &[KvNamedKey]) -> Result<Vec<Option<KvEntry>>, Error> {
    let session = &tx.transaction.session;
    let mut found = Vec::with_capacity(keys.len());
    while found.len() < keys.len() {
        let request = page(&tx.route, &keys[found.len()..], Some(tx.tx), session.value_max());
        let reply = tx.transaction.read(&request).await?;
        if !(1..=request.keys.len()).contains(&reply.entries.len()) {
            return Err(violation("entries that do not match the keys of the request"));
        }
        found.extend(entries(&session.engine, &tx.route, reply).await?);
    }
    Ok(found)
}

/// Returns the entries of a reply, after fetching their large values.
async fn entries(engine: &Arc<Engine>, route: &str, reply: KvGetManyReply) -> Result<Vec<Option<KvEntry>>, Error> {
    let mut found = Vec::with_capacity(reply.entries.len());
    for (index, entry) in reply.entries.into_iter().enumerate() {
        let files = Files::of(reply.files.as_ref(), index);
        let value = whole_body(engine, route, entry.value, files).await?;
        let expires_at = unless_zero(entry.expires_at).map(decode_instant);
        let present = |version| KvEntry { value, version, expires_at, attachment: files.attachment };
        found.push(unless_zero(entry.version).map(present));
    }
    Ok(found)
}
