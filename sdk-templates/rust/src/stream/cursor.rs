//! The string in which a program stores its place in the streams of a selector (S-67).

use std::sync::Arc;

use crate::base::error::{Error, invalid};

/// A reader's place. The default is no position.
#[derive(Clone, Copy, Default)]
pub(super) struct Cursor {
    /// Identifies the broker's data, or is 0 if that is not known.
    pub data_id: u64,
    /// The first offset that the reader has not examined.
    pub position: u64,
}

impl Cursor {
    /// Reads a cursor of the selector. It also accepts a position alone, and the empty string.
    pub fn parse(text: &str, selector: &str) -> Result<Self, Error> {
        if text.is_empty() {
            return Ok(Self::default());
        }
        if let Some(position) = decimal(text) {
            return Ok(Self { position, ..Self::default() });
        }
        let malformed = || invalid(format!("cursor: {text:?} is not the cursor of a record or a reader"));
        let (head, owner) = text.split_once('@').ok_or_else(malformed)?;
        let numbers: Vec<u64> = head.split('-').map(decimal).collect::<Option<_>>().ok_or_else(malformed)?;
        let cursor = match numbers[..] {
            [data_id @ 1..=u64::MAX, position] => Self { data_id, position },
            _ => return Err(malformed()),
        };
        if owner != selector {
            return Err(invalid(format!("the cursor belongs to the selector {owner:?}, not to {selector:?}")));
        }
        Ok(cursor)
    }

    /// Returns the string that [`parse`](Self::parse) reads for the same selector.
    pub fn text(self, selector: &str) -> String {
        match self {
            Self { data_id: 0, position: 0 } => String::new(),
            Self { data_id: 0, position } => position.to_string(),
            Self { data_id, position } => format!("{data_id}-{position}@{selector}"),
        }
    }
}

/// Reads digits alone, whereas `parse` also takes a plus sign.
fn decimal(text: &str) -> Option<u64> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

/// What a record's cursor has besides its position. It describes the reader, so it never makes two records unequal.
#[derive(Clone, Debug, Default)]
pub(super) struct Origin {
    pub selector: Arc<str>,
    pub data_id: u64,
}

impl PartialEq for Origin {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Origin {}
