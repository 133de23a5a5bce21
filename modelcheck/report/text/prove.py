"""Text reports for `mc prove`: proved claims, counterexamples to induction, and `--recheck`."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import replace
from textwrap import indent
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import RecordDisplay, format_value
from modelcheck.report import phrases
from modelcheck.report.explanations.vacuity import vacuity_line
from modelcheck.report.notes import cross_check_rows
from modelcheck.report.step_table import step_table
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style
from modelcheck.report.text.counterexamples import lasso_blocks, violation_head
from modelcheck.report.text.result_line import recheck_result
from modelcheck.results import verdict as verdicts
from modelcheck.results.proof import (
    BOUNDS_LEMMA_PREFIX,
    TOTALITY_LEMMA_PREFIX,
    ClaimProof,
    LowerBound,
    negative_parameters,
)
from modelcheck.semantics.trace import Binding, format_binding

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.ir.module import Module
    from modelcheck.results.outcome import Outcome
    from modelcheck.results.proof import (
        AssumptionNecessity,
        Certificate,
        CounterexampleToInduction,
        LivenessArgument,
    )

_BOUND_WORDS: Final = {0: ("never negative", "not_negative"), 1: ("always positive", "positive")}
"""By a constant's least value, how to say it in a sentence and in the name of an assumption."""


def proof_report(outcome: Outcome, options: RenderOptions) -> str:
    """Return the full text report, without a trailing newline.

    Requires: `outcome` is the result of a proof.
    """
    parts = [
        text
        for claim in outcome.result.properties
        for text in _counterexample_blocks(outcome, claim, options)
    ]
    parts += _inferred_lemma_blocks(outcome, options)
    footer = LabeledRows(options)
    proofs = {proof.name: proof for proof in outcome.result.proofs}
    lemmas = set(outcome.module.lemma_names())
    held = [
        claim for claim in outcome.result.properties if isinstance(claim.verdict, verdicts.Holds)
    ]
    for result in held:
        if result.name not in lemmas:
            _add_proved_claim(footer, outcome, result, proofs.get(result.name))
    _add_inconclusive(footer, outcome, proofs)
    _add_missing_bounds(footer, outcome)
    if outcome.result.unknowns:
        for advice in dict.fromkeys(_cti_advice(outcome, proof) for proof in proofs.values()):
            footer.add_wrapped("help", advice)
    _add_liveness(footer, outcome)
    _add_lemmas(footer, outcome, [claim.name for claim in held if claim.name in lemmas])
    footer.add_wrapped("invariant", phrases.reachable_set_text(outcome.result.proofs))
    others = _unsupported_claim_lines(outcome, proofs)
    for other in others:
        footer.add_wrapped("unproved", other)
    if not any(kind.has_counterexamples for kind in outcome.module.claim_kinds().values()):
        footer.add("no claims", "only the absence of evaluation errors was checked")
    footer.add_wrapped("model", model_scope_text(outcome))
    footer.add_paragraphs("scope", outcome.result.abstractions)
    if steps := outcome.result.unchecked_axioms:
        footer.add_wrapped("axioms", phrases.unchecked_axioms_text(steps))
    for label, text in cross_check_rows(outcome.result.cross_check):
        footer.add_wrapped(label, text)
    footer.add_paragraphs("warning", outcome.internal_errors)
    ended = f"; {phrases.inconclusive_reason_text(verdicts.Reason.INTERRUPTED)}" * (
        outcome.result.stopped is verdicts.Reason.INTERRUPTED
    )
    footer.add("time", f"{outcome.seconds.total:.2f} s{ended}")
    return "\n\n".join([*parts, footer.text()])


def _claims_by_missing_bound(outcome: Outcome) -> dict[LowerBound, list[str]]:
    claims: dict[LowerBound, list[str]] = {}
    for proof in outcome.result.proofs:
        for bound in proof.missing_bounds:
            claims.setdefault(bound, []).append(proof.name)
    return claims


