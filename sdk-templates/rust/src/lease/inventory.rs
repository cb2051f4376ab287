use std::cmp::Ordering;
use std::iter::from_fn;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use super::list::LeaseEntry;
use crate::base::error::{Error, violation};

/// A lease of an inventory, and when the broker had sent it.
#[derive(Debug)]
pub(crate) struct Item {
    pub entry: LeaseEntry,
    pub seen: Duration,
}

impl Item {
    /// Returns the lease with the time that is left at an instant.
    pub(super) fn aged(&self, now: Duration) -> LeaseEntry {
        let remaining = self.entry.remaining.saturating_sub(now.saturating_sub(self.seen));
        LeaseEntry { remaining, ..self.entry.clone() }
    }

    /// Whether two leases are one acquisition.
    pub(super) fn same_holding(&self, other: &Self) -> bool {
        let (a, b) = (&self.entry, &other.entry);
        a.holder_incarnation == b.holder_incarnation && a.owner_id == b.owner_id && a.acquired_at == b.acquired_at
    }
}

/// Leases in segment order.
pub(crate) type Items = Vec<Arc<Item>>;

/// Puts leases into segment order. Each route comes once.
pub(super) fn sort(items: &mut Items) -> Result<(), Error> {
    items.sort_unstable_by(|a, b| compare_routes(&a.entry.route, &b.entry.route));
    if items.windows(2).any(|pair| pair[0].entry.route == pair[1].entry.route) {
        return Err(violation("a listing with a route twice"));
    }
    Ok(())
}

/// Orders routes segment by segment, each by its bytes.
pub(crate) fn compare_routes(a: &str, b: &str) -> Ordering {
    a.split('/').cmp(b.split('/'))
}

/// Returns the place of a route, or the place that it would have as an error.
pub(crate) fn find(items: &Items, route: &str) -> Result<usize, usize> {
    items.binary_search_by(|item| compare_routes(&item.entry.route, route))
}

/// Returns the leases that two sets do not have in common, by route in segment order.
pub(super) fn differences<'a>(
    before: &'a Items,
    after: &'a Items,
) -> impl Iterator<Item = (Option<&'a Arc<Item>>, Option<&'a Arc<Item>>)> {
    let (mut before, mut after) = (before.iter().peekable(), after.iter().peekable());
    let both = from_fn(move || {
        let order = match (before.peek(), after.peek()) {
            (None, None) => return None,
            (None, _) => Ordering::Greater,
            (_, None) => Ordering::Less,
            (Some(x), Some(y)) => compare_routes(&x.entry.route, &y.entry.route),
        };
        Some((before.next_if(|_| order.is_le()), after.next_if(|_| order.is_ge())))
    });
    both.filter(|pair| !matches!(pair, (Some(x), Some(y)) if Arc::ptr_eq(x, y)))
}

/// An immutable view of the leases that match a selector, in segment order. It is advisory and can be stale at any
/// time: ownership is decided only by acquire, extend and release. A clone is cheap.
#[derive(Clone, Debug)]
pub struct Inventory {
    pub(crate) items: Arc<Items>,
    pub(crate) now: Duration,
    pub(crate) version: u64,
    pub(crate) broker_lifetime: Arc<str>,
    pub(super) taken_at: SystemTime,
    pub(crate) stale: bool,
}

impl Inventory {
    /// Grows by 1 with every change of any lease.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Identity of the broker process that was listed.
    #[must_use]
    pub fn broker_lifetime(&self) -> &str {
        &self.broker_lifetime
    }

    /// Wall clock.
    #[must_use]
    pub fn taken_at(&self) -> SystemTime {
        self.taken_at
    }

    /// Something may have changed since that was not seen.
    #[must_use]
    pub fn is_stale(&self) -> bool {
        self.stale
    }

    /// How many leases there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.items.len()
    }

    /// Whether there is no lease.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Returns the lease of a route, None when it was not held.
    #[must_use]
    pub fn get(&self, route: &str) -> Option<LeaseEntry> {
        find(&self.items, route).ok().map(|place| self.items[place].aged(self.now))
    }

    /// Returns the leases. Remaining times are those at [`taken_at`](Self::taken_at).
    pub fn iter(&self) -> impl Iterator<Item = LeaseEntry> {
        self.items.iter().map(|item| item.aged(self.now))
    }
}
