use std::fmt;
use std::future::pending;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::oneshot;
use tracing::Instrument;

use super::answer::Answer;
use super::calls::{self, Calling, End, Frames};
use crate::base::channel::Updates;
use crate::base::codec::Record;
use crate::base::error::{Error, closed, failure, invalid, refused};
use crate::base::mutex::lock;
use crate::base::operation::Request;
use crate::core::engine::{Engine, Open};
use crate::core::method::map_of;
use crate::core::options::Headers;
use crate::durable::headers::encode_headers;
use crate::durable::propagation::inject_call;
use crate::generated::bounds::RPC_BUDGET_MS_MAX;
use crate::generated::errors::{Code, Outcome};
use crate::generated::names::operation;
use crate::generated::rpc::{RpcBudgetExt, RpcCallRequest, RpcCallerReason, RpcHeader};
use crate::generated::session::{CODED_STATUS, decode_refusal};
use crate::transfer::attachment::Attachment;
use crate::transfer::bodies::{Files, attached, move_out};
use crate::transfer::link::Transfers;
use crate::transfer::slots::Cargo;
use crate::transfer::upload::Upload;

type Source = Pin<Box<dyn AsyncRead + Send>>;
pub(super) type Sink = Pin<Box<dyn AsyncWrite + Send>>;

/// A stream that the clones of some options share, and that the first call takes.
struct Lent<T>(Arc<Mutex<Option<T>>>);

impl<T> Lent<T> {
    fn new(stream: T) -> Self {
        Self(Arc::new(Mutex::new(Some(stream))))
    }

    fn take(self) -> Result<T, Error> {
        lock(&self.0).take().ok_or_else(|| invalid("an earlier call has used the upload or download of these options"))
    }
}

impl<T> Clone for Lent<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> fmt::Debug for Lent<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

/// Calls workers and serves calls. A call goes to one worker, at most once.
#[derive(Clone)]
pub struct RpcClient(pub(crate) Arc<Open>);

/// The options of a call.
#[derive(Clone, Debug, Default)]
pub struct CallOptions {
    timeout: Option<Duration>,
    upload: Option<Lent<Source>>,
    download: Option<Lent<Sink>>,
    headers: Headers,
}

impl CallOptions {
    /// Limits the whole call, and is the budget that its handler sees. Without it [`call`](RpcClient::call) has the
    /// request timeout, and a [`stream`](RpcClient::stream) lasts while frames keep coming. The broker allows at most
    /// its `rpc_deadline_ms`.
    #[must_use]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = Some(timeout);
        self
    }

    /// Strings that the handler gets with the call: at most 32 (`rpc_headers_max`) and 8 KiB (`rpc_headers_bytes_max`).
    #[must_use]
    pub fn headers(mut self, headers: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>) -> Self {
        self.headers = map_of(headers);
        self
    }

    /// Sends a stream of any length as the call's attachment, which the worker reads while it is being written. The
    /// call then has no default timeout. A stream serves one call, even if the options are cloned.
    #[must_use]
    pub fn upload(mut self, source: impl AsyncRead + Send + 'static) -> Self {
        self.upload = Some(Lent::new(Box::pin(source)));
        self
    }

    /// Copies what the worker [uploads](crate::RpcRequest::upload) to a sink, which is flushed, and dropped at the end
    /// of the call. The call then has no default timeout. A sink serves one call, even if the options are cloned.
    #[must_use]
    pub fn download(mut self, sink: impl AsyncWrite + Send + 'static) -> Self {
        self.download = Some(Lent::new(Box::pin(sink)));
        self
    }
}

impl RpcClient {
    /// Sends bytes or a string to one worker of the route, and returns its answer, all frames joined. Dropping the
    /// future cancels the call.
    ///
    /// # Errors
    ///
    /// `rpc.route_not_registered` when there is no worker, `rpc.backend_error` when the handler has failed,
    /// `request.timeout`, or the end of the session. [`Error::outcome`] says whether a worker may have run the call.
    /// The client resends a call only if a draining broker has rejected it.
    pub async fn call(
        &self,
        route: impl AsRef<str>,
        body: impl AsRef<[u8]>,
        options: CallOptions,
    ) -> Result<Vec<u8>, Error> {
        let mut answer = start(self, route.as_ref(), body.as_ref().to_vec(), options, true)?;
        let mut joined = Vec::new();
        while let Some(frame) = answer.next().await? {
            joined.extend(frame);
        }
        Ok(joined)
    }

