"""The IR of a whole spec, as typed bodies or as guarded commands (normal form)."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal, NewType

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import Record
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from collections.abc import Iterable
    from collections.abc import Set as AbstractSet

    from modelcheck.ir.expr import Expr
    from modelcheck.ir.stmt import Function, Parameter
    from modelcheck.ir.temporal import FairKind, FairnessConstraint, Temporal
    from modelcheck.ir.types import Type, TypeDeclaration
    from modelcheck.ir.values import Value


@dataclass(frozen=True, slots=True)
class Field:
    """A field of the state."""

    name: str
    type: Type
    ghost: bool = False
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Action:
    """An atomic step: a body that has an outcome per binding of its parameters and choice.

    `by` is the parameter that acts, if any: the first of a sort unless the author says else.  It
    may be a field of a parameter, as `m.node`.  Who else acts, as a coordinator, is the `actor`.
    A `fault` is a step that no design wants, as a crash.  One that `hears` somebody goes by the
    word of who is not an element, as a traitor of whom the state knows nothing.
    """

    function: Function
    fair: Literal["weak", "strong"] | None
    by: str | None
    fault: bool = False
    actor: str | None = None
    hears: str | None = None

    @property
    def name(self) -> str:
        """The method's name."""
        return self.function.name

    def acting_value(self, arguments: Iterable[tuple[str, Value]]) -> Value:
        """Return the value that `by` names among the arguments, or `None` if there is none."""
        parameter, *fields = (self.by or "").split(".")
        value = dict(arguments).get(parameter)
        for name in fields:
            value = value.get(name) if isinstance(value, Record) else None
        return value


@dataclass(frozen=True, slots=True)
class Claim:
    """A method that returns `bool`; `over_steps` if it looks at the state before as well.

    A `lemma` is an invariant that is there to help proofs.  A constraint that is `within` is part
    of what is asked.
    """

    kind: ClaimKind
    function: Function
    over_steps: bool
    lemma: bool = False
    within: bool = False

    @property
    def name(self) -> str:
        """The method's name."""
        return self.function.name


@dataclass(frozen=True, slots=True)
class Refinement:
    """A mapping to the states of the spec `abstract`, whose steps this one's are to be.

    In the body of `function`, the fields of the abstract state are locals, after the name of the
    state: `mapped.field`.  If it `compares_fairness`, fair runs are to be fair runs there, too.
    """

    function: Function
    abstract: Typed
    mapped: str
    compares_fairness: bool = False

    @property
    def name(self) -> str:
        """The method's name."""
        return self.function.name

    @property
    def kind(self) -> ClaimKind:
        """What is claimed by it."""
        return ClaimKind.REFINEMENT


@dataclass(frozen=True, slots=True)
class NamedConstant:
    """A module constant; a parameter if the call may change it."""

    name: str
    value: Value
    parameter: bool
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Module:
    """A spec under its parameters.  Bodies are as written; see `Normal` for their other form."""

    name: str
    path: str = field(compare=False)
    doc: str = field(compare=False)
    named: tuple[TypeDeclaration, ...]
    constants: tuple[NamedConstant, ...]
    parameters: tuple[tuple[str, Value], ...]
    """The parameters and their values, sizes of sorts under the sorts' names."""
    fields: tuple[Field, ...]
    init: Function
    actions: tuple[Action, ...]
    claims: tuple[Claim, ...]
    refinements: tuple[Refinement, ...] = ()
    temporal: tuple[Temporal, ...] = ()
    fair: tuple[FairnessConstraint, ...] = ()
    """The sets of `@fair`; those of `@action(fair=...)` are the actions' own."""
    idle: tuple[str, ...] = field(default=(), compare=False)
    """The parameters on which nothing of the spec depends."""
    fixed: tuple[tuple[str, Value], ...] = field(default=(), compare=False)
    """The sizes and constants that cannot be set, and do not follow from the parameters."""
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)

    def of_kind(self, kind: ClaimKind) -> tuple[Claim, ...]:
        """Give the claims of `kind`, in the order of the source."""
        return tuple(claim for claim in self.claims if claim.kind is kind)

    def evaluated_claims(self) -> dict[str, Function]:
        """Give the bodies that a run is judged by: of the claims, and of the mappings, by name.

        Those of claims about whole runs are empty here: they have several.
        """
        found = {claim.name: claim.function for claim in self.claims}
        found |= {claim.name: claim.head for claim in self.temporal}
        found |= {each.name: each.function for each in self.fair}
        found |= {each.name: each.function for each in self.refinements}
        return found

    def has_temporal_claims(self, names: AbstractSet[str] | None) -> bool:
        """Tell whether one of these claims is about whole runs; `None` stands for all."""
        compared = (each for each in self.refinements if each.compares_fairness)
        return any(names is None or each.name in names for each in (*self.temporal, *compared))

    def fairness(self) -> dict[str, FairKind]:
        """Give the actions and methods to whose steps runs are fair, and how."""
        kinds: dict[str, FairKind] = {}
        for action in self.actions:
            if action.fair is not None:
                kinds[action.name] = action.fair
        for method in self.fair:
            kinds[method.name] = method.kind
        return kinds

    def refinement(self, name: str) -> Refinement:
        """Give the mapping `name`; raises `KeyError` if there is none."""
        return {each.name: each for each in self.refinements}[name]

    def action(self, name: str) -> Action:
        """Give the action `name`; raises `KeyError` if there is none."""
        return {action.name: action for action in self.actions}[name]


Typed = NewType("Typed", Module)


@dataclass(frozen=True, slots=True)
class Bind:
    """`name` stands for `value` from here on, in clauses and updates."""

    name: str
    value: Expr
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Guard:
    """Where `test` is false, the step does not exist."""

    test: Expr
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class FailIf:
    """Where `test` is true, the step is an evaluation error, for the reason `why`."""

    test: Expr
    why: str
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


Clause = Bind | Guard | FailIf


@dataclass(frozen=True, slots=True)
class GuardedCommand:
    """A step in normal form: clauses, evaluated in order, then all updates at once.

    Clauses and updates read the state before the step only.  Every choice stands in a
    `Bind` of its own.  A field without an update keeps its value.
    """

    name: str
    parameters: tuple[Parameter, ...]
    clauses: tuple[Clause, ...]
    updates: tuple[tuple[str, Expr], ...]
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class NormalClaim:
    """A claim in normal form: one expression."""

    kind: ClaimKind
    name: str
    parameters: tuple[Parameter, ...]
    condition: Expr
    lemma: bool = False
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class NormalModule:
    """A spec whose bodies are guarded parallel assignments; `module` is what it was made from."""

    module: Typed
    init: GuardedCommand
    actions: tuple[GuardedCommand, ...]
    claims: tuple[NormalClaim, ...]
