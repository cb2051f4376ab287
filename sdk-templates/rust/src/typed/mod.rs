//! Handles that send and receive a route's payloads as values. They need the default feature `typed`.
//!
//! A handle is made from a client, a route and its types: [`Queue`], [`Stream`], [`Kv`], [`Notice`] or [`Call`]. Making
//! one sends nothing, and a clone is cheap. Its methods take the options of the client's methods of the same name.
//!
//! Payloads are [`Json`] unless the handle has another [`Codec`]. A value that does not encode, or a body that does not
//! decode, fails with `payload.invalid`, whose message names the field.

/// Implements what every handle has, for a struct with the field `payload` and the listed others.
macro_rules! handle {
    ($name:ident<$($type:ident),*> { $($field:ident),* }) => {
        impl<$($type),*> $name<$($type),*> {
            /// The route or selector that the handle was made with.
            #[must_use]
            pub fn route(&self) -> &str {
                &self.payload.route
            }
        }

        // A derived one would require the payload's type to be Clone.
        impl<$($type),*> Clone for $name<$($type),*> {
            fn clone(&self) -> Self {
                Self { payload: self.payload.clone(), $($field: self.$field.clone()),* }
            }
        }

        impl<$($type),*> std::fmt::Debug for $name<$($type),*> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.debug_tuple(stringify!($name)).field(&self.route()).finish()
            }
        }
    };
}

mod call;
mod codec;
mod consumer_check;
pub mod contract;
pub(crate) mod flow;
mod flow_value;
mod handler;
mod items;
mod json;
mod kv;
mod notice;
mod portable;
mod queue;
mod segment;
mod stream;

pub use call::Call;
pub use codec::Codec;
pub use handler::handler;
pub use items::{Decoded, Items};
pub use json::{Bytes, Json};
pub use kv::{Changes, Kv};
pub use notice::{Notice, NoticeEvent};
pub use queue::{Job, Queue, StepJob};
pub use segment::segment;
pub use stream::Stream;
