//! Builds a commit across domains.

use crate::base::codec::Record;
use crate::base::error::{Error, invalid};
use crate::base::pattern::Grammar;
use crate::core::method::{encode_route, unless_zero};
use crate::core::options::options;
use crate::durable::headers::encode_headers;
use crate::generated::commit::{
    CommitFence, CommitFile, CommitParent, CommitPart, CommitPartAppend, CommitPartCheck, CommitPartIncrement,
    CommitPartInsert, CommitPartPut, CommitPartRemove, CommitPartSend,
};
use crate::generated::methods::{QueueEntry, QueueParent, encode_queue_entry, send_part};
use crate::generated::options::{
    CommitAppendOptions, CommitDeleteOptions, CommitIncrementOptions, CommitInsertOptions, CommitPutOptions,
};
use crate::generated::routes;
use crate::kv::entry::{check_sizes, encode_ttl};
use crate::lease::handle::Lease;
use crate::stream::entry::{StreamEntry, StreamEntryWithHeaders};
use crate::transfer::attachment::Attachment;
use crate::transfer::bodies::{File, Files, Item, SMALL_BODY};

/// Changes to keyspaces, streams and queues that take effect together or not at all. Apply it with
/// [`Client::commit`](crate::Client::commit) or [`QueueMessage::commit`](crate::QueueMessage::commit).
///
/// Building sends nothing and cannot fail: an invalid part is `config.invalid` when the commit is applied. A commit has
/// at most 256 parts (`commit_parts_max`) and 4 MiB, not counting bodies and values above 32 KiB, and names each key
/// at most once.
#[derive(Clone, Debug, Default)]
pub struct Commit {
    pub(super) parts: Vec<Result<CommitPart, Error>>,
    pub(super) fence: Option<Result<CommitFence, Error>>,
    pub(super) attachments: Option<Vec<CommitFile>>,
}

/// The options of [`Commit::send_with`].
#[derive(Clone, Debug, Default)]
pub struct CommitSendOptions {
    after: Vec<usize>,
    parent: Option<QueueParent>,
    allow_failure: bool,
}

options!(CommitSendOptions {
    /// The indexes of earlier sends with the same parent, counting all parts from 0. The job is delivered once those
    /// have completed, and reads their results as its step `after`. By default it waits for none.
    after: impl Into<Vec<usize>>,
    /// Makes the job a child, with the parent that a flow's `send` passes to its function. Sends with the same parent
    /// form one step. The default is no parent.
    parent: impl Into<Option<QueueParent>>,
    /// Counts dead and cancelled jobs of either step as ended. By default the waiting job becomes a dead letter too.
    allow_failure: bool,
});

impl Commit {
    /// Returns a commit without parts.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the value of a key. The part's result is the key's new version.
    #[must_use]
    pub fn put(
        self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        options: CommitPutOptions,
    ) -> Self {
        let (key, value) = (key.as_ref().to_vec(), value.as_ref().to_vec());
        self.with_part(&routes::KV, route.as_ref(), |route| {
            options.check()?;
            let ttl = encode_ttl(options.ttl);
            Ok(CommitPart::Put(CommitPartPut {
                route,
                key,
                value,
                ttl,
                if_version: options.if_version,
                ..Default::default()
            }))
        })
    }

    /// Sets the value of a key that must be absent. The part's result is the key's version.
    #[must_use]
    pub fn insert(
        self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        options: CommitInsertOptions,
    ) -> Self {
        let (key, value) = (key.as_ref().to_vec(), value.as_ref().to_vec());
        self.with_part(&routes::KV, route.as_ref(), |route| {
            options.check()?;
            let ttl = encode_ttl(options.ttl);
            Ok(CommitPart::Insert(CommitPartInsert { route, key, value, ttl, ..Default::default() }))
        })
    }

