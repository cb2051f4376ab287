//! Sends messages, and resends those with a key or a parent after a lost session.

use std::sync::Arc;
use std::time::Duration;

use super::own_key;
use crate::base::error::{Error, invalid};
use crate::base::operation::Operation;
use crate::core::engine::Engine;
use crate::core::session_requests::{Follow, Pending};
use crate::durable::propagation::Carrier;
use crate::durable::sending::prepare;
use crate::generated::defaults::QUEUE_KEYED_RESEND;
use crate::generated::errors::{Code, Outcome};
use crate::generated::queue::{QueueEnqueueBatchRequest, QueueEnqueueRequest};
use crate::transfer::bodies::move_out;
use crate::transfer::packing::{Packable, Prepared};

/// The request of `send`, `submit`, `send_many` or `submit_many`.
pub(crate) trait Enqueue: Packable + Carrier {
    fn is_idempotent(&self) -> bool;

    fn messages(&self) -> usize;

    /// Fails if a handler sends a job with the unique key of its own.
    fn check_own_key(&self, engine: &Arc<Engine>) -> Result<(), Error>;
}

impl Enqueue for QueueEnqueueRequest {
    fn is_idempotent(&self) -> bool {
        self.key.is_some() || self.parent.is_some()
    }

    fn messages(&self) -> usize {
        1
    }

    fn check_own_key(&self, engine: &Arc<Engine>) -> Result<(), Error> {
        own_key::check(engine, &self.route, self.unique.as_deref(), self.replace)
    }
}

impl Enqueue for QueueEnqueueBatchRequest {
    fn is_idempotent(&self) -> bool {
        self.key.is_some() || self.parent.is_some()
    }

    fn messages(&self) -> usize {
        self.entries.len()
    }

    fn check_own_key(&self, engine: &Arc<Engine>) -> Result<(), Error> {
        self.entries.iter().try_for_each(|one| own_key::check(engine, &self.route, one.unique.as_deref(), one.replace))
    }
}

pub(super) fn is_lost(error: &Error) -> bool {
    matches!(error.code(), Code::ConnLost | Code::ConnGoaway)
}

/// As [`Engine::ask_as`], with the headers of the `inject` hook, and after uploading whatever exceeds a record.
pub(crate) async fn ask_traced<R: Enqueue>(
    engine: &Arc<Engine>,
    name: &'static str,
    mut request: R,
    needs: u64,
) -> Result<R::Reply, Error> {
    let (route, messages) = (request.subject().to_owned(), request.messages());
    engine
        .moving(name, &route, move |_, _| messages, async {
            R::check(&route).map_err(invalid)?;
            request.check_own_key(engine)?;
            let large = move_out(engine, &mut request)?;
            let mut prepared = prepare(engine, request, large).await?;
            prepared.needs |= needs;
            exchange(engine, &prepared, prepared.request.is_idempotent()).await
        })
        .await
}

/// As [`Engine::ask_as`], for an idempotent request that is resent after a lost session.
pub(crate) async fn ask_resending<R: Operation>(
    engine: &Arc<Engine>,
    name: &'static str,
    request: R,
    needs: u64,
) -> Result<R::Reply, Error> {
    let route = request.subject().to_owned();
    let run = async {
        R::check(&route).map_err(invalid)?;
        resending(engine, request, needs).await
    };
    engine.operation(name, &route, Box::pin(run)).await
}

/// Sends an idempotent request, and resends it after a lost session. Any error after that has an unknown outcome.
pub(super) async fn resending<R: Operation>(engine: &Arc<Engine>, request: R, needs: u64) -> Result<R::Reply, Error> {
    let (size, needs) = (request.encode().map_err(invalid)?.len(), request.needs() | needs);
    exchange(engine, &Prepared { request, size, needs }, true).await
}

async fn exchange<R: Operation>(
    engine: &Arc<Engine>,
    prepared: &Prepared<R>,
    idempotent: bool,
) -> Result<R::Reply, Error> {
    let began = idempotent.then(|| engine.clock().now());
    loop {
        let pending = submit(engine, prepared).await?;
        let keyed = began.map(|began| (began, engine.clock().now()));
        match (pending.reply::<R>(Duration::ZERO).await, keyed) {
            (Err(error), _) if error.is_unsent() => {}
            (Err(error), Some((began, written))) if is_lost(&error) => {
                let resent = Box::pin(resend(engine, prepared, began, written)).await;
                return resent.unwrap_or(Err(error)).map_err(|error| error.but(Outcome::Unknown));
            }
            (result, _) => return result,
        }
    }
}

/// Starts a request in the current or the next session.
async fn submit<R: Operation>(engine: &Arc<Engine>, prepared: &Prepared<R>) -> Result<Pending, Error> {
    loop {
        let session = engine.ready(prepared.size, Duration::ZERO).await?;
        session.require(prepared.needs)?;
        match session.submit(&prepared.request, Follow::Plain).await {
            Err(error) if error.is_unsent() => {}
            result => return result,
        }
    }
}

/// Resends a request that may be stored, for as long as the broker surely remembers its key. It was first written
/// no earlier than `written`. None: that time or the request timeout is over.
async fn resend<R: Operation>(
    engine: &Arc<Engine>,
    prepared: &Prepared<R>,
    began: Duration,
    written: Duration,
) -> Option<Result<R::Reply, Error>> {
    let (clock, times_out) = (engine.clock(), began.saturating_add(engine.options.request_timeout));
    loop {
        let write = async {
            let pending = submit(engine, prepared).await?;
            pending.sent().await.map(|()| pending)
        };
        let pending = tokio::select! {
            biased;
            () = clock.sleep_until(times_out.min(written + QUEUE_KEYED_RESEND)) => return None,
            pending = write => pending,
        };
        let reply = async { pending?.reply::<R>(Duration::ZERO).await };
        match clock.at_most(times_out.saturating_sub(clock.now()), reply).await? {
            Err(error) if error.is_unsent() || is_lost(&error) => {}
            result => return Some(result),
        }
    }
}
