"""Finds the Task that a job names, without letting a job import arbitrary code."""

from __future__ import annotations

import logging
import sys
from importlib import import_module
from inspect import currentframe
from traceback import walk_stack
from types import ModuleType
from typing import Any, Final, NoReturn

from django.apps import apps
from django.conf import settings
from django.tasks.base import Task
from django.tasks.exceptions import InvalidTask

from ._records import Call, project_time
from ._source import declares_task, is_on_path

log: Final = logging.getLogger("fitzwire.django")

IMPORTERS: Final = dict[str, set[str]]()
"""For each module with tasks, the modules whose import was in progress when it defined the first."""

STARTUP_MODULES: Final = set[str]()
"""The modules that defined tasks before `django.setup()` returned, which a worker runs too."""

ACCEPTED: Final = set[str]()
"""The paths that `check_loadable` has accepted."""

WORKER: Final = f"{__package__}._worker"


def note_definition(task: Task[..., Any]) -> None:
    """Records how a task's module came to be loaded. What a running task loads counts as imported by the worker."""
    name = task.func.__module__
    if not apps.ready:
        STARTUP_MODULES.add(name)
    if name not in IMPORTERS:
        frames = ((str(one.f_globals.get("__name__")), one.f_code.co_name) for one, _ in walk_stack(currentframe()))
        IMPORTERS[name] = {module for module, code in frames if code == "<module>" or module == WORKER}


def check_loadable(path: str) -> None:
    """Raises InvalidTask if no worker can find a task. It warns once if that depends on what a worker has imported."""
    find_task(path)
    if path in ACCEPTED:
        return
    name = path.rpartition(".")[0]
    importers = IMPORTERS.get(name, set())
    # A worker's system checks import the URLconf.
    preloaded = name in STARTUP_MODULES or getattr(settings, "ROOT_URLCONF", None) in importers
    if not preloaded and not may_import(path):
        if not is_on_path(name) and not any(map(is_own, importers)):
            raise not_importable(name)
        log.warning("a worker runs the task %r only if it has imported the module: import it in an app's ready()", path)
    ACCEPTED.add(path)


def is_own(name: str) -> bool:
    """Whether a module belongs to an installed app or to the settings' package."""
    project = (getattr(settings, "SETTINGS_MODULE", None) or "").partition(".")[0]
    return (bool(project) and name.startswith(f"{project}.")) or apps.get_containing_app_config(name) is not None


def may_import(path: str) -> bool:
    """Whether a job may make a worker import the module of its task."""
    return is_own(path.rpartition(".")[0]) or declares_task(path)


def not_importable(name: str) -> InvalidTask:
    return InvalidTask(
        f"the module {name!r} belongs to no installed app, and no source file on sys.path declares the task, "
        "so a worker cannot load it: import it in an app's ready()"
    )


def find_task(path: str) -> Task[..., Any]:
    """Returns the Task whose function has a module path. It raises InvalidTask if there is none."""
    name = path.rpartition(".")[0]
    values: list[Any] = list(vars(load_module(path)).values())
    for value in values:
        # Not isinstance, which would evaluate the module's lazy objects.
        if Task in type(value).__mro__ and value.module_path == path:
            return value
    raise InvalidTask(f"the module {name!r} has no task {path!r}: was it renamed or removed?")


def load_module(path: str) -> ModuleType:
    """Returns the module of a task."""
    name = path.rpartition(".")[0]
    if "__main__" in name.split("."):  # also as a parent, which an import would run first
        raise InvalidTask("a worker cannot import a task from __main__: move it to a module of an installed app")
    if name not in sys.modules and not may_import(path):
        raise not_importable(name)
    try:
        return import_module(name)
    except ImportError as error:
        raise InvalidTask(f"the module {name!r} cannot be imported: {error}") from error


def task_of(call: Call, backend: str) -> Task[..., Any]:
    """Returns the Task with the options that it was enqueued with."""
    return find_task(call.task).using(
        priority=call.priority, queue_name=call.queue_name, run_after=project_time(call.run_after), backend=backend
    )


def missing_task(*args: object, **kwargs: object) -> NoReturn:
    """Stands in for the function of a result whose task no longer exists."""
    raise InvalidTask("the task of this result was renamed or removed")
