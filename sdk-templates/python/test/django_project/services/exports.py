"""A task outside any installed app, whose decorator comes from another module."""

from services.compat import task


@task
def monthly() -> int:
    return 12
