//! Uploads the large values of a delivery. Their work is done, so a handler keeps trying.

use std::pin::pin;

use super::job::Job;
use super::message::Holder;
use crate::base::error::{Error, invalid};
use crate::generated::defaults::QUEUE_FETCH_PAUSE;
use crate::generated::errors::Code;
use crate::transfer::attachment::Attachment;
use crate::transfer::values::{pause_before_upload, upload_value};

/// What a handler's upload does if the broker has no room for it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WhenFull {
    Repeat,
    Fail,
}

impl Job {
    /// Uploads a value, and repeats that until `stop` happens, which never cuts the first try short. It fails with
    /// `config.invalid` if no try can succeed.
    pub(super) async fn upload(
        &self,
        value: &[u8],
        when_full: WhenFull,
        stop: impl Future<Output = ()>,
    ) -> Result<Attachment, Error> {
        let upload = || upload_value(self.engine(), &self.reservation.route, value);
        let (mut result, mut stop) = (upload().await, pin!(stop));
        loop {
            let Err(error) = result else { return result };
            if error.code() == Code::ConfigInvalid {
                return Err(error);
            }
            self.report_failed_request(&error);
            match error.code() {
                Code::AttachmentBadRequest | Code::AttachmentTooLarge | Code::AttachmentUnauthorized => {
                    return Err(invalid(format!("the value cannot be stored: {error}")).because(error));
                }
                Code::AttachmentFull if when_full == WhenFull::Fail => return Err(error),
                Code::ConnClosed => return Err(error),
                _ => {}
            }
            let repeat = async {
                self.engine().pause(QUEUE_FETCH_PAUSE).await?;
                upload().await
            };
            result = tokio::select! {
                biased;
                () = &mut stop => return Err(error),
                result = repeat => result,
            };
        }
    }
}

impl Holder {
    /// Uploads a value: once for a message of `receive`, and in a handler until the delivery has an outcome.
    pub(super) async fn upload(&self, value: &[u8], when_full: WhenFull) -> Result<Attachment, Error> {
        match self {
            Self::Caller(held) => upload_value(&held.session.engine, &held.route, value).await,
            Self::Consumer(job) => Box::pin(job.upload(value, when_full, job.concluded())).await,
        }
    }

    /// Waits until a value may be uploaded again after its request has rejected the file, or returns that error if no
    /// further try follows. `failures` counts the earlier ones.
    pub(super) async fn pause_before_upload(&self, error: Error, failures: u32) -> Result<(), Error> {
        let engine = &self.reservation().session.engine;
        let Some(job) = self.job() else { return pause_before_upload(engine, error, failures).await };
        job.report_failed_request(&error);
        if failures == 0 && error.code() == Code::AttachmentNotFound {
            return Ok(()); // the file was swept or lost, which is unlikely to happen again
        }
        tokio::select! {
            biased;
            () = job.concluded() => Err(error),
            paused = engine.pause(QUEUE_FETCH_PAUSE) => paused,
        }
    }
}
