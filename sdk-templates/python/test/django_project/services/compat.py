"""Passes the decorator on, as a project that supports several versions of Django does."""

from django.tasks import task

__all__ = ["task"]
