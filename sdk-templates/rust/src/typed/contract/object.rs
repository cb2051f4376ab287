//! Reads an object and keeps the members that its type lacks. serde's `flatten` would round their numbers.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{DeserializeSeed, Error, IgnoredAny, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserializer, Serialize, Serializer, forward_to_deserialize_any};
use serde_json::value::RawValue;

use super::text::{Members, Text};

/// The members that a value of the type `T` was read with, and that this version of the contract lacks. They are
/// written again unchanged. A new value has none: write `Default::default()`. Comparisons ignore them.
pub struct UnknownMembers<T>(Members, PhantomData<fn() -> T>);

impl<T> Default for UnknownMembers<T> {
    fn default() -> Self {
        Self(Members::default(), PhantomData)
    }
}

impl<T> Clone for UnknownMembers<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone(), PhantomData)
    }
}

impl<T> PartialEq for UnknownMembers<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

/// Shows the names alone.
impl<T> fmt::Debug for UnknownMembers<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.0.iter().map(|(name, _)| name)).finish()
    }
}

impl<T> Serialize for UnknownMembers<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(serializer)
    }
}

/// The name and the value of a variant's tag.
type Tag = (&'static str, &'static str);

/// Gives a struct's derived reader the members that it declares, and collects the others.
#[doc(hidden)]
pub struct ObjectReader<'a, S> {
    source: S,
    fields: &'static [&'static str],
    tag: Option<Tag>,
    retired: &'static [&'static str],
    unknown: &'a mut Members,
}

impl<'a, S> ObjectReader<'a, S> {
    /// Returns a reader that requires the tag, if there is one, and drops the retired members.
    pub fn new<T>(
        source: S,
        tag: Option<Tag>,
        retired: &'static [&'static str],
        unknown: &'a mut UnknownMembers<T>,
    ) -> Self {
        Self { source, fields: &[], tag, retired, unknown: &mut unknown.0 }
    }
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for ObjectReader<'_, D> {
    type Error = D::Error;

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        let Self { source, tag, retired, unknown, .. } = self;
        source.deserialize_map(ObjectReader { source: visitor, fields, tag, retired, unknown })
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, D::Error> {
        Err(D::Error::custom("only a struct can keep unknown members"))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for ObjectReader<'_, V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.source.expecting(f)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<V::Value, A::Error> {
        let Self { source: visitor, fields, tag, retired, unknown } = self;
        let mut declared = Declared { map, fields, tag, retired, tag_value: None, others: Vec::new() };
        let value = visitor.visit_map(&mut declared)?;
        match (tag, declared.tag_value) {
            (Some((name, _)), None) => return Err(A::Error::missing_field(name)),
            (Some((name, wanted)), Some(found)) if found != wanted => {
                return Err(A::Error::custom(format_args!("the tag `{name}` is not `{wanted}`")));
            }
            _ => {}
        }
        *unknown = Members::new(declared.others);
        Ok(value)
    }
}

/// An object's declared members. The tag and the unknown members are set aside on the way.
struct Declared<A> {
    map: A,
    fields: &'static [&'static str],
    tag: Option<Tag>,
    retired: &'static [&'static str],
    tag_value: Option<String>,
    others: Vec<(String, Box<RawValue>)>,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Declared<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        while let Some(name) = self.map.next_key::<String>()? {
            if self.fields.contains(&name.as_str()) {
                return seed.deserialize(name.into_deserializer()).map(Some);
            } else if self.tag.is_some_and(|(tag, _)| tag == name) {
                self.tag_value = Some(self.map.next_value()?);
            } else if self.retired.contains(&name.as_str()) {
                self.map.next_value::<IgnoredAny>()?;
            } else {
                self.others.push((name, self.map.next_value::<Text>()?.0));
            }
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}
