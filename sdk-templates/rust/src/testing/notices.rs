use std::sync::Arc;

use super::leases::{Call, Peer};
use crate::base::codec::{CodecError, Record};
use crate::base::error::number_of;
use crate::base::operation::Request;
use crate::base::pattern::{Pattern, parse_route, parse_selector};
use crate::generated::errors::Code;
use crate::generated::notice::{
    NoticeNotify, NoticePublishRequest, NoticeSubscribeReply, NoticeSubscribeRequest, NoticeUnsubscribeReply,
    NoticeUnsubscribeRequest,
};
use crate::generated::registry::domain;
use crate::generated::routes;
use crate::generated::session::SubEnded;

pub(super) const BAD_ROUTE: CodecError = CodecError { problem: "bad route", offset: 0 };

struct Registration {
    peer: Arc<Peer>,
    pattern: Pattern,
    id: u64,
}

/// The registrations for notices of one lifetime of the broker.
#[derive(Default)]
pub(super) struct Notices {
    registrations: Vec<Registration>,
    ids: u64,
}

impl Notices {
    /// Executes a request. False: it belongs to another domain.
    pub fn execute(&mut self, peer: &Arc<Peer>, label: u64, kind: u16, value: &[u8]) -> Result<bool, CodecError> {
        let call = Call { peer: Arc::clone(peer), label, kind };
        match kind {
            NoticePublishRequest::TYPE => {
                let NoticePublishRequest { route, body, .. } = Record::decode(value)?;
                let segments = parse_route(&routes::NOTICE, &route).or(Err(BAD_ROUTE))?;
                let mut notice =
                    NoticeNotify { subscription_id: 0, concrete_route: route.clone(), body, ..Default::default() };
                for one in self.registrations.iter().filter(|one| one.pattern.matches(&segments)) {
                    notice.subscription_id = one.id;
                    one.peer.push(&notice);
                }
            }
            NoticeSubscribeRequest::TYPE => {
                let NoticeSubscribeRequest { pattern, .. } = Record::decode(value)?;
                let pattern = parse_selector(&routes::NOTICE, &pattern).or(Err(BAD_ROUTE))?;
                let mine = |one: &&Registration| Arc::ptr_eq(&one.peer, peer) && one.pattern.text == pattern.text;
                let known = self.registrations.iter().find(mine).map(|one| one.id);
                if known.is_none() {
                    self.ids += 1;
                    self.registrations.push(Registration { peer: Arc::clone(peer), pattern, id: self.ids });
                }
                call.reply(&NoticeSubscribeReply { subscription_id: known.unwrap_or(self.ids), ..Default::default() });
            }
            NoticeUnsubscribeRequest::TYPE => {
                let NoticeUnsubscribeRequest { subscription_id, .. } = Record::decode(value)?;
                self.registrations.retain(|one| !Arc::ptr_eq(&one.peer, peer) || one.id != subscription_id);
                call.reply(&NoticeUnsubscribeReply::default());
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Ends the registrations of a client, and tells it (W-68).
    pub fn end_registrations(&mut self, peer: &Arc<Peer>) {
        for one in self.registrations.iter().filter(|one| Arc::ptr_eq(&one.peer, peer)) {
            let (code, reason) = (number_of(Code::SubSlowConsumer), String::new());
            peer.push(&SubEnded {
                domain: domain::NOTICE,
                subscription_id: one.id,
                code,
                dropped: 0,
                reason,
                ..Default::default()
            });
        }
        self.leave(peer);
    }

    pub fn leave(&mut self, peer: &Arc<Peer>) {
        self.registrations.retain(|one| !Arc::ptr_eq(&one.peer, peer));
    }
}
