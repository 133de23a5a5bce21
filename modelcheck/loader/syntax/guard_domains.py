"""Find the domains of a method's parameters in its leading guards, from the syntax alone.

    def deliver(self, m, p):            m: {v for p in range(0, N) for v in self.inbox[p]}
        require(0 <= p < N)             p: range(0, N)
        require(m in self.inbox[p])

A domain is a superset of the values that pass the guards, which still run. It reads only `self`,
globals and earlier parameters, so bindings can be enumerated from left to right. It never hides
a failing `assert`, `raise` or `fail` before its guards: it evaluates them, or it does not exist.
"""

from __future__ import annotations

import ast
import operator
from collections.abc import Callable, Iterable, Iterator, Mapping
from copy import deepcopy
from dataclasses import replace
from enum import Enum
from typing import Any, Final, NamedTuple, TypeAlias, cast

from modelcheck.lang.marks import Role
from modelcheck.lang.monotonic import is_monotonic
from modelcheck.lang.sorts import Sort
from modelcheck.loader.syntax.canonical_iteration import canonicalise_iteration
from modelcheck.loader.syntax.leading_guards import Guard, MethodSite, leading_guards, names_in
from modelcheck.loader.syntax.traversal import (
    has_starred,
    is_name,
    located,
    module_classes,
    of_type,
    walk,
)
from modelcheck.tier_runtime.domains import INTEGERS, KEYS, MEMBERS, substrings

_Bound: TypeAlias = tuple[ast.expr, int, tuple[Guard, ...]]
"""An inclusive bound as an expression plus an offset, and the guards that imply it."""

ELEMENT: Final = "_element"
"""The variable that runs over a guard's container, if a domain is a comprehension."""

_NEGATED_ORDERINGS: Final[Mapping[type[ast.cmpop], ast.cmpop]] = {
    ast.Lt: ast.GtE(),
    ast.LtE: ast.Gt(),
    ast.Gt: ast.LtE(),
    ast.GtE: ast.Lt(),
}
"""Valid for the bounds of an integer, since integers are totally ordered."""
_TUPLE: Final = "_tuple"

_COMPARISONS: Final[Mapping[type[ast.cmpop], Callable[[Any, Any], bool]]] = {
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Is: operator.is_,
    ast.IsNot: operator.is_not,
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
    ast.In: lambda item, items: item in items,
}


class GuardDomain(NamedTuple):
    """The values of a parameter: `collection`, which may be evaluated if `conditions` hold.

    `guards` are the guards that it comes from. If `is_exact`, all its members pass them.
    `failing` are the guards among the conditions that may fail, and so must be evaluated.
    """

    collection: ast.expr
    conditions: tuple[ast.expr, ...]
    guards: tuple[Guard, ...]
    is_constant: bool
    is_exact: bool
    failing: tuple[Guard, ...] = ()

    @property
    def guarded(self) -> ast.expr:
        """The collection, or an empty one if a preceding guard is false."""
        if not self.conditions:
            return self.collection
        return _union([_once(self.conditions)], self.collection)


def find_domains(
    definition: ast.FunctionDef,
    site: MethodSite,
    role: Role,
    *,
    is_untyped: bool = False,
    follows_getters: bool = False,
) -> dict[str, GuardDomain]:
    """Return the domain of each parameter that the method's leading guards bound.

    With `is_untyped`, they call `domain_functions`, so any container may be a string and any bound
    a float.  For `follows_getters`, see `leading_guards`.
    """
    if len(definition.args.args) < 2:  # noqa: PLR2004  # `self` and a parameter
        return {}
    guards = leading_guards(definition, site, role, follows_getters=follows_getters)
    finder = _DomainFinder(definition, site, guards, is_untyped=is_untyped)
    domains = finder.domains()
    if role is not Role.ACTION:  # only constant domains of claims can be compiled
        finder.guards = [
            guard
            for guard in guards
            if guard.failure_inputs is not None or finder.self_name not in names_in(guard.test)
        ]
        domains |= {name: domain for name, domain in finder.domains().items() if domain.is_constant}
    return domains


