"""Re-prove the claims that a manifest lists under `proved`.

The gate calls `reprove`.  It is `mc prove` without inference or certificates: one mutual induction
over the named claims and the spec's lemmas.  The same safeguards apply, so a proof is dropped if a
limit of the encoding may be reached, and the formulas are cross-checked.  The result separates a
claim that is not inductive from one on which the solver gave up or ran out of time.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.tiers import require_compiled
from modelcheck.host.interrupts import current_latch
from modelcheck.host.overrun import enforced
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.parameters.model_sizes import ModelSizes
from modelcheck.proofs.every_size.parameters.recompilation import recompile_for_proof
from modelcheck.proofs.every_size.parameters.symbolic_parameters import is_first_order
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    cited_lemmas,
    proved_goals,
)
from modelcheck.proofs.prove.cross_check.comparison import Formulas, walk_encodings
from modelcheck.proofs.prove.errors import ContradictedProofError
from modelcheck.proofs.prove.explicit.counterexamples import assumptions_hold, format_sizes
from modelcheck.proofs.prove.induction import FixedSizeProver
from modelcheck.proofs.prove.loop_form import choose_loop_form
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_lemmas
from modelcheck.proofs.prove.preparation.relational_form import form_for_proof, selects_liveness
from modelcheck.proofs.prove.side_conditions.encoding_limits import EncodingLimits
from modelcheck.proofs.prove.side_conditions.field_bounds import FieldBounds, LemmaSearch
from modelcheck.proofs.smt.cancellation import translate_z3_errors
from modelcheck.proofs.smt.context import using_context
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.report.notes import cross_check_note
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec, reload_spec
from modelcheck.runner.speculation import check_presumptions, with_presumptions
from modelcheck.source.diagnostic import ConfigError, SpecError


class Reproof(NamedTuple):
    """The result of proving claims again.  A claim that is in neither part is not inductive."""

    proved: frozenset[str]
    undecided: Mapping[str, Reason]
    """The claims whose proof a limit cut short, or on which the solver gave up."""
    unchecked_axioms: tuple[str, ...] = ()
    void: tuple[tuple[str, str], ...] = ()
    """The claims that are inductive only with an unproved bound, each with the explanation."""
    error_note: str | None = None
    """An evaluation error at some size, which the proofs do not exclude."""


@using_context()
def reprove(
    spec: PreparedSpec,
    names: Sequence[str],
    timeout_s: float | None,
    for_all: tuple[str, ...] = (),
    cross_check: int | None = None,
    search_lemmas: LemmaSearch | None = None,
) -> Reproof:
    """Decide which of the named claims are inductive with the spec's lemmas.

    The constants and sorts in `for_all` take every value that the assumptions allow.
    `search_lemmas` is used only for bounds that the proofs assume.

    Raises: `ConfigError` and `SpecError` as encoding does; `ContradictedProofError`.
    """
    for_all = ModelSizes(spec).close(for_all)

    def prove(options: CompileOptions) -> Reproof:
        current = spec.for_reloads_with(options)
        has_lost_sites = spec.loaded.module.has_order_sites and not options.presumes_any_order
        if has_lost_sites or options.presumed_integers != spec.loaded.options.presumed_integers:
            current = reload_spec(current, spec.parameters)
        current = recompile_for_proof(current, for_all)
        require_compiled(current.loaded, "`proved` in the manifest")
        if current.loaded.is_speculative and assumptions_hold(current):
            check_presumptions(current, timeout_s)
        current = form_for_proof(current, for_all, liveness=selects_liveness(spec, (*names,)))
        return _reprove(current, names, timeout_s, for_all, cross_check, search_lemmas)

    return with_presumptions(spec.loaded.options, prove)


def _reprove(
    spec: PreparedSpec,
    names: Sequence[str],
    timeout_s: float | None,
    for_all: tuple[str, ...],
    cross_check: int | None,
    search_lemmas: LemmaSearch | None,
) -> Reproof:
    deadline = Deadline.after(timeout_s, current_latch().was_interrupted)
    limits = EncodingLimits(spec, for_all, deadline, search_lemmas)
    error_note = None
    try:
        with enforced(timeout_s), translate_z3_errors():
            result, formulas = _prove_standing(limits, names)
        proved, undecided = result.proved, result.undecided
        if deadline.is_interrupted() or Reason.INTERRUPTED in undecided.values():
            raise KeyboardInterrupt
        if not proved.issuperset(names):
            deadline.check_cancelled()  # `limits` assumes the worst once the time is up
        if proved and cross_check != 0:
            with translate_z3_errors():
                check, violations = walk_encodings(spec, [formulas], proved, proved, cross_check)
            if note := cross_check_note(check):
                raise ContradictedProofError(note)
            if EVALUATION in violations:
                verdict, proof = violations[EVALUATION]
                sizes = format_sizes(dict(proof.values))
                error_note = f"there is an evaluation error with {sizes}: {verdict.message}"
            proved = proved.difference(violations)  # a walk has left a bound that was dropped
    except CancelledError as error:
        return Reproof(frozenset(), dict.fromkeys(names, error.reason))
    undecided = {name: undecided[name] for name in names if name in undecided}
    return result._replace(proved=proved & {*names}, undecided=undecided, error_note=error_note)


def _prove_standing(limits: EncodingLimits, names: Sequence[str]) -> tuple[Reproof, Formulas]:
    """Prove the claims, and `evaluation` if they need it; keep the proofs that overlook no step."""
    lacks_evaluation = EVALUATION not in names and limits.needing_evaluation(names)
    goals = [*names, EVALUATION] if lacks_evaluation else names
    result, formulas = _prove_claims(limits.spec, goals, limits.deadline, limits.for_all)
    lemmas = result.proved - {*goals, EVALUATION}
    inductive, undecided = {*result.proved - lemmas}, {**result.undecided}
    if EVALUATION in goals and EVALUATION not in inductive and restores_evaluation(limits.bounds):
        inductive.add(EVALUATION)
        undecided.pop(EVALUATION, None)

    void = limits.void_proofs(dict.fromkeys(inductive, lemmas), [formulas])
    if void.hidden_error is not None and void.hidden_error.reason is not Reason.UNKNOWN:
        undecided[EVALUATION] = void.hidden_error.reason
    if EVALUATION in undecided:
        undecided.update(dict.fromkeys(void.beyond_limits, undecided[EVALUATION]))
    why = tuple((name, limits.bounds.describe()) for name in names if name in void.beyond_bounds)
    return Reproof(frozenset(void.standing), undecided, result.unchecked_axioms, why), formulas


def restores_evaluation(bounds: FieldBounds) -> bool:
    """Prove `evaluation` by a search or with inferred lemmas, if the spec's steps check bounds.

    Release 0.3.0 ignored those bounds, so its certificates and manifests have no lemmas for them.
    """
    spec, for_all, deadline = bounds.spec, bounds.for_all, bounds.deadline
    if not spec.loaded.field_hints:
        return False
    # A search runs the class, so it says nothing about the limits of an encoding.
    if bounds.hold_in_search() and not EncodingLimits(spec, for_all, deadline).may_be_reached:
        return True
    with suppress(ConfigError, SpecError, InvalidLemmaError, CancelledError):
        if bounds.search_lemmas is not None:
            budget = deadline.with_processor_budget(budgets.BOUNDS_S)
            spec = add_lemmas(spec, bounds.search_lemmas(spec, for_all, [EVALUATION], budget))
            return EVALUATION in _prove_claims(spec, [EVALUATION], deadline, for_all)[0].proved
    return False


def _prove_claims(
    spec: PreparedSpec, names: Sequence[str], deadline: Deadline, for_all: tuple[str, ...]
) -> tuple[Reproof, Formulas]:
    if is_first_order(spec.loaded.module, for_all):
        prover = ParameterizedProver(
            spec, for_all, deadline, for_certificate=False, selected=tuple(names)
        )
        prover = choose_loop_form(prover)
        run = prover.prove()
        # A claim may fail only for lack of a lemma on which the solver gave up.
        undecided = {
            name: result.reason
            for name in {*names} - run.proved - prover.conditions.left_out.keys()
            for result in map(run.results.get, (*prover.conditions.invariants, name))
            if isinstance(result, Unknown) and result.message != prover.conditions.unencoded
        }
        return Reproof(run.proved, undecided, run.unchecked_axioms), prover.conditions
    induction = FixedSizeProver(spec, deadline, for_all)
    temporal = {claim.name for claim in spec.loaded.module.temporal}  # these need a sort
    proofs = induction.prove_claims([x for x in names if x not in temporal] or [EVALUATION])
    proved = frozenset({*proved_goals(proofs), *cited_lemmas(proofs)})
    undecided = {goal.name: x.reason for goal, x in proofs if isinstance(x, Unknown)}
    return Reproof(proved, undecided), induction.context.system
