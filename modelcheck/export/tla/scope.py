"""Translation scope: bound names, known conditions and integer bounds."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.export.tla.syntax.terms import Term
from modelcheck.export.tla.total_maps import TotalDepths, bind_total_depth
from modelcheck.ir.expr import And, Compare, Expr, Literal, Local, Relation
from modelcheck.ir.types import IntType, Type
from modelcheck.passes.expr_properties import use_count
from modelcheck.passes.range_analysis import bounds_of

if TYPE_CHECKING:
    from modelcheck.export.tla.value_encoding import ValueEncoding
    from modelcheck.ir.stmt import Function, Parameter

Translator: TypeAlias = "Callable[[Expr, Scope], Term]"


@dataclass(frozen=True, slots=True)
class Scope:
    """A place in a module; called with an expression, it gives what that is there."""

    write: Translator = field(repr=False)
    world: ValueEncoding = field(repr=False)
    helper: Callable[[Function], str] = field(repr=False)
    """Gives the name of the operator that a helper has become."""
    actions: Mapping[str, tuple[Parameter, ...]]
    """The parameters of each action."""
    levels: TotalDepths
    """How many levels of the dicts in fields and names have every key."""
    bounds: Mapping[str, Type] = field(default_factory=dict[str, Type])
    """Between which numbers names lie."""
    names: Mapping[str, Term] = field(default_factory=dict[str, Term])
    """What stands for parameters, local names and bound variables."""
    aliases: Mapping[str, Callable[[frozenset[str]], Term]] = field(
        default_factory=dict[str, Callable[[frozenset[str]], Term]], repr=False
    )
    """Names that stand for an expression, written anew around the variables bound at each use."""
    taken: frozenset[str] = frozenset()
    """The bound variables around, which TLA+ lets no other one hide."""
    rigid: frozenset[str] = frozenset()
    """The names whose value a prime does not change: bound variables, but not definitions."""
    known: frozenset[Expr] = frozenset()
    """Conditions that are true here."""
    primed: bool = False
    """Whether a state before stands beside this one, whose variables then have primes."""
    held: Expr | None = None
    """What `@` stands for."""

    def __call__(self, expr: Expr) -> Term:
        """Give the expression as TLA+."""
        return self.write(expr, self)

    def binding(self, name: str) -> tuple[str, Scope]:
        """Give what a bound name is called in TLA+, and the place where it is known."""
        written, inside = self.free(name)
        return written, inside.where(name, Term(written), is_rigid=True)

    def with_parameters(self, parameters: Iterable[Parameter]) -> Scope:
        """Return the scope in which `parameters` are bound."""
        scope = self
        for each in parameters:
            scope = scope.binding(each.name)[1].within(each.name, each.type)
        return scope

    def free(self, wish: str) -> tuple[str, Scope]:
        """Give a name for a bound variable, and the place where it is taken."""
        written = plain = self.world.local(wish)
        number = 1
        while written in self.taken or written in self.world.taken:
            number += 1
            written = f"{plain}{number}"
        return written, replace(self, taken=self.taken | {written})

    def where(self, name: str, piece: Term, *, is_rigid: bool = False) -> Scope:
        """Give the place where `piece` stands for a name."""
        rigid = self.rigid | {name} if is_rigid else self.rigid - {name}
        aliases = {each: write for each, write in self.aliases.items() if each != name}
        names = {**self.names, name: piece}
        return replace(self._forgetting(name), names=names, aliases=aliases, rigid=rigid)

    def aliasing(self, name: str, write: Callable[[Scope], Term], origin: Scope) -> Scope:
        """Return the scope in which `name` stands for what `write` returns in `origin`."""

        def alias(taken: frozenset[str]) -> Term:
            return write(replace(origin, taken=taken, held=None))

        aliases = {**self.aliases, name: alias}
        return replace(self._forgetting(name), aliases=aliases, rigid=self.rigid - {name})

    def _forgetting(self, name: str) -> Scope:
        """Return the scope without the facts about an outer `name`, which is being hidden."""
        if name not in self.names and name not in self.aliases:
            return self
        return replace(
            self,
            bounds={each: type_ for each, type_ in self.bounds.items() if each != name},
            known=frozenset(each for each in self.known if not use_count(each, name)),
            held=None if self.held is not None and use_count(self.held, name) else self.held,
        )

    def lookup(self, name: str) -> Term:
        """Return what stands for a local name."""
        return self.aliases[name](self.taken) if name in self.aliases else self.names[name]

    def defining(self, name: str, value: Expr) -> tuple[str, Scope]:
        """Give what a name is called that stands for `value`, and the place where it does."""
        written, inside = self.free(name)
        inside = inside.where(name, Term(written)).within(name, bounds_of(value, self.bounds))
        return written, replace(inside, levels=bind_total_depth(name, value, self.levels))

    def within(self, name: str, type_: Type) -> Scope:
        """Give the place where the values of a name are of a type with these bounds."""
        return replace(self, bounds={**self.bounds, name: type_})

    def is_from(self, least: int, expr: Expr) -> bool:
        """Tell whether it is known that a number is never below `least`."""
        type_ = bounds_of(expr, self.bounds)
        return isinstance(type_, IntType) and type_.low is not None and type_.low >= least

    def given(self, *conditions: Expr) -> Scope:
        """Give the place where these conditions are true as well."""
        found, bounds = set(self.known), dict(self.bounds)
        pending = list(conditions)
        while pending:
            each = pending.pop()
            if isinstance(each, And):
                pending += each.operands
            found.add(each)
            match each:
                case Compare(Relation.GT, Local(name) as local, Literal(int() as below)):
                    type_ = bounds_of(local, bounds)
                    if isinstance(type_, IntType) and (type_.low is None or type_.low <= below):
                        bounds[name] = replace(type_, low=below + 1)
                case _:
                    pass
        return replace(self, known=frozenset(found), bounds=bounds)

    def holding(self, expr: Expr | None) -> Scope:
        """Give the place where `@` stands for `expr`."""
        return replace(self, held=expr)
