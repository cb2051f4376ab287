use std::sync::Arc;

use super::leases::{Call, Peer};
use super::notices::BAD_ROUTE;
use crate::base::codec::{CodecError, Record};
use crate::base::error::coded;
use crate::base::operation::{Message, Request};
use crate::base::pattern::{Pattern, parse_route, parse_selector};
use crate::generated::errors::Code;
use crate::generated::routes;
use crate::generated::rpc::{
    RpcCallRequest, RpcCancel, RpcInvoke, RpcLifecycle, RpcNote, RpcResponse, RpcSignal, RpcSignalStop, RpcStopReason,
    RpcSubscribeWorkerReply, RpcSubscribeWorkerRequest, RpcUnsubscribeWorkerReply, RpcUnsubscribeWorkerRequest,
};

struct Worker {
    peer: Arc<Peer>,
    pattern: Pattern,
    label: u64,
    credit: usize,
}

impl Worker {
    fn serves(&self, route: &str) -> bool {
        parse_route(&routes::RPC, route).is_ok_and(|segments| self.pattern.matches(&segments))
    }
}

struct Caller {
    peer: Arc<Peer>,
    request: RpcCallRequest,
}

impl Caller {
    fn fail(&self, code: Code) {
        let body = coded(code, "no worker");
        self.peer.push(&RpcResponse {
            call_id: self.request.call_id,
            sequence: 0,
            last: true,
            body,
            ..Default::default()
        });
    }
}

/// A call that holds a credit.
struct Running {
    id: [u8; 16],
    worker: Arc<Worker>,
    caller: Option<Caller>, // None: it is cancelled
}

/// The workers and calls of one lifetime of the broker. Deadlines are left to the callers.
#[derive(Default)]
pub(super) struct Calls {
    workers: Vec<Arc<Worker>>, // the one that had the latest call is last
    line: Vec<Caller>,
    running: Vec<Running>,
    ids: u64,
}

impl Calls {
    /// Executes a record. False: it belongs to another domain.
    pub fn execute(&mut self, peer: &Arc<Peer>, label: u64, kind: u16, value: &[u8]) -> Result<bool, CodecError> {
        let call = Call { peer: Arc::clone(peer), label, kind };
        match kind {
            RpcSubscribeWorkerRequest::TYPE => {
                let RpcSubscribeWorkerRequest { pattern, max_concurrent, .. } = Record::decode(value)?;
                let pattern = parse_selector(&routes::RPC, &pattern).or(Err(BAD_ROUTE))?;
                call.reply(&RpcSubscribeWorkerReply::default());
                let credit = max_concurrent as usize;
                self.workers.push(Arc::new(Worker { peer: call.peer, pattern, label, credit }));
            }
            RpcUnsubscribeWorkerRequest::TYPE => {
                let RpcUnsubscribeWorkerRequest { pattern, .. } = Record::decode(value)?;
                self.workers.retain(|one| !Arc::ptr_eq(&one.peer, peer) || one.pattern.text != pattern);
                call.reply(&RpcUnsubscribeWorkerReply::default());
            }
            RpcCallRequest::TYPE => {
                let caller = Caller { peer: call.peer, request: Record::decode(value)? };
                if self.workers.iter().any(|one| one.serves(&caller.request.route)) {
                    self.line.push(caller);
                } else {
                    caller.fail(Code::RpcRouteNotRegistered);
                }
            }
            RpcResponse::TYPE => {
                let frame = RpcResponse::decode(value)?;
                let running = self.running.iter_mut().find(|one| one.id == frame.call_id);
                if let Some(Running { caller: Some(caller), .. }) = running {
                    caller.peer.push(&RpcResponse { call_id: caller.request.call_id, ..frame });
                    self.running.retain(|one| !frame.last || one.id != frame.call_id);
                }
            }
            RpcCancel::TYPE => match RpcCancel::decode(value)?.note {
                RpcNote::GiveUp(note) => self.cancel(|one| one.request.call_id == note.call_id),
                RpcNote::Done(note) => self.running.retain(|one| one.id != note.call_id),
            },
            _ => return Ok(false),
        }
        self.dispatch();
        Ok(true)
    }

    /// Hands waiting calls to workers with free credit, in rotation (P-05, P-06).
    fn dispatch(&mut self) {
        for caller in std::mem::take(&mut self.line) {
            let taken = |worker| self.running.iter().filter(|one| Arc::ptr_eq(&one.worker, worker)).count();
            let free = self.workers.iter().position(|one| taken(one) < one.credit && one.serves(&caller.request.route));
            let Some(at) = free else {
                self.line.push(caller);
                continue;
            };
            let worker = Arc::clone(&self.workers[at]);
            self.workers[at..].rotate_left(1);
            self.ids += 1;
            let id = (u128::from(worker.label) << u64::BITS | u128::from(self.ids)).to_be_bytes();
            let RpcCallRequest { route, body, ext, .. } = caller.request.clone();
            worker.peer.push(&RpcInvoke { call_id: id, route, body, ext, ..Default::default() });
            self.running.push(Running { id, worker, caller: Some(caller) });
        }
    }

    /// Cancels calls. Those that run keep their credit until their handlers have ended (P-32).
    fn cancel(&mut self, which: impl Fn(&Caller) -> bool) {
        self.line.retain(|caller| !which(caller));
        for one in &mut self.running {
            if one.caller.take_if(|caller| which(caller)).is_some() {
                let stop = RpcSignalStop { call_id: one.id, reason: RpcStopReason::Requested, ..Default::default() };
                one.worker.peer.push(&RpcLifecycle { signal: RpcSignal::Stop(stop), ..Default::default() });
            }
        }
    }

    pub fn leave(&mut self, peer: &Arc<Peer>) {
        self.cancel(|caller| Arc::ptr_eq(&caller.peer, peer));
        self.workers.retain(|one| !Arc::ptr_eq(&one.peer, peer));
        let lost = self.running.extract_if(.., |one| Arc::ptr_eq(&one.worker.peer, peer));
        lost.filter_map(|one| one.caller).for_each(|caller| caller.fail(Code::RpcWorkerNotFound));
    }
}
