"""A backend for Django's tasks API, and the worker command `manage.py fitz_worker`. It needs the extra `django`.

    INSTALLED_APPS = [..., "fitzwire.django"]
    TASKS = {"default": {"BACKEND": "fitzwire.django.FitzBackend"}}

A task is a job of the queue `queue://REALM/ALIAS/QUEUE_NAME`, and its result is a key of `kv://REALM/ALIAS/results`.
"""

try:
    from ._backend import FitzBackend, TaskAbandoned
except ModuleNotFoundError as _error:
    if _error.name not in ("django", "django.tasks"):
        raise
    raise ModuleNotFoundError('fitzwire.django needs Django 6: pip install "fitzwire[django]"') from _error

__all__ = ["FitzBackend", "TaskAbandoned"]
