//! Answers the commands of the contract tests with the generated handles.

use std::any::Any;
use std::collections::BTreeMap;
use std::time::Duration;

use chrono::{DateTime, Utc};
use fitzwire::typed::{self, Codec, Items, NoticeEvent};
use fitzwire::{
    CallOptions, ConnectOptions, ConsumeOptions, Error, NoticeSubscription, QueueWaitOptions,
    SendOptions, ServeOptions, SetOptions, SubscribeOptions, WriteOptions,
};

use generated::probe::{All, Note, ProbeContract, Remark};
use generated::shop::{Mail, OrderEvent, Placed, Receipt, Region, ShopContract, Stock};

mod generated;
mod unknown;

struct Probe {
    bodies: ProbeContract,
    shop: ShopContract,
    kept: Option<All>,
    notices: Option<Items<NoticeEvent<Stock>, NoticeSubscription>>,
    workers: Vec<Box<dyn Any>>,
}

#[tokio::main(worker_threads = 1)]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().collect();
    let options = ConnectOptions::new().token(&args[2]);
    let client = options.connect(&args[1]).await?;
    let mut probe = Probe {
        bodies: ProbeContract::new(&client),
        shop: ShopContract::new(&client),
        kept: None,
        notices: None,
        workers: Vec::new(),
    };
    check_variant_alone();
    unknown::check();
    println!("ready");
    for line in std::io::stdin().lines() {
        match probe.answer(&line?.split('\t').collect::<Vec<_>>()).await {
            Ok(answer) => println!("{answer}"),
            Err(error) => println!(
                "error\t{}\t{}",
                error.code(),
                error.text().replace('\n', " ")
            ),
        }
    }
    client.close().await?;
    Ok(())
}

impl Probe {
    async fn answer(&mut self, command: &[&str]) -> Result<String, Error> {
        match *command {
            ["read", shelf, key] => self.kept = self.bodies.all(shelf)?.get(key).await?,
            ["write", key] => {
                self.write(key, self.kept.as_ref().expect("a value"))
                    .await?
            }
            ["invalid", n, key] => match invalid().get(number::<usize>(n)) {
                Some(value) => self.write(key, value).await?,
                None => return Ok("none".into()),
            },
            ["send", to_region, from, to] => {
                let mail = Mail {
                    from: from.into(),
                    to: vec![to.into()],
                    attachment: Some(vec![0x00, 0xff].into()),
                    ..Mail::default()
                };
                let queue = self.shop.mail(region(to_region));
                let id = queue.send(&mail, SendOptions::default()).await?;
                return Ok(format!("ok\t{id}"));
            }
            ["await", in_region, id] => {
                let (queue, wait) = (self.shop.mail(region(in_region)), Duration::from_secs(60));
                let job = queue
                    .wait(number(id), wait, QueueWaitOptions::default())
                    .await?;
                let receipt = job.result.expect("a result");
                let sent_at = receipt.sent_at.timestamp_millis();
                return Ok(format!("ok\t{}\t{sent_at}", receipt.message_id));
            }
            ["order", order, item, count] => {
                let items = BTreeMap::from([(item.into(), number(count))]);
                let events = [OrderEvent::Placed(Placed {
                    items,
                    ..Placed::default()
                })];
                self.shop
                    .orders(order)?
                    .append(WriteOptions::default(), &events)
                    .await?;
            }
            ["reserve", item, count] => {
                let request = Stock {
                    item: item.into(),
                    count: number(count),
                    ..Stock::default()
                };
                let response = self
                    .shop
                    .reserve()
                    .call(&request, CallOptions::default())
                    .await?;
                return Ok(show(&response));
            }
            ["stock", key] => {
                return Ok(show(&self.shop.stock().get(key).await?.expect("a value")));
            }
            ["subscribe"] => {
                let notices = self
                    .shop
                    .low_stock()
                    .subscribe(SubscribeOptions::default())
                    .await?;
                self.notices = Some(notices);
            }
            ["notice"] => {
                let notices = self.notices.as_mut().expect("a subscription");
                let Some(NoticeEvent::Notice(notice)) = notices.next().await.transpose()? else {
                    panic!("the subscription has no notice");
                };
                return Ok(show(&notice.value));
            }
            ["mailer"] => self.mailer().await?,
            ["billing"] => self.billing().await?,
            _ => panic!("unknown command {command:?}"),
        }
        Ok("ok".into())
    }

    async fn write(&self, key: &str, value: &All) -> Result<(), Error> {
        self.bodies
            .all("a")?
            .set(key, value, SetOptions::default())
            .await?;
        Ok(())
    }

    async fn mailer(&mut self) -> Result<(), Error> {
        let deliver = async |mail: Mail, _| {
            let attachment = mail.attachment.unwrap_or_default();
            let sum: usize = attachment.iter().copied().map(usize::from).sum();
            let size = i64::try_from(mail.from.len() + mail.to.len() + sum)?;
            let sent_at = "2030-01-02T03:04:05.678Z".parse().expect("a time");
            Ok(Receipt {
                message_id: 9_007_199_254_740_993 + size,
                sent_at,
                ..Receipt::default()
            })
        };
        let consumer = self
            .shop
            .any_mail()
            .consume(deliver, ConsumeOptions::default())
            .await?;
        self.workers.push(Box::new(consumer));
        Ok(())
    }

    async fn billing(&mut self) -> Result<(), Error> {
        let reserve = async |stock: Stock, _| {
            Ok(Stock {
                count: stock.count + 1,
                ..stock
            })
        };
        let worker = self
            .shop
            .reserve()
            .serve(reserve, ServeOptions::default())
            .await?;
        let shop = self.shop.clone();
        let invoice = typed::handler(async move |event: OrderEvent, _| {
            if let OrderEvent::Placed(placed) = event {
                for (item, count) in placed.items {
                    let stock = Stock {
                        item,
                        count,
                        ..Stock::default()
                    };
                    shop.stock()
                        .set(&stock.item, &stock, SetOptions::default())
                        .await?;
                    shop.low_stock().publish(&stock).await?;
                }
            }
            Ok::<_, Error>(())
        });
        let consumer = self
            .shop
            .invoices()
            .consume(invoice, ConsumeOptions::default())
            .await?;
        self.workers.push(Box::new((worker, consumer)));
        Ok(())
    }
}

/// A variant that is used without its union still has its tag.
fn check_variant_alone() {
    let body = typed::Json.encode(&Placed::default()).expect("a body");
    assert_eq!(body, br#"{"kind":"placed","items":{}}"#);
}

/// Returns the values that the types allow and the contract does not.
fn invalid() -> Vec<All> {
    vec![
        All {
            real: Some(f64::NAN),
            ..All::default()
        },
        All {
            grid: Some(vec![vec![f64::INFINITY]]),
            ..All::default()
        },
        All {
            at: Some(DateTime::<Utc>::MAX_UTC),
            ..All::default()
        },
        All {
            at: Some(DateTime::<Utc>::MIN_UTC),
            ..All::default()
        },
        All {
            at: DateTime::from_timestamp(59, 1_000_000_000), // a leap second
            ..All::default()
        },
        All {
            remark: Some(Remark::Note(Note::default())),
            ..All::default()
        },
    ]
}

fn region(name: &str) -> Region {
    if name == "eu" { Region::Eu } else { Region::Us }
}

fn number<T: std::str::FromStr>(text: &str) -> T {
    text.parse().ok().expect("a number")
}

fn show(stock: &Stock) -> String {
    format!("ok\t{}\t{}", stock.item, stock.count)
}