def _add_missing_bounds(rows: LabeledRows, outcome: Outcome) -> None:
    """Add each assumption that claims lack, ready to paste."""
    for bound, names in _claims_by_missing_bound(outcome).items():
        cause = f"{', '.join(names)}: not proved for `{bound.constant} < {bound.least}`; "
        _add_assumption(rows, bound, bound.condition, cause)


def _add_assumption(rows: LabeledRows, bound: LowerBound, test: str, cause: str = "") -> None:
    """Add the source of an `@assume` that returns `test`."""
    when, suffix = _BOUND_WORDS[bound.least]
    rows.add_wrapped("help", f"{cause}if `{bound.constant}` is {when}, add:")
    header = f"def {bound.constant.lower()}_is_{suffix}(self) -> bool:"
    rows.add_lines("", ["@assume", header, f"    return {test}"])


def _cti_advice(outcome: Outcome, proof: ClaimProof) -> str:
    """Return what to do about a claim's counterexample to induction, unless another row says so."""
    cti = proof.counterexample_to_induction
    if cti is None or cti.forgetful_loop is not None or _awaited_lemma(outcome, proof):
        return ""
    if proof.missing_bounds or cti.excluded_by:
        return ""
    is_temporal = proof.liveness is not None and cti.lemma is None
    if not (is_temporal or cti.trace.depth):
        return f"{proof.name} fails at the start, where no lemma helps: see `@init` and `@assume`"
    if not cti.is_reachable:
        advice = "exclude each unreachable state by an `@invariant(lemma=True)`"
        return advice if outcome.result.has_sought_lemmas else f"{advice}, or by `--find`"
    if not is_temporal:
        remedy = "weaken the claim, or prove it without `--for-all`"
    elif cti.trace.depth:
        remedy = "change the step or the claim, or use `mc check`"
    else:
        remedy = 'an action that leaves it needs `fair="weak"`, and must not be under `ignores`'
    return f"the state shown for {proof.name} is reachable, so no lemma excludes it: {remedy}"


def _add_liveness(rows: LabeledRows, outcome: Outcome) -> None:
    """Add the argument that the temporal claims share."""
    arguments = {x.name: x.liveness for x in outcome.result.proofs if x.liveness is not None}
    held = outcome.result.held
    if argument := next(iter(arguments.values()), None):
        for index, stage in enumerate(argument.ranking if held & arguments.keys() else ()):
            rows.add_wrapped("" if index else "ranking", f"then {stage}" if index else stage)
        rows.add_wrapped("assumes", fairness_text(outcome.module, argument))
        for name, why in argument.ignored_fairness:
            rows.add_wrapped(
                "ignores", f"the fairness of {outcome.module.action_title(name)}: {why}"
            )
    for untested in outcome.result.untested:
        line = vacuity_line(untested, outcome.module, outcome.sources)
        rows.add_wrapped("untested", f"{line} (at the declared size)", Style.OPEN)


def fairness_text(module: Module, argument: LivenessArgument) -> str:
    """Describe the fairness that a proof assumes."""
    names = ", ".join(map(module.action_title, argument.fair))
    return f"weak fairness of {names}" if names else "no fairness"


def _unsupported_claim_lines(outcome: Outcome, tried: Mapping[str, ClaimProof]) -> list[str]:
    """Return a line for each kind of claim that needs another command."""
    module = outcome.module
    lines = [
        f"{refinement.name}: use `mc check` to check the refinement of {refinement.abstract.name}"
        for refinement in module.refinements
    ]
    if names := ", ".join(claim.name for claim in module.recoverable_claims(None)):
        lines.insert(0, f"{names}: `mc prove` does not support `@recoverable`; use `mc check`")
    if names := ", ".join(claim.name for claim in module.temporal if claim.name not in tried):
        if any(named.type.name in outcome.result.unknowns for named in module.named):
            lines.insert(0, f"{names}: not selected; add `--liveness`")
        elif sorts := phrases.for_all_argument(module):
            lines.insert(0, f"{names}: use `--liveness --for-all {sorts}`")
        else:
            lines.insert(0, f"{names}: use `--liveness`, with a sort in `--for-all`")
    return lines


