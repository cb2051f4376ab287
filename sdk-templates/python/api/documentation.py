"""Checks that the documentation which users see cites no rule of the specification."""

import ast
import inspect
import re
from collections.abc import Iterator
from functools import cache
from itertools import pairwise
from types import ModuleType

RULE = re.compile(r"\b(?!UTF-|SHA-)[A-Z]{1,3}-\d+\b|\.md section")


def attribute_docs(body: list[ast.stmt]) -> Iterator[tuple[str, str]]:
    """Yields the name and the docstring of each variable, including those that `__init__` assigns."""
    for one in body:
        if isinstance(one, ast.FunctionDef) and one.name == "__init__":
            yield from attribute_docs(one.body)
    for pair in pairwise(body):
        match pair:
            case ast.AnnAssign(target) | ast.Assign([target]), ast.Expr(ast.Constant(str(text))):
                yield ast.unparse(target).removeprefix("self."), text
            case _:
                pass


@cache
def class_docs(kind: type) -> list[tuple[str, str]]:
    [definition] = ast.parse(inspect.getsource(kind)).body
    assert isinstance(definition, ast.ClassDef)
    routines = (ast.FunctionDef, ast.AsyncFunctionDef)
    methods = [(one.name, ast.get_docstring(one) or "") for one in definition.body if isinstance(one, routines)]
    members = [*methods, *attribute_docs(definition.body)]
    return [("", kind.__doc__ or ""), *(one for one in members if not one[0].startswith("_"))]


def cited_rules(public: list[ModuleType], loaded: list[ModuleType]) -> list[str]:
    """Returns each rule id in the documentation of the public modules and their exports, with where it is."""
    exports = [(name, getattr(module, name)) for module in public for name in module.__all__]
    docs = [(module.__name__, module.__doc__ or "") for module in public]
    for module in loaded:  # only the source has the docstring of an alias or a constant
        if own := {name for name, value in exports if vars(module).get(name) is value and not inspect.isclass(value)}:
            docs += [one for one in attribute_docs(ast.parse(inspect.getsource(module)).body) if one[0] in own]
    for name, value in exports:
        if inspect.isfunction(value):
            docs.append((name, value.__doc__ or ""))
        elif inspect.isclass(value):
            bases = [base for base in value.__mro__ if base.__module__.startswith("fitzwire")]
            docs += [(f"{name}.{member}", text) for base in bases for member, text in class_docs(base)]
    return sorted({f"{name}: {rule}" for name, text in docs for rule in RULE.findall(text)})
