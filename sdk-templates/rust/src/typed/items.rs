//! What the handles read.

use std::future::poll_fn;
use std::ops::Deref;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_core::Stream;

use crate::base::error::Error;

/// A value with the record, entry or notice that it came in. It dereferences to that, for fields such as `offset`,
/// `key` and `version`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Decoded<T, Raw> {
    /// The decoded payload.
    pub value: T,
    /// What the client's untyped method returns.
    pub raw: Raw,
}

impl<T, Raw> Deref for Decoded<T, Raw> {
    type Target = Raw;

    fn deref(&self) -> &Raw {
        &self.raw
    }
}

type Decode<Raw, T> = Box<dyn Fn(Raw) -> Result<T, Error> + Send + Sync>;

/// A stream that decodes the items of a reader, scan, watch or subscription. An item that does not decode is the error
/// `payload.invalid`, after which the stream continues. Any other error is its last item.
///
/// It dereferences to its source, for methods such as [`cursor`](crate::StreamReader::cursor).
pub struct Items<T, S: Stream> {
    source: S,
    decode: Decode<S::Item, T>,
}

impl<T, S: Stream + Unpin> Items<T, S> {
    pub(super) fn new(source: S, decode: impl Fn(S::Item) -> Result<T, Error> + Send + Sync + 'static) -> Self {
        Self { source, decode: Box::new(decode) }
    }

    /// Returns the next item, or waits for it; None after the last one. A call that is cancelled takes nothing.
    pub async fn next(&mut self) -> Option<Result<T, Error>> {
        poll_fn(|context| Pin::new(&mut *self).poll_next(context)).await
    }
}

impl<T, S: Stream + Unpin> Stream for Items<T, S> {
    type Item = Result<T, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        Pin::new(&mut self.source).poll_next(context).map(|item| item.map(&self.decode))
    }
}

impl<T, S: Stream> Deref for Items<T, S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.source
    }
}
