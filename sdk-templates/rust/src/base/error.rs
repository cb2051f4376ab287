use std::fmt::{self, Display, Formatter};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use super::codec::{Refusal, cut_text};
use super::operation::RecordCodec;
use crate::generated::bounds::ERROR_MESSAGE_MAX;
use crate::generated::errors::{Class, Code, MEANINGS, Outcome, Retry, domain_class};
use crate::generated::names::{LeaseLostReason, SubscriptionLostReason, operation};
use crate::generated::registry::RECORDS;
use crate::generated::session::CODED_STATUS;

/// What a code or condition means.
#[derive(Clone, Copy)]
pub(crate) struct Meaning {
    pub number: u32,
    pub code: Code,
    pub class: Class,
    pub retry: Retry,
    pub outcome: Option<Outcome>,
}

/// The error of every operation: an error response of the broker, or a condition that the SDK has detected. A clone is
/// cheap.
#[derive(Clone)]
pub struct Error(Arc<Details>);

#[derive(Clone)]
struct Details {
    meaning: Meaning,
    text: String,
    from_broker: bool,
    operation: &'static str,
    route: String,
    lease_lost: Option<LeaseLostReason>,
    subscription_lost: Option<SubscriptionLostReason>,
    dropped: u64,
    part: Option<usize>,
    cause: Option<Error>,
    /// The error of the program's source, sink or codec. It is only shown, so a panic cannot leave it half changed.
    foreign: Option<Arc<AssertUnwindSafe<Box<dyn std::error::Error + Send + Sync>>>>,
}

impl Error {
    /// What happened, for example [`Code::LeaseHeld`]. The code of a newer broker is [`Code::Unknown`] and has its
    /// [`number`](Self::number).
    #[must_use]
    pub fn code(&self) -> Code {
        self.0.meaning.code
    }

    /// The number of the error's code, if the broker has sent one.
    #[must_use]
    pub fn number(&self) -> Option<u32> {
        Some(self.0.meaning.number).filter(|&number| number != 0)
    }

    /// The kind of the error.
    #[must_use]
    pub fn class(&self) -> Class {
        self.0.meaning.class
    }

    /// Whether the error is of a kind, or of a narrower one.
    #[must_use]
    pub fn is(&self, class: Class) -> bool {
        std::iter::successors(Some(self.class()), |class| class.parent()).any(|one| one == class)
    }

    /// Whether and when the operation may be retried.
    #[must_use]
    pub fn retry(&self) -> Retry {
        self.0.meaning.retry
    }

    /// What the operation did. None for the end of a lease or of a subscription, which is no operation.
    #[must_use]
    pub fn outcome(&self) -> Option<Outcome> {
        self.0.meaning.outcome
    }

    /// Whether the broker has rejected the request. Otherwise the SDK has detected the error.
    #[must_use]
    pub fn from_broker(&self) -> bool {
        self.0.from_broker
    }

    /// The operation that failed, for example `lease.acquire`, else empty.
    #[must_use]
    pub fn operation(&self) -> &str {
        self.0.operation
    }

    /// The route or selector of the operation, the lease or the subscription.
    #[must_use]
    pub fn route(&self) -> &str {
        &self.0.route
    }

