"""Translation scope: bound names, known conditions and integer bounds."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import field, replace
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir.expr import And, Compare, Expr, Literal, Local, Relation
from modelcheck.ir.types import IntType, Type
from modelcheck.passes.expr_properties import use_count
from modelcheck.passes.range_analysis import infer_bounds
from modelcheck.source.frozen import frozen
from modelcheck.tla.syntax import Term
from modelcheck.tla.total_maps import TotalDepths, bind_total_depth

if TYPE_CHECKING:
    from modelcheck.ir.stmt import Function, Parameter
    from modelcheck.tla.value_encoding import ValueEncoding

Translator: TypeAlias = "Callable[[Expr, TlaScope], Term]"


@frozen(slots=True)
class TlaScope:
    """An immutable translation environment. Calling it translates an expression."""

    translator: Translator = field(repr=False)
    values: ValueEncoding = field(repr=False)
    helper_name: Callable[[Function], str] = field(repr=False)
    """Returns the operator name of a helper."""
    actions: Mapping[str, tuple[Parameter, ...]]
    """The parameters of each action."""
    total_depths: TotalDepths
    """How many nesting levels of each dict-valued field or local are total."""
    bounds: Mapping[str, Type] = field(default_factory=dict[str, Type])
    """The interval types of locals."""
    names: Mapping[str, Term] = field(default_factory=dict[str, Term])
    """The terms for parameters, locals and bound variables."""
    aliases: Mapping[str, Callable[[frozenset[str]], Term]] = field(
        default_factory=dict[str, Callable[[frozenset[str]], Term]], repr=False
    )
    """Names that stand for an expression, retranslated at each use to avoid variable capture."""
    taken: frozenset[str] = frozenset()
    """The enclosing bound variables, which TLA+ does not allow to be shadowed."""
    rigid: frozenset[str] = frozenset()
    """The names whose value a prime does not change: bound variables, but not definitions."""
    facts: frozenset[Expr] = frozenset()
    """The path condition."""
    primed: bool = False
    """Whether this is an action formula, in which the current state's variables are primed."""
    old_value: Expr | None = None
    """What `@` stands for in an `EXCEPT` clause."""

    def __call__(self, expr: Expr) -> Term:
        """Translate `expr` in this scope."""
        return self.translator(expr, self)

    def bind_variable(self, name: str) -> tuple[str, TlaScope]:
        """Bind `name` to a fresh rigid variable; return its TLA+ name and the new scope."""
        tla_name, inner_scope = self.fresh_name(name)
        return tla_name, inner_scope.with_term(name, Term(tla_name), is_rigid=True)

    def with_parameters(self, parameters: Iterable[Parameter]) -> TlaScope:
        """Return the scope in which `parameters` are bound."""
        scope = self
        for parameter in parameters:
            _, scope = scope.bind_variable(parameter.name)
            scope = scope.with_bounds(parameter.name, parameter.type)
        return scope

    def fresh_name(self, hint: str) -> tuple[str, TlaScope]:
        """Return a fresh TLA+ name based on `hint`, and the scope in which it is taken."""
        tla_name = stem = self.values.local_name(hint)
        number = 1
        while tla_name in self.taken or tla_name in self.values.taken:
            number += 1
            tla_name = f"{stem}{number}"
        return tla_name, replace(self, taken=self.taken | {tla_name})

    def with_term(self, name: str, term: Term, *, is_rigid: bool = False) -> TlaScope:
        """Return the scope in which `name` translates to `term`."""
        rigid = self.rigid | {name} if is_rigid else self.rigid - {name}
        aliases = {local: translate for local, translate in self.aliases.items() if local != name}
        names = {**self.names, name: term}
        return replace(self._without_facts_about(name), names=names, aliases=aliases, rigid=rigid)

    def with_alias(
        self, name: str, translate: Callable[[TlaScope], Term], origin: TlaScope
    ) -> TlaScope:
        """Return the scope in which `name` stands for what `translate` returns in `origin`."""

        def alias(taken: frozenset[str]) -> Term:
            return translate(replace(origin, taken=taken, old_value=None))

        aliases = {**self.aliases, name: alias}
        return replace(self._without_facts_about(name), aliases=aliases, rigid=self.rigid - {name})

    def _without_facts_about(self, name: str) -> TlaScope:
        """Return the scope without the facts about an outer `name`, which is being hidden."""
        if name not in self.names and name not in self.aliases:
            return self
        is_stale = self.old_value is not None and use_count(self.old_value, name)
        return replace(
            self,
            bounds={local: type_ for local, type_ in self.bounds.items() if local != name},
            total_depths={**self.total_depths, name: 0},
            facts=frozenset(fact for fact in self.facts if not use_count(fact, name)),
            old_value=None if is_stale else self.old_value,
        )

    def lookup(self, name: str) -> Term:
        """Return what stands for a local name."""
        return self.aliases[name](self.taken) if name in self.aliases else self.names[name]

    def bind_definition(self, name: str, value: Expr) -> tuple[str, TlaScope]:
        """Declare a `LET` name for `value`; return its TLA+ name and the new scope."""
        tla_name, inner_scope = self.fresh_name(name)
        inner_scope = inner_scope.with_term(name, Term(tla_name)).with_bounds(
            name, infer_bounds(value, self.bounds)
        )
        return tla_name, replace(
            inner_scope, total_depths=bind_total_depth(name, value, self.total_depths)
        )

    def with_bounds(self, name: str, type_: Type) -> TlaScope:
        """Return the scope in which `name` has the bounds of `type_`."""
        return replace(self, bounds={**self.bounds, name: type_})

    def is_at_least(self, minimum: int, expr: Expr) -> bool:
        """Return whether interval analysis shows that `expr >= minimum`."""
        type_ = infer_bounds(expr, self.bounds)
        return isinstance(type_, IntType) and type_.low is not None and type_.low >= minimum

    def assuming(self, *conditions: Expr) -> TlaScope:
        """Return the scope in which `conditions` are assumed as well."""
        facts, bounds = set(self.facts), dict(self.bounds)
        pending = list(conditions)
        while pending:
            fact = pending.pop()
            if isinstance(fact, And):
                pending += fact.operands
            facts.add(fact)
            match fact:
                case Compare(Relation.GT, Local(name) as local, Literal(int() as limit)):
                    type_ = infer_bounds(local, bounds)
                    if isinstance(type_, IntType) and (type_.low is None or type_.low <= limit):
                        bounds[name] = replace(type_, low=limit + 1)
                case _:
                    pass
        return replace(self, facts=frozenset(facts), bounds=bounds)

    def with_old_value(self, expr: Expr | None) -> TlaScope:
        """Return the scope in which `@` stands for `expr`."""
        return replace(self, old_value=expr)
