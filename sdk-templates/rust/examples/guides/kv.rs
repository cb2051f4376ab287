//! The patterns of docs/guides/kv.md.

use std::time::Duration;

use fitzwire::{
    Client, Code, Commit, CommitPutOptions, HoldOptions, KvClient, KvIncrementOptions, ScanOptions, SetOptions,
    WriteOptions,
};

use crate::{Result, number, text};

const CONFIG: &str = "kv://acme/config/web";
const USERS: &str = "kv://acme/shop/users";

pub async fn run(client: &Client) -> Result {
    let kv = client.kv();
    configure(kv).await?;
    for _ in 0..2 {
        println!("green to red: {}", compare_and_set(kv, CONFIG, "theme/colour", "green", "red").await?);
    }
    for _ in 0..3 {
        println!("visits: {}", increment(kv, "kv://acme/counters/web", "visits").await?);
    }
    println!("requests in this minute: {}", count_request(kv, "mia").await?);
    lead(client).await?;
    list_users(kv).await
}

async fn count_request(kv: &KvClient, user: &str) -> Result<i64> {
    let options = KvIncrementOptions::default().ttl(Duration::from_secs(60));
    Ok(kv.increment("kv://acme/counters/api", user, 1, options).await?)
}

async fn lead(client: &Client) -> Result {
    let cluster = "kv://acme/billing/cluster";
    let held = client.kv().hold(cluster, "leader", "node-1", Duration::from_secs(30), HoldOptions::default()).await?;
    let fenced = Commit::new().check(cluster, "leader", held.version());
    let commit = fenced.put(cluster, "plan", "monthly", CommitPutOptions::default());
    tokio::select! {
        written = client.commit(&commit) => written?,
        Some(lost) = held.ended() => return Err(lost.into()),
    };
    println!("node-1 wrote the plan");
    Ok(held.release().await?)
}

async fn configure(kv: &KvClient) -> Result {
    kv.put(CONFIG, "theme/colour", "blue", WriteOptions::default()).await?;
    let mut watch = kv.watch_prefix(CONFIG, "theme/");
    while let Some(changes) = watch.next().await {
        for change in changes? {
            let value = text(&change.value.unwrap_or_default());
            println!("{} is {value}", text(&change.key));
            if value == "green" {
                return Ok(()); // a service would watch on
            }
        }
        // This could be any other program.
        kv.put(CONFIG, "theme/colour", "green", WriteOptions::default()).await?;
    }
    Ok(())
}

async fn compare_and_set(kv: &KvClient, route: &str, key: &str, from: &str, to: &str) -> Result<bool> {
    let Some(entry) = kv.get_entry(route, key).await?.filter(|entry| entry.value == from.as_bytes()) else {
        return Ok(false);
    };
    match kv.set(route, key, to, SetOptions::default().if_version(entry.version)).await {
        Ok(_) => Ok(true),
        Err(error) if error.code() == Code::KvVersionConflict => Ok(false), // another writer was faster
        Err(error) => Err(error.into()),
    }
}

async fn increment(kv: &KvClient, route: &str, key: &str) -> Result<u64> {
    kv.update(route, WriteOptions::default(), async |tx| {
        let count = number(tx.get(key).await?)? + 1;
        tx.put(key, count.to_string()).await?;
        Ok(count)
    })
    .await
}

async fn list_users(kv: &KvClient) -> Result {
    kv.update(USERS, WriteOptions::default(), async |tx| -> Result {
        for i in 0..250 {
            tx.put(format!("user/{i:03}"), "").await?;
        }
        Ok(())
    })
    .await?;
    let mut next = Some(Vec::new());
    while let Some(start) = next {
        let keys;
        (keys, next) = page(kv, start, 100).await?;
        println!("{} to {}", keys[0], keys[keys.len() - 1]);
    }
    Ok(())
}

/// Returns keys from start on, and the start of the next page, if there is one.
async fn page(kv: &KvClient, start: Vec<u8>, size: u32) -> Result<(Vec<String>, Option<Vec<u8>>)> {
    let mut pairs = kv.scan(USERS, ScanOptions::default().prefix("user/").start(start).page_size(size + 1));
    let mut keys = Vec::new();
    while let Some(pair) = pairs.next().await.transpose()? {
        if keys.len() == size as usize {
            return Ok((keys, Some(pair.key)));
        }
        keys.push(text(&pair.key));
    }
    Ok((keys, None))
}
