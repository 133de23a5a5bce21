"""Infer what annotations leave out: the `maxlen` of a deque and the factory of a `defaultdict`.

Both are part of the IR type.  A field takes them from the syntax of its assignments.  That is only
a guess; the type checker then rejects any assignment of a container with other options.
"""

from __future__ import annotations

import ast
import builtins
from collections import Counter, defaultdict, deque
from collections.abc import Collection, Hashable, Iterator, Mapping
from dataclasses import replace
from functools import lru_cache
from types import ModuleType
from typing import Any, Final

from modelcheck.compiler.lowering.core.context import LoweringContext
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.resolution.constants import to_ir_constant, to_nested_constant
from modelcheck.compiler.lowering.resolution.type_analysis import is_record_class
from modelcheck.ir.tuple_values import as_declared
from modelcheck.ir.types import DefaultFactory, ListKind, ListType, MapType, Type, UnionType
from modelcheck.ir.values import BagValue, MapValue, Value
from modelcheck.lang.order import is_a
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.traversal import (
    CACHED_MODULES,
    module_classes,
    of_type,
    walk,
)
from modelcheck.source.frozen import frozen

_PURE_FUNCTIONS: Final = (
    int,
    bool,
    str,
    list,
    set,
    frozenset,
    tuple,
    dict,
    Counter,
    deque,
    defaultdict,
    len,
)
_OBSERVING_ORDER: Final = (str, list, tuple, dict, deque)
_STATIC_SYNTAX: Final = (
    *(ast.Constant, ast.Name, ast.Attribute, ast.Call, ast.keyword, ast.Lambda, ast.arguments),
    *(ast.Tuple, ast.List, ast.Dict, ast.BinOp, ast.UnaryOp, ast.operator, ast.unaryop, ast.Load),
)
_EMPTY_VALUES: Final[Mapping[type, Value]] = {
    **dict.fromkeys((list, tuple, deque), ()),
    **dict.fromkeys((set, frozenset), frozenset[Value]()),
    **dict.fromkeys((dict, defaultdict), MapValue(())),
    Counter: BagValue(()),
}
_UNKNOWN: Final = object()


