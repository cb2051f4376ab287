use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::base::codec::{CodecError, Record, push_record};
use crate::base::error::{coded, number_of};
use crate::base::operation::{Message, Request};
use crate::base::pattern::{Pattern, parse_route, parse_selector};
use crate::generated::bounds::{LEASE_LIST_PAGE_DEFAULT, LEASE_LIST_PAGE_MAX};
use crate::generated::errors::Code;
use crate::generated::lease::{
    LeaseAcquireReply, LeaseAcquireRequest, LeaseChange, LeaseChangeHeld, LeaseChangeReleased, LeaseChanged,
    LeaseCursor, LeaseGrantKind, LeaseItem, LeaseListReply, LeaseListRequest, LeaseLivePage, LeaseQueryReply,
    LeaseQueryRequest, LeaseReleaseReply, LeaseReleaseRequest, LeaseRenewReply, LeaseRenewRequest, LeaseSubscribeReply,
    LeaseSubscribeRequest, LeaseUnsubscribeReply, LeaseUnsubscribeRequest,
};
use crate::generated::registry::domain;
use crate::generated::routes;
use crate::generated::session::{CancelOutcome, Cancelled, Correlated, SubEnded};
use crate::lease::inventory::compare_routes;

/// A connected client.
pub(super) struct Peer {
    pub incarnation: u64,
    pub send: Box<dyn Fn(Vec<u8>) + Send + Sync>,
}

impl Peer {
    /// Sends a message that answers no request.
    pub fn push<M: Message>(&self, value: &M) {
        (self.send)(record(M::TYPE, value));
    }
}

pub(super) fn record(kind: u16, value: &impl Record) -> Vec<u8> {
    let mut message = Vec::new();
    push_record(&mut message, kind, &value.encode().expect("the broker writes nothing beyond a bound"));
    message
}

/// A request that is to be answered: once, or a second time behind a wait in line.
#[derive(Clone)]
pub(super) struct Call {
    pub peer: Arc<Peer>,
    pub label: u64,
    pub kind: u16,
}

impl Call {
    fn send(&self, value: &[u8]) {
        let mut message = record(Correlated::TYPE, &Correlated { id: self.label, ..Default::default() });
        push_record(&mut message, self.kind, value);
        (self.peer.send)(message);
    }

    pub fn reply(&self, value: &impl Record) {
        self.send(&value.encode().expect("the broker writes nothing beyond a bound"));
    }

    fn refuse(&self, code: Code, text: &str) {
        self.send(&coded(code, text));
    }

    /// Rejects an operation that this broker lacks. The error response has no code, so no client retries it.
    fn not_implemented(&self) {
        const TEXT: &str =
            "TestBroker does not implement this operation (it serves only leases, notices and RPC): use BrokerProcess";
        let length = u32::try_from(TEXT.len()).unwrap_or_default().to_be_bytes();
        self.send(&[&[crate::generated::session::CODED_STATUS][..], &length, TEXT.as_bytes()].concat());
    }
}

#[derive(Clone)]
struct Owner {
    peer: Arc<Peer>,
    id: String,
}

impl Owner {
    fn is(&self, call: &Call, id: &str) -> bool {
        Arc::ptr_eq(&self.peer, &call.peer) && self.id == id
    }
}

#[derive(Clone)]
struct Holding {
    owner: Owner,
    item: LeaseItem,
    token: u64,
    expiry: Duration,
}

struct Waiter {
    owner: Owner,
    route: String,
    ttl: u64,
    token: u64,
    deadline: Duration,
    calls: Vec<Call>, // that have joined it
}

struct Registration {
    peer: Arc<Peer>,
    pattern: Pattern,
    id: u64,
}

struct Listing {
    peer: Arc<Peer>,
    selector: String,
    revision: u64,
    items: Vec<LeaseItem>,
    offset: usize,
}

/// The leases of one lifetime of a broker, by the rules of docs/protocol/lease.md.
#[derive(Default)]
pub(super) struct Leases {
    held: BTreeMap<String, Holding>,
    waiters: Vec<Waiter>,
    registrations: Vec<Registration>,
    listings: BTreeMap<u64, Listing>,
    revision: u64,
    numbers: u64, // of fencing tokens, registrations and snapshots
    now: Duration,
    wall: Option<SystemTime>,
}

