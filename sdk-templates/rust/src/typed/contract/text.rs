//! Handles JSON as text, because a `serde_json::Value` would round long numbers.

use std::collections::HashMap;
use std::fmt;

use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer, forward_to_deserialize_any};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

/// The limit of `serde_json`, which it does not apply to a value that it leaves as text.
const READ_LEVELS_MAX: usize = 128;

/// Returns each byte of valid JSON, and whether it is outside all strings.
fn scan(json: &[u8]) -> impl Iterator<Item = (u8, bool)> {
    let (mut in_string, mut escaped) = (false, false);
    json.iter().map(move |&byte| {
        in_string ^= byte == b'"' && !escaped;
        escaped = byte == b'\\' && !escaped;
        (byte, !in_string)
    })
}

/// Returns how many levels of objects and lists valid JSON has.
pub(super) fn levels(json: &[u8]) -> usize {
    let mut depth = 0;
    let depths = scan(json).map(|scanned| {
        match scanned {
            (b'[' | b'{', true) => depth += 1,
            (b']' | b'}', true) => depth -= 1,
            _ => {}
        }
        depth
    });
    depths.max().unwrap_or_default()
}

/// Rejects a value that could overflow the stack if each of its levels were parsed separately.
pub(super) fn check_levels<E: Error>(json: &RawValue) -> Result<(), E> {
    if levels(json.get().as_bytes()) > READ_LEVELS_MAX { Err(E::custom("recursion limit exceeded")) } else { Ok(()) }
}

/// Returns a body in which each object has only the last value of a repeated name.
pub(super) fn without_repeats(body: &[u8]) -> serde_json::Result<String> {
    fn rewrite(json: &RawValue) -> serde_json::Result<Box<RawValue>> {
        if json.get().starts_with('{') {
            let mut members: Members = serde_json::from_str(json.get())?;
            for (_, value) in &mut members.0 {
                *value = rewrite(value)?;
            }
            to_raw_value(&members)
        } else if json.get().starts_with('[') {
            let items: Vec<&RawValue> = serde_json::from_str(json.get())?;
            to_raw_value(&items.into_iter().map(rewrite).collect::<Result<Vec<_>, _>>()?)
        } else {
            Ok(json.to_owned())
        }
    }
    let json = serde_json::from_slice(body)?;
    check_levels::<serde_json::Error>(json)?;
    Ok(rewrite(json)?.get().to_owned())
}

/// The members of an object in their order, each with the text of its last value.
#[derive(Clone, Default)]
pub(super) struct Members(pub Vec<(String, Box<RawValue>)>);

impl Members {
    pub fn new(all: Vec<(String, Box<RawValue>)>) -> Self {
        if all.len() < 2 {
            return Self(all);
        }
        let (mut members, mut indexes) = (Vec::with_capacity(all.len()), HashMap::new());
        for (name, value) in all {
            let index = *indexes.entry(name.clone()).or_insert(members.len());
            match members.get_mut(index) {
                Some((_, earlier)) => *earlier = value,
                None => members.push((name, value)),
            }
        }
        Self(members)
    }
}

impl Serialize for Members {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

impl<'de> Deserialize<'de> for Members {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        source.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for Members {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some(member) = map.next_entry()? {
            self.0.push(member);
        }
        Ok(Self::new(self.0))
    }
}

/// Any value as JSON without white space.
pub(super) struct Text(pub Box<RawValue>);

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        let json = Box::<RawValue>::deserialize(AnySource(source))?;
        let is_space = |&(byte, outside): &(u8, bool)| outside && byte.is_ascii_whitespace();
        if !scan(json.get().as_bytes()).any(|scanned| is_space(&scanned)) {
            return Ok(Self(json));
        }
        let compact: Vec<u8> = scan(json.get().as_bytes()).filter(|one| !is_space(one)).map(|(byte, _)| byte).collect();
        serde_json::from_slice(&compact).map(Self).map_err(D::Error::custom)
    }
}

/// Lets a `RawValue` be read from a source that does not have its text, such as serde's buffer for a program's own
/// tagged enum. It wraps both the source and the visitor.
struct AnySource<T>(T);

impl<'de, D: Deserializer<'de>> Deserializer<'de> for AnySource<D> {
    type Error = D::Error;

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_newtype_struct(name, AnySource((name, visitor)))
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for AnySource<(&'static str, V)> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.1.expecting(f)
    }

    /// This is how `serde_json` passes the text.
    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<V::Value, A::Error> {
        self.0.1.visit_map(map)
    }

    /// Any other source comes here.
    fn visit_newtype_struct<D: Deserializer<'de>>(self, source: D) -> Result<V::Value, D::Error> {
        let (name, visitor) = self.0;
        Value::deserialize(source)?.deserialize_newtype_struct(name, visitor).map_err(D::Error::custom)
    }
}
