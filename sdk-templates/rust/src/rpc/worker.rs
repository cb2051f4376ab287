use std::collections::BTreeMap;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::AsyncRead;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::coop::consume_budget;
use tracing::Instrument;

use super::calls::{Invocation, enlist, withdraw, withdrawn};
use super::client::{RpcClient, read_failure};
use super::service::Workers;
use crate::base::clock::Once;
use crate::base::error::{Error, coded, failure, invalid, with_causes};
use crate::base::mutex::lock;
use crate::base::operation::Request;
use crate::base::telemetry::event;
use crate::core::engine::Engine;
use crate::core::session::Session;
use crate::core::spans::Traced;
use crate::durable::headers::decode_headers;
use crate::generated::bounds::{RPC_BUDGET_MS_MAX, RPC_CANCEL_GRACE_MS, RPC_RESPONSE_BODY_MAX};
use crate::generated::defaults::GAP_BACKOFF;
use crate::generated::errors::Code;
use crate::generated::names::{event as name, operation};
use crate::generated::options::ServeOptions;
use crate::generated::rpc::{RpcInvoke, RpcSubscribeWorkerRequest, RpcWorkerExt};
use crate::transfer::attachment::Attachment;
use crate::transfer::bodies::{Files, check_body};
use crate::transfer::download::fetch_body;
use crate::transfer::link::Medium;
use crate::transfer::upload::Upload;

/// Serves one call, in a task of its own: any function like `|request| async move { Ok(request.body) }`. Wrap it in
/// [`handler`](crate::handler) if it captures state, or returns another error type such as `anyhow::Error`.
///
/// What it returns, bytes or a string, is the last frame of the answer. Its error's message and causes reach the caller
/// as `rpc.backend_error`; a panic ends the call in the same way.
///
/// Its future is dropped when the call is cancelled or past its deadline, or the session or the worker ends. A handler
/// that blocks its thread cannot be dropped, and occupies one slot of the worker's concurrency until it yields.
pub trait RpcHandler<F>: Fn(RpcRequest) -> F + Send + Sync + 'static {}

impl<F, H: Fn(RpcRequest) -> F + Send + Sync + 'static> RpcHandler<F> for H {}

/// A call as its handler sees it.
#[derive(Clone)]
pub struct RpcRequest {
    /// What was called.
    pub route: String,
    /// What the caller has sent, unchanged.
    pub body: Vec<u8>,
    /// The caller's headers, with those of its telemetry hook.
    pub headers: BTreeMap<String, String>,
    /// Time that was left when the broker passed the call on. None: the caller has set no limit.
    pub budget: Option<Duration>,
    /// What the caller uploads, which [`Client::download`](crate::Client::download) reads once, while the call lasts.
    /// Only a worker with [`ServeOptions::attachments`] gets such calls.
    pub attachment: Option<Attachment>,
    invocation: Arc<Invocation>,
}

impl RpcRequest {
    /// Sends a frame of the answer, bytes or a string, ahead of the result. It waits while the broker has many frames
    /// to confirm, but never for the caller. A send that fails or is cancelled has sent nothing; concurrent ones have
    /// no order.
    ///
    /// A body above 64 KiB travels through a pipe: the send returns when the caller has read it, and the call fails if
    /// the send is cancelled midway.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a body that is too large; `request.timeout` or `request.overload` when it cannot wait for
    /// the broker; `handle.stale` when the handler is cancelled or has ended; `conn.closed`.
    pub async fn send(&self, body: impl AsRef<[u8]>) -> Result<(), Error> {
        consume_budget().await; // a loop that never has to wait could neither be cancelled nor let other tasks run
        let sent = send_frame(&self.invocation, &self.route, body.as_ref().to_vec());
        sent.await.map_err(|error| error.named(operation::RPC_SEND, &self.route))
    }

    /// Sends a stream of any length to the caller's [`download`](crate::CallOptions::download), and returns when the
    /// caller has read all of it.
    ///
    /// # Errors
    ///
    /// `attachment.aborted` if the source fails or the caller stops reading, or as [`send`](Self::send).
    pub async fn upload(&self, source: impl AsyncRead) -> Result<(), Error> {
        let sent = Box::pin(send_pipe(&self.invocation, &self.route, None, pin!(source))).await;
        sent.map_err(|error| error.named(operation::RPC_SEND, &self.route))
    }
}