    /// The message without operation and code.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.0.text
    }

    /// Why a lease was lost, when that is the error.
    #[must_use]
    pub fn lease_lost(&self) -> Option<LeaseLostReason> {
        self.0.lease_lost
    }

    /// Why a subscription has ended, when that is the error.
    #[must_use]
    pub fn subscription_lost(&self) -> Option<SubscriptionLostReason> {
        self.0.subscription_lost
    }

    /// Changes that a subscription has lost at its end, as far as known.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        self.0.dropped
    }

    /// The index, from 0, of the part of a [`Commit`](crate::Commit) that was rejected. None for any other error.
    #[must_use]
    pub fn part(&self) -> Option<usize> {
        self.0.part
    }

    fn new(meaning: Meaning, text: String) -> Self {
        Self(Arc::new(Details {
            meaning,
            text,
            from_broker: false,
            operation: "",
            route: String::new(),
            lease_lost: None,
            subscription_lost: None,
            dropped: 0,
            part: None,
            cause: None,
            foreign: None,
        }))
    }

    fn with(mut self, change: impl FnOnce(&mut Details)) -> Self {
        change(Arc::make_mut(&mut self.0));
        self
    }

    /// Adds the operation that the error belongs to, unless it has one.
    pub(crate) fn named(self, operation: &'static str, route: &str) -> Self {
        if !self.0.operation.is_empty() || self.0.lease_lost.is_some() || self.0.subscription_lost.is_some() {
            return self;
        }
        self.with(|details| {
            details.operation = operation;
            route.clone_into(&mut details.route);
        })
    }

    /// Attributes the error to a part of a commit.
    pub(crate) fn of_part(self, index: usize, route: &str) -> Self {
        self.with(|details| {
            details.part = Some(index);
            details.text = format!("part {index} ({route:?}): {}", details.text);
        })
    }

    /// Names a held key in the message.
    pub(crate) fn of_held_key(self, key: &[u8]) -> Self {
        self.with(|details| details.text = format!("held key {:?}: {}", String::from_utf8_lossy(key), details.text))
    }

    pub(crate) fn because(self, cause: Self) -> Self {
        self.with(|details| details.cause = Some(cause))
    }

    pub(crate) fn because_io(self, cause: std::io::Error) -> Self {
        self.because_of(Box::new(cause))
    }

    pub(crate) fn because_of(self, cause: Box<dyn std::error::Error + Send + Sync>) -> Self {
        self.with(|details| details.foreign = Some(Arc::new(AssertUnwindSafe(cause))))
    }

    pub(crate) fn but(self, outcome: Outcome) -> Self {
        self.with(|details| details.meaning.outcome = Some(outcome))
    }

    /// Whether what failed may succeed later without a change of the application.
    pub(crate) fn passes(&self) -> bool {
        matches!(self.retry(), Retry::Backoff | Retry::Immediate | Retry::Reconnect)
            || self.code() == Code::RequestTimeout
    }

    /// Whether a call that keeps trying does so after this error. It does not wait for a broker to be repaired or
    /// upgraded.
    pub(crate) fn is_transient(&self) -> bool {
        self.passes() && !matches!(self.code(), Code::ProtocolViolation | Code::ConnUnsupported)
    }

    /// Whether the broker has rejected a JWT because it has expired.
    pub(crate) fn is_expired_token(&self) -> bool {
        self.code() == Code::AuthRejected && self.0.cause.as_ref().is_some_and(|it| it.code() == Code::TokenExpired)
    }

    /// Returns the rejection behind a `conn.closed`, if the client was closed by [one](locked_out).
    pub(crate) fn lockout(&self) -> Option<Self> {
        self.0.cause.clone().filter(|cause| self.code() == Code::ConnClosed && cause.code() == Code::AuthRejected)
    }

    /// Whether a request failed because its session had ended before it was sent, so that another one can have it.
    pub(crate) fn is_unsent(&self) -> bool {
        self.code() == Code::HandleStale
    }
}

impl Display for Error {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Details { operation, route, text, .. } = &*self.0;
        if !operation.is_empty() {
            write!(f, "{operation} {route:?}: ")?;
        }
        write!(f, "{}", self.code())?;
        if let Some(number) = self.number() {
            write!(f, " ({number})")?;
        }
        if text.is_empty() { Ok(()) } else { write!(f, ": {text}") }
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "Error({self})")
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.0.cause.as_ref().map(|cause| cause as _).or_else(|| self.0.foreign.as_ref().map(|cause| &*cause.0 as _))
    }
}

/// Makes the error of a condition that the SDK finds by itself.
pub(crate) fn failure(code: Code, text: impl Display) -> Error {
    let meaning = MEANINGS.iter().find(|meaning| meaning.code == code).expect("every code has a meaning");
    Error::new(*meaning, text.to_string())
}

pub(crate) fn closed() -> Error {
    failure(Code::ConnClosed, "the client was closed")
}

/// Makes the `conn.closed` of a client whose fixed JWT has expired.
pub(crate) fn locked_out(rejection: Error) -> Error {
    failure(Code::ConnClosed, format!("the client was closed: {rejection}")).because(rejection)
}

/// Makes `config.invalid` of what is wrong with an argument.
pub(crate) fn invalid(problem: impl Display) -> Error {
    failure(Code::ConfigInvalid, problem)
}

/// Makes the error of a mistake of the broker, which ends the session.
pub(crate) fn violation(what: impl Display) -> Error {
    failure(Code::ProtocolViolation, what)
}

pub(crate) fn lease_lost(route: &str, reason: LeaseLostReason, cause: Option<Error>) -> Error {
    failure(Code::LeaseLost, reason).with(|details| {
        route.clone_into(&mut details.route);
        details.lease_lost = Some(reason);
        details.cause = cause;
    })
}

