//! Keys that a client holds, for leader election and service discovery.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;

use super::client::KvClient;
use super::entry::{check_sizes, write};
use super::holding::{Holding, Holds};
use crate::base::clock::Finally;
use crate::base::codec::Record;
use crate::base::error::{Error, closed, failure, invalid};
use crate::base::operation::Request;
use crate::core::engine::Open;
use crate::core::method::whole_millis;
use crate::core::options::check_range;
use crate::core::scopes::Scopes;
use crate::core::tenure::Tenure;
use crate::generated::bounds::KV_HOLD_MS_MAX;
use crate::generated::errors::Code;
use crate::generated::kv::{KvHoldRequest, KvReleaseRequest, KvVerb};
use crate::generated::names::{LeaseState, operation};
use crate::generated::options::{HoldOptions, SetOptions};

impl KvClient {
    /// Waits until a key is absent, inserts it, and keeps it alive until the result is released or dropped. Unlike a
    /// lease, the key outlasts reconnects, restarts and failovers that are shorter than its remaining time. If this
    /// process crashes, the broker deletes the key after the ttl, which is rounded up to milliseconds and ranges from
    /// one second to an hour (`kv_hold_ms_max`).
    ///
    /// Dropping the future cancels the call, and releases a key that was just granted.
    ///
    /// # Errors
    ///
    /// `kv.key_exists` when the wait is over, or `request.timeout` if the client is disconnected then; `config.invalid`
    /// for a bad route or ttl or a value that does not fit one record; `kv.busy` if the broker gives no other
    /// answer for the request timeout; or the error of a request.
    pub async fn hold(
        &self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        ttl: Duration,
        options: HoldOptions,
    ) -> Result<HeldKey, Error> {
        let (engine, route) = (self.0.engine(), route.as_ref());
        let request = KvHoldRequest {
            route: route.to_owned(),
            key: key.as_ref().to_vec(),
            value: value.as_ref().to_vec(),
            ttl: whole_millis(ttl),
            ..Default::default()
        };
        let run = async {
            KvHoldRequest::check(route).map_err(invalid)?;
            check_range("ttl", ttl, Duration::from_secs(1), Duration::from_millis(KV_HOLD_MS_MAX))?;
            check_sizes(route, &request.key, &request.value)?;
            request.encode().map_err(invalid)?;
            let (running, (granted, result)) = (engine.state::<Holds>().running.subscribe(), oneshot::channel());
            let task = hold(Arc::clone(&self.0), request, options.wait.unwrap_or(Duration::MAX), granted);
            engine.spawn(task, move || _ = &running);
            result.await.map_err(|_| closed())?
        };
        engine.operation(KvHoldRequest::NAME, route, run).await
    }
}

/// Takes a key for a caller that may leave at any moment, and keeps it.
async fn hold(
    client: Arc<Open>,
    request: KvHoldRequest,
    wait: Duration,
    mut granted: oneshot::Sender<Result<HeldKey, Error>>,
) {
    let (engine, route, key) = (Arc::clone(client.engine()), request.route.clone(), request.key.clone());
    let mut holding = Holding::new(&engine, request);
    let taken = tokio::select! {
        biased;
        () = granted.closed() => Err(closed()), // nobody reads it
        taken = holding.take(wait) => taken, // a client that drains waits for the reply (W-57)
        () = engine.closing.wait() => Err(engine.close_reason()),
    };
    match taken {
        Ok((version, tenure)) => {
            let tenure = Arc::new(tenure);
            let _freed = Finally(|| _ = tenure.freed.set(Err(closed()))); // if the runtime shuts down
            let owner = Owner {
                route,
                key,
                version,
                holder: holding.holder(),
                tenure: Arc::clone(&tenure),
                kv: KvClient(client),
            };
            drop(granted.send(Ok(HeldKey(Arc::new(owner))))); // a handle that nobody takes releases the key
            tenure.freed.set(holding.keep(&tenure).await);
        }
        Err(error) => {
            drop((client, granted.send(Err(error))));
            holding.abandon().await;
        }
    }
}

