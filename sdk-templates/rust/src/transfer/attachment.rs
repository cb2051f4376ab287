//! Payloads of any size, as programs see them.

use std::fmt;
use std::pin::pin;

use tokio::io::{AsyncRead, AsyncWrite};

use super::link::Medium;
use super::slots::Cargo;
use crate::base::error::{Error, invalid};
use crate::client::Client;
use crate::core::method::checked;
use crate::generated::names::operation;

/// Names a payload of any size that the broker holds. [`Client::upload`] returns one, and a message, value, record or
/// call can carry one. The ID permits reading the payload within the family, so `Debug` leaves it out.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Attachment {
    pub(crate) id: [u8; 16],
    pub(crate) size: u64,
}

impl Attachment {
    /// Returns the attachment that has this [`id`](Self::id) and [`size`](Self::size).
    ///
    /// # Errors
    ///
    /// `config.invalid` unless the ID is 32 lower-case hexadecimal digits.
    pub fn new(id: impl AsRef<str>, size: u64) -> Result<Self, Error> {
        let text = id.as_ref();
        let id = u128::from_str_radix(text, 16).ok().filter(|id| format!("{id:032x}") == text);
        let id = id.ok_or_else(|| invalid("the id of an attachment must be 32 lower-case hexadecimal digits"))?;
        Ok(Self { id: id.to_be_bytes(), size })
    }

    /// The ID, as 32 lower-case hexadecimal digits.
    #[must_use]
    pub fn id(&self) -> String {
        format!("{:032x}", u128::from_be_bytes(self.id))
    }

    /// The length in bytes. It is 0 for the upload of a call, whose length is not known in advance.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.size
    }
}

impl fmt::Debug for Attachment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Attachment({} bytes)", self.size)
    }
}

impl Client {
    /// Reads a source to its end and stores it as an attachment for a queue, keyspace or stream. The broker removes it
    /// unless a write names it within a minute (`attachment_idle_ms`). The upload resumes after a lost connection, and
    /// the request timeout applies to each block. Dropping the future cancels it.
    ///
    /// # Errors
    ///
    /// `attachment.aborted` if the source fails, with that error as its source; `attachment.not_found` if the broker
    /// restarts meanwhile; `attachment.too_large`, `attachment.full` or `attachment.unauthorized`; `conn.unsupported`
    /// if the broker has no attachments.
    pub async fn upload(&self, route: impl AsRef<str>, source: impl AsyncRead) -> Result<Attachment, Error> {
        let (core, route) = (self.core(), route.as_ref());
        checked(operation::ATTACHMENT_UPLOAD, route, || core.refused().and_then(|()| core.require_transfer()))?;
        core.upload(route, Cargo::Attachment, pin!(source)).await
    }

    /// Copies an attachment to a sink, and flushes the sink. Each block is checked before it is written. The download
    /// of a stored attachment resumes after a lost connection. Dropping the future cancels it.
    ///
    /// # Errors
    ///
    /// `attachment.aborted` if the sink fails, or a caller has cancelled its upload; `attachment.not_found` or
    /// `attachment.corrupt`. After an error the sink holds only a part of the payload.
    pub async fn download(&self, attachment: Attachment, sink: impl AsyncWrite) -> Result<(), Error> {
        let core = self.core();
        checked(operation::ATTACHMENT_DOWNLOAD, "", || core.refused().and_then(|()| core.require_transfer()))?;
        core.download("", attachment, Medium::of(attachment), Cargo::Attachment, pin!(sink)).await
    }
}
