use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use fitzwire::RpcRequest;
use serde_json::json;
use tokio::sync::oneshot;

use crate::attachments::with;
use crate::call::Call;
use crate::failure::Failure;
use crate::values::{hex, whole_ms};

type Handled = Result<Vec<u8>, Box<dyn std::error::Error + Send + Sync>>;
type Running = HashMap<u64, (RpcRequest, oneshot::Sender<Handled>)>;

/// The handlers of a worker, which do what the runner asks for.
#[derive(Default)]
pub struct Handlers {
    count: AtomicU64,
    running: Mutex<Running>,
}

/// Reports a handler that is dropped before the runner has ended it.
struct Watched<'a>(&'a Handlers, Call, u64);

impl Drop for Watched<'_> {
    fn drop(&mut self) {
        if self.0.lock().remove(&self.2).is_some() {
            self.1.emit("rpc.cancelled", json!({ "request": self.2 }));
        }
    }
}

impl Handlers {
    fn lock(&self) -> MutexGuard<'_, Running> {
        self.running.lock().expect("nobody panics with the lock")
    }

    pub async fn handle(self: Arc<Self>, events: Call, request: RpcRequest) -> Handled {
        let number = self.count.fetch_add(1, Ordering::Relaxed) + 1;
        let (route, bytes, budget) = (&request.route, hex(&request.body), request.budget.map(whole_ms));
        let mut written = json!({ "request": number, "route": route, "bytes": bytes, "budget_ms": budget });
        written["headers"] = json!(request.headers);
        events.emit("rpc.request", with(written, request.attachment));
        let (finish, finished) = oneshot::channel();
        self.lock().insert(number, (request, finish));
        let _watched = Watched(&self, events, number);
        finished.await.expect("the runner has not asked for a crash")
    }

    pub fn request(&self, number: u64) -> Result<RpcRequest, Failure> {
        Ok(self.lock().get(&number).ok_or_else(unknown)?.0.clone())
    }

    pub fn finish(&self, number: u64, call: &Call, body: Vec<u8>) -> Result<(), Failure> {
        let (_, finish) = self.lock().remove(&number).ok_or_else(unknown)?;
        if !call.flag("crash") {
            let _ = finish.send(call.text("fail").map_or(Ok(body), |text| Err(text.into())));
        }
        Ok(())
    }
}

fn unknown() -> Failure {
    Failure::Mistake("no such handler runs".to_owned())
}