    /// Starts a [`call`](Self::call), and returns its frames as they come; an error comes once and last. Dropping the
    /// stream cancels the call.
    ///
    /// Only large frames and uploads slow the worker down. A reader that falls far behind other frames gets
    /// `request.overload`, and the broker fails a call whose connection is too slow for them.
    #[must_use]
    pub fn stream(
        &self,
        route: impl AsRef<str>,
        body: impl AsRef<[u8]>,
        options: CallOptions,
    ) -> Updates<Result<Vec<u8>, Error>> {
        let started = start(self, route.as_ref(), body.as_ref().to_vec(), options, false);
        Updates::lazy(|out| async move {
            let mut answer = started?;
            while let Some(frame) = answer.next().await? {
                out.give(frame).await;
            }
            Ok(())
        })
    }
}

/// Starts a call in a task, so that it keeps no turn at the window and its timeout holds while nothing reads.
fn start(rpc: &RpcClient, route: &str, body: Vec<u8>, options: CallOptions, joined: bool) -> Result<Answer, Error> {
    let (engine, named) = (rpc.0.engine(), |error: Error| error.named(operation::RPC_CALL, route));
    let source = options.upload.map(Lent::take).transpose().map_err(named)?;
    let sink = options.download.map(Lent::take).transpose().map_err(named)?;
    let default = (joined && source.is_none() && sink.is_none()).then_some(engine.options.request_timeout);
    let call = Arc::new(Call {
        engine: Arc::clone(engine),
        route: route.to_owned(),
        due: options.timeout.or(default).map(|timeout| engine.clock().now().saturating_add(timeout)),
        frames: Frames::new(usize::MAX), // the session bounds their bytes
        joined,
        downloads: sink.is_some(),
        headers: encode_headers(options.headers),
    });
    let (frames, running) = (call.frames.clone(), engine.tasks.subscribe());
    let (reader, dropped) = oneshot::channel::<()>();
    let stream = Updates::new(&frames, Some(Box::new((reader, rpc.clone()))));
    let answer = Answer { call: Arc::clone(&call), frames: stream, sink, fetched: 0 };
    let task = async move {
        let _running = running;
        tokio::select! {
            biased;
            _ = dropped => {}
            result = call.run(body, source) => call.frames.end(result.err().map(Err)),
        }
    };
    engine.spawn(task.in_current_span(), move || {
        if !frames.ended() {
            frames.end(Some(Err(closed().but(Outcome::Unknown))));
        }
    });
    Ok(answer)
}

pub(super) struct Call {
    pub(super) engine: Arc<Engine>,
    pub(super) route: String,
    due: Option<Duration>,
    pub(super) frames: Frames,
    /// The caller joins the frames.
    pub(super) joined: bool,
    /// The caller takes frames that have an attachment.
    downloads: bool,
    /// The caller's own.
    headers: Option<Vec<RpcHeader>>,
}

/// The pipes that a call names, with what is to be written to them.
struct Outgoing {
    body: Option<(Upload, Vec<u8>)>,
    attachment: Option<(Upload, Source)>,
}

impl Call {
    /// Makes the call, and returns behind its last frame (P-40, P-41).
    async fn run(&self, body: Vec<u8>, source: Option<Source>) -> Result<(), Error> {
        let run = async {
            let unsent = || late().but(Outcome::Rejected);
            let sent = self.until_due(async {
                let (mut request, pipes) = self.prepare(body, source).await?;
                let calling = self.engine.in_time(self.send(&mut request)).await?;
                Ok::<_, Error>((request, calling, pipes))
            });
            let (mut request, mut calling, mut pipes) = sent.await.ok_or_else(unsent)??;
            loop {
                match self.await_end(&mut calling, pipes.take()).await {
                    End::TurnedAway(_) if request.files.is_none() => {} // a pipe cannot be written again
                    End::TurnedAway(error) => return Err(error),
                    End::Over(result) => return result,
                }
                let left = calling.session.ended.wait();
                let resent = self.until_due(async {
                    left.await;
                    self.engine.in_time(self.send(&mut request)).await
                });
                calling = resent.await.ok_or_else(unsent)??;
            }
        };
        self.engine.operation(operation::RPC_CALL, &self.route, Box::pin(run)).await // keeps futures of callers small
    }

    /// Writes the pipes of a call that was sent, until it ends or is due.
    async fn await_end(&self, calling: &mut Calling, pipes: Option<Outgoing>) -> End {
        let ended = self.until_due(async {
            tokio::select! {
                biased;
                end = &mut calling.end => end.ok(),
                error = self.write(pipes) => Some(End::Over(Err(error.but(Outcome::Unknown)))),
            }
        });
        if let Some(Some(end)) = ended.await {
            return end;
        }
        calling.reason = RpcCallerReason::Deadline;
        End::Over(Err(late()))
    }

