//! Leader election: of all processes that run this program one works, and another one goes on when it ends.

use std::time::Duration;

use fitzwire::{AcquireOptions, Class, ConnectOptions, Error};

const ELECTION: &str = "lease://demo/leaders/report";

/// What only the leader does. It is dropped when the lease is lost.
async fn lead(token: u64) -> Result<(), Error> {
    println!("leading with token {token}");
    std::future::pending().await
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let client = ConnectOptions::new().wait_for_broker(true).connect("").await?;
    let work = async {
        loop {
            let options = AcquireOptions::ttl(Duration::from_secs(10)).wait(Duration::from_secs(3600));
            let led = client.lease().run(ELECTION, options, async |lease| lead(lease.fencing_token()).await).await;
            match led {
                Err(error) if error.is(Class::LeaseLost) => println!("not the leader any more: {error}"),
                Err(error) => {
                    println!("trying again: {error}");
                    tokio::time::sleep(Duration::from_secs(1)).await; // a refusal comes at once
                }
                Ok(()) => {}
            }
        }
    };
    tokio::select! {
        () = work => {}
        _ = tokio::signal::ctrl_c() => {}
    }
    client.close().await?;
    Ok(())
}
