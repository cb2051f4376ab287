//! Chooses among the addresses of a client.
//!
//! A target is one IP address of one member of the list, or a Unix socket. An attempt starts the targets in order: the
//! next when one fails, or after a short delay while the earlier ones keep running. The first session wins. So a frozen
//! node costs only that delay, and a slow link or a node that waits for a leader can still succeed.

use std::collections::VecDeque;
use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use super::address::Address;
use super::engine::Engine;
use super::session::{Purpose, Session};
use super::transport::{Dialer, framed, refused};
use crate::base::error::Error;
use crate::base::mutex::lock;
use crate::generated::errors::Code;

/// How long a target runs before the next one starts as well.
const STAGGER: Duration = Duration::from_millis(500);
/// How many targets run at once. Starting another closes the oldest.
const RUNNING_MAX: usize = 16;

/// A member of the list, with one of its IP addresses once its name is resolved.
#[derive(Clone, Copy, PartialEq)]
struct Target {
    member: usize,
    ip: Option<SocketAddr>,
}

/// The addresses of a client, and the target of its latest session.
pub(super) struct Targets {
    addresses: Vec<Address>,
    latest: Mutex<Option<Target>>,
}

/// What a session presents in CONNECT.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Credential {
    Token,
    /// Only the broker that has issued it knows it.
    Ticket,
}

/// The targets of one attempt that have failed, by name.
#[derive(Default)]
pub(crate) struct Failures(Mutex<Vec<(String, Error)>>);

/// Records a failure for a target if its dial is abandoned, as at the connect timeout.
struct Dialling<'a> {
    failures: &'a Failures,
    unanswered: Option<(SocketAddr, Error)>,
}

impl Drop for Dialling<'_> {
    fn drop(&mut self) {
        lock(&self.failures.0).extend(self.unanswered.take().map(|(ip, error)| (ip.to_string(), error)));
    }
}

enum Progress {
    Resolved(Vec<SocketAddr>),
    Opened(Arc<Session>),
}

type Running<'a> = (Target, Pin<Box<dyn Future<Output = Result<Progress, Error>> + Send + 'a>>);

impl Targets {
    pub fn parse(list: &str, tls: bool) -> Result<Self, Error> {
        Ok(Self { addresses: Address::parse_list(list, tls)?, latest: Mutex::default() })
    }

    /// Returns the names of all members, separated by commas.
    pub fn servers(&self) -> String {
        self.addresses.iter().map(Address::server).collect::<Vec<_>>().join(",")
    }

    /// Returns the member of the latest session, or the first member.
    pub fn current(&self) -> &Address {
        &self.addresses[lock(&self.latest).map_or(0, |target| target.member)]
    }

    /// Opens a session at the first target that answers, beginning after the target of the latest session. A session
    /// for transfers begins with that target instead, and does not count as the latest. A ticket goes to no other.
    /// While the main session is on QUIC, a session for transfers is a stream of its connection (T-55).
    pub async fn open(
        &self,
        engine: &Arc<Engine>,
        purpose: Purpose,
        credential: Credential,
        token: &str,
        failures: &Failures,
    ) -> Result<Arc<Session>, Error> {
        if purpose == Purpose::Transfers
            && let Some(main) = engine.latest()
            && let Some(open_stream) = &main.open_stream
        {
            if main.is_over() {
                return Err(refused("the main session has ended"));
            }
            return Session::open(engine, purpose, framed(open_stream().await?, &engine.options), token).await;
        }
        let dialers = self.addresses.iter().map(|address| Dialer::new(address, &engine.options));
        let dialers = dialers.collect::<Result<Vec<_>, _>>()?;
        let latest = *lock(&self.latest);
        let mut waiting = if credential == Credential::Ticket { VecDeque::new() } else { order(dialers.len(), latest) };
        let preferred = latest.filter(|_| purpose == Purpose::Transfers);
        let mut next = preferred;
        let mut running: Vec<Running<'_>> = Vec::new();
        loop {
            waiting.retain(|&target| Some(target) != preferred);
            if let Some(target) = next.take().or_else(|| waiting.pop_front()) {
                if running.len() == RUNNING_MAX {
                    drop(running.remove(0));
                }
                let dialer = &dialers[target.member];
                running.push((target, Box::pin(advance(engine, purpose, dialer, target.ip, token, failures))));
            }
            if running.is_empty() {
                return Err(failures.error());
            }
            let (target, result) = tokio::select! {
                biased;
                finished = first(&mut running) => finished,
                () = engine.clock().sleep(STAGGER), if !waiting.is_empty() => continue,
            };
            match result {
                Ok(Progress::Resolved(ips)) => expand(&mut waiting, target.member, &ips, latest),
                Ok(Progress::Opened(session)) => {
                    if purpose == Purpose::Requests {
                        *lock(&self.latest) = Some(target);
                    }
                    return Ok(session);
                }
                Err(error) if matches!(error.code(), Code::AuthRejected | Code::ConfigInvalid) => return Err(error),
                Err(error) => {
                    let name = target.ip.map_or_else(|| self.addresses[target.member].server(), |ip| ip.to_string());
                    lock(&failures.0).push((name, error));
                }
            }
        }
    }
}

