"""Compile an action's leading guards to sources of its arguments, as in a relational join.

    require(answer in self.network and answer.message == m)    answer: self.network
                                                               m: [answer.message]
    require(Request(m, r) in self.network)                     m: item 0 of the pairs in the network

Unlike a domain (`guard_domains.py`), a source may read any other parameter, since any may be known.
Only guards without calls or loops are used, so they mean the same on both tiers.
"""

from __future__ import annotations

import ast
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from copy import deepcopy
from functools import partial
from itertools import takewhile
from operator import attrgetter
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.compiler.histories import classes_by_path
from modelcheck.lang import Map
from modelcheck.lang.marks import Role
from modelcheck.lang.order import class_of, is_a
from modelcheck.loader.syntax.leading_guards import MethodSite, leading_guards, names_in
from modelcheck.tier_runtime.description import ActionGuards, ArgumentSource
from modelcheck.tier_runtime.structure import PyObject

if TYPE_CHECKING:
    from modelcheck.compiler.pipeline import LoadedSpec


_Path: TypeAlias = tuple[tuple[int, int], ...]
"""A place in nested tuples: the length of each, and the index in it."""

_READ: Final = "__read__"
_CONTAINERS: Final = frozenset[type](
    {set, frozenset, list, tuple, deque, range, dict, defaultdict, OrderedDict, Counter, Map}
)
_SIMPLE_NODES: Final = (
    *(ast.Name, ast.Attribute, ast.Subscript, ast.Constant, ast.Tuple, ast.keyword),
    *(ast.Compare, ast.BoolOp, ast.BinOp, ast.UnaryOp),
    *(ast.expr_context, ast.cmpop, ast.boolop, ast.operator, ast.unaryop),
)


def _compile_guards(definition: ast.FunctionDef, site: MethodSite, path: str) -> ActionGuards:
    """Return the guards of an action of the spec, or of its component at the dotted `path`."""
    names = [arg.arg for arg in definition.args.args]
    guards = leading_guards(definition, site, Role.ACTION)
    # A guard after one that may fail must not prune arguments: that would hide the failure.
    tests = [guard.test for guard in takewhile(lambda guard: guard.failure_inputs is None, guards)]

    def function(node: ast.expr) -> Callable[..., PyObject]:
        arguments = ast.arguments([], [*map(ast.arg, names)], None, [], [], None, [])
        tree = ast.Expression(ast.Lambda(arguments, _ReadsWithoutInserting().visit(deepcopy(node))))
        code = compile(ast.fix_missing_locations(tree), f"<guard of {definition.name}>", "eval")
        compiled = eval(code, {**site.namespace, _READ: _read})  # noqa: S307  # the user's guard
        return partial(_on_component, attrgetter(path), compiled) if path else compiled

    single: list[ArgumentSource] = []
    multiple: list[ArgumentSource] = []
    has_domain: set[str] = set()
    for pattern, other, is_membership in _comparisons(tests):
        inputs = frozenset(
            n for n, parameter in enumerate(names[1:]) if parameter in names_in(other)
        )
        for name, place in _places(pattern, names, site):
            is_domain = is_membership and not place and name not in has_domain
            if is_domain:
                has_domain.add(name)
            if _is_simple(other, names, site) and name not in names_in(other):
                values = partial(_members if is_membership else _value, function(other), place)
                source = ArgumentSource(names.index(name) - 1, inputs, values, is_domain)
                (multiple if is_membership else single).append(source)
    simple = (test for test in tests if _is_simple(test, names, site))
    return ActionGuards((*single, *multiple), tuple(map(function, simple)))


def _comparisons(tests: Iterable[ast.expr]) -> Iterator[tuple[ast.expr, ast.expr, bool]]:
    """Yield a pattern, what it is compared with, and whether the operator is `in`."""
    for test in tests:
        match test:
            case ast.Compare(left, [ast.In()], [right]):
                yield left, right, True
            case ast.Compare(left, [ast.Eq() | ast.Is()], [right]):
                yield left, right, False
                yield right, left, False
            case _:
                pass


def _places(node: ast.expr, names: list[str], site: MethodSite) -> Iterator[tuple[str, _Path]]:
    """Yield the parameters that are `node` or an item of the nested tuples that it builds."""
    items: list[tuple[int, ast.expr]] = []
    length = 0
    match node:
        case ast.Name(id=name) if name in names[1:]:
            yield name, ()
        case ast.Tuple(elts=parts):
            items, length = [*enumerate(parts)], len(parts)
        case ast.Call(callee, parts, keywords) if fields := _record_fields(callee, names, site):
            named = [
                (fields.index(keyword.arg), keyword.value)
                for keyword in keywords
                if keyword.arg in fields
            ]
            items, length = [*enumerate(parts), *named], len(fields)
        case _:
            pass
    if not any(isinstance(part, ast.Starred) for _, part in items):
        for index, item in items:
            for name, place in _places(item, names, site):
                yield name, ((length, index), *place)


def _record_fields(callee: ast.expr, names: list[str], site: MethodSite) -> tuple[str, ...]:
    """Return the fields of the named tuple that `callee` names, if it compares as a tuple."""
    cls = None if names_in(callee) & {*names} else site.resolve(callee)
    if not isinstance(cls, type) or not issubclass(cls, tuple):
        return ()
    attributes = vars(cls)
    return () if "__eq__" in attributes else attributes.get("_fields", ())


def _is_simple(node: ast.expr, names: list[str], site: MethodSite) -> bool:
    return all(
        _record_fields(child.func, names, site)
        or (site.resolve(child.func) is len and "len" not in names)
        if isinstance(child, ast.Call)
        else isinstance(child, _SIMPLE_NODES)
        for child in ast.walk(node)
    )


class _ReadsWithoutInserting(ast.NodeTransformer):
    def visit_Subscript(self, node: ast.Subscript) -> ast.expr:
        self.generic_visit(node)
        return ast.Call(ast.Name(_READ, ast.Load()), [node.value, node.slice], [])


def _read(container: PyObject, key: object) -> object:
    may_insert = class_of(container) is not Counter and hasattr(container, "__missing__")
    if may_insert and key not in container:
        raise KeyError(key)
    return container[key]


def _on_component(
    component: Callable[[object], object],
    function: Callable[..., object],
    instance: object,
    *arguments: object,
) -> object:
    return function(component(instance), *arguments)


def _value(function: Callable[..., object], place: _Path, *arguments: object) -> Iterable[object]:
    return _project([function(*arguments)], place)


def _members(
    function: Callable[..., PyObject], place: _Path, *arguments: object
) -> Iterable[object]:
    container = function(*arguments)
    # A proxy gives the class that it stands for.
    if container.__class__ not in _CONTAINERS and not is_a(container, tuple):
        raise TypeError(container)  # `in` may not mean membership
    return _project(container, place)


def _project(members: Iterable[PyObject], place: _Path) -> Iterable[object]:
    for length, index in place:
        members = [
            member[index] for member in members if is_a(member, tuple) and len(member) == length
        ]
    return members


def action_guards(spec: LoadedSpec, action: str) -> ActionGuards:
    """Return the guards of the action with this qualified name; none if it has a wrapper."""
    path, _, name = action.rpartition(".")
    cls = classes_by_path(spec)[path]
    owner = next(base for base in cls.__mro__ if name in vars(base))
    module = spec.file.local_module(owner.__module__)
    if module is None:
        return ActionGuards()
    site = MethodSite(cls, owner, module.tree, module.namespace)
    found = site.definition_of(vars(owner)[name])
    return ActionGuards() if found is None else _compile_guards(*found, path)
