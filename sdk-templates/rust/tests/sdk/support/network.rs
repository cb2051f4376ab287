//! A proxy with faults between clients and a real broker, all in virtual time.
//!
//! Time passes only when the clients, the proxy and the broker have nothing to do. The proxy uses Unix sockets, because
//! their bytes can be read as soon as they are written.

use std::cell::RefCell;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{Client, ConnectOptions};
use tokio::runtime::Builder;
use tokio::sync::Notify;

use super::chance::{Chance, for_each_seed, schedule_count};
use super::link::{End, Link};
use super::virtual_broker::VirtualBroker;

/// The scheduler's turns in which a test and its clients react to their sockets and to each other.
const TURNS: usize = 8;
/// The virtual time after which a test fails.
const TIME_LIMIT: Duration = Duration::from_hours(2);

/// Runs a test once.
pub fn simulate(test: impl AsyncFn(&Network)) {
    run_seeds(1, test);
}

/// Runs a randomized test for a number of seeds, or for as many as `FITZ_SCHEDULES` says.
pub fn simulate_schedules(normal: u64, test: impl AsyncFn(&Network)) {
    run_seeds(schedule_count(normal), test);
}

fn run_seeds(count: u64, test: impl AsyncFn(&Network)) {
    for_each_seed(count, |chance| {
        let network = Network::start(chance);
        let idle = Arc::new(Notify::new());
        let parks = Arc::clone(&idle);
        let runtime = Builder::new_current_thread().enable_io().on_thread_park(move || parks.notify_waiters()).build();
        runtime.unwrap().block_on(network.run(test(&network), &idle));
    });
}

async fn take_turns() {
    for _ in 0..TURNS {
        tokio::task::yield_now().await;
    }
}

type Garble = Box<dyn FnMut(&mut Vec<u8>)>;

pub struct Network {
    pub clock: ManualClock,
    pub chance: Chance,
    /// The address of connections that suffer the faults.
    pub url: String,
    reliable_url: String,
    /// Each listener, with whether its connections are reliable.
    listeners: [(UnixListener, bool); 2],
    state: RefCell<State>,
    folder: Folder,
}

struct State {
    /// None only during a restart.
    broker: Option<VirtualBroker>,
    /// The broker may have work that has not shown yet.
    is_unsettled: bool,
    links: Vec<Link>,
    refuses: bool,
    is_black_hole: bool,
    latency: fn(&Chance) -> Duration,
    garble: Option<Garble>,
}

/// A temporary folder. The target folder's path may be too long for a socket.
struct Folder(PathBuf);

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

impl Network {
    fn start(chance: Chance) -> Self {
        static STARTED: AtomicU32 = AtomicU32::new(0);
        let name = format!("fitz-network-{}-{}", std::process::id(), STARTED.fetch_add(1, Ordering::Relaxed));
        let folder = Folder(std::env::temp_dir().join(name));
        std::fs::create_dir(&folder.0).unwrap();
        let [(url, faulty), (reliable_url, reliable)] = ["faulty", "reliable"].map(|name| {
            let listener = UnixListener::bind(folder.0.join(name)).unwrap();
            listener.set_nonblocking(true).unwrap();
            (format!("unix://{}", folder.0.join(name).display()), listener)
        });
        let state = RefCell::new(State {
            broker: Some(VirtualBroker::start(&folder.0, Duration::ZERO)),
            is_unsettled: false,
            links: Vec::new(),
            refuses: false,
            is_black_hole: false,
            latency: |_| Duration::ZERO,
            garble: None,
        });
        let listeners = [(faulty, false), (reliable, true)];
        Self { clock: ManualClock::default(), chance, url, reliable_url, listeners, state, folder }
    }

    /// Returns options with the test's clock and random numbers.
    pub fn options(&self) -> ConnectOptions {
        let chance = self.chance.clone();
        ConnectOptions::new().clock(&self.clock).random(move || chance.next())
    }

    /// Connects a client that suffers the faults.
    pub async fn client(&self) -> Client {
        self.options().wait_for_broker(true).connect(&self.url).await.unwrap()
    }

    /// Connects a client that only a restart affects, such as a rival or an onlooker.
    pub async fn reliable_client(&self) -> Client {
        self.options().connect(&self.reliable_url).await.unwrap()
    }

    /// Closes the connections on both sides at once.
    pub fn cut(&self) {
        let mut state = self.state.borrow_mut();
        state.broker().advance_to(self.clock.now());
        state.links.retain(|link| link.is_reliable);
        state.broker().settle();
    }

