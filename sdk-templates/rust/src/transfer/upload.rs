//! Writes a source to a file or a pipe.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt};

use super::attachment::Attachment;
use super::flow::Flow;
use super::link::{BLOCK, Medium, Transfer, Transfers, aborted, checksum, is_resent, run_transfer};
use super::slots::{Cargo, Slot};
use crate::base::error::Error;
use crate::core::engine::Engine;
use crate::core::session::Session;
use crate::generated::attachment::{
    AttachmentCreateReply, AttachmentCreateRequest, AttachmentDropRequest, AttachmentWriteRequest,
};
use crate::generated::defaults::CONTENTION_BACKOFF;
use crate::generated::errors::Outcome;
use crate::generated::names::operation;

/// Cuts a stream into blocks.
struct Source<S> {
    reader: S,
    block: Vec<u8>,
    ended: bool,
}

impl<S: AsyncRead + Unpin> Source<S> {
    fn new(reader: S) -> Self {
        Self { reader, block: Vec::new(), ended: false }
    }

    /// Reads until the block is full or the stream has ended. A short block marks the end of a payload, so a failure
    /// must never leave one. Dropping the future loses nothing.
    async fn fill(&mut self) -> Result<(), Error> {
        while !self.ended && self.block.len() < BLOCK {
            let room = BLOCK - self.block.len();
            self.block.reserve_exact(room);
            match (&mut self.reader).take(room as u64).read_buf(&mut self.block).await {
                Ok(count) => self.ended = count == 0,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(aborted("source", error)),
            }
        }
        Ok(())
    }
}

/// A file or pipe that the broker has created. Dropping it before its last block is answered cancels it.
pub(crate) struct Upload {
    transfer: Transfer,
    session: Arc<Session>,
    medium: Medium,
    created: AttachmentCreateReply,
}

impl Upload {
    /// Creates a pipe for a frame, or for a call with that call's slot.
    pub async fn pipe(engine: &Arc<Engine>, route: &str, slot: Option<Arc<Slot>>) -> Result<Self, Error> {
        let mut transfer = Transfer::begin(engine);
        transfer.slot = slot;
        let created = engine.while_open(Box::pin(Self::create(transfer, route, Medium::Pipe, false))).await;
        created.map_err(|error| error.but(Outcome::Rejected))
    }

    async fn create(mut transfer: Transfer, route: &str, medium: Medium, is_value: bool) -> Result<Self, Error> {
        let (pipe, value) = (medium == Medium::Pipe, is_value.then_some(true));
        let request = AttachmentCreateRequest { route: route.to_owned(), pipe, value, ..Default::default() };
        let undo = |session: &Session, late: AttachmentCreateReply| {
            session.insist(&AttachmentDropRequest { id: late.id, ..Default::default() });
        };
        let (engine, until, mut failures) = (Arc::clone(&transfer.engine), transfer.deadline(), 0_u32);
        loop {
            let session = transfer.session(until).await?;
            match session.obtain(&request, Duration::ZERO, undo).await {
                Ok(created) => {
                    transfer.unfinished = Some(created.id);
                    return Ok(Self { transfer, session, medium, created });
                }
                Err(error) if is_resent(&session, &error) && engine.clock().now() < until => {}
                Err(error) => return Err(session.reason().filter(|_| error.is_unsent()).unwrap_or(error)),
            }
            if failures > 0 || !session.is_over() {
                engine.clock().sleep(engine.delay(CONTENTION_BACKOFF, failures)).await;
            }
            failures = failures.saturating_add(1);
        }
    }

    /// Returns how a message names the payload.
    pub fn attachment(&self, size: u64) -> Attachment {
        Attachment { id: self.created.id, size }
    }

    /// Writes a stream to the pipe, and returns when the reader has taken all of it.
    pub async fn pour(self, route: &str, reader: impl AsyncRead + Unpin) -> Result<(), Error> {
        let engine = Arc::clone(&self.transfer.engine);
        run_transfer(&engine, operation::ATTACHMENT_UPLOAD, route, Box::pin(self.write(Source::new(reader))))
            .await
            .map(drop)
    }

    async fn write(mut self, mut source: Source<impl AsyncRead + Unpin>) -> Result<Attachment, Error> {
        let mut window = Flow::new(&self.transfer, self.medium, Arc::clone(&self.session));
        let (mut block, mut size, mut more) = (0_u32, 0, true);
        while more || !window.is_empty() {
            tokio::select! {
                biased;
                reply = window.next(), if !window.is_empty() => {
                    reply?;
                }
                filled = source.fill(), if more && window.has_room() => {
                    filled?;
                    let data = std::mem::take(&mut source.block);
                    more = data.len() == BLOCK;
                    size += data.len() as u64;
                    let crc = checksum(block, &data);
                    window.send(AttachmentWriteRequest { key: self.created.key, block, crc, data, ..Default::default() });
                    block = block.wrapping_add(1);
                }
            }
        }
        drop(window);
        self.transfer.unfinished = None;
        Ok(self.attachment(size))
    }
}

/// Stores a stream as a file. No message names it yet, so every failure has the outcome rejected.
pub(crate) async fn upload_file(
    engine: &Arc<Engine>,
    route: &str,
    cargo: Cargo,
    reader: impl AsyncRead + Unpin,
) -> Result<Attachment, Error> {
    let run = async {
        let (mut transfer, mut source) = (Transfer::begin(engine), Source::new(reader));
        source.fill().await?; // before the slot, because the source may wait for another transfer
        transfer.slot = Some(engine.state::<Transfers>().uploads.take(engine, cargo).await?);
        Upload::create(transfer, route, Medium::File, matches!(cargo, Cargo::Value)).await?.write(source).await
    };
    let uploaded = run_transfer(engine, operation::ATTACHMENT_UPLOAD, route, Box::pin(run)).await;
    uploaded.map_err(|error| error.but(Outcome::Rejected))
}
