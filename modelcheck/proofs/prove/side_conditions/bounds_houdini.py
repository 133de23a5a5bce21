"""Houdini on the bounds of fields: drop those that cannot be proved, and prove the claims again.

An induction assumes that each field is within its declared bounds, but CPython enforces none.  So a
proved claim *stands* only if it needs no bound that a step may exceed.  `field_bounds.py` calls
this module when its cheaper arguments have failed.

A *round* tries to prove the claims, and that no step exceeds a bound (`overflows.py`).  If some
bounds stay *open*, or unproved, the spec is compiled again without them for the next round.

For example, let `taken` range from 0 to 3 and count any number of clients.  Round 1 leaves the
upper bound open.  Round 2 lacks it, and proves the lower bound and `taken != -1`, which stands.

Soundness rests only on the last round.  That proves that each field keeps what is left of its whole
type, and that no lookup misses its table (`TABLES`).  Neither goal can be dropped.  The goals about
single bounds merely choose what to drop.  Bounds that are no part of a type, such as `MinLen`, are
a spec's `field_hints`.  They are dropped together, as `CHECKED_BOUNDS`.

Tests: `tests/verdicts/test_bounds_in_proofs.py`.
"""

from __future__ import annotations

from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import NamedTuple

from modelcheck.ir.named_bounds import CHECKED_BOUNDS, single_bounds
from modelcheck.ir.types import Type
from modelcheck.limits import Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.first_order.induction import InductionProver
from modelcheck.proofs.induction import k_induction
from modelcheck.proofs.induction.k_induction import Goal
from modelcheck.proofs.parametric.symbolic_parameters import is_first_order
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.side_conditions import side_proofs
from modelcheck.proofs.prove.side_conditions.iteration_order import IterationOrder
from modelcheck.proofs.prove.side_conditions.overflows import (
    TABLES,
    Bound,
    formulas_by_bound,
    proved_names,
    queries_by_bound,
)
from modelcheck.proofs.smt.solver import Unsat
from modelcheck.proofs.smt.terms import neg
from modelcheck.runner.iteration_limits import limited_loops
from modelcheck.runner.spec_loading import Enumerations, PreparedSpec, reload_spec
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.frozen import frozen


class _Round(NamedTuple):
    """What is proved of one spec.  The `claims` count only if there are no `open_bounds`."""

    claims: set[str]
    open_bounds: set[Bound]


class Fixpoint(NamedTuple):
    """The result of Houdini: the claims that stand, and the spec without the dropped bounds."""

    standing: set[str]
    relaxed: PreparedSpec


@dataclass(eq=False)
class Blame:
    """The bounds that a message names as unproved.  No verdict depends on them.

    The caller owns this, so that it outlasts a run that is cancelled.
    """

    bounds: AbstractSet[Bound] = frozenset()

    def update(
        self,
        dropped: AbstractSet[Bound],
        open_bounds: AbstractSet[Bound],
        culprits: AbstractSet[Bound],
        deadline: Deadline,
    ) -> None:
        """Record a round that lacked the bounds `dropped`, and failed to prove `open_bounds`.

        `culprits` are those of the latter that the next round can drop.
        Raises: as `deadline.check_cancelled`, which ends the rounds after a limit.
        """
        # Even a round that is cut short may have proved a bound that was blamed earlier.
        self.bounds = self.bounds & (dropped | open_bounds)
        deadline.check_cancelled()  # A bound that was never tried is not to blame.
        self.bounds = dropped | culprits if culprits else open_bounds