def other_domains(
    definition: ast.FunctionDef, site: MethodSite, role: Role, name: str
) -> Iterator[GuardDomain]:
    """Yield every untyped domain of one parameter, for when the first cannot be evaluated."""
    finder = _DomainFinder(
        definition, site, leading_guards(definition, site, role), is_untyped=True
    )
    names = list(finder.parameters)
    return finder.all_domains(name, frozenset(names[: names.index(name)]), frozenset({name}))


def compile_domain(
    definition: ast.FunctionDef, name: str, expression: ast.expr, namespace: Mapping[str, object]
) -> Callable[..., Iterable[object]]:
    """Compile a domain to a function of `self` and the arguments before `name`."""
    names = [arg.arg for arg in definition.args.args]
    earlier = [ast.arg(other) for other in names[: names.index(name)]]
    arguments = ast.arguments([], earlier, None, [], [], None, [])
    function = canonicalise_iteration(ast.Expression(ast.Lambda(arguments, deepcopy(expression))))
    code = compile(ast.fix_missing_locations(function), f"<domain of {name}>", "eval")
    domain = eval(code, dict(namespace))  # noqa: S307  # the user's own expression
    return cast("Callable[..., Iterable[object]]", domain)


def within_bounds(collection: ast.expr, low: int | None, high: int | None) -> ast.expr:
    """Return the integers of a domain that are between the inclusive bounds."""
    element = ast.Name(ELEMENT, ast.Load())
    test = ast.Compare(ast.Constant(low), [ast.LtE(), ast.LtE()], [element, ast.Constant(high)])
    members = ast.comprehension(ast.Name(ELEMENT, ast.Store()), collection, [test], 0)
    return located(ast.SetComp(ast.Name(ELEMENT, ast.Load()), [members]), collection)


def without_hashing(expression: ast.expr) -> ast.expr:
    """Return a copy of a domain that collects its values in lists, since they may be mutable."""
    return cast("ast.expr", _SetsAsLists().visit(deepcopy(expression)))


class _SetsAsLists(ast.NodeTransformer):
    def visit_SetComp(self, node: ast.SetComp) -> ast.expr:
        self.generic_visit(node)
        is_generated = names_in(node.elt) in ({ELEMENT}, {_TUPLE})
        return located(ast.ListComp(node.elt, node.generators), node) if is_generated else node


def domain_hint(definition: ast.FunctionDef, name: str, site: MethodSite, role: Role) -> str:
    """Return the help for a parameter that has no domain."""
    annotation = next(arg.annotation for arg in definition.args.args if arg.arg == name)
    subject = "action" if role is Role.ACTION else "method"
    guards = leading_guards(definition, site, role, follows_getters=True)
    failing = next((guard for guard in guards if guard.failure_inputs is not None), None)
    if failing is not None:
        harmless = [replace(guard, failure_inputs=None) for guard in guards]
        if name in _DomainFinder(definition, site, harmless).domains():
            line = failing.statement.lineno
            return f"move the guard on `{name}` to the start: line {line} may fail for other values"
    if (known := _domain_elsewhere(name, annotation, site)) is not None:
        method, collection = known
        return f"start the {subject} with `require({name} in {collection})`, as in `{method}`"
    is_number = annotation is None or ast.unparse(annotation) == "int"
    if role is Role.ACTION and not is_number:  # a number may be the index of a list
        for node in (node for guard in guards for node in walk(guard.test)):
            if isinstance(node, ast.Subscript) and is_name(node.slice, name):
                return f"start the action with `require({name} in {ast.unparse(node.value)})`"
    guard = f"require({name} in range(3))" if is_number else f"require({name} in ...)"
    what = "with the range or collection" if is_number else "with the collection"
    return f"start the {subject} with `{guard}`, {what} that holds its values"


def _domain_elsewhere(
    name: str, annotation: ast.expr | None, site: MethodSite
) -> tuple[str, str] | None:
    """Return a method of the class with the same parameter, and its constant domain as source."""
    classes = (cls for cls in module_classes(site.tree) if cls.name == site.owner.__name__)
    methods = (x for cls in classes for x in of_type(cls.body, ast.FunctionDef))
    declared = annotation and ast.unparse(annotation)
    for method in methods:
        if any(
            arg.arg == name and (arg.annotation and ast.unparse(arg.annotation)) == declared
            for arg in method.args.args
        ):
            domain = find_domains(method, site, Role.ACTION).get(name)
            if domain is not None and domain.is_constant:
                return method.name, ast.unparse(domain.collection)
    return None