/// Whether the body of a frame travels through a pipe.
fn is_large(body: &[u8]) -> bool {
    body.len() as u64 > RPC_RESPONSE_BODY_MAX
}

async fn send_frame(invocation: &Invocation, route: &str, body: Vec<u8>) -> Result<(), Error> {
    if !is_large(&body) {
        return invocation.send(body, Files::default()).await;
    }
    check_body(&invocation.session.engine, body.len())?;
    Box::pin(send_pipe(invocation, route, Some(body.len() as u64), body.as_slice())).await
}

/// Sends a frame that names a pipe, as its body if that has a size, and writes the source to the pipe.
async fn send_pipe(
    invocation: &Invocation,
    route: &str,
    body_size: Option<u64>,
    source: impl AsyncRead + Unpin,
) -> Result<(), Error> {
    let sent = async {
        let pipe = Upload::pipe(&invocation.session.engine, route, None).await?;
        let files = match body_size {
            Some(size) => Files { body: Some(pipe.attachment(size)), attachment: None },
            None => Files { body: None, attachment: Some(pipe.attachment(0)) },
        };
        invocation.send(Vec::new(), files).await?;
        pipe.pour(route, source).await
    };
    tokio::select! {
        biased;
        () = invocation.over.wait() => Err(failure(Code::HandleStale, "the call has ended")),
        sent = sent => sent,
    }
}

/// Serves the calls of a pattern, in every session of its client, until it is drained or closed. Dropping it closes it.
#[must_use = "a worker is closed when it is dropped"]
pub struct RpcWorker {
    worker: Arc<Worker>,
    _client: RpcClient,
}

impl RpcWorker {
    /// The pattern that is served.
    #[must_use]
    pub fn pattern(&self) -> &str {
        &self.worker.request.pattern
    }

    /// Stops the worker gracefully: it gets no new calls, and finishes those that it has. If this call is cancelled,
    /// the handlers continue until the worker is closed.
    pub async fn drain(&self) {
        self.worker.stop();
        self.worker.done.wait().await;
        if let Some((session, _)) = self.worker.stop() {
            session.confirm_all().await; // the process may end now
        }
    }

    /// Ends the worker at once: its handlers are cancelled, and their calls fail with `rpc.worker_not_found`. It can be
    /// called again, and does not wait for the handlers.
    pub fn close(&self) {
        self.worker.close();
    }
}

impl Drop for RpcWorker {
    fn drop(&mut self) {
        self.close();
    }
}

impl RpcClient {
    /// Registers a handler for the routes that match a pattern such as `rpc://acme/images/**`, and returns when the
    /// broker has confirmed that. Calls are spread evenly over all workers that match, whatever their patterns. If it
    /// fails or is cancelled, nothing stays registered.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad pattern or option, or a pattern that the client serves already; or the error of the
    /// request.
    pub async fn serve<B, F>(
        &self,
        pattern: impl AsRef<str>,
        handler: impl RpcHandler<F>,
        options: ServeOptions,
    ) -> Result<RpcWorker, Error>
    where
        B: Into<Vec<u8>>,
        F: Future<Output = Result<B, Box<dyn std::error::Error + Send + Sync>>> + Send + 'static,
    {
        let (pattern, engine, max_concurrent) = (pattern.as_ref(), self.0.engine(), options.concurrency);
        engine
            .operation(operation::RPC_SERVE, pattern, async {
                RpcSubscribeWorkerRequest::check(pattern).map_err(invalid)?;
                options.check()?;
                let (ext, attachments) = (
                    Some(RpcWorkerExt { cancellation: true, ..Default::default() }),
                    options.attachments.then_some(true),
                );
                let worker = Arc::new(Worker {
                    engine: Arc::clone(engine),
                    request: RpcSubscribeWorkerRequest {
                        pattern: pattern.to_owned(),
                        max_concurrent,
                        ext,
                        attachments,
                        ..Default::default()
                    },
                    handler: Box::new(move |request| {
                        let result = handler(request);
                        Box::pin(async { result.await.map(Into::into).map_err(|error| with_causes(&*error)) })
                    }),
                    places: Mutex::new(Arc::new(Semaphore::new(max_concurrent as usize))),
                    latest: Mutex::default(),
                    stopped: Once::new(),
                    closed: Once::new(),
                    done: Once::new(),
                });
                let handle = RpcWorker { worker, _client: self.clone() };
                handle.worker.start()?.await.map_err(|_| engine.close_reason())??;
                Ok(handle)
            })
            .await
    }
}

