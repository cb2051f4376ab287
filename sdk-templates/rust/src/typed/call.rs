use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{Codec, Payload};
use super::json::Json;
use crate::base::error::Error;
use crate::client::Client;
use crate::generated::errors::Outcome;
use crate::generated::names::operation::{RPC_CALL, RPC_PROCESS};
use crate::generated::options::ServeOptions;
use crate::rpc::client::{CallOptions, RpcClient};
use crate::rpc::worker::{RpcRequest, RpcWorker};

/// A route whose requests have the type `T`, and its responses the type `R`.
pub struct Call<T, R> {
    client: RpcClient,
    payload: Payload<T>,
    responses: Payload<R>,
}

handle!(Call<T, R> { client, responses });

impl<T: 'static, R: 'static> Call<T, R> {
    /// Returns a handle whose requests and responses are JSON.
    pub fn new(client: &Client, route: impl AsRef<str>) -> Self
    where
        T: Serialize + DeserializeOwned,
        R: Serialize + DeserializeOwned,
    {
        Self::with_codecs(client, route, Json, Json)
    }

    /// Returns a handle with a codec for requests and one for responses.
    pub fn with_codecs(
        client: &Client,
        route: impl AsRef<str>,
        requests: impl Codec<T>,
        responses: impl Codec<R>,
    ) -> Self {
        let (payload, responses) = (Payload::new(route.as_ref(), requests), Payload::new(route.as_ref(), responses));
        Self { client: client.rpc().clone(), payload, responses }
    }

    /// Sends a request to one worker, and returns its response.
    ///
    /// # Errors
    ///
    /// `payload.invalid` if the request does not encode, in which case nothing is sent, or if the response does not
    /// decode, which has the [outcome](Error::outcome) unknown. Otherwise as [`RpcClient::call`].
    pub async fn call(&self, request: &T, options: CallOptions) -> Result<R, Error> {
        let body = self.payload.encode(RPC_CALL, "the request", request)?;
        let response = self.client.call(self.route(), body, options).await?;
        let decoded = self.responses.decode(RPC_CALL, self.route(), "the response", &response);
        decoded.map_err(|error| error.but(Outcome::Unknown))
    }

    /// Registers a handler that gets each decoded request with the untyped one, and returns the response. Otherwise it
    /// is an [`RpcHandler`](crate::RpcHandler). For captured state or another error type, see
    /// [`handler`](super::handler()).
    ///
    /// If a request does not decode or a response does not encode, the caller gets `rpc.backend_error` with a message
    /// that names the field.
    ///
    /// # Errors
    ///
    /// As [`RpcClient::serve`].
    pub async fn serve<F>(
        &self,
        handler: impl Fn(T, RpcRequest) -> F + Send + Sync + 'static,
        options: ServeOptions,
    ) -> Result<RpcWorker, Error>
    where
        F: Future<Output = Result<R, Box<dyn std::error::Error + Send + Sync>>> + Send + 'static,
    {
        let (requests, responses) = (self.payload.clone(), self.responses.clone());
        let decoding = move |raw: RpcRequest| {
            let request = requests.decode(RPC_PROCESS, &raw.route, "the request", &raw.body);
            let (handling, responses) = (request.map(|request| handler(request, raw)), responses.clone());
            async move {
                let response = handling?.await?;
                Ok(responses.encode(RPC_PROCESS, "the response", &response)?)
            }
        };
        self.client.serve(self.route(), decoding, options).await
    }
}
