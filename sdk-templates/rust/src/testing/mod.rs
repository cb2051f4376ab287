//! What tests of programs use: a broker process, a runner for flows, a clock that moves by hand, and the records of the
//! protocol.

#[cfg(feature = "typed")]
mod flows;
mod named;
mod process;

#[cfg(feature = "typed")]
pub use self::flows::{RunFlowOptions, run_flow};
pub use self::named::{NamedEvent, NamedSubscription, NamedValue, with_named_options};
pub use self::process::BrokerProcess;
pub use crate::base::codec::{CodecError, Refusal, push_record, split_records};
pub use crate::base::manual_clock::ManualClock;
pub use crate::base::operation::{Form, RecordCodec};
pub use crate::generated::calls::{NAMED_SUBSCRIPTIONS, call_named, subscribe_named};
pub use crate::generated::defaults::SPEC_VERSION;
pub use crate::generated::registry::RECORDS;
pub use crate::generated::session::decode_refusal;
