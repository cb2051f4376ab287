//! Copies a file or a pipe to a sink.

use std::sync::Arc;

use tokio::io::{AsyncWrite, AsyncWriteExt};

use super::attachment::Attachment;
use super::flow::Flow;
use super::link::{BLOCK, Medium, Transfer, Transfers, aborted, checksum, run_transfer};
use super::slots::Cargo;
use crate::base::error::{Error, closed, failure};
use crate::core::engine::Engine;
use crate::generated::attachment::{AttachmentReadReply, AttachmentReadRequest};
use crate::generated::bounds::ATTACHMENT_BLOCK_BYTES;
use crate::generated::errors::Code;
use crate::generated::names::operation;

/// Copies a payload to a sink, and flushes the sink.
pub(crate) async fn download_to(
    engine: &Arc<Engine>,
    route: &str,
    payload: Attachment,
    medium: Medium,
    cargo: Cargo,
    sink: impl AsyncWrite + Unpin,
) -> Result<(), Error> {
    let run = copy(Transfer::begin(engine), payload, medium, cargo, sink);
    run_transfer(engine, operation::ATTACHMENT_DOWNLOAD, route, Box::pin(run)).await
}

/// Returns a large body, unless it exceeds `body_max`.
pub(crate) async fn fetch_body(
    engine: &Arc<Engine>,
    route: &str,
    body: Attachment,
    medium: Medium,
) -> Result<Vec<u8>, Error> {
    let (size, most) = (body.size, engine.options.body_max);
    if size > most as u64 {
        let error = failure(Code::AttachmentTooLarge, format!("the body has {size} bytes, and body_max is {most}"));
        return Err(error.named(operation::ATTACHMENT_DOWNLOAD, route));
    }
    fetch_bytes(engine, route, body, medium).await
}

/// Returns a payload whose size the caller has checked.
pub(super) async fn fetch_bytes(
    engine: &Arc<Engine>,
    route: &str,
    payload: Attachment,
    medium: Medium,
) -> Result<Vec<u8>, Error> {
    let (fetching, route) = (Arc::clone(engine), route.to_owned());
    let fetch = async move {
        let mut bytes = Vec::with_capacity(usize::try_from(payload.size).unwrap_or_default());
        if payload.size > 0 {
            download_to(&fetching, &route, payload, medium, Cargo::Body, &mut bytes).await?;
        }
        Ok(bytes)
    };
    // In a task, because a reader that is not polled any more would keep its slot.
    engine.apart(Box::pin(fetch)).await.ok_or_else(closed)?
}

async fn copy(
    mut transfer: Transfer,
    payload: Attachment,
    medium: Medium,
    cargo: Cargo,
    mut sink: impl AsyncWrite + Unpin,
) -> Result<(), Error> {
    match medium {
        Medium::File => {
            transfer.slot = Some(transfer.engine.state::<Transfers>().downloads.take(&transfer.engine, cargo).await?);
        }
        Medium::Pipe => transfer.unfinished = Some(payload.id),
    }
    let mut window = Flow::new(&transfer, medium, transfer.session(transfer.deadline()).await?);
    let last = if payload.size == 0 { u64::MAX } else { payload.size / ATTACHMENT_BLOCK_BYTES };
    let mut requests = (0..=u32::MAX).take_while(|&block| u64::from(block) <= last);
    for block in 0..=u32::MAX {
        while window.has_room()
            && let Some(block) = requests.next()
        {
            window.send(AttachmentReadRequest { id: payload.id, block, ..Default::default() });
        }
        let data = checked(payload, block, window.next().await?)?;
        sink.write_all(&data).await.map_err(|error| aborted("sink", error))?;
        if data.len() < BLOCK {
            drop(window);
            transfer.unfinished = None;
            return sink.flush().await.map_err(|error| aborted("sink", error));
        }
    }
    Err(failure(Code::AttachmentTooLarge, "the payload has more blocks than can be numbered"))
}

/// Returns the data of a block if it has its checksum, and the length that the size of the payload implies.
fn checked(payload: Attachment, block: u32, reply: AttachmentReadReply) -> Result<Vec<u8>, Error> {
    if reply.crc != checksum(block, &reply.data) {
        return Err(failure(Code::AttachmentCorrupt, format!("block {block} does not match its checksum")));
    }
    let left = payload.size.saturating_sub(u64::from(block) * ATTACHMENT_BLOCK_BYTES);
    let (length, expected) = (reply.data.len() as u64, left.min(ATTACHMENT_BLOCK_BYTES));
    if payload.size > 0 && length != expected {
        return Err(failure(Code::AttachmentCorrupt, format!("block {block} has {length} bytes, not {expected}")));
    }
    Ok(reply.data)
}
