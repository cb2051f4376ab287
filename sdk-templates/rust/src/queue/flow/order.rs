//! Stores and returns results one at a time, so that every run gets them in the same order.
//!
//! A write begins only after the scope's code has reacted to the results that are ready. Values then share the
//! [pipeline](super::pipeline), and any other write waits until that is empty.

use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};

use tokio::sync::oneshot;

use super::pipeline::{NewValue, Pipeline};
use super::scope::{Ended, Scope, State};
use crate::base::clock::Finally;
use crate::base::codec::Record;
use crate::base::error::{Error, failure};
use crate::base::mutex::lock;
use crate::base::operation::Request;
use crate::core::method::unless_zero;
use crate::generated::errors::Code;
use crate::generated::queue::{QueueFailStepReply, QueueFailStepRequest, QueueStepCall};
use crate::queue::traces::Traces;
use crate::transfer::attachment::Attachment;

/// How often the scope yields to code that stays busy, before it continues anyway.
const YIELDS_MAX: u32 = 32;

#[derive(Default)]
pub(super) struct Order {
    /// The calls that have a result.
    ready: BTreeMap<Place, Waker>,
    /// Likewise with their steps, for the results that wait while an entry of the journal is due.
    replayed: BTreeMap<Place, (String, Waker)>,
    /// The turn whose call may return. If that call is not being polled, the offer passes to the next.
    pub offered: Option<Turn>,
    writes: VecDeque<(Write, oneshot::Sender<Written>)>,
    /// The listed large values that calls have reached, by their positions. Each is fetched before its turn.
    unfetched: BTreeMap<usize, Unfetched>,
}

/// Orders the results that calls have.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub position: usize,
    /// The call's number. Waits share their position, and so do the calls of one patch.
    pub call: usize,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Turn {
    Result(Place),
    /// The held failure with this number.
    Failure(usize),
}

impl State {
    /// Takes a turn and counts its result as returned. False: that turn is not on offer.
    pub(super) fn accept(&mut self, turn: Turn) -> bool {
        let accepted = self.order.offered.take_if(|offered| *offered == turn).is_some();
        self.returned += usize::from(accepted);
        accepted
    }

    /// Returns the first result that may be returned.
    fn next_result(&self) -> Option<Place> {
        let replayed = self.order.replayed.keys().next().filter(|_| !self.journal.holds_results());
        self.order.ready.keys().next().into_iter().chain(replayed).min().copied()
    }

    /// Takes the next write if it is a value. It skips those of dropped calls, unless they are unseen.
    fn next_value(&mut self) -> Option<NewValue> {
        while let Some((Write::Value { step, value, entry }, answer)) =
            self.order.writes.pop_front_if(|(write, _)| write.is_value())
        {
            if !answer.is_closed() || self.unseen.contains(&step) {
                return Some(NewValue { step, value, entry, answer });
            }
        }
        None
    }

    /// Returns the step of the first result that waits for the journal.
    pub(super) fn held_result(&self) -> Option<&str> {
        let first = self.order.replayed.values().next().filter(|_| self.journal.holds_results());
        first.map(|(step, _)| step.as_str())
    }
}

impl Order {
    /// Withdraws a result, and returns the waker of its call.
    fn remove(&mut self, place: Place) -> Option<Waker> {
        self.ready.remove(&place).or_else(|| self.replayed.remove(&place).map(|(_, call)| call))
    }
}

struct Unfetched {
    step: String,
    file: Attachment,
    answer: oneshot::Sender<Vec<u8>>,
}

pub(super) enum Write {
    Value {
        step: String,
        value: Vec<u8>,
        entry: Option<QueueStepCall>,
    },
    /// Fetches a large value that a step has got since the listing.
    Fetch {
        step: String,
        file: Attachment,
    },
    /// Stores this many of the run's failures, counted from its first.
    Failures(usize),
    /// Only takes a position.
    Nothing,
}

impl Write {
    fn is_value(&self) -> bool {
        matches!(self, Self::Value { .. })
    }
}

pub(super) struct Written {
    /// It follows those of the listing and of earlier writes.
    pub position: usize,
    /// The value that the broker has stored, or empty for another write.
    pub value: Vec<u8>,
}

/// Notices when the scope's code is woken.
#[derive(Default)]
pub(super) struct Activity {
    woken: AtomicBool,
    task: Mutex<Option<Waker>>,
}

