//! The messages that an outbox holds, and what became of the others. Nothing here sends or waits.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::outbox::OutboxCounts;
use crate::base::clock::random;
use crate::base::error::{Error, failure, invalid};
use crate::durable::levels::Level;
use crate::generated::bounds::{QUEUE_BATCH_MAX, QUEUE_KEY_MS};
use crate::generated::errors::{Code, Outcome};
use crate::generated::options::OutboxOptions;
use crate::generated::queue::{QueueEnqueueBatchRequest, QueueEntry, QueueFile};
use crate::transfer::bodies::LargeBody;

/// How long a key may be unused. An older one could expire during a short outage.
const KEY_IDLE: Duration = Duration::from_millis(QUEUE_KEY_MS / 4);

/// A large body, and the list `files` that names it.
pub(super) type Large = (Arc<[LargeBody]>, Option<Vec<QueueFile>>);

pub(super) struct Message {
    pub entry: QueueEntry,
    pub large: Option<Large>,
    /// What it counts for `max_bytes`.
    pub bytes: usize,
    /// What it adds to a request.
    pub encoded: usize,
}

/// Consecutive messages that share a sequence, so that the broker stores them once however often they are sent.
pub(super) struct Batch {
    count: usize,
    pub sequence: u64,
    /// When it was first sent without being rejected. From then on it may be in the queue.
    pub doubtful_since: Option<Duration>,
}

#[derive(Default)]
pub(super) struct OutboxBatches {
    /// The oldest of them are in batches.
    messages: VecDeque<Message>,
    pub batches: VecDeque<Batch>,
    bytes: usize,
    key: u128,
    next_sequence: u64,
    /// When a batch with this key last reached the outbox's level.
    finished_at: Option<Duration>,
    /// The number of the latest message.
    pub numbered: u64,
    /// The highest numbers that were accepted, and that have reached the outbox's level.
    accepted: u64,
    finished: u64,
    /// From the first to the last message that the running outbox has counted as unknown.
    unknown: Option<RangeInclusive<u64>>,
    /// The highest number that may have been stored under an earlier key, or when the outbox ended.
    doubted: u64,
    pub counts: OutboxCounts,
    /// The client's number of messages for which a close would fail, which all of its outboxes share.
    at_risk: Arc<AtomicU64>,
    /// How many of those this outbox has abandoned.
    uncounted: u64,
    /// The outbox has a task.
    pub sending: bool,
    pub draining: bool,
    pub ended: Option<Error>,
}

pub(super) fn request(route: &str, key: u128, sequence: u64, entries: Vec<QueueEntry>) -> QueueEnqueueBatchRequest {
    let (key, sequence) = (Some(format!("{key:032x}")), Some(sequence));
    QueueEnqueueBatchRequest {
        route: route.to_owned(),
        entries,
        key,
        sequence,
        buffered: Some(true),
        ..Default::default()
    }
}

fn random_key() -> u128 {
    u128::from(random()) << u64::BITS | u128::from(random())
}

