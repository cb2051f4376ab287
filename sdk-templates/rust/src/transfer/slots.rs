//! Limits how many transfers run at a time (T-54).

use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::base::error::{Error, closed, failure};
use crate::base::mutex::lock;
use crate::core::engine::Engine;
use crate::generated::errors::Code;

/// What a transfer carries.
#[derive(Clone, Copy)]
pub(crate) enum Cargo {
    /// Bytes in memory, which never wait for the program.
    Body,
    /// As a body, for the upload of a step's value, a signal or a result.
    Value,
    /// A stream of the program, which may itself wait for a body.
    Attachment,
}

/// The slots of uploads, of downloads or of calls. Bodies have their own, so that none waits behind an attachment.
pub(crate) struct Slots {
    bodies: Arc<Pool>,
    attachments: Arc<Pool>,
}

struct Pool {
    free: Arc<Semaphore>,
    /// When a slot was last taken, or its holder got the reply to a block.
    moved: Mutex<Duration>,
}

/// Permits one transfer until it is dropped.
pub(crate) struct Slot {
    pool: Arc<Pool>,
    _permit: OwnedSemaphorePermit,
}

impl Slots {
    pub fn new(count: usize) -> Self {
        let free = || Arc::new(Semaphore::new(count.min(Semaphore::MAX_PERMITS)));
        let pool = || Arc::new(Pool { free: free(), moved: Mutex::default() });
        Self { bodies: pool(), attachments: pool() }
    }

    /// Waits for a slot in the order of arrival. It fails when no holder has moved for the request timeout.
    pub async fn take(&self, engine: &Engine, cargo: Cargo) -> Result<Arc<Slot>, Error> {
        let pool = match cargo {
            Cargo::Body | Cargo::Value => &self.bodies,
            Cargo::Attachment => &self.attachments,
        };
        let clock = engine.clock();
        let (mut since, mut free) = (clock.now(), pin!(Arc::clone(&pool.free).acquire_owned()));
        loop {
            tokio::select! {
                biased;
                permit = &mut free => {
                    let slot = Slot { pool: Arc::clone(pool), _permit: permit.map_err(|_| closed())? };
                    slot.moved(clock.now());
                    return Ok(Arc::new(slot));
                }
                () = clock.sleep_until(since.saturating_add(engine.options.request_timeout)) => {}
            }
            let moved = *lock(&pool.moved);
            if moved <= since {
                return Err(stuck(engine.options.transfers));
            }
            since = moved;
        }
    }
}

impl Slot {
    /// Notes progress, which extends every wait for a slot of this kind.
    pub(super) fn moved(&self, now: Duration) {
        *lock(&self.pool.moved) = now;
    }
}

fn stuck(count: usize) -> Error {
    let text = "are held by transfers that have moved no block for the request timeout";
    failure(Code::RequestOverload, format!("all {count} slots (sdk_attachments_max, the option transfers) {text}"))
}