    /// Removes a key, if it is present. The part's result is 0.
    #[must_use]
    pub fn delete(self, route: impl AsRef<str>, key: impl AsRef<[u8]>, options: CommitDeleteOptions) -> Self {
        let key = key.as_ref().to_vec();
        self.with_part(&routes::KV, route.as_ref(), |route| {
            Ok(CommitPart::Remove(CommitPartRemove {
                route,
                key,
                if_version: options.if_version,
                ..Default::default()
            }))
        })
    }

    /// Requires that a key has a version, or with 0 that it is absent. The part's result is that version.
    #[must_use]
    pub fn check(self, route: impl AsRef<str>, key: impl AsRef<[u8]>, version: u64) -> Self {
        let key = key.as_ref().to_vec();
        self.with_part(&routes::KV, route.as_ref(), |route| {
            Ok(CommitPart::Check(CommitPartCheck { route, key, version, ..Default::default() }))
        })
    }

    /// Adds a number to a key, as [`KvClient::increment`](crate::KvClient::increment) does. The part's result is the
    /// new value in two's complement: read it with `result as i64` if it can be negative.
    #[must_use]
    pub fn increment(
        self,
        route: impl AsRef<str>,
        key: impl AsRef<[u8]>,
        amount: i64,
        options: CommitIncrementOptions,
    ) -> Self {
        let key = key.as_ref().to_vec();
        self.with_part(&routes::KV, route.as_ref(), |route| {
            options.check()?;
            let ttl = encode_ttl(options.ttl);
            Ok(CommitPart::Increment(CommitPartIncrement { route, key, amount, ttl, ..Default::default() }))
        })
    }

    /// Appends a record to a stream. The part's result is the record's offset.
    #[must_use]
    pub fn append(self, route: impl AsRef<str>, entry: StreamEntry, options: CommitAppendOptions) -> Self {
        self.append_with_headers(route, entry.into(), options)
    }

    /// As [`append`](Self::append), for a record that has [headers](StreamEntry::headers).
    #[must_use]
    pub fn append_with_headers(
        self,
        route: impl AsRef<str>,
        entry: StreamEntryWithHeaders,
        options: CommitAppendOptions,
    ) -> Self {
        let StreamEntryWithHeaders { entry, headers } = entry;
        self.with_part(&routes::STREAM, route.as_ref(), |route| {
            Ok(CommitPart::Append(CommitPartAppend {
                route,
                body: entry.body,
                metadata: entry.metadata,
                discriminator: entry.r#type,
                expected_offset: options.expected_offset,
                headers: encode_headers(headers),
                ..Default::default()
            }))
        })
    }

    /// Sends a message to a queue. The part's result is the message's ID.
    #[must_use]
    pub fn send(self, route: impl AsRef<str>, entry: QueueEntry) -> Self {
        self.send_with(route, entry, CommitSendOptions::default())
    }

    /// As [`send`](Self::send), for a job of a flow. Neither it nor a job that it waits for may have a unique key.
    #[must_use]
    pub fn send_with(self, route: impl AsRef<str>, entry: QueueEntry, options: CommitSendOptions) -> Self {
        let index = |index| u32::try_from(index).map_err(|_| invalid(format!("after: no part has the index {index}")));
        let parent = |of: QueueParent| CommitParent { route: of.route, id: of.id, step: of.step, ..Default::default() };
        self.with_part(&routes::QUEUE, route.as_ref(), |route| {
            Ok(CommitPart::Send(CommitPartSend {
                route,
                after: unless_zero(options.after.into_iter().map(index).collect::<Result<_, _>>()?),
                parent: options.parent.map(parent),
                allow_failure: unless_zero(options.allow_failure),
                ..send_part(encode_queue_entry(entry)?)
            }))
        })
    }

    /// Gives an attachment to the part that was added last, which must be a put, insert, append or send.
    #[must_use]
    pub fn attach(mut self, attachment: Attachment) -> Self {
        let Some(index) = self.parts.len().checked_sub(1) else {
            self.parts.push(Err(invalid("an attachment needs a part before it").of_part(0, "")));
            return self;
        };
        let Ok(part) = &mut self.parts[index] else { return self };
        if part_body(part).is_some() && Files::of(self.attachments.as_ref(), index).attachment.is_none() {
            self.attachments.get_or_insert_default().push(File::new(index, false, attachment));
        } else {
            let error = invalid("only a put, insert, append or send takes an attachment, and only one");
            self.parts[index] = Err(error.of_part(index, part.route()));
        }
        self
    }

