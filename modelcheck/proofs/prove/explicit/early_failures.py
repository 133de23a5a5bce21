"""Find by random walks the invariants that are false between two iterations of a loop.

A proof for every size may split a loop into one step for each iteration, and must then show the
invariants between the iterations too.  One that `mc check` accepts may be false there, so
`SafetyEncoding` calls `false_between_iterations` before z3 tries for long.  Take this invariant:

    nothing_waits(q):  no deliverable message is in the buffer of q

It is false while `receive(p)` drains the buffer of `p` in a `while` loop.  Random walks show that,
and that `q == p` in every violation.  The result is a `LoopExemption`: the invariant need not hold
for `q == p` while that loop runs.  `proof_form/running_loops.py` weakens it accordingly.

Nothing here can make a false proof.  An invariant that is not tried is not assumed either, and any
exemption is sound.  But a missing or overly wide exemption can make a proof fail.

A split loop is a `Cut`, and a *fragment* is the code from the start of an action or the head of
such a loop to the next head or the end.  See `proof_form/loop_splitting.py`.

Tests: `tests/unit/proofs/test_running_loops.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import islice, pairwise
from typing import Final, NamedTuple

from modelcheck.engines.model import random_walks
from modelcheck.engines.python.spec_model import SpecModel, spec_model
from modelcheck.engines.python.value_interning import TypeMismatch
from modelcheck.ir.expr import Expr, FieldRead, Literal
from modelcheck.ir.module import Claim
from modelcheck.ir.stmt import Return
from modelcheck.ir.traversal import walk, walk_with_callees
from modelcheck.ir.values import Value
from modelcheck.limits import Deadline
from modelcheck.passes.effects import block_effects
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.proof_form import running_loops
from modelcheck.proofs.every_size.proof_form.loop_elimination import Elimination
from modelcheck.proofs.every_size.proof_form.loop_splitting import Cut
from modelcheck.proofs.every_size.proof_form.pipeline import ProofForm, proof_form
from modelcheck.proofs.every_size.proof_form.replay import fragment_steps
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.results.proof import LoopExemption
from modelcheck.runner.cross_check.comparison import silenced
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.environment import Env, Misspeculation
from modelcheck.semantics.interpreter.evaluation import evaluate
from modelcheck.semantics.trace import State, Step

_WALKS: Final = 4
_WALK_LENGTH: Final = 40
_MAX_OPTIONS: Final = 200
"""A walk picks each step from at most this many.  Every proof with split loops pays for walks."""


class _InvariantInLoop(NamedTuple):
    """An invariant, and a loop in which it is violated."""

    claim: str
    loop: str
    """The name of the fragment for one iteration."""


class _Equality(NamedTuple):
    """A parameter of an invariant equals a local of the loop, as in `q == p`.

    Each is a name, or a path such as `m.source`.
    """

    parameter: str
    local: str


class LoopFindings(NamedTuple):
    """The invariants that are false between two iterations of a loop."""

    exemptions: tuple[LoopExemption, ...]
    unprovable: Mapping[str, int]
    """The invariants that no exemption helps, each with the line of its loop."""


class _InnerState(NamedTuple):
    """A state within a step of the spec, at the head of the loop `cut`."""

    state: State
    locals_: Mapping[str, Value]
    cut: Cut
    action_cuts: Sequence[Cut]
    """All the split loops of the step's action."""


def false_between_iterations(
    spec: PreparedSpec, refuted: Collection[str], deadline: Deadline, elimination: Elimination
) -> LoopFindings:
    """Return the invariants, other than the `refuted` ones, that a few walks violate in a loop.

    The walks are seeded, so every run gives the same result.  `elimination` must be as in the
    proof, since an exemption names its loop by a fragment of that form.
    """
    module = spec.loaded.module
    # A walk cannot be cancelled while it lists the options of a choice.  And if the declared
    # parameters break an assumption, their states say nothing about the proof.
    if counterexamples.may_have_huge_choice(module) or not counterexamples.assumptions_hold(spec):
        return LoopFindings(exemptions=(), unprovable={})
    form = proof_form(normalise(module), elimination=elimination)
    model = spec_model(spec.program)
    invariants = {claim.name: claim for claim in module.claims if claim.kind.is_state_invariant}
    violations = _LoopViolations(model, invariants, refuted)
    # `Misspeculation` means that the IR cannot replay a step, as when a lookup table lacks a value.
    # It ends the walks, and the violations so far still count.
    with model.activate(), silenced(), suppress(Misspeculation):
        for before, step in _sample_steps(model):
            deadline.check_cancelled()
            for inner in _inner_states(form, before, step):
                # An inner state may be out of bounds, and a loop without iterations has no locals.
                with suppress(TypeError, TypeMismatch, KeyError):
                    violations.check(inner)
    return violations.findings()