def model_scope_text(outcome: Outcome) -> str:
    """Describe the parameter values for which the result is valid."""
    scope = outcome.result.scope
    return phrases.model_text(outcome) if scope is None else phrases.scope_text(scope)


def _inferred_lemma_blocks(outcome: Outcome, options: RenderOptions) -> list[str]:
    """Return a heading and the source of the inferred lemmas, ready to paste into the spec."""
    lemmas = outcome.result.lemmas
    if not lemmas:
        return []
    rows = LabeledRows(options)
    them = "1 lemma; paste it" if len(lemmas) == 1 else f"{len(lemmas)} lemmas; paste them"
    text = f"{them} into `{outcome.module.name}`"
    ctis = _focused_ctis(outcome, options).values()
    related = tuple(x for x in lemmas if any(x.name in cti.related_lemmas for cti in ctis))
    if ctis and related != lemmas:
        text = (
            f"{len(lemmas)} lemma{'s' * (len(lemmas) > 1)}; shown: {len(related)}, closest to the "
            "failing step; `--full` or `--json` prints all, to paste into "
            f"`{outcome.module.name}` and continue from"
        )
        lemmas = related
    rows.add_wrapped("found", text)
    rows.add_lines("  imports", sorted({line for lemma in lemmas for line in lemma.imports}))
    return [rows.text(), *(indent(lemma.method, "    ") for lemma in lemmas)]


def _focused_ctis(outcome: Outcome, options: RenderOptions) -> dict[str, CounterexampleToInduction]:
    """Return the CTIs to which the report of a failed `--find` is limited, by claim."""
    ctis = {
        proof.name: cti
        for proof in outcome.result.proofs
        if (cti := proof.counterexample_to_induction) and cti.fields is not None
    }
    unresolved = {name: cti for name, cti in ctis.items() if cti.excluded_by is None}
    return {} if options.is_full else unresolved or ctis


def _counterexample_blocks(
    outcome: Outcome, claim_result: verdicts.PropertyResult, options: RenderOptions
) -> list[str]:
    """Return the text blocks of a claim's counterexample or CTI, if it has one."""
    proof, verdict = outcome.result.proof(claim_result.name), claim_result.verdict
    if not isinstance(verdict, verdicts.Violated):
        return [] if proof is None else _cti_blocks(outcome, claim_result, proof, options)
    trace, module = verdict.trace, outcome.module_for_claim(claim_result.name)
    rows = violation_head(outcome, module, claim_result, options)
    if proof is not None:
        _add_parameter_values(rows, outcome, proof.values)
    if verdict.loop is not None:
        return lasso_blocks(replace(outcome, module=module), rows, verdict, verdict.loop, options)
    rows.add("run", phrases.steps_text(trace.depth) if trace.depth else "an initial state")
    return [rows.text(), step_table(module, trace, options)]


def _cti_blocks(
    outcome: Outcome,
    claim_result: verdicts.PropertyResult,
    proof: ClaimProof,
    options: RenderOptions,
) -> list[str]:
    """Return the blocks of a counterexample to induction, unless another claim's stands for it."""
    cti, focused = proof.counterexample_to_induction, _focused_ctis(outcome, options)
    if cti is None or (focused and proof.name not in focused) or _awaited_lemma(outcome, proof):
        return []
    rows, location = LabeledRows(options), phrases.claim_location(outcome, claim_result)
    label = "unproved" if claim_result.kind is ClaimKind.TEMPORAL else "not inductive"
    rows.headline(label, claim_result.name, location, Style.OPEN)
    rows.add_wrapped("because", cti_text(outcome, claim_result, cti))
    if proof.k is not None and proof.k > 1:
        raises = cti.trace.steps[-1].error is not None
        position = "followed by the step shown" if raises else "ending with the step shown"
        rows.add("induction", f"over {proof.k} steps, {position}")
    _add_parameter_values(rows, outcome, cti.values)
    if focused:
        _add_pre_state(rows, outcome.module, cti, cti.fields or ())
    elif (first := _first_claim_with(cti, outcome)) != proof.name:
        rows.add("from", f"the state shown for {first}")
    else:
        _add_pre_state(rows, outcome.module, cti, outcome.module.field_names())
    rows.add_paragraphs("in the proof", cti.remarks)
    if not cti.trace.depth:
        return [rows.text()]
    return [rows.text(), step_table(outcome.module, cti.trace, options, first=1)]