pub(crate) fn subscription_lost(
    selector: &str,
    reason: SubscriptionLostReason,
    dropped: u64,
    cause: Option<Error>,
) -> Error {
    let text = if dropped > 0 { format!("{reason}, {dropped} dropped") } else { reason.to_string() };
    failure(Code::SubLost, text).with(|details| {
        selector.clone_into(&mut details.route);
        details.subscription_lost = Some(reason);
        details.dropped = dropped;
        details.cause = cause;
    })
}

/// Makes the error of a refusal. Its code is never guessed from its text (E-02, E-04, E-05).
pub(crate) fn refused(kind: u16, domain: &str, refusal: Refusal) -> Error {
    let Refusal { code, message } = refusal;
    let number = code.unwrap_or_default();
    let known = MEANINGS.iter().find(|meaning| meaning.number == number && number != 0);
    let mut meaning = known.copied().unwrap_or(Meaning {
        number,
        code: Code::Unknown,
        class: if code.is_none() { domain_class(domain) } else { Class::ServerError },
        retry: Retry::Never,
        outcome: Some(if code.is_none() { Outcome::Rejected } else { Outcome::Unknown }),
    });
    let subscribes = |record: &RecordCodec| record.kind == kind && record.name == operation::LEASE_SUBSCRIBE;
    if meaning.code == Code::LeaseBadRequest && RECORDS.iter().any(subscribes) {
        // Of SUBSCRIBE, and of nothing else, it means that a registration cap is reached (errors.md section 3).
        meaning.class = Class::SubscriptionLimit;
    } else if meaning.class == Class::SubscriptionLost {
        meaning.class = Class::ServerError; // it is the cause of one
    }
    Error::new(meaning, message).with(|details| details.from_broker = true)
}

pub(crate) fn number_of(code: Code) -> u32 {
    MEANINGS.iter().find(|meaning| meaning.code == code).map_or(0, |meaning| meaning.number)
}

/// Writes a coded envelope, with as much of the text as fits.
pub(crate) fn coded(code: Code, text: &str) -> Vec<u8> {
    let text = cut_text(text, ERROR_MESSAGE_MAX);
    let length = u32::try_from(text.len()).unwrap_or_default();
    [&[CODED_STATUS], &number_of(code).to_be_bytes()[..], &length.to_be_bytes(), text.as_bytes()].concat()
}

/// Makes `auth.rejected` of the refusal of a token.
pub(crate) fn rejected(cause: Error) -> Error {
    let retry = cause.retry();
    failure(Code::AuthRejected, cause.text()).because(cause).with(|details| details.meaning.retry = retry)
}

/// How many sources of an error are shown. A chain can be a cycle.
const SOURCES_MAX: usize = 16;

/// Returns a program's error followed by its sources.
pub(crate) fn chain<'a>(
    error: &'a (dyn std::error::Error + 'static),
) -> impl Iterator<Item = &'a (dyn std::error::Error + 'static)> {
    let chain = std::iter::successors(Some(error), |error| error.source());
    #[cfg(feature = "opentelemetry")]
    let chain = chain.map(super::backtraced::Backtraced::unwrapped);
    chain.take(1 + SOURCES_MAX)
}

/// Returns the message of a program's error followed by those of its sources, except any that it already contains.
pub(crate) fn with_causes(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    for source in std::iter::successors(error.source(), |source| source.source()).take(SOURCES_MAX) {
        let cause = source.to_string();
        if !contains_words(&text, &cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}

/// Whether a text contains a part that is not within a longer word or number, as `404` is within `14041`.
fn contains_words(text: &str, part: &str) -> bool {
    let joins =
        |left: &str, right: &str| left.ends_with(char::is_alphanumeric) && right.starts_with(char::is_alphanumeric);
    text.match_indices(part).any(|(at, _)| !joins(&text[..at], part) && !joins(part, &text[at + part.len()..]))
}

/// A token of up to so many characters is not looked for, because it would be found in words.
const SHORT_TOKEN: usize = 4;

/// Returns a text without the token and anything that looks like one: tokens are never shown (E-03).
pub(crate) fn hide(problem: impl Display, token: &str) -> String {
    let mut text = problem.to_string();
    if token.len() > SHORT_TOKEN {
        text = text.replace(token, "...");
    }
    let beside = |c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c);
    text.split_inclusive(beside).map(|word| if holds_token(word) { "... " } else { word }).collect()
}

/// Whether a word has what looks like a signed token: three parts, the first of which begins like the encoding of a
/// JSON object.
fn holds_token(word: &str) -> bool {
    word.match_indices("ey").any(|(at, _)| {
        let parts: Vec<&str> = word[at..].split('.').collect();
        parts.len() >= 3 && parts[0].len() >= 8 && !parts[1].is_empty()
    })
}
