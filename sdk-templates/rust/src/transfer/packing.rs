//! Prepares sends and commits. Items that exceed one record together travel in one upload (T-44).

use super::bodies::Bodies;
use crate::base::codec::{EncodeError, Record};
use crate::base::error::{Error, invalid};
use crate::base::operation::Operation;
use crate::core::engine::Engine;
use crate::generated::bounds::{BATCH_UPLOAD_BYTES_MAX, QUEUE_BATCH_MAX};
use crate::generated::queue::{QueueEnqueueBatchRequest, QueueEnqueueRequest};

/// The items of a request, as the content of an upload.
pub(crate) struct Packed {
    /// A route that the request writes, which authorizes the upload.
    pub(crate) route: String,
    pub(crate) bytes: Vec<u8>,
}

impl Packed {
    /// Encodes requests that hold one item each, after their lengths.
    pub(crate) fn new(route: &str, values: impl Iterator<Item = impl Record>) -> Result<Self, Error> {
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
pub(crate) trait Packable: Operation + Bodies {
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
        let entries = (self.entries.len() as u64 <= QUEUE_BATCH_MAX).then(|| std::mem::take(&mut self.entries))?;
        Some(Packed::new(
            &self.route,
            entries.into_iter().map(|entry| Self { entries: vec![entry], ..Self::default() }),
        ))
    }

    fn set_upload(&mut self, id: [u8; 16]) {
        self.upload = Some(id);
    }
}

/// A request that fits one record.
pub(crate) struct Prepared<R> {
    pub request: R,
    /// Its encoded size.
    pub size: usize,
    /// The capabilities that a broker must have for it, and for its items in an upload.
    pub needs: u64,
}

pub(crate) fn fit<R: Packable>(engine: &Engine, mut request: R) -> Result<(Prepared<R>, Option<Packed>), Error> {
    let needs = request.needs();
    let error = match request.encode() {
        Ok(value) => return Ok((Prepared { request, size: value.len(), needs }, None)),
        Err(error) => error,
    };
    engine.refused()?;
    let packed = request.pack().ok_or_else(|| R::unfit(error))??;
    request.set_upload([0; 16]);
    let size = request.encode().map_err(invalid)?.len();
    Ok((Prepared { request, size, needs }, Some(packed)))
}
