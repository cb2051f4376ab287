use std::any::Any;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use super::acquire::{Key, Terms, Turn, grant};
use super::handle::Lease;
use super::list::{LeaseChange, Listing, Pager};
use super::observer::InventoryObserver;
use super::service::Leases;
use crate::base::channel::{Queue, Updates};
use crate::base::error::{Error, invalid, subscription_lost};
use crate::base::operation::Request;
use crate::base::telemetry::event;
use crate::core::engine::Open;
use crate::core::options::{check_owner, check_seconds, check_ttl, options};
use crate::core::registration::Watcher;
use crate::core::scopes::Scopes;
use crate::core::spans::EventCounter;
use crate::core::subscription::checked_buffer;
use crate::generated::defaults::ACQUIRE_WAIT;
use crate::generated::errors::Code;
use crate::generated::lease::{LeaseAcquireRequest, LeaseSubscribeRequest};
use crate::generated::names::{SubscriptionLostReason, event as name, operation};
use crate::generated::options::{ListOptions, ObserveOptions, SubscribeOptions};

/// How to take a lease.
#[derive(Clone, Debug)]
pub struct AcquireOptions {
    ttl: Duration,
    wait: Duration,
    owner_id: Option<String>,
    auto_renew: bool,
    finish_work: bool,
}

impl AcquireOptions {
    /// Life of the lease when it is not renewed, in whole seconds.
    #[must_use]
    pub fn ttl(ttl: Duration) -> Self {
        Self { ttl, wait: ACQUIRE_WAIT, owner_id: None, auto_renew: true, finish_work: false }
    }

    /// Logical owner; the default is that of the client.
    #[must_use]
    pub fn owner_id(mut self, id: impl Into<String>) -> Self {
        self.owner_id = Some(id.into());
        self
    }
}

options!(AcquireOptions {
    /// How long to wait while another owner holds the lease, in whole seconds.
    wait: Duration,
    /// False: the lease ends with its ttl unless it is extended.
    auto_renew: bool,
    /// Lets the work of [`run`](LeaseClient::run) finish when the lease is lost, instead of dropping it.
    finish_work: bool,
});

/// The operations on leases of one client. Every call can be cancelled by dropping it; a lease that was about to be
/// granted is released then.
#[derive(Clone)]
pub struct LeaseClient(pub(crate) Arc<Open>);

impl LeaseClient {
    /// Takes the lease of a concrete route, and waits while another owner holds it.
    ///
    /// Within one client a route can be held once by an owner. A second acquire of it waits until the first lease is
    /// released or lost. A wait of more than 30 s is served by asking again, which keeps its position in the wait
    /// queue. Once a stopping broker has made the client cancel its [work](Self::run), an acquire waits for the next
    /// session.
    ///
    /// # Errors
    ///
    /// `lease.timeout` when the wait is over, or the error of a request. `conn.goaway` if the cancelled work itself
    /// awaits the acquire, because the next session begins only after that work has returned.
    pub async fn acquire(&self, route: impl AsRef<str>, options: AcquireOptions) -> Result<Lease, Error> {
        acquire_unless(self, route.as_ref(), options, self.0.engine().clock().now(), pending()).await
    }

    /// Takes the lease unless it is held, by another owner or by this client. A lease that was dropped counts as held
    /// until the broker has answered its release; [`Lease::release`] waits for that.
    ///
    /// # Errors
    ///
    /// The error of the request.
    pub async fn try_acquire(&self, route: impl AsRef<str>, options: AcquireOptions) -> Result<Option<Lease>, Error> {
        match self.acquire(route, options.wait(Duration::ZERO)).await {
            Err(error) if error.code() == Code::LeaseHeld => Ok(None),
            result => result.map(Some),
        }
    }

    /// Takes the lease, does the work, and releases the lease when the work has ended. The work is dropped when the
    /// lease is lost, unless it has [`finish_work`](AcquireOptions::finish_work).
    ///
    /// A client that closes or drains reports the lease as lost, but renews it until the work has returned or was
    /// dropped. A close waits for a quarter of the close timeout, and a drain for four times the close timeout. Then
    /// the lease is released anyway, with a warning. During a drain the work can still use the client. A close or drain
    /// that the work itself awaits does not wait for it, unless it runs in a spawned task.
    ///
    /// When the broker shuts down gracefully, the client cancels the work as a drain does, with the reason
    /// `BrokerRestarted` or `Disconnected`. It keeps its session until the work has ended, or until the broker closes
    /// it after its grace period. If the broker does not, the client leaves a close timeout later, with a warning. Work
    /// that has not started by the cancellation waits for a lease of the next session. An acquire or `run` inside the
    /// cancelled work fails with `conn.goaway` instead, unless it runs in a spawned task.
    ///
    /// # Errors
    ///
    /// The error of the acquire or of the work, or else the loss of the lease. `conn.closed` if a shutdown has begun to
    /// cancel such work before this one starts.
    pub async fn run<T, E: From<Error>, F: Future<Output = Result<T, E>>>(
        &self,
        route: impl AsRef<str>,
        options: AcquireOptions,
        work: impl FnOnce(Lease) -> F,
    ) -> Result<T, E> {
        let (route, engine, finish_work) = (route.as_ref(), self.0.engine(), options.finish_work);
        let scopes = engine.state::<Scopes>();
        let began = engine.clock().now();
        let (lease, scope) = loop {
            let lease = acquire_unless(self, route, options.clone(), began, scopes.cancelled.wait()).await?;
            let scope = scopes.enter(lease.tenure(), finish_work);
            if let Some(scope) = scope.map_err(|error| error.named(operation::LEASE_ACQUIRE, route))? {
                break (lease, scope);
            }
            // It was granted after a GOAWAY had cancelled the work in its session (L-109).
            lease.tenure().release();
            let _ = lease.tenure().freed.wait().await; // a failure is an event
        };
        let lost = async { if finish_work { None } else { lease.ended().await } };
        let result = tokio::select! {
            biased;
            Some(lost) = lost => Err(lost.into()), // first, so that the work never resumes without the lease
            result = scope.run(async { work(lease.clone()).await }) => result,
        };
        let result = match (result, lease.lost()) {
            (Ok(_), Some(lost)) => Err(lost.into()),
            (result, _) => result,
        };
        let _ = lease.release().await; // a failure is an event
        drop(scope);
        if lease.tenure().is_cancelled() {
            let _ = lease.tenure().freed.wait().await;
            scopes.flushed(engine).await;
        }
        result
    }