impl Wake for Activity {
    fn wake(self: Arc<Self>) {
        self.woken.store(true, Ordering::Relaxed);
        let task = lock(&self.task).take();
        if let Some(task) = task {
            task.wake();
        }
    }
}

impl Activity {
    pub async fn watch<F: Future>(self: &Arc<Self>, code: F) -> F::Output {
        let (mut code, waker) = (pin!(code), Waker::from(Arc::clone(self)));
        poll_fn(|context| {
            *lock(&self.task) = Some(context.waker().clone());
            code.as_mut().poll(&mut Context::from_waker(&waker))
        })
        .await
    }

    /// Returns once the code has not been woken during a yield.
    async fn idle(&self) {
        for _ in 0..YIELDS_MAX {
            tokio::task::yield_now().await;
            if !self.woken.swap(false, Ordering::Relaxed) {
                return;
            }
        }
    }
}

impl Scope {
    /// Returns when a result is the next to be returned. After the scope's end it never does. With its step, the
    /// result also waits for the entries that are due.
    pub(super) async fn turn(&self, place: Place, replayed: Option<&String>) {
        let _withdraw = Finally(|| drop(self.update(|state| state.order.remove(place))));
        poll_fn(|context| {
            let mut state = lock(&self.state);
            if state.accept(Turn::Result(place)) {
                return Poll::Ready(());
            }
            let waker = context.waker().clone();
            let is_new = match replayed {
                Some(step) => state.order.replayed.insert(place, (step.clone(), waker)).is_none(),
                None => state.order.ready.insert(place, waker).is_none(),
            };
            drop(state);
            // Announcing every poll would wake the task again for as long as the result waits.
            if is_new {
                self.changed.notify_waiters();
            }
            Poll::Pending
        })
        .await;
    }

    /// Queues a write, and returns when it is durable. It is skipped if this is dropped before it has begun,
    /// unless it is an [unseen](State::unseen) value.
    pub(super) async fn write(&self, write: Write) -> Result<Written, Ended> {
        let (answer, answered) = oneshot::channel();
        self.update(|state| state.order.writes.push_back((write, answer)));
        self.answer(answered).await
    }

    /// Has a listed value fetched before its position gets its turn. The future is ready from that turn on, and dropping
    /// it cancels the fetch.
    pub(super) fn fetch_before_turn(
        &self,
        position: usize,
        step: String,
        file: Attachment,
    ) -> impl Future<Output = Result<Vec<u8>, Ended>> {
        let (answer, answered) = oneshot::channel();
        self.update(|state| state.order.unfetched.insert(position, Unfetched { step, file, answer }));
        self.answer(answered)
    }

    pub(super) async fn answer<T>(&self, answered: oneshot::Receiver<T>) -> Result<T, Ended> {
        answered.await.map_err(|_| self.end(failure(Code::RequestCancelled, "the flow has ended")))
    }

    /// Offers turns and performs writes until it is dropped. Held failures come last, because any other result may make
    /// the code begin another call. After the scope's end it still stores values.
    pub(super) async fn serve(&self, activity: &Activity) {
        let (mut position, mut pipeline) = (self.listed.len(), Pipeline::default());
        loop {
            let (is_empty, is_open) = (pipeline.is_empty(), pipeline.is_open());
            let has_work = self.until(move |state| {
                let Order { offered, writes, .. } = &state.order;
                let can_write = writes.front().is_some_and(|(write, _)| is_empty || is_open && write.is_value());
                offered.is_some()
                    || state.next_result().is_some()
                    || can_write
                    || is_empty && state.can_release_failure()
            });
            tokio::select! {
                biased;
                answered = pipeline.next() => {
                    if let Some((value, answer)) = answered {
                        let _ = answer.send(Written { position, value }); // its call may have been dropped meanwhile
                        position += 1;
                    }
                    continue;
                }
                () = has_work => {}
            }
            activity.idle().await;
            if self.fetch_next().await || self.offer_next() {
                continue;
            }
            while pipeline.is_open()
                && let Some(new) = self.update(State::next_value)
            {
                pipeline.add(self, new).await;
            }
            if !pipeline.is_empty() {
                continue;
            }
            let next = self.update(|state| state.order.writes.pop_front_if(|(write, _)| !write.is_value()));
            let Some((write, mut answer)) = next else {
                self.offer_failure();
                continue;
            };
            if answer.is_closed() {
                continue;
            }
            let _traffic = self.traffic.begin();
            let stored = match write {
                Write::Fetch { step, file } => unless_dropped(&mut answer, self.fetch(&step, file)).await,
                Write::Failures(count) => Some(self.store_failures(count).await.map(|()| Vec::new())),
                Write::Nothing => Some(Ok(Vec::new())),
                Write::Value { .. } => unreachable!("only the pipeline takes values"),
            };
            if let Some(Ok(value)) = stored {
                let _ = answer.send(Written { position, value }); // its call may have been dropped meanwhile
                position += 1;
            }
        }
    }

