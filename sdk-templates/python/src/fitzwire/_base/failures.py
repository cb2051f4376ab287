"""Makes errors, and reads them."""

from __future__ import annotations

import re
from collections.abc import Generator
from contextlib import contextmanager
from typing import Any, Final, cast

from .._gen.bounds import ERROR_MESSAGE_MAX
from .._gen.errors import CONDITIONS, DOMAIN_ERRORS, REFUSALS, AuthError, ServerError, SubscriptionLimit
from .._gen.names import ConditionCode, ErrorCode, OperationName, Outcome, SubscriptionLostReason
from .._gen.session import CODED_STATUS, decode_refusal
from .codec import Refusal, Writer, cut_text
from .error import FitzError, Meaning, SubscriptionLost, changed
from .operation import Named, OneWay

REGISTRATION_CAP: Final[tuple[OperationName, ErrorCode]] = ("lease.subscribe", "lease.bad_request")
"""For this operation only, the code means that a registration cap is reached (errors.md section 3)."""


def failure(
    code: ConditionCode, text: str, cause: BaseException | None = None, outcome: Outcome | None = None
) -> FitzError:
    """Makes the error of a condition that the SDK finds by itself."""
    meaning = CONDITIONS[code]
    error = meaning.type(code=code, retry=meaning.retry, outcome=outcome or meaning.outcome, text=text)
    error.__cause__ = cause
    return error


def invalid(problem: object) -> FitzError:
    """Makes `config.invalid` of what is wrong with an argument."""
    return failure("config.invalid", text_of(problem), problem if isinstance(problem, Exception) else None)


def overloaded() -> FitzError:
    return failure("request.overload", "too many requests are queued to be sent")


def violation(what: str, cause: Exception | None = None) -> FitzError:
    """Makes the error of a mistake of the broker, which ends the session."""
    return failure("protocol.violation", what if cause is None else f"{what}: {text_of(cause)}", cause)


def subscription_lost(
    selector: str, reason: SubscriptionLostReason, dropped: int, cause: BaseException | None = None
) -> SubscriptionLost:
    meaning = CONDITIONS["sub.lost"]
    lost = SubscriptionLost(
        code=meaning.code,
        retry=meaning.retry,
        outcome=meaning.outcome,
        route=selector,
        reason=reason,
        dropped=dropped,
        text=f"{reason}, {dropped} dropped" if dropped else reason,
    )
    lost.__cause__ = cause
    return lost


def refused(operation: str, domain: str, refusal: Refusal, from_broker: bool = True) -> FitzError:
    """Makes the error of a refusal. Its code is never guessed from its text (E-02, E-04, E-05)."""
    number, text = refusal.code, refusal.message
    if number is None:
        meaning = Meaning(cast(ErrorCode, domain), DOMAIN_ERRORS.get(domain, ServerError), "never", "rejected")
    else:
        unknown = Meaning(cast(ErrorCode, f"code {number}"), ServerError, "never", "unknown")
        meaning = REFUSALS.get(number, unknown)
    kind = meaning.type
    if (operation, meaning.code) == REGISTRATION_CAP:
        kind = SubscriptionLimit
    elif kind is SubscriptionLost:
        kind = ServerError  # it is the cause of one
    return kind(
        code=meaning.code,
        retry=meaning.retry,
        outcome=meaning.outcome,
        number=number,
        text=text,
        from_broker=from_broker,
    )


def number_of(code: ErrorCode) -> int:
    """Returns the number of a code that the broker refuses with."""
    return next(number for number, meaning in REFUSALS.items() if meaning.code == code)


def coded(code: ErrorCode, text: str) -> bytes:
    """Returns a coded envelope, with as much of a text as fits."""
    w = Writer()
    w.u8(CODED_STATUS)
    w.u32(number_of(code))
    w.text(cut_text(text.encode(errors="replace").decode(), ERROR_MESSAGE_MAX), ERROR_MESSAGE_MAX)
    return w.finish()


def own_refusal(code: ErrorCode, text: str, cause: BaseException | None = None) -> FitzError:
    """Makes a refusal that the client knows without asking (L-99, S-60)."""
    error = refused("", "", Refusal(number_of(code), text), from_broker=False)
    error.__cause__ = cause
    return error


def named(operation: OperationName, route: str, error: FitzError) -> FitzError:
    """Returns a copy of an error with the operation that it belongs to, unless it has one."""
    return changed(error) if error.operation else changed(error, operation=operation, route=route)


@contextmanager
def naming(op: Named, route: str) -> Generator[None]:
    """Names the operation in the error of a block."""
    try:
        yield
    except FitzError as error:
        raise named(cast(OperationName, op.name), route, error) from error.__cause__


def is_transient(error: object) -> bool:
    """Whether what failed with an error may succeed later without a change of the application."""
    return isinstance(error, FitzError) and (
        error.retry in ("backoff", "immediate", "reconnect") or error.code == "request.timeout"
    )


def is_expired(error: object) -> bool:
    """Whether the broker has rejected a connection because its JWT has expired."""
    return isinstance(error, AuthError) and code_of(error.__cause__) == "token.expired"


def is_closed(error: object) -> bool:
    """Whether a call has failed because its client is closed, by the program or by an expired JWT (A-05)."""
    return code_of(error) == "conn.closed" or is_expired(error)


def is_worth_resending(error: FitzError) -> bool:
    """Whether an error is transient, and the broker is neither too old for the request nor at fault."""
    return is_transient(error) and error.code not in ("conn.unsupported", "protocol.violation")


def is_put_off(op: OneWay[Any], reply: bytes) -> bool:
    """Whether a reply is a refusal for a reason that passes."""
    refusal = decode_refusal(reply)
    return refusal is not None and is_transient(refused(op.name, op.domain, refusal))


def is_unsent(error: object) -> bool:
    """Whether a request failed because its session had ended before it was sent, so that another one can have it."""
    return code_of(error) == "handle.stale"


def code_of(error: object) -> ErrorCode | None:
    """Returns the code of an error of the SDK, None of any other."""
    return error.code if isinstance(error, FitzError) else None


TOKEN_FORM: Final = re.compile(r"ey[\w-]{6,}\.[\w-]+\.[\w-]*", re.ASCII)
"""What looks like a signed token: three parts, the first of which begins like the encoding of a JSON object."""

SHORT_TOKEN: Final = 4
"""A token of up to so many characters is not looked for, because it would be found in words."""


def hide(problem: object, token: str) -> str:
    """Returns the text of an error without the token and anything that looks like one: they are never shown (E-03)."""
    text = text_of(problem)
    if len(token) > SHORT_TOKEN:
        text = text.replace(token, "...")
    return TOKEN_FORM.sub("...", text)


KEY_SHOWN_BYTES: Final = 200


def show_key(key: bytes) -> str:
    """Quotes a KV key for an error or a log record."""
    return repr(key[:KEY_SHOWN_BYTES]).removeprefix("b") + ("..." if len(key) > KEY_SHOWN_BYTES else "")


def text_of(problem: object) -> str:
    return str(problem) or type(problem).__name__
