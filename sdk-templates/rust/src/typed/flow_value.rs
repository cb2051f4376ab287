//! The default encoding of a flow's values.

use std::any::{Any, TypeId};

use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use super::json::{from_json, to_json};
use crate::core::options::Failure;

pub(super) fn encode<T: Serialize + 'static>(value: &T) -> Result<Vec<u8>, Failure> {
    (value as &dyn Any).downcast_ref::<Vec<u8>>().map_or_else(|| to_json(value), |bytes| Ok(bytes.clone()))
}

/// Encodes the body of a restart for a handler without a typed handle. Bytes and strings stay as they are.
pub(super) fn encode_body<T: Serialize + 'static>(body: &T) -> Result<Vec<u8>, Failure> {
    let any = body as &dyn Any;
    let text = any.downcast_ref::<String>().map(String::as_str).or_else(|| any.downcast_ref::<&str>().copied());
    let bytes = text.map(str::as_bytes).or_else(|| any.downcast_ref::<&[u8]>().copied());
    bytes.map_or_else(|| encode(body), |bytes| Ok(bytes.to_vec()))
}

/// Also decodes what is not JSON: the empty value of children, and text that a shell or `set_step` has stored.
pub(super) fn decode<T: DeserializeOwned + 'static>(stored: &[u8]) -> Result<T, Failure> {
    if is::<T, Vec<u8>>() {
        let bytes: Box<dyn Any> = Box::new(stored.to_vec());
        return Ok(*bytes.downcast().expect("T is this type"));
    }
    if is::<T, ()>() || stored.is_empty() && !is::<T, String>() {
        return from_json(b"null");
    }
    let text = std::str::from_utf8(stored)?; // serde does not check the fields that it skips
    let takes_text = is::<T, String>() || is::<T, Option<String>>() || is::<T, serde_json::Value>();
    if takes_text && serde_json::from_slice::<IgnoredAny>(stored).is_err() {
        return from_json(&to_json(text)?);
    }
    from_json(stored)
}

fn is<T: 'static, Other: 'static>() -> bool {
    TypeId::of::<T>() == TypeId::of::<Other>()
}
