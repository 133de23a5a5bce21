"""Infer the type and the finite domain of each parameter of an action or claim.

A parameter ranges over its type if that is a small scalar type, else over the domain that its
guards give, else over its type if that is a finite record. Only actions have domains in the IR, so
a claim's domain must be constant, and becomes a finite type. If the scalar types have too many
combinations, integers and sorts range over their guards' domains too.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Sequence
from copy import copy
from dataclasses import dataclass, field
from functools import partial, wraps
from math import prod
from operator import attrgetter
from typing import NamedTuple

from modelcheck.compiler.lowering.core.context import LoweringContext, LoweringError
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.enumerable import (
    MAX_BINDINGS,
    enumerable_hull,
    is_enumerable,
    is_small,
    may_be_small,
)
from modelcheck.compiler.lowering.core.method_rewrites import attribute_names
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.type_errors import format_type, type_mismatch_error
from modelcheck.compiler.lowering.declarations.guard_members import (
    base_with_other_members,
    select_members,
)
from modelcheck.compiler.lowering.expressions.comprehensions import lower_iterable
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.compiler.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.compiler.release_history import Imitation
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import cardinality, is_bounded
from modelcheck.ir.expr import Call, Domain, Expr, FieldRead, Generator, Local
from modelcheck.ir.monotonic import sorts_in
from modelcheck.ir.traversal import find_nodes, has_node
from modelcheck.ir.type_relations import (
    dict_shapes,
    element_type,
    erase_bounds,
    find_types,
    is_assignable,
    nested_types,
    union_members,
)
from modelcheck.ir.types import Type
from modelcheck.lang import require
from modelcheck.lang.marks import Role
from modelcheck.loader.declarations.annotations import evaluated_annotations
from modelcheck.loader.declarations.classes import Method
from modelcheck.loader.errors.classes import UnboundedParameter
from modelcheck.loader.errors.typing import UnsupportedParameter
from modelcheck.loader.syntax import guard_domains
from modelcheck.loader.syntax.leading_guards import Guard, conjuncts, names_in
from modelcheck.loader.syntax.traversal import is_name
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.span import Span
from modelcheck.tier_runtime.domains import CHECK

PyDomain = Callable[..., Iterable[object]]
"""Computes a parameter's domain from the spec instance and the preceding arguments."""


@dataclass
class Signature:
    """The parameters of a decorated method, and its definition without the guards of a claim."""

    definition: ast.FunctionDef
    types: dict[str, Type] = field(default_factory=dict[str, Type])
    domains: dict[str, Expr] = field(default_factory=dict[str, Expr])
    python_domains: dict[str, PyDomain] = field(default_factory=dict[str, PyDomain])

    @property
    def parameters(self) -> tuple[tuple[str, Type], ...]:
        """The names and types, in order."""
        return tuple(self.types.items())


def lower_signature(method: Method, scope: Scope) -> Signature:
    """Return the types and domains of a decorated method's parameters.

    Raises: `LoweringError` if the values of one cannot be enumerated.
    """
    try:
        return _SignatureBuilder(method, scope).build()
    except LoweringError as error:
        if not isinstance(error.diagnostic, UnboundedParameter):
            raise
    # This comes last, so that a spec that compiles without it keeps its IR.
    signature = _SignatureBuilder(method, scope).build(follows_getters=True)
    scope.context.releases.note_newly_compiled()
    return signature


def declared_parameter_types(method: Method, context: LoweringContext) -> dict[str, Type | None]:
    """Return the declared type of each parameter after `self`; a bare `tuple` counts as none."""
    annotations = context.annotations_of(method.function)
    return {
        arg.arg: None
        if arg.annotation is None or annotations[arg.arg] is tuple
        else analyse_annotation(
            annotations[arg.arg],
            context,
            method.module.span(arg.annotation),
            bounded=True,
            variables=context.instance_of(method).type_arguments,
        )
        for arg in method.definition.args.args[1:]
    }


class _TypedDomain(NamedTuple):
    """The collection in a guard such as `require(m in self.network)`, and the types of `m`."""

    source: ast.expr
    collection: Expr
    members: Expr
    """The members of `collection` that the annotation selects."""
    type: Type
    """The declared type, or else that of the collection's elements without their bounds."""
    widened: Type
    """The type, widened to admit all `members`."""


