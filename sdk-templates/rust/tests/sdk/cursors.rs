//! Readers that continue at a stored cursor (S-63 to S-67).

use fitzwire::{Client, Code, ConnectOptions, ReadOptions, StreamDeleteOptions, StreamEntry, WriteOptions};

use crate::support::jobs::with_client;

const LOG: &str = "stream://a/b/c";
const AREA: &str = "stream://a/b/*";

fn options() -> ReadOptions {
    ReadOptions::default()
}

async fn append(client: &Client, route: &str, count: usize) {
    client.stream().append(route, WriteOptions::default(), &vec![StreamEntry::default(); count]).await.unwrap();
}

async fn remove(client: &Client, route: &str) {
    client.stream().delete(route, StreamDeleteOptions::default()).await.unwrap();
}

/// Returns the position after a reader's first record, or its error.
async fn first(client: &Client, selector: &str, options: ReadOptions) -> Result<u64, Code> {
    let record = client.stream().read(selector, options).next().await.expect("a record or an error");
    record.map(|record| record.position).map_err(|error| error.code())
}

#[tokio::test]
async fn a_reader_with_a_position_gets_every_later_record_or_an_error() {
    with_client(ConnectOptions::new(), &[], async |client| {
        append(client, LOG, 3).await;
        let mut reader = client.stream().read(LOG, options());
        assert_eq!(reader.cursor(), "");
        let record = reader.next().await.unwrap().unwrap();
        let (cursor, data_id) = (record.cursor(), reader.data_id().unwrap());
        assert_eq!([&cursor, &reader.cursor()], [&format!("{data_id}-1@{LOG}"); 2]);
        assert_eq!(first(client, LOG, options().cursor(&cursor)).await, Ok(2));
        assert_eq!(first(client, LOG, options().cursor("2")).await, Ok(3));
        let last = client.stream().last(LOG).await.unwrap().unwrap();
        assert_eq!(client.stream().read(LOG, options().from(2)).next().await.unwrap().unwrap(), last);

        for replaced in [options().from(4), options().cursor(format!("{}-1@{LOG}", data_id ^ 1))] {
            assert_eq!(first(client, LOG, replaced).await, Err(Code::StreamLogReplaced));
        }
        remove(client, LOG).await;
        append(client, LOG, 1).await;
        for strict in [options().cursor(&cursor), options().from(1), options().fail_on_removed(true)] {
            assert_eq!(first(client, LOG, strict).await, Err(Code::StreamRecordsRemoved));
        }
        for lenient in [options(), options().cursor(&cursor).skip_removed(true)] {
            assert_eq!(first(client, LOG, lenient).await, Ok(4));
        }
    })
    .await;
}

#[tokio::test]
async fn a_reader_without_a_position_skips_a_gap_at_which_its_cursor_fails() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let other = "stream://a/b/other";
        for route in [LOG, other, LOG] {
            append(client, route, 1).await;
        }
        remove(client, other).await;
        let mut reader = client.stream().read(AREA, options().page_size(1));
        let cursor = reader.next().await.unwrap().unwrap().cursor();
        assert!(cursor.ends_with(&format!("-1@{AREA}")), "{cursor}");
        assert_eq!(reader.next().await.unwrap().unwrap().position, 3);
        assert_eq!(first(client, AREA, options().cursor(cursor)).await, Err(Code::StreamRecordsRemoved));
    })
    .await;
}

#[tokio::test]
async fn a_malformed_cursor_or_a_conflict_of_options_is_invalid() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let heads = ["1", "0-1", "1-", "1-+1", "1-2-3", "1-18446744073709551616"].map(|head| format!("{head}@{LOG}"));
        let texts = ["+1", " 1", "1-1", "1-1@stream://a/b/*"].map(String::from);
        let conflicts = [
            options().cursor("1").from(1),
            options().cursor("1").from_end(true),
            options().cursor("1").data_id(1),
            options().fail_on_removed(true).skip_removed(true),
        ];
        for invalid in heads.into_iter().chain(texts).map(|text| options().cursor(text)).chain(conflicts) {
            assert_eq!(first(client, LOG, invalid.clone()).await, Err(Code::ConfigInvalid), "{invalid:?}");
        }
    })
    .await;
}
