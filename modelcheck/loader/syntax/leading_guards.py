"""Collect the conditions that a method's arguments must meet before it does anything.

The guards of helpers that are called first are inlined, and so are locals that name an expression.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import replace
from functools import lru_cache
from types import FunctionType, ModuleType
from typing import Final

from modelcheck.ir.claims import ROLES
from modelcheck.ir.collection_methods import LIST_FUNCTIONS, MUTATING_METHODS
from modelcheck.lang import Spec, fail, oneof, require
from modelcheck.lang.marks import Role
from modelcheck.loader.syntax.traversal import (
    CACHED_MODULES,
    child_nodes,
    module_classes,
    of_type,
    substitute_names,
    walk,
)
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.domains import CHECK

_MUTATING_FUNCTIONS: Final = {"insort", *(name.partition(".")[2] for name in LIST_FUNCTIONS)}


_NEGATIONS: Final[Mapping[type[ast.cmpop], type[ast.cmpop]]] = {
    ast.NotIn: ast.In,
    ast.NotEq: ast.Eq,
}
"""The orderings are missing because `not a < b` does not mean `a >= b` for sets."""
_FRESH_VALUES: Final = (
    *(ast.List, ast.Set, ast.Dict, ast.ListComp, ast.SetComp, ast.DictComp),
    *(ast.Constant, ast.BinOp),
)


@frozen(eq=False)
class Guard:
    """One conjunct, over `self`, globals and parameters, and the statement that it is from.

    A comparison has one operator. `test` has no effect, but may raise.
    """

    test: ast.expr
    statement: ast.stmt
    failure_inputs: frozenset[str] | None = None
    """If `test` may reach an `assert`, a `raise` or `fail`: the names that decide if it does."""


@frozen
class MethodSite:
    """Where a method is defined: the class of `self`, the defining class, and its module."""

    cls: type
    owner: type
    tree: ast.Module
    namespace: Mapping[str, object]
    captured: frozenset[str] = frozenset()
    """The names in `namespace` that are variables of a closure, not globals."""

    def within(self, function: object, definition: ast.FunctionDef) -> MethodSite:
        """Return the site with the variables that a factory's function has captured."""
        cells: dict[str, object] = {}
        if isinstance(function, FunctionType) and function.__code__.co_name == definition.name:
            for name, cell in zip(
                function.__code__.co_freevars, function.__closure__ or (), strict=True
            ):
                with suppress(ValueError):  # an empty cell
                    cells[name] = cell.cell_contents
        cells.pop("__class__", None)
        if not cells:
            return self
        return replace(self, namespace={**self.namespace, **cells}, captured=frozenset(cells))

    def resolve(self, node: ast.expr) -> object:
        """Return the global that a possibly dotted name refers to, or `None`."""
        match node:
            case ast.Name(id=name):
                return self.namespace.get(name, getattr(builtins, name, None))
            case ast.Attribute(value=value, attr=name):
                module = self.resolve(value)
                return getattr(module, name, None) if isinstance(module, ModuleType) else None
            case _:
                return None

    def callee(self, node: ast.expr, self_name: str) -> tuple[ast.FunctionDef, MethodSite] | None:
        """Return the method or function of this module that `node` names."""
        mro = self.cls.__mro__
        match node:
            case ast.Attribute(value=ast.Name(id=receiver), attr=name) if receiver == self_name:
                owners = mro
            case ast.Attribute(value=ast.Call(func=ast.Name(id="super"), args=[]), attr=name):
                owners = mro[mro.index(self.owner) + 1 :]
            case _:
                return self.definition_of(self.resolve(node))
        owner = next((base for base in owners if name in vars(base)), None)
        return owner and replace(self, owner=owner).definition_of(vars(owner)[name])

    def definition_of(self, function: object) -> tuple[ast.FunctionDef, MethodSite] | None:
        """Return the `def` of a function of this module."""
        if not isinstance(function, FunctionType):
            return None
        if function.__module__ != self.namespace.get("__name__"):
            return None
        for node in _functions_by_name(self.tree).get(function.__name__, ()):
            # The code of a decorated function starts at its first decorator.
            lines = {node.lineno, *(decorator.lineno for decorator in node.decorator_list)}
            if function.__code__.co_firstlineno in lines:
                return node, self
        return None


@lru_cache(maxsize=CACHED_MODULES)
def _functions_by_name(tree: ast.Module) -> Mapping[str, Sequence[ast.FunctionDef]]:
    """Return every `def` of a module, at any depth, in breadth-first order."""
    functions: dict[str, list[ast.FunctionDef]] = {}
    for node in walk(tree):
        if isinstance(node, ast.FunctionDef):
            functions.setdefault(node.name, []).append(node)
    return functions