    /// Commits only while this lease is held, and otherwise fails with `commit.fenced`. A commit has one fence, so a
    /// later call replaces it.
    #[must_use]
    pub fn fence(self, lease: &Lease) -> Self {
        self.fence_token(lease.route(), lease.fencing_token(), lease.broker_lifetime())
    }

    /// As [`fence`](Self::fence), for a program that has only the [`Lease::fencing_token`] and
    /// [`Lease::broker_lifetime`] of the lease.
    #[must_use]
    pub fn fence_token(mut self, route: impl AsRef<str>, fencing_token: u64, broker_lifetime: impl AsRef<str>) -> Self {
        let fence = encode_route(&routes::LEASE, route.as_ref().to_owned()).and_then(|route| {
            Ok(CommitFence {
                route,
                fencing_token,
                broker_lifetime_id: encode_lifetime(broker_lifetime.as_ref())?,
                ..Default::default()
            })
        });
        self.fence = Some(fence.map_err(|error| invalid(format!("fence: {}", error.text()))));
        self
    }

    /// Returns the valid sends, each with the index of its part.
    pub(crate) fn sends(&self) -> impl Iterator<Item = (usize, &CommitPartSend)> {
        self.parts.iter().enumerate().filter_map(|(index, part)| match part {
            Ok(CommitPart::Send(send)) => Some((index, send)),
            _ => None,
        })
    }

    /// Adds a part, or the reason why it is invalid.
    fn with_part(
        mut self,
        grammar: &'static Grammar,
        route: &str,
        build: impl FnOnce(String) -> Result<CommitPart, Error>,
    ) -> Self {
        let part = encode_route(grammar, route.to_owned()).and_then(build);
        // Whether a large body is valid depends on the broker, so its part is checked when the commit is applied.
        let part = part.and_then(|mut part| {
            let is_large = part_body(&mut part).is_some_and(|item| item.body.len() > SMALL_BODY);
            if is_large { Ok(part) } else { check_part(&part).map(|()| part) }
        });
        let index = self.parts.len();
        self.parts.push(part.map_err(|error| error.of_part(index, route)));
        self
    }
}

pub(super) fn check_part(part: &CommitPart) -> Result<(), Error> {
    match part {
        CommitPart::Put(part) => check_sizes(&part.route, &part.key, &part.value)?,
        CommitPart::Insert(part) => check_sizes(&part.route, &part.key, &part.value)?,
        CommitPart::Remove(part) => check_sizes(&part.route, &part.key, &[])?,
        CommitPart::Check(part) => check_sizes(&part.route, &part.key, &[])?,
        CommitPart::Increment(part) => check_sizes(&part.route, &part.key, &[])?,
        _ => {}
    }
    part.encode().map(drop).map_err(invalid)
}

pub(super) fn part_body(part: &mut CommitPart) -> Option<Item<'_>> {
    let headers = if matches!(part, CommitPart::Append(_)) { part.later_size() } else { 0 };
    match part {
        CommitPart::Put(part) => Some(Item::value(&part.route, &part.key, &mut part.value)),
        CommitPart::Insert(part) => Some(Item::value(&part.route, &part.key, &mut part.value)),
        CommitPart::Append(part) => Some(Item::record(&part.route, &part.metadata, headers, &mut part.body)),
        CommitPart::Send(part) => Some(Item::message(&part.route, &mut part.body)),
        _ => None,
    }
}

fn encode_lifetime(text: &str) -> Result<[u8; 16], Error> {
    let is_hex = text.len() == 32 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
    let number = u128::from_str_radix(text, 16).ok().filter(|_| is_hex);
    number.map(u128::to_be_bytes).ok_or_else(|| invalid("broker_lifetime must be 32 hexadecimal digits"))
}