def _sample_steps(model: SpecModel) -> Iterator[tuple[State, Step]]:
    """Yield the steps of the random walks, each with the state from which it starts."""
    for steps in islice(random_walks(model, _MAX_OPTIONS), _WALKS):
        for (previous, _), (step, is_within_constraints) in pairwise(islice(steps, _WALK_LENGTH)):
            if is_within_constraints and previous.state is not None:
                yield previous.state, step


def _inner_states(form: ProofForm, before: State, step: Step) -> Iterator[_InnerState]:
    """Replay a step one iteration at a time, and yield the states that differ from both ends."""
    cuts = form.cuts.get(step.action or "", ())
    cut_of = {fragment.name: cut for cut in cuts for fragment in cut.fragments}
    locals_: dict[str, Value] = {}
    for source, fragment in fragment_steps(form, before, step):
        locals_.update(fragment.arguments)
        state = (source or ())[: len(before)]  # The proof form appends fields of its own.
        if fragment.action in cut_of and state not in {before, step.state}:
            yield _InnerState(state, {**locals_}, cut_of[fragment.action], cuts)


class _LoopViolations:
    """Collects the violations in inner states, and finds the narrowest exemptions for them."""

    def __init__(
        self, model: SpecModel, invariants: Mapping[str, Claim], refuted: Collection[str]
    ) -> None:
        self._model, self._invariants = model, invariants
        self._checker = model.claims(frozenset(invariants).difference(refuted))
        self._equalities: dict[_InvariantInLoop, set[_Equality]] = {}
        """The equalities that were true in every violation so far.

        The invariant is exempt only where they hold, so fewer of them give a wider exemption.
        """
        self._unprovable: dict[str, int] = {}

    def check(self, inner: _InnerState) -> None:
        """Evaluate the invariants in a state.  Requires: the model is active."""
        cut = inner.cut
        locals_ = _values(running_loops.loop_arguments(cut), inner.locals_)
        state = self._model.system.instances.intern_values(inner.state)
        for hit in self._checker.check_state(state):
            # If an invariant has raised, `raiser` names it.  A proof treats that as a violation.
            claim = self._invariants[hit.raiser or hit.name]
            parameters = running_loops.identifiers(claim.function.parameters)
            equalities = {
                _Equality(parameter, local)
                for parameter, value in _values(parameters, dict(hit.binding)).items()
                for local in locals_
                if locals_[local] == value
            }
            site = _InvariantInLoop(claim.name, cut.iteration.name)
            is_first_violation = site not in self._equalities
            if is_first_violation and not _may_restore(claim, cut, inner.action_cuts):
                self._unprovable.setdefault(claim.name, cut.loop.span.line)
            self._equalities[site] = self._equalities.get(site, equalities) & equalities

    def findings(self) -> LoopFindings:
        """Return the exemptions that cover all violations so far."""
        exempt = {
            site: equalities
            for site, equalities in self._equalities.items()
            if site.claim not in self._unprovable
        }
        # `solving/induction.py` derives an invariant with this suffix from the lemmas, within
        # one state.  So it is exempt in each loop in which any invariant is.  An empty set of
        # equalities exempts it for all values of its parameters.
        quiet = (name for name in self._invariants if name.endswith("_when_quiet"))
        exempt |= {_InvariantInLoop(name, site.loop): set() for name in quiet for site in exempt}
        exemptions: list[LoopExemption] = []
        for site, equalities in exempt.items():
            local_of = dict(sorted(equalities))  # This keeps one local for each parameter.
            exemptions.append(LoopExemption(site.claim, site.loop, tuple(local_of.items())))
        return LoopFindings(tuple(exemptions), self._unprovable)


def _may_restore(claim: Claim, cut: Cut, cuts: Sequence[Cut]) -> bool:
    """Return whether a claim that is false at the loop `cut` may be true when the step ends.

    A proof lets a `for` stop after any iteration, so only the code after it can restore the claim.
    """
    if cut.exit is None:  # A `while` goes on until its condition is false.
        return True
    nodes = walk_with_callees(*claim.function.body)
    reads = {node.name for node in nodes if isinstance(node, FieldRead)}
    for node in walk(*cut.exit.body):
        match node:
            # A fragment returns `n` to enter the action's `n`th loop, or `-n` to repeat it.  An
            # exit leads only to a later or an enclosing loop, so the recursion ends.
            case Return(Literal(int(loop))) if _may_restore(claim, cuts[abs(loop) - 1], cuts):
                return True
            case _:
                pass
    return not reads.isdisjoint(block_effects(cut.exit.body).fields)


def _values(parts: Mapping[str, Expr], locals_: Mapping[str, Value]) -> dict[str, Value]:
    return {name: evaluate(part, Env({}, locals_)) for name, part in parts.items()}
