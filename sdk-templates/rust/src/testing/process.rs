//! The real broker as a child process.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{Error, Result};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::base::clock::random;
use crate::generated::defaults::SCHEME;

const BINARY_VARIABLE: &str = "FITZ_BROKER_BINARY";
const INSTALL_ADVICE: &str = "\"uv tool install fitzwire-broker\" installs it, \
    or build it in a clone of Fitz as docs/operating/install.md describes";
const START_TIMEOUT: Duration = Duration::from_secs(60);
const START_POLL: Duration = Duration::from_millis(10);

/// A real broker for tests: a fitzd process with memory storage on free loopback ports. It serves every domain, on real
/// time. Dropping it kills the broker and waits for it to exit. The broker also exits when this process is killed.
///
/// With the argument `--unix=PATH` it is a private broker, which listens only on that socket.
#[derive(Debug)]
pub struct BrokerProcess {
    child: Child,
    folder: PathBuf,
    url: String,
    websocket_url: String,
}

impl BrokerProcess {
    /// Starts the program that the environment variable `FITZ_BROKER_BINARY` names, else `fitzd` on `PATH`, with
    /// further arguments. It blocks until the broker accepts connections. The broker inherits no `FITZ_*` variable.
    ///
    /// With the argument `--contract=FILE` it applies that contract before it returns.
    ///
    /// # Errors
    ///
    /// The program is missing, or it does not start; then the error contains its log.
    pub fn start(args: &[&str]) -> Result<Self> {
        let binary = std::env::var_os(BINARY_VARIABLE).filter(|name| !name.is_empty());
        Self::start_binary(binary.unwrap_or_else(|| "fitzd".into()), args)
    }

    /// The same as [`start`](Self::start), with the path of fitzd.
    ///
    /// # Errors
    ///
    /// As [`start`](Self::start).
    pub fn start_binary(binary: impl AsRef<OsStr>, args: &[&str]) -> Result<Self> {
        let binary = Path::new(&binary);
        let socket = socket_argument(args).map(std::path::absolute).transpose()?;
        let folder = std::env::temp_dir().join(format!("fitzd-{:x}", random()));
        fs::create_dir(&folder)?;
        let child =
            spawn(binary, args, socket.is_some(), &folder).inspect_err(|_| drop(fs::remove_dir_all(&folder)))?;
        let mut broker = Self { child, folder, url: String::new(), websocket_url: String::new() };
        let (addresses, late) = (broker.folder.join("addresses.json"), Instant::now() + START_TIMEOUT);
        while !addresses.exists() {
            if broker.child.try_wait()?.is_some() || Instant::now() > late {
                let log = fs::read_to_string(broker.folder.join("log"))?;
                return Err(Error::other(format!("{} did not start: {}", binary.display(), log.trim())));
            }
            std::thread::sleep(START_POLL);
        }
        let addresses = fs::read_to_string(addresses)?;
        broker.url = match socket {
            Some(path) => unix_url(&path),
            None => format!("{SCHEME}://{}", address(&addresses, "tcp")?),
        };
        broker.websocket_url = address(&addresses, "http").map_or_default(|http| format!("ws://{http}/ws"));
        Ok(broker)
    }

    /// Address of the Unix socket if there is one, else of the TCP listener.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Address of the WebSocket listener, or empty if there is none.
    #[must_use]
    pub fn websocket_url(&self) -> &str {
        &self.websocket_url
    }
}

impl Drop for BrokerProcess {
    fn drop(&mut self) {
        let _ = self.child.kill(); // it may have exited
        let _ = self.child.wait();
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// Returns the path of the last `--unix=PATH` or `--unix PATH`.
fn socket_argument<'a>(args: &[&'a str]) -> Option<&'a str> {
    let value = |at: usize| match args[at] {
        "--unix" => args.get(at + 1).copied(),
        arg => arg.strip_prefix("--unix="),
    };
    (0..args.len()).rev().find_map(value)
}

fn unix_url(path: &Path) -> String {
    let escaped = path.to_string_lossy().replace('%', "%25").replace('?', "%3F").replace('#', "%23");
    format!("unix://{escaped}")
}

/// Starts the broker with a pipe as its standard input. The OS closes the pipe however this process ends.
fn spawn(binary: &Path, args: &[&str], private: bool, folder: &Path) -> Result<Child> {
    let mut command = Command::new(binary);
    let port = if private { "off" } else { "127.0.0.1:0" };
    command.args([format!("--tcp={port}"), format!("--http={port}")]);
    command.args(["--admin=off", "--storage=memory", "--exit-with-stdin", "--addresses-file"]);
    command.arg(folder.join("addresses.json")).args(args);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"FITZ_")) {
        command.env_remove(name);
    }
    command.stdin(Stdio::piped()).stderr(File::create(folder.join("log"))?).spawn().map_err(|error| {
        let advice = format!("put fitzd on PATH or set {BINARY_VARIABLE} to its path; {INSTALL_ADVICE}");
        Error::new(error.kind(), format!("cannot run {}: {advice} ({error})", binary.display()))
    })
}

/// Returns one listener's address. The file is a flat JSON object of strings without escapes, so the SDK needs no JSON
/// parser for it.
fn address<'a>(addresses: &'a str, listener: &str) -> Result<&'a str> {
    let mut strings = addresses.split('"').skip(1).step_by(2).skip_while(|string| *string != listener);
    strings.nth(1).ok_or_else(|| Error::other(format!("fitzd has no {listener} listener")))
}
