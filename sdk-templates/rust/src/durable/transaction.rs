//! Transactions of KV, and append sessions of streams.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::Mutex;

use super::writing::until_accepted;
use crate::base::clock::Once;
use crate::base::error::{Error, failure, invalid};
use crate::base::operation::{Operation, Request};
use crate::core::engine::Engine;
use crate::core::session::{Busy, Session, Work};
use crate::core::session_requests::{Follow, Pending};
use crate::generated::errors::{Code, Outcome};
use crate::generated::options::WriteOptions;
use crate::transfer::bodies::{Bodies, upload_large_bodies};

/// Rejects the attachment of a write that has no single item to give it to.
pub(crate) fn check_unattached(options: WriteOptions) -> Result<(), Error> {
    match options.attachment {
        Some(_) => Err(invalid("only a put, an insert or an append of one record takes an attachment")),
        None => Ok(()),
    }
}

/// The replies of writes that are sent and not confirmed, the oldest first.
type Writes = VecDeque<Pin<Box<dyn Future<Output = Result<(), Error>> + Send>>>;

/// A transaction in one session.
pub(crate) struct Transaction {
    pub session: Arc<Session>,
    /// Is locked during an operation.
    writes: Mutex<Writes>,
    /// Happens when a write has failed, after which nothing more can be done (K-32).
    failed: Once<Error>,
    ended: AtomicBool,
}

/// Ends a transaction when it is dropped, also when the program has kept a handle of it (K-30, S-60).
pub(crate) struct Scope<B: Request> {
    pub transaction: Arc<Transaction>,
    /// None behind a COMMIT that has succeeded. The broker may not have accepted one that has failed.
    rollback: Option<B>,
    _busy: Busy,
}

impl<B: Request> Scope<B> {
    /// Opens a transaction. A request that is lost with its session has no effect, and is sent again (K-31).
    pub async fn begin<R: Operation>(
        engine: &Arc<Engine>,
        request: &R,
        rollback: impl Fn(&R::Reply) -> B + Clone + Send + Sync + 'static,
    ) -> Result<(Self, R::Reply), Error> {
        R::check(request.subject()).map_err(invalid)?;
        let rollback = &rollback;
        until_accepted(engine, request.subject(), |session| async move {
            session.require(request.needs())?;
            let (busy, undo) = (session.busy(Work::Running), rollback.clone());
            let begun = session.obtain(request, Duration::ZERO, move |session, late| session.insist(&undo(&late)));
            let reply = begun.await.map_err(|error| rejected(&session, error))?;
            let (writes, ended) = Default::default();
            let transaction = Arc::new(Transaction { session, writes, failed: Once::new(), ended });
            Ok((Self { transaction, rollback: Some(rollback(&reply)), _busy: busy }, reply))
        })
        .await
    }

    /// Sends COMMIT when every write has succeeded. Only its error can have the outcome unknown.
    pub async fn commit<R: Operation>(mut self, request: &R) -> Result<(), Error> {
        let transaction = &self.transaction;
        let mut writes = transaction.writes.lock().await;
        transaction.confirm(&mut writes, 0).await?;
        transaction.ended.store(true, Ordering::Relaxed);
        let reply = transaction.exchange(request).await;
        reply.map_err(|error| if error.is_unsent() { rejected(&transaction.session, error) } else { error })?;
        self.rollback = None;
        Ok(())
    }
}

impl<B: Request> Drop for Scope<B> {
    fn drop(&mut self) {
        self.transaction.ended.store(true, Ordering::Relaxed);
        if let Ok(mut writes) = self.transaction.writes.try_lock() {
            writes.clear(); // those of an operation that still runs are given up with the last handle
        }
        if let Some(rollback) = &self.rollback {
            self.transaction.session.insist(rollback);
        }
    }
}

/// Returns a failure in front of COMMIT, by which nothing is applied.
fn rejected(session: &Session, error: Error) -> Error {
    session.reason().filter(|_| error.is_unsent()).unwrap_or(error).but(Outcome::Rejected)
}

/// Fails a transaction unless the write that owns it comes to an end.
struct Unfinished<'a>(Option<&'a Transaction>);

