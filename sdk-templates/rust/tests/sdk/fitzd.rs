//! What shows only with real sockets.

use std::path::PathBuf;
use std::time::Duration;

use fitzwire::AcquireOptions;
use tokio::runtime::Builder;

use crate::support::fitzd::{self, Fitzd};

#[test]
fn a_burst_of_changes_does_not_overflow_a_reader_that_waits() {
    const LEASES: usize = 300;
    let broker = Fitzd::start(&[]);
    let [reading, writing] = [(); 2].map(|()| Builder::new_current_thread().enable_all().build().unwrap());
    let reader = reading.block_on(fitzwire::connect(&broker.url)).unwrap();
    let options = fitzwire::SubscribeOptions::default().buffer(256);
    let mut changes = reading.block_on(reader.lease().subscribe("lease://**", options)).unwrap();
    // The changes collect in the socket of the reader.
    writing.block_on(async {
        let writer = fitzwire::connect(&broker.url).await.unwrap();
        let terms = AcquireOptions::ttl(Duration::from_secs(3600));
        let take = |i| writer.lease().acquire(format!("lease://a/b/{i}"), terms.clone());
        let _held = futures_util::future::try_join_all((0..LEASES).map(take)).await.unwrap();
        writer.close().await.unwrap();
    });
    reading.block_on(async {
        for _ in 0..2 * LEASES {
            changes.next().await.unwrap().unwrap();
        }
    });
}

#[cfg(feature = "rustls")]
#[tokio::test]
async fn a_broker_that_asks_for_a_certificate_gets_it() {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("tls");
    std::fs::create_dir_all(&folder).unwrap();
    let make = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=fitz -keyout key -out cert \
                -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE";
    fitzd::run(std::process::Command::new("openssl").current_dir(&folder).args(make.split(' ')));
    let files = [("cert", "cert"), ("key", "key"), ("client-ca", "cert")];
    let [cert, key, ca] = files.map(|(flag, name)| format!("--tls-{flag}={}", folder.join(name).display()));
    let broker = Fitzd::start(&[&cert, &key, &ca, "--tls-client-auth=required"]);
    let url = broker.url.replace("fitz:", "fitzs:");
    let options = fitzwire::ConnectOptions::new().ca_file(folder.join("cert"));
    let error = options.clone().connect(&url).await.unwrap_err();
    assert_eq!(error.code(), fitzwire::Code::ConnRefused, "{error}");
    let client = options.client_certificate(folder.join("cert"), folder.join("key")).connect(&url).await.unwrap();
    assert!(!client.lease().query("lease://a/b/c").await.unwrap().held);
}
