//! Leases, their listings and their observers.

mod acquire;
pub(crate) mod client;
pub(crate) mod handle;
pub(crate) mod inventory;
pub(crate) mod list;
pub(crate) mod observer;
pub(crate) mod release;
pub(crate) mod selector;
pub(crate) mod service;
