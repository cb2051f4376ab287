//! The real broker of the test kit, and what programs learn from errors and take from the environment.

mod addresses;
mod pins;
mod quic;
mod unix;

use fitzwire::testing::BrokerProcess;
use fitzwire::{Code, ConnectOptions, QueueInfoOptions, ReceiveOptions, SendOptions};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::support::child;
use crate::support::fitzd::BINARY;

const JOBS: &str = "queue://a/b/c";

#[test]
fn a_missing_broker_is_one_line_and_a_failing_one_shows_its_log() {
    let missing = BrokerProcess::start_binary(BINARY.with_extension("missing"), &[]).unwrap_err().to_string();
    assert!(missing.contains("put fitzd on PATH or set FITZ_BROKER_BINARY") && !missing.contains('\n'), "{missing}");
    assert!(missing.contains("uv tool install fitzwire-broker") && missing.contains("install.md"), "{missing}");
    let failing = BrokerProcess::start_binary(&*BINARY, &["--no-such-flag"]).unwrap_err().to_string();
    assert!(failing.contains("unknown flag --no-such-flag"), "{failing}");
}

#[tokio::test]
async fn a_contract_is_applied_before_the_start_returns() {
    let contract = r#"contract: app
format: 1
types: {Job: {type: object, properties: {to: {type: string}}}}
queues: {jobs: {route: "queue://a/b/c", job: Job, policy: {max_attempts: 5}}}
"#;
    let file = concat!(env!("CARGO_TARGET_TMPDIR"), "/kit.contract.yaml");
    std::fs::write(file, contract).unwrap();
    let broker = BrokerProcess::start_binary(&*BINARY, &["--contract", file]).unwrap();
    let client = fitzwire::connect(broker.url()).await.unwrap();
    assert_eq!(client.queue().info(JOBS, QueueInfoOptions::default()).await.unwrap().policy.max_attempts, 5);
    let missing = BrokerProcess::start_binary(&*BINARY, &["--contract=missing.yaml"]).unwrap_err().to_string();
    assert!(missing.contains("missing.yaml"), "{missing}");
}

#[tokio::test]
async fn the_broker_is_gone_when_it_is_dropped() {
    let broker = BrokerProcess::start_binary(&*BINARY, &[]).unwrap();
    let url = broker.url().to_owned();
    fitzwire::connect(&url).await.unwrap().close().await.unwrap();
    drop(broker);
    assert_eq!(fitzwire::connect(&url).await.err().unwrap().code(), Code::ConnRefused);
}

/// A test cannot safely change its own environment, so this one runs itself in a process that has the variables.
#[tokio::test]
async fn the_token_file_and_the_binary_default_to_the_environment() {
    if std::env::var("FITZ_TOKEN_FILE").as_deref() != Ok("missing-token") {
        let mut command = child::command();
        command.env("FITZ_TOKEN_FILE", "missing-token");
        command.env("FITZ_BROKER_BINARY", &*BINARY).env("FITZ_CONFIG", "missing.yaml");
        child::pass(&mut command);
        return;
    }
    let broker = BrokerProcess::start(&[]).unwrap();
    let error = fitzwire::connect(broker.url()).await.err().unwrap();
    assert!(error.to_string().contains("missing-token"), "{error}");
    ConnectOptions::new().token("").connect(broker.url()).await.unwrap().close().await.unwrap();
}

#[tokio::test]
async fn a_websocket_cut_inside_a_frame_is_a_lost_connection() {
    let broker = BrokerProcess::start_binary(&*BINARY, &[]).unwrap();
    let mut upstream = TcpStream::connect(broker.websocket_url().split('/').nth(2).unwrap()).await.unwrap();
    let relay = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("ws://{}/ws", relay.local_addr().unwrap());
    tokio::spawn(async move {
        let (mut client, _) = relay.accept().await.unwrap();
        let (mut up, mut down) = (vec![0; 65536], vec![0; 65536]);
        loop {
            tokio::select! {
                Ok(size) = client.read(&mut up) => upstream.write_all(&up[..size]).await.unwrap(),
                Ok(size) = upstream.read(&mut down) => match size {
                    0..=2000 => client.write_all(&down[..size]).await.unwrap(),
                    _ => return client.write_all(&down[..516]).await.unwrap(),
                },
            }
        }
    });
    let client = fitzwire::connect(url).await.unwrap();
    client.queue().send(JOBS, vec![0; 3000], SendOptions::default()).await.unwrap();
    let error = client.queue().receive(JOBS, ReceiveOptions::default()).await.err().unwrap();
    assert_eq!(error.code(), Code::ConnLost, "{error}");
}
