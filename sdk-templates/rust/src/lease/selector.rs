use std::fmt;
use std::str::FromStr;

use crate::base::error::{Error, invalid};
use crate::base::pattern::{Pattern, parse_route, parse_selector};
use crate::generated::names::operation;
use crate::generated::routes;

/// A pattern of routes that was checked once. Calls that take a selector as a string take this as well.
#[derive(Clone, Debug)]
pub struct Selector(Pattern);

impl FromStr for Selector {
    type Err = Error;

    /// Reads a selector such as `lease://acme/renderers/*`. The error is `config.invalid`.
    fn from_str(text: &str) -> Result<Self, Error> {
        let scheme = text.split("://").next().unwrap_or_default();
        let known = routes::ALL.iter().copied().find(|grammar| grammar.scheme == scheme);
        let grammar = known.unwrap_or(&routes::LEASE); // it finds what is wrong, in the order of the checks
        parse_selector(grammar, text).map(Self).map_err(|error| invalid(error).named(operation::SELECTOR, text))
    }
}

impl Selector {
    /// Returns the string that was parsed, unchanged. It identifies a subscription.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0.text
    }

    /// Whether a concrete route is one of those that are selected. It is false for a string that is not a route.
    #[must_use]
    pub fn matches(&self, route: &str) -> bool {
        parse_route(self.0.grammar, route).is_ok_and(|segments| self.0.matches(&segments))
    }

    /// Whether every route that the other selector can match is matched: a view of this one can answer what it asks.
    #[must_use]
    pub fn contains(&self, other: &Self) -> bool {
        self.0.grammar.scheme == other.0.grammar.scheme && self.0.contains(&other.0)
    }
}

impl AsRef<str> for Selector {
    fn as_ref(&self) -> &str {
        self.as_str()
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
