//! The codec of a contract's handles.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::text::{levels, without_repeats};
use crate::core::options::Failure;
use crate::typed::codec::Codec;
use crate::typed::json::{from_json, to_json};

/// How many levels of objects and lists every language reads.
const LEVELS_MAX: usize = 100;

/// Is [`typed::Json`](crate::typed::Json) with the rules that a contract has in every language: it writes at most 100
/// levels of objects and lists, and reads the last value of a repeated field.
#[derive(Clone, Copy, Debug, Default)]
pub struct Json;

impl<T: Serialize + DeserializeOwned> Codec<T> for Json {
    fn encode(&self, value: &T) -> Result<Vec<u8>, Failure> {
        let body = to_json(value)?;
        if levels(&body) > LEVELS_MAX {
            return Err(format!("the value is nested more than {LEVELS_MAX} levels deep").into());
        }
        Ok(body)
    }

    fn decode(&self, body: &[u8]) -> Result<T, Failure> {
        match from_json(body) {
            Err(error) if error.to_string().contains("duplicate field") => from_json(without_repeats(body)?.as_bytes()),
            decoded => decoded,
        }
    }
}