    /// Lists the leases that match a selector. Nothing is sent before the first item is read.
    #[must_use]
    pub fn list(&self, selector: impl AsRef<str>, options: ListOptions) -> Pager {
        Pager::new(Listing::new(self.0.engine(), None, selector.as_ref(), options), self.0.clone())
    }

    /// Returns every change of the leases that match a selector.
    ///
    /// The subscription ends with an error when a change may have been missed: on a disconnect, when the broker ends
    /// it, when the reader is too slow. It is not restored; subscribe and list again, or use an observer, which does
    /// both.
    ///
    /// # Errors
    ///
    /// The error of the request.
    pub async fn subscribe(
        &self,
        selector: impl AsRef<str>,
        options: SubscribeOptions,
    ) -> Result<Updates<Result<LeaseChange, Error>>, Error> {
        let (selector, engine) = (selector.as_ref(), self.0.engine());
        engine
            .operation(operation::LEASE_SUBSCRIBE, selector, async {
                let changes = Queue::new(checked_buffer(&options)?);
                LeaseSubscribeRequest::check(selector).map_err(invalid)?;
                let request = LeaseSubscribeRequest { selector: selector.to_owned(), ..Default::default() };
                loop {
                    let counter = engine.event_counter();
                    let source = Arc::new(Source { selector: selector.to_owned(), changes: changes.clone(), counter });
                    match engine.ready(0, Duration::ZERO).await?.watch(&request, source).await {
                        Ok(watching) => return Ok(Updates::new(&changes, Some(Box::new((watching, self.0.clone()))))),
                        Err(error) if error.is_unsent() => {}
                        Err(error) => return Err(error),
                    }
                }
            })
            .await
    }

    /// Starts an observer, which lives until it is closed or dropped. It waits for nothing: a selector that the broker
    /// rejects is reported by [`ready`](InventoryObserver::ready).
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad selector or option.
    pub fn observe(&self, selector: impl AsRef<str>, options: ObserveOptions) -> Result<InventoryObserver, Error> {
        InventoryObserver::start(&self.0, selector.as_ref(), options)
    }
}

/// As [`LeaseClient::acquire`], but fails as on a closed client once `shutdown` is ready. The wait counts from `began`.
async fn acquire_unless(
    client: &LeaseClient,
    route: &str,
    options: AcquireOptions,
    began: Duration,
    shutdown: impl Future<Output = ()>,
) -> Result<Lease, Error> {
    let AcquireOptions { ttl, wait, owner_id, auto_renew, .. } = options;
    let engine = client.0.engine();
    engine
        .operation(operation::LEASE_ACQUIRE, route, async {
            let owner = owner_id.unwrap_or_else(|| engine.owner.clone());
            check_owner(&owner)?;
            LeaseAcquireRequest::check(route).map_err(invalid)?;
            check_ttl(ttl)?;
            check_seconds("wait", wait, 0, u64::MAX)?;
            let key = Key { route: route.to_owned(), owner };
            let _acquiring = Arc::clone(&engine.state::<Leases>().acquiring);
            let terms = Terms { key, ttl, wait, began, auto_renew };
            let granted = async {
                let turn = Turn::take(engine, &terms).await?;
                grant(engine, terms, turn).await
            };
            tokio::select! {
                biased;
                () = shutdown => Err(engine.close_reason()),
                held = granted => Ok(Lease::new(held?, client.0.clone())),
            }
        })
        .await
}

/// Hands the changes of a registration to a subscription.
struct Source {
    selector: String,
    changes: Queue<Result<LeaseChange, Error>>,
    counter: EventCounter,
}

impl Watcher for Source {
    fn pushed(&self, item: &dyn Any) -> bool {
        let change: &LeaseChange = item.downcast_ref().expect("the domain decides the type");
        let mut overflow = false;
        self.changes.put(vec![Ok(change.clone())], |_, _| overflow = true);
        if overflow {
            self.ended(subscription_lost(&self.selector, SubscriptionLostReason::Overflow, 1, None));
        }
        !overflow
    }

    fn ended(&self, lost: Error) {
        self.changes.end(Some(Err(lost.clone())));
        event(name::SUBSCRIPTION_LOST, &self.selector, lost.dropped(), Some(&lost));
        self.counter.add(name::SUBSCRIPTION_LOST, lost.dropped());
    }

    fn unread(&self) -> usize {
        self.changes.unread()
    }
}