def mutated_argument(node: ast.AST) -> ast.expr | None:
    """Return the list that a call of a function of `heapq` or `bisect` changes in place."""
    match node:
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name), [first, *_]):
            return first if name in _MUTATING_FUNCTIONS else None
        case _:
            return None


def names_in(node: ast.AST) -> set[str]:
    """Return the names that occur free in an expression; a loop variable hides its name."""
    match node:
        case ast.Name(id=name):
            return {name}
        case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
            free: set[str] = set()
            bound: set[str] = set()
            for loop in node.generators:
                free |= names_in(loop.iter) - bound
                bound |= names_in(loop.target)
                free.update(*(names_in(condition) - bound for condition in loop.ifs))
            results = (node.key, node.value) if isinstance(node, ast.DictComp) else (node.elt,)
            return free.union(*(names_in(result) - bound for result in results if result))
        case _:
            return set[str]().union(*map(names_in, ast.iter_child_nodes(node)))


def leading_guards(
    definition: ast.FunctionDef, site: MethodSite, role: Role, *, follows_getters: bool = False
) -> list[Guard]:
    """Return the conjuncts of a method's leading guards, in evaluation order.

    A guard is a `require` or, in a claim, a test that makes the result vacuous. After a conjunct
    that may have an effect, those that read the state are left out.

    With `follows_getters`, the guards of `live` in `node = self.live(name)` count too.  They may
    change a domain, and so the IR, so use them only for a method that lacks one otherwise.
    """
    collector = _GuardCollector(definition, follows_getters=follows_getters)
    collector.collect(definition, site, {}, ROLES[role.value].vacuous_result)
    return collector.guards


def conjuncts(test: ast.expr, *, truth: bool = True) -> Iterator[ast.expr]:
    """Yield conditions whose conjunction says that `test` has this truth value."""
    match test:
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            yield from conjuncts(operand, truth=not truth)
        case ast.BoolOp(op=operator, values=values) if isinstance(operator, ast.And) == truth:
            for node in values:
                yield from conjuncts(node, truth=truth)
        case ast.Compare(left, operators, others) if truth:
            for first, operator, second in zip((left, *others), operators, others, strict=False):
                yield ast.copy_location(ast.Compare(first, [operator], [second]), test)
        case ast.Compare(left, [operator], others) if type(operator) in _NEGATIONS:
            yield ast.copy_location(ast.Compare(left, [_NEGATIONS[type(operator)]()], others), test)
        case _:
            yield test if truth else ast.copy_location(ast.UnaryOp(ast.Not(), test), test)


