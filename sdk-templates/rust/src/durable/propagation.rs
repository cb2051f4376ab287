//! Carries trace context from a sender to a handler, in the headers of a message.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tracing::Span;

use crate::core::engine::Engine;
use crate::core::options::Headers;
use crate::generated::commit::{CommitApplyRequest, CommitHeader, CommitPart};
use crate::generated::queue::{QueueEnqueueBatchRequest, QueueEnqueueRequest, QueueHeader};

/// A request that can send messages.
pub(crate) trait Carrier: Clone {
    fn has_messages(&self) -> bool {
        true
    }

    /// Adds a header to each message that has none of that name.
    fn add_header(&mut self, key: &str, value: &str);
}

fn add_header(headers: &mut Option<Vec<QueueHeader>>, key: &str, value: &str) {
    let headers = headers.get_or_insert_default();
    if headers.iter().all(|own| own.key != key) {
        headers.push(QueueHeader { key: key.to_owned(), value: value.to_owned(), ..Default::default() });
    }
}

impl Carrier for QueueEnqueueRequest {
    fn add_header(&mut self, key: &str, value: &str) {
        add_header(&mut self.headers, key, value);
    }
}

impl Carrier for QueueEnqueueBatchRequest {
    fn add_header(&mut self, key: &str, value: &str) {
        for entry in &mut self.entries {
            add_header(&mut entry.headers, key, value);
        }
    }
}

impl Carrier for CommitApplyRequest {
    fn has_messages(&self) -> bool {
        self.parts.iter().any(|part| matches!(part, CommitPart::Send(_)))
    }

    fn add_header(&mut self, key: &str, value: &str) {
        for part in &mut self.parts {
            let CommitPart::Send(send) = part else { continue };
            let headers = send.headers.get_or_insert_default();
            if headers.iter().all(|own| own.key != key) {
                headers.push(CommitHeader { key: key.to_owned(), value: value.to_owned(), ..Default::default() });
            }
        }
    }
}

/// Returns a copy of a request with the headers of the `inject` hook, if there are any.
pub(crate) fn inject<R: Carrier>(engine: &Engine, request: &R) -> Option<R> {
    let hook = engine.options.inject.as_ref().filter(|_| request.has_messages())?;
    let mut added = catch_unwind(AssertUnwindSafe(|| hook())).ok()?;
    added.remove(""); // the broker would reject the message
    let mut traced = (!added.is_empty()).then(|| request.clone())?;
    for (key, value) in &added {
        traced.add_header(key, value);
    }
    Some(traced)
}

/// Returns the span in which the handler of a message with these headers runs.
pub(crate) fn extract(engine: &Engine, headers: &Headers) -> Span {
    let span = engine.options.extract.as_ref().and_then(|hook| catch_unwind(AssertUnwindSafe(|| hook(headers))).ok());
    span.unwrap_or_else(Span::none)
}
