//! Records that are to be appended.

use std::collections::BTreeMap;

use crate::core::method::map_of;
use crate::durable::headers::encode_headers;
use crate::generated::stream::StreamNewRecord;

/// A record that is to be appended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamEntry {
    /// Any bytes.
    pub body: Vec<u8>,
    /// Any bytes, which are returned alongside the body.
    pub metadata: Vec<u8>,
    /// What the filter of a read or a consumer looks at.
    pub r#type: String,
}

impl StreamEntry {
    /// Adds strings that readers and consumers get with the record: at most 24 (`stream_headers_max`) and 3 KiB
    /// (`stream_headers_bytes_max`). Append the result with `append_with_headers`.
    #[must_use]
    pub fn headers(
        self,
        headers: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> StreamEntryWithHeaders {
        StreamEntryWithHeaders { entry: self, headers: map_of(headers) }
    }
}

/// A record with headers, which [`StreamEntry::headers`] makes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamEntryWithHeaders {
    pub(crate) entry: StreamEntry,
    pub(crate) headers: BTreeMap<String, String>,
}

impl From<StreamEntry> for StreamEntryWithHeaders {
    fn from(entry: StreamEntry) -> Self {
        Self { entry, headers: BTreeMap::new() }
    }
}

impl StreamEntryWithHeaders {
    pub(super) fn into_record(self) -> StreamNewRecord {
        let StreamEntry { body, metadata, r#type: discriminator } = self.entry;
        StreamNewRecord { body, metadata, discriminator, headers: encode_headers(self.headers), ..Default::default() }
    }
}