class _GuardCollector:
    def __init__(self, definition: ast.FunctionDef, *, follows_getters: bool) -> None:
        self.self_name, *self._parameters = (arg.arg for arg in definition.args.args)
        self.guards: list[Guard] = []
        self._follows_getters = follows_getters
        self._results: dict[int, ast.expr | None] = {}
        """By call depth, the result of each getter that is being followed, once it is known."""
        self._is_after_effect = False
        self._active: list[ast.FunctionDef] = []
        self._subscripted: set[str] = set()
        """The source of each `defaultdict` into which a guard so far may have inserted."""

    def collect(
        self,
        definition: ast.FunctionDef,
        site: MethodSite,
        values: dict[str, ast.expr],
        vacuous: bool | None,
    ) -> bool:
        """Collect the guards of a body whose names have `values`; return whether it has no more."""
        for statement in definition.body:
            match statement:
                case ast.Expr(value=ast.Constant()) | ast.Pass():
                    pass
                case ast.Assert():
                    if not self._add_assertion(statement, site, values):
                        return False
                case ast.Expr(value=ast.Call(func=function, args=[test])) if (
                    site.resolve(function) is require
                ):
                    if not self._add(test, statement, site, values, truth=True):
                        return False
                case ast.If(test=test, body=[only], orelse=[]) if _is_exit(only, site, vacuous):
                    if not self._add(test, statement, site, values, truth=False):
                        return False
                case ast.Return(value=ast.expr() as result) if vacuous is not None:
                    self._add(result, statement, site, values, truth=not vacuous)
                    return False
                case ast.Return(value=ast.expr() as result) if len(self._active) in self._results:
                    depth = len(self._active)
                    self._results[depth] = self._evaluate(result, statement, site, values)
                    return False
                case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(
                    ast.Name(name), _, value
                ) if value and (self._follows_getters or isinstance(statement, ast.Assign)):
                    if (inlined := self._evaluate(value, statement, site, values)) is None:
                        return False
                    values = {**values, name: inlined}
                case ast.Expr(value=ast.Call() as call):
                    if not self._collect_callee(call, statement, site, values):
                        return False
                case _:
                    return False
        return True

    def _evaluate(
        self, value: ast.expr, statement: ast.stmt, site: MethodSite, values: Mapping[str, ast.expr]
    ) -> ast.expr | None:
        """Add the guards that computing `value` passes; return it inlined, or `None` to stop."""
        if self._follows_getters and isinstance(value, ast.Call):
            count, depth = len(self.guards), len(self._active) + 1
            self._results[depth] = None
            self._collect_callee(value, statement, site, values)
            result = self._results.pop(depth)
            if len(self.guards) > count:  # A domain must not call a helper that has a `require`.
                return result
        inlined = self._inline(value, values)
        return inlined if inlined and self._add_evaluation(inlined, statement, site) else None

    def _add(
        self,
        test: ast.expr,
        statement: ast.stmt,
        site: MethodSite,
        values: Mapping[str, ast.expr],
        *,
        truth: bool,
    ) -> bool:
        """Add the conjuncts of a guard; return whether later guards can be understood."""
        for conjunct in conjuncts(test, truth=truth):
            if isinstance(conjunct, ast.Call):
                self._add_predicate(conjunct, statement, site, values)
            inlined = self._inline(conjunct, values)
            if inlined is None:
                return False
            may_fail = _may_fail(inlined, site, self.self_name, set())
            if self._has_effect(inlined, site):
                self._is_after_effect = True
            elif self._append(inlined, statement, site, may_fail=may_fail):
                continue
            if may_fail:
                return False
        return True

    def _add_assertion(
        self, statement: ast.Assert, site: MethodSite, values: Mapping[str, ast.expr]
    ) -> bool:
        """Add a guard that raises if the assertion does; return whether that is possible."""
        test = self._inline(statement.test, values)
        if test is None or self._has_effect(statement, site):
            return False
        if {*map(ast.dump, conjuncts(test))} <= {ast.dump(guard.test) for guard in self.guards}:
            return not self._is_after_effect  # it only narrows types
        call = ast.copy_location(ast.Call(ast.Name(CHECK, ast.Load()), [test], []), statement)
        return self._append(ast.fix_missing_locations(call), statement, site, may_fail=True)

    def _add_evaluation(self, value: ast.expr, statement: ast.stmt, site: MethodSite) -> bool:
        """Add a true guard that evaluates `value`, if it may fail; return whether to go on."""
        if self._has_effect(value, site):
            return False
        if not _may_fail(value, site, self.self_name, set()):
            return True
        test = ast.copy_location(ast.List([value], ast.Load()), value)
        return self._append(test, statement, site, may_fail=True)

    def _append(
        self, test: ast.expr, statement: ast.stmt, site: MethodSite, *, may_fail: bool
    ) -> bool:
        """Add a guard if it can be evaluated before the step; return whether it can."""
        if self._sees_inserted_keys(test, site):
            return False
        if self._is_after_effect and self.self_name in names_in(test):
            return False
        # The earlier guards decide whether this one is evaluated at all.
        earlier = (names_in(guard.test) for guard in self.guards)
        inputs = frozenset(names_in(test).union(*earlier)) if may_fail else None
        self.guards.append(Guard(test, statement, inputs))
        return True

    def _add_predicate(
        self, call: ast.Call, statement: ast.stmt, site: MethodSite, values: Mapping[str, ast.expr]
    ) -> None:
        """Add what a helper that must return a true value tests first."""
        start = len(self.guards)
        self._collect_callee(call, statement, site, values, vacuous=False)
        self.guards[start:] = (replace(guard, statement=statement) for guard in self.guards[start:])

    def _collect_callee(
        self,
        call: ast.Call,
        statement: ast.stmt,
        site: MethodSite,
        values: Mapping[str, ast.expr],
        vacuous: bool | None = None,
    ) -> bool:
        function = self._inline(call.func, values)
        callee = None if function is None else site.callee(function, self.self_name)
        if callee is None or callee[0] in self._active:
            return False
        if self._follows_getters and of_type(walk(callee[0]), ast.Yield, ast.YieldFrom):
            return False  # A call does not run the body of a generator.
        if site.captured:
            parameters = {parameter.arg for parameter in callee[0].args.args}
            if site.captured & (names_in(callee[0]) - parameters):
                return False  # The name means something else there.
        definition, callee_site = callee
        names = [arg.arg for arg in definition.args.args]
        arguments: dict[str | None, ast.expr | None] = {}
        if site.resolve(call.func) is None and names:
            arguments[names.pop(0)] = ast.copy_location(ast.Name(self.self_name, ast.Load()), call)
        given = (*zip(names, call.args, strict=False), *((k.arg, k.value) for k in call.keywords))
        arguments |= {name: self._inline(value, values) for name, value in given}
        for name, default in zip(names[::-1], definition.args.defaults[::-1], strict=False):
            arguments.setdefault(name, default if isinstance(default, ast.Constant) else None)
        bound = {
            name: value
            for name, value in arguments.items()
            if name and value and self._add_evaluation(value, statement, site)
        }
        if len(bound) != len(definition.args.args) or definition.args.kwonlyargs:
            return False
        self._active.append(definition)
        is_only_guards = self.collect(definition, callee_site, bound, vacuous)
        self._active.pop()
        return is_only_guards

    def _inline(self, node: ast.expr, values: Mapping[str, ast.expr]) -> ast.expr | None:
        """Apply `_substitute`, unless a parameter of the method hides a global of a helper."""
        is_captured = self._active and (names_in(node) - values.keys()) & {*self._parameters}
        return None if is_captured else _substitute(node, values)

    def _sees_inserted_keys(self, test: ast.expr, site: MethodSite) -> bool:
        """Return whether `test` reads all of a container into which a guard may have inserted."""
        containers = {node.value for node in of_type(ast.walk(test), ast.Subscript)}
        whole = (x for x in of_type(ast.walk(test), ast.expr) if x not in containers)
        is_seen = any(ast.unparse(x) in self._subscripted for x in whole if self._subscripted)
        self._subscripted |= {ast.unparse(x) for x in containers if _is_defaultdict(x, site.tree)}
        return is_seen

    def _has_effect(self, node: ast.AST, site: MethodSite) -> bool:
        return _has_effect(node, site, self.self_name, set())


