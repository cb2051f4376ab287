use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, SystemTime};

use futures_core::Stream;
use tokio::sync::OwnedSemaphorePermit;

use super::service::Leases;
use crate::base::error::{Error, violation};
use crate::base::pattern::parse_route;
use crate::core::engine::{Engine, Open};
use crate::core::session::Session;
use crate::generated::bounds::LEASE_TTL_SECS_MAX;
use crate::generated::lease::{LeaseChange as Changed, LeaseChanged, LeaseCursor, LeaseItem, LeaseListRequest};
use crate::generated::names::operation;
use crate::generated::options::ListOptions;
use crate::generated::routes;

/// Identifies the session that holds a lease. It is equal for all leases of one session, differs between sessions, and
/// has no other meaning.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct HolderIncarnation(u64);

impl fmt::Display for HolderIncarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Debug for HolderIncarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// One held lease in a listing, a change or an inventory. It only describes the lease, and cannot extend or release it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeaseEntry {
    /// What is held.
    pub route: String,
    /// Logical owner.
    pub owner_id: String,
    /// Session of the holder.
    pub holder_incarnation: HolderIncarnation,
    /// When the lease was acquired, by the broker's clock.
    pub acquired_at: SystemTime,
    /// What was left of the ttl when the broker sent it, or when the inventory was taken.
    pub remaining: Duration,
    /// How often it was renewed.
    pub renewals: u32,
}

impl LeaseEntry {
    fn read(item: LeaseItem) -> Result<Self, Error> {
        Ok(Self {
            acquired_at: parse_time(&item.acquired_at).ok_or_else(|| violation("acquired_at is not a time"))?,
            route: item.route,
            owner_id: item.owner_id,
            holder_incarnation: HolderIncarnation(item.holder_incarnation),
            remaining: Duration::from_secs(item.expires_in.min(LEASE_TTL_SECS_MAX)),
            renewals: item.renewals,
        })
    }
}

/// Reads a time as RFC 3339 writes it.
fn parse_time(text: &str) -> Option<SystemTime> {
    let number = |from: usize, to: usize| -> Option<i64> {
        let digits = text.get(from..to).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()))?;
        digits.parse().ok()
    };
    let (year, month, day) = (number(0, 4)?, number(5, 7)?, number(8, 10)?);
    let (hour, minute, second) = (number(11, 13)?, number(14, 16)?, number(17, 19)?);
    let marks = text.bytes().enumerate().take(19).filter(|(_, byte)| !byte.is_ascii_digit());
    let marks: Vec<(usize, u8)> = marks.map(|(at, byte)| (at, byte.to_ascii_uppercase())).collect();
    let good = marks == [(4, b'-'), (7, b'-'), (10, b'T'), (13, b':'), (16, b':')];
    if !good || !(1..=12).contains(&month) || !(1..=31).contains(&day) || hour > 23 || minute > 59 || second > 60 {
        return None;
    }
    let rest = &text[19..];
    let zone = rest.find(['Z', 'z', '+', '-'])?;
    let nanos = match rest[..zone].strip_prefix('.') {
        Some(digits) if digits.bytes().all(|byte| byte.is_ascii_digit()) => format!("{digits:0<9.9}").parse().ok()?,
        None if zone == 0 => 0,
        _ => return None,
    };
    let east = match rest.as_bytes()[zone] {
        b'Z' | b'z' if rest.len() == zone + 1 => 0,
        sign @ (b'+' | b'-') if rest.len() == zone + 6 => {
            let offset = number(19 + zone + 1, 19 + zone + 3)? * 60 + number(19 + zone + 4, 19 + zone + 6)?;
            if sign == b'+' { offset } else { -offset }
        }
        _ => return None,
    };
    // Days since 1970 of a year that begins in March.
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let days = year * 365 + year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400) + (month * 153 + 2) / 5;
    let seconds = (((days + day - 1 - 719_468) * 24 + hour) * 60 + minute - east) * 60 + second;
    SystemTime::UNIX_EPOCH.checked_add(Duration::new(u64::try_from(seconds).ok()?, nanos))
}

/// One change of what is held: a route was granted or became free.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeaseChange {
    /// What was granted or released.
    pub route: String,
    /// The tenant's revision after this change. It orders the changes within one lifetime of the broker.
    pub revision: u64,
    /// Who holds it now; None when it is free.
    pub held: Option<LeaseEntry>,
}

impl LeaseChange {
    pub(crate) fn read(LeaseChanged { revision, change, .. }: LeaseChanged) -> Result<Self, Error> {
        let held = match change {
            Changed::Released(free) => Err(free.route),
            Changed::Held(held) => Ok(LeaseEntry::read(held.item)?),
        };
        let route = held.as_ref().map_or_else(String::clone, |entry| entry.route.clone());
        parse_route(&routes::LEASE, &route).map_err(violation)?;
        Ok(Self { route, revision, held: held.ok() })
    }
}

/// Where a listing continues. It belongs to the session, the selector and the snapshot of its listing, and expires
/// soon.
#[derive(Clone, Debug)]
pub struct Cursor(LeaseCursor);

/// One page of a listing.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Page {
    /// May be empty although another page follows.
    pub items: Vec<LeaseEntry>,
    /// Where the next page begins; None: this was the last one.
    pub cursor: Option<Cursor>,
}

