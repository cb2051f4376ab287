use std::collections::VecDeque;
use std::sync::Arc;

use fitzwire::testing::{NamedEvent, NamedSubscription};
use fitzwire::{Error, NoticeEvent, NoticeSubscription, Updates};
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::failure::{Failure, Outcome};

/// What the streams of the SDK have in common.
pub trait Items<T>: Send + 'static {
    fn next(&mut self) -> impl Future<Output = Option<Result<T, Error>>> + Send;
}

impl<T: Send + 'static> Items<T> for Updates<Result<T, Error>> {
    async fn next(&mut self) -> Option<Result<T, Error>> {
        Updates::next(self).await
    }
}

impl Items<NoticeEvent> for NoticeSubscription {
    async fn next(&mut self) -> Option<Result<NoticeEvent, Error>> {
        NoticeSubscription::next(self).await
    }
}

impl Items<NamedEvent> for NamedSubscription {
    async fn next(&mut self) -> Option<Result<NamedEvent, Error>> {
        NamedSubscription::next(self).await
    }
}

/// Returns the items of a stream, and leaves it behind the nth.
pub async fn gather<T>(mut all: Updates<Result<T, Error>>, n: Option<usize>, write: fn(T) -> Value) -> Outcome {
    let mut items = Vec::new();
    while n != Some(items.len())
        && let Some(item) = all.next().await
    {
        items.push(write(item?));
    }
    Ok(json!({ "items": items }))
}

#[derive(Default)]
struct Read {
    items: VecDeque<Value>,
    wanted: usize,
    started: bool,
    /// With the error that the items end with, unless they were closed.
    #[allow(clippy::option_option, reason = "both are said above")]
    end: Option<Option<Error>>,
}

/// A subscription, or the changes of an observer, which is read ahead of the runner.
#[derive(Clone)]
pub struct Ahead(Arc<watch::Sender<Read>>);

impl Ahead {
    /// Reads at most so many items ahead. `ended` is called with the error that they end with, unless it was closed.
    pub fn new<T: Send + 'static, S: Items<T>>(
        room: usize,
        started: bool,
        open: impl FnOnce() -> S + Send + 'static,
        write: fn(T) -> Value,
        ended: impl FnOnce(Error) + Send + 'static,
    ) -> Self {
        let ahead = Self(Arc::new(watch::Sender::new(Read { started, ..Read::default() })));
        let state = Arc::clone(&ahead.0);
        tokio::spawn(async move {
            let mut changes = state.subscribe();
            let _ = changes.wait_for(|read| read.started || read.end.is_some()).await;
            let mut items = open();
            let error = loop {
                let next = tokio::select! {
                    biased;
                    _ = changes.wait_for(|read| read.end.is_some()) => return,
                    next = items.next() => next,
                };
                match next {
                    Some(Ok(item)) => state.send_modify(|read| read.items.push_back(write(item))),
                    Some(Err(error)) => break Some(error),
                    None => break None,
                }
                let _ = changes.wait_for(|read| read.items.len() <= room.max(read.wanted) || read.end.is_some()).await;
            };
            if let Some(error) = error.clone() {
                ended(error);
            }
            state.send_modify(|read| read.end = Some(error));
        });
        ahead
    }

    pub fn close(&self) {
        self.0.send_modify(|read| {
            read.end.get_or_insert(None);
        });
    }

    /// Returns n items, or fewer when they end before; 0 takes those that are there. A read that is cancelled takes
    /// none.
    pub async fn read(&self, n: usize, key: &str) -> Outcome {
        self.0.send_modify(|read| {
            read.wanted = n;
            read.started = true;
        });
        let _ = self.0.subscribe().wait_for(|read| read.items.len() >= n || read.end.is_some()).await;
        let mut taken = Vec::new();
        let mut end = None;
        self.0.send_modify(|read| {
            let count = if n == 0 { read.items.len() } else { n.min(read.items.len()) };
            taken = read.items.drain(..count).collect();
            read.wanted = 0;
            end.clone_from(&read.end);
        });
        match end {
            Some(end) if taken.is_empty() && n > 0 => match end {
                Some(error) => {
                    self.0.send_modify(|read| read.end = Some(None)); // it comes once
                    Err(Failure::Sdk(error))
                }
                None => Ok(json!({ key: taken, "ended": true })),
            },
            _ => Ok(json!({ key: taken })),
        }
    }
}
