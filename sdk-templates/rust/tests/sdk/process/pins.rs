//! A pinned broker key in place of a CA.

use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;

use fitzwire::testing::BrokerProcess;
use fitzwire::{Code, ConnectOptions, Error};
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{ALL_VERSIONS, ServerConfig, SupportedProtocolVersion, crypto::ring};

use crate::support::fitzd::{self, BINARY};

/// A key with a self-signed certificate for the name `other`, which is no test's host.
pub struct Identity {
    pub certificate: PathBuf,
    pub key: PathBuf,
    pub pin: String,
}

impl Identity {
    pub fn new(name: &str) -> Self {
        let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("pins").join(name);
        std::fs::create_dir_all(&folder).unwrap();
        let openssl = |line: &str| fitzd::run(Command::new("openssl").current_dir(&folder).args(line.split(' ')));
        openssl(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=other -keyout key -out cert \
             -addext subjectAltName=DNS:other -addext basicConstraints=CA:FALSE",
        );
        openssl("pkey -in key -pubout -outform DER -out public");
        let pin = format!("sha256:{}", &openssl("dgst -sha256 -r public")[..64]);
        Self { certificate: folder.join("cert"), key: folder.join("key"), pin }
    }
}

#[tokio::test]
async fn a_pin_replaces_the_ca_and_works_with_a_client_certificate() {
    let (server, client) = (Identity::new("server"), Identity::new("client"));
    let flags = [
        format!("--tls-cert={}", server.certificate.display()),
        format!("--tls-key={}", server.key.display()),
        format!("--tls-client-ca={}", client.certificate.display()),
        "--tls-client-auth=required".to_owned(),
    ];
    let broker = BrokerProcess::start_binary(&*BINARY, &flags.each_ref().map(String::as_str)).unwrap();
    let upper_case = server.pin.to_uppercase();
    for (plain, pin) in [(broker.url(), &server.pin), (broker.websocket_url(), &upper_case)] {
        let url = plain.replace("://", &format!("s://{pin}@"));
        assert_eq!(fitzwire::connect(&url).await.unwrap_err().code(), Code::ConnRefused);
        let options = ConnectOptions::new().client_certificate(&client.certificate, &client.key);
        assert!(!options.connect(&url).await.unwrap().lease().query("lease://a/b/c").await.unwrap().held);
    }
}

/// Connects to a server that shows one identity's certificate and signs with another's key. Returns the client's error,
/// and whether the server received any byte after the handshake.
async fn meet(
    prefix: &str,
    shown: &Identity,
    signer: &Identity,
    version: &'static SupportedProtocolVersion,
) -> (Error, bool) {
    let key = ring::sign::any_supported_type(&PrivateKeyDer::from_pem_file(&signer.key).unwrap()).unwrap();
    let certified = CertifiedKey::new(vec![CertificateDer::from_pem_file(&shown.certificate).unwrap()], key);
    #[allow(deprecated, reason = "the SDK uses this provider")]
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_protocol_versions(&[version])
        .unwrap()
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("{prefix}@{}", listener.local_addr().unwrap());
    let received = async {
        match TlsAcceptor::from(Arc::new(config)).accept(listener.accept().await.unwrap().0).await {
            Ok(mut stream) => stream.read_u8().await.is_ok(),
            Err(_) => false,
        }
    };
    let (connected, received) = tokio::join!(ConnectOptions::new().token("secret").connect(url), received);
    (connected.unwrap_err(), received)
}

#[tokio::test]
async fn the_wrong_server_gets_no_byte_of_the_token() {
    let (right, wrong) = (Identity::new("right"), Identity::new("wrong"));
    for &version in ALL_VERSIONS {
        for scheme in ["fitzs", "wss"] {
            let prefix = format!("{scheme}://{}", right.pin);
            assert!(meet(&prefix, &right, &right, version).await.1, "the right server received nothing");

            let (error, received) = meet(&prefix, &wrong, &wrong, version).await;
            assert!(!received && error.code() == Code::ConnRefused, "{error}");
            assert_eq!(error.text(), format!("the broker's key is {}, but the address pins {}", wrong.pin, right.pin));

            let (error, received) = meet(&prefix, &right, &wrong, version).await;
            assert!(!received && error.text().contains("BadSignature"), "a copied certificate: {error}");
        }
    }
}
