//! The real broker.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use fitzwire::testing::BrokerProcess;

/// A running broker. It ends with this.
pub struct Fitzd {
    _process: BrokerProcess,
    pub url: String,
}

/// Runs a program that must succeed, and returns its output.
pub fn run(command: &mut Command) -> String {
    let output = command.stderr(Stdio::inherit()).output().expect("the program is there");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{command:?}: {}\n{text}", output.status);
    text
}

/// The broker's program. The first use builds it.
pub static BINARY: LazyLock<PathBuf> = LazyLock::new(|| build("broker/cmd/fitzd"));

/// Builds a Go program of the repository, and returns its path.
pub fn build(package: &str) -> PathBuf {
    let mut above = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let root = above.find(|folder| folder.join("go.mod").exists()).expect("it is a part of the repository");
    run(Command::new("go").current_dir(root).args(["run", "./internal/dev/cmd/testbuild", package])).trim().into()
}

impl Fitzd {
    /// Starts the broker. It keeps its files in a temporary folder of its own.
    pub fn start(arguments: &[&str]) -> Self {
        let process = BrokerProcess::start_binary(&*BINARY, arguments).expect("the broker starts");
        Self { url: process.url().to_owned(), _process: process }
    }
}
