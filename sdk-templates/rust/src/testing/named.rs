use std::collections::BTreeMap;
use std::fmt::Display;
use std::future::poll_fn;
use std::pin::Pin;
use std::str::FromStr;
use std::task::{Context, Poll};

use futures_core::Stream;

use crate::base::error::{Error, invalid};
use crate::core::subscription::{NoticeGap, Subscription, SubscriptionEvent};
use crate::generated::calls::set_queue_entry;
use crate::generated::methods::QueueEntry;

/// An argument or result of [`call_named`](super::call_named): JSON in which every number and bool is a string.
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

/// Sets those options of an entry that a record of named values has.
///
/// # Errors
///
/// `config.invalid` for a value that does not fit the type of its option.
pub fn with_named_options(entry: QueueEntry, options: &NamedValue) -> Result<QueueEntry, Error> {
    set_queue_entry(entry, options)
}

/// An item of a [`NamedSubscription`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NamedEvent {
    /// The fields of a push.
    Values(NamedValue),
    /// Items are or may be missing at this point of the stream.
    Gap(NoticeGap),
}

type NamedItem = Option<Result<NamedEvent, Error>>;
type PollNamed = dyn FnMut(&mut Context<'_>) -> Poll<NamedItem> + Send;

/// A generated subscription, as [`subscribe_named`](super::subscribe_named) returns it. Dropping it ends it.
pub struct NamedSubscription(Box<PollNamed>);

impl NamedSubscription {
    #[allow(dead_code, reason = "the specification decides whether there is a generated subscription")]
    pub(crate) fn new<T: Send + 'static>(mut items: Subscription<T>, show: fn(T) -> NamedValue) -> Self {
        Self(Box::new(move |context| {
            Pin::new(&mut items).poll_next(context).map_ok(|event| match event {
                SubscriptionEvent::Item(item) => NamedEvent::Values(show(item)),
                SubscriptionEvent::Gap(gap) => NamedEvent::Gap(gap),
            })
        }))
    }

    /// Returns the next item, or waits for it; None after the last one.
    pub async fn next(&mut self) -> Option<Result<NamedEvent, Error>> {
        poll_fn(&mut self.0).await
    }
}
