use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex, OnceLock};
use std::task::Poll;

use tokio::task::coop::consume_budget;

use super::client::NoticeClient;
use crate::base::codec::{Record, push_record};
use crate::base::error::{Error, failure, invalid, refused, violation};
use crate::base::logging::{Log, NOTICE_REJECTED};
use crate::base::mutex::lock;
use crate::base::operation::Request;
use crate::core::engine::Place;
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State};
use crate::core::window::Barrier;
use crate::generated::bounds::SDK_REFUSALS_MAX;
use crate::generated::errors::Code;
use crate::generated::names::operation;
use crate::generated::notice::{NoticePublishRequest, NoticeUnsubscribeRequest};
use crate::generated::routes;
use crate::generated::session::decode_refusal;

/// Reports notices that the broker has rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NoticeRefusal {
    /// Their route. It is empty if the broker has not named it, or has rejected notices to too many routes.
    pub route: String,
    /// Why they were rejected.
    pub code: Code,
    /// How many.
    pub count: u64,
}

/// What the publishes of a client share.
#[derive(Default)]
pub(crate) struct Publisher {
    /// The line of publishes, which is served in order.
    line: tokio::sync::Mutex<()>,
    report: Mutex<Report>,
    log: OnceLock<Log>,
}

/// The publishes of one session.
#[derive(Default)]
struct Published {
    /// The end of the last one, as a position in the window.
    end: u64,
    /// The routes whose next publish fails, each with the error that has denied an earlier one (N-19).
    denied: BTreeMap<String, Error>,
}

impl Service for Publisher {
    fn pushes(&self) -> &'static [u16] {
        &[NoticePublishRequest::TYPE]
    }

    /// Acts on the error frame of a PUBLISH. It is logged before the next record is read, so before the barrier of a
    /// close is answered (N-19).
    fn received(&self, session: &Arc<Session>, state: &mut State, _: u16, value: &[u8]) -> Result<Then, Error> {
        let (route, error) = decode_rejection(value)?;
        lock(&self.report).count(&route, error.code());
        let denied = &mut state.locals.get::<Published>().denied;
        if error.code() == Code::NoticeUnauthorized && !route.is_empty() && (denied.len() as u64) < SDK_REFUSALS_MAX {
            denied.insert(route.clone(), error.clone());
        }
        let engine = Arc::clone(&session.engine);
        Ok(vec![Box::new(move || {
            let log = engine.state::<Self>().log.get_or_init(|| Log::new(engine.clock(), &engine.owner));
            log.limited(NOTICE_REJECTED.of(&route).error(error));
        })])
    }

    fn ended(&self, _: &Session, state: &mut State, _: &Error) -> Then {
        let Published { end, .. } = state.locals.take();
        lock(&self.report).unsure |= !state.window.is_confirmed(end); // before a flush can see the end
        Vec::new()
    }
}

/// Returns the request with which a session confirms its window: the end of a subscription that never exists (N-10).
pub(crate) fn barrier() -> Result<Barrier, Error> {
    Barrier::new(&NoticeUnsubscribeRequest { subscription_id: 0, ..Default::default() })
}

/// Reads the error frame of a PUBLISH. The route is empty if the broker has not named it (N-11).
fn decode_rejection(value: &[u8]) -> Result<(String, Error), Error> {
    let refusal = decode_refusal(value).ok_or_else(|| violation("the refusal of a notice"))?;
    let error = refused(NoticePublishRequest::TYPE, NoticePublishRequest::DOMAIN, refusal);
    let text = error.text();
    let route = text.find(&format!(": {}://", routes::NOTICE.scheme)).map_or("", |at| &text[at + ": ".len()..]);
    Ok((route.to_owned(), error))
}

/// What the next flush reports.
#[derive(Default)]
struct Report {
    refusals: Vec<NoticeRefusal>,
    /// A session has ended with unconfirmed publishes.
    unsure: bool,
}

impl Report {
    /// Counts a rejected publish (N-13).
    fn count(&mut self, route: &str, code: Code) {
        let most = usize::try_from(SDK_REFUSALS_MAX).unwrap_or(usize::MAX);
        let known = self.refusals.iter().position(|one| one.route == route && one.code == code);
        let at = known.unwrap_or(self.refusals.len().min(most));
        if at == self.refusals.len() {
            self.refusals.push(NoticeRefusal { route: if at < most { route } else { "" }.to_owned(), code, count: 0 });
        }
        self.refusals[at].count += 1;
    }
}

