//! The SDK's tests, which need `--all-features`. They are one program, because every file directly in `tests/` would be
//! compiled and linked separately. A test that depends on the state of the whole process uses `support::child`.

mod access;
mod calls;
mod client;
mod closing;
mod codec;
mod cursors;
mod data;
mod durable;
mod fitzd;
mod flow_failures;
mod flow_journal;
mod flow_lives;
mod flow_scope;
mod flows;
mod goaway;
mod handlers;
mod headers;
mod hostile;
mod interruptions;
mod job_control;
mod job_endings;
mod jobs;
mod kv_control;
mod large_values;
mod leases;
mod memory;
mod notices;
mod observers;
mod otel;
mod own_key;
mod package;
mod payloads;
mod process;
mod producers;
mod programs;
mod routes;
mod shutdown;
#[cfg(target_os = "linux")]
mod signals;
mod support;
mod tools;
mod traces;
mod tracing;
mod transfers;
mod typed;

/// The route grammar has no public API, so its tests compile its source.
#[allow(dead_code, reason = "the tests use a part of it")]
#[path = "../../src/base"]
mod base {
    pub mod pattern;
}

#[allow(clippy::pedantic, dead_code, reason = "the specification decides what is in it")]
#[rustfmt::skip]
#[path = "../../src/generated"]
mod generated {
    pub mod bounds;
    pub mod routes;
}
