//! The broker's test build, whose clock moves only on command. Package `broker/internal/control` describes its port.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

use fitzwire::testing::BrokerProcess;
use serde_json::{Value, json};

use super::fitzd::build;

static BINARY: LazyLock<PathBuf> = LazyLock::new(|| build("broker/cmd/fitzd-test"));

/// A broker that follows a test's clock in whole milliseconds. All instants are those of that clock.
pub struct VirtualBroker {
    _process: BrokerProcess,
    socket: PathBuf,
    control: BufReader<TcpStream>,
    now: Duration,
    next_timer: Option<Duration>,
}

impl VirtualBroker {
    /// Starts a broker whose files are in a folder.
    pub fn start(folder: &Path, now: Duration) -> Self {
        let (socket, control) = (folder.join("broker"), folder.join("control"));
        let args = [format!("--unix={}", socket.display()), format!("--control-file={}", control.display())];
        let process = BrokerProcess::start_binary(&*BINARY, &[&args[0], &args[1]]).unwrap();
        let control = BufReader::new(TcpStream::connect(std::fs::read_to_string(control).unwrap()).unwrap());
        let mut broker = Self { _process: process, socket, control, now, next_timer: None };
        broker.settle();
        broker
    }

    pub fn connect(&self) -> UnixStream {
        UnixStream::connect(&self.socket).unwrap()
    }

    /// When the broker next acts without a request, as of the last [`settle`](Self::settle).
    pub fn next_timer(&self) -> Option<Duration> {
        self.next_timer
    }

    /// Moves the broker's clock to an instant.
    pub fn advance_to(&mut self, instant: Duration) {
        let ms = u64::try_from(instant.saturating_sub(self.now).as_millis()).unwrap();
        if ms > 0 {
            self.ask(json!({ "do": "advance", "ms": ms }));
            self.now += Duration::from_millis(ms);
        }
    }

    /// Returns when the broker has executed all that it was sent, and has written its answers.
    pub fn settle(&mut self) {
        self.ask(json!({ "do": "settle" }));
        let next = self.ask(json!({ "do": "next" }))["next_ns"].as_u64();
        self.next_timer = next.map(|ns| self.now + Duration::from_millis(ns.div_ceil(1_000_000).max(1)));
    }

    fn ask(&mut self, command: Value) -> Value {
        self.control.get_mut().write_all(format!("{command}\n").as_bytes()).unwrap();
        let mut line = String::new();
        self.control.read_line(&mut line).unwrap();
        let mut answer: Value = serde_json::from_str(&line).unwrap();
        assert!(answer["error"].is_null(), "{command}: {answer}");
        answer["ok"].take()
    }
}
