"""Finds the Task that a job names, without letting a job import arbitrary code."""

from __future__ import annotations

import sys
from importlib import import_module
from types import ModuleType
from typing import Any, Final, NoReturn

from django.apps import apps
from django.conf import settings
from django.tasks.base import Task
from django.tasks.exceptions import InvalidTask

from ._records import Call, project_time
from ._source import declares_task

STARTUP_MODULES: Final = set[str]()
"""The modules that defined tasks during `django.setup()`, which a worker runs too."""

LOADABLE: Final = set[str]()
"""The paths that `check_loadable` has accepted."""


def note_definition(task: Task[..., Any]) -> None:
    if apps.loading and not apps.ready:
        STARTUP_MODULES.add(task.func.__module__)


def check_loadable(path: str) -> None:
    """Raises InvalidTask unless a worker, which has not imported what this process has, can find a task."""
    find_task(path)
    name = path.rpartition(".")[0]
    if path not in LOADABLE and name not in STARTUP_MODULES:
        check_importable(path)
        LOADABLE.add(path)


def check_importable(path: str) -> None:
    """A worker imports the modules of installed apps and of the settings' package, and any that declares the task."""
    name = path.rpartition(".")[0]
    project = (getattr(settings, "SETTINGS_MODULE", None) or "").partition(".")[0]
    in_project = project and name.startswith(f"{project}.")
    if not in_project and apps.get_containing_app_config(name) is None and not declares_task(path):
        raise InvalidTask(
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
    if name.rpartition(".")[2] == "__main__":
        raise InvalidTask("a worker cannot import a task from __main__: move it to a module of an installed app")
    if name not in sys.modules:
        check_importable(path)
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