/// The result of a handler, or the text of its error.
type Handled = Result<Vec<u8>, String>;
type Handling = Pin<Box<dyn Future<Output = Handled> + Send>>;

/// The part of a worker that outlasts its registrations.
pub(crate) struct Worker {
    engine: Arc<Engine>,
    pub request: RpcSubscribeWorkerRequest,
    handler: Box<dyn Fn(RpcRequest) -> Handling + Send + Sync>,
    /// For the handlers of the latest session.
    places: Mutex<Arc<Semaphore>>,
    /// The last registration and its label.
    latest: Mutex<Option<(Arc<Session>, u64)>>,
    /// Happens when it registers no more, behind its 301.
    pub(super) stopped: Once<()>,
    /// Happens when its handlers are cancelled.
    closed: Once<()>,
    /// Happens when it has stopped and its last handler has ended.
    pub done: Once<()>,
}

impl Worker {
    /// Starts the task of the worker, and returns what waits for the first registration.
    fn start(self: &Arc<Self>) -> Result<oneshot::Receiver<Result<(), Error>>, Error> {
        let running = self.engine.tasks.subscribe();
        {
            let mut workers = lock(&self.engine.state::<Workers>().list);
            self.engine.refused()?; // with the lock, or a close in another thread could miss the worker
            if workers.iter().any(|one| one.request.pattern == self.request.pattern && !one.stopped.happened()) {
                return Err(invalid("the client already serves this pattern"));
            }
            workers.push(Arc::clone(self));
        }
        let (first, registered) = oneshot::channel();
        let (worker, ending) = (Arc::clone(self), Arc::clone(self));
        let task = async move {
            let _running = running;
            tokio::select! {
                biased;
                () = worker.stopped.wait() => {}
                () = worker.keep(first) => {}
            }
            if let Some((session, label)) = worker.stop() {
                withdrawn(&session, label).await;
            }
            worker.idle().await;
        };
        self.engine.spawn(task, move || {
            lock(&ending.engine.state::<Workers>().list).retain(|one| !Arc::ptr_eq(one, &ending));
            ending.done.set(());
        });
        Ok(registered)
    }

    /// Registers, and if that succeeds again in every new session (P-44, P-46).
    async fn keep(self: &Arc<Self>, first: oneshot::Sender<Result<(), Error>>) {
        let engine = &self.engine;
        let result = loop {
            let attempt = async {
                let session = engine.ready(0, Duration::ZERO).await?;
                self.register(&session).await.map(|()| session)
            };
            match attempt.await {
                Err(error) if error.is_unsent() => {}
                result => break result,
            }
        };
        let _ = first.send(result.clone().map(drop));
        let Ok(mut session) = result else { return };
        loop {
            session.ended.wait().await;
            // A handler that is stuck must not end the worker.
            engine.clock().at_most(Duration::from_millis(RPC_CANCEL_GRACE_MS), self.idle()).await;
            *lock(&self.places) = Arc::new(Semaphore::new(self.request.max_concurrent as usize));
            for attempt in 0.. {
                session = engine.next_session().await;
                let Err(error) = self.register(&session).await else { break };
                event(name::RPC_RESTORE_FAILED, &self.request.pattern, 0, Some(&error));
                engine.clock().at_most(engine.delay(GAP_BACKOFF, attempt), session.ended.wait()).await;
            }
        }
    }

    /// Waits until no handler runs. None can begin meanwhile.
    async fn idle(&self) {
        let places = Arc::clone(&lock(&self.places));
        let _ = places.acquire_many(self.request.max_concurrent).await;
    }

    /// Sends 300 and waits for its reply. After a failure nothing stays registered.
    async fn register(self: &Arc<Self>, session: &Arc<Session>) -> Result<(), Error> {
        let pending = {
            let mut latest = lock(&self.latest);
            if self.stopped.happened() {
                return Err(self.engine.close_reason());
            }
            let pending = enlist(session, self)?;
            *latest = Some((Arc::clone(session), pending.label));
            pending
        };
        let label = pending.label;
        let reply = pending.reply::<RpcSubscribeWorkerRequest>(Duration::ZERO).await;
        reply.map(drop).inspect_err(|_| withdraw(session, label))
    }

