//! Prepares sends and commits. Items that exceed one record together travel in one upload (T-44).

use std::sync::Arc;

use super::bodies::{Bodies, LargeBody};
use super::slots::Cargo;
use crate::base::codec::{EncodeError, Record};
use crate::base::error::{Error, invalid};
use crate::base::operation::Operation;
use crate::client::{Core, lock};
use crate::commit::client::part_route;
use crate::durable::propagation::Carrier;
use crate::generated::bounds::{BATCH_UPLOAD_BYTES_MAX, QUEUE_BATCH_MAX};
use crate::generated::commit::{CommitApplyRequest, CommitPart};
use crate::generated::queue::{QueueEnqueueBatchRequest, QueueEnqueueRequest};
use crate::generated::session::capability;

/// The items of a request, as the content of an upload.
pub(crate) struct Packed {
    /// A route that the request writes, which authorizes the upload.
    route: String,
    bytes: Vec<u8>,
}

impl Packed {
    /// Encodes requests that hold one item each, after their lengths.
    fn new(route: &str, values: impl Iterator<Item = impl Record>) -> Result<Self, Error> {
        let mut bytes = Vec::new();
        for value in values {
            let value = value.encode().map_err(invalid)?;
            bytes.extend(u32::try_from(value.len()).map_err(invalid)?.to_be_bytes());
            bytes.extend(value);
            if bytes.len() as u64 > BATCH_UPLOAD_BYTES_MAX {
                let limit = format!("{BATCH_UPLOAD_BYTES_MAX} bytes (batch_upload_bytes_max)");
                return Err(invalid(format!("the items exceed {limit} together: send fewer at a time")));
            }
        }
        Ok(Self { route: route.to_owned(), bytes })
    }
}

/// A send or a commit. The defaults are for a request without a list of items.
pub(crate) trait Packable: Operation + Bodies + Carrier {
    /// Moves the items out. None: an upload cannot help.
    fn pack(&mut self) -> Option<Result<Packed, Error>> {
        None
    }

    fn set_upload(&mut self, _id: [u8; 16]) {}

    /// Returns the error of a request that can be neither encoded nor packed.
    fn unfit(error: EncodeError) -> Error {
        invalid(error)
    }
}

impl Packable for QueueEnqueueRequest {}

impl Packable for QueueEnqueueBatchRequest {
    fn pack(&mut self) -> Option<Result<Packed, Error>> {
        let empty = Self {
            route: String::new(),
            entries: Vec::new(),
            key: None,
            sequence: None,
            buffered: None,
            files: None,
            upload: None,
            key_lifetime: None,
        };
        let entries = (self.entries.len() as u64 <= QUEUE_BATCH_MAX).then(|| std::mem::take(&mut self.entries))?;
        Some(Packed::new(&self.route, entries.into_iter().map(|entry| Self { entries: vec![entry], ..empty.clone() })))
    }

    fn set_upload(&mut self, id: [u8; 16]) {
        self.upload = Some(id);
    }
}

impl Packable for CommitApplyRequest {
    fn pack(&mut self) -> Option<Result<Packed, Error>> {
        let written = self.parts.iter().find(|part| !matches!(part, CommitPart::Check(_)));
        let route = part_route(written.or(self.parts.first())?).to_owned();
        let alone = |part| Self { parts: vec![part], fence: None, wait: 0, files: None, upload: None };
        Some(Packed::new(&route, self.parts.drain(..).map(alone)))
    }

    fn set_upload(&mut self, id: [u8; 16]) {
        self.upload = Some(id);
    }

    fn unfit(error: EncodeError) -> Error {
        invalid(format!("the commit does not fit one record: {error}"))
    }
}

/// A request that fits one record.
pub(crate) struct Prepared<R> {
    pub request: R,
    /// Its encoded size.
    pub size: usize,
    has_upload: bool,
}

impl<R: Packable> Prepared<R> {
    /// Returns the capabilities that a broker must have for it.
    pub fn needs(&self) -> u32 {
        self.request.needs() | if self.has_upload { capability::WORKERS } else { 0 }
    }
}

impl Core {
    /// Adds the headers of the `inject` hook unless they would fail the request, and uploads its large bodies and, if
    /// necessary, its items. Nothing is uploaded for an invalid request.
    pub async fn prepare<R: Packable>(
        self: &Arc<Self>,
        request: R,
        large: Vec<LargeBody>,
    ) -> Result<Prepared<R>, Error> {
        let traced = self.inject(&request).and_then(|traced| self.fit(traced).ok());
        let traced = traced.filter(|(traced, _)| self.can_send(traced.size, traced.needs()));
        let (mut prepared, packed) = traced.map_or_else(|| self.fit(request), Ok)?;
        self.store(&mut prepared.request, &large).await?;
        if let Some(Packed { route, bytes }) = packed {
            prepared.request.set_upload(Box::pin(self.upload(&route, Cargo::Body, bytes.as_slice())).await?.id);
        }
        Ok(prepared)
    }

    /// Whether the latest session takes a request of a size that needs some capabilities.
    pub fn can_send(&self, size: usize, needs: u32) -> bool {
        lock(&self.latest).as_ref().is_some_and(|session| size <= session.value_max() && session.require(needs).is_ok())
    }

    fn fit<R: Packable>(&self, mut request: R) -> Result<(Prepared<R>, Option<Packed>), Error> {
        let error = match request.encode() {
            Ok(value) => return Ok((Prepared { request, size: value.len(), has_upload: false }, None)),
            Err(error) => error,
        };
        self.refused()?;
        let uploads = lock(&self.latest).as_ref().is_some_and(|session| session.can(capability::WORKERS));
        let packed = if uploads { request.pack() } else { None };
        let packed = packed.ok_or_else(|| R::unfit(error))??;
        request.set_upload([0; 16]);
        let size = request.encode().map_err(invalid)?.len();
        Ok((Prepared { request, size, has_upload: true }, Some(packed)))
    }
}
