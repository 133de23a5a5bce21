"""Explain a failure of `--find` by a counterexample to induction (CTI), and what bears on it.

If the attempt left no CTI that satisfies its lemmas, z3 looks for one in a small instance with
sampled bounds.  If that has no encoding, or is too slow, sampled states are recombined at random.
No verdict depends on any of this.

A CTI is a step from a state that satisfies the invariants to one that does not.
`commands/prove/command.py` calls `explain_failure` after the verdicts are built, and it may run
briefly past `--time`.  Recombination takes each part of a state from one of two samples: `holders`
from one and `free` from another may give a state that no trace reaches, and from which a step
breaks mutual exclusion.  `_focus` then selects the fields that the step and the claim use, and up
to four lemmas, for the report.

Those lemmas may be unproved.  If the search has met a state that no lemma of its forms excludes,
that state is shown.  `--full` and `--json` print every field and lemma.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from random import Random
from typing import Final

from modelcheck.ir.module import Claim, Module
from modelcheck.ir.stmt import Function
from modelcheck.ir.values import MapValue, Value, sorted_canonically
from modelcheck.limits import CancelledError, Deadline, TimeLimitExceeded
from modelcheck.passes.effects import block_effects, read_set
from modelcheck.passes.temporal_analysis import uses_action_predicates
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.parameters.symbolic_parameters import sorts_among
from modelcheck.proofs.find.ic3.instances import Instance
from modelcheck.proofs.find.search_errors import untrusted_search
from modelcheck.proofs.find.state_sampling import walk_states
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION, InductionFailure
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.attempt import ProofTask
from modelcheck.proofs.prove.explicit.counterexamples import (
    instantiate_if_valid,
    model_parameters,
    try_instantiate_spec,
)
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_inferred_lemmas
from modelcheck.proofs.smt.cancellation import catch_cancellation, time_share
from modelcheck.proofs.smt.integers import TooWideError
from modelcheck.results.proof import CounterexampleToInduction, InferredLemma
from modelcheck.results.verdict import Inconclusive, Reason, Result
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter import transition_system as reference
from modelcheck.semantics.interpreter.environment import EvaluationError, Misspeculation
from modelcheck.semantics.trace import State, Step, Trace

_GAVE_UP: Final = tuple(map(Inconclusive, (Reason.TIME, Reason.UNKNOWN, Reason.INDUCTION)))
_OVERTIME_S: Final = 5.0
"""How long the search may go on after `--time`, unless that itself is shorter."""
_WALK_STEPS: Final = 150
_RECOMBINATIONS: Final = 3000
_MAX_LEMMAS: Final = 4


def explain_failure(task: ProofTask, result: Result) -> Result:
    """Return `result` with a CTI for its open claims, if one is found, and each CTI's focus."""
    names = [x.name for x in result.properties if x.verdict in _GAVE_UP and x.kind.is_safety]
    if not names or result.stopped in {Reason.INTERRUPTED, Reason.MEMORY}:
        return result
    deadline = task.deadline
    if deadline.expires_at is not None:
        overtime_s = min(_OVERTIME_S, task.request.limits.seconds or _OVERTIME_S)
        deadline = task.deadline_after(deadline.after_limit(overtime_s, math.inf).remaining_s)
    deadline = deadline.with_processor_budget(budgets.FAILED_INFERENCE_S)
    ctis = {x.name: cti for x in result.proofs if (cti := x.counterexample_to_induction)}
    ignorable = (InvalidLemmaError, Misspeculation, MemoryError, TimeLimitExceeded)
    untrusted = untrusted_search("a counterexample to induction", deadline)
    with catch_cancellation(deadline), untrusted, suppress(*ignorable):
        task.report("looking for a counterexample to induction")
        spec = add_inferred_lemmas(task.spec, result.lemmas)

        def record(name: str, cti: CounterexampleToInduction) -> None:
            ctis[name] = deadline.run_with_time_limit(
                lambda: _focus(spec, result.lemmas, name, cti)
            )

        # It shows what is missing.  Most others need only a lemma that the search has seen.
        for name in filter(task.unexcluded.__contains__, names):
            if unexcluded := task.unexcluded[name](time_share(deadline, 0.5)):
                ctis[name] = unexcluded
        for name, cti in ctis.items():
            if name not in task.temporal_names:
                record(name, cti)
        # A CTI that ignores the inferred lemmas is cheaper, and remains if there is no better one.
        if not ctis and (
            found := _find_cti(task.spec, replace(result, lemmas=()), names, deadline)
        ):
            record(*found)
        is_obsolete = result.lemmas and all(cti.excluded_by for cti in ctis.values())
        if is_obsolete and (found := _find_cti(spec, result, names, deadline)):
            record(*found)
    if not ctis and deadline.remaining_budget_s <= 0:
        task.notes.append("the search for a counterexample to induction used up its processor time")
    proofs = (replace(x, counterexample_to_induction=ctis.get(x.name)) for x in result.proofs)
    stopped = deadline.stopped if deadline.stopped is Reason.INTERRUPTED else result.stopped
    return replace(result, proofs=(*proofs,), stopped=stopped)


