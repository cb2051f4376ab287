use std::sync::Arc;
use std::time::Duration;

use tracing::Instrument;

use super::entry::encode_ttl;
use super::watch::Watch;
use crate::base::channel::{Output, Updates};
use crate::base::error::{Error, closed, failure, violation};
use crate::base::operation::Message;
use crate::core::engine::Open;
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State};
use crate::core::spans::{background, error_type};
use crate::core::subscription::{Notice, NoticeSubscription, SubscriptionEvent, subscribe};
use crate::durable::transaction::{Scope, Transaction, check_unattached};
use crate::durable::writing::writer_wait;
use crate::generated::errors::Code;
use crate::generated::kv::{
    KvBeginRequest, KvBeginWaitRequest, KvCommitExt, KvCommitRequest, KvDeleteRangeRequest, KvDeleteRequest,
    KvGetReply, KvGetRequest, KvInsertRequest, KvNotify, KvPersistence, KvPutRequest, KvRollbackRequest, KvScanRequest,
    KvSubscribeRequest, KvTxMode,
};
use crate::generated::names::operation;
use crate::generated::options::{ScanOptions, SubscribeOptions, WriteOptions};
use crate::generated::registry::domain;
use crate::generated::routes;
use crate::generated::session::capability;
use crate::transfer::attachment::Attachment;
use crate::transfer::bodies::{Files, attached, whole_body};

/// Reads and changes keyspaces, one for each route such as `kv://acme/config/web`. Keys and values are bytes or
/// strings, and keys are ordered by their bytes.
#[derive(Clone)]
pub struct KvClient(pub(crate) Arc<Open>);

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KvPair {
    /// Any bytes.
    pub key: Vec<u8>,
    /// Any bytes.
    pub value: Vec<u8>,
    /// The attachment that it was written with.
    pub attachment: Option<Attachment>,
}

/// A key that has another value or attachment than before, or none any more.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KvChange {
    /// What has changed.
    pub key: Vec<u8>,
    /// Its value now. None: it was deleted.
    pub value: Option<Vec<u8>>,
    /// Its attachment now.
    pub attachment: Option<Attachment>,
}

impl KvChange {
    /// Whether the key is absent now.
    #[must_use]
    pub fn is_deleted(&self) -> bool {
        self.value.is_none()
    }
}

/// Returns the keys that a scan reads, as low <= key < high.
fn scan_limits(ScanOptions { prefix, start, end, .. }: ScanOptions) -> (Vec<u8>, Option<Vec<u8>>) {
    let last = prefix.iter().rposition(|&byte| byte < u8::MAX);
    let after_prefix = last.map(|at| [&prefix[..at], &[prefix[at] + 1]].concat());
    let end = Some(end).filter(|end| !end.is_empty());
    (start.max(prefix), after_prefix.into_iter().chain(end).min())
}

