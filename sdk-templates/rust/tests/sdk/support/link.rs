//! One connection through the [`Network`](super::network::Network). No call blocks.

use std::collections::VecDeque;
use std::io::{ErrorKind, Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

pub struct Link {
    pub client: End,
    pub broker: End,
    /// No fault and no latency reaches it.
    pub is_reliable: bool,
}

/// The network's socket towards a client or the broker.
pub struct End {
    socket: UnixStream,
    /// The start of the peer's next message.
    partial: Vec<u8>,
    /// The peer has closed the connection, and all its messages are read.
    is_drained: bool,
    /// The messages for the peer with their arrival times. None closes the connection.
    in_transit: VecDeque<(Duration, Option<Vec<u8>>)>,
    /// Bytes that have arrived, and that the socket has not taken.
    unwritten: VecDeque<u8>,
    pub is_closed: bool,
}

impl End {
    pub fn new(socket: UnixStream) -> Self {
        socket.set_nonblocking(true).unwrap();
        let (in_transit, unwritten) = Default::default();
        Self { socket, partial: Vec::new(), is_drained: false, in_transit, unwritten, is_closed: false }
    }

    /// Returns the peer's new messages, followed by None if it has closed the connection. It sets `moved` if it reads
    /// anything.
    pub fn receive(&mut self, moved: &mut bool) -> Vec<Option<Vec<u8>>> {
        if self.is_drained {
            return Vec::new();
        }
        let before = self.partial.len();
        let read = self.socket.read_to_end(&mut self.partial);
        self.is_drained = !read.is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
        *moved |= self.is_drained || self.partial.len() > before;
        let (mut messages, mut rest) = (Vec::new(), self.partial.as_slice());
        while let Some((length, after)) = rest.split_first_chunk()
            && let Some((message, after)) = after.split_at_checked(u32::from_be_bytes(*length) as usize)
        {
            messages.push(Some(message.to_vec()));
            rest = after;
        }
        self.partial = rest.to_vec();
        messages.extend(self.is_drained.then_some(None));
        messages
    }

    /// Queues a message for the peer. It never overtakes an earlier one.
    pub fn send(&mut self, arrival: Duration, message: Option<Vec<u8>>) {
        self.in_transit.push_back((arrival, message));
    }

    pub fn next_arrival(&self) -> Option<Duration> {
        self.in_transit.front().map(|(arrival, _)| *arrival)
    }

    /// Writes the messages that have arrived, after a function has seen each. It returns whether the peer has got
    /// anything.
    pub fn deliver(&mut self, now: Duration, mut change: impl FnMut(&mut Vec<u8>)) -> bool {
        while let Some((_, Some(mut message))) = self.in_transit.pop_front_if(|one| one.0 <= now && one.1.is_some()) {
            change(&mut message);
            self.unwritten.extend(u32::try_from(message.len()).unwrap().to_be_bytes());
            self.unwritten.extend(message);
        }
        if self.unwritten.is_empty() {
            self.is_closed = self.next_arrival().is_some_and(|arrival| arrival <= now);
            return self.is_closed;
        }
        match self.socket.write(self.unwritten.make_contiguous()) {
            Ok(count) => drop(self.unwritten.drain(..count)),
            Err(error) if error.kind() == ErrorKind::WouldBlock => return false,
            Err(_) => self.unwritten.clear(), // the peer is gone, which `receive` reports
        }
        true
    }
}