def _find_cti(
    spec: PreparedSpec, result: Result, names: Sequence[str], deadline: Deadline
) -> tuple[str, CounterexampleToInduction] | None:
    """Return one of the open claims `names`, and a CTI of it or of a lemma inferred for it."""
    module, causes = spec.loaded.module, {lemma.name: lemma.claim for lemma in result.lemmas}
    # For each goal, the open claim under which its CTI is reported.
    owners = {name: name for name in names}
    for lemma, cause in causes.items():  # a lemma follows the one that needed it
        if cause in owners:
            owners[lemma] = owners[cause]
    false = {claim.name for claim, _ in result.violations}
    declared = {x: n for x, n in module.parameters if x in result.unknowns and isinstance(n, int)}
    sorts = sorts_among(module, result.unknowns)
    # Every sort with two elements, then as declared, then with three.
    changes = (dict.fromkeys(sorts, 2), {x: sorts[x].size for x in sorts}, dict.fromkeys(sorts, 3))
    searches = {
        sizes: _Search(instance, [*owners], false)
        for sizes in dict.fromkeys((*(declared | change).items(),) for change in changes)
        if (instance := try_instantiate_spec(spec, dict(sizes)) if sizes else spec)
    }
    for method in (_Search.solve, _Search.recombine):
        for sizes, search in [*searches.items()]:
            deadline.check_cancelled()
            with suppress(CancelledError, TimeLimitExceeded, EncodingError, TooWideError):
                if found := method(search, share := time_share(deadline, 0.5)):
                    name, trace = found
                    lemma = None if name in names else name
                    values = model_parameters(spec, dict(sizes))
                    return owners[name], CounterexampleToInduction(trace, values, lemma=lemma)
                if not share.has_expired and names != [EVALUATION]:
                    del searches[sizes]  # z3 has found that there is none
    return None


@dataclass(eq=False)
class _Search:
    """Looks for a step that violates a goal, from a state that satisfies all invariants."""

    spec: PreparedSpec
    goals: Sequence[str]
    false_claims: set[str]
    samples: Sequence[State] = ()

    def solve(self, deadline: Deadline) -> tuple[str, Trace] | None:
        """Ask z3 for a CTI within the bounds of the samples; return it with its goal's name."""
        module = self.spec.loaded.module
        context, *_ = Instance(module, self._sample(deadline), deadline, is_fixed=False).encode(())
        goals = {goal.name: goal for goal in k_induction.proof_goals(context.system)}
        totality = [goals[name] for name, _ in context.system.totality_invariants]
        context = replace(context, invariants=k_induction.houdini(context, totality)[0])
        assumed = [goals[claim.name] for claim in self._invariants()]
        for name in self.goals:
            goal = goals[name]
            failure = k_induction.retry_induction(context, goal, 1, assumed)
            if isinstance(failure, InductionFailure):
                before, step = failure.trace.steps
                # An error may be due only to the sampled bounds.
                if goal.name != EVALUATION and step.error is None:
                    return goal.name, failure.trace
                if found := self._failing_step(before.state or ()):
                    return found
        return None

    def recombine(self, deadline: Deadline) -> tuple[str, Trace] | None:
        """Like `solve`, but try random crossovers of two samples on the interpreter."""
        samples, random = self._sample(deadline), Random(0)  # noqa: S311  # reproducible
        samples = sorted(samples, key=lambda state: len(repr(state)))

        def search() -> tuple[str, Trace] | None:
            for count in range(_RECOMBINATIONS if samples else 0):
                deadline.check_cancelled()
                one, other = random.choices(samples[: count + 2], k=2)  # small states first
                state = tuple(_cross(*pair, random) for pair in zip(one, other, strict=True))
                if found := self._failing_step(state):
                    return found
            return None

        return deadline.run_with_time_limit(search)

    def _sample(self, deadline: Deadline) -> Sequence[State]:
        if not self.samples:
            self.samples = walk_states(self.spec.program, _WALK_STEPS, deadline.check_cancelled)
        return self.samples

    def _invariants(self) -> list[Claim]:
        claims = self.spec.loaded.module.claims
        return [x for x in claims if x.kind.is_state_invariant and x.name not in self.false_claims]

    def _failing_step(self, state: State) -> tuple[str, Trace] | None:
        """Return a goal and a step from `state` that violates it, if the invariants hold there."""
        module = self.spec.loaded.module
        goals = [claim for claim in module.claims if claim.name in self.goals]
        with suppress(Misspeculation):  # the state may be unreachable
            if any(_violated(module, self._invariants(), state)):
                return None
            for step in reference.successors(module, state):
                names: Iterable[str] = {EVALUATION} & {*self.goals}
                if step.error is None:
                    names = _violated(module, goals, step.state or (), state)
                for name in names:
                    return name, Trace((Step(None, (), (), state), step))
        return None