@frozen(eq=False)
class BoundsHoudini:
    """Finds the bounds of `original` that can be proved, and the claims that they imply."""

    original: PreparedSpec
    for_all: tuple[str, ...]
    """The symbolic parameters.  A sort among them needs the first-order encoding."""
    max_k: int
    """The depth of k-induction, if the sorts have fixed sizes."""
    choices: EncodingChoices
    blame: Blame

    def run(self, spec: PreparedSpec, names: set[str], deadline: Deadline) -> Fixpoint:
        """Drop bounds until the rest are proved.  Each round drops at least one, or is the last.

        `spec` is `original`, perhaps with more lemmas or fewer bounds.
        Requires: the claims `names` are proved in `original`, until a step exceeds a bound.
        """
        fields = self.original.loaded.module.fields
        droppable = {name for each in fields for name in single_bounds(each.type, each.name)}
        droppable.add(CHECKED_BOUNDS)
        with suppress(ConfigError, SpecError):  # a spec may have no encoding without its bounds
            while True:
                claims, open_bounds = self._round(spec, names, deadline)
                if not open_bounds:
                    return Fixpoint(claims, spec)
                dropped = spec.loaded.file.unproved_bounds
                culprits = (open_bounds & droppable) - dropped
                self.blame.update(dropped, open_bounds, culprits, deadline)
                if not culprits or (relaxed := _relax(spec, dropped | culprits)) is None:
                    break
                spec = relaxed
        return Fixpoint(set(), spec)

    def _round(self, spec: PreparedSpec, names: set[str], deadline: Deadline) -> _Round:
        if spec.loaded.file.unproved_bounds:
            return self._prove(spec, names, deadline)
        # With all its bounds, this is the spec in which the claims are proved already, and
        # `EncodingLimits` decides whether a lookup misses.
        return _Round({*names}, self._prove(spec, set(), deadline).open_bounds - {TABLES})

    def _prove(self, spec: PreparedSpec, names: set[str], deadline: Deadline) -> _Round:
        """Try to prove the claims `names`, and all the bounds that `spec` still has."""
        if not is_first_order(spec.loaded.module, self.for_all):
            with suppress(ConfigError):  # only the other encoding has unbounded collections
                return self._prove_with_fixed_sorts(spec, names, deadline)
        if spec.loaded.field_hints:
            return _Round(set(), {CHECKED_BOUNDS})  # No first-order query covers them.
        prover = ParameterizedProver(
            spec,
            self.for_all,
            deadline,
            for_certificate=False,
            choices=self.choices,
        )
        conditions = prover.conditions
        # Unlike with fixed sorts, the steps cover every order of iteration, so that needs no test.
        if limited_loops(prover.encoding.form.normal.module):
            names = set()  # Without the bounds, a loop may run longer than it is unrolled.
        queries = queries_by_bound(conditions, is_detailed=True)
        conditions = replace(conditions, queries={**conditions.queries, **queries})
        induction = InductionProver(conditions, deadline, expects_proofs=True)
        induction.check_consistency()
        proved = proved_names(induction, {*names, *queries})
        return _Round(proved & names, queries.keys() - proved)

    def _prove_with_fixed_sorts(
        self, spec: PreparedSpec, names: set[str], deadline: Deadline
    ) -> _Round:
        # The goals are about the declared types, so the encoding must not infer narrower ones.
        context = encode_spec(spec, self.for_all, deadline, may_narrow=False)
        order = IterationOrder(spec, self.for_all, deadline)
        if names and (limited_loops(spec.loaded.module) or order.may_lose_step):
            # The encoding may lack a step of CPython: one whose loop runs longer than it is
            # unrolled, or one that raises only in the order in which the encoding iterates a set.
            names = set()
        system, solver = context.system, context.make_solver()
        starts = formulas_by_bound(spec, system, [system.init_transition])
        broken = {name for name in starts if not isinstance(solver.check(starts[name]), Unsat)}
        overflows = formulas_by_bound(spec, system, system.transitions)
        goals = [Goal(name, neg(formula)) for name, formula in overflows.items()]
        goals += k_induction.named_goals(system, names)
        proved = side_proofs.prove_side_goals(context, goals, self.max_k)
        # Likewise, a claim that is true in that order may raise in another.
        claims = {name for name in proved & names if not order.claim_may_hide_error(name)}
        return _Round(claims, broken | (overflows.keys() - proved))


def _relax(spec: PreparedSpec, bounds: frozenset[str]) -> PreparedSpec | None:
    """Compile `spec` without `bounds`; return `None` if that may change its steps or claims."""
    # Reloads share their `enumerations`, a cache of searches and loads.  This one gets its own.
    loaded = replace(spec.loaded, file=replace(spec.loaded.file, unproved_bounds=bounds))
    relaxed = reload_spec(
        replace(spec, loaded=loaded, enumerations=Enumerations()), spec.parameters
    )
    # The spec no longer compiles, or its IR lacks an `except` block that may now run.
    if relaxed.loaded.reasons or relaxed.loaded.omitted_handlers:
        return None
    return relaxed if {*_enumerated_types(relaxed)} <= {*_enumerated_types(spec)} else None


def _enumerated_types(spec: PreparedSpec) -> Iterator[tuple[str, str, Type]]:
    """Yield the parameters that range over their types, which may be classes with bounds."""
    normal = normalise(spec.loaded.module)
    for owner in (normal.init, *normal.actions, *normal.claims):
        for parameter in owner.parameters:
            if parameter.domain is None:
                yield owner.name, parameter.name, parameter.type
