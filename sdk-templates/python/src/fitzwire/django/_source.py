"""Tells from a module's source whether it declares a task, without running the module or its packages."""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterator
from importlib.machinery import ModuleSpec
from pathlib import Path


def declares_task(path: str) -> bool:
    """Whether a module applies Django's `task` to a function of its own that has the last name of the path."""
    *module, function = path.split(".")
    if not module or not all(part.isidentifier() for part in module):
        return False
    for file in source_files(module):
        try:
            nodes = list(module_scope(ast.parse(file.read_bytes())))
        except OSError, SyntaxError, ValueError:
            continue
        spellings = {spelling for node in nodes for spelling in task_spellings(node)}
        return any(name_of(wrapper) in spellings for wrapper in wrappers(nodes, function))
    return False


def is_on_path(name: str) -> bool:
    """Whether another process can import the top package of a module by its name."""
    return top_spec(name.partition(".")[0]) is not None


def top_spec(name: str) -> ModuleSpec | None:
    """Finds a module that has no parent. It ignores sys.modules, which a worker does not share."""
    specs = (finder.find_spec(name, None) for finder in sys.meta_path if hasattr(finder, "find_spec"))
    return next(filter(None, specs), None)


def source_files(module: list[str]) -> list[Path]:
    """Returns the files that may hold a module."""
    top, *rest = module
    if (spec := top_spec(top)) is None:
        return []
    if not rest:
        return [Path(spec.origin)] if spec.origin else []
    places = [Path(folder, *rest) for folder in spec.submodule_search_locations or ()]
    return [file for place in places for file in (place / "__init__.py", place.with_suffix(".py"))]


def module_scope(node: ast.AST) -> Iterator[ast.AST]:
    """Yields the nodes below a node, except for those inside functions and classes."""
    for child in ast.iter_child_nodes(node):
        yield child
        if not isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield from module_scope(child)


def task_spellings(node: ast.AST) -> Iterator[str]:
    """Yields the expressions for Django's `task` that an import statement provides."""
    if not isinstance(node, ast.Import | ast.ImportFrom):
        return
    prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
    for alias in node.names:
        imported = prefix + alias.name.replace("*", "task")
        for full in "django.tasks.task", "django.tasks.base.task":
            if f"{full}.".startswith(f"{imported}."):
                yield (alias.asname or imported.removeprefix(prefix)) + full.removeprefix(imported)


def wrappers(nodes: list[ast.AST], function: str) -> list[ast.expr]:
    """Returns the decorators of a function, and the callables that it is passed to."""
    definitions = [
        one for one in nodes if isinstance(one, ast.FunctionDef | ast.AsyncFunctionDef) and one.name == function
    ]
    calls = [one.func for one in nodes if isinstance(one, ast.Call) and function in map(name_of, one.args)]
    return [wrapper for one in definitions for wrapper in (*one.decorator_list, *calls)]


def name_of(node: ast.expr) -> str:
    """Returns the source of an expression without its arguments: `task` for `task(priority=1)`."""
    return ast.unparse(node.func if isinstance(node, ast.Call) else node)