impl NoticeClient {
    /// Hands a copy of a notice, bytes or a string, to the session. It waits for the broker only if many notices are
    /// unconfirmed; [`flush`](Self::flush) reports whether it took the notice. Calls that wait keep the order in which
    /// they were first polled. A call that fails or is cancelled has sent nothing. A notice that the broker rejects is
    /// logged.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad route or a body that is too large; `request.timeout` or `request.overload` when it
    /// cannot wait for a session or for the broker; `conn.closed`. `notice.unauthorized`, once, if the broker has
    /// denied an earlier notice to this route and no flush has reported that.
    pub async fn publish(&self, route: impl AsRef<str>, body: impl AsRef<[u8]>) -> Result<(), Error> {
        let (route, body, engine) = (route.as_ref(), body.as_ref(), self.0.engine());
        engine
            .moving(operation::NOTICE_PUBLISH, route, |_, _| 1, async {
                let message = encode(NoticePublishRequest {
                    route: route.to_owned(),
                    body: body.to_vec(),
                    ..Default::default()
                })?;
                // It must get in line now, and select! polls nothing in a task that has used up its budget.
                let mut send = pin!(send(self, route, message));
                if let Poll::Ready(sent) = poll_fn(|context| Poll::Ready(send.as_mut().poll(context))).await {
                    return sent;
                }
                engine.in_time(send).await
            })
            .await
    }

    /// Waits until the broker has accepted or rejected every notice whose [`publish`](Self::publish) has returned, and
    /// returns the rejections since the last flush. A call that fails or is cancelled leaves them to the next one.
    ///
    /// # Errors
    ///
    /// `conn.lost`, once, when a session has ended before that was known; `request.timeout`; `conn.closed`.
    pub async fn flush(&self) -> Result<Vec<NoticeRefusal>, Error> {
        let engine = self.0.engine();
        engine
            .operation(operation::NOTICE_FLUSH, "", async {
                engine.refused()?;
                let confirmed = match engine.latest().filter(|session| !session.is_over()) {
                    Some(session) => engine.clock().at_most(engine.options.request_timeout, confirm(&session)).await,
                    None => Some(true), // the report knows how it ended
                };
                let confirmed = confirmed.ok_or_else(|| failure(Code::RequestTimeout, "no reply in time"))?;
                let session = engine.latest();
                let mut state = session.as_ref().map(|session| session.lock()); // before the report, as in `received`
                let mut report = lock(&engine.state::<Publisher>().report);
                if std::mem::take(&mut report.unsure) || !confirmed {
                    return Err(failure(Code::ConnLost, "the session ended before the broker confirmed all notices"));
                }
                if let Some(state) = &mut state {
                    state.locals.get::<Published>().denied.clear();
                }
                Ok(std::mem::take(&mut report.refusals))
            })
            .await
    }
}

/// Sends a PUBLISH behind those that wait, as soon as a session has room for it (N-12).
async fn send(notices: &NoticeClient, route: &str, mut message: Vec<u8>) -> Result<(), Error> {
    let engine = notices.0.engine();
    let (line, mut place) = (&engine.state::<Publisher>().line, None);
    let _turn = if let Ok(turn) = line.try_lock() {
        turn
    } else {
        place = match engine.session() {
            Some(_) => engine.enqueue_connected(message.len())?,
            None => Some(engine.enqueue(message.len())?),
        };
        engine.wait_for_turn(place.as_ref(), engine.clock().now(), line.lock()).await?
    };
    consume_budget().await; // a loop that never has to wait would keep other tasks from running
    loop {
        engine.refused()?;
        if let Some(session) = engine.session() {
            match write(&session, route, &mut message, &mut place).await {
                Err(error) if error.is_unsent() => continue,
                result => return result,
            }
        }
        if place.is_none() {
            place = Some(engine.enqueue(message.len())?);
        }
        engine.next_session().await;
    }
}

/// Makes the transport message of a PUBLISH, which has no label (W-53).
fn encode(request: NoticePublishRequest) -> Result<Vec<u8>, Error> {
    NoticePublishRequest::check(request.subject()).map_err(invalid)?;
    let mut message = Vec::new();
    let too_large = |error| invalid(format!("{error}; store the payload in KV and publish its key"));
    push_record(&mut message, NoticePublishRequest::TYPE, &request.encode().map_err(too_large)?);
    Ok(message)
}

/// Takes a PUBLISH and sends it, as soon as the window has room, unless its route was denied.
async fn write(session: &Session, route: &str, message: &mut Vec<u8>, place: &mut Option<Place>) -> Result<(), Error> {
    session.check_length(message)?;
    session
        .with_room(message.len(), place, |state| {
            if let Some(denial) = state.locals.get::<Published>().denied.remove(route) {
                return Err(denial);
            }
            session.charge(state, std::mem::take(message));
            state.locals.get::<Published>().end = state.window.sent;
            Ok(())
        })
        .await
}

/// Waits until all that was published so far is confirmed. False: the session has ended before.
async fn confirm(session: &Session) -> bool {
    let published = session.lock().locals.get::<Published>().end;
    session.confirm_up_to(published).await
}
