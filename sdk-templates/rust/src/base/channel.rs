use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};

use futures_core::Stream;

use super::error::Error;

/// Items for one reader, which gets them in order and waits for those to come.
pub(crate) struct Queue<T>(Arc<Mutex<Items<T>>>);

struct Items<T> {
    unread: VecDeque<T>,
    max: usize,
    /// The reader waits for an item, which then needs no room.
    waiting: bool,
    /// The reader has looked for an item since it was last given a turn.
    polled: bool,
    waker: Option<Waker>,
    ended: bool,
}

impl<T> Clone for Queue<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Queue<T> {
    pub fn new(max: usize) -> Self {
        let items = Items { unread: VecDeque::new(), max, waiting: false, polled: false, waker: None, ended: false };
        Self(Arc::new(Mutex::new(items)))
    }

    fn lock(&self) -> MutexGuard<'_, Items<T>> {
        self.0.lock().expect("nobody panics with the lock")
    }

    /// Hands items that belong together to the reader. Without room for all of them overflow decides what it gets
    /// instead.
    pub fn put(&self, items: Vec<T>, overflow: impl FnOnce(&mut VecDeque<T>, Vec<T>)) {
        let mut queue = self.lock();
        if queue.ended {
            return;
        }
        if queue.unread.len() + items.len() <= queue.max.saturating_add(queue.waiting.into()) {
            queue.unread.extend(items);
        } else {
            overflow(&mut queue.unread, items);
        }
        wake(queue);
    }

    /// Ends the queue behind what it has, and behind one more item.
    pub fn end(&self, last: Option<T>) {
        let mut queue = self.lock();
        if !queue.ended {
            queue.unread.extend(last);
            queue.ended = true;
            wake(queue);
        }
    }

    pub fn ended(&self) -> bool {
        self.lock().ended
    }

    /// Whether the queue fills although its reader is at work. One that has stopped gets no more turns.
    pub fn needs_turn(&self) -> bool {
        let mut queue = self.lock();
        let fills = (queue.max / 2 + 1..=queue.max).contains(&queue.unread.len());
        fills && (std::mem::take(&mut queue.polled) || queue.waiting)
    }

    pub fn unread(&self) -> usize {
        self.lock().unread.len()
    }
}

/// Wakes the reader without the lock, because it may run at once.
fn wake<T>(mut queue: MutexGuard<'_, Items<T>>) {
    let waker = queue.waker.take();
    drop(queue);
    if let Some(waker) = waker {
        waker.wake();
    }
}

/// Where the future of a lazy stream puts its items.
pub(crate) struct Output<T>(Queue<Result<T, Error>>);

impl<T> Output<T> {
    /// Hands an item to the reader, and returns when that asks for the next one.
    pub async fn give(&self, item: T) {
        self.0.put(vec![Ok(item)], |_, _| {});
        // Nothing has to wake the reader, which is polling this future and returns the item.
        poll_fn(|_| if self.0.unread() == 0 { Poll::Ready(()) } else { Poll::Pending }).await;
    }
}

/// The lock is never taken. It makes the stream `Sync`.
type Producer = Mutex<Pin<Box<dyn Future<Output = ()> + Send>>>;

/// What happens or is read, in order: a stream that can also be read by [`next`](Self::next). Dropping it ends it.
pub struct Updates<T> {
    queue: Queue<T>,
    /// Is dropped together with the reader.
    _source: Option<Box<dyn Send + Sync>>,
    /// Of a lazy stream, until it has ended.
    producer: Option<Producer>,
}

impl<T: Send + 'static> Updates<Result<T, Error>> {
    /// Returns the items of a future, and then its error. It runs only while the reader waits for an item.
    pub(crate) fn lazy<F>(produce: impl FnOnce(Output<T>) -> F) -> Self
    where
        F: Future<Output = Result<(), Error>> + Send + 'static,
    {
        let queue = Queue::new(1);
        let (producing, ending) = (Box::pin(produce(Output(queue.clone()))), queue.clone());
        let producer = async move { ending.end(producing.await.err().map(Err)) };
        Self { queue, _source: None, producer: Some(Mutex::new(Box::pin(producer))) }
    }
}

impl<T> Updates<T> {
    pub(crate) fn new(queue: &Queue<T>, source: Option<Box<dyn Send + Sync>>) -> Self {
        Self { queue: queue.clone(), _source: source, producer: None }
    }

    /// Returns the next item, or waits for it; None after the last one. A cancelled call loses no item.
    pub async fn next(&mut self) -> Option<T> {
        poll_fn(|context| self.poll(context)).await
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Option<T>> {
        if let Some(Ok(producer)) = self.producer.as_mut().map(Mutex::get_mut)
            && producer.as_mut().poll(context).is_ready()
        {
            self.producer = None;
        }
        let mut queue = self.queue.lock();
        let item = queue.unread.pop_front();
        queue.waiting = item.is_none();
        queue.polled = true;
        if item.is_none() && !queue.ended {
            queue.waker = Some(context.waker().clone());
            return Poll::Pending;
        }
        Poll::Ready(item)
    }
}

impl<T> Stream for Updates<T> {
    type Item = T;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
        self.poll(context)
    }
}

impl<T> Drop for Updates<T> {
    fn drop(&mut self) {
        let mut queue = self.queue.lock();
        queue.ended = true;
        queue.unread.clear();
    }
}

/// A status that counts the changes which its reader has missed.
pub(crate) trait Missable: Clone {
    fn missed(&mut self) -> &mut u64;
}

/// The readers of a status.
pub(crate) struct Readers<T>(Vec<Queue<T>>);

impl<T> Default for Readers<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Missable + Send + 'static> Readers<T> {
    /// Adds a reader, which begins with the current status. Nothing follows when the status is the last one.
    pub fn follow(&mut self, max: usize, now: T, last: bool) -> Updates<T> {
        let queue = Queue::new(max);
        queue.put(vec![now], |_, _| {});
        if last {
            queue.end(None);
        } else {
            self.0.retain(|queue| !queue.ended());
            self.0.push(queue.clone());
        }
        Updates::new(&queue, None)
    }

    /// Hands a change to every reader. One that falls behind misses the oldest changes and sees how many.
    pub fn put(&mut self, now: &T, last: bool) {
        self.0.retain(|queue| {
            queue.put(vec![now.clone()], |unread, items| {
                unread.extend(items);
                let missed = unread.pop_front().map_or(0, |mut oldest| *oldest.missed());
                if let Some(next) = unread.front_mut() {
                    *next.missed() += missed + 1;
                }
            });
            if last {
                queue.end(None);
            }
            !queue.ended()
        });
    }
}
