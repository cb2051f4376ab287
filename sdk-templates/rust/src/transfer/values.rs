//! Moves a step's value, a signal or a result as a file if it exceeds `queue_result_bytes_max`.

use std::sync::Arc;

use super::attachment::Attachment;
use super::download::fetch_bytes;
use super::link::Medium;
use super::slots::Cargo;
use super::upload::upload_file;
use crate::base::channel::Updates;
use crate::base::error::{Error, invalid, violation};
use crate::base::operation::Request;
use crate::core::engine::Engine;
use crate::generated::bounds::{QUEUE_RESULT_BYTES_MAX, QUEUE_VALUE_BYTES_MAX};
use crate::generated::defaults::{RETRY_ATTEMPTS, RETRY_BACKOFF};
use crate::generated::errors::Code;
use crate::generated::names::operation::ATTACHMENT_DOWNLOAD;

/// A record with a value that is either inline or a file.
pub(crate) trait LargeValue {
    fn inline(&mut self) -> &mut Vec<u8>;
    fn file(&self) -> Option<Attachment>;
    fn set_file(&mut self, file: Option<Attachment>);
}

pub(crate) fn is_large(value: &[u8]) -> bool {
    value.len() as u64 > QUEUE_RESULT_BYTES_MAX
}

/// Checks a value against its limit.
pub(crate) fn check_value(value: &[u8]) -> Result<(), String> {
    if value.len() as u64 <= QUEUE_VALUE_BYTES_MAX {
        return Ok(());
    }
    Err(format!("{} bytes, but at most {QUEUE_VALUE_BYTES_MAX} bytes fit (queue_value_bytes_max)", value.len()))
}

/// Stores a large value as a file for a queue.
pub(crate) async fn upload_value(engine: &Arc<Engine>, route: &str, value: &[u8]) -> Result<Attachment, Error> {
    check_value(value).map_err(|problem| invalid(format!("value: {problem}")))?;
    Box::pin(upload_file(engine, route, Cargo::Value, value)).await
}

/// Whether a request was rejected because its file is gone or has no room, so that another upload may help.
pub(crate) fn needs_new_upload(error: &Error) -> bool {
    matches!(error.code(), Code::AttachmentNotFound | Code::AttachmentFull)
}

/// Waits until a value may be uploaded again outside a handler, or returns the error if no further try follows.
/// `failures` counts the earlier ones.
pub(crate) async fn pause_before_upload(engine: &Engine, error: Error, failures: u32) -> Result<(), Error> {
    if failures + 1 >= RETRY_ATTEMPTS {
        return Err(error);
    }
    engine.pause(engine.delay(RETRY_BACKOFF, failures)).await
}

/// A value for a request, with its file once that is uploaded.
pub(crate) struct Offer {
    pub bytes: Vec<u8>,
    pub file: Option<Attachment>,
}

impl Offer {
    /// Moves the value out of a request.
    pub fn take(request: &mut impl LargeValue) -> Self {
        Self { bytes: std::mem::take(request.inline()), file: None }
    }

    /// Returns a copy of a request with this value.
    pub fn within<R: LargeValue + Clone>(&self, request: &R) -> R {
        let mut request = request.clone();
        match self.file {
            Some(file) => request.set_file(Some(file)),
            None => request.inline().clone_from(&self.bytes),
        }
        request
    }

    /// Sends a generated method's request with this value. Nothing is uploaded for an invalid request.
    pub async fn send<R: Request + LargeValue + Clone, T, F: Future<Output = Result<T, Error>>>(
        &mut self,
        engine: &Arc<Engine>,
        name: &'static str,
        mut request: R,
        ask: impl Fn(R) -> F,
    ) -> Result<T, Error> {
        if !is_large(&self.bytes) {
            *request.inline() = std::mem::take(&mut self.bytes);
            return Box::pin(ask(request)).await;
        }
        let route = request.subject();
        let run = async {
            R::check(route).map_err(invalid)?;
            request.encode().map_err(invalid)?;
            let mut failures = 0;
            loop {
                self.file = Some(upload_value(engine, route, &self.bytes).await?);
                match ask(self.within(&request)).await {
                    Err(error) if needs_new_upload(&error) => pause_before_upload(engine, error, failures).await?,
                    result => return result,
                }
                failures += 1;
            }
        };
        Box::pin(run).await.map_err(|error| error.named(name, route))
    }

    /// Moves the value into a reply that names its file, which saves the download.
    pub fn restore(&mut self, reply: &mut impl LargeValue) {
        if self.file.take_if(|own| reply.file().is_some_and(|named| named.id == own.id)).is_some() {
            reply.set_file(None);
            *reply.inline() = std::mem::take(&mut self.bytes);
        }
    }
}

/// Returns the large value that a reply has named. The client's `body_max` does not apply.
pub(crate) async fn fetch_value(engine: &Arc<Engine>, route: &str, file: Attachment) -> Result<Vec<u8>, Error> {
    let fetched = if (QUEUE_RESULT_BYTES_MAX + 1..=QUEUE_VALUE_BYTES_MAX).contains(&file.size) {
        Box::pin(fetch_bytes(engine, route, file, Medium::File)).await
    } else {
        Err(violation(format!("a large value of {} bytes", file.size)))
    };
    fetched.map_err(|error| error.named(ATTACHMENT_DOWNLOAD, route))
}

/// Replaces a record's file with its bytes.
pub(crate) async fn fetch_into(engine: &Arc<Engine>, route: &str, record: &mut impl LargeValue) -> Result<(), Error> {
    if let Some(file) = record.file() {
        *record.inline() = fetch_value(engine, route, file).await?;
        record.set_file(None);
    }
    Ok(())
}

/// Yields the items of a listing, and fetches each one's value when the reader reaches it.
pub(crate) fn fetch_each<R: LargeValue + Send + 'static, T: Send + 'static>(
    engine: &Arc<Engine>,
    route: &str,
    mut items: Updates<Result<R, Error>>,
    decode: fn(R) -> T,
) -> Updates<Result<T, Error>> {
    let (engine, route) = (Arc::clone(engine), route.to_owned());
    Updates::lazy(|out| async move {
        while let Some(mut item) = items.next().await.transpose()? {
            fetch_into(&engine, &route, &mut item).await?;
            out.give(decode(item)).await;
        }
        Ok(())
    })
}