@frozen
class OptionReader:
    """Evaluates the constant arguments of constructor calls in one module."""

    context: LoweringContext
    unit: UserModule
    local_names: Collection[str] = ()

    @classmethod
    def in_scope(cls, scope: Scope) -> OptionReader:
        """Return a reader for the calls in a function body."""
        return cls(
            scope.context, scope.unit, {*scope.locals, *scope.local_names, scope.self_name or ""}
        )

    def maxlen(self, call: ast.Call) -> tuple[bool, int | None]:
        """Return whether the `maxlen` of a `deque` call is a valid constant, and its value."""
        by_name = (keyword.value for keyword in call.keywords if keyword.arg == "maxlen")
        given = [*call.args[1:], *by_name]
        value = self.evaluate(given[0]) if given else None
        if type(value) is int and value >= 0:
            return len(given) == 1, value
        return value is None, None

    def factory(self, node: ast.expr, item: Type) -> DefaultFactory | None:
        """Return the factory `node`, if it makes a new copy of a constant, and otherwise `None`."""
        call = ast.fix_missing_locations(ast.copy_location(factory_result(node), node))
        obj = self.evaluate(call)
        # A factory that returns the same mutable object twice makes all defaults aliases.
        if obj is _UNKNOWN or (not isinstance(obj, Hashable) and obj is self.evaluate(call)):
            return None
        if type(obj) in _EMPTY_VALUES and not obj:
            return DefaultFactory(_EMPTY_VALUES[type(obj)])
        parts = obj.values() if is_a(obj, dict) else obj if is_a(obj, list) else ()  # pyright: ignore[reportAttributeAccessIssue]
        if not all(isinstance(part, Hashable) for part in parts):  # pyright: ignore[reportGeneralTypeIssues]
            return None
        convert = to_nested_constant if type(obj) is tuple else to_ir_constant
        constant = convert(obj, self.context, self.unit.span(node))
        return None if constant is None else DefaultFactory(as_declared(constant[0], item))

    def refine(self, type_: Type, value: ast.expr, depth: int = 0) -> Type:
        """Return `type_` with the options of `value`, which is assigned under `depth` keys."""
        if isinstance(type_, UnionType):
            return UnionType(tuple(self.refine(member, value, depth) for member in type_.options))
        if depth > 0:
            match type_:
                case MapType():
                    return replace(type_, value=self.refine(type_.value, value, depth - 1))
                case ListType():
                    return replace(type_, element=self.refine(type_.element, value, depth - 1))
                case _:
                    return type_
        match [type_, value]:
            case _, (
                ast.DictComp(value=item)
                | ast.ListComp(elt=item)
                | ast.Dict(values=[item, *_])
                | ast.List(elts=[item, *_])
            ):
                return self.refine(type_, item, 1)
            case _, ast.Call(keywords=[ast.keyword("default_factory", factory)]):
                return self.refine(type_, ast.copy_location(factory_result(factory), factory))
            case ListType(kind=ListKind.DEQUE) as queue, ast.Call(func) as call if (
                self._resolve(func) is deque and queue.maxlen is None
            ):
                return replace(queue, maxlen=self.maxlen(call)[1])
            case MapType(frozen=False) as table, ast.Call(func, [factory, *_]) if (
                self._resolve(func) is defaultdict
            ):
                item_type = self.refine(table.value, factory_result(factory))
                return replace(table, value=item_type, default=self.factory(factory, item_type))
            case _:
                return type_

    def _resolve(self, node: ast.expr) -> object:
        match node:
            case ast.Name(name) if name not in self.local_names:
                return self.unit.namespace.get(name, getattr(builtins, name, _UNKNOWN))
            case ast.Attribute(owner, name) if isinstance(
                module := self._resolve(owner), ModuleType
            ):
                return getattr(module, name, _UNKNOWN)
            case _:
                return _UNKNOWN

    def evaluate(self, node: ast.expr) -> Any:  # noqa: ANN401  # an object of the user's program
        """Return the value of an expression of constants and constructors, or else a sentinel."""
        for child in ast.walk(node):
            is_static = isinstance(child, _STATIC_SYNTAX)
            if isinstance(child, ast.Name):
                is_static = self._resolve(child) is not _UNKNOWN
                if is_static:
                    self.context.inference.folded.setdefault(child.id, self.unit.span(child))
            elif isinstance(child, ast.Call):
                callee = self._resolve(child.func)
                is_static = is_record_class(callee) or any(callee is f for f in _PURE_FUNCTIONS)
                if child.args and any(callee is f for f in _OBSERVING_ORDER):
                    # Only the Python tier would try both orders of a set here.
                    is_static &= not self.context.is_for_accelerator()
            if not is_static:
                return _UNKNOWN
        code = compile(ast.Expression(node), self.unit.source.path, "eval")
        try:
            return eval(code, dict(self.unit.namespace))  # noqa: S307  # a constant expression
        except (ArithmeticError, AttributeError, TypeError, ValueError):
            return _UNKNOWN


def factory_result(factory: ast.expr) -> ast.expr:
    """Return the expression that calling `factory` without arguments evaluates."""
    if isinstance(factory, ast.Lambda) and not ast.unparse(factory.args):
        return factory.body
    return ast.copy_location(ast.Call(factory, [], []), factory)


def with_container_options(
    type_: Type, name: str, cls: type, unit: UserModule, context: LoweringContext
) -> Type:
    """Return the type of the field `name` of `cls`, with the options that its assignments give."""
    values = unit.namespace.values()
    if not any(
        value is deque or value is defaultdict or isinstance(value, ModuleType) for value in values
    ):
        return type_  # The module cannot name either constructor.
    reader = OptionReader(context, unit)
    related = {base.__name__ for base in (*cls.__mro__, *context.spec_class.__mro__)}
    for definition in module_classes(unit.tree):
        if definition.name in related:
            for value, depth in _assigned_values(definition, name):
                type_ = reader.refine(type_, value, depth)
    return type_


@lru_cache(maxsize=CACHED_MODULES)
def _assignments(definition: ast.ClassDef) -> tuple[ast.stmt, ...]:
    return tuple(of_type(walk(definition), ast.Assign, ast.AnnAssign))


def _assigned_values(definition: ast.ClassDef, name: str) -> Iterator[tuple[ast.expr, int]]:
    """Yield each value that a class assigns to a field, with the number of keys in the target."""
    for node in _assignments(definition):
        match node:
            case ast.AnnAssign(ast.Name(field), _, ast.expr() as value) if field == name:
                if node in definition.body:
                    yield value, 0
            case ast.Assign([target], value) | ast.AnnAssign(target, _, value) if value is not None:
                depth = 0
                while isinstance(target, ast.Subscript):
                    target, depth = target.value, depth + 1
                if isinstance(target, ast.Attribute) and target.attr == name:
                    yield value, depth
            case _:
                pass
