//! Carries trace context from a sender to a handler, in the headers of a message.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use tracing::Span;

use crate::client::Core;
use crate::error::{Error, invalid};
use crate::generated::errors::Code;
use crate::generated::queue::{QueueEnqueueBatchRequest, QueueEnqueueRequest, QueueHeader};
use crate::operation::Operation;
use crate::payload::Bodies;

type Headers = BTreeMap<String, String>;
pub(crate) type Inject = Arc<dyn Fn() -> Headers + Send + Sync>;
pub(crate) type Extract = Arc<dyn Fn(&Headers) -> Span + Send + Sync>;

/// A request that sends messages.
pub(crate) trait Carrier: Operation + Bodies + Clone {
    /// Returns the headers of each message.
    fn headers(&mut self) -> impl Iterator<Item = &mut Option<Vec<QueueHeader>>>;
}

impl Carrier for QueueEnqueueRequest {
    fn headers(&mut self) -> impl Iterator<Item = &mut Option<Vec<QueueHeader>>> {
        std::iter::once(&mut self.headers)
    }
}

impl Carrier for QueueEnqueueBatchRequest {
    fn headers(&mut self) -> impl Iterator<Item = &mut Option<Vec<QueueHeader>>> {
        self.entries.iter_mut().map(|entry| &mut entry.headers)
    }
}

impl Core {
    /// As [`ask`](Self::ask), after uploading large bodies, and with the headers of the `inject` hook if the request
    /// can carry them.
    pub async fn ask_traced<R: Carrier>(self: &Arc<Self>, mut request: R) -> Result<R::Reply, Error> {
        let route = request.subject().to_owned();
        self.operation(R::NAME, &route, async {
            R::check(&route).map_err(invalid)?;
            self.make_fit(&mut request).await?;
            let request = &request;
            if let Some(traced) = self.inject(request) {
                match Box::pin(self.exchange(&traced)).await {
                    // Nothing was sent: the request is too large, or the broker takes no headers.
                    Err(error) if matches!(error.code(), Code::ConfigInvalid | Code::ConnUnsupported) => {}
                    result => return result,
                }
            }
            self.exchange(request).await
        })
        .await
    }

    /// Returns the headers of the `inject` hook, if it has any.
    pub fn injected(&self) -> Option<Headers> {
        let hook = self.options.inject.as_ref()?;
        let mut added = catch_unwind(AssertUnwindSafe(|| hook())).ok()?;
        added.remove(""); // the broker would reject the message
        Some(added).filter(|added| !added.is_empty())
    }

    /// Returns a copy of a request with the hook's headers, if it has any. The caller's own headers win.
    fn inject<R: Carrier>(&self, request: &R) -> Option<R> {
        let added = self.injected()?;
        let mut traced = request.clone();
        for headers in traced.headers() {
            let headers = headers.get_or_insert_default();
            for (key, value) in &added {
                if headers.iter().all(|own| own.key != *key) {
                    headers.push(QueueHeader { key: key.clone(), value: value.clone() });
                }
            }
        }
        Some(traced)
    }

    /// Returns the span in which the handler of a message with these headers runs.
    pub fn extract(&self, headers: &Headers) -> Span {
        let span = self.options.extract.as_ref().and_then(|hook| catch_unwind(AssertUnwindSafe(|| hook(headers))).ok());
        span.unwrap_or_else(Span::none)
    }
}
