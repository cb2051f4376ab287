//! What the domains that store data share: transactions, levels and sends.

pub(crate) mod headers;
pub(crate) mod levels;
pub(crate) mod propagation;
pub(crate) mod sending;
pub(crate) mod transaction;
pub(crate) mod writing;