class _SignatureBuilder:
    def __init__(self, method: Method, scope: Scope) -> None:
        self.method = method
        self.role = method.options.role
        self.scope = scope
        self.signature = Signature(method.definition)
        self.implied: list[Guard] = []
        """The guards of a claim that every value of its parameters' types passes."""

    def build(self, *, follows_getters: bool = False) -> Signature:
        method, context = self.method, self.scope.context
        declared = declared_parameter_types(method, context)
        domains: dict[str, guard_domains.GuardDomain] = {}
        small = {name: type_ for name, type_ in declared.items() if type_ and is_small(type_)}
        is_too_large = prod(map(cardinality, small.values())) > MAX_BINDINGS
        if is_too_large or len(small) < len(declared):
            find = partial(guard_domains.find_domains, method.definition, method.site, self.role)
            key = guard_domains.find_domains, method.definition, method.qualified_name
            domains = context.inference.memoised(key, find)
            if follows_getters:
                domains = domains | find(follows_getters=True)
        for name, type_ in declared.items():
            bounded = None
            if name in domains and (
                name not in small or (is_too_large and isinstance(type_, ty.IntType | ty.SortType))
            ):
                bounded = self._bound_by_guard(name, type_, domains[name])
                if bounded is None and self.role is not Role.ACTION:
                    self._reject_state_dependent(name, type_, domains[name])
            if bounded is not None:
                context.guarded_parameters.add((method.qualified_name, name))
                context.may_need_bound_checks |= type_ not in (None, bounded)
            self.signature.types[name] = bounded or self._enumerable(name, type_)
        if domains and self.role is not Role.ACTION:
            guarded = {name: x for name, x in domains.items() if is_too_large or name not in small}
            self.signature.definition = self._without_implied_requires(guarded)
        return self.signature

    def _bound_by_guard(
        self, name: str, declared: Type | None, domain: guard_domains.GuardDomain
    ) -> Type | None:
        """Record the domain of a parameter and return its type, or `None` if it is of no use."""
        typed = self._type_domain(name, declared, domain)
        if typed is None:
            return None
        if declared is not None and self._may_range_over_type(name, declared):
            return typed.widened
        if declared is None and isinstance(typed.collection, Domain):
            self.implied += domain.guards
            return typed.collection.of
        method = self.method
        function = guard_domains.compile_domain(
            method.definition, name, typed.source, method.module.namespace
        )
        if self.role is not Role.ACTION:
            return self._claim_parameter_type(name, domain, typed, function)
        self.signature.domains[name] = typed.members
        self.signature.python_domains[name] = (
            _lift_to_spec_instance(method.path, function) if method.path else function
        )
        return typed.widened

    def _type_domain(
        self, name: str, declared: Type | None, domain: guard_domains.GuardDomain
    ) -> _TypedDomain | None:
        """Check a domain against the annotation; return `None` if it cannot bound a parameter."""
        lowered_domain = self._lower_domain(name, declared, domain)
        if lowered_domain is None:
            return None
        source, lowered = lowered_domain
        element = element_type(lowered.type)
        type_ = declared or erase_bounds(element)
        if not any(is_assignable(member, type_) for member in union_members(element)):
            raise LoweringError(type_mismatch_error(element, type_, lowered.span))
        members, widened = lowered, type_
        file, imitations = self.scope.context.loaded, self.scope.context.options.imitations
        if declared is not None and Imitation.DROPPED_GUARD_MEMBERS not in imitations:
            if base := base_with_other_members(file, declared, element):
                hint = f"a subclass of `{base.__name__}` has more keys: list it in the annotation"
                shown = format_type(declared)
                raise LoweringError(UnsupportedParameter(name, shown, hint, span=self._span(name)))
            members, widened = select_members(lowered, declared, self.signature.types)
        is_value = not any(map(ty.is_mutable, union_members(type_))) or self._is_read_only(type_)
        # A choice made during the step cannot bound a parameter of the step.
        if may_choose(lowered) or not is_value:
            return None
        return _TypedDomain(source, lowered, members, type_, widened)

    def _claim_parameter_type(
        self, name: str, domain: guard_domains.GuardDomain, typed: _TypedDomain, evaluate: PyDomain
    ) -> Type | None:
        """Return a type that covers the domain: the parameters of a claim range over types."""
        method, widened = self.method, typed.widened
        is_own = all(guard.statement in method.definition.body for guard in domain.guards)
        may_vary = has_node((Call, FieldRead, Local), typed.collection)
        if not is_own or may_vary:
            if widened == typed.type or (method.traits.spans_states and not domain.is_constant):
                return None
            self._reject_state_dependent(name, widened, domain)
            return self._enumerable(name, widened)
        if typed.members is not typed.collection:  # the hull of the values would include other tags
            return self._enumerable(name, widened)
        try:
            values = [*{*evaluate(method.site.cls, *self.signature.types)}]
        except Exception:  # noqa: BLE001  # the Python engine reports it
            return None
        hull = enumerable_hull(values, widened) if values else None
        elements = union_members(element_type(typed.collection.type))
        if hull is None or not all(is_assignable(element, typed.type) for element in elements):
            return None if widened == typed.type else self._enumerable(name, widened)
        # The hull may have more values than the domain; only if it has none can the guards go.
        if domain.is_exact and cardinality(hull) == len(values):
            self.implied += domain.guards
        return hull

    def _may_range_over_type(self, name: str, declared: Type) -> bool:
        """Return whether a proof for every size covers a model that tries all values of a type."""
        file, options = self.scope.context.loaded, self.scope.context.options
        if not options.has_dropped_bounds or Imitation.DECLARED_SIZES in options.imitations:
            return False
        is_plain_int = evaluated_annotations(self.method.function, file)[name] is int
        return may_be_small(declared) and not (is_plain_int or sorts_in(declared))

    def _lower_domain(
        self, name: str, declared: Type | None, domain: guard_domains.GuardDomain
    ) -> tuple[ast.expr, Expr] | None:
        """Return the source and the IR of a domain, or `None` if it cannot bound an integer."""
        shown = "unknown" if declared is None else format_type(declared)
        for guard in domain.failing:
            if CHECK in names_in(guard.test):
                hint = f"move the guard on `{name}` before the `assert` on line {guard.test.lineno}"
                raise LoweringError(UnsupportedParameter(name, shown, hint, span=self._span(name)))
        source = domain.guarded if _needs_conditions(domain, declared) else domain.collection
        with self.scope.nested_bindings(self.signature.types):
            lowered = lower_iterable(source, self.scope)
        if isinstance(declared, ty.IntType) and is_small(declared):
            if not isinstance(element_type(lowered.type), ty.IntType):
                return None
            source = guard_domains.within_bounds(source, declared.low, declared.high)
            with self.scope.nested_bindings(self.signature.types):
                lowered = lower_iterable(source, self.scope)
        variables = {guard_domains.ELEMENT, *(arg.arg for arg in self.method.definition.args.args)}
        if _iterates_over_text(lowered, variables):
            hint = "`in` a string is true of every substring: for its characters, write `set(...)`"
            raise LoweringError(UnsupportedParameter(name, shown, hint, span=lowered.span))
        return source, lowered

    def _reject_state_dependent(
        self, name: str, type_: Type | None, domain: guard_domains.GuardDomain
    ) -> None:
        """Leave a claim to the Python engine if only the state limits a parameter enough."""
        if type_ is None or domain.is_constant or self.method.traits.spans_states:
            return
        if self._is_grown(type_):
            return
        if not is_enumerable(type_) or (is_small(type_) and cardinality(type_) > MAX_BINDINGS):
            quantifier = "any" if self.method.traits.is_reachability_goal else "all"
            is_plain = not names_in(domain.collection) & {guard_domains.ELEMENT, "_"}
            loop = f"for {name} in {ast.unparse(domain.collection) if is_plain else '...'}"
            hint = f"remove the parameter, and quantify in the body: `{quantifier}(... {loop})`"
            raise LoweringError(
                UnsupportedParameter(name, format_type(type_), hint, span=self._span(name))
            )

    def _is_read_only(self, type_: Type) -> bool:
        """Return whether a type is of dicts that nothing changes, so a copy can stand for one."""
        stored, shapes = self.scope.context.inference.shapes.stored, dict_shapes(type_)
        parts = (part for shape in shapes for part in shape.fields)
        is_fixed = not any(key in stored or is_mutable_inside(item) for key, item in parts)
        return bool(shapes) and is_fixed and self.role is Role.ACTION

    def _is_grown(self, type_: Type) -> bool:
        """Return whether a type may have the size of a log, or any size in a proof."""
        options = self.scope.context.options
        is_grown = options.has_dropped_bounds or (options.is_grown and is_bounded(type_))
        return is_grown and not ty.is_mutable(type_)

    def _is_logged(self, type_: Type) -> bool:
        """Return whether a log supplies the argument, and the type can hold whatever it says.

        A compiled `str` holds only the strings of the spec, so it is left to the Python tier.
        """
        is_logged = self.role is Role.ACTION and self.scope.context.options.has_logged_arguments
        return is_logged and all(
            part.is_literal if isinstance(part, ty.StrType) else not ty.is_mutable(part)
            for part in nested_types(type_)
        )

    def _enumerable(self, name: str, type_: Type | None) -> Type:
        classes = self.scope.context.classes
        records = find_types(ty.RecordType, type_ or ty.NEVER)
        if any(hasattr(classes.get(record.name), "__post_init__") for record in records):
            pass  # The type may have values that the constructor rejects.
        elif type_ and (is_enumerable(type_) or self._is_grown(type_) or self._is_logged(type_)):
            return type_
        if self.role is Role.TEMPORAL and isinstance(type_, ty.IntType) and type_.sort is not None:
            return type_
        span = self._span(name)
        if isinstance(type_, ty.SetType) and is_small(ty.SetType(type_.element, frozen=True)):
            hint = f"write `{name}: frozenset[{format_type(type_.element)}]`: every subset is tried"
            raise LoweringError(UnsupportedParameter(name, format_type(type_), hint, span=span))
        hint = guard_domains.domain_hint(self.method.definition, name, self.method.site, self.role)
        if type_ is not None and self.method.traits.spans_states and (sorts := sorts_in(type_)):
            hint = "remove the parameter, and quantify over the stored values with `any` or `all`"
            if self.role is Role.TEMPORAL:
                hint = f"take a plain `{sorts[0].name}`, and any other part as its own parameter"
        if type_ is not None and ty.is_mutable(type_):
            hint = f"give it an immutable type, and {hint}"
            raise LoweringError(UnsupportedParameter(name, format_type(type_), hint, span=span))
        shown = "unknown" if type_ is None else format_type(type_)
        raise LoweringError(UnboundedParameter(name, shown, hint, span=span))

    def _without_implied_requires(
        self, domains: dict[str, guard_domains.GuardDomain]
    ) -> ast.FunctionDef:
        """Return the claim without the `require` statements that its types imply."""
        definition = copy(self.method.definition)
        definition.body = [*definition.body]
        for index, statement in enumerate(definition.body):
            match statement:
                case ast.Expr(value=ast.Call(func=function, args=[test])) if (
                    lookup_qualified(function, self.scope) is require
                ):
                    implied = {guard for guard in self.implied if guard.statement is statement}
                    parts = [*conjuncts(test)]
                    has_call = any(isinstance(part, ast.Call) for part in parts)
                    if len(implied) >= len(parts) and not has_call:
                        definition.body[index] = ast.copy_location(ast.Pass(), statement)
                    else:
                        self._check_remaining_require(statement, domains)
                case _:
                    pass
        return definition

    def _check_remaining_require(
        self, statement: ast.stmt, domains: dict[str, guard_domains.GuardDomain]
    ) -> None:
        for name, type_ in reversed(self.signature.parameters):
            if self.role is Role.TEMPORAL and self.scope.self_name in names_in(statement):
                hint = "`require` only conditions on the parameters: test the state in the formula"
            elif name in domains and self._is_read_unguarded(name, domains[name].guards):
                hint = f"start the claim with `require({name} in ...)`, before any other use of it"
            else:
                continue
            span = self.scope.span(statement)
            raise LoweringError(UnsupportedParameter(name, format_type(type_), hint, span=span))

    def _is_read_unguarded(self, name: str, guards: Sequence[Guard]) -> bool:
        """Return whether the body may use, and so raise for, a value that `guards` exclude."""
        if all(guard in self.implied for guard in guards):
            return False
        pending, nodes = {self.scope.span(x.test) for x in guards}, list[ast.AST]()
        nodes += self.method.definition.body
        while nodes and pending and not is_name(node := nodes.pop(0), name):  # in source order
            if isinstance(node, ast.expr) and self.scope.span(node) in pending:
                pending.remove(self.scope.span(node))
            else:
                nodes[:0] = ast.iter_child_nodes(node)
        return bool(pending)

    def _span(self, name: str) -> Span:
        parameters = self.method.definition.args.args
        return next(self.scope.span(parameter) for parameter in parameters if parameter.arg == name)


def _needs_conditions(domain: guard_domains.GuardDomain, declared: Type | None) -> bool:
    """Return whether the guards before a domain may be what keeps it from raising.

    They are left out for a field, and for a container of records unless they test its fields.
    """
    match domain.collection:
        case _ if domain.failing:
            return True
        case ast.Attribute(value=ast.Name()):
            return False
        case _ if declared and any(
            isinstance(member, ty.RecordType) for member in union_members(declared)
        ):
            fields = attribute_names(domain.collection)
            return any(fields & attribute_names(condition) for condition in domain.conditions)
        case _:
            return True


def _iterates_over_text(domain: Expr, variables: set[str]) -> bool:
    """Return whether a domain is a string, or one of `variables` runs over a string in it."""
    clauses = find_nodes(Generator, domain)
    iterables = (clause.iterable for clause in clauses if variables.intersection(clause.targets))
    return any(ty.is_text(source.type) for source in (domain, *iterables))


def _lift_to_spec_instance(path: str, function: PyDomain) -> PyDomain:
    """Adapt a domain function that takes a component to take the spec instance."""
    component = attrgetter(path)

    @wraps(function)
    def domain(instance: object, *arguments: object) -> Iterable[object]:
        return function(component(instance), *arguments)

    return domain