def _first_claim_with(cti: CounterexampleToInduction, outcome: Outcome) -> str:
    """Return the first claim whose proof fails in the same way as in `cti`."""
    return next(
        proof.name
        for proof in outcome.result.proofs
        if (other := proof.counterexample_to_induction)
        and other.trace == cti.trace
        and other.lemma == cti.lemma
    )


def _add_pre_state(
    rows: LabeledRows, module: Module, cti: CounterexampleToInduction, shown: Container[str]
) -> None:
    """Add the values of the `shown` fields in the first state of `cti`, and name the others."""
    assignments: list[str] = []
    omitted: list[str] = []
    for name, value in zip(module.field_names(), cti.trace.steps[0].state or (), strict=False):
        if name not in shown:
            omitted.append(_lemma_term(name))
            continue
        with RecordDisplay({}, names_all=True).applied():  # A lemma may need any field.
            text = format_value(value)
        if "stopped" in text and any(layout.name == name for layout in module.processes):
            text += ' (a process is `at("stopped")` only after `stop()` or cancellation)'
        assignments.append(f"{_lemma_term(name)} = {text}")
    rows.add_paragraphs("from", assignments)
    if omitted:
        names = ", ".join(omitted)
        rows.add_wrapped("omitted", f"{names}: not used by this step or claim (see `--full`)")


def _awaited_lemma(outcome: Outcome, proof: ClaimProof) -> str | None:
    """Return the lemma whose failure is that of a claim too, if the report has that lemma."""
    cti = proof.counterexample_to_induction
    return cti.lemma if cti and cti.lemma and outcome.result.proof(cti.lemma) else None


def _add_parameter_values(rows: LabeledRows, outcome: Outcome, values: Binding) -> None:
    """Add a counterexample's parameters, if any, and how to exclude unexpectedly negative ones."""
    rows.add_wrapped("model", format_binding(values))
    declared = negative_parameters(outcome.module.parameters)
    advised = [bound.constant for bound in _claims_by_missing_bound(outcome)]  # in the footer
    for name in negative_parameters(values):
        if name in declared + advised:
            continue
        is_quota = isinstance(dict(values)[name], tuple)
        test = f"all(n >= 0 for n in {name}.values())" if is_quota else f"{name} >= 0"
        _add_assumption(rows, LowerBound(name, 0), test)


def _lemma_term(field: str) -> str:
    """Return the name by which a lemma reads a field."""
    history, _, name = field.rpartition(".")
    return f"{history}.delivered_before" if history and name == "delivery_pairs" else field


def cti_text(
    outcome: Outcome, claim_result: verdicts.PropertyResult, cti: CounterexampleToInduction
) -> str:
    """Describe a counterexample to induction, and whether its pre-state is reachable."""
    match claim_result.kind:
        case _ if cti.forgetful_loop is not None:
            return (
                f"the loop in line {cti.forgetful_loop} is split into steps, which take its local "
                "list or set to be arbitrary; let the loop only add to sets that it does not "
                "read, or keep the items in a field and take them out in a `while`"
            )
        case _ if cti.lemma is not None:
            text = f"it depends on `{cti.lemma}`, which this step does not preserve"
        case ClaimKind.TEMPORAL if proof := outcome.result.proof(claim_result.name):
            return proof.solver_message
        case _ if not cti.trace.depth:
            return "the proof fails in this state, which no run of the spec is known to reach"
        case ClaimKind.EVALUATION if cti.trace.steps[-1].error is not None:
            text = "this step raises an exception or produces an out-of-bounds value"
        case ClaimKind.EVALUATION:
            text = "the next state is out of bounds, or an action raises an exception in it"
        case kind if kind.is_step_invariant:
            text = "counterexample to induction: this step violates the claim"
        case _:
            text = (
                "counterexample to induction: the claim is true before this step and false after it"
            )
    if cti.excluded_by is not None:
        return f"{text}; `{cti.excluded_by}` excludes the pre-state, but the proof is incomplete"
    match cti.is_reachable:
        case True if any(claim.kind is ClaimKind.CONSTRAINT for claim in outcome.module.claims):
            return f"{text}; the pre-state is reachable, but the constraint may exclude it"
        case True if outcome.result.unknowns:  # the step may exist only in the proof
            return f"{text}; the pre-state is reachable"
        case True:
            culprit = "lemma" if cti.lemma else "claim"
            return f"{text}; the pre-state is reachable, so the {culprit} is false"
        case False:
            return f"{text}; the pre-state is unreachable; add a lemma that excludes it"
        case None:
            return f"{text}; it is unknown whether the pre-state is reachable"


