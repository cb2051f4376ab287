//! Unix sockets, and a private broker on one.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::UnixListener;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use fitzwire::testing::BrokerProcess;
use fitzwire::{Code, ConnectOptions};
use tokio::net::UnixSocket;

use super::addresses::failure;
use crate::support::child;
use crate::support::fitzd::{self, BINARY};

/// Real time after which a test that hangs fails.
const PATIENCE: Duration = Duration::from_secs(60);

/// A temporary folder with a path that is short enough for sockets.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("fitz-{name}-{}", std::process::id()));
        fs::create_dir_all(&path).unwrap();
        Self(path)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[tokio::test]
async fn a_named_pipe_is_rejected() {
    let error = failure("fitz://localhost:1,pipe://a").await;
    assert_eq!((error.code(), error.text()), (Code::ConfigInvalid, "address: named pipes exist only on Windows"));
}

#[tokio::test]
async fn the_error_names_the_cause_at_each_socket() {
    let folder = Folder::new("causes");
    let [missing, stale] = ["missing", "stale"].map(|name| folder.0.join(name).display().to_string());
    UnixSocket::new_stream().unwrap().bind(&stale).unwrap(); // it never listens
    assert_eq!(failure(&format!("unix://{missing}")).await.text(), format!("no socket at {missing}"));
    let error = failure(&format!("unix://{missing},unix://{stale}")).await;
    assert_eq!(error.code(), Code::ConnRefused);
    assert_eq!(
        error.text(),
        format!("{missing}: no socket at {missing}; {stale}: no broker listens on the socket {stale}")
    );
}

/// Root may use every socket, so this test runs a copy of itself as another user.
#[tokio::test]
async fn a_socket_without_permission_is_named() {
    const NOBODY: u32 = 65534;
    if let Ok(path) = std::env::var("FORBIDDEN_SOCKET") {
        let error = failure(&format!("unix://{path}")).await;
        return assert_eq!(error.text(), format!("no permission to use the socket {path}"));
    }
    let folder = Folder::new("permission");
    let (socket, program) = (folder.0.join("socket"), folder.0.join("test"));
    let _listener = UnixListener::bind(&socket).unwrap();
    fs::set_permissions(&socket, Permissions::from_mode(0o000)).unwrap();
    // A file that this process wrote could still be open in the fork of another test, and so be busy.
    fitzd::run(Command::new("cp").arg(std::env::current_exe().unwrap()).arg(&program));
    for path in [&folder.0, &program] {
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
    let mut command = Command::new(program);
    command.arg("a_socket_without_permission").env("FORBIDDEN_SOCKET", &socket);
    if fs::metadata(&socket).unwrap().uid() == 0 {
        command.uid(NOBODY);
    }
    child::pass(&mut command);
}

#[tokio::test]
async fn a_private_broker_listens_only_on_its_socket() {
    let folder = Folder::new("private");
    let socket = folder.0.join("a b#%@,c").display().to_string();
    let broker = BrokerProcess::start_binary(&*BINARY, &["--unix", &socket]).unwrap();
    assert!(broker.url().starts_with("unix:///") && broker.websocket_url().is_empty(), "{broker:?}");
    let client = fitzwire::connect(broker.url()).await.unwrap();
    assert!(!client.lease().query("lease://a/b/c").await.unwrap().held);
}

#[tokio::test]
async fn a_private_broker_exits_when_its_parent_is_killed() {
    if let Ok(socket) = std::env::var("PRIVATE_SOCKET") {
        let _broker = BrokerProcess::start(&[&format!("--unix={socket}")]).unwrap();
        std::io::stdin().read_line(&mut String::new()).unwrap();
        return;
    }
    let folder = Folder::new("orphan");
    let socket = folder.0.join("socket");
    let mut command = child::command();
    command.env("PRIVATE_SOCKET", &socket).env("TMPDIR", &folder.0);
    command.env("FITZ_BROKER_BINARY", &*BINARY).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut parent = command.spawn().unwrap();
    let connecting = ConnectOptions::new().wait_for_broker(true).connect(format!("unix://{}", socket.display()));
    tokio::time::timeout(PATIENCE, connecting).await.unwrap().unwrap().close().await.unwrap();
    parent.kill().unwrap();
    // The broker has inherited the pipe, so the output ends only when the broker has exited too.
    let (exited, exit) = std::sync::mpsc::channel();
    std::thread::spawn(move || exited.send(parent.wait_with_output().is_ok()));
    assert_eq!(exit.recv_timeout(PATIENCE), Ok(true));
}
