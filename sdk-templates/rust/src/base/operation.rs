//! What the generated messages are made of.

use std::time::Duration;

use super::codec::{CodecError, EncodeError, Record};
use super::pattern::RouteError;

/// A message that is neither a request nor the reply to one.
pub(crate) trait Message: Record {
    /// Of its records.
    const TYPE: u16;
}

/// A request, and what is known of it before it is sent.
pub(crate) trait Request: Record {
    /// Of its records.
    const TYPE: u16;
    /// For example `lease.acquire`.
    const NAME: &'static str;
    const DOMAIN: &'static str;
    /// It changes nothing, so that it may be sent again.
    const READ_ONLY: bool;
    const TRAITS: Traits = Traits::PLAIN;

    /// Returns its route or selector, empty when it has none.
    fn subject(&self) -> &str;

    /// Checks a route or selector.
    fn check(subject: &str) -> Result<(), RouteError>;

    /// Returns the capabilities that a broker must have for it.
    fn needs(&self) -> u64 {
        0
    }

    /// Returns how long the broker may park it, if it is the long poll of a generated method.
    fn wait(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns a copy that waits only for the rest of its time, if it is such a long poll.
    fn with_wait(&self, _rest: Duration) -> Option<Box<Self>> {
        None
    }

    /// Returns a copy whose option `known_for` is longer by the time already waited, if it has that option.
    fn known_longer(&self, _waited: Duration) -> Option<Box<Self>> {
        None
    }
}

/// How a session treats a request.
#[derive(Clone, Copy, Debug)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent")]
pub(crate) struct Traits {
    /// It has a window of its own, so that it waits behind no other request (W-57).
    pub priority: bool,
    /// The broker may answer it ahead of earlier requests, so its reply confirms none of them (W-85).
    pub may_overtake: bool,
    /// It waits in the broker while its route has another writer (K-36).
    pub waits_for_writer: bool,
    /// It may wait in the broker while there is nothing to read.
    pub waits_for_data: bool,
    /// A client that drains or leaves a session waits for its reply (W-67).
    pub delays_drain: bool,
}

impl Traits {
    /// The traits of most requests.
    pub const PLAIN: Traits = Traits {
        priority: false,
        may_overtake: false,
        waits_for_writer: false,
        waits_for_data: false,
        delays_drain: true,
    };
}

/// A request whose success is answered.
pub(crate) trait Operation: Request {
    type Reply: Record;
}

/// A request that makes a registration for its subject.
pub(crate) trait Subscribe: Operation {
    const FEED: &'static Feed;
}

/// How the registrations of a domain are told apart and ended.
pub(crate) struct Feed {
    pub domain: u8,
    /// Of the domain.
    pub name: &'static str,
    /// Reads the id out of the reply of SUBSCRIBE.
    pub id: fn(&[u8]) -> Result<u64, CodecError>,
    /// A registration is ended by its id, and so not before that reply has come.
    pub by_id: bool,
    /// Type of the records of UNSUBSCRIBE.
    pub unsubscribe: u16,
    /// Writes UNSUBSCRIBE for a selector and its id.
    pub end: fn(&str, u64) -> Result<Vec<u8>, EncodeError>,
}

/// Delays between attempts that grow up to a cap. Half of each is fixed, half is drawn.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    pub first: Duration,
    pub cap: Duration,
    pub factor: u32,
}

/// What a record is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Belongs to the session.
    Control,
    /// Comes without being asked for.
    Push,
    /// Answers a request that succeeded.
    Reply,
    /// Is answered.
    Request,
}

/// A record that travels in one direction.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(not(feature = "test-util"), allow(dead_code, reason = "tests read it"))]
pub struct RecordCodec {
    /// For example `lease.acquire`.
    pub name: &'static str,
    /// Number of the type.
    pub kind: u16,
    /// Whether it goes to the broker, or comes from there.
    pub to_broker: bool,
    /// What it is.
    pub form: Form,
    /// Reads a value and writes what was read.
    pub copy: fn(&[u8]) -> Result<Vec<u8>, CodecError>,
}

/// Reads a value and writes what was read.
pub(crate) fn copy<T: Record>(value: &[u8]) -> Result<Vec<u8>, CodecError> {
    Ok(T::decode(value)?.encode()?)
}

/// Makes an enumeration of texts that all SDKs share.
macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($value:ident = $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum $name { $(#[doc = concat!("`", $text, "`")] $value,)* }

        impl $name {
            /// Returns its name, which is the same in all SDKs.
            #[must_use]
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$value => $text,)* }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.as_str())
            }
        }
    };
}
pub(crate) use words;
