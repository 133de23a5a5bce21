"""The table of claim kinds and method roles.

Code elsewhere asks a row for a property, and names a kind only for what is peculiar to that kind.
`lang/` and `crosscheck/` cannot see this table: the first has only the decorators' names, and the
second is an independent oracle.

To add a kind that must be true in every state, add a row to `ClaimKind`: its keyword, what it is
evaluated on, `Purpose.ASSERT`, its heading in `mc doc` and the exit code of a violation.

If the claim is not simply what its method returns, add a property to the table, and apply it
wherever the method is translated, called or quoted.  A `@never`, whose method must return false,
would need:

- `compiler/lowering/declarations/decorated_methods.py`, to lower it to the condition that must be
  true.  The native engine, `mc bmc`, `mc prove` and `mc export` need no more.
- `engines/python/claims.py` and `engines/python/tier/claims.py`, to evaluate it in CPython.
- `crosscheck/instance.py`, which takes a role that it does not know for an invariant.
- `report/explanations/violations.py`, to word the explanation of a violation.

For a kind that must be true on every step, `crosscheck/lockstep.py` must also skip it in initial
states.  Any other kind needs a checker of its own, as `@recoverable` has in `liveness/recovery.py`.
List it in `_HAVE_OWN_CODE` once every command checks or refuses it.  Until then, a spec that uses
it ends in an internal error, as it does with a role that has no row.

Tests: `tests/unit/ir/test_claims.py`.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum, auto
from typing import Final, NamedTuple, Self

from modelcheck.source.exit_codes import ExitCode


class Subject(Enum):
    """What a method is evaluated on."""

    PARAMETERS = auto()
    STATE = auto()
    STEP = auto()
    STATE_OR_STEP = auto()
    """A step if the method uses `old` or `happened`, and otherwise a state."""
    GRAPH = auto()
    """Single states, but the verdict depends on the whole state graph."""
    BEHAVIOUR = auto()


class Purpose(Enum):
    """What the checker does with a method.

    One that is not executed must be pure, and is free to depend on ghost fields.
    """

    ASSERT = auto()
    """Check that it is true for all arguments."""
    SEEK = auto()
    """Look for a state or step where it is true for some arguments."""
    RESTRICT = auto()
    """Leave out the models, states or behaviours that do not satisfy it."""
    EXECUTE = auto()
    """Run it to obtain states."""


class RoleTraits(Enum):
    """The columns of the table, and the properties that follow from them."""

    _value_: str
    subject: Subject
    purpose: Purpose
    title: str | None
    """The section heading in `mc doc`, or `None` unless it is a `Claim` in the IR."""
    exit: ExitCode | None
    """The exit code for a violation, or `None` if it has no counterexamples."""

    def __new__(
        cls,
        keyword: str,
        subject: Subject,
        purpose: Purpose,
        title: str | None = None,
        exit_: ExitCode | None = None,
    ) -> Self:
        """Create a member whose value is `keyword` alone."""
        member = object.__new__(cls)
        member._value_, member.subject, member.purpose = keyword, subject, purpose
        member.title, member.exit = title, exit_
        return member

    @property
    def has_decorator(self) -> bool:
        """Whether a decorated method that returns `bool` declares it, as a `Claim` in the IR."""
        return self.title is not None

    @property
    def has_counterexamples(self) -> bool:
        """Whether a trace can violate it, so that it gets a verdict and a variant can break it."""
        return self.exit is not None

    @property
    def is_safety(self) -> bool:
        """Whether a single state or step can violate it, so that a search or proof checks it."""
        return self.has_counterexamples and not self.spans_states

    @property
    def is_invariant(self) -> bool:
        """Whether it is a predicate that must be true in every state, or on every step.

        The engines, the proofs, the export and the reports treat all such kinds alike.
        """
        is_local = self.subject in {Subject.STATE, Subject.STEP}
        return self.has_decorator and self.has_counterexamples and is_local

    @property
    def is_state_invariant(self) -> bool:
        """Whether it must be true in every state, so that a proof can use it as a hypothesis."""
        return self.is_invariant and self.is_single_state

    @property
    def is_step_invariant(self) -> bool:
        """Whether it must be true on every step."""
        return self.is_invariant and self.is_always_over_steps

    @property
    def is_searched(self) -> bool:
        """Whether it is a predicate that a search evaluates as it goes, and that can so raise."""
        return (
            self.has_decorator and self.subject is not Subject.PARAMETERS and not self.spans_states
        )

    @property
    def is_selectable(self) -> bool:
        """Whether the user can select it by name and gets a result for it."""
        return self.has_counterexamples or self is ClaimKind.COVER

    @property
    def is_reachability_goal(self) -> bool:
        """Whether the search looks for a state that satisfies it, not one that violates it."""
        return self.purpose is Purpose.SEEK

    @property
    def is_single_state(self) -> bool:
        """Whether its method sees at most one state, so that `old` has no meaning there."""
        return self.subject in {Subject.PARAMETERS, Subject.STATE, Subject.GRAPH}

    @property
    def is_always_over_steps(self) -> bool:
        """Whether it is evaluated on steps even if it does not use `old`."""
        return self.subject is Subject.STEP

    @property
    def spans_states(self) -> bool:
        """Whether its parameters keep their values across states, so no state can bound them."""
        return self.subject in {Subject.GRAPH, Subject.BEHAVIOUR}

    @property
    def takes_parameters(self) -> bool:
        """Whether its method may have parameters."""
        return self.is_selectable or self in {StepRole.ACTION, StepRole.FAIR}

    @property
    def vacuous_result(self) -> bool | None:
        """The result for which a binding of its parameters has no effect, if there is one."""
        if self is StepRole.FAIR or (self.has_decorator and self.takes_parameters):
            return self.has_counterexamples
        return None

    @property
    def is_component_claim(self) -> bool:
        """Whether it is a claim that a component can have, and `Component.has_claim` selects."""
        return self is ClaimKind.TEMPORAL or (self.has_decorator and self.is_selectable)


class ClaimKind(RoleTraits):
    """The kind of a claim, whether declared by a method or implicit in every spec.

    The value is both the decorator's name and the label used in reports.
    """

    ASSUME = "assume", Subject.PARAMETERS, Purpose.RESTRICT, "Assumptions"
    INVARIANT = "invariant", Subject.STATE, Purpose.ASSERT, "Invariants", ExitCode.SAFETY
    STEP_INVARIANT = (
        "step_invariant",
        Subject.STEP,
        Purpose.ASSERT,
        "Step invariants",
        ExitCode.SAFETY,
    )
    TEMPORAL = "temporal", Subject.BEHAVIOUR, Purpose.ASSERT, None, ExitCode.LIVENESS
    RECOVERABLE = (
        "recoverable",
        Subject.GRAPH,
        Purpose.ASSERT,
        "Recoverable conditions",
        ExitCode.LIVENESS,
    )
    FINAL = "final", Subject.STATE, Purpose.SEEK, "Final states"
    CONSTRAINT = "constraint", Subject.STATE_OR_STEP, Purpose.RESTRICT, "Constraints"
    COVER = "cover", Subject.STATE_OR_STEP, Purpose.SEEK, "Covers"
    REFINEMENT = "refinement", Subject.STEP, Purpose.ASSERT, None, ExitCode.SAFETY
    DEADLOCK = "deadlock", Subject.STATE, Purpose.ASSERT, None, ExitCode.DEADLOCK
    STUCK = "stuck", Subject.GRAPH, Purpose.ASSERT, None, ExitCode.LIVENESS
    EVALUATION = "evaluation", Subject.STEP, Purpose.ASSERT, None, ExitCode.EVALUATION


class StepRole(RoleTraits):
    """The role of a method that defines the spec's behaviours, and claims nothing."""

    INIT = "init", Subject.STATE, Purpose.EXECUTE
    ACTION = "action", Subject.STATE, Purpose.EXECUTE
    FAIR = "fair", Subject.BEHAVIOUR, Purpose.RESTRICT