impl OutboxBatches {
    pub fn new(at_risk: Arc<AtomicU64>) -> Self {
        Self { key: random_key(), at_risk, ..Self::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub fn has_room(&self, message: &Message, options: &OutboxOptions) -> bool {
        self.is_empty() || self.messages.len() < options.max_messages && self.bytes + message.bytes <= options.max_bytes
    }

    pub fn add(&mut self, message: Message) -> u64 {
        self.bytes += message.bytes;
        self.messages.push_back(message);
        self.at_risk.fetch_add(1, Ordering::Relaxed);
        self.numbered += 1;
        self.numbered
    }

    /// The number of the latest message that is not held any more.
    pub fn released(&self) -> u64 {
        self.numbered - self.messages.len() as u64
    }

    /// How many messages the first so many batches have.
    fn count(&self, batches: usize) -> usize {
        self.batches.iter().take(batches).map(|batch| batch.count).sum()
    }

    /// Returns the request of a batch. The batch after the last one is formed of messages up to a number, whose
    /// entries take at most so many bytes. None if there are no such messages.
    pub fn batch(
        &mut self,
        route: &str,
        index: usize,
        up_to: u64,
        room: usize,
    ) -> Option<(QueueEnqueueBatchRequest, Option<Large>)> {
        let start = self.count(index);
        if index >= self.batches.len() {
            let wanted = up_to.saturating_sub(self.released() + start as u64).min(QUEUE_BATCH_MAX);
            let mut waiting = self.messages.range(start..).take(usize::try_from(wanted).unwrap_or(usize::MAX));
            let first = waiting.next()?;
            let mut size = first.encoded;
            let further = waiting.take_while(|next| {
                size += next.encoded;
                first.large.is_none() && next.large.is_none() && size <= room
            });
            self.batches.push_back(Batch {
                count: 1 + further.count(),
                sequence: self.next_sequence,
                doubtful_since: None,
            });
            self.next_sequence += 1;
        }
        let batch = &self.batches[index];
        let entries = self.messages.range(start..start + batch.count).map(|message| message.entry.clone());
        Some((request(route, self.key, batch.sequence, entries.collect()), self.messages[start].large.clone()))
    }

    /// Notes that the broker has accepted the first so many batches.
    pub fn accept(&mut self, batches: usize) {
        if self.ended.is_none() {
            self.accepted = self.accepted.max(self.released() + self.count(batches) as u64);
        }
    }

    /// Forgets the first so many batches, which have reached the outbox's level.
    pub fn finish(&mut self, batches: usize, level: Level, now: Duration) {
        if self.ended.is_some() {
            return;
        }
        let count = self.remove(batches);
        self.finished = self.released();
        self.finished_at = Some(now);
        if level == Level::Accepted {
            self.counts.accepted += count;
        } else {
            self.counts.stored += count;
        }
    }

    /// Removes the first so many batches, and returns how many messages they had.
    fn remove(&mut self, batches: usize) -> u64 {
        let count = self.count(batches);
        self.batches.drain(..batches);
        self.bytes -= self.messages.drain(..count).map(|message| message.bytes).sum::<usize>();
        self.at_risk.fetch_sub(count as u64, Ordering::Relaxed);
        count as u64
    }

    /// Halves a batch that the broker has rejected with `queue.full`, and renumbers the later ones. False: it has one
    /// message, or may be stored.
    pub fn halve(&mut self, index: usize, full: &Error) -> bool {
        // Only a queue's own limits are checked after the key, and so prove that the batch is no duplicate.
        let unstored = |batch: &Batch| batch.doubtful_since.is_none() || full.text().starts_with("queue_");
        let Some(batch) = self.batches.get_mut(index).filter(|batch| batch.count > 1 && unstored(batch)) else {
            return false;
        };
        let second = Batch { count: batch.count - batch.count / 2, ..*batch };
        batch.count /= 2;
        self.batches.insert(index + 1, second);
        for later in self.batches.range_mut(index + 1..) {
            later.sequence += 1;
        }
        self.next_sequence += 1;
        true
    }

    /// How many batches may be stored. They are the oldest, because a round stops at its first error.
    fn doubtful(&self) -> usize {
        self.batches.iter().take_while(|batch| batch.doubtful_since.is_some()).count()
    }

    /// Remembers that the messages of the doubtful batches may be stored, and returns how many they are.
    fn note_doubtful(&mut self) -> u64 {
        let count = self.count(self.doubtful()) as u64;
        if count > 0 {
            self.doubted = self.doubted.max(self.released() + count);
        }
        count
    }

    /// Takes a new key for all messages, and returns how many of them may then be stored twice.
    pub fn resend_doubtful(&mut self) -> u64 {
        let count = self.note_doubtful();
        self.counts.resent += count;
        self.renew_key();
        count
    }

    /// Takes a new key for the messages that are surely not stored, and returns how many others became unknown.
    pub fn drop_doubtful(&mut self) -> u64 {
        let first = self.unknown.as_ref().map_or(self.released() + 1, |range| *range.start());
        let count = self.remove(self.doubtful());
        self.counts.unknown += count;
        if count > 0 {
            self.unknown = Some(first..=self.released());
        }
        self.renew_key();
        count
    }

    fn renew_key(&mut self) {
        self.batches.clear();
        self.key = random_key();
        self.next_sequence = 0;
        self.finished_at = None;
    }

    /// Replaces a key that has been idle, unless the broker may have a batch that would then be stored twice.
    pub fn renew_idle_key(&mut self, now: Duration) {
        let idle = self.finished_at.is_some_and(|at| now.saturating_sub(at) > KEY_IDLE);
        if idle && self.batches.front().is_none_or(|batch| batch.doubtful_since.is_none()) {
            self.renew_key();
        }
    }

    /// Ends the outbox, and returns how many messages became unknown and unsent.
    pub fn end(&mut self, error: Error) -> (u64, u64) {
        self.ended.get_or_insert(error);
        self.note_doubtful();
        let unknown = self.doubted.saturating_sub(self.released());
        let unsent = std::mem::take(&mut self.messages).len() as u64 - unknown;
        self.batches.clear();
        self.counts.unknown += unknown;
        self.counts.unsent += unsent;
        self.uncounted += unknown + unsent;
        (unknown, unsent)
    }

    /// Returns the counts for a drain. The program then knows of the abandoned messages, so no close fails for them.
    pub fn report(&mut self) -> OutboxCounts {
        self.at_risk.fetch_sub(std::mem::take(&mut self.uncounted), Ordering::Relaxed);
        self.counts
    }

    /// Returns the result of a wait, or None if the message may yet reach the level.
    pub fn reached(&self, number: u64, level: Level) -> Option<Result<(), Error>> {
        if number == 0 {
            return Some(Err(failure(Code::RequestOverload, "the message was dropped, because the outbox was full")));
        }
        if number > self.numbered {
            return Some(Err(invalid(format!("no message has the number {number}"))));
        }
        if self.unknown.as_ref().is_some_and(|range| range.contains(&number)) {
            let text = "the broker was away for too long to tell whether it has the message";
            return Some(Err(failure(Code::ConnLost, text).but(Outcome::Unknown)));
        }
        if number <= if level == Level::Accepted { self.accepted } else { self.finished } {
            return Some(Ok(()));
        }
        self.ended.clone().map(|error| Err(if number <= self.doubted { error.but(Outcome::Unknown) } else { error }))
    }
}
