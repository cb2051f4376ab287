//! A real broker that requires JWTs, and JWTs for it.

use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use data_encoding::BASE64URL_NOPAD;
use fitzwire::testing::BrokerProcess;
use ring::hmac;
use serde_json::json;

use super::jobs::broker;

const SECRET: &str = "the secret of the tests, at least 32 bytes long";

/// Returns the path of a file that only the current test uses. Call it in the test's thread.
pub fn own_file(extension: &str) -> PathBuf {
    let test = std::thread::current().name().expect("this is the test's thread").replace("::", "-");
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(test).with_extension(extension)
}

/// Starts a broker whose only settings are those that make it accept the JWTs of [`mint`].
pub fn secured_broker() -> BrokerProcess {
    let secret = own_file("secret");
    std::fs::write(&secret, SECRET).unwrap();
    broker(&["--auth=token", "--family=acme=1", "--hmac-secret-file", secret.to_str().unwrap()])
}

/// Returns a JWT with one permission.
pub fn mint(permission: &str, expires: SystemTime) -> String {
    let exp = expires.duration_since(UNIX_EPOCH).unwrap().as_secs_f64();
    let claims =
        json!({ "iss": "", "aud": "fitz", "sub": "test", "tid": "acme", "exp": exp, "permissions": [permission] });
    let parts = [json!({ "alg": "HS256" }), claims].map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes()));
    let signed = parts.join(".");
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, SECRET.as_bytes()), signed.as_bytes());
    format!("{signed}.{}", BASE64URL_NOPAD.encode(signature.as_ref()))
}
