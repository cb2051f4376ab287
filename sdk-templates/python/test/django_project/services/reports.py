"""Tasks outside any installed app."""

from django.tasks import task


@task
def monthly() -> int:
    return 12
