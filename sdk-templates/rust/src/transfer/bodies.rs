//! Moves bodies that do not fit a record out of requests, and finds those that replies name.

use std::cmp::Reverse;
use std::sync::Arc;

use super::attachment::Attachment;
use super::download::fetch_body;
use super::link::Medium;
use super::slots::Cargo;
use super::upload::upload_file;
use crate::base::codec::Record;
use crate::base::error::{Error, invalid};
use crate::core::engine::Engine;
use crate::generated::bounds::{ATTACHMENT_LIST_BYTES, RECORD_VALUE_MAX};

/// A body of at most this many bytes never becomes a file of its own.
pub(crate) const SMALL_BODY: usize = 32 << 10;

/// An entry of the list `files`, for which each domain has a type of its own.
pub(crate) trait File {
    fn new(index: usize, is_body: bool, payload: Attachment) -> Self;
    /// The item that it belongs to, and whether it is the item's body. The list is sorted by this.
    fn place(&self) -> (usize, bool);
    fn payload(&self) -> Attachment;
}

/// Returns the list `files` of a request whose only item has an attachment or not.
pub(crate) fn attached<F: File>(attachment: Option<Attachment>) -> Option<Vec<F>> {
    attachment.map(|attachment| vec![F::new(0, false, attachment)])
}

/// The payloads of one item.
#[derive(Clone, Copy, Default)]
pub(crate) struct Files {
    pub body: Option<Attachment>,
    pub attachment: Option<Attachment>,
}

impl Files {
    pub fn of<F: File>(files: Option<&Vec<F>>, index: usize) -> Self {
        let find = |is_body| files?.iter().find(|file| file.place() == (index, is_body)).map(F::payload);
        Self { body: find(true), attachment: find(false) }
    }

    /// Returns the list `files` of a message that has only this item.
    pub fn list<F: File>(self) -> Option<Vec<F>> {
        let attachment = self.attachment.map(|payload| F::new(0, false, payload));
        let files: Vec<F> = attachment.into_iter().chain(self.body.map(|payload| F::new(0, true, payload))).collect();
        (!files.is_empty()).then_some(files)
    }
}

/// A body in a request.
pub(crate) struct Item<'a> {
    pub route: &'a str,
    pub body: &'a mut Vec<u8>,
    /// The most bytes that its domain takes inline.
    pub limit: u64,
}

/// A request that has bodies.
pub(crate) trait Bodies: Record {
    type File: File;
    /// Whether all bodies must fit one record together. Otherwise the caller splits the request.
    const ONE_RECORD: bool = true;

    fn files(&mut self) -> &mut Option<Vec<Self::File>>;

    fn count(&self) -> usize {
        1
    }

    /// Returns None for an item that has no body.
    fn item(&mut self, index: usize) -> Option<Item<'_>>;

    /// Attributes an error to an item.
    fn blame(&self, _index: usize, error: Error) -> Error {
        error
    }

    /// Checks that what is left of the request can be sent.
    fn check_fit(&self) -> Result<(), Error> {
        self.encode().map(drop).map_err(invalid)
    }
}

/// A body that was moved out of a request, whose `files` name it without an ID so far.
pub(crate) struct LargeBody {
    pub index: usize,
    route: String,
    pub bytes: Vec<u8>,
}

/// Checks that a body may travel in blocks.
pub(crate) fn check_body(engine: &Engine, size: usize) -> Result<(), Error> {
    let most = engine.options.body_max;
    if size <= most {
        return Ok(());
    }
    Err(invalid(format!("the body has {size} bytes, and body_max is {most}: send it as an attachment")))
}

/// Moves out the bodies that keep a request from fitting.
pub(crate) fn move_out<R: Bodies>(engine: &Engine, request: &mut R) -> Result<Vec<LargeBody>, Error> {
    let mut movable: Vec<(usize, usize)> = (0..request.count())
        .filter_map(|index| Some((index, request.item(index)?.body.len())).filter(|&(_, size)| size > SMALL_BODY))
        .collect();
    movable.sort_by_key(|&(_, size)| Reverse(size));
    let mut inline: u64 = movable.iter().map(|&(_, size)| size as u64).sum();
    let mut moved = Vec::new();
    for (index, size) in movable {
        let crowded = R::ONE_RECORD && inline > RECORD_VALUE_MAX; // saves encoding a huge request again and again
        if crowded || is_over_limit(request, index) || R::ONE_RECORD && request.encode().is_err() {
            check_body(engine, size).map_err(|error| request.blame(index, error))?;
            moved.extend(take_body(request, index));
            inline -= size as u64;
        }
    }
    Ok(moved)
}

/// Uploads the bodies that were moved out of a request, unless the rest of it is invalid, and enters their IDs.
pub(crate) async fn store_bodies<R: Bodies>(
    engine: &Arc<Engine>,
    request: &mut R,
    bodies: &[LargeBody],
) -> Result<(), Error> {
    if !bodies.is_empty() {
        request.check_fit()?;
    }
    for LargeBody { index, route, bytes } in bodies {
        let stored = Box::pin(upload_file(engine, route, Cargo::Body, bytes.as_slice())).await?;
        for file in request.files().iter_mut().flatten().filter(|file| file.place() == (*index, true)) {
            *file = File::new(*index, true, stored);
        }
    }
    Ok(())
}

/// Makes a request fit, by uploading its large bodies.
pub(crate) async fn upload_large_bodies<R: Bodies>(engine: &Arc<Engine>, request: &mut R) -> Result<(), Error> {
    let bodies = move_out(engine, request)?;
    store_bodies(engine, request, &bodies).await
}

/// Returns the body of an item in a reply, which is fetched if it is not inline.
pub(crate) async fn whole_body(
    engine: &Arc<Engine>,
    route: &str,
    inline: Vec<u8>,
    files: Files,
) -> Result<Vec<u8>, Error> {
    match files.body {
        Some(body) => Box::pin(fetch_body(engine, route, body, Medium::File)).await,
        None => Ok(inline),
    }
}

/// Whether the body of an item is too large to travel inline.
pub(crate) fn is_over_limit<R: Bodies>(request: &mut R, index: usize) -> bool {
    let reserved = Files::of(request.files().as_ref(), index).attachment.map_or(0, |_| ATTACHMENT_LIST_BYTES);
    request.item(index).is_some_and(|item| item.body.len() as u64 + reserved > item.limit)
}

fn take_body<R: Bodies>(request: &mut R, index: usize) -> Option<LargeBody> {
    let item = request.item(index)?;
    let body = LargeBody { index, route: item.route.to_owned(), bytes: std::mem::take(item.body) };
    let files = request.files().get_or_insert_default();
    let at = files.partition_point(|file| file.place() < (index, true));
    files.insert(at, File::new(index, true, Attachment { id: [0; 16], size: body.bytes.len() as u64 }));
    Some(body)
}