IMPLICIT_CLAIMS: Final = {kind.value: kind for kind in (ClaimKind.DEADLOCK, ClaimKind.EVALUATION)}
"""The claims that every spec has without declaring them, by their names in results.

A report lists them among its `properties` only when they are violated, so their absence means "not
violated in the states searched".  Always listing them would add two lines of noise to every report
and sweep.  A separate section would be one more format for scripts to parse.
"""

STUCK: Final = ClaimKind.STUCK.value
"""A claim of a spec with processes, which has a verdict only if it is selected."""


class ClaimNames(NamedTuple):
    """The full names of a spec's claims, and its `@aliases`."""

    declared: tuple[str, ...] = ()
    aliases: tuple[tuple[str, str], ...] = ()

    def resolve(self, name: str) -> str:
        """Return the full name that `name` selects.  Every name that a user gives comes here.

        An exact name wins, then the only full name that ends in `.name`, then an alias, which so
        never hides a claim.  An unknown or ambiguous name is left for the caller to reject.
        """
        known = {*self.declared, *IMPLICIT_CLAIMS}
        for wanted in (name, dict(self.aliases).get(name, name)):
            matches = {wanted} & known or {full for full in known if full.endswith(f".{wanted}")}
            if len(matches) == 1:
                return matches.pop()
        return dict(self.aliases).get(name, name)

    def resolve_all(self, names: Iterable[str]) -> tuple[str, ...]:
        """Resolve each name, and drop the duplicates."""
        return tuple(dict.fromkeys(map(self.resolve, names)))


INVARIANT_KINDS: Final = tuple(kind for kind in ClaimKind if kind.is_invariant)
SEARCHED_KINDS: Final = tuple(kind for kind in ClaimKind if kind.is_searched)

_HAVE_OWN_CODE: Final = {
    *(ClaimKind.ASSUME, ClaimKind.RECOVERABLE),
    *(ClaimKind.FINAL, ClaimKind.CONSTRAINT, ClaimKind.COVER),
}

PREDICATE_KINDS: Final = {
    kind.value: kind for kind in ClaimKind if kind.is_invariant or kind in _HAVE_OWN_CODE
}
"""The kinds that a `Claim` in the IR can have, by decorator name.

A row that nothing would check is left out, since a claim without a hit is reported to hold.
"""

ROLES: Final[dict[str, RoleTraits]] = {
    **{role.value: role for role in StepRole},
    **PREDICATE_KINDS,
    "temporal": ClaimKind.TEMPORAL,
    "refines": ClaimKind.REFINEMENT,
}
"""The row of each method decorator, by its name, which is the value of its `lang.marks.Role`."""