    /// Lets no new call come, and returns the last registration.
    pub fn stop(&self) -> Option<(Arc<Session>, u64)> {
        let latest = lock(&self.latest);
        if let Some((session, label)) = &*latest {
            withdraw(session, *label);
        }
        self.stopped.set(());
        latest.clone()
    }

    pub fn close(&self) {
        self.stop();
        self.closed.set(());
    }

    pub(super) fn take_place(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&lock(&self.places)).try_acquire_owned().ok().filter(|_| !self.closed.happened())
    }

    /// Runs the handler for a call.
    pub fn handle(self: &Arc<Self>, call: RpcInvoke, invocation: Arc<Invocation>, place: OwnedSemaphorePermit) {
        let RpcInvoke { route, body, ext, files, headers, .. } = call;
        let Files { body: large, attachment } = Files::of(files.as_ref(), 0);
        // Headers need a budget before them, and the largest one then stands for none (P-28).
        let budget = ext.map(|ext| u64::from(ext.budget)).filter(|&ms| headers.is_none() || ms != RPC_BUDGET_MS_MAX);
        let (budget, headers) = (budget.map(Duration::from_millis), decode_headers(headers));
        let request =
            RpcRequest { route: route.clone(), body, headers, budget, attachment, invocation: Arc::clone(&invocation) };
        let running =
            Running { worker: Arc::clone(self), invocation, route, place: Some(place), result: None, traced: None };
        self.engine.runtime.spawn(running.run(request, large));
    }
}

/// A handler that runs. Dropping it ends the call, so that this happens however the handler ends (P-45).
struct Running {
    worker: Arc<Worker>,
    invocation: Arc<Invocation>,
    route: String,
    place: Option<OwnedSemaphorePermit>,
    result: Option<Handled>,
    traced: Option<Traced>,
}

impl Running {
    async fn run(mut self, request: RpcRequest, large: Option<Attachment>) {
        let traced = self.worker.engine.begin_handler(operation::RPC_PROCESS, &self.route, &request.headers, None);
        let span = self.traced.insert(traced).span.clone();
        self.result = tokio::select! {
            biased;
            () = self.invocation.over.wait() => None,
            () = self.worker.closed.wait() => None,
            result = self.handle(request, large).instrument(span) => Some(result),
        };
    }

    /// Calls the handler with the whole body. A large result is sent here, so that the slot and a drain cover it.
    async fn handle(&self, mut request: RpcRequest, large: Option<Attachment>) -> Handled {
        let text = |error: Error| error.to_string();
        if let Some(body) = large {
            request.body =
                Box::pin(fetch_body(&self.worker.engine, &self.route, body, Medium::Pipe)).await.map_err(text)?;
        }
        let result = (self.worker.handler)(request).await?;
        if !is_large(&result) {
            return Ok(result);
        }
        Box::pin(send_frame(&self.invocation, &self.route, result)).await.map_err(text)?;
        Ok(Vec::new())
    }

    /// Returns the frames that end a successful call, or the code and message of its failure.
    fn last_frames(&mut self) -> Result<Vec<Vec<u8>>, (Code, String)> {
        let cancelled =
            self.invocation.over.happened() || self.worker.closed.happened() || self.worker.engine.closed.happened();
        let crash = || std::thread::panicking().then(|| Err("the handler crashed".to_owned()));
        let most = self.invocation.body_max();
        let problem = match self.result.take().or_else(crash).filter(|_| !cancelled) {
            None => return Err((Code::RpcWorkerNotFound, "the handler was cancelled".to_owned())),
            Some(Ok(body)) if body.len() as u64 > most => {
                format!("the result has {} bytes, and a frame at most {most}", body.len())
            }
            Some(Ok(body)) if read_failure(&body).is_some() => return Ok(vec![body, Vec::new()]),
            Some(Ok(body)) => return Ok(vec![body]),
            Some(Err(problem)) => problem,
        };
        event(name::RPC_HANDLER_FAILED, &self.route, 0, Some(&failure(Code::RpcBackendError, &problem)));
        Err((Code::RpcBackendError, problem))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let frames = self.last_frames();
        if let Some(traced) = self.traced.take() {
            self.worker.engine.end_span(&traced, frames.as_ref().err().map(|(code, _)| code.as_str()));
        }
        let frames = frames.unwrap_or_else(|(code, problem)| vec![coded(code, &problem)]);
        self.invocation.finish(self.place.take(), frames);
    }
}