    /// Closes every new connection at once, or stops doing so.
    pub fn refuse(&self, refuses: bool) {
        self.state.borrow_mut().refuses = refuses;
    }

    /// Holds back the messages in both directions, or delivers them again.
    pub fn black_hole(&self, is_black_hole: bool) {
        self.state.borrow_mut().is_black_hole = is_black_hole;
    }

    /// Delays each message by the time that a function draws. Messages keep their order.
    pub fn delay(&self, latency: fn(&Chance) -> Duration) {
        self.state.borrow_mut().latency = latency;
    }

    /// Lets a function change the broker's messages, or stops that.
    pub fn garble(&self, garble: Option<Garble>) {
        self.state.borrow_mut().garble = garble;
    }

    /// Sends the clients a message as if it came from the broker.
    pub fn inject(&self, message: &[u8]) {
        for link in self.state.borrow_mut().links.iter_mut().filter(|link| !link.is_reliable) {
            link.client.send(self.clock.now(), Some(message.to_vec()));
        }
    }

    /// Kills the broker and starts another.
    pub fn restart(&self) {
        let mut state = self.state.borrow_mut();
        state.links.clear();
        state.broker = None;
        state.broker = Some(VirtualBroker::start(&self.folder.0, self.clock.now()));
    }

    /// Runs a test. `idle` is notified whenever the runtime has no task to poll.
    async fn run(&self, test: impl Future<Output = ()>, idle: &Notify) {
        let mut test = pin!(test);
        loop {
            let quiet = async {
                take_turns().await;
                idle.notified().await;
                take_turns().await;
            };
            tokio::select! {
                biased;
                () = &mut test => return,
                () = quiet => self.step(&mut self.state.borrow_mut()),
            }
        }
    }

    /// Moves messages, or else lets time pass until the next event.
    fn step(&self, state: &mut State) {
        if self.forward(state) {
            return;
        }
        if std::mem::take(&mut state.is_unsettled) {
            state.broker().settle();
            if self.forward(state) {
                return;
            }
        }
        let (now, broker_timer) = (self.clock.now(), state.broker().next_timer());
        let open = state.links.iter().filter(|link| link.is_reliable || !state.is_black_hole);
        let arrivals = open.flat_map(|link| [link.client.next_arrival(), link.broker.next_arrival()]);
        let timers = [self.clock.next().map(|next| now.saturating_add(next)), broker_timer];
        let next = arrivals.chain(timers).flatten().min().filter(|&next| next < TIME_LIMIT).expect("the test hangs");
        self.clock.advance(next.saturating_sub(now));
        if broker_timer == Some(next) {
            state.broker().advance_to(next);
            state.is_unsettled = true;
        }
    }

    /// Accepts connections and moves their messages. It returns whether anything has happened.
    fn forward(&self, state: &mut State) -> bool {
        let State { broker, is_unsettled, links, refuses, is_black_hole, latency, garble } = state;
        let (broker, now, mut moved) = (broker.as_mut().unwrap(), self.clock.now(), false);
        for &(ref listener, is_reliable) in &self.listeners {
            while let Ok((socket, _)) = listener.accept() {
                moved = true;
                if is_reliable || !*refuses {
                    broker.advance_to(now);
                    links.push(Link { client: End::new(socket), broker: End::new(broker.connect()), is_reliable });
                    *is_unsettled = true;
                }
            }
        }
        for link in links.iter_mut().filter(|link| link.is_reliable || !*is_black_hole) {
            let is_reliable = link.is_reliable;
            let arrival = || if is_reliable { now } else { now + latency(&self.chance) };
            for message in link.client.receive(&mut moved) {
                link.broker.send(arrival(), message);
            }
            let mut has_written = false;
            for message in link.broker.receive(&mut has_written) {
                link.client.send(arrival(), message);
            }
            if link.broker.next_arrival().is_some_and(|arrival| arrival <= now) {
                broker.advance_to(now);
            }
            let has_read = link.broker.deliver(now, |_| {});
            let mut garble = garble.as_mut().filter(|_| !is_reliable);
            let arrived = link.client.deliver(now, |message| garble.iter_mut().for_each(|garble| garble(message)));
            *is_unsettled |= has_read || link.client.is_closed || has_written;
            moved |= has_written || has_read || arrived;
        }
        links.retain(|link| !link.client.is_closed && !link.broker.is_closed);
        moved
    }
}

impl State {
    fn broker(&mut self) -> &mut VirtualBroker {
        self.broker.as_mut().unwrap()
    }
}
