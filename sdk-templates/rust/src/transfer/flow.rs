//! The unanswered block requests of one transfer.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::link::{Medium, Transfer, Transfers, is_resent, late};
use crate::base::error::Error;
use crate::base::operation::Operation;
use crate::core::session::Session;
use crate::core::session_requests::Follow;
use crate::generated::bounds::ATTACHMENT_WINDOW_MAX;

const SIZE_MIN: u64 = 2;
/// The transfers of a client share this many blocks.
const SHARED_BLOCKS: u64 = 2 * ATTACHMENT_WINDOW_MAX;
/// A reply that takes this long halves the window, and a faster one widens it by a block.
const SLOW_REPLY: Duration = Duration::from_secs(1);

type Reply<R> = Pin<Box<dyn Future<Output = Result<<R as Operation>::Reply, Error>> + Send>>;

struct Block<R: Operation> {
    request: R,
    /// When it was sent, and its reply. None while the transfer is interrupted.
    sent: Option<(Duration, Reply<R>)>,
}

/// A time without progress.
struct Stall {
    until: Duration,
    retries: u32,
}

pub(super) struct Flow<'a, R: Operation> {
    transfer: &'a Transfer,
    medium: Medium,
    /// None while the transfer is interrupted.
    session: Option<Arc<Session>>,
    blocks: VecDeque<Block<R>>,
    size: u64,
    stall: Option<Stall>,
}

impl<'a, R: Operation<Reply: Send> + 'static> Flow<'a, R> {
    pub fn new(transfer: &'a Transfer, medium: Medium, session: Arc<Session>) -> Self {
        transfer.engine.state::<Transfers>().windows.fetch_add(1, Ordering::Relaxed);
        Self { transfer, medium, session: Some(session), blocks: VecDeque::new(), size: SIZE_MIN, stall: None }
    }

    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    pub fn has_room(&self) -> bool {
        self.session.is_some() && (self.blocks.len() as u64) < self.size
    }

    pub fn send(&mut self, request: R) {
        let sent = self.session.as_ref().map(|session| start(session, self.medium, &request));
        self.blocks.push_back(Block { request, sent });
    }

    /// Returns the reply to the oldest request, of which there must be one. Dropping the future loses nothing.
    pub async fn next(&mut self) -> Result<R::Reply, Error> {
        loop {
            let (Some(session), Some((sent, reply))) = (&self.session, &mut self.blocks[0].sent) else {
                self.resume().await?;
                continue;
            };
            match reply.await {
                Ok(reply) => {
                    let sent = *sent;
                    self.advance(sent);
                    return Ok(reply);
                }
                Err(error) if self.medium == Medium::File && is_resent(session, &error) => self.interrupt(error)?,
                Err(error) => return Err(session.reason().filter(|_| error.is_unsent()).unwrap_or(error)),
            }
        }
    }

    /// Forgets the oldest request, and adapts the window to the time that its reply took.
    fn advance(&mut self, sent: Duration) {
        let engine = &self.transfer.engine;
        self.blocks.pop_front();
        self.stall = None;
        if let Some(slot) = &self.transfer.slot {
            slot.moved(engine.clock().now());
        }
        let wanted = if engine.clock().now().saturating_sub(sent) < SLOW_REPLY { self.size + 1 } else { self.size / 2 };
        let share = SHARED_BLOCKS / engine.state::<Transfers>().windows.load(Ordering::Relaxed) as u64;
        self.size = wanted.min(share).clamp(SIZE_MIN, ATTACHMENT_WINDOW_MAX);
    }

    /// Abandons the replies that are due, or fails if there has been no progress for the request timeout.
    fn interrupt(&mut self, cause: Error) -> Result<(), Error> {
        match &mut self.stall {
            None => self.stall = Some(Stall { until: self.transfer.deadline(), retries: 0 }),
            Some(stall) if self.transfer.engine.clock().now() < stall.until => stall.retries += 1,
            Some(_) => return Err(late("the transfer makes no progress", Some(cause))),
        }
        self.session = None;
        for block in &mut self.blocks {
            block.sent = None;
        }
        Ok(())
    }

    /// Sends every unanswered request again, in order.
    async fn resume(&mut self) -> Result<(), Error> {
        let &Stall { until, retries } = self.stall.as_ref().expect("an interruption has begun it");
        self.transfer.back_off(retries).await;
        let session = self.transfer.session(until).await?;
        for block in &mut self.blocks {
            block.sent = Some(start(&session, self.medium, &block.request));
        }
        self.session = Some(session);
        Ok(())
    }
}

impl<R: Operation> Drop for Flow<'_, R> {
    fn drop(&mut self) {
        self.transfer.engine.state::<Transfers>().windows.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Sends a request. The timeout of a file's block starts when its reply is first awaited.
fn start<R: Operation<Reply: Send> + 'static>(
    session: &Arc<Session>,
    medium: Medium,
    request: &R,
) -> (Duration, Reply<R>) {
    let pending = session.start(request, Follow::Plain);
    let reply = async move {
        match medium {
            Medium::File => pending?.reply::<R>(Duration::ZERO).await,
            Medium::Pipe => pending?.reply_without_timeout::<R>().await,
        }
    };
    (session.engine.clock().now(), Box::pin(reply))
}
