//! The workers of a client, and the way of RPC records to calls and handlers.

use std::sync::{Arc, Mutex};

use super::calls::{Rpc, invoked, responded, signalled};
use super::worker::Worker;
use crate::base::error::Error;
use crate::base::mutex::lock;
use crate::base::operation::Message;
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State};
use crate::generated::rpc::{RpcInvoke, RpcLifecycle, RpcResponse};

/// The workers of a client. Calls and handlers belong to a session.
#[derive(Default)]
pub(crate) struct Workers {
    /// Each until its last handler has ended.
    pub(super) list: Mutex<Vec<Arc<Worker>>>,
}

impl Workers {
    pub fn running(&self) -> Vec<Arc<Worker>> {
        lock(&self.list).clone()
    }

    /// Whether a worker takes calls. One whose handle was dropped does not, although its task may still run.
    pub fn is_serving(&self) -> bool {
        lock(&self.list).iter().any(|one| !one.stopped.happened())
    }
}

impl Service for Workers {
    fn pushes(&self) -> &'static [u16] {
        &[RpcInvoke::TYPE, RpcResponse::TYPE, RpcLifecycle::TYPE]
    }

    fn received(&self, session: &Arc<Session>, state: &mut State, kind: u16, value: &[u8]) -> Result<Then, Error> {
        match kind {
            RpcInvoke::TYPE => return invoked(session, state, value),
            RpcResponse::TYPE => responded(session, state, value)?,
            _ => signalled(state, value)?,
        }
        Ok(Vec::new())
    }

    fn busy(&self, state: &mut State) -> bool {
        !state.locals.get::<Rpc>().calls.is_empty()
    }

    fn ended(&self, _: &Session, state: &mut State, reason: &Error) -> Then {
        let (rpc, reason) = (state.locals.take::<Rpc>(), reason.clone());
        vec![Box::new(move || rpc.end(&reason))]
    }
}
