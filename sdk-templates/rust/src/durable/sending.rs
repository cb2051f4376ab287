//! Makes a send or a commit ready to be written.

use std::sync::Arc;

use super::propagation::{Carrier, inject};
use crate::base::error::Error;
use crate::core::engine::Engine;
use crate::transfer::bodies::{LargeBody, store_bodies};
use crate::transfer::packing::{Packable, Packed, Prepared, fit};
use crate::transfer::slots::Cargo;
use crate::transfer::upload::upload_file;

/// Adds the headers of the `inject` hook unless they would fail the request, and uploads its large bodies and, if
/// necessary, its items. Nothing is uploaded for an invalid request.
pub(crate) async fn prepare<R: Packable + Carrier>(
    engine: &Arc<Engine>,
    request: R,
    large: Vec<LargeBody>,
) -> Result<Prepared<R>, Error> {
    let traced = inject(engine, &request).and_then(|traced| fit(engine, traced).ok());
    let traced = traced.filter(|(traced, _)| engine.can_send(traced.size, traced.needs));
    let (mut prepared, packed) = traced.map_or_else(|| fit(engine, request), Ok)?;
    store_bodies(engine, &mut prepared.request, &large).await?;
    if let Some(Packed { route, bytes }) = packed {
        prepared.request.set_upload(Box::pin(upload_file(engine, &route, Cargo::Body, bytes.as_slice())).await?.id);
    }
    Ok(prepared)
}