impl KvClient {
    /// Does work in a read-only transaction, which sees the keyspace as it was at one moment.
    ///
    /// # Errors
    ///
    /// The error of a request, or of the work.
    pub async fn view<T, E: From<Error> + 'static, F: Future<Output = Result<T, E>>>(
        &self,
        route: impl AsRef<str>,
        work: impl FnOnce(KvTransaction) -> F,
    ) -> Result<T, E> {
        transact(self, route.as_ref(), None, work).await
    }

    /// Does work in a read-write transaction, and commits it unless the work fails, panics or is dropped. A route has
    /// one such transaction at a time: this waits for the previous one, at most for the request timeout.
    ///
    /// # Errors
    ///
    /// The error of a request, or of the work. After an error with the [outcome](Error::outcome) unknown the
    /// transaction may have been committed, as when this is dropped after the work has ended. After any other it was
    /// not.
    pub async fn update<T, E: From<Error> + 'static, F: Future<Output = Result<T, E>>>(
        &self,
        route: impl AsRef<str>,
        options: WriteOptions,
        work: impl FnOnce(KvTransaction) -> F,
    ) -> Result<T, E> {
        transact(self, route.as_ref(), Some(options), work).await
    }

    /// [`KvTransaction::scan`] in a view of its own: what others write meanwhile is not seen. The view lasts from the
    /// first read until the stream ends or is dropped, at most for `kv_tx_age_ms`; a client that drains waits for it.
    #[must_use]
    pub fn scan(&self, route: impl AsRef<str>, options: ScanOptions) -> Updates<Result<KvPair, Error>> {
        let (kv, route) = (self.clone(), route.as_ref().to_owned());
        Updates::lazy(|out| async move { kv.view(route, |tx| tx.pages(options, out)).await })
    }

    /// Returns a hint with the route for every commit to a keyspace that matches a pattern such as
    /// `kv://acme/config/*`. The subscription is restored after a reconnect and reports gaps, like one to notices.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad pattern or option, or the error of the request.
    pub async fn watch(
        &self,
        pattern: impl AsRef<str>,
        options: SubscribeOptions,
    ) -> Result<NoticeSubscription, Error> {
        subscribe(&self.0, KvSubscribeRequest { pattern: pattern.as_ref().to_owned(), ..Default::default() }, options)
            .await
    }

    /// Yields the keys of a route that have a prefix: first all of them, then after a commit those that differ, in the
    /// order of keys. Commits that follow each other closely may come as one. Nothing is sent before the first read. It
    /// continues across reconnects and restarts, and ends only with an error.
    ///
    /// It keeps the prefix in memory, at most `obs_view_items_max` keys, and receives only the keys that have changed.
    #[must_use]
    pub fn watch_prefix(
        &self,
        route: impl AsRef<str>,
        prefix: impl AsRef<[u8]>,
    ) -> Updates<Result<Vec<KvChange>, Error>> {
        let (kv, route) = (self.clone(), route.as_ref().to_owned());
        let prefix = prefix.as_ref().to_vec();
        Updates::lazy(|out| background(Watch::new(kv, route, prefix, out).run()))
    }
}

/// Runs an update, or without options a view (K-30).
async fn transact<T, E: From<Error> + 'static, F: Future<Output = Result<T, E>>>(
    kv: &KvClient,
    route: &str,
    options: Option<WriteOptions>,
    work: impl FnOnce(KvTransaction) -> F,
) -> Result<T, E> {
    let name = if options.is_some() { operation::KV_UPDATE } else { operation::KV_VIEW };
    let (engine, named) = (kv.0.engine(), |error: Error| error.named(name, route));
    let run = async {
        options.map_or(Ok(()), check_unattached).map_err(named)?;
        let (scope, tx) = begin(kv, route, options.is_some()).await.map_err(named)?;
        let (transaction, route) = (Arc::clone(&scope.transaction), route.to_owned());
        let result = work(KvTransaction { transaction, tx, name, route: route.clone() }).await?;
        if let Some(WriteOptions { buffered, .. }) = options {
            let persistence = if buffered { KvPersistence::Buffered } else { KvPersistence::Sync };
            let commit = KvCommitRequest {
                tx,
                route,
                ext: Some(KvCommitExt { persistence, ..Default::default() }),
                ..Default::default()
            };
            scope.commit(&commit).await.map_err(named)?;
        } else {
            scope.transaction.flush().await.map_err(named)?; // for the refusal of a write
        }
        Ok(result)
    };
    let traced = engine.begin_operation(name, route);
    let result = Box::pin(run).instrument(traced.span.clone()).await; // keeps futures of callers small
    engine.end_span(&traced, result.as_ref().err().map(|error: &E| error_type(error)));
    result
}

/// Opens a transaction and returns its ID. A writer waits in the broker for its turn.
async fn begin(kv: &KvClient, route: &str, writes: bool) -> Result<(Scope<KvRollbackRequest>, u64), Error> {
    let (engine, route, kept) = (kv.0.engine(), route.to_owned(), route.to_owned());
    let rollback = move |tx| KvRollbackRequest { tx, route: kept.clone(), ..Default::default() };
    if writes {
        let request = KvBeginWaitRequest { route, wait: writer_wait(engine), ..Default::default() };
        let (scope, reply) = Scope::begin(engine, &request, move |reply| rollback(reply.tx)).await?;
        Ok((scope, reply.tx))
    } else {
        let request = KvBeginRequest { route, mode: KvTxMode::ReadOnly, ..Default::default() };
        let (scope, reply) = Scope::begin(engine, &request, move |reply| rollback(reply.tx)).await?;
        Ok((scope, reply.tx))
    }
}