impl Leases {
    fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    /// When the next lease or wait ends.
    pub fn next(&self) -> Option<Duration> {
        let expiries = self.held.values().map(|held| held.expiry);
        expiries.chain(self.waiters.iter().map(|waiter| waiter.deadline)).min()
    }

    /// Ends what is over at an instant.
    pub fn settle(&mut self, now: Duration, wall: SystemTime) {
        (self.now, self.wall) = (now, Some(wall));
        while let Some(place) = self.waiters.iter().position(|waiter| waiter.deadline <= now) {
            let waiter = self.waiters.remove(place);
            waiter.calls.iter().for_each(|call| call.refuse(Code::LeaseTimeout, "Timeout"));
        }
        while let Some(route) = self.held.iter().find(|(_, held)| held.expiry <= now).map(|(route, _)| route.clone()) {
            self.end(&route);
        }
    }

    /// Executes a request. An error is one that no SDK makes.
    pub fn execute(&mut self, peer: &Arc<Peer>, label: u64, kind: u16, value: &[u8]) -> Result<(), CodecError> {
        let call = Call { peer: Arc::clone(peer), label, kind };
        match kind {
            LeaseAcquireRequest::TYPE => self.acquire(call, LeaseAcquireRequest::decode(value)?),
            LeaseRenewRequest::TYPE => {
                let LeaseRenewRequest { route, owner_id, fencing_token, ttl, .. } = Record::decode(value)?;
                let expiry = self.now + Duration::from_secs(ttl);
                if let Some(held) = self.named(&call, &route, &owner_id, fencing_token) {
                    held.expiry = expiry;
                    held.item.renewals += 1;
                    call.reply(&LeaseRenewReply { fencing_token, ..Default::default() });
                }
            }
            LeaseReleaseRequest::TYPE => {
                let LeaseReleaseRequest { route, owner_id, fencing_token, .. } = Record::decode(value)?;
                if !self.held.contains_key(&route) {
                    call.reply(&LeaseReleaseReply::default());
                } else if self.named(&call, &route, &owner_id, fencing_token).is_some() {
                    call.reply(&LeaseReleaseReply::default());
                    self.end(&route);
                }
            }
            LeaseQueryRequest::TYPE => {
                let LeaseQueryRequest { route, .. } = Record::decode(value)?;
                let held = self.held.get(&route);
                let waiting = self.waiters.iter().filter(|waiter| waiter.route == route).count();
                call.reply(&LeaseQueryReply {
                    held: held.is_some(),
                    owner_id: held.map(|held| held.owner.id.clone()),
                    ttl_remaining: held.map(|held| held.expiry.saturating_sub(self.now).as_secs()),
                    pending_waiters: u32::try_from(waiting).unwrap_or_default(),
                    ..Default::default()
                });
            }
            LeaseSubscribeRequest::TYPE => {
                let LeaseSubscribeRequest { selector, .. } = Record::decode(value)?;
                let id = self.number();
                let mine = |one: &&Registration| Arc::ptr_eq(&one.peer, peer) && one.pattern.text == selector;
                let subscription_id = self.registrations.iter().find(mine).map_or(id, |one| one.id);
                if let (true, Ok(pattern)) = (subscription_id == id, parse_selector(&routes::LEASE, &selector)) {
                    self.registrations.push(Registration { peer: Arc::clone(peer), pattern, id });
                }
                call.reply(&LeaseSubscribeReply { subscription_id, ..Default::default() });
            }
            LeaseUnsubscribeRequest::TYPE => {
                let LeaseUnsubscribeRequest { selector, .. } = Record::decode(value)?;
                self.registrations.retain(|one| !Arc::ptr_eq(&one.peer, peer) || one.pattern.text != selector);
                call.reply(&LeaseUnsubscribeReply::default());
            }
            LeaseListRequest::TYPE => self.list(&call, LeaseListRequest::decode(value)?),
            _ if label == 0 => return Err(CodecError { problem: "unknown type", offset: 0 }),
            _ => call.not_implemented(),
        }
        Ok(())
    }

    /// Gives up a request that waits (W-70 to W-75).
    pub fn cancel(&mut self, peer: &Arc<Peer>, correlation_id: u64) {
        let mut outcome = CancelOutcome::AlreadyCompleted;
        for waiter in self.waiters.iter_mut().filter(|waiter| Arc::ptr_eq(&waiter.owner.peer, peer)) {
            waiter.calls.retain(|call| {
                if call.label == correlation_id {
                    call.refuse(Code::RequestCancelled, "cancelled");
                    outcome = CancelOutcome::Cancelled;
                }
                call.label != correlation_id
            });
        }
        self.waiters.retain(|waiter| !waiter.calls.is_empty());
        peer.push(&Cancelled { correlation_id, outcome, ..Default::default() });
    }

