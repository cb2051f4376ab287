//! Converts headers between the map that programs see and each domain's list.

use crate::core::options::Headers;
use crate::generated::commit::CommitHeader;
use crate::generated::queue::QueueHeader;
use crate::generated::rpc::RpcHeader;
use crate::generated::stream::StreamHeader;

/// An entry of a list `headers`, for which each domain has a type of its own.
pub(crate) trait Header: Clone {
    fn new(key: String, value: String) -> Self;
    fn key(&self) -> &str;
    fn into_pair(self) -> (String, String);
}

macro_rules! headers {
    ($($name:ident),*) => {
        $(impl Header for $name {
            fn new(key: String, value: String) -> Self {
                Self { key, value, ..Default::default() }
            }

            fn key(&self) -> &str {
                &self.key
            }

            fn into_pair(self) -> (String, String) {
                (self.key, self.value)
            }
        })*
    };
}
headers!(CommitHeader, QueueHeader, RpcHeader, StreamHeader);

/// Returns the list of a request, which is absent if it would be empty.
pub(crate) fn encode_headers<H: Header>(headers: Headers) -> Option<Vec<H>> {
    (!headers.is_empty()).then(|| headers.into_iter().map(|(key, value)| H::new(key, value)).collect())
}

pub(crate) fn decode_headers<H: Header>(headers: Option<Vec<H>>) -> Headers {
    headers.into_iter().flatten().map(H::into_pair).collect()
}

/// Adds the headers whose names a list does not have yet.
pub(crate) fn add_headers<H: Header>(headers: &mut Option<Vec<H>>, added: &Headers) {
    for (key, value) in added {
        let headers = headers.get_or_insert_default();
        if headers.iter().all(|own| own.key() != key) {
            headers.push(H::new(key.clone(), value.clone()));
        }
    }
}
