"""The values of an outbox's options."""

from typing import Literal, TypeAlias

OutboxFull: TypeAlias = Literal["block", "fail", "drop"]
"""What `put` does when an outbox is full: wait for room, raise `request.overload`, or discard the new message."""

OutboxInDoubt: TypeAlias = Literal["resend", "drop"]
"""What an outbox does when the broker can no longer tell whether it has stored some messages: send them again, at the
risk of duplicates, or count them as unknown, at the risk of losing them.
"""