def _within_text(proof: ClaimProof | Certificate | None) -> str:
    names = proof.reachable_set.within if proof and proof.reachable_set else ()
    return f" within {' and '.join(names)}" if names else ""


def _add_proved_claim(
    rows: LabeledRows,
    outcome: Outcome,
    claim_result: verdicts.PropertyResult,
    proof: ClaimProof | None,
) -> None:
    text = claim_result.name + _within_text(proof)
    if claim_result.kind is ClaimKind.EVALUATION:
        text += ": no exceptions or out-of-bounds values"
    rows.headline("proved", text, phrases.claim_location(outcome, claim_result), Style.GOOD)
    if proof is None:
        return
    if proof.k is not None and proof.k > 1:
        rows.add("", f"by induction over {proof.k} steps")
    methods = {lemma.condition: lemma.name for lemma in outcome.result.lemmas}
    rows.add_wrapped(
        "  lemmas", ", ".join(methods[part] for part in proof.inferred_invariant if part in methods)
    )
    rows.add_lines(
        "  invariant", [part for part in proof.inferred_invariant if part not in methods]
    )
    for necessity in proof.assumption_necessity:
        if necessity.is_needed:
            rows.add_wrapped("  needs", required_assumption_text(necessity))
    for label, is_needed in (("  unused", False), ("  unknown", None)):
        texts = [need.text for need in proof.assumption_necessity if need.is_needed is is_needed]
        rows.add_wrapped(label, ", ".join(texts))


def required_assumption_text(need: AssumptionNecessity) -> str:
    """Describe an assumption that a proof needs, and the counterexample without it."""
    counterexample = need.counterexample
    if counterexample is None and need.is_cut_short:
        return f"{need.text} (needed by this proof; the search without it reached a limit)"
    if counterexample is None:
        return f"{need.text} (needed by this proof; no counterexample found without it)"
    instead = "without it" if counterexample.instead is None else f"with {counterexample.instead}"
    steps = phrases.steps_text(counterexample.trace.depth)
    return (
        f"{need.text}: {instead}, {format_binding(counterexample.values)} "
        f"has a counterexample of {steps}"
    )


def _add_inconclusive(
    rows: LabeledRows, outcome: Outcome, proofs: Mapping[str, ClaimProof]
) -> None:
    """Add the inconclusive claims, grouped by reason."""
    reasons: dict[str, list[str]] = {}
    for result in outcome.result.properties:
        if isinstance(result.verdict, verdicts.Inconclusive):
            proof = proofs.get(result.name, ClaimProof(result.name))
            description = proof.solver_message
            why = _proof_reason_text(result.verdict.reason)
            causes = filter(None, (description, _missing_lemma_text(outcome, proof)))
            why += "".join(f" ({cause})" for cause in causes)
            if result.kind is ClaimKind.TEMPORAL and description:
                why = description
            if lemma := _awaited_lemma(outcome, proof):
                why = f"waits for `{lemma}`"
            reasons.setdefault(why, []).append(result.name)
    for why, names in reasons.items():
        rows.add_wrapped("inconclusive", f"{', '.join(names)}: {why}", Style.OPEN)