def _cross(one: Value, other: Value, random: Random) -> Value:
    """Return a uniform crossover of two values of the same type."""
    match one, other:
        case frozenset(), frozenset():
            return one ^ {x for x in sorted_canonically(one ^ other) if random.getrandbits(1)}
        case MapValue(items), MapValue() if [*one] == [*other]:
            return MapValue((key, _cross(item, other[key], random)) for key, item in items)
        case _:
            return random.choice((one, other))


def _violated(
    module: Module, claims: Iterable[Claim], state: State, old: State | None = None
) -> Iterator[str]:
    """Yield the names of the claims that are false or raise."""
    env = reference.claim_env(module, (), state, old)
    for claim in claims:
        with suppress(EvaluationError):
            if all(
                isinstance(x, tuple) and reference.claim_holds(module, claim, x, state, old)
                for x in reference.enumerate_bindings(claim.function.parameters, env)
            ):
                continue
        yield claim.name


def _focus(
    spec: PreparedSpec, lemmas: Sequence[InferredLemma], name: str, cti: CounterexampleToInduction
) -> CounterexampleToInduction:
    """Add the fields and the inferred lemmas that bear on a CTI of the claim `name`."""
    sizes = {x: size for x, size in cti.values if isinstance(size, int)}
    module = (instantiate_if_valid(spec, sizes) or spec).loaded.module
    before, step = cti.trace.steps[0], cti.trace.steps[-1]
    claims, broken = {claim.name: claim for claim in module.claims}, cti.lemma or name
    reads = {x: _fields_of(module, claim.function) for x, claim in claims.items()}
    actions = {step.action, (step.action or "").rpartition(".")[0]}  # `send.loop1` is in `send`
    # Without an error in this step, `evaluation` fails in the next one, whose action is not known.
    fields = reads.get(broken, set() if step.error else {x.name for x in module.fields}).union(
        *(_fields_of(module, x.function) for x in module.actions if x.function.name in actions)
    )
    excluding = next(_violated(module, (claims[x.name] for x in lemmas), before.state or ()), None)
    # First the lemmas inferred for the broken claim, then for this action, then the widest.
    related = sorted(
        (lemma for lemma in lemmas if lemma.claim == broken or reads[lemma.name] <= fields),
        key=lambda x: (x.claim != broken, x.action != step.action, -len(reads[x.name])),
    )
    named = (lemma for lemma in lemmas if lemma.name in {broken, excluding})
    shown = [*dict.fromkeys(x.name for x in (*named, *related))][:_MAX_LEMMAS]
    fields = fields.union(*(reads[name] for name in shown))
    return replace(cti, fields=frozenset(fields), related_lemmas=(*shown,), excluded_by=excluding)


def _fields_of(module: Module, function: Function) -> set[str]:
    """Return the fields on which `function` may depend, or which it may change."""
    if uses_action_predicates(function) or function.name in module.timeouts():
        return {field.name for field in module.fields}
    return {*read_set(function), *block_effects(function.body).fields}