    /// Fetches the value of the first result, unless its call is dropped. False: it needs no fetch.
    async fn fetch_next(&self) -> bool {
        let next = self.update(|state| {
            let first = state.next_result()?.position;
            let unfetched = state.order.unfetched.remove(&first)?;
            state.order.offered = None;
            Some(unfetched)
        });
        let Some(Unfetched { step, file, mut answer }) = next else { return false };
        if let Some(Ok(value)) = unless_dropped(&mut answer, self.fetch(&step, file)).await {
            let _ = answer.send(value);
        }
        true
    }

    /// Lets the call with the first result return. False: none has a result.
    fn offer_next(&self) -> bool {
        let next = self.update(|state| {
            state.order.offered = None;
            let place = state.next_result()?;
            Some((place, state.order.remove(place)?))
        });
        let Some((place, call)) = next else { return false };
        if self.check().is_ok() {
            self.update(|state| state.order.offered = Some(Turn::Result(place)));
            call.wake();
        }
        true
    }

    pub(super) fn is_unseen(&self, step: &str) -> bool {
        self.view(|state| state.unseen.iter().any(|unseen| unseen == step))
    }

    /// Stores the run's first failures, unless they are stored.
    pub(super) async fn store_failures(&self, count: usize) -> Result<(), Ended> {
        let held = &self.job.reservation;
        for index in self.view(|state| state.stored)..count {
            self.check()?;
            let (error, follows, traces, entry) = self.view(|state| {
                let failure = &state.failures[index];
                (failure.error.clone(), failure.follows.clone(), failure.traces.clone(), failure.entry.clone())
            });
            let step = error.step();
            let request = QueueFailStepRequest {
                route: held.route.clone(),
                message_id: held.id,
                token: held.token,
                name: step.to_owned(),
                failure: error.failure().clone(),
                follows,
                cancelled: unless_zero(self.view(|state| state.failures[index].is_cancellation)),
                ..Default::default()
            };
            let store = self.with_journal(|has_journal| {
                let call = entry.clone().filter(|_| has_journal);
                self.store_failure(QueueFailStepRequest { call, ..request.clone() }, traces.clone())
            });
            let reply = self.engine().operation(QueueFailStepRequest::NAME, self.route(), store).await;
            if !reply.map_err(|error| self.fail(Some(step), error))?.stored {
                let cause = failure(Code::HandleStale, format!("step {step:?} has a result, so its failure is void"));
                return Err(self.interrupt(Some(step), cause));
            }
            self.update(|state| state.stored += 1);
        }
        Ok(())
    }

    /// Sends `FAIL_STEP`, with the traces if the broker's frames have room for them.
    async fn store_failure(&self, request: QueueFailStepRequest, traces: Traces) -> Result<QueueFailStepReply, Error> {
        let traced = QueueFailStepRequest { causes: traces.causes, trace: traces.trace, ..request.clone() };
        let fits = || traced.encode().is_ok_and(|bytes| self.engine().can_send(bytes.len(), traced.needs()));
        if fits() {
            match Box::pin(self.send_until_answered(traced.clone())).await {
                Err(_) if !fits() => {} // the client has meanwhile reconnected to another broker
                result => return result,
            }
        }
        Box::pin(self.send_until_answered(request)).await
    }
}

/// Runs a transfer for a call. None: the call was dropped, as the loser of a race is.
async fn unless_dropped<A, F: Future>(answer: &mut oneshot::Sender<A>, transfer: F) -> Option<F::Output> {
    tokio::select! {
        biased;
        () = answer.closed() => None,
        result = transfer => Some(result),
    }
}
