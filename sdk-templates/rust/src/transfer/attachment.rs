//! Payloads of any size, as programs see them.

use std::fmt;

use crate::base::error::{Error, invalid};

/// Names a payload of any size that the broker holds. [`Client::upload`](crate::Client::upload) returns one, and a
/// message, value, record or call can carry one. The ID permits reading the payload within the tenant, so `Debug`
/// leaves it out.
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