class _DomainFinder:
    def __init__(
        self,
        definition: ast.FunctionDef,
        site: MethodSite,
        guards: list[Guard],
        *,
        is_untyped: bool = False,
    ) -> None:
        self.is_untyped = is_untyped
        self.self_name = definition.args.args[0].arg
        self.parameters = {arg.arg: arg.annotation for arg in definition.args.args[1:]}
        self.site = site
        self.guards = guards

    def domains(self) -> dict[str, GuardDomain]:
        names = list(self.parameters)
        return {
            name: domain
            for index, name in enumerate(names)
            if (domain := self._domain(name, frozenset(names[:index]), frozenset({name})))
        }

    def _domain(
        self, name: str, known: frozenset[str], pending: frozenset[str]
    ) -> GuardDomain | None:
        """Return a domain that reads only the `known` parameters, and none that are `pending`."""
        return next(self.all_domains(name, known, pending), None)

    def all_domains(
        self, name: str, known: frozenset[str], pending: frozenset[str]
    ) -> Iterator[GuardDomain]:
        for collection, guards, is_exact in self._candidates(name, known):
            unknown = [
                parameter for parameter in self._parameters_in(collection) if parameter not in known
            ]
            if not pending.isdisjoint(unknown):  # the domains would depend on each other
                continue
            if (loops := self._loops_over(unknown, known, pending)) is not None:
                domain = self._build(collection, guards, loops, known, is_exact=is_exact)
                if not self._hides_failure(name, domain, known):
                    yield domain

    def _hides_failure(self, name: str, domain: GuardDomain, known: frozenset[str]) -> bool:
        """Return whether something before the guards may fail only for values that are left out."""
        if domain.failing and not domain.conditions:
            return True
        unknown = {name} if domain.is_constant else self.parameters.keys() - known
        earlier = self._guards_before(domain.guards)
        return any(unknown.intersection(guard.failure_inputs or ()) for guard in earlier)

    def _guards_before(self, guards: tuple[Guard, ...]) -> list[Guard]:
        return self.guards[: max(map(self.guards.index, guards))]

    def _build(
        self,
        collection: ast.expr,
        guards: tuple[Guard, ...],
        loops: list[ast.comprehension],
        known: frozenset[str],
        *,
        is_exact: bool,
    ) -> GuardDomain:
        if not names_in(collection) & {self.self_name, *self.parameters}:
            return GuardDomain(collection, (), guards, is_constant=True, is_exact=is_exact)
        bound = known.union(*(names_in(loop.target) for loop in loops))
        earlier = self._guards_before(guards)
        conditions = [
            guard.test for guard in earlier if bound.issuperset(self._parameters_in(guard.test))
        ]
        failing = tuple(guard for guard in earlier if guard.failure_inputs is not None)
        if loops:
            loops[-1].ifs = [*conditions]
            conditions.clear()
            collection = _union(loops, collection)
        return GuardDomain(
            collection,
            tuple(conditions),
            guards,
            is_constant=False,
            is_exact=False,
            failing=failing,
        )

    def _loops_over(
        self, names: list[str], known: frozenset[str], pending: frozenset[str]
    ) -> list[ast.comprehension] | None:
        """Return loops over the values of later parameters, to project them out of a domain."""
        loops: list[ast.comprehension] = []
        for name in names:
            values = self.parameters[name]
            cls = None if values is None else self.site.resolve(values)
            if values is None or not (isinstance(cls, type) and issubclass(cls, Sort | Enum)):
                domain = self._domain(name, known, pending | {name})
                if domain is None:
                    return None
                values = domain.guarded
            target = ast.copy_location(ast.Name(name, ast.Store()), values)
            loops.append(ast.comprehension(target, values, [], 0))
            known |= {name}
        return loops

    def _candidates(
        self, name: str, known: frozenset[str]
    ) -> Iterator[tuple[ast.expr, tuple[Guard, ...], bool]]:
        """Yield collections that contain `name`: by membership, equality, bounds, then tuples."""
        for guard in self.guards:
            match guard.test:
                case ast.Compare(ast.Name(id=left), [ast.In()], [container]) if left == name:
                    yield self._members(container), (guard,), True
                case _:
                    pass
        for guard, left, op, right in self._comparisons():
            for one, other in ((left, right), (right, left)):
                if isinstance(op, ast.Eq) and is_name(one, name):
                    yield located(ast.List([other], ast.Load()), other), (guard,), True
        if self._is_integer(name) and self.site.resolve(ast.Name("range")) is range:
            for low, below, first in self._bounds(name, known, {name}, is_upper=False):
                for high, above, second in self._bounds(name, known, {name}, is_upper=True):
                    limits = [_plus(low, below), _plus(high, above + 1)]
                    call = ast.Call(
                        ast.Name(INTEGERS if self.is_untyped else "range", ast.Load()), limits, []
                    )
                    is_direct = len(first) == len(second) == 1
                    yield located(call, first[0].test), (*first, *second), is_direct
        for guard, left, op, right in self._comparisons():
            if isinstance(op, ast.In) and (
                items := self._items(name, left, self._members(right) if self.is_untyped else right)
            ):
                yield items, (guard,), False
        for guard in self.guards:
            if table := _table_containing(name, guard.test, self.site, frozenset(self.parameters)):
                keys = ast.Call(ast.Name(KEYS, ast.Load()), [table], [])
                yield located(keys, table) if self.is_untyped else table, (guard,), False

    def _is_integer(self, name: str) -> bool:
        annotation = self.parameters[name]
        cls = int if annotation is None else self.site.resolve(annotation)
        return cls is int or is_monotonic(cls)

    def _members(self, container: ast.expr) -> ast.expr:
        """Return the values that are `in` a container: for a string, its substrings."""
        if self.is_untyped:
            return located(ast.Call(ast.Name(MEMBERS, ast.Load()), [container], []), container)
        if isinstance(container, ast.Constant) and isinstance(container.value, str):
            parts: list[ast.expr] = [
                ast.Constant(substring) for substring in substrings(container.value)
            ]
            return located(ast.List(parts, ast.Load()), container)
        return container

    def _items(self, name: str, pattern: ast.expr, container: ast.expr) -> ast.expr | None:
        """Return the values of `name` for which the tuple `pattern` may be in `container`."""
        is_shadowed = any(
            builtin in self.parameters or builtin in self.site.namespace
            for builtin in ("isinstance", "len", "tuple")
        )
        if not isinstance(pattern, ast.Tuple) or is_shadowed:
            return None
        if has_starred(pattern.elts):
            return None
        for index, item in enumerate(pattern.elts):
            text = (
                f"{{{_TUPLE}[{index}] for {_TUPLE} in ... "
                f"if isinstance({_TUPLE}, tuple) and len({_TUPLE}) == {len(pattern.elts)}}}"
            )
            items = cast("ast.SetComp", ast.parse(text, mode="eval").body)
            for node in ast.walk(items):
                ast.copy_location(node, container)
            items.generators[0].iter = container
            if found := items if is_name(item, name) else self._items(name, item, items):
                return found
        return None

    def _bounds(
        self, name: str, known: frozenset[str], seen: set[str], *, is_upper: bool
    ) -> Iterator[_Bound]:
        """Yield the bounds of `name`, following comparisons with other parameters first."""
        for guard, left, op, right in self._comparisons():
            if not isinstance(op, ast.Lt | ast.LtE | ast.Gt | ast.GtE):
                continue
            is_ascending = isinstance(op, ast.Lt | ast.LtE)
            subject, limit = (left, right) if is_ascending == is_upper else (right, left)
            if not is_name(subject, name):
                continue
            offset = (-1 if is_upper else 1) if isinstance(op, ast.Lt | ast.Gt) else 0
            if isinstance(limit, ast.Name) and limit.id in self.parameters.keys() - seen:
                further = self._bounds(limit.id, known, seen | {limit.id}, is_upper=is_upper)
                # Between integers, `a < b` leaves a gap of one; a fraction in between need not.
                gap = 0 if self._may_be_fraction(limit.id) else offset
                yield from ((bound, gap + more, (guard, *by)) for bound, more, by in further)
            yield limit, offset, (guard,)

    def _may_be_fraction(self, name: str) -> bool:
        annotation = self.parameters[name]
        return self.is_untyped and (annotation is None or not self._is_integer(name))

    def _comparisons(self) -> Iterator[tuple[Guard, ast.expr, ast.cmpop, ast.expr]]:
        for guard in self.guards:
            match guard.test:
                case ast.Compare(left, [op], [right]):
                    yield guard, left, op, right
                case ast.UnaryOp(ast.Not(), ast.Compare(left, [op], [right])) if (
                    type(op) in _NEGATED_ORDERINGS
                ):
                    yield guard, left, _NEGATED_ORDERINGS[type(op)], right
                case _:
                    pass

    def _parameters_in(self, node: ast.expr) -> list[str]:
        names = names_in(node)
        return [parameter for parameter in self.parameters if parameter in names]