/// A listing that is read page by page, in one session or in whatever sessions a client has.
pub(crate) struct Listing {
    engine: Arc<Engine>,
    session: Option<Arc<Session>>,
    selector: String,
    options: ListOptions,
    after: Option<LeaseCursor>,
    place: Option<OwnedSemaphorePermit>,
    over: bool,
}

impl Listing {
    pub fn new(engine: &Arc<Engine>, session: Option<Arc<Session>>, selector: &str, options: ListOptions) -> Self {
        Self {
            engine: Arc::clone(engine),
            session,
            selector: selector.to_owned(),
            after: options.cursor.clone().map(|cursor| cursor.0),
            options,
            place: None,
            over: false,
        }
    }

    /// Returns the next page and the revision of the snapshot that it is of, None behind the last one. A listing that
    /// fails never starts again by itself (L-69).
    pub async fn next(&mut self) -> Result<Option<(Page, u64)>, Error> {
        if self.over {
            return Ok(None);
        }
        self.over = true; // unless this page has another one behind it
        let engine = Arc::clone(&self.engine);
        let page = engine.operation(operation::LEASE_LIST, &self.selector, async {
            self.options.check()?;
            let limit = self.options.page_size.unwrap_or_default();
            // The broker keeps few snapshots for a session. A program may list inside a loop over a listing, and would
            // wait for its own place (OB-29).
            if self.place.is_none() && self.session.is_some() {
                self.place = Arc::clone(&engine.state::<Leases>().listings).acquire_owned().await.ok();
            }
            let (selector, cursor) = (self.selector.clone(), self.after.clone());
            let request = LeaseListRequest { selector, cursor, limit, ..Default::default() };
            let reply = match &self.session {
                Some(session) => session.exchange(&request).await?,
                None => engine.exchange(&request).await?,
            };
            if let Some(next) = &reply.next {
                check_cursor(self.after.as_ref(), next)?;
            }
            let items = reply.items.into_iter().map(LeaseEntry::read).collect::<Result<_, _>>()?;
            Ok((items, reply.next, reply.live.map_or(0, |live| live.revision)))
        });
        let result = page.await;
        let Ok((items, Some(next), revision)) = result else {
            self.place = None; // before the caller reads it, who may list meanwhile
            return result.map(|(items, _, revision)| Some((Page { items, cursor: None }, revision)));
        };
        self.over = false;
        self.after = Some(next.clone());
        Ok(Some((Page { items, cursor: Some(Cursor(next)) }, revision)))
    }
}

/// Checks that a cursor names the same snapshot as the one before, and that its offset grows (L-69).
fn check_cursor(before: Option<&LeaseCursor>, next: &LeaseCursor) -> Result<(), Error> {
    if before.is_some_and(|before| before.snapshot_id != next.snapshot_id) {
        return Err(violation("a page from another snapshot"));
    }
    if next.offset <= before.map_or(0, |before| before.offset) {
        return Err(violation("the cursor does not advance"));
    }
    Ok(())
}

/// The request for the next page of a listing.
type Reading = Pin<Box<dyn Future<Output = (Result<Option<(Page, u64)>, Error>, Listing)> + Send>>;

fn read(mut listing: Listing) -> Reading {
    Box::pin(async move { (listing.next().await, listing) })
}

/// A listing out of one snapshot. Nothing is sent before it is read: item by item, also as a stream, or page by page.
/// It ends with its first error. A cancelled read loses no item.
pub struct Pager {
    reading: Reading,
    items: std::vec::IntoIter<LeaseEntry>, // the rest of the current page
    cursor: Option<Cursor>,                // of that page
    _client: Arc<Open>,
}

impl Pager {
    pub(crate) fn new(listing: Listing, client: Arc<Open>) -> Self {
        Self { reading: read(listing), items: Vec::new().into_iter(), cursor: None, _client: client }
    }

    /// Returns the next item, or None after the last one.
    ///
    /// # Errors
    ///
    /// The error of a request.
    pub async fn next(&mut self) -> Result<Option<LeaseEntry>, Error> {
        poll_fn(|context| Pin::new(&mut *self).poll_next(context)).await.transpose()
    }

    /// Returns the rest of the current page or else the next page, or None after the last one.
    ///
    /// # Errors
    ///
    /// The error of a request.
    pub async fn next_page(&mut self) -> Result<Option<Page>, Error> {
        if self.items.len() > 0 {
            return Ok(Some(Page { items: self.items.by_ref().collect(), cursor: self.cursor.take() }));
        }
        poll_fn(|context| self.poll_page(context)).await
    }

    fn poll_page(&mut self, context: &mut Context<'_>) -> Poll<Result<Option<Page>, Error>> {
        let (result, listing) = ready!(self.reading.as_mut().poll(context));
        self.reading = read(listing);
        Poll::Ready(Ok(result?.map(|(page, _)| page)))
    }
}

impl Stream for Pager {
    type Item = Result<LeaseEntry, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        while self.items.len() == 0 {
            let Some(page) = ready!(self.poll_page(context))? else { break };
            (self.items, self.cursor) = (page.items.into_iter(), page.cursor);
        }
        Poll::Ready(self.items.next().map(Ok))
    }
}
