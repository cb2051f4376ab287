//! The state of a client's connection, as programs see it.

use crate::base::channel::Missable;
use crate::base::error::Error;
use crate::generated::names::ConnState;

/// The state of a client at one moment.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ConnStatus {
    /// What the client does.
    pub state: ConnState,
    /// Why there is no session, or why the last attempt to connect has failed.
    pub reason: Option<Error>,
    /// Sessions that were opened so far.
    pub sessions: u64,
    /// Identity of the broker process that the session belongs to, else empty.
    pub broker_lifetime: String,
    /// The number of changes that the reader has missed before this one, because it was too slow.
    pub missed: u64,
}

impl Missable for ConnStatus {
    fn missed(&mut self) -> &mut u64 {
        &mut self.missed
    }
}