def _is_defaultdict(container: ast.expr, tree: ast.Module, depth: int = 0) -> bool:
    """Return whether the module assigns a `defaultdict` to this attribute, or nests one there."""
    if isinstance(container, ast.Subscript):
        return _is_defaultdict(container.value, tree, depth + 1)
    return isinstance(container, ast.Attribute) and (container.attr, depth) in _defaultdicts(tree)


@lru_cache(maxsize=CACHED_MODULES)
def _defaultdicts(tree: ast.Module) -> frozenset[tuple[str, int]]:
    """Return the fields that hold a `defaultdict`, each with the number of subscripts before it."""
    return frozenset(
        (target.attr if isinstance(target, ast.Attribute) else target.id, depth)
        for node in of_type(walk(tree), ast.Assign, ast.AnnAssign)
        if node.value is not None
        for depth in _defaultdict_depths(node.value, 0)
        for target in of_type(walk(node), ast.Attribute, ast.Name)
        if isinstance(target.ctx, ast.Store)
    )


def _defaultdict_depths(node: ast.AST, depth: int) -> Iterator[int]:
    match node:
        case ast.Call(ast.Name("defaultdict") | ast.Attribute(attr="defaultdict")):
            yield depth
            depth += 1
        case ast.List() | ast.ListComp() | ast.Dict() | ast.DictComp():
            depth += 1
        case _:
            pass
    for child in child_nodes(node):
        yield from _defaultdict_depths(child, depth)


def _is_exit(statement: ast.stmt, site: MethodSite, vacuous: bool | None) -> bool:
    match statement:
        case ast.Return(value=ast.Constant(value=bool(result))):
            return result is vacuous
        case ast.Expr(value=ast.Call(func=function, args=[ast.Constant(value=False)])):
            return site.resolve(function) is require
        case _:
            return False


def _has_effect(node: ast.AST, site: MethodSite, self_name: str, seen: set[ast.AST]) -> bool:
    """Return whether `node`, or a function that it calls, visibly mutates or makes a choice."""
    seen.add(node)
    nodes = walk(node)
    fresh = _fresh_locals(nodes, site)
    called = {call.func for call in of_type(nodes, ast.Call)}
    for child in nodes:
        match child:
            case ast.Starred() if child is node:
                return True
            case ast.AugAssign(ast.Name(name), _, value) if name not in fresh:
                if not isinstance(value, ast.Constant):
                    return True
            case (
                ast.Attribute(value=changed, ctx=ast.Store() | ast.Del())
                | ast.Subscript(value=changed, ctx=ast.Store() | ast.Del())
            ) if getattr(changed, "id", None) not in fresh:
                return True
            case ast.Call(func=function) if callee := site.callee(function, self_name):
                receiver = callee[0].args.args[0].arg if callee[0].args.args else self_name
                if callee[0] not in seen and _has_effect(*callee, receiver, seen):
                    return True
            case ast.Call(func=ast.Attribute(value=changed, attr=name)) if name in MUTATING_METHODS:
                if getattr(changed, "id", None) not in fresh:
                    return True
            case ast.Call() if (changed := mutated_argument(child)) is not None:
                if getattr(changed, "id", None) not in fresh:
                    return True
            case ast.Call(func=function) if site.resolve(function) is oneof:
                return True
            case ast.Attribute(attr=name):
                for method in _methods_named(name, site, is_call=child in called):
                    receiver = method.args.args[0].arg
                    if method not in seen and _has_effect(method, site, receiver, seen):
                        return True
            case _:
                pass
    return False


