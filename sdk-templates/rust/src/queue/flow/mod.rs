//! The scope of a flow, with values as bytes. `typed::flow` is its
//! public API.
//!
//! A call never returns one of Fitz's own errors. It ends the scope instead, which drops the scope's code. Calls write
//! nothing themselves: the scope stores for them and lets them return one at a time, so that a call which is not being
//! polled cannot block the others.

mod call;
pub(crate) mod cancel;
mod clock;
pub(crate) mod failure;
mod held;
mod journal;
mod names;
mod order;
mod patches;
mod patience;
mod pipeline;
mod read;
mod requests;
pub(crate) mod restart;
mod results;
mod running;
pub(crate) mod scope;
mod send;
mod stay;
pub(crate) mod step;
mod suspension;
mod traffic;
pub(crate) mod wait;
mod warnings;
