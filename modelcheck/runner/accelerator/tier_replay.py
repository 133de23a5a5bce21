"""Confirm the findings of an accelerator, by replaying their traces on the Python tier.

The Python *tier* runs a spec's class on CPython, and defines what the spec means. An *accelerator*
is a compiled stand-in with the same states and steps (`compiler/accelerator.py`).

Invariant: every trace that this module returns consists of the tier's own steps, and the tier has
evaluated the claim on it. Of a lasso, it also checks that the loop closes and is fair. In any doubt
a method raises `HandOver`, and its caller searches on the tier instead. That only costs time.

For example, the accelerator violates `safe` after 5 steps. For each step, `replay` picks the tier's
transition with the same action, arguments and field values. It then evaluates `safe` on the class.

A `holds` has no trace to replay. It is valid only if the accelerator has met no evaluation error,
which is how it signals that it cannot imitate the tier. So `replay` hands over for such an error,
and `adopt` does so for a *slowdown*, the record that compiled code has left some work to Python.

Tests: `tests/differential/engines/test_accelerator.py`, and `test_accelerated_lassos.py` beside it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import cast

from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import Transition, target_states
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.replay import validate_trace
from modelcheck.engines.shortest_trace import TraceTarget
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.ir.values import Value
from modelcheck.liveness.lasso_validation import LassoEvaluator
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import CoverResult, PropertyResult, Result, Violated
from modelcheck.runner.accelerator.interpreted import HandOver, read_fields
from modelcheck.runner.accelerator.tier_codec import TierCodec
from modelcheck.runner.drivers.searched import NativeSample, Searched
from modelcheck.semantics.trace import Binding, Step, Trace


def _may_have_missed_error(result: Result) -> bool:
    """Return whether compiled code left a step to the interpreter, which may not meet its error.

    Initial states are exempt, since `@init` hands over by itself if it could have such an error.
    """
    return any(slowdown.effects != (Effect.INITIAL_STATES,) for slowdown in result.slowdowns)


class TierReplay:
    """Translates what the accelerator has found into the Python tier's states and traces."""

    def __init__(self, program: Program, accelerator: Module) -> None:
        self._model, self._accelerator = spec_model(program), accelerator

    def adopt(self, result: Result) -> Result:
        """Return `result` with the tier's traces.  Raises: `HandOver`."""
        if _may_have_missed_error(result):
            raise HandOver
        covers = tuple(map(self._adopt_cover, result.covers))
        return replace(
            self._without_compiled_advice(result),
            properties=tuple(map(self.adopt_claim, result.properties)),
            covers=covers,
            assumptions=self._model.check_assumptions(),
        )

    def _without_compiled_advice(self, result: Result) -> Result:
        """Drop the warnings that only a compiled spec gets, such as some about vacuous claims.

        Users have recorded the tier's results in manifests, which acceleration must not change.
        `test_a_generated_spec_has_the_result_of_the_tier` compares the two searches.
        """
        has_finals = bool(self._accelerator.claims_of_kind(ClaimKind.FINAL))
        untested = tuple(
            entry
            for entry in result.untested
            if not entry.needs_compiled_spec(has_finals=has_finals)
        )
        return replace(result, untested=untested, unused_ghosts=())

    def _adopt_cover(self, cover: CoverResult) -> CoverResult:
        if cover.witness is None:
            return cover
        witness, hit = self.replay(cover.witness, ClaimKind.COVER, cover.name)
        return replace(cover, witness=witness, binding=hit.binding)

    def adopt_claim(self, claim: PropertyResult) -> PropertyResult:
        """Return `claim` with the tier's counterexample, if it has one.  Raises: `HandOver`."""
        if not isinstance(claim.verdict, Violated):
            return claim
        if claim.kind is ClaimKind.TEMPORAL:
            return replace(claim, verdict=self.replay_temporal(claim.name, claim.verdict))
        trace, hit = self.replay(claim.verdict.trace, claim.kind, claim.name)
        return replace(claim, verdict=Violated(trace, hit.binding))

    def adopt_trace(self, trace: Trace) -> Trace:
        """Return the tier's form of a trace that is about no claim.  Raises: `HandOver`."""
        with self._model.activate():
            return Trace(tuple(map(self._model.to_step, self._path(trace))))

    def replay(self, trace: Trace, kind: ClaimKind, name: str) -> tuple[Trace, Hit]:
        """Repeat the trace to an invariant's violation, a deadlock or a cover on the tier.

        The `Hit` is the tier's own finding that the last step violates the claim `name`, or reaches
        that cover.
        Raises: `HandOver` if there is none, or for another kind, such as an evaluation error.
        """
        if not (kind.is_invariant or kind in {ClaimKind.DEADLOCK, ClaimKind.COVER}):
            raise HandOver
        model = self._model
        with model.activate():
            path = self._path(trace)
            # `before` is `None` if the trace has only an initial state.
            *_, before, state = None, *target_states(path)
            # The target evaluates this one claim on the class, for the last step and its state.
            target = TraceTarget(
                model,
                key=(kind, name),
                depth=trace.depth,
                names=frozenset({name}),
                is_terminal=kind is ClaimKind.DEADLOCK,
            )
            if (hit := target.hit_on_step(before, state)) is None:
                raise HandOver
            return validate_trace(model, Trace(tuple(map(model.to_step, path))), hit)

    def replay_temporal(self, name: str, violation: Violated) -> Violated:
        """Return the tier's form of a lasso or a bad prefix.

        Raises: `HandOver` unless it is a counterexample on the tier too.
        """
        model = self._model
        with model.activate():
            evaluator = self._lasso_evaluator(name, violation.binding)
            path = self._path(violation.trace)
            states, trace = target_states(path), Trace(tuple(map(model.to_step, path)))
            if violation.loop is None:  # A bad prefix: no continuation can satisfy the claim.
                if evaluator.bad_prefix_length(states) is None:
                    raise HandOver
                return Violated(trace, violation.binding)
            if states[-1] != states[violation.loop.start]:  # The tier may distinguish more states.
                raise HandOver
            # The trace of a cycle ends with its first state again, which the evaluator takes only
            # once. A lasso that stutters has no such repetition.
            lasso = states[:-1] if violation.has_cycle else states
            confirmed = evaluator.violation(lasso, violation.loop.start)
        if confirmed is None or confirmed.loop is None:
            raise HandOver
        # The choice of steps and the advice on fairness need the whole graph, so they are kept.
        return replace(
            confirmed, trace=trace, loop=replace(violation.loop, fair=confirmed.loop.fair)
        )

    def _lasso_evaluator(self, name: str, binding: Binding) -> LassoEvaluator:
        """Return what evaluates a temporal claim, with these arguments, on the tier's states."""
        system = self._model.system
        (claim,) = system.program.module.liveness_claims(frozenset({name}))
        for arguments in claim_bindings(claim.head, system.program):
            if system.to_binding(claim.parameters, arguments) == binding:
                return LassoEvaluator(system, claim, binding)
        raise HandOver

    def _path(self, trace: Trace) -> list[Transition]:
        """Take the steps of the accelerator's trace.  Requires: the model is active."""
        model, path = self._model, list[Transition]()
        for step in trace.steps:
            steps = model.successors(path[-1].target) if path else model.initial_transitions()
            path.append(self._matching(step, [*steps]))
        return path

    def _matching(self, wanted: Step, transitions: Sequence[Transition]) -> Transition:
        """Return the tier's transition with the call and target of `wanted`, or hand over."""
        for transition in transitions:
            step, target = self._model.to_step(transition), transition.target
            is_same_call = (step.action, step.arguments) == (wanted.action, wanted.arguments)
            if step.error is None and is_same_call and self._values(target) == wanted.state:
                return transition
        raise HandOver

    def _values(self, state: InternedState) -> tuple[Value, ...]:
        """Return a state of the tier in the form that the accelerator's traces have."""
        return tuple(read_fields(self._model.view(state), self._accelerator).values())

    def as_searched(self, searched: Searched) -> Searched:
        """Return a native search as one of the tier, so that the cross-check compares the two.

        The cross-check picks stored states with `sample` and `path_to`, and has a codec turn each
        into a state of the tier. The codec does that by replaying the path to it, so both functions
        are replaced by its own, which remember where each state is in the search tree.
        """
        native = cast("NativeSample", searched.native)  # Only a search in Python has none.
        visited = searched.visited
        tree = None if visited is None else visited.tree
        codec = TierCodec(self._model, native.fallback, tree)
        if visited is not None and tree is not None:
            remembering_tree = tree._replace(path_to=codec.path_to)
            visited = visited._replace(tree=remembering_tree)
        return Searched(
            system=self._model.system,
            visited=visited,
            native=replace(native, sample=codec.sample, tier_codec=codec),
            close=searched.close,
            expand_witnesses=codec.expand_witnesses,
        )
