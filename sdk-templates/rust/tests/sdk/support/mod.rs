//! What the tests share.

pub mod cargo;
pub mod chance;
pub mod child;
pub mod fitzd;
pub mod flows;
pub mod jobs;
pub mod jwt;
mod link;
pub mod network;
pub mod proxy;
pub mod read;
pub mod vectors;
mod virtual_broker;
