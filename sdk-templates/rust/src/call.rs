use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tracing::Instrument;

use crate::client::{Core, Open, closed};
use crate::codec::Record;
use crate::error::{Error, failure, invalid, refused};
use crate::generated::bounds::RPC_BUDGET_MS_MAX;
use crate::generated::errors::{Code, Outcome};
use crate::generated::names::operation;
use crate::generated::rpc::{RpcBudgetExt, RpcCallRequest, RpcCallerReason};
use crate::generated::session::{CODED_STATUS, decode_refusal};
use crate::operation::Request;
use crate::session::rpc::{Calling, Frames};
use crate::updates::Updates;

/// Calls workers and serves calls. A call goes to one worker, at most once.
#[derive(Clone)]
pub struct RpcClient(pub(crate) Arc<Open>);

/// The options of a call.
#[derive(Clone, Debug, Default)]
pub struct CallOptions {
    timeout: Option<Duration>,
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
}

impl RpcClient {
    /// Sends bytes or text to one worker of the route, and returns its answer, all frames joined. Dropping the future
    /// cancels the call.
    ///
    /// # Errors
    ///
    /// `rpc.route_not_registered` when there is no worker, `rpc.backend_error` when the handler has failed,
    /// `request.timeout`, or the end of the session. A call is never repeated: [`Error::outcome`] says whether a worker
    /// may have run it.
    pub async fn call(
        &self,
        route: impl AsRef<str>,
        body: impl AsRef<[u8]>,
        options: CallOptions,
    ) -> Result<Vec<u8>, Error> {
        let core = self.0.core();
        let timeout = options.timeout.unwrap_or(core.options.request_timeout);
        let call = Call::new(core, route.as_ref(), Some(timeout));
        let (queue, body) = (call.frames.clone(), body.as_ref().to_vec());
        // A future that is not polled would keep its turn at the window from all others.
        core.apart(async move { call.run(body).await }).await.ok_or_else(|| closed().but(Outcome::Unknown))??;
        queue.end(None);
        let (mut frames, mut answer) = (Updates::new(&queue, None), Vec::new());
        while let Some(frame) = frames.next().await {
            answer.extend(frame?);
        }
        Ok(answer)
    }

    /// Starts a [`call`](Self::call), and returns its frames as they come; an error comes once and last. Dropping the
    /// stream cancels the call.
    ///
    /// Nothing slows the worker down. A reader that falls far behind gets `request.overload`, and the broker fails
    /// a call whose connection is too slow for the frames (P-19).
    #[must_use]
    pub fn stream(
        &self,
        route: impl AsRef<str>,
        body: impl AsRef<[u8]>,
        options: CallOptions,
    ) -> Updates<Result<Vec<u8>, Error>> {
        let (core, body) = (self.0.core(), body.as_ref().to_vec());
        let call = Call::new(core, route.as_ref(), options.timeout);
        let (frames, running) = (call.frames.clone(), core.tasks.subscribe());
        let (reader, dropped) = oneshot::channel::<()>();
        let stream = Updates::new(&frames, Some(Box::new((reader, self.clone()))));
        // A task, so that the timeout holds while nobody reads.
        let task = async move {
            let _running = running;
            tokio::select! {
                biased;
                _ = dropped => {}
                result = call.run(body) => call.frames.end(result.err().map(Err)),
            }
        };
        core.spawn(task.in_current_span(), move || frames.end(Some(Err(closed().but(Outcome::Unknown)))));
        stream
    }
}

struct Call {
    core: Arc<Core>,
    route: String,
    due: Option<Duration>,
    frames: Frames,
}

impl Call {
    fn new(core: &Arc<Core>, route: &str, timeout: Option<Duration>) -> Self {
        let due = timeout.map(|timeout| core.clock().now().saturating_add(timeout));
        let frames = Frames::new(usize::MAX); // the session bounds their bytes
        Self { core: Arc::clone(core), route: route.to_owned(), due, frames }
    }

    /// Makes the call, and returns behind its last frame (P-40, P-41).
    async fn run(&self, body: Vec<u8>) -> Result<(), Error> {
        let run = async {
            let sent = self.until_due(self.core.in_time(self.send(body))).await;
            let mut calling = sent.ok_or_else(|| late().but(Outcome::Rejected))??;
            if let Some(Ok(end)) = self.until_due(&mut calling.end).await {
                return end;
            }
            calling.reason = RpcCallerReason::Deadline;
            Err(late())
        };
        self.core.operation(operation::RPC_CALL, &self.route, Box::pin(run)).await // keeps futures of callers small
    }

    async fn send(&self, body: Vec<u8>) -> Result<Calling, Error> {
        RpcCallRequest::check(&self.route).map_err(invalid)?;
        let mut request = RpcCallRequest { call_id: [0; 16], route: self.route.clone(), body, ext: self.budget() };
        let bytes = request.encode().map_err(invalid)?.len();
        loop {
            let session = self.core.ready(bytes, Duration::ZERO).await?;
            request.ext = self.budget();
            match session.call(&mut request, self.due, &self.frames).await {
                Err(error) if error.is_unsent() => {}
                result => return result,
            }
        }
    }

    fn left(&self) -> Option<Duration> {
        self.due.map(|due| due.saturating_sub(self.core.clock().now()))
    }

    fn budget(&self) -> Option<RpcBudgetExt> {
        let ms = self.left()?.as_nanos().div_ceil(1_000_000).min(RPC_BUDGET_MS_MAX.into());
        Some(RpcBudgetExt { budget: u32::try_from(ms).unwrap_or(u32::MAX) })
    }

    async fn until_due<T>(&self, result: impl Future<Output = T>) -> Option<T> {
        match self.left() {
            Some(left) => self.core.clock().at_most(left, result).await,
            None => Some(result.await),
        }
    }
}

pub(crate) fn late() -> Error {
    failure(Code::RequestTimeout, "no reply in time")
}

/// Returns the failure that the body of a last frame means, if any (P-11).
pub(crate) fn read_failure(body: &[u8]) -> Option<Error> {
    let refusal = decode_refusal(body).filter(|_| body[0] == CODED_STATUS)?;
    let error = refused(RpcCallRequest::TYPE, RpcCallRequest::DOMAIN, refusal);
    (error.code().as_str().split('.').next() == Some(RpcCallRequest::DOMAIN)).then_some(error)
}
