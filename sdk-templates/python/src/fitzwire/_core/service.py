"""What the connection knows of a domain."""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, ClassVar

from .._base.clock import Seconds
from .._base.error import FitzError

if TYPE_CHECKING:
    from .engine import Engine
    from .session import Session


class Service:
    """Holds a domain's state in one client, and is told what happens to the client's sessions.

    The client lists its services, and `Engine.state` finds one by its class. They are called in the order of that list,
    and must not block. All but `opened` are also called for a second session, and for one that never came into use.
    """

    receives: ClassVar[tuple[int, ...]] = ()
    """The types of the uncorrelated records that go to `received`. No two services name the same type."""

    def __init__(self, engine: Engine) -> None:
        self.engine = engine

    def opened(self, session: Session, restarted: bool) -> None:
        """Called when a session has become the current one. restarted: the previous one had another broker lifetime."""

    def received(self, session: Session, type: int, value: bytes) -> None:
        """Handles a record of a type in `receives`. A FitzError that it raises ends the session."""
        raise NotImplementedError

    def busy(self, session: Session) -> bool:
        """Whether work other than requests keeps a session from being quiet. Call `Session.settle` when it ends."""
        return False

    def unsent_max(self) -> int:
        """Returns how many bytes the domain may leave unsent beyond the client's queue and the byte window."""
        return 0

    def time_left(self) -> Seconds:
        """Returns how long the domain can be without a session before it loses something."""
        return inf

    def ended(self, session: Session, reason: FitzError) -> None:
        """Called once when a session has ended, before its registrations end and its requests fail."""