    /// Ends everything that belongs to a session (L-80).
    pub fn leave(&mut self, peer: &Arc<Peer>) {
        self.waiters.retain(|waiter| !Arc::ptr_eq(&waiter.owner.peer, peer));
        self.registrations.retain(|one| !Arc::ptr_eq(&one.peer, peer));
        self.listings.retain(|_, one| !Arc::ptr_eq(&one.peer, peer));
        let held = self.held.iter().filter(|(_, held)| Arc::ptr_eq(&held.owner.peer, peer));
        for route in held.map(|(route, _)| route.clone()).collect::<Vec<_>>() {
            self.end(&route);
        }
    }

    /// Ends the registrations of a session, as it happens to a client that does not read (W-68).
    pub fn end_registrations(&mut self, peer: &Arc<Peer>) {
        self.registrations.retain(|one| {
            let hit = Arc::ptr_eq(&one.peer, peer);
            if hit {
                let (code, reason) = (number_of(Code::SubSlowConsumer), String::new());
                peer.push(&SubEnded {
                    domain: domain::LEASE,
                    subscription_id: one.id,
                    code,
                    dropped: 0,
                    reason,
                    ..Default::default()
                });
            }
            !hit
        });
    }

    fn acquire(&mut self, call: Call, request: LeaseAcquireRequest) {
        let LeaseAcquireRequest { route, owner_id, ttl, wait, .. } = request;
        let owner = Owner { peer: Arc::clone(&call.peer), id: owner_id };
        let Some(held) = self.held.get(&route) else {
            let token = self.number();
            return self.grant(route, owner, ttl, token, &[call]);
        };
        if held.owner.is(&call, &owner.id) {
            return call.reply(&LeaseAcquireReply {
                kind: LeaseGrantKind::AlreadyHeld,
                fencing_token: held.token,
                ..Default::default()
            });
        }
        let wait = Duration::from_secs(wait.unwrap_or_default().into());
        if wait.is_zero() {
            return call.refuse(Code::LeaseHeld, &format!("HeldByOther: {}", held.owner.id));
        }
        let joined = self.waiters.iter_mut().find(|waiter| waiter.route == route && waiter.owner.is(&call, &owner.id));
        if let Some(waiter) = joined {
            call.reply(&LeaseAcquireReply {
                kind: LeaseGrantKind::AlreadyQueued,
                fencing_token: waiter.token,
                ..Default::default()
            });
            return waiter.calls.push(call);
        }
        let token = self.number();
        call.reply(&LeaseAcquireReply { kind: LeaseGrantKind::Queued, fencing_token: token, ..Default::default() });
        self.waiters.push(Waiter { owner, route, ttl, token, deadline: self.now + wait, calls: vec![call] });
    }

    fn grant(&mut self, route: String, owner: Owner, ttl: u64, token: u64, calls: &[Call]) {
        let item = LeaseItem {
            route: route.clone(),
            owner_id: owner.id.clone(),
            holder_incarnation: owner.peer.incarnation,
            acquired_at: date(self.wall.unwrap_or(UNIX_EPOCH)),
            expires_in: ttl,
            renewals: 0,
            ..Default::default()
        };
        let expiry = self.now + Duration::from_secs(ttl);
        self.held.insert(route, Holding { owner, item: item.clone(), token, expiry });
        let reply = LeaseAcquireReply { kind: LeaseGrantKind::Acquired, fencing_token: token, ..Default::default() };
        for call in calls {
            call.reply(&reply);
        }
        self.notify(LeaseChange::Held(LeaseChangeHeld { item, ..Default::default() }));
    }

    /// Ends a lease, and gives its route to the next in line (L-31, L-45).
    fn end(&mut self, route: &str) {
        self.held.remove(route);
        self.notify(LeaseChange::Released(LeaseChangeReleased { route: route.to_owned(), ..Default::default() }));
        if let Some(place) = self.waiters.iter().position(|waiter| waiter.route == route) {
            let Waiter { owner, route, ttl, token, calls, .. } = self.waiters.remove(place);
            self.grant(route, owner, ttl, token, &calls);
        }
    }