def _missing_lemma_text(outcome: Outcome, proof: ClaimProof) -> str:
    """Return the step at which a claim needs a lemma for every size, if that is its obstacle."""
    if proof.missing_bounds or not outcome.result.unknowns:
        return ""
    cti = proof.counterexample_to_induction
    if cti is None or any((cti.is_reachable, cti.excluded_by, cti.forgetful_loop)):
        return ""
    if (action := cti.trace.steps[-1].action) is None:
        return ""
    step = outcome.module.action_title(action)
    return f"a lemma is missing for the step `{step}`, unless the claim is false"


def _proof_reason_text(reason: verdicts.Reason) -> str:
    if reason is verdicts.Reason.EVALUATION:
        return "it raises an exception, or there are no states to check (see `evaluation`)"
    return phrases.inconclusive_reason_text(reason)


def _add_lemmas(rows: LabeledRows, outcome: Outcome, proved: list[str]) -> None:
    """Add the lemmas that were proved or used, including the built-in ones."""
    used = {name for proof in outcome.result.proofs for name in proof.lemmas}
    claimed = {claim.name for claim in outcome.result.properties} - {*proved}
    helped = {*proved, *used} - claimed
    texts = [", ".join(claim.name for claim in outcome.module.claims if claim.name in helped)]
    if any(name.startswith(BOUNDS_LEMMA_PREFIX) for name in used):
        texts.append("integer bounds (built-in)")
    if any(name.startswith(TOTALITY_LEMMA_PREFIX) for name in used):
        texts.append("dict totality (built-in)")
    rows.add_wrapped("lemmas", "; ".join(filter(None, texts)))


def recheck_report(
    result: verdicts.RecheckResult, options: RenderOptions, *, brief: bool = False
) -> str:
    """Return the report, without a trailing newline; `brief` omits the rechecked claims."""
    rows, certificate = LabeledRows(options), result.certificate
    steps = {name: induction.k for induction in certificate.inductions for name in induction.claims}
    # A certificate names its lemmas freely, so they must not look like claims of the spec.
    inferred = [name for name in result.claims if name in dict(certificate.lemmas)]
    result = replace(result, claims=tuple(name for name in result.claims if name not in inferred))
    if not brief:
        for name in result.claims:
            how = f"by induction over {phrases.steps_text(steps[name])}"
            if certificate.reachable_set is not None:
                how = "from the reachable set"
            if certificate.liveness and name in certificate.liveness.claims:
                how = "by termination"
            rows.headline("rechecked", name + _within_text(certificate), how, Style.GOOD)
    if inferred and not brief:
        rows.add_wrapped("lemmas", f"from the certificate, also rechecked: {', '.join(inferred)}")
    if (undecided := result.undecided) is not None:
        what = ", ".join(undecided.claims) or "everything"
        why = phrases.inconclusive_reason_text(undecided.reason)
        text = f"{what}: {why} ({undecided.solver_message})"
        rows.add_wrapped("inconclusive", text, Style.OPEN)
    else:
        rows.add_wrapped("invariant", phrases.reachable_set_text([certificate]))
    if certificate.not_proved:
        rows.add_wrapped("not in it", ", ".join(certificate.not_proved))
    rows.add("spec", certificate.spec)
    rows.add_wrapped("model", phrases.scope_text(result.scope))
    rows.add_paragraphs("scope", result.abstractions)
    if result.unchecked_axioms:
        rows.add_wrapped("axioms", phrases.unchecked_axioms_text(result.unchecked_axioms))
    rows.add_wrapped("sum", _summary_line(result))
    return rows.text() if brief else f"{rows.text()}\n\n{recheck_result(result).render(options)}"


def _summary_line(result: verdicts.RecheckResult) -> str:
    claims = phrases.count_text(len(result.claims), "claim")
    total = sum(len(induction.obligations) for induction in result.certificate.inductions)
    total += len(result.certificate.sizes)
    if result.undecided is None:
        return f"{claims}; each of {total} obligations is as the proof needs it"
    return f"{claims}; {result.answered} of {total} obligations are as the proof needs them"
