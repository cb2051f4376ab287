//! A proxy that counts the requests of a client, and makes chosen ones fail.

use std::collections::BTreeMap;
use std::io;
use std::pin::pin;
use std::sync::{Arc, Mutex};

use fitzwire::testing::{push_record, split_records};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

pub const ENQUEUE_BATCH: u16 = 210;
pub const SET_STEP: u16 = 235;
pub const AWAIT_STEP: u16 = 236;
pub const STEPS: u16 = 237;
pub const CLOSING: u16 = 239;
pub const SIGNAL: u16 = 261;
pub const CONSUMER_INFO: u16 = 619;
pub const COMMIT: u16 = 800;
pub const CREATE: u16 = 950;
pub const READ: u16 = 952;

/// What happens to a request.
#[derive(Clone, Copy, PartialEq)]
pub enum Fault {
    /// It does not reach the broker.
    Lose,
    /// The connection ends instead.
    Cut,
    /// Its reply becomes `queue.full`.
    Full,
    /// Its reply becomes the error with this number.
    Error(u32),
}

impl Fault {
    /// Returns the coded envelope, without a message, that replaces a reply.
    fn reply(self) -> Option<Vec<u8>> {
        let number: u32 = match self {
            Self::Lose | Self::Cut => return None,
            Self::Full => 4005,
            Self::Error(number) => number,
        };
        Some([&[1][..], &number.to_be_bytes(), &[0; 4]].concat())
    }
}

#[derive(Default)]
struct State {
    seen: BTreeMap<u16, usize>,
    faults: Vec<(u16, Fault)>,
    appended: Vec<u8>,
}

#[derive(Clone)]
pub struct Proxy {
    pub url: String,
    state: Arc<Mutex<State>>,
    held: watch::Sender<Option<u16>>,
}

impl Proxy {
    pub async fn start(url: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let proxy = Self {
            url: format!("fitz://{}", listener.local_addr().unwrap()),
            state: Arc::default(),
            held: watch::Sender::new(None),
        };
        let (own, target) = (proxy.clone(), url.strip_prefix("fitz://").unwrap().to_owned());
        tokio::spawn(async move {
            loop {
                let (mut client, _) = listener.accept().await.unwrap();
                let mut broker = TcpStream::connect(&target).await.unwrap();
                client.set_nodelay(true).and(broker.set_nodelay(true)).unwrap();
                let own = own.clone();
                tokio::spawn(async move {
                    let ((from_client, to_client), (from_broker, to_broker)) = (client.split(), broker.split());
                    tokio::select! {
                        _ = own.requests(from_client, to_broker) => {}
                        _ = own.replies(from_broker, to_client) => {}
                    }
                });
            }
        });
        proxy
    }

    /// Makes one more request of a type fail.
    pub fn fail(&self, kind: u16, fault: Fault) {
        self.state.lock().unwrap().faults.push((kind, fault));
    }

    /// Adds records to the broker's next message.
    pub fn append(&self, records: &[u8]) {
        self.state.lock().unwrap().appended.extend(records);
    }

    /// Delays the requests of a type until the next call. Other requests pass them.
    pub fn hold(&self, kind: Option<u16>) {
        self.held.send_replace(kind);
    }

    /// How many requests of a type the client has sent.
    pub fn seen(&self, kind: u16) -> usize {
        self.state.lock().unwrap().seen.get(&kind).copied().unwrap_or_default()
    }

    /// Waits until the client has sent a number of requests of a type.
    pub async fn await_seen(&self, kind: u16, count: usize) {
        while self.seen(kind) < count {
            tokio::task::yield_now().await;
        }
    }

    fn take(&self, kind: u16, fault: Fault) -> bool {
        let faults = &mut self.state.lock().unwrap().faults;
        faults.iter().position(|one| *one == (kind, fault)).map(|index| faults.remove(index)).is_some()
    }

    fn take_reply(&self, kind: u16) -> Option<Vec<u8>> {
        let faults = &mut self.state.lock().unwrap().faults;
        let index = faults.iter().position(|one| one.0 == kind && one.1.reply().is_some())?;
        faults.remove(index).1.reply()
    }

    async fn requests(&self, mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
        let (mut unsent, mut held) = (Vec::<(u16, Vec<u8>)>::new(), self.held.subscribe());
        loop {
            let mut next = pin!(read(&mut from));
            let message = loop {
                let held_kind = *held.borrow_and_update();
                for (_, message) in unsent.extract_if(.., |(kind, _)| Some(*kind) != held_kind) {
                    write(&mut to, &message).await?;
                }
                tokio::select! {
                    message = &mut next => break message?,
                    _ = held.changed() => {}
                }
            };
            let (kind, _) = split_records(&message, u64::MAX).unwrap().pop().unwrap();
            *self.state.lock().unwrap().seen.entry(kind).or_default() += 1;
            if self.take(kind, Fault::Cut) {
                return Ok(());
            }
            if !self.take(kind, Fault::Lose) {
                unsent.push((kind, message));
            }
        }
    }

    async fn replies(&self, mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
        loop {
            let (message, mut changed) = (read(&mut from).await?, Vec::new());
            for (kind, value) in split_records(&message, u64::MAX).unwrap() {
                push_record(&mut changed, kind, self.take_reply(kind).as_deref().unwrap_or(value));
            }
            changed.append(&mut self.state.lock().unwrap().appended);
            write(&mut to, &changed).await?;
        }
    }
}

async fn read(from: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut message = vec![0; from.read_u32().await? as usize];
    from.read_exact(&mut message).await?;
    Ok(message)
}

async fn write(to: &mut (impl AsyncWrite + Unpin), message: &[u8]) -> io::Result<()> {
    let length = u32::try_from(message.len()).map_err(io::Error::other)?;
    to.write_all(&[&length.to_be_bytes(), message].concat()).await
}
