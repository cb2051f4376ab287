use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;

use crate::base::error::{Error, invalid};
use crate::generated::calls::call_named;

/// An argument or result of [`call_named`]: JSON in which every number and bool is a string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NamedValue {
    /// An absent value.
    Null,
    /// Any value that is no list, struct or map.
    Text(String),
    /// A list.
    List(Vec<NamedValue>),
    /// A struct or map.
    Record(BTreeMap<String, NamedValue>),
}

#[allow(dead_code, reason = "the specification decides which of them the generated calls need")]
impl NamedValue {
    pub(crate) fn text(value: impl Display) -> Self {
        Self::Text(value.to_string())
    }

    pub(crate) fn record(fields: impl IntoIterator<Item = (impl Into<String>, Self)>) -> Self {
        Self::Record(fields.into_iter().map(|(name, value)| (name.into(), value)).collect())
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Self> {
        match self {
            Self::Record(fields) => fields.get(name),
            _ => None,
        }
    }

    pub(crate) fn field(&self, name: &str) -> Result<&Self, Error> {
        self.get(name).ok_or_else(|| invalid(format!("the value {name} is missing")))
    }

    pub(crate) fn parse<T: FromStr<Err: Display>>(&self) -> Result<T, Error> {
        match self {
            Self::Text(text) => text.parse().map_err(invalid),
            other => Err(invalid(format!("want a string, not {other:?}"))),
        }
    }

    pub(crate) fn items(&self) -> Result<&[Self], Error> {
        match self {
            Self::List(items) => Ok(items),
            other => Err(invalid(format!("want a list, not {other:?}"))),
        }
    }

    pub(crate) fn entries(&self) -> Result<BTreeMap<String, String>, Error> {
        match self {
            Self::Record(fields) => fields.iter().map(|(key, value)| Ok((key.clone(), value.parse()?))).collect(),
            other => Err(invalid(format!("want a map, not {other:?}"))),
        }
    }
}

/// Calls `lease.query` with positional values. Prefer [`call_named`], which knows every generated method.
///
/// # Errors
///
/// `config.invalid` for any other method, or the error of the query.
pub async fn call_method(client: &crate::client::Client, name: &str, v: &[&str]) -> Result<Vec<Option<String>>, Error> {
    let ("lease.query", [route]) = (name, v) else {
        return Err(invalid(format!("there is no method {name} with {} arguments", v.len())));
    };
    let info = call_named(client, name, &NamedValue::record([("route", NamedValue::text(route))])).await?;
    let fields = ["held", "owner_id", "ttl_remaining", "pending_waiters"];
    Ok(fields.iter().map(|field| info.get(field).and_then(|value| value.parse().ok())).collect())
}
