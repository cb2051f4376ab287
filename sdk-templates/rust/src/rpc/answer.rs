//! Reads the frames of an answer, and the pipes that they name.

use std::sync::Arc;

use super::client::{Call, Sink, late};
use crate::base::channel::Updates;
use crate::base::error::{Error, failure, violation};
use crate::core::engine::Engine;
use crate::generated::errors::{Code, Outcome};
use crate::transfer::bodies::Files;
use crate::transfer::download::{download_to, fetch_body};
use crate::transfer::link::{Medium, discard};
use crate::transfer::slots::Cargo;

/// A frame of an answer as it has arrived.
pub(crate) struct Frame {
    pub body: Vec<u8>,
    pub(super) pipes: Option<Box<Pipes>>,
}

/// The payloads of a frame that are not read yet. Dropping them cancels their pipes.
pub(super) struct Pipes {
    pub engine: Arc<Engine>,
    pub files: Files,
}

impl Drop for Pipes {
    fn drop(&mut self) {
        let attachment = self.files.attachment.filter(|&attachment| Medium::of(attachment) == Medium::Pipe);
        for pipe in self.files.body.into_iter().chain(attachment) {
            discard(&self.engine, pipe);
        }
    }
}

/// The caller's end of a call. Dropping it cancels the call.
pub(super) struct Answer {
    pub call: Arc<Call>,
    pub frames: Updates<Result<Frame, Error>>,
    pub sink: Option<Sink>,
    /// The bytes of the large bodies so far, which a caller that joins the frames holds together.
    pub fetched: u64,
}

impl Answer {
    /// Returns the next body, or None after the last.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, Error> {
        while let Some(Frame { body, pipes }) = self.frames.next().await.transpose()? {
            let Some(mut pipes) = pipes else { return Ok(Some(body)) };
            let (call, attached) = (Arc::clone(&self.call), pipes.files.attachment.is_some());
            let read = call.until_due(Box::pin(self.read(body, &mut pipes.files))).await;
            match read.unwrap_or_else(|| Err(late())) {
                Ok(body) if attached && body.is_empty() => {}
                Ok(body) => return Ok(Some(body)),
                Err(error) => return Err(self.failure().await.unwrap_or_else(|| error.but(Outcome::Unknown))),
            }
        }
        Ok(None)
    }

    /// Returns the body of a frame, after copying its attachment to the sink.
    async fn read(&mut self, mut body: Vec<u8>, files: &mut Files) -> Result<Vec<u8>, Error> {
        let Call { engine, route, joined, .. } = &*self.call;
        if let Some(large) = files.body {
            self.fetched = self.fetched.saturating_add(large.size);
            let most = engine.options.body_max;
            if *joined && self.fetched > most as u64 {
                return Err(failure(Code::AttachmentTooLarge, format!("the answer exceeds body_max, {most} bytes")));
            }
            body = fetch_body(engine, route, large, Medium::Pipe).await?;
            files.body = None;
        }
        if let Some(attachment) = files.attachment {
            let sink = self.sink.as_mut().ok_or_else(|| violation("an attachment that was not asked for"))?;
            download_to(engine, route, attachment, Medium::of(attachment), Cargo::Attachment, sink).await?;
            files.attachment = None;
        }
        Ok(body)
    }

    /// Returns the error of a call that has already failed, which explains why its pipe has.
    async fn failure(&mut self) -> Option<Error> {
        while self.call.frames.ended() {
            if let Err(error) = self.frames.next().await? {
                return Some(error);
            }
        }
        None
    }
}
