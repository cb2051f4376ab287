use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{Codec, Payload};
use super::handler::decoding;
use super::items::{Decoded, Items};
use super::json::Json;
use crate::base::error::Error;
use crate::client::Client;
use crate::generated::names::operation;
use crate::generated::options::{ReadOptions, StreamConsumeOptions, WriteOptions};
use crate::queue::consumer::QueueConsumer;
use crate::queue::message::QueueMessage;
use crate::stream::client::StreamClient;
use crate::stream::entry::StreamEntry;
use crate::stream::reader::{StreamReader, StreamRecord};

/// A stream whose records have the type `T`. A handle that only reads may have a selector as its route.
pub struct Stream<T> {
    client: StreamClient,
    payload: Payload<T>,
    reject_undecodable: bool,
}

handle!(Stream<T> { client, reject_undecodable });

impl<T: Send + 'static> Stream<T> {
    /// Returns a handle whose records are JSON.
    pub fn new(client: &Client, route: impl AsRef<str>) -> Self
    where
        T: Serialize + DeserializeOwned,
    {
        Self::with_codec(client, route, Json)
    }

    /// Returns a handle with another codec.
    pub fn with_codec(client: &Client, route: impl AsRef<str>, codec: impl Codec<T>) -> Self {
        Self {
            client: client.stream().clone(),
            payload: Payload::new(route.as_ref(), codec),
            reject_undecodable: false,
        }
    }

    /// Makes the handle's consumers turn a record that does not decode into a dead letter at once, instead of leaving it
    /// to a newer worker. The default is false.
    #[must_use]
    pub fn reject_undecodable(self, reject_undecodable: bool) -> Self {
        Self { reject_undecodable, ..self }
    }

    /// Returns a record's body, for a commit or for a [`StreamEntry`] with a type, metadata or headers.
    ///
    /// # Errors
    ///
    /// `payload.invalid`.
    pub fn encode(&self, value: &T) -> Result<Vec<u8>, Error> {
        self.payload.encode(operation::STREAM_APPEND, "the record", value)
    }

    /// Appends records, all or none, and returns the offset of the first.
    ///
    /// # Errors
    ///
    /// `payload.invalid` with the record's index, in which case nothing is sent, or as [`StreamClient::append`].
    pub async fn append(&self, options: WriteOptions, values: &[T]) -> Result<u64, Error> {
        let mut entries = Vec::with_capacity(values.len());
        for (index, value) in values.iter().enumerate() {
            let body = self.payload.encode(operation::STREAM_APPEND, format_args!("record {index}"), value)?;
            entries.push(StreamEntry { body, ..StreamEntry::default() });
        }
        self.client.append(self.route(), options, &entries).await
    }

    /// As [`StreamClient::read`]. A record that does not decode fails alone, with its route and offset.
    #[must_use]
    pub fn read(&self, options: ReadOptions) -> Items<Decoded<T, StreamRecord>, StreamReader> {
        self.decoded(self.client.read(self.route(), options))
    }

    /// As [`read`](Self::read), and waits for further records as [`StreamClient::follow`] does.
    #[must_use]
    pub fn follow(&self, options: ReadOptions) -> Items<Decoded<T, StreamRecord>, StreamReader> {
        self.decoded(self.client.follow(self.route(), options))
    }

    fn decoded(&self, reader: StreamReader) -> Items<Decoded<T, StreamRecord>, StreamReader> {
        let payload = self.payload.clone();
        Items::new(reader, move |record| {
            let raw = record?;
            let StreamRecord { route, offset, body, .. } = &raw;
            let value = payload.decode(operation::STREAM_READ, route, format_args!("offset {offset}"), body)?;
            Ok(Decoded { value, raw })
        })
    }

    /// Hands the records to a handler as jobs of a queue. One that does not decode fails as in
    /// [`Queue::consume`](super::Queue::consume), and meanwhile holds up the records that are ordered after it. For
    /// captured state or another error type, see [`handler`](super::handler()).
    ///
    /// # Errors
    ///
    /// As [`StreamClient::consume`].
    pub async fn consume<F>(
        &self,
        queue: impl AsRef<str>,
        handler: impl Fn(T, QueueMessage) -> F + Send + Sync + 'static,
        options: StreamConsumeOptions,
    ) -> Result<QueueConsumer, Error>
    where
        F: Future<Output = Result<(), Box<dyn std::error::Error + Send + Sync>>> + Send + 'static,
    {
        let handler = decoding(self.payload.clone(), None, self.reject_undecodable, handler);
        self.client.consume(self.route(), queue, handler, options).await
    }
}