/// A transaction while its work runs; later every operation fails with `handle.stale`. A clone is the same transaction,
/// and its operations run one after the other.
///
/// [`put`](Self::put), [`delete`](Self::delete) and [`delete_range`](Self::delete_range) return when the request is
/// sent, so that many of them cost one round trip. When a write fails or is dropped, the later operations and the
/// transaction fail, and nothing is committed.
#[derive(Clone)]
pub struct KvTransaction {
    pub(super) transaction: Arc<Transaction>,
    pub(super) tx: u64,
    name: &'static str, // of the operation
    pub(super) route: String,
}

impl KvTransaction {
    fn named<T>(&self, result: Result<T, Error>) -> Result<T, Error> {
        result.map_err(|error| error.named(self.name, &self.route))
    }

    /// Returns the value of a key, None when it is absent.
    ///
    /// # Errors
    ///
    /// What the request or an earlier write has failed with.
    pub async fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<Vec<u8>>, Error> {
        let KvGetReply { value, files, .. } = self.read(key.as_ref()).await?;
        let Some(inline) = value else { return Ok(None) };
        whole_body(&self.transaction.session.engine, &self.route, inline, Files::of(files.as_ref(), 0)).await.map(Some)
    }

    /// Returns the attachment of a key, None when it has none or is absent. A large value is not fetched.
    ///
    /// # Errors
    ///
    /// As [`get`](Self::get).
    pub async fn attachment(&self, key: impl AsRef<[u8]>) -> Result<Option<Attachment>, Error> {
        Ok(Files::of(self.read(key.as_ref()).await?.files.as_ref(), 0).attachment)
    }

    async fn read(&self, key: &[u8]) -> Result<KvGetReply, Error> {
        let get = KvGetRequest { tx: self.tx, route: self.route.clone(), key: key.to_vec(), ..Default::default() };
        self.named(self.transaction.read(&get).await)
    }