/// Returns the members in the order of an attempt. It begins with the latest member if that may have further IP
/// addresses, and otherwise after it.
fn order(members: usize, latest: Option<Target>) -> VecDeque<Target> {
    let start = latest.map_or(0, |target| target.member + usize::from(target.ip.is_none()));
    (start..start + members).map(|at| Target { member: at % members, ip: None }).collect()
}

/// Queues the IP addresses of a member to be tried next. The latest target, and those before it, are tried last.
fn expand(waiting: &mut VecDeque<Target>, member: usize, ips: &[SocketAddr], latest: Option<Target>) {
    let targets: Vec<_> = ips.iter().map(|&ip| Target { member, ip: Some(ip) }).collect();
    let after = targets.iter().position(|&target| Some(target) == latest).map_or(0, |at| at + 1);
    waiting.extend(&targets[..after]);
    for &target in targets[after..].iter().rev() {
        waiting.push_front(target);
    }
}

/// Resolves the name of a target, or opens a session if there is nothing to resolve.
async fn advance(
    engine: &Arc<Engine>,
    purpose: Purpose,
    dialer: &Dialer<'_>,
    ip: Option<SocketAddr>,
    token: &str,
    failures: &Failures,
) -> Result<Progress, Error> {
    if ip.is_none() && dialer.has_name() {
        return dialer.resolve().await.map(Progress::Resolved);
    }
    let mut dialling = Dialling { failures, unanswered: ip.zip(dialer.unanswered()) };
    let transport = dialer.dial(engine, ip).await;
    dialling.unanswered = None;
    let opened = async { Session::open(engine, purpose, transport?, token).await };
    opened.await.map(Progress::Opened).map_err(|error| {
        if error.code() != Code::ConnLost {
            return error;
        }
        refused(format!("{}: {}", dialer.causes_of_loss(), error.text())).because(error)
    })
}

/// Waits until one of the running targets finishes, and removes it.
async fn first(running: &mut Vec<Running<'_>>) -> (Target, Result<Progress, Error>) {
    poll_fn(|context| {
        for at in 0..running.len() {
            if let Poll::Ready(result) = running[at].1.as_mut().poll(context) {
                return Poll::Ready((running.remove(at).0, result));
            }
        }
        Poll::Pending
    })
    .await
}

impl Failures {
    /// Returns `TARGET: cause` for each failure.
    pub(super) fn causes(&self) -> Vec<String> {
        lock(&self.0).iter().map(|(name, error)| format!("{name}: {}", error.text())).collect()
    }

    /// Returns the error of an attempt in which every target has failed.
    fn error(&self) -> Error {
        let all = lock(&self.0).clone();
        let decisive = all.iter().find(|(_, error)| all.len() == 1 || error.code() == Code::ConnUnsupported);
        match decisive {
            Some((_, error)) => error.clone(),
            None => refused(self.causes().join("; ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the targets of three members in the order of an attempt. The second member has three IP addresses.
    fn attempt(latest: Option<Target>) -> Vec<Target> {
        let (mut waiting, mut tried) = (order(3, latest), Vec::new());
        while let Some(target) = waiting.pop_front() {
            match target {
                Target { member: 1, ip: None } => {
                    expand(&mut waiting, 1, &[1, 2, 3].map(|last| ([127, 0, 0, last], 1).into()), latest);
                }
                _ => tried.push(target),
            }
        }
        tried
    }

    #[test]
    fn an_attempt_tries_every_ip_address_and_begins_after_the_latest() {
        let mut expected = attempt(None);
        assert_eq!(expected.iter().map(|target| target.member).collect::<Vec<_>>(), [0, 1, 1, 1, 2]);
        for latest in expected.clone() {
            expected.rotate_left(1);
            assert!(attempt(Some(latest)) == expected, "after member {} at {:?}", latest.member, latest.ip);
        }
    }
}
