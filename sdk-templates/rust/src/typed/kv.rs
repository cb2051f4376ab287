use std::fmt::{self, Display};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{Codec, Payload};
use super::items::{Decoded, Items};
use super::json::Json;
use crate::base::channel::Updates;
use crate::base::error::Error;
use crate::client::Client;
use crate::generated::names::operation;
use crate::generated::options::{ScanOptions, SetOptions, WriteOptions};
use crate::kv::client::{KvChange, KvClient, KvPair};
use crate::kv::entry::KvEntry;

/// A keyspace whose values have the type `T`.
pub struct Kv<T> {
    client: KvClient,
    payload: Payload<T>,
}

handle!(Kv<T> { client });

/// One item of [`Kv::watch_prefix`]. A deleted key has the value None, and a value that does not decode fails alone.
pub type Changes<T> = Vec<Result<Decoded<Option<T>, KvChange>, Error>>;

/// Names a key in an error.
struct Key<'a>(&'a [u8]);

impl Display for Key<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "key {:?}", String::from_utf8_lossy(self.0))
    }
}

impl<T: 'static> Kv<T> {
    /// Returns a handle whose values are JSON.
    pub fn new(client: &Client, route: impl AsRef<str>) -> Self
    where
        T: Serialize + DeserializeOwned,
    {
        Self::with_codec(client, route, Json)
    }

    /// Returns a handle with another codec.
    pub fn with_codec(client: &Client, route: impl AsRef<str>, codec: impl Codec<T>) -> Self {
        Self { client: client.kv().clone(), payload: Payload::new(route.as_ref(), codec) }
    }

    /// Returns a value's bytes, for a commit or a transaction.
    ///
    /// # Errors
    ///
    /// `payload.invalid`.
    pub fn encode(&self, value: &T) -> Result<Vec<u8>, Error> {
        self.payload.encode(operation::KV_PUT, "the value", value)
    }

    /// Returns the value of a key, or None if it is absent or has expired.
    ///
    /// # Errors
    ///
    /// `payload.invalid`, or as [`KvClient::get`].
    pub async fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<T>, Error> {
        Ok(self.get_entry(key).await?.map(|entry| entry.value))
    }

    /// As [`get`](Self::get), with the key's version and expiry.
    ///
    /// # Errors
    ///
    /// As [`get`](Self::get).
    pub async fn get_entry(&self, key: impl AsRef<[u8]>) -> Result<Option<Decoded<T, KvEntry>>, Error> {
        let key = key.as_ref();
        let Some(raw) = self.client.get_entry(self.route(), key).await? else { return Ok(None) };
        Ok(Some(Decoded { value: self.payload.decode(operation::KV_GET, self.route(), Key(key), &raw.value)?, raw }))
    }

    /// Sets the value of a key, and returns its new version.
    ///
    /// # Errors
    ///
    /// `payload.invalid`, in which case nothing is sent, or as [`KvClient::set`].
    pub async fn set(&self, key: impl AsRef<[u8]>, value: &T, options: SetOptions) -> Result<u64, Error> {
        let body = self.payload.encode(operation::KV_PUT, Key(key.as_ref()), value)?;
        self.client.set(self.route(), key, body, options).await
    }

    /// Removes a key, if it is present.
    ///
    /// # Errors
    ///
    /// As [`KvClient::delete`].
    pub async fn delete(&self, key: impl AsRef<[u8]>, options: WriteOptions) -> Result<(), Error> {
        self.client.delete(self.route(), key, options).await
    }

    /// As [`KvClient::scan`]. A value that does not decode fails alone, with its key.
    #[must_use]
    pub fn scan(&self, options: ScanOptions) -> Items<Decoded<T, KvPair>, Updates<Result<KvPair, Error>>> {
        let payload = self.payload.clone();
        Items::new(self.client.scan(self.route(), options), move |pair| {
            let raw = pair?;
            Ok(Decoded { value: payload.decode(operation::KV_VIEW, &payload.route, Key(&raw.key), &raw.value)?, raw })
        })
    }

    /// As [`KvClient::watch_prefix`]: yields all keys that have a prefix, and then those that change.
    #[must_use]
    pub fn watch_prefix(&self, prefix: impl AsRef<[u8]>) -> Items<Changes<T>, Updates<Result<Vec<KvChange>, Error>>> {
        let payload = self.payload.clone();
        let decoded = move |raw: KvChange| {
            let decode = |body| payload.decode(operation::KV_CHANGES, &payload.route, Key(&raw.key), body);
            Ok(Decoded { value: raw.value.as_deref().map(decode).transpose()?, raw })
        };
        let watch = self.client.watch_prefix(self.route(), prefix);
        Items::new(watch, move |changes| Ok(changes?.into_iter().map(&decoded).collect()))
    }
}
