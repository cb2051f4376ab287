//! Reads and writes of one key, each in one request.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use super::client::KvClient;
use crate::base::codec::Record;
use crate::base::error::{Error, invalid};
use crate::base::operation::Request;
use crate::core::method::{checked, decode_instant, unless_zero, whole_millis};
use crate::core::session::Session;
use crate::durable::transaction::check_unattached;
use crate::durable::writing::{until_accepted, write_once, writer_wait};
use crate::generated::bounds::{KV_KEY_BYTES_MAX, KV_VALUE_BYTES_MAX};
use crate::generated::kv::{KvPutRequest, KvReadRequest, KvVerb, KvWriteRequest};
use crate::generated::names::operation;
use crate::generated::options::{SetOptions, WriteOptions};
use crate::transfer::attachment::Attachment;
use crate::transfer::bodies::{Files, attached, move_out, store_bodies, whole_body};

/// A value with its version and expiry.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KvEntry {
    /// Any bytes.
    pub value: Vec<u8>,
    /// Changes with every write of the key and never repeats, also after a delete. It is never 0.
    pub version: u64,
    /// When the key expires by the broker's clock, or None if it has no time to live.
    pub expires_at: Option<SystemTime>,
    /// The attachment that it was written with.
    pub attachment: Option<Attachment>,
}

fn unconditional(options: WriteOptions) -> SetOptions {
    SetOptions::default().buffered(options.buffered).attachment(options.attachment)
}

/// Returns a time to live in milliseconds, or None for zero. In a transaction only the codec checks its range, so that
/// a bad one fails the transaction as any invalid write does.
pub(crate) fn encode_ttl(ttl: Duration) -> Option<u64> {
    unless_zero(whole_millis(ttl))
}

/// Rejects a key or value that is too large, with the error that it gets in a transaction.
pub(crate) fn check_sizes(route: &str, key: &[u8], value: &[u8]) -> Result<(), Error> {
    if key.len() as u64 > KV_KEY_BYTES_MAX || (route.len() + key.len() + value.len()) as u64 > KV_VALUE_BYTES_MAX {
        KvPutRequest { tx: 0, route: route.to_owned(), key: key.to_vec(), value: value.to_vec(), ..Default::default() }
            .encode()
            .map_err(invalid)?;
    }
    Ok(())
}

impl KvClient {
    /// Returns the value of a key, or None if it is absent or has expired.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad route or a key that is too large, or the error of the request.
    pub async fn get(&self, route: impl AsRef<str>, key: impl AsRef<[u8]>) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.get_entry(route, key).await?.map(|entry| entry.value))
    }

    /// As [`get`](Self::get), with the key's version and expiry.
    ///
    /// # Errors
    ///
    /// As [`get`](Self::get).
    pub async fn get_entry(&self, route: impl AsRef<str>, key: impl AsRef<[u8]>) -> Result<Option<KvEntry>, Error> {
        let request =
            KvReadRequest { route: route.as_ref().to_owned(), key: key.as_ref().to_vec(), ..Default::default() };
        let reply = Box::pin(self.0.engine().ask_as(operation::KV_GET, &request, Duration::ZERO, 0)).await?;
        let expires_at = reply.expires_at.and_then(unless_zero).map(decode_instant);
        let Some(row) = reply.row else { return Ok(None) };
        let files = Files::of(reply.files.as_ref(), 0);
        let value = whole_body(self.0.engine(), &request.route, row.value, files).await?;
        Ok(Some(KvEntry { value, version: row.version, expires_at, attachment: files.attachment }))
    }

    /// Sets the value of a key, and clears its time to live. It also ends the hold of a held key, which
    /// [`HeldKey::set_value`](crate::HeldKey::set_value) keeps. While the keyspace has an open update, this waits for
    /// it to end, at most for the request timeout.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad route or a key or value that is too large, `kv.isolation_conflict` if the wait runs
    /// out, or the error of the request. After an error with the [outcome](Error::outcome) unknown the write may have
    /// been applied, as when this is dropped. After any other it was not.
    pub async fn put(
        &self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        options: WriteOptions,
    ) -> Result<(), Error> {
        self.set(route, key, value, unconditional(options)).await.map(drop)
    }

    /// As [`put`](Self::put), with a time to live or a condition. It returns the key's new version.
    ///
    /// # Errors
    ///
    /// `kv.version_conflict` if the condition does not hold, or as [`put`](Self::put).
    pub async fn set(
        &self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        options: SetOptions,
    ) -> Result<u64, Error> {
        write(self, KvVerb::Put, route.as_ref(), key.as_ref(), value.as_ref(), options, None).await
    }

    /// Sets the value of a key that is absent.
    ///
    /// # Errors
    ///
    /// `kv.key_exists`, or as [`put`](Self::put).
    pub async fn insert(
        &self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        options: WriteOptions,
    ) -> Result<(), Error> {
        write(self, KvVerb::Insert, route.as_ref(), key.as_ref(), value.as_ref(), unconditional(options), None)
            .await
            .map(drop)
    }

    /// Removes a key, if it is present.
    ///
    /// # Errors
    ///
    /// As [`put`](Self::put).
    pub async fn delete(
        &self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        options: WriteOptions,
    ) -> Result<(), Error> {
        checked(operation::KV_DELETE, route.as_ref(), || check_unattached(options))?;
        write(self, KvVerb::Remove, route.as_ref(), key.as_ref(), &[], unconditional(options), None).await.map(drop)
    }

    /// Removes a key only if it has a version. Version 0 requires that the key is absent.
    ///
    /// # Errors
    ///
    /// `kv.version_conflict`, or as [`put`](Self::put).
    pub async fn delete_if(
        &self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        version: u64,
        options: WriteOptions,
    ) -> Result<(), Error> {
        checked(operation::KV_DELETE, route.as_ref(), || check_unattached(options))?;
        let options = unconditional(options).if_version(version);
        write(self, KvVerb::Remove, route.as_ref(), key.as_ref(), &[], options, None).await.map(drop)
    }
}

/// Writes a key. With a holder ID, it writes only a key of that holder, and keeps the hold.
pub(super) async fn write(
    kv: &KvClient,
    verb: KvVerb,
    route: &str,
    key: &[u8],
    value: &[u8],
    options: SetOptions,
    holder: Option<[u8; 16]>,
) -> Result<u64, Error> {
    let engine = kv.0.engine();
    let name = match verb {
        KvVerb::Put => operation::KV_PUT,
        KvVerb::Insert => operation::KV_INSERT,
        KvVerb::Remove => operation::KV_DELETE,
    };
    let run = async {
        KvWriteRequest::check(route).map_err(invalid)?;
        options.check()?;
        let mut request = KvWriteRequest {
            route: route.to_owned(),
            key: key.to_vec(),
            value: value.to_vec(),
            verb,
            sync: !options.buffered,
            wait: writer_wait(engine),
            ttl: encode_ttl(options.ttl),
            if_version: options.if_version,
            files: attached(options.attachment),
            holder,
            ..Default::default()
        };
        let large = move_out(engine, &mut request)?;
        check_sizes(route, key, &request.value)?;
        store_bodies(engine, &mut request, &large).await?;
        drop(large);
        let request = &request;
        let attempt = |session: Arc<Session>| async move { write_once(&session, request).await };
        Ok(until_accepted(engine, route, attempt).await?.version)
    };
    engine.operation(name, route, Box::pin(run)).await // keeps futures of callers small
}
