use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::{Notify, mpsc, watch};

use super::ManualClock;
use super::calls::Calls;
use super::leases::{Leases, Peer};
use super::notices::Notices;
use crate::base::clock::{Clock, Once, random};
use crate::base::codec::{CodecError, Record, push_record, split_records};
use crate::base::operation::Message;
use crate::core::options::ConnectOptions;
use crate::core::session::split_capabilities;
use crate::generated::bounds::{FRAME_RECV_MAX, HEARTBEAT_MS, RECORDS_PER_FRAME_MAX, SESSION_IDLE_MS};
use crate::generated::defaults::SPEC_FINGERPRINT;
use crate::generated::session::{
    Cancel, ClientHello, Connect, Correlate, LifecycleHello, Ping, Pong, ServerHello, capability,
};

/// A broker in memory for tests of programs. It serves leases, notices and calls as the real one does, but knows no
/// tokens, bounds or deadlines of calls, and has the faults of a network at call. KV, queues, streams and schedules
/// need a [`BrokerProcess`](super::BrokerProcess): here their operations, and any added later, fail with an error that
/// says so. A clone is the same broker.
#[derive(Clone)]
#[deprecated(since = "0.5.0", note = "use `BrokerProcess`, which runs the real broker")]
pub struct TestBroker(Arc<Broker>);

struct Broker {
    clock: Clock,
    latency: Box<dyn Fn() -> Duration + Send + Sync>,
    faults: watch::Sender<Faults>,
    garble: Mutex<Option<Garble>>,
    state: Mutex<State>,
    /// Something may end earlier than before.
    moved: Notify,
}

/// Changes a transport message.
pub type Garble = Box<dyn FnMut(&mut Vec<u8>) + Send>;

#[derive(Default)]
struct Faults {
    refusing: bool,
    hole: bool,
}

#[derive(Default)]
struct State {
    lifetime: u128,
    leases: Leases,
    notices: Notices,
    calls: Calls,
    links: Vec<Arc<Link>>,
    sweeping: bool,
}

/// A connection, seen from the broker.
struct Link {
    peer: Arc<Peer>,
    /// No fault reaches it.
    direct: bool,
    /// Happens when it ends on both sides at once.
    cut: Once<()>,
}

/// A message on its way, or the end of the connection.
type Sent = (Duration, Option<Vec<u8>>);

impl TestBroker {
    /// Starts a broker with the clock of its clients. Latency returns for how long a message is on its way; messages
    /// arrive in order all the same.
    pub fn new(clock: &ManualClock, latency: impl Fn() -> Duration + Send + Sync + 'static) -> Self {
        Self(Arc::new(Broker {
            clock: Clock::Manual(clock.clone()),
            latency: Box::new(latency),
            faults: watch::Sender::default(),
            garble: Mutex::default(),
            state: Mutex::new(State { lifetime: lifetime(), ..State::default() }),
            moved: Notify::new(),
        }))
    }

    /// Ends all connections. Client and broker see it at once.
    pub fn cut(&self) {
        for link in self.0.lock().links.iter().filter(|link| !link.direct) {
            link.cut.set(());
        }
    }

    /// Refuses new connections, until it is called with false.
    pub fn refuse(&self, on: bool) {
        self.0.faults.send_modify(|faults| faults.refusing = on);
    }

    /// Lets nothing arrive any more, in neither direction and without an error, until it is called with false. What was
    /// sent meanwhile arrives then, unless its connection has ended.
    pub fn black_hole(&self, on: bool) {
        self.0.faults.send_modify(|faults| faults.hole = on);
    }

    /// Sends a transport message to every client, as if the broker had it to say.
    pub fn send(&self, message: &[u8]) {
        for link in &self.0.lock().links {
            (link.peer.send)(message.to_vec());
        }
    }

    /// Lets something change the messages of the broker on their way, until it is called with None.
    pub fn garble(&self, change: Option<Garble>) {
        *self.0.garble() = change;
    }

