//! Acknowledgement levels, and the wait for one.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::base::error::{Error, failure};
use crate::base::mutex::lock;
use crate::base::operation::words;
use crate::core::engine::Engine;
use crate::core::service::Service;
use crate::core::session::Session;
use crate::generated::commit::{CommitLevel, CommitSyncRequest};
use crate::generated::defaults::{RETRY_ATTEMPTS, RETRY_BACKOFF};
use crate::generated::errors::{Code, Outcome, Retry};
use crate::generated::names::operation;
use crate::generated::registry::STORING;

words! {
    /// How far a write has come. `Accepted`: the broker has applied it, and can still lose it in a crash. `Stored`: it
    /// is synced to disk. `Replicated`: a majority of a cluster has stored it.
    Level {
        Accepted = "accepted",
        Stored = "stored",
        Replicated = "replicated",
    }
}

impl Level {
    pub(crate) fn request(self) -> CommitSyncRequest {
        let level = match self {
            Self::Accepted => CommitLevel::Accepted,
            Self::Stored => CommitLevel::Stored,
            Self::Replicated => CommitLevel::Replicated,
        };
        CommitSyncRequest { level, ..Default::default() }
    }

    pub(crate) fn is_above(self, other: Self) -> bool {
        self as u8 > other as u8
    }
}

/// Counts the writes of a client, because a broker cannot vouch for those that an earlier lifetime has answered.
#[derive(Default)]
pub(crate) struct Coverage {
    written: AtomicU64,
    synced: Mutex<Synced>,
}

#[derive(Default)]
struct Synced {
    /// How many of the writes a sync has covered, or will report as lost.
    covered: u64,
    /// A broker lifetime has ended with writes that no sync covered.
    lost: bool,
}

impl Service for Coverage {
    /// The writes that a sync covers.
    fn requests(&self) -> &'static [u16] {
        STORING
    }

    fn succeeded(&self) {
        self.written.fetch_add(1, Ordering::Relaxed);
    }

    fn opened(&self, _: &Session, restarted: bool) {
        if restarted {
            let (mut synced, written) = (lock(&self.synced), self.written.load(Ordering::Relaxed));
            synced.lost |= synced.covered < written;
            synced.covered = written;
        }
    }
}

impl Coverage {
    /// Notes that a sync has covered so many writes. It fails, once, if earlier ones may be lost.
    fn cover(&self, written: u64) -> Result<(), Error> {
        let mut synced = lock(&self.synced);
        synced.covered = synced.covered.max(written);
        if std::mem::take(&mut synced.lost) {
            let text = "the broker has restarted, and writes that no sync had covered may be lost";
            return Err(failure(Code::ConnLost, text).but(Outcome::Unknown));
        }
        Ok(())
    }
}

/// Waits until the writes of a client have reached a level.
pub(crate) async fn sync(engine: &Arc<Engine>, level: Level) -> Result<(), Error> {
    let coverage = engine.state::<Coverage>();
    let run = async {
        let written = coverage.written.load(Ordering::Relaxed);
        let mut attempt = 1;
        // SYNC changes nothing, so it is retried like a read.
        while let Err(error) = engine.exchange_as(operation::SYNC, &level.request(), Duration::ZERO, 0).await {
            if attempt == RETRY_ATTEMPTS || !matches!(error.retry(), Retry::Backoff | Retry::Reconnect) {
                return Err(error);
            }
            engine.pause(engine.delay(RETRY_BACKOFF, attempt - 1)).await?;
            attempt += 1;
        }
        if level == Level::Accepted { Ok(()) } else { coverage.cover(written) }
    };
    engine.operation(operation::SYNC, "", Box::pin(run)).await
}
