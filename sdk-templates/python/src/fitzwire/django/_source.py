"""Tells from a module's source whether it declares a task, without running the module or its packages."""

from __future__ import annotations

import ast
import sys
from pathlib import Path


def declares_task(path: str) -> bool:
    """Whether a module imports `django.tasks`, and has a function with the last name of the path."""
    *module, function = path.split(".")
    if not module or not all(part.isidentifier() for part in module):
        return False
    for file in source_files(module):
        try:
            nodes = list(ast.walk(ast.parse(file.read_bytes())))
        except (OSError, SyntaxError, ValueError):
            continue
        defined = any(isinstance(one, ast.FunctionDef | ast.AsyncFunctionDef) and one.name == function for one in nodes)
        return defined and any(map(imports_tasks, nodes))
    return False


def source_files(module: list[str]) -> list[Path]:
    """Returns the files that may hold a module. It ignores sys.modules, which a worker does not share."""
    top, *rest = module
    spec = next(filter(None, (finder.find_spec(top, None) for finder in sys.meta_path)), None)
    if spec is None:
        return []
    if not rest:
        return [Path(spec.origin)] if spec.origin else []
    places = [Path(folder, *rest) for folder in spec.submodule_search_locations or ()]
    return [file for place in places for file in (place / "__init__.py", place.with_suffix(".py"))]


def imports_tasks(node: ast.AST) -> bool:
    if not isinstance(node, ast.Import | ast.ImportFrom):
        return False
    prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
    return any(f"{prefix}{alias.name}.".startswith("django.tasks.") for alias in node.names)