def _plus(node: ast.expr, offset: int) -> ast.expr:
    return located(ast.BinOp(node, ast.Add(), ast.Constant(offset)), node) if offset else node


def _once(conditions: Iterable[ast.expr]) -> ast.comprehension:
    """Return a loop that runs once if the conditions hold."""
    single = ast.List([ast.Constant(0)], ast.Load())
    return ast.comprehension(ast.Name("_", ast.Store()), single, list(conditions), 0)


def _union(loops: list[ast.comprehension], collection: ast.expr) -> ast.expr:
    """Return the members of `collection` over all iterations of `loops`."""
    members = ast.comprehension(ast.Name(ELEMENT, ast.Store()), collection, [], 0)
    return located(ast.SetComp(ast.Name(ELEMENT, ast.Load()), [*loops, members]), collection)


# --- Recognise guards that are false for a missing key, such as `self.status.get(job) == "done"`.


def _table_containing(
    key: str, test: ast.expr, site: MethodSite, parameters: frozenset[str]
) -> ast.expr | None:
    """Return `table` if `test` can only be true when `table.get(key)` finds the key."""
    match test.left if isinstance(test, ast.Compare) else test:
        case ast.Call(ast.Attribute(table, "get"), [ast.Name(name), *defaults], []) if name == key:
            pass
        case _:
            return None
    # A user's own `get` need not return the default for a missing key.
    defines_get = any(
        isinstance(node, ast.FunctionDef) and node.name == "get" for node in walk(site.tree)
    )
    operands = (*defaults, *getattr(test, "comparators", ()))
    if defines_get or any(names_in(operand) & parameters for operand in operands):
        return None
    try:
        missing = _constant(defaults[0], site, allows_globals=False) if defaults else None
        if isinstance(test, ast.Compare):
            other = _constant(test.comparators[0], site, allows_globals=missing is None)
            missing = _COMPARISONS[type(test.ops[0])](missing, other)  # pyright: ignore[reportArgumentType]
    except (AttributeError, KeyError, TypeError, ValueError):
        return None
    return None if missing else table


def _constant(node: ast.expr, site: MethodSite, *, allows_globals: bool) -> object:
    """Return the value of a literal, an enum member or a global string or integer.

    A global may be a symbolic parameter, so only a comparison with `None` may depend on it.
    Raises: `ValueError` for another expression.
    """
    match node:
        case ast.Tuple(items) | ast.List(items) | ast.Set(items) if allows_globals:
            values = (_constant(item, site, allows_globals=allows_globals) for item in items)
            return tuple(values) if isinstance(node, ast.Tuple) else list(values)
        case ast.Attribute(owner, name) if isinstance(enum := site.resolve(owner), type(Enum)):
            return getattr(enum, name)
        case ast.Name() if allows_globals and type(value := site.resolve(node)) in {int, str}:
            return value
        case _:
            return ast.literal_eval(node)
