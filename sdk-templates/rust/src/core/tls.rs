//! TLS to a broker that is verified by certificate authorities or by a pinned key.

use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{self, WebPkiSupportedAlgorithms};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{self, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};

use super::address::{Address, PIN_PREFIX};
use super::options::ConnectOptions;
use crate::base::error::{Error, failure, invalid};
use crate::base::file::read_text_file;
use crate::generated::errors::Code;

/// Secures connections to one address.
pub(super) struct Tls {
    pub config: Arc<ClientConfig>,
    pub name: ServerName<'static>,
}

impl Tls {
    /// Reads the files that the options name.
    pub fn new(address: &Address, options: &ConnectOptions) -> Result<Self, Error> {
        #[allow(deprecated, reason = "it is small and needs no other compiler; post-quantum algorithms can wait")]
        let provider = Arc::new(crypto::ring::default_provider());
        let algorithms = provider.signature_verification_algorithms;
        let builder =
            ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().map_err(invalid)?;
        let builder = match address.pin.clone() {
            Some(hash) => builder.dangerous().with_custom_certificate_verifier(Arc::new(Pinned { hash, algorithms })),
            None => builder.with_root_certificates(roots(options)?),
        };
        let config = match &options.client_certificate {
            None => builder.with_no_client_auth(),
            Some((certificate, key)) => {
                let secret = PrivateKeyDer::from_pem_slice(read_text_file(key).map_err(invalid)?.as_bytes())
                    .map_err(|error| invalid(format!("{}: {error}", key.display())))?;
                builder.with_client_auth_cert(certificates(certificate)?, secret).map_err(invalid)?
            }
        };
        let name = options.server_name.as_deref().unwrap_or(&address.host);
        Ok(Self { config: Arc::new(config), name: ServerName::try_from(name.to_owned()).map_err(invalid)? })
    }

    /// Performs the handshake. Nothing else is sent before the broker is verified.
    pub(super) async fn secure(&self, tcp: TcpStream) -> Result<TlsStream<TcpStream>, Error> {
        let connector = TlsConnector::from(Arc::clone(&self.config));
        connector.connect(self.name.clone(), tcp).await.map_err(|error: io::Error| {
            match error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>()) {
                Some(rustls::Error::General(text)) => failure(Code::ConnRefused, text), // without "unexpected error"
                _ => failure(Code::ConnRefused, &error),
            }
        })
    }
}

fn certificates(name: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    let text = read_text_file(name).map_err(invalid)?;
    match CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(found) if !found.is_empty() => Ok(found),
        Ok(_) => Err(invalid(format!("{}: no PEM certificate", name.display()))),
        Err(error) => Err(invalid(format!("{}: {error}", name.display()))),
    }
}

fn roots(options: &ConnectOptions) -> Result<RootCertStore, Error> {
    let mut roots = RootCertStore::empty();
    match &options.ca_file {
        Some(name) => {
            for certificate in certificates(name)? {
                roots.add(certificate).map_err(invalid)?;
            }
        }
        None => {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
    }
    Ok(roots)
}

/// Accepts a broker that proves possession of one key, whatever the name, dates and issuer of its certificate.
#[derive(Debug)]
struct Pinned {
    hash: String,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Pinned {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let key = ParsedCertificate::try_from(leaf)?.subject_public_key_info();
        let digest = ring::digest::digest(&ring::digest::SHA256, &key);
        let hash: String = digest.as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
        if hash == self.hash {
            return Ok(ServerCertVerified::assertion());
        }
        let text = format!("the broker's key is {PIN_PREFIX}{hash}, but the address pins {PIN_PREFIX}{}", self.hash);
        Err(rustls::Error::General(text))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls12_signature(message, leaf, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls13_signature(message, leaf, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
