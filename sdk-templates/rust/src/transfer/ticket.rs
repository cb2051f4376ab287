//! Opens the second session, with the authority of the main one if that issues tickets.

use std::sync::Arc;
use std::time::Duration;

use crate::base::error::{Error, failure};
use crate::core::dial::Credential;
use crate::core::engine::Engine;
use crate::core::session::{Purpose, Session};
use crate::core::session_requests::Follow;
use crate::generated::attachment::AttachmentTicketRequest;
use crate::generated::errors::Code;

/// Opens the second session, which has no effect on the client's status.
pub(super) async fn dial_for_transfers(engine: &Arc<Engine>) -> Result<Arc<Session>, Error> {
    let main = engine.latest().filter(|main| main.issues_tickets);
    match main {
        None => engine.open_session(Purpose::Transfers, Credential::Token, engine.ask_token()).await,
        Some(main) => dial_with_ticket(engine, &main).await,
    }
}

/// Opens the second session with the authority of the main one, which may have outlived its JWT (T-53).
async fn dial_with_ticket(engine: &Arc<Engine>, main: &Arc<Session>) -> Result<Arc<Session>, Error> {
    let ticket = async {
        let reply = async {
            // Nothing holds a TICKET back: the requests in flight may wait for a transfer. There is one at a time.
            let pending = main.start(&AttachmentTicketRequest::default(), Follow::Urgent)?;
            pending.reply::<AttachmentTicketRequest>(Duration::ZERO).await
        };
        reply
            .await
            .map(|reply| reply.ticket)
            .map_err(|error| failure(Code::ConnRefused, format!("no ticket from the main session: {}", error.text())))
    };
    engine.open_session(Purpose::Transfers, Credential::Ticket, ticket).await.map_err(|error| match error.code() {
        // Its session has ended, and the next one will have another.
        Code::AuthRejected => failure(Code::ConnRefused, format!("the ticket was rejected: {}", error.text())),
        _ => error,
    })
}