impl Drop for Unfinished<'_> {
    fn drop(&mut self) {
        if let Some(transaction) = self.0 {
            transaction.failed.set(failure(Code::HandleStale, "a write in the transaction was cancelled"));
        }
    }
}

impl Transaction {
    /// Returns when a request is sent. Unconfirmed writes take at most half of the requests in flight.
    pub async fn write<R: Operation + 'static>(&self, request: &R) -> Result<(), Error> {
        self.write_when_ready::<R>(self.session.submit(request, Follow::Plain)).await
    }

    /// As write, after uploading a large value.
    pub async fn put<R: Operation + Bodies + 'static>(&self, mut request: R) -> Result<(), Error> {
        let start = async {
            upload_large_bodies(&self.session.engine, &mut request).await?;
            self.session.submit(&request, Follow::Plain).await
        };
        self.write_when_ready::<R>(start).await
    }

    async fn write_when_ready<R: Operation + 'static>(
        &self,
        start: impl Future<Output = Result<Pending, Error>>,
    ) -> Result<(), Error> {
        let most = (self.session.engine.options.in_flight / 2).saturating_sub(1);
        let send = async {
            let pending = start.await?;
            pending.sent().await.map(|()| pending)
        };
        self.change(most, send, |writes, pending| {
            writes.push_back(Box::pin(async { pending.reply::<R>(Duration::ZERO).await.map(drop) }));
        })
        .await
    }

    /// As put, for a request whose reply is waited for.
    pub async fn insert<R: Operation + Bodies>(&self, mut request: R) -> Result<(), Error> {
        let send = async {
            upload_large_bodies(&self.session.engine, &mut request).await?;
            self.exchange(&request).await
        };
        self.change(0, send, |_, _| {}).await
    }

    /// Sends a write when no more than so many are unconfirmed. One that fails or is dropped fails the transaction.
    async fn change<T>(
        &self,
        most: usize,
        send: impl Future<Output = Result<T, Error>>,
        keep: impl FnOnce(&mut Writes, T),
    ) -> Result<(), Error> {
        let mut writes; // declared first, so that a failure is noted before the next operation has the lock
        let mut unfinished = Unfinished(Some(self));
        writes = self.writes.lock().await;
        self.confirm(&mut writes, most).await?;
        let sent = send.await;
        unfinished.0 = None;
        match sent {
            Ok(sent) => keep(&mut writes, sent),
            Err(error) if error.code() == Code::KvKeyExists => return Err(error),
            Err(error) => return Err(self.fail(error)),
        }
        Ok(())
    }

    /// Sends a request that changes nothing when every write before it has succeeded.
    pub async fn read<R: Operation>(&self, request: &R) -> Result<R::Reply, Error> {
        let mut writes = self.writes.lock().await;
        self.confirm(&mut writes, 0).await?;
        self.exchange(request).await.map_err(|error| rejected(&self.session, error))
    }

    /// Waits until every write has succeeded.
    pub async fn flush(&self) -> Result<(), Error> {
        self.confirm(&mut *self.writes.lock().await, 0).await
    }

    /// Waits until no more than so many writes are without their success. Dropping it loses none of them.
    async fn confirm(&self, writes: &mut Writes, most: usize) -> Result<(), Error> {
        loop {
            if self.ended.load(Ordering::Relaxed) {
                return Err(failure(Code::HandleStale, "the transaction has ended"));
            }
            if let Some(error) = self.failed.get() {
                return Err(error);
            }
            if writes.len() <= most {
                return Ok(());
            }
            let reply = writes[0].as_mut().await;
            writes.pop_front();
            reply.map_err(|error| self.fail(error))?;
        }
    }

    /// Leaves it to the caller to name the operation in an error.
    async fn exchange<R: Operation>(&self, request: &R) -> Result<R::Reply, Error> {
        self.session.submit(request, Follow::Plain).await?.reply::<R>(Duration::ZERO).await
    }

    fn fail(&self, error: Error) -> Error {
        let error = rejected(&self.session, error);
        self.failed.set(error.clone());
        error
    }
}
