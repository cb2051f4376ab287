//! Reads a union by its tag. serde's own buffer for that would round the numbers of unknown members.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use super::text::{Members, Text, check_levels};

/// A variant of the open union `T` that this version of the contract lacks. It is written again unchanged.
pub struct UnknownVariant<T> {
    tag: String,
    json: Box<RawValue>,
    union: PhantomData<fn() -> T>,
}

impl<T> UnknownVariant<T> {
    /// The value of its tag.
    #[must_use]
    pub fn tag(&self) -> &str {
        &self.tag
    }
}

impl<T> Clone for UnknownVariant<T> {
    fn clone(&self) -> Self {
        Self { tag: self.tag.clone(), json: self.json.clone(), union: PhantomData }
    }
}

impl<T> PartialEq for UnknownVariant<T> {
    fn eq(&self, other: &Self) -> bool {
        self.json.get() == other.json.get()
    }
}

/// Shows the tag alone.
impl<T> fmt::Debug for UnknownVariant<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.tag, f)
    }
}

impl<T> Serialize for UnknownVariant<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}

/// A value of the union `T` whose tag has been read.
#[doc(hidden)]
pub struct VariantReader<T>(UnknownVariant<T>);

impl<T> VariantReader<T> {
    /// Reads an object that has a string under the tag's name.
    ///
    /// # Errors
    ///
    /// If the source has any other value.
    pub fn new<'de, D: Deserializer<'de>>(source: D, name: &'static str) -> Result<Self, D::Error> {
        let Text(json) = Text::deserialize(source)?;
        check_levels::<D::Error>(&json)?;
        let Members(members) = parse::<_, D::Error>(&json)?;
        let (_, tag) = members.iter().find(|(one, _)| one == name).ok_or_else(|| D::Error::missing_field(name))?;
        Ok(Self(UnknownVariant { tag: parse::<_, D::Error>(tag)?, json, union: PhantomData }))
    }

    /// The value of the tag.
    #[must_use]
    pub fn tag(&self) -> &str {
        &self.0.tag
    }

    /// Returns the value as a variant's type.
    ///
    /// # Errors
    ///
    /// If it does not fit that type.
    pub fn known<V: DeserializeOwned, E: Error>(&self) -> Result<V, E> {
        parse(&self.0.json)
    }

    /// Returns the value as it was read.
    #[must_use]
    pub fn unknown(self) -> UnknownVariant<T> {
        self.0
    }
}

/// Parses a part of a body. An error loses its position, which would count from the start of that part.
fn parse<T: DeserializeOwned, E: Error>(json: &RawValue) -> Result<T, E> {
    serde_json::from_str(json.get()).map_err(|error| {
        let (message, position) = (error.to_string(), format!(" at line {} column {}", error.line(), error.column()));
        E::custom(message.strip_suffix(&position).unwrap_or(&message))
    })
}