/// A key that this client holds. It is extended automatically until it is released or lost. A clone is the same hold;
/// dropping the last one releases it in the background, and so does closing the client.
#[derive(Clone)]
#[must_use = "a held key is released when it is dropped"]
pub struct HeldKey(Arc<Owner>);

/// What all clones of a held key share.
struct Owner {
    route: String,
    key: Vec<u8>,
    version: u64,
    holder: [u8; 16],
    tenure: Arc<Tenure>,
    kv: KvClient, // the client lives as long as its held keys
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.tenure.release();
    }
}

impl HeldKey {
    /// The keyspace.
    #[must_use]
    pub fn route(&self) -> &str {
        &self.0.route
    }

    /// The key.
    #[must_use]
    pub fn key(&self) -> &[u8] {
        &self.0.key
    }

    /// The version with which the key was inserted, which is the fencing token: it rises with every holder, also over
    /// restarts. Pass it to [`Commit::check`](crate::Commit::check) to write only while the key is held.
    /// [`set_value`](Self::set_value) does not change it.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.0.version
    }

    /// Whether the key is held, was released or is lost.
    #[must_use]
    pub fn state(&self) -> LeaseState {
        self.0.tenure.state()
    }

    /// Time until the key is lost unless it is extended.
    #[must_use]
    pub fn remaining(&self) -> Duration {
        self.0.tenure.remaining()
    }

    /// The error `kv.hold_lost`, whose message says why the key was lost, or None if it was not.
    #[must_use]
    pub fn lost(&self) -> Option<Error> {
        self.0.tenure.lost()
    }

    /// Waits until the hold has ended, and returns how it was lost, or None if it was released. A loss comes before the
    /// broker can let the key expire, and never waits for the network. A write by another client is noticed at the next
    /// extension. Any number of tasks can wait, also without the handle.
    ///
    /// Once this future has been polled, a shutdown reports the loss but keeps renewing until the handle is released or
    /// dropped. So the next holder cannot start during the last writes. A drain waits for that for the close timeout,
    /// and a close for a quarter of it; then a warning is logged. So release the handle before you close the client
    /// from its own work. Any other handle is released without waiting.
    pub fn ended(&self) -> impl Future<Output = Option<Error>> + Send + use<> {
        Arc::clone(&self.0.tenure).watch()
    }

    /// Changes the key's value and keeps the hold. It returns once that is durable.
    ///
    /// # Errors
    ///
    /// `kv.hold_lost` if the key was lost, `handle.stale` if it was released, or as [`KvClient::put`].
    pub async fn set_value(&self, value: impl AsRef<[u8]>) -> Result<(), Error> {
        let Owner { route, key, holder, tenure, kv, .. } = &*self.0;
        if tenure.state() != LeaseState::Held {
            let released = || failure(Code::HandleStale, "the held key was released").named(operation::KV_PUT, route);
            return Err(tenure.lost().unwrap_or_else(released));
        }
        match write(kv, KvVerb::Put, route, key, value.as_ref(), SetOptions::default(), Some(*holder)).await {
            Err(error) if error.code() == Code::KvHoldLost => {
                let lost = error.of_held_key(key);
                tenure.lose(lost.clone());
                Err(lost)
            }
            result => result.map(drop),
        }
    }

    /// Ends the hold at once, and waits until the broker has deleted the key. The release continues if the future is
    /// dropped, and a further call returns the same result.
    ///
    /// # Errors
    ///
    /// `kv.hold_lost` if the key was lost, also to a shutdown that [waits for this release](Self::ended), or the error
    /// of the request. The broker deletes the key at the latest when its ttl is over.
    pub async fn release(&self) -> Result<(), Error> {
        let tenure = &self.0.tenure;
        let run = async {
            tenure.look();
            tenure.engine.state::<Scopes>().release_cancelled(tenure).await;
            tenure.release();
            match tenure.lost() {
                Some(lost) => Err(lost),
                None => tenure.freed.wait().await,
            }
        };
        tenure.engine.operation(KvReleaseRequest::NAME, self.route(), run).await
    }
}

impl fmt::Debug for HeldKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HeldKey")
            .field("route", &self.route())
            .field("key", &String::from_utf8_lossy(self.key()))
            .field("version", &self.version())
            .finish()
    }
}
