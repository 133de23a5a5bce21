"""The stage for the first-order formulas of `mc prove --for-all`, in a finite structure.

A proof is sound if the formulas admit each real step and error, and each real value of a claim.
They may admit more, such as an error that another iteration order would meet.  Where they have no
such reason, they must also reject the wrong value of a claim, and some states near the real
successors.  Their models cannot be decoded, so these are not enumerated.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice
from typing import Final, NamedTuple

from fuzz.batch.compilation import IDLE, CompiledBatch
from fuzz.batch.oracle import RAISES, Sample
from fuzz.batch.stage import (
    Agreement,
    Disagreement,
    Result,
    Skip,
    describe,
    for_all_bindings,
    format_outcome,
    within_bounds,
)
from modelcheck.ir import expr as ex
from modelcheck.ir.module import Field, NormalModule, Typed, clause_expression
from modelcheck.ir.stmt import Assign, FieldPlace
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import SortType
from modelcheck.passes.expr_properties import is_total, may_choose
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.encoding.concrete_steps import FirstOrderSteps
from modelcheck.proofs.every_size.encoding.transition_system import FirstOrderSystem
from modelcheck.proofs.every_size.encoding.verification_conditions import verification_conditions
from modelcheck.proofs.every_size.proof_form.loop_elimination import Elimination
from modelcheck.proofs.every_size.proof_form.pipeline import proof_form
from modelcheck.proofs.every_size.proof_form.replay import OriginalSteps
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.results.proof import LoopForm
from modelcheck.semantics.interpreter.transition_system import successors
from modelcheck.semantics.trace import Binding, State, Step

_MAX_STEPS: Final = 3
"""How many steps from one state are tried of each kind: real, failing and unreal."""
_LOOPS: Final = (
    *(ex.Fold, ex.Quantified),
    *(ex.ListComprehension, ex.MapComprehension, ex.SetComprehension),
)


class _Question(NamedTuple):
    answer: bool | None
    """Whether the formulas admit something; `None` if that is unknown."""
    is_real: bool
    what: str
    details: str


def check_case(compiled: CompiledBatch, name: str) -> Result:
    normal = compiled.normal_form_of(name)
    if normal.claims:
        normal = normalise(_with_jump(compiled, normal.module))
    try:
        formulas = _Formulas(normal, LoopForm(compiled.variant(len(LoopForm))))
    except EncodingError:
        return Skip("no encoding")
    ask = formulas.ask_about_claim if normal.claims else formulas.ask_about_action
    questions = (question for sample in compiled.samples[name] for question in ask(sample))
    decided = [question for question in questions if question.answer is not None]
    for answer, is_real, what, details in decided:
        if answer != is_real:
            return Disagreement(f"{'lost' if is_real else 'extra'} {what}", details)
    return Agreement() if decided else Skip("nothing decided")


class _Formulas:
    """The verification conditions of a module with one case, at the sizes that it declares."""

    def __init__(self, normal: NormalModule, loops: LoopForm) -> None:
        self._module = module = normal.module
        sorts = {x.type.name: x.type for x in module.named if isinstance(x.type, SortType)}
        form = proof_form(normal, elimination=Elimination(loops, ()))
        system = FirstOrderSystem.encode(form.normal, sorts)
        conditions = verification_conditions(system, never_cancel)
        sizes = {name: sort.size for name, sort in sorts.items()}
        self._is_exact = not (form.cuts or system.signature.boxes_sets) and _has_simple_loops(
            normal
        )
        hypotheses = [claim.name for claim in module.claims if self._is_exact]
        self._steps = OriginalSteps(FirstOrderSteps(conditions, sizes, hypotheses), form)

    def ask_about_action(self, sample: Sample) -> Iterator[_Question]:
        if self._steps.admits_state(sample.state) is False:  # A built-in lemma excludes it.
            return
        real = list(self._real_steps(sample))
        for step in islice((step for step in real if step.error), _MAX_STEPS):
            yield self._ask_about_step(sample, step, is_real=True)
        for step in islice((step for step in real if not step.error), _MAX_STEPS):
            yield self._ask_about_step(sample, step, is_real=True)
        unreal = (
            Step(self._module.actions[0].name, binding, (), state)
            for binding, outcomes in within_bounds(sample, self._module).expected.items()
            if self._is_exact and RAISES not in outcomes
            for state in _nearby_states(sample, binding)
        )
        for step in islice(unreal, _MAX_STEPS):
            yield self._ask_about_step(sample, step, is_real=False)

    def _real_steps(self, sample: Sample) -> Iterator[Step]:
        # The replay of a split loop needs the choices, which the interpreter's steps have.
        steps = successors(self._module, sample.state)
        interpreted = {(step.arguments, step.state or RAISES): step for step in steps}
        name = self._module.actions[0].name
        for binding, outcomes in sample.expected.items():
            for outcome in sorted(outcomes, key=format_outcome):
                state, error = (None, RAISES) if outcome == RAISES else (outcome, None)
                yield interpreted.get((binding, outcome), Step(name, binding, (), state, error))

    def _ask_about_step(self, sample: Sample, step: Step, *, is_real: bool) -> _Question:
        answer = self._steps.admits_step(sample.state, step)
        # To call a step an error can cost a proof, but cannot give one.
        if answer != is_real and self._steps.may_fail_midway(sample.state, step):
            answer = None
        details = f"{describe(sample, step.arguments)}\ntried:    {format_outcome(step.state)}"
        return _Question(answer, is_real, "error" if step.error else "step", details)

    def ask_about_claim(self, sample: Sample) -> Iterator[_Question]:
        before, jump = (*sample.old, *sample.state), Step(IDLE, (), (), sample.state * 2)
        if self._steps.admits_state(before) is False:
            return
        merged = for_all_bindings(sample, is_claim=True)
        holds = merged.expected[()] == {True}
        for value, what in ((False, "violation"), (True, "hypothesis")):
            if value == holds or self._is_exact:
                answer = self._steps.admits_value(
                    before, jump, self._module.claims[0], (), value=value
                )
                yield _Question(answer, value == holds, what, describe(merged, ()))


def _has_simple_loops(normal: NormalModule) -> bool:
    """Return whether no loop can raise or choose, so that the order of its items is immaterial."""
    roots = [claim.condition for claim in normal.claims]
    for action in normal.actions:
        roots += [*map(clause_expression, action.clauses), *(value for _, value in action.updates)]
    loops = (node for root in roots for node in walk(root) if isinstance(node, _LOOPS))
    return all(is_total(loop) and not may_choose(loop) for loop in loops)


def _nearby_states(sample: Sample, binding: Binding) -> list[State]:
    """Return states that are no successors: the source, and successors without one write."""
    real = sample.expected[binding]
    nearby = {
        (*state[:index], value, *state[index + 1 :])
        for state in real
        for index, value in enumerate(sample.state)
    }
    return sorted({sample.state, *nearby} - real, key=format_outcome)


def _with_jump(compiled: CompiledBatch, module: Typed) -> Typed:
    """Give each field a twin, and add an action that copies the twins to the fields.

    A proof evaluates a claim after a step, and this action can go from any state to any other.
    """

    def copy(target: Field, source: Field) -> Assign:
        value = ex.FieldRead(source.name, old=False, type=source.type)
        return Assign(FieldPlace(target.name, target.type), value)

    fields, idle = module.fields, compiled.spec.module.action(IDLE)
    twins = tuple(replace(field, name=f"next_{field.name}") for field in fields)
    jump = replace(idle.function, body=tuple(map(copy, fields, twins)))
    return replace(
        module,
        fields=(*fields, *twins),
        init=replace(module.init, body=(*module.init.body, *map(copy, twins, fields))),
        actions=(replace(idle, function=jump),),
    )