    /// Returns the lease that a request names, or refuses it (L-40 to L-43).
    fn named(&mut self, call: &Call, route: &str, owner: &str, token: u64) -> Option<&mut Holding> {
        let Some(held) = self.held.get_mut(route).filter(|held| held.owner.is(call, owner)) else {
            call.refuse(Code::LeaseNotFound, "NotHeld");
            return None;
        };
        if held.token != token {
            call.refuse(Code::LeaseInvalidFence, "Fenced");
            return None;
        }
        Some(held)
    }

    /// Counts a change of the held set, and sends it to every registration that matches (LI-01, LI-05).
    fn notify(&mut self, change: LeaseChange) {
        self.revision += 1;
        let route = match &change {
            LeaseChange::Released(free) => &free.route,
            LeaseChange::Held(held) => &held.item.route,
        };
        let segments = parse_route(&routes::LEASE, route).unwrap_or_default();
        for one in self.registrations.iter().filter(|one| one.pattern.matches(&segments)) {
            one.peer.push(&LeaseChanged {
                subscription_id: one.id,
                revision: self.revision,
                change: change.clone(),
                ..Default::default()
            });
        }
    }

    /// Sends a page of what was held when the first page was asked for (L-51, L-53, L-58).
    fn list(&mut self, call: &Call, request: LeaseListRequest) {
        let LeaseListRequest { selector, cursor, limit, .. } = request;
        let id = cursor.as_ref().map_or_else(|| self.number(), |cursor| cursor.snapshot_id);
        let listing =
            if cursor.is_none() { Some(self.capture(call, selector.clone())) } else { self.listings.remove(&id) };
        let offset = cursor.map_or(0, |cursor| cursor.offset as usize);
        let bound =
            |one: &Listing| Arc::ptr_eq(&one.peer, &call.peer) && one.selector == selector && one.offset == offset;
        let Some(mut listing) = listing.filter(bound) else {
            return call.refuse(Code::LeaseInvalidListCursor, "InvalidListCursor: unknown snapshot");
        };
        let limit = if limit == 0 { LEASE_LIST_PAGE_DEFAULT } else { u64::from(limit).min(LEASE_LIST_PAGE_MAX) };
        let end = listing.items.len().min(offset + usize::try_from(limit).unwrap_or_default());
        let items = listing.items[offset..end].to_vec();
        let live = Some(LeaseLivePage { revision: listing.revision, ..Default::default() });
        let next = (end < listing.items.len()).then(|| LeaseCursor {
            snapshot_id: id,
            offset: u32::try_from(end).unwrap_or_default(),
            ..Default::default()
        });
        if next.is_some() {
            listing.offset = end;
            self.listings.insert(id, listing);
        }
        call.reply(&LeaseListReply { items, next, live, ..Default::default() });
    }

    fn capture(&self, call: &Call, selector: String) -> Listing {
        let pattern = parse_selector(&routes::LEASE, &selector).ok();
        let matches = |route: &str| {
            let segments = parse_route(&routes::LEASE, route).unwrap_or_default();
            pattern.as_ref().is_some_and(|pattern| pattern.matches(&segments))
        };
        let found = self.held.values().filter(|held| matches(&held.item.route));
        let left = |held: &Holding| held.expiry.saturating_sub(self.now).as_secs();
        let mut items: Vec<_> = found.map(|held| LeaseItem { expires_in: left(held), ..held.item.clone() }).collect();
        items.sort_by(|a, b| compare_routes(&a.route, &b.route));
        Listing { peer: Arc::clone(&call.peer), selector, revision: self.revision, items, offset: 0 }
    }
}

/// Writes a time of day as RFC 3339 does.
pub(super) fn date(time: SystemTime) -> String {
    let ms = time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    // Days since the first of March of the year 0, in eras of 400 years.
    let days = ms / 86_400_000 + 719_468;
    let (era, day) = (days / 146_097, days % 146_097);
    let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    let (day, month) = (day - (153 * month + 2) / 5 + 1, if month < 10 { month + 3 } else { month - 9 });
    let year = era * 400 + year + u128::from(month <= 2);
    let (hour, minute, second) = (ms / 3_600_000 % 24, ms / 60_000 % 60, ms / 1000 % 60);
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{:03}Z", ms % 1000)
}