    /// Ends the broker and starts another one in its place, which knows nothing of leases or clients before.
    pub fn restart(&self) {
        let mut state = self.0.lock();
        state.lifetime = lifetime();
        state.leases = Leases::default();
        state.notices = Notices::default();
        state.calls = Calls::default();
        for link in state.links.drain(..) {
            link.cut.set(());
        }
    }

    /// Ends all subscriptions, as the broker does to a client that reads too slowly. Observers and subscriptions of
    /// notices recover, those of leases do not.
    pub fn end_subscriptions(&self) {
        let State { links, leases, notices, .. } = &mut *self.0.lock();
        for link in links.iter().filter(|link| !link.direct) {
            leases.end_registrations(&link.peer);
            notices.end_registrations(&link.peer);
        }
    }

    /// Opens a connection, None when it is refused.
    pub(crate) async fn open(&self, direct: bool) -> Option<DuplexStream> {
        let broker = &self.0;
        broker.travel(broker.due(direct), direct).await;
        if !direct && broker.faults.borrow().refusing {
            return None;
        }
        let (client, server) = tokio::io::duplex(usize::try_from(FRAME_RECV_MAX).unwrap_or(usize::MAX));
        let (down, sent) = mpsc::unbounded_channel();
        let sender = Arc::clone(broker);
        let send = Box::new(move |message| drop(down.send((sender.due(direct), Some(message)))));
        let link =
            Arc::new(Link { peer: Arc::new(Peer { incarnation: random() | 1, send }), direct, cut: Once::new() });
        {
            let mut state = broker.lock();
            state.links.push(Arc::clone(&link));
            if !std::mem::replace(&mut state.sweeping, true) {
                tokio::spawn(Arc::clone(broker).sweep());
            }
        }
        tokio::spawn(Arc::clone(broker).serve(link, server, sent));
        Some(client)
    }
}

fn lifetime() -> u128 {
    u128::from(random()) << 64 | u128::from(random())
}

