//! What generated methods are made of: conversions between public and wire values, the pager, and the
//! service of a generated subscription.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::engine::Open;
use super::long_poll::outlast;
use super::options::{check_range, check_seconds, units};
use super::service::{Service, Then};
use super::session::{Session, State};
use super::subscription::SubscriptionEvent;
use crate::base::channel::Updates;
use crate::base::error::{Error, invalid, violation};
use crate::base::operation::{Message, Operation};
use crate::base::pattern::{Grammar, parse_route, parse_selector};

/// Converts the arguments of an operation that has not begun, and names the operation in an error.
pub(crate) fn checked<T>(
    operation: &'static str,
    route: &str,
    convert: impl FnOnce() -> Result<T, Error>,
) -> Result<T, Error> {
    convert().map_err(|error| error.named(operation, route))
}

/// Returns None for zero, false and anything empty, which stand for an option that is not set.
pub(crate) fn unless_zero<T: Default + PartialEq>(value: T) -> Option<T> {
    (value != T::default()).then_some(value)
}

/// Checks a route that the connection core does not check.
pub(crate) fn encode_route(grammar: &'static Grammar, text: String) -> Result<String, Error> {
    parse_route(grammar, &text).map_err(invalid)?;
    Ok(text)
}

/// Checks a selector that the connection core does not check.
#[allow(dead_code, reason = "the specification decides whether a method takes a second selector")]
pub(crate) fn encode_selector(grammar: &'static Grammar, text: String) -> Result<String, Error> {
    parse_selector(grammar, &text).map_err(invalid)?;
    Ok(text)
}

/// Returns a duration in whole seconds, without rounding.
pub(crate) fn encode_seconds(name: &str, time: Duration, max: u64) -> Result<u64, Error> {
    check_seconds(name, time, 0, max).map(|()| time.as_secs())
}

/// Returns a duration in milliseconds, rounded up.
pub(crate) fn whole_millis(time: Duration) -> u64 {
    u64::try_from(time.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
}

/// Returns the whole seconds of a duration that is rounded up to milliseconds, and is at most `max` seconds long.
pub(crate) fn encode_whole_part<T: TryFrom<u128>>(name: &str, time: Duration, max: u64) -> Result<T, Error> {
    check_range(name, time, Duration::ZERO, Duration::from_secs(max))?;
    units(name, Duration::from_secs(whole_millis(time) / 1000), 1000)
}

/// Returns the milliseconds that [`encode_whole_part`] leaves over, if there are any.
pub(crate) fn encode_fraction<T: From<u16>>(time: Duration) -> Option<T> {
    unless_zero((whole_millis(time) % 1000) as u16).map(T::from)
}

/// Returns the rest of a wait in the unit of its field, rounded up and at least the field's minimum.
pub(crate) fn encode_rest<T: TryFrom<u64>>(rest: Duration, unit_ms: u64, min: u64) -> Option<T> {
    T::try_from(whole_millis(rest).div_ceil(unit_ms).max(min)).ok()
}

/// Returns a point in time as Unix milliseconds.
pub(crate) fn encode_instant(name: &str, time: SystemTime) -> Result<u64, Error> {
    let unix_ms = time.duration_since(UNIX_EPOCH).ok().and_then(|since| u64::try_from(since.as_millis()).ok());
    unix_ms.ok_or_else(|| invalid(format!("{name} must not be before 1970, not {time:?}")))
}

/// The end of the year 9999, which `SystemTime` can hold on every platform.
const LAST_INSTANT_MS: u64 = 253_402_300_799_999;

pub(crate) fn decode_instant(unix_ms: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(unix_ms.min(LAST_INSTANT_MS))
}

pub(crate) fn encode_items<T, U>(
    items: impl IntoIterator<Item = T>,
    convert: impl FnMut(T) -> Result<U, Error>,
) -> Result<Vec<U>, Error> {
    items.into_iter().map(convert).collect()
}

pub(crate) fn map_of(
    pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
) -> BTreeMap<String, String> {
    pairs.into_iter().map(|(key, value)| (key.into(), value.into())).collect()
}

/// Sends the request of a method, whose name its span and errors get. It `needs` some capabilities besides those
/// of the request.
pub(crate) async fn ask<R: Operation>(
    client: &Open,
    name: &'static str,
    request: &R,
    needs: u64,
) -> Result<R::Reply, Error> {
    let engine = client.engine();
    if R::READ_ONLY && !request.wait().is_zero() {
        return Box::pin(engine.operation(name, request.subject(), outlast(engine, request, needs))).await;
    }
    engine.ask_as(name, request, request.wait(), needs).await
}

/// One reply of a paged method.
pub(crate) struct Page<Item, Cursor> {
    pub more: bool,
    pub next: Option<Cursor>,
    pub items: Vec<Item>,
}

/// Yields the items of a listing, and requests each page when the reader reaches it. An error comes once and last.
pub(crate) fn paged<R, Item, Cursor>(
    client: &Arc<Open>,
    name: &'static str,
    first: Result<R, Error>,
    needs: u64,
    cursor: fn(&mut R) -> &mut Option<Cursor>,
    read: fn(R::Reply) -> Page<Item, Cursor>,
) -> Updates<Result<Item, Error>>
where
    R: Operation<Reply: Send> + Send + Sync + 'static,
    Item: Send + 'static,
    Cursor: PartialEq + Send + 'static,
{
    let client = Arc::clone(client);
    Updates::lazy(|out| async move {
        let mut request = first?;
        loop {
            let Page { more, next, items } = read(ask(&client, name, &request, needs).await?);
            for item in items {
                out.give(item).await;
            }
            if !more {
                return Ok(());
            }
            if next.is_none() || next == *cursor(&mut request) {
                return Err(violation("the page cursor does not advance").named(name, request.subject()));
            }
            *cursor(&mut request) = next;
        }
    })
}

/// Hands a domain's pushes to its generated subscriptions.
#[allow(dead_code, reason = "the specification decides whether there is a generated subscription")]
pub(crate) struct Pushes<M, T> {
    pub domain: u8,
    /// Checks a push and makes an item of it.
    pub read: fn(M) -> Result<T, Error>,
}

impl<M: Message + 'static, T: Send + 'static> Service for Pushes<M, T> {
    fn pushes(&self) -> &'static [u16] {
        const { &[M::TYPE] }
    }

    fn received(&self, session: &Arc<Session>, state: &mut State, _kind: u16, value: &[u8]) -> Result<Then, Error> {
        Ok(session.pushed(state, self.domain, value, |push| (self.read)(push).map(SubscriptionEvent::Item)))
    }
}

/// Checks the route of a push.
#[allow(dead_code, reason = "the specification decides whether there is a generated subscription")]
pub(crate) fn check_pushed_route(grammar: &Grammar, route: &str) -> Result<(), Error> {
    parse_route(grammar, route).map(drop).map_err(violation)
}