def _may_fail(node: ast.AST, site: MethodSite, self_name: str, seen: set[ast.AST]) -> bool:
    """Return whether `node`, or a function that it calls, has an `assert`, a `raise` or `fail`."""
    seen.add(node)
    nodes = walk(node)
    called = {call.func for call in of_type(nodes, ast.Call)}
    callees: list[tuple[ast.FunctionDef, MethodSite]] = []
    for child in nodes:
        match child:
            case ast.Assert() | ast.Raise():
                return True
            case ast.Call(func=function) if site.resolve(function) is fail:
                return True
            case ast.Call(func=function) if callee := site.callee(function, self_name):
                callees.append(callee)
            case ast.Attribute(attr=name):
                callees += ((x, site) for x in _methods_named(name, site, is_call=child in called))
            case _:
                pass
    return any(
        _may_fail(callee, at, callee.args.args[0].arg if callee.args.args else self_name, seen)
        for callee, at in callees
        if callee not in seen
    )


def _fresh_locals(nodes: Sequence[ast.AST], site: MethodSite) -> set[str]:
    """Return the locals that only ever name objects which some code, given as a `walk`, creates."""
    fresh: set[ast.expr] = set()
    for child in nodes:
        match child:
            case ast.Assign(targets, value) if _is_fresh(value, site):
                fresh.update(targets)
            case ast.AnnAssign(target, value=value) if value is None or _is_fresh(value, site):
                fresh.add(target)
            case ast.AugAssign(target):
                fresh.add(target)
            case _:
                pass
    stores = [x for x in of_type(nodes, ast.Name) if isinstance(x.ctx, ast.Store)]
    borrowed = {store.id for store in stores if store not in fresh}
    borrowed |= {arg.arg for arg in of_type(nodes, ast.arg)}
    return {store.id for store in stores} - borrowed


def _is_fresh(value: ast.expr, site: MethodSite) -> bool:
    if isinstance(value, ast.Call):
        function = site.resolve(value.func)
        return isinstance(function, type) or any(
            function is builtin for builtin in (sorted, len, sum)
        )
    return isinstance(value, _FRESH_VALUES)


def _methods_named(name: str, site: MethodSite, *, is_call: bool) -> Iterator[ast.FunctionDef]:
    """Yield the methods of other objects than the spec, or the properties, with this name."""
    for class_name, method, is_property in _methods_by_name(site.tree).get(name, ()):
        owner = site.namespace.get(class_name)
        is_spec = isinstance(owner, type) and issubclass(owner, Spec)
        if is_property or (is_call and not is_spec):
            yield method


@lru_cache(maxsize=CACHED_MODULES)
def _methods_by_name(tree: ast.Module) -> Mapping[str, Sequence[tuple[str, ast.FunctionDef, bool]]]:
    """Return each method of a module with the name of its class, and whether it is a property."""
    methods: dict[str, list[tuple[str, ast.FunctionDef, bool]]] = {}
    for cls in module_classes(tree):
        for method in cls.body:
            if isinstance(method, ast.FunctionDef) and method.args.args:
                is_property = any("property" in ast.unparse(x) for x in method.decorator_list)
                methods.setdefault(method.name, []).append((cls.name, method, is_property))
    return methods


def _substitute(node: ast.expr, values: Mapping[str, ast.expr]) -> ast.expr | None:
    """Replace names by their values; return `None` if `node` binds a name that matters."""
    inner = list(ast.walk(node))
    if any(isinstance(child, ast.NamedExpr) for child in inner):
        return None
    used = names_in(node) & values.keys()
    if not used:
        return node
    bound = {arg.arg for arg in of_type(inner, ast.arg)}
    bound |= {child.id for child in of_type(inner, ast.Name) if isinstance(child.ctx, ast.Store)}
    if not bound.isdisjoint(used.union(*(names_in(values[name]) for name in used))):
        return None
    return substitute_names(deepcopy(node), lambda name: values.get(name.id, name))