    /// Returns the request, after creating the pipes that it names.
    async fn prepare(
        &self,
        body: Vec<u8>,
        source: Option<Source>,
    ) -> Result<(RpcCallRequest, Option<Outgoing>), Error> {
        let engine = &self.engine;
        RpcCallRequest::check(&self.route).map_err(invalid)?;
        let mut request = RpcCallRequest {
            call_id: [0; 16],
            route: self.route.clone(),
            body,
            ext: Some(RpcBudgetExt { budget: 0, ..Default::default() }), // takes its room until the call is sent
            attachments: self.downloads.then_some(true),
            files: attached(source.as_ref().map(|_| Attachment { id: [0; 16], size: 0 })),
            headers: self.headers.clone(),
            ..Default::default()
        };
        let large = move_out(engine, &mut request)?.pop();
        if request.files.is_none() {
            return Ok((request, None));
        }
        request.encode().map_err(invalid)?;
        engine.refused()?;
        let cargo = if source.is_some() { Cargo::Attachment } else { Cargo::Body };
        let slot = engine.while_open(engine.state::<Transfers>().calls.take(engine, cargo)).await?;
        let mut pipes = Outgoing { body: None, attachment: None };
        if let Some(large) = large {
            pipes.body = Some((Upload::pipe(engine, &self.route, Some(Arc::clone(&slot))).await?, large.bytes));
        }
        if let Some(source) = source {
            pipes.attachment = Some((Upload::pipe(engine, &self.route, Some(slot)).await?, source));
        }
        let body = pipes.body.as_ref().map(|(pipe, bytes)| pipe.attachment(bytes.len() as u64));
        request.files =
            Files { body, attachment: pipes.attachment.as_ref().map(|(pipe, _)| pipe.attachment(0)) }.list();
        Ok((request, Some(pipes)))
    }

    async fn send(&self, request: &mut RpcCallRequest) -> Result<Calling, Error> {
        let bytes = request.encode().map_err(invalid)?.len();
        loop {
            let session = self.engine.ready(bytes, Duration::ZERO).await?;
            request.ext = Some(budget(self.left().unwrap_or(Duration::MAX)));
            request.headers.clone_from(&self.headers);
            inject_call(&session, request);
            let has_tail = request.attachments.is_some() || request.files.is_some() || request.headers.is_some();
            if self.due.is_none() && !has_tail {
                request.ext = None; // only the later fields need a budget before them
            }
            match calls::call(&session, request, self.due, &self.frames, self.joined).await {
                Err(error) if error.is_unsent() => {}
                result => return result,
            }
        }
    }

    /// Writes the pipes of a call, and returns only a failure that ends the call. A worker may answer without reading,
    /// so a pipe that the broker has ended is none.
    async fn write(&self, pipes: Option<Outgoing>) -> Error {
        let Some(Outgoing { body, attachment }) = pipes else { return pending().await };
        let written = Box::pin(async {
            if let Some((pipe, bytes)) = body {
                pipe.pour(&self.route, bytes.as_slice()).await?;
            }
            if let Some((pipe, source)) = attachment {
                pipe.pour(&self.route, source).await?;
            }
            Ok::<_, Error>(())
        });
        let result = written.await;
        let ended = [Code::AttachmentAborted, Code::AttachmentNotFound];
        match result {
            Err(error) if !(error.from_broker() && ended.contains(&error.code())) => error,
            _ => pending().await,
        }
    }

    fn left(&self) -> Option<Duration> {
        self.due.map(|due| due.saturating_sub(self.engine.clock().now()))
    }

    pub(super) async fn until_due<T>(&self, result: impl Future<Output = T>) -> Option<T> {
        match self.left() {
            Some(left) => self.engine.clock().at_most(left, result).await,
            None => Some(result.await),
        }
    }
}

fn budget(left: Duration) -> RpcBudgetExt {
    let ms = left.as_nanos().div_ceil(1_000_000).min(RPC_BUDGET_MS_MAX.into());
    RpcBudgetExt { budget: u32::try_from(ms).unwrap_or(u32::MAX), ..Default::default() }
}

pub(crate) fn late() -> Error {
    failure(Code::RequestTimeout, "no reply in time")
}

/// Returns the failure that the body of a last frame means, if any (P-11).
pub(super) fn read_failure(body: &[u8]) -> Option<Error> {
    let refusal = decode_refusal(body).filter(|_| body[0] == CODED_STATUS)?;
    let error = refused(RpcCallRequest::TYPE, RpcCallRequest::DOMAIN, refusal);
    (error.code().as_str().split('.').next() == Some(RpcCallRequest::DOMAIN)).then_some(error)
}
