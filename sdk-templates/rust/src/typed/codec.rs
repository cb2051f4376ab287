//! The interface of codecs, and their errors.

use std::any::type_name;
use std::fmt::Display;
use std::sync::Arc;

use crate::base::error::{Error, failure, with_causes};
use crate::core::options::Failure;
use crate::generated::errors::Code;
use crate::queue::message::EncodeBody;

/// Turns values into bytes and back. An error's message and causes become the message of `payload.invalid`, which may
/// be logged or stored with a dead letter, so they should name the field and not quote its value.
pub trait Codec<T>: Send + Sync + 'static {
    /// Returns a value's bytes.
    ///
    /// # Errors
    ///
    /// If the format cannot hold the value.
    fn encode(&self, value: &T) -> Result<Vec<u8>, Box<dyn std::error::Error + Send + Sync>>;

    /// Returns the value of a body.
    ///
    /// # Errors
    ///
    /// If the body is malformed, or does not fit the type.
    fn decode(&self, body: &[u8]) -> Result<T, Box<dyn std::error::Error + Send + Sync>>;
}

/// Returns `payload.invalid` for a subject such as "the result" or "offset 3".
pub(super) fn invalid_payload(subject: impl Display, problem: Failure) -> Error {
    failure(Code::PayloadInvalid, format_args!("{subject}: {}", with_causes(&*problem))).because_of(problem)
}

/// Returns how an error names a step.
pub(super) fn step_subject(name: &str) -> String {
    format!("step {name:?}")
}

/// A codec with the route of its handle.
pub(super) struct Payload<T> {
    pub route: Arc<str>,
    codec: Arc<dyn Codec<T>>,
}

impl<T> Clone for Payload<T> {
    fn clone(&self) -> Self {
        Self { route: Arc::clone(&self.route), codec: Arc::clone(&self.codec) }
    }
}

impl<T: 'static> Payload<T> {
    pub fn new(route: &str, codec: impl Codec<T>) -> Self {
        Self { route: route.into(), codec: Arc::new(codec) }
    }

    pub fn encode(&self, operation: &'static str, subject: impl Display, value: &T) -> Result<Vec<u8>, Error> {
        self.codec.encode(value).map_err(|problem| invalid_payload(subject, problem).named(operation, &self.route))
    }

    /// Returns the codec as a function that takes values of any type.
    pub fn body_encoder(&self) -> EncodeBody {
        let codec = Arc::clone(&self.codec);
        Arc::new(move |value| match value.downcast_ref() {
            Some(value) => codec.encode(value),
            None => Err(format!("the queue's jobs have the type {}", type_name::<T>()).into()),
        })
    }

    /// Decodes a body from a route, which differs from the handle's if that is a selector.
    pub fn decode(&self, operation: &'static str, route: &str, subject: impl Display, body: &[u8]) -> Result<T, Error> {
        self.codec.decode(body).map_err(|problem| invalid_payload(subject, problem).named(operation, route))
    }
}