impl Broker {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("nobody panics with the lock")
    }

    fn garble(&self) -> MutexGuard<'_, Option<Garble>> {
        self.garble.lock().expect("nobody panics with the lock")
    }

    /// When something arrives that is sent now.
    fn due(&self, direct: bool) -> Duration {
        self.clock.now() + if direct { Duration::ZERO } else { (self.latency)() }
    }

    /// Waits until something arrives that is due at an instant.
    async fn travel(&self, due: Duration, direct: bool) {
        self.clock.sleep_until(due).await;
        if !direct {
            let _ = self.faults.subscribe().wait_for(|faults| !faults.hole).await;
        }
    }

    /// Ends leases and waits when they are over.
    async fn sweep(self: Arc<Self>) {
        loop {
            let next = {
                let State { leases, .. } = &mut *self.lock();
                leases.settle(self.clock.now(), self.clock.wall());
                leases.next()
            };
            let end = async {
                match next {
                    Some(next) => self.clock.sleep_until(next).await,
                    None => pending().await,
                }
            };
            tokio::select! {
                () = self.moved.notified() => {}
                () = end => {}
            }
        }
    }

    async fn serve(self: Arc<Self>, link: Arc<Link>, stream: DuplexStream, mut down: mpsc::UnboundedReceiver<Sent>) {
        let (mut reader, mut writer) = tokio::io::split(stream);
        let (up, mut sent) = mpsc::unbounded_channel::<Sent>();
        let (arrive, mut arrived) = mpsc::unbounded_channel();
        let read = async {
            while let Ok(length) = reader.read_u32().await {
                let mut message = vec![0; length as usize];
                if reader.read_exact(&mut message).await.is_err() {
                    break;
                }
                let _ = up.send((self.due(link.direct), Some(message)));
            }
            let _ = up.send((self.due(link.direct), None));
            pending::<()>().await;
        };
        let travel = async {
            while let Some((due, message)) = sent.recv().await {
                self.travel(due, link.direct).await;
                let _ = arrive.send(message);
            }
        };
        let execute = async {
            // A client that is silent for too long has no session any more (W-66), and its leases are free (L-80).
            let idle = Duration::from_millis(SESSION_IDLE_MS);
            while let Some(Some(Some(message))) = self.clock.at_most(idle, arrived.recv()).await {
                if self.execute(&link, &message).is_err() {
                    break;
                }
            }
        };
        let write = async {
            while let Some((due, Some(mut message))) = down.recv().await {
                self.travel(due, link.direct).await;
                if let Some(garble) = &mut *self.garble()
                    && !link.direct
                {
                    garble(&mut message);
                }
                let length = u32::try_from(message.len()).unwrap_or_default();
                let _ = writer.write_all(&[&length.to_be_bytes(), &message[..]].concat()).await;
            }
        };
        tokio::select! {
            biased;
            () = link.cut.wait() => {}
            () = read => {}
            () = travel => {}
            () = execute => {}
            () = write => {}
        }
        let mut state = self.lock();
        state.links.retain(|one| !Arc::ptr_eq(one, &link));
        state.leases.leave(&link.peer);
        state.notices.leave(&link.peer);
        state.calls.leave(&link.peer);
        drop(state);
        self.moved.notify_one();
    }

    /// Executes a transport message. An error is a message that no SDK sends.
    fn execute(&self, link: &Link, message: &[u8]) -> Result<(), CodecError> {
        let State { lifetime, leases, notices, calls, links, .. } = &mut *self.lock();
        if !links.iter().any(|one| Arc::ptr_eq(&one.peer, &link.peer)) {
            return Ok(());
        }
        leases.settle(self.clock.now(), self.clock.wall());
        let mut label = 0;
        for (kind, value) in split_records(message, RECORDS_PER_FRAME_MAX)? {
            match kind {
                Connect::TYPE => {}
                ClientHello::TYPE => {
                    let lifecycle = LifecycleHello {
                        broker_lifetime_id: lifetime.to_be_bytes(),
                        session_incarnation: link.peer.incarnation,
                        max_frame_bytes: u32::try_from(FRAME_RECV_MAX).unwrap_or(u32::MAX),
                        heartbeat_ms: u32::try_from(HEARTBEAT_MS).unwrap_or(u32::MAX),
                        spec_fingerprint: SPEC_FINGERPRINT,
                        ..Default::default()
                    };
                    // Frozen: an SDK must never need a later capability to connect, or for an ordinary call.
                    let capabilities = capability::CORRELATION
                        | capability::LIFECYCLE
                        | capability::LIVE_INVENTORY
                        | capability::RPC_CANCELLATION;
                    let (capabilities, _) = split_capabilities(capabilities);
                    link.peer.push(&ServerHello {
                        version: 1,
                        capabilities,
                        lifecycle: Some(lifecycle),
                        ..Default::default()
                    });
                }
                Correlate::TYPE => label = Correlate::decode(value)?.id,
                Ping::TYPE => {
                    let mut pong = Vec::new();
                    push_record(&mut pong, Pong::TYPE, value);
                    (link.peer.send)(pong);
                }
                Cancel::TYPE => leases.cancel(&link.peer, Cancel::decode(value)?.correlation_id),
                _ if notices.execute(&link.peer, label, kind, value)? => label = 0,
                _ if calls.execute(&link.peer, label, kind, value)? => label = 0,
                _ => leases.execute(&link.peer, std::mem::take(&mut label), kind, value)?,
            }
        }
        self.moved.notify_one();
        Ok(())
    }
}

impl ConnectOptions {
    /// Connects to a broker in memory, whatever the address. Direct: no fault and no latency reaches the client, which
    /// may for example compete or look on.
    #[must_use]
    pub fn broker(mut self, broker: &TestBroker, direct: bool) -> Self {
        let broker = broker.clone();
        self.broker = Some(Arc::new(move || {
            let broker = broker.clone();
            Box::pin(async move { broker.open(direct).await })
        }));
        self
    }
}
