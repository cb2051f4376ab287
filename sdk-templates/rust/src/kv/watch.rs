//! Follows the keys of a prefix by their changes (K-37).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::client::{KvChange, KvClient, KvPair};
use crate::base::channel::Output;
use crate::base::error::{Error, closed, failure, invalid, subscription_lost};
use crate::base::operation::Request;
use crate::core::engine::Engine;
use crate::generated::bounds::{KV_WAIT_MS_MAX, OBS_VIEW_ITEMS_MAX};
use crate::generated::errors::Code;
use crate::generated::kv::{KvChangesReply, KvChangesRequest};
use crate::generated::names::{SubscriptionLostReason, operation};
use crate::generated::options::ScanOptions;
use crate::transfer::attachment::Attachment;
use crate::transfer::bodies::{Files, whole_body};

type Value = (Vec<u8>, Option<Attachment>);
type Values = BTreeMap<Vec<u8>, Value>;
/// Keys with their new values. None: the key is absent.
type States = BTreeMap<Vec<u8>, Option<Value>>;

pub(super) struct Watch {
    kv: KvClient,
    route: String,
    prefix: Vec<u8>,
    out: Output<Vec<KvChange>>,
    /// What the reader has been told. None: nothing yet.
    view: Option<Values>,
    /// What pages have reported since. They are applied with the last one, because a page can split a transaction.
    pending: States,
}

impl Watch {
    pub fn new(kv: KvClient, route: String, prefix: Vec<u8>, out: Output<Vec<KvChange>>) -> Self {
        Self { kv, route, prefix, out, view: None, pending: States::new() }
    }

    fn engine(&self) -> &Arc<Engine> {
        self.kv.0.engine()
    }

    /// Hands the differences to the reader, until an error.
    pub async fn run(mut self) -> Result<(), Error> {
        let checked = KvChangesRequest::check(&self.route).map_err(invalid).and_then(|()| self.engine().refused());
        checked.map_err(|error| error.named(operation::KV_SUBSCRIBE, &self.route))?;
        self.follow_changes().await.map_err(|error| {
            // The watch ends with its client as a subscription does.
            if error.code() == Code::ConnClosed {
                return subscription_lost(&self.route, SubscriptionLostReason::ClientClosed, 0, Some(error));
            }
            error
        })
    }

    async fn follow_changes(&mut self) -> Result<(), Error> {
        let (engine, wait) = (Arc::clone(self.engine()), Duration::from_millis(KV_WAIT_MS_MAX));
        let mut request = KvChangesRequest {
            route: self.route.clone(),
            prefix: self.prefix.clone(),
            wait: u32::try_from(KV_WAIT_MS_MAX).unwrap_or(u32::MAX),
            paged: Some(true),
            ..Default::default()
        };
        loop {
            let mut reply = engine.persist(|| engine.ask_as(KvChangesRequest::NAME, &request, wait, 0)).await?;
            request.cursor = std::mem::take(&mut reply.cursor);
            if reply.reset || self.view.is_none() {
                self.reread().await?;
                continue;
            }
            let more = reply.more == Some(true);
            match self.note(reply).await {
                // A scan needs no more memory than a view.
                Ok(()) if more && self.pending.len() as u64 > OBS_VIEW_ITEMS_MAX => self.reread().await?,
                Ok(()) if more => {}
                Ok(()) => self.apply().await?,
                // A large value is gone, because its key has been written again. A view keeps its values.
                Err(error) if error.code() == Code::AttachmentNotFound => self.reread().await?,
                Err(error) => return Err(error.named(KvChangesRequest::NAME, &self.route)),
            }
        }
    }

    /// Adds a reply's keys to the pending ones, after fetching their large values.
    async fn note(&mut self, reply: KvChangesReply) -> Result<(), Error> {
        self.pending.extend(reply.removed.into_iter().map(|named| (named.key, None)));
        for (index, mut pair) in reply.pairs.into_iter().enumerate() {
            let files = Files::of(reply.files.as_ref(), index);
            if files.body.is_some() {
                let (engine, route) = (Arc::clone(self.engine()), self.route.clone());
                let fetch = async move { engine.persist(|| whole_body(&engine, &route, Vec::new(), files)).await };
                // A read that is given up must not leave a transfer open, for which a client that drains would wait.
                pair.value = self.engine().apart(fetch).await.ok_or_else(closed)??;
            }
            self.pending.insert(pair.key, Some((pair.value, files.attachment)));
        }
        Ok(())
    }

    /// Moves the pending keys into the view, at a cost that depends only on the number of changed keys.
    async fn apply(&mut self) -> Result<(), Error> {
        let view = self.view.get_or_insert_default();
        let mut changes = Vec::new();
        for (key, now) in std::mem::take(&mut self.pending) {
            if view.get(&key) == now.as_ref() {
                continue;
            }
            changes.push(change(&key, now.as_ref()));
            match now {
                Some(value) => view.insert(key, value),
                None => view.remove(&key),
            };
        }
        check_size(view).map_err(|error| error.named(KvChangesRequest::NAME, &self.route))?;
        self.give(changes, false).await;
        Ok(())
    }

    /// Replaces the view by a scan.
    async fn reread(&mut self) -> Result<(), Error> {
        self.pending.clear();
        let now = self.engine().persist(|| self.load()).await?;
        let is_first = self.view.is_none();
        let before = self.view.take().unwrap_or_default();
        let written = now.iter().filter(|(key, value)| before.get(*key) != Some(value)).map(|(key, _)| key);
        let keys = written.chain(before.keys().filter(|key| !now.contains_key(*key)));
        let changes = keys.map(|key| change(key, now.get(key))).collect();
        drop(before);
        self.view = Some(now);
        self.give(changes, is_first).await;
        Ok(())
    }

    /// Yields differences in key order. Only the first item may be empty.
    async fn give(&self, mut changes: Vec<KvChange>, is_first: bool) {
        if is_first || !changes.is_empty() {
            changes.sort_by(|a, b| a.key.cmp(&b.key));
            self.out.give(changes).await;
        }
    }

    /// Reads all keys of the prefix.
    async fn load(&self) -> Result<Values, Error> {
        let mut pairs = self.kv.scan(&self.route, ScanOptions::default().prefix(self.prefix.clone()));
        let load = async move {
            let mut values = Values::new();
            while let Some(KvPair { key, value, attachment }) = pairs.next().await.transpose()? {
                values.insert(key, (value, attachment));
                check_size(&values)?;
            }
            Ok::<_, Error>(values)
        };
        // A read that is given up must not leave a view open, for which a client that drains would wait.
        let loaded = self.engine().apart(load).await.ok_or_else(closed).and_then(|result| result);
        loaded.map_err(|error| error.named(operation::KV_VIEW, &self.route))
    }
}

fn check_size(view: &Values) -> Result<(), Error> {
    if view.len() as u64 > OBS_VIEW_ITEMS_MAX {
        return Err(failure(Code::ObsViewTooLarge, "the prefix has too many keys"));
    }
    Ok(())
}

fn change(key: &[u8], now: Option<&Value>) -> KvChange {
    let (value, attachment) = now.cloned().unzip();
    KvChange { key: key.to_vec(), value, attachment: attachment.flatten() }
}