    /// Sets the value of a key.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a key or value that is too large, or what an earlier write has failed with.
    pub async fn put(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<(), Error> {
        self.write(key.as_ref().to_vec(), value.as_ref().to_vec(), None, Duration::ZERO).await
    }

    /// As [`put`](Self::put), with a time to live that counts from the commit. It is rounded up to milliseconds and at
    /// most ten years (`kv_ttl_ms_max`). With zero the key does not expire.
    ///
    /// # Errors
    ///
    /// As [`put`](Self::put).
    pub async fn put_with_ttl(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        ttl: Duration,
    ) -> Result<(), Error> {
        self.write(key.as_ref().to_vec(), value.as_ref().to_vec(), None, ttl).await
    }

    /// As [`put`](Self::put), with an attachment.
    ///
    /// # Errors
    ///
    /// As [`put`](Self::put).
    pub async fn put_attachment(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        attachment: Attachment,
    ) -> Result<(), Error> {
        self.write(key.as_ref().to_vec(), value.as_ref().to_vec(), Some(attachment), Duration::ZERO).await
    }

    async fn write(
        &self,
        key: Vec<u8>,
        value: Vec<u8>,
        attachment: Option<Attachment>,
        ttl: Duration,
    ) -> Result<(), Error> {
        let ttl = encode_ttl(ttl);
        let put = KvPutRequest {
            tx: self.tx,
            route: self.route.clone(),
            key,
            value,
            files: attached(attachment),
            ttl,
            ..Default::default()
        };
        self.named(self.transaction.put(put).await)
    }

    /// Sets the value of a key that is absent.
    ///
    /// # Errors
    ///
    /// `kv.key_exists`, after which the transaction continues; or the error of the request or of an earlier write.
    pub async fn insert(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<(), Error> {
        self.insert_with_ttl(key, value, Duration::ZERO).await
    }

    /// As [`insert`](Self::insert), with a time to live as in [`put_with_ttl`](Self::put_with_ttl).
    ///
    /// # Errors
    ///
    /// As [`insert`](Self::insert).
    pub async fn insert_with_ttl(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        ttl: Duration,
    ) -> Result<(), Error> {
        let (key, value, ttl) = (key.as_ref().to_vec(), value.as_ref().to_vec(), encode_ttl(ttl));
        let insert = KvInsertRequest { tx: self.tx, route: self.route.clone(), key, value, ttl, ..Default::default() };
        self.named(self.transaction.insert(insert).await)
    }

    /// Removes a key, if it is present.
    ///
    /// # Errors
    ///
    /// As [`put`](Self::put).
    pub async fn delete(&self, key: impl AsRef<[u8]>) -> Result<(), Error> {
        let delete = KvDeleteRequest {
            tx: self.tx,
            route: self.route.clone(),
            key: key.as_ref().to_vec(),
            ..Default::default()
        };
        self.named(self.transaction.write(&delete).await)
    }

    /// Removes the keys with start <= key < end. The broker rejects a start that is not below the end.
    ///
    /// # Errors
    ///
    /// As [`put`](Self::put).
    pub async fn delete_range(&self, start: impl AsRef<[u8]>, end: impl AsRef<[u8]>) -> Result<(), Error> {
        let (start, end) = (start.as_ref().to_vec(), end.as_ref().to_vec());
        let delete = KvDeleteRangeRequest { tx: self.tx, route: self.route.clone(), start, end, ..Default::default() };
        self.named(self.transaction.write(&delete).await)
    }

    /// Yields pairs, and asks for them page by page as they are read. An error comes once and last.
    #[must_use]
    pub fn scan(&self, options: ScanOptions) -> Updates<Result<KvPair, Error>> {
        Updates::lazy(|out| self.clone().pages(options, out))
    }

    async fn pages(self, options: ScanOptions, out: Output<KvPair>) -> Result<(), Error> {
        self.named(self.read_pages(options, &out).await)
    }

    /// K-33.
    async fn read_pages(&self, options: ScanOptions, out: &Output<KvPair>) -> Result<(), Error> {
        let (session, reverse, limit) = (&self.transaction.session, options.reverse, options.page_size);
        options.check()?;
        if !session.can(capability::KV_SCAN_EXCLUSIVE) {
            return Err(failure(Code::ConnUnsupported, "the broker cannot resume a scan after a key"));
        }
        let (low, high) = scan_limits(options);
        // In reverse there is no end, which would leave out low itself.
        let (start, end) = if reverse { (high, None) } else { (Some(low.clone()).filter(|low| !low.is_empty()), high) };
        let (tx, route, start_exclusive) = (self.tx, self.route.clone(), Some(reverse && start.is_some()));
        let mut request =
            KvScanRequest { tx, route, start, end, limit, reverse, start_exclusive, ..Default::default() };
        loop {
            // A read that is given up must not keep the other operations of the transaction waiting.
            let (transaction, asked) = (Arc::clone(&self.transaction), request.clone());
            let page =
                session.engine.apart(async move { transaction.read(&asked).await }).await.ok_or_else(closed)??;
            (request.start, request.start_exclusive) = (page.pairs.last().map(|pair| pair.key.clone()), Some(true));
            for (index, pair) in page.pairs.into_iter().enumerate() {
                if pair.key < low {
                    return Ok(());
                }
                let files = Files::of(page.files.as_ref(), index);
                let value = whole_body(&session.engine, &self.route, pair.value, files).await?;
                out.give(KvPair { key: pair.key, value, attachment: files.attachment }).await;
            }
            if !page.has_more {
                return Ok(());
            }
            if request.start.is_none() {
                return Err(violation("an empty page that is not the last"));
            }
        }
    }
}

/// Hands the hints of keyspaces to their subscriptions.
pub(crate) struct KvHints;

impl Service for KvHints {
    fn pushes(&self) -> &'static [u16] {
        &[KvNotify::TYPE]
    }

    fn received(&self, session: &Arc<Session>, state: &mut State, _: u16, value: &[u8]) -> Result<Then, Error> {
        Ok(session.pushed(state, domain::KV, value, |push: KvNotify| {
            Notice::routed(&routes::KV, push.concrete_route, Vec::new()).map(SubscriptionEvent::Item)
        }))
    }
}
