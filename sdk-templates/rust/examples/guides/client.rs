//! The patterns of docs/guides/clients.md. `TOKEN_URL` is a broker that accepts the JWT in `ACCESS_TOKEN`. `TLS_URL` is
//! one with mutual TLS, and the directory `SECRETS` holds the client's files.

use std::env;
use std::time::Duration;

use fitzwire::{Code, ConnectOptions};

use crate::Result;

pub async fn run() -> Result {
    with_options().await?;
    with_token(&env::var("TOKEN_URL")?).await?;
    #[cfg(feature = "rustls")]
    with_tls(&env::var("TLS_URL")?, &env::var("SECRETS")?).await?;
    Ok(())
}

async fn with_options() -> Result {
    let options = ConnectOptions::new().owner_id("worker-7").request_timeout(Duration::from_secs(5));
    let client = options.connect("").await?;
    if let Some(status) = client.status_changes().next().await {
        println!("{}", status.state);
    }
    client.close().await?; // releases every lease
    Ok(())
}

async fn with_token(url: &str) -> Result {
    let source = || async { env::var("ACCESS_TOKEN") }; // or ask your identity provider
    let client = match ConnectOptions::new().token_source(source).connect(url).await {
        Err(error) if error.code() == Code::AuthRejected => return Err(format!("get another token: {error}").into()),
        client => client?,
    };
    println!("{} with a JWT", client.status().state);
    client.close().await?;
    Ok(())
}

#[cfg(feature = "rustls")]
async fn with_tls(url: &str, secrets: &str) -> Result {
    let options = ConnectOptions::new()
        .token_file(format!("{secrets}/token"))
        .ca_file(format!("{secrets}/ca.pem")) // trust only these CAs
        .server_name("broker.example.org") // the name to verify, instead of the URL's host
        .client_certificate(format!("{secrets}/cert.pem"), format!("{secrets}/key.pem")); // for mutual TLS
    let client = options.connect(url).await?;
    println!("{} with TLS", client.status().state);
    client.close().await?;
    Ok(())
}
