use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{Codec, Payload};
use super::items::{Decoded, Items};
use super::json::Json;
use crate::base::error::Error;
use crate::client::Client;
use crate::core::subscription::{self, NoticeGap, NoticeSubscription};
use crate::generated::names::operation;
use crate::generated::options::SubscribeOptions;
use crate::notice::client::NoticeClient;

/// A route whose notices have the type `T`. A handle that only subscribes may have a pattern as its route.
pub struct Notice<T> {
    client: NoticeClient,
    payload: Payload<T>,
}

handle!(Notice<T> { client });

/// One item of [`Notice::subscribe`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoticeEvent<T> {
    /// A notice has arrived.
    Notice(Decoded<T, subscription::Notice>),
    /// Notices are or may be missing here.
    Gap(NoticeGap),
}

impl<T: 'static> Notice<T> {
    /// Returns a handle whose notices are JSON.
    pub fn new(client: &Client, route: impl AsRef<str>) -> Self
    where
        T: Serialize + DeserializeOwned,
    {
        Self::with_codec(client, route, Json)
    }

    /// Returns a handle with another codec.
    pub fn with_codec(client: &Client, route: impl AsRef<str>, codec: impl Codec<T>) -> Self {
        Self { client: client.notice().clone(), payload: Payload::new(route.as_ref(), codec) }
    }

    /// Publishes a notice without waiting for the broker.
    ///
    /// # Errors
    ///
    /// `payload.invalid`, in which case nothing is sent, or as [`NoticeClient::publish`].
    pub async fn publish(&self, value: &T) -> Result<(), Error> {
        self.client.publish(self.route(), self.payload.encode(operation::NOTICE_PUBLISH, "the notice", value)?).await
    }

    /// Returns the notices from now on. One that does not decode fails alone, with its route.
    ///
    /// # Errors
    ///
    /// As [`NoticeClient::subscribe`].
    pub async fn subscribe(
        &self,
        options: SubscribeOptions,
    ) -> Result<Items<NoticeEvent<T>, NoticeSubscription>, Error> {
        let payload = self.payload.clone();
        Ok(Items::new(self.client.subscribe(self.route(), options).await?, move |event| match event? {
            subscription::NoticeEvent::Notice(raw) => {
                let value = payload.decode(operation::NOTICE_SUBSCRIBE, &raw.route, "the notice", &raw.body)?;
                Ok(NoticeEvent::Notice(Decoded { value, raw }))
            }
            subscription::NoticeEvent::Gap(gap) => Ok(NoticeEvent::Gap(gap)),
        }))
    }
}
