"""JSON report for a checked spec, in the `modelcheck/1` schema.

The same input gives the same bytes, `seconds`, `sharding` and `restart` aside.
"""

from __future__ import annotations

from dataclasses import asdict
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.values import frame_locals
from modelcheck.report import notes
from modelcheck.report.explanations.vacuity import vacuity_json, vacuity_trace
from modelcheck.report.json_diagnostics import diagnostic_json, json_line
from modelcheck.report.json_values import Json, encode
from modelcheck.report.traces.choice_labels import ChoiceLabeler
from modelcheck.results import verdict as verdicts
from modelcheck.semantics.shifts import cycle_shift
from modelcheck.source.explanation_faults import optional_explanation

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.ir.module import Module, Typed
    from modelcheck.ir.processes import Instance
    from modelcheck.results.outcome import ExpectedViolations, Outcome
    from modelcheck.results.proof import AssumptionNecessity
    from modelcheck.results.state_analysis import DisabledAction
    from modelcheck.results.vacuity import VacuousPass
    from modelcheck.results.verdict import Result
    from modelcheck.semantics.loop_activity import Turn, Wait
    from modelcheck.semantics.trace import Binding, CallStack, Event, Raised, State, Step, Trace

SCHEMA = "modelcheck/1"


def timed_report(members: dict[str, Json], seconds: float) -> str:
    """Return a report as one line of JSON: the schema, `members`, and the total time."""
    return json_line({"schema": SCHEMA, **members, "seconds": {"total": round(seconds, 3)}})


def json_report(outcome: Outcome) -> str:
    """Return the report as one line of JSON, without a trailing newline."""
    return json_line(report_object(outcome))


def report_object(outcome: Outcome) -> dict[str, Json]:
    """Return the report as a JSON object. Keys may be added, but are never renamed."""
    result, module = outcome.result, outcome.module
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "spec": outcome.spec,
        "spec_hash": outcome.spec_hash,
        "model": outcome.model,
        "parameters": binding_json(module.parameters),
        "verdict": outcome.verdict.value,
        "reason": outcome.reason,
        "exit_code": outcome.exit_code,
        "engine": outcome.engine,
        "method": result.method.value,
        "complete": result.complete,
        "distinct": result.statistics.distinct if result.method.counts_states else None,
        "generated": result.statistics.generated if result.method.counts_states else None,
        "depth": result.statistics.depth,
        "symmetry": _symmetry_json(result.symmetry),
        "properties": [
            _property_json(claim, module, is_reduced=result.dead_messages is not None)
            | _proof_json(claim.name, result, module)
            for claim in (*result.properties, *outcome.skipped_lemmas)
        ],
        "covers": [_cover_json(cover, module) for cover in result.covers],
        "actions": _action_counts_json(result.actions, module),
        "assumptions": [
            {"name": assumption.name, "holds": assumption.holds}
            for assumption in result.assumptions
        ],
    }
    if module.fixed:
        report["constants"] = binding_json(module.fixed)
    report |= _optional_report_keys(result, outcome.declared)
    if result.untested or (result.complete and result.method is verdicts.Method.EXHAUSTIVE):
        report["untested"] = [_untested_json(untested, outcome) for untested in result.untested]
    if outcome.history_notes:
        report["history_notes"] = [
            {"kind": note.kind, "guarantees": list(note.guarantees), "text": note.text}
            for note in outcome.history_notes
        ]
    if (note := notes.python_tier_note(outcome)) is not None:
        report["not_compiled"] = [diagnostic_json(reason) for reason in outcome.not_compiled]
        report["skipped_checks"] = [*note.skipped_checks]
    elif result.is_accelerated or (not module.has_bodies and result.engine == "native"):
        report["skipped_checks"] = [*notes.skipped_checks(outcome)]
    if result.has_untried_orders:
        report["untried_orders"] = True
    report |= notes.cut_short_json(result)
    report |= notes.slowdowns_json(result) | notes.sharding_json(result.sharding)
    report |= notes.cross_check_json(result.cross_check)
    if (restart := result.restart) is not None:
        report["restart"] = {"distinct": restart.distinct, "abandoned": restart.abandoned}
    if result.dead_code:
        report["never_ran"] = [*notes.dead_code_json(result)]
    if outcome.internal_errors:
        report["internal_errors"] = [*outcome.internal_errors]
    if result.walks:
        report["traces"] = [trace_json(walk, module) for walk in result.walks]
    if outcome.not_proved:
        report["not_proved"] = list(outcome.not_proved)
    if result.unchecked_axioms:
        report["unchecked_axioms"] = list(result.unchecked_axioms)
    report |= _scope_json(result.scope)
    if result.abstractions:
        report["abstractions"] = list(result.abstractions)
    if result.lemmas:
        report["found_lemmas"] = [
            {
                "name": lemma.name,
                "method": lemma.method,
                "condition": lemma.condition,
                "claim": lemma.claim,
                "action": lemma.action,
                **({"imports": list(lemma.imports)} if lemma.imports else {}),
            }
            for lemma in result.lemmas
        ]
    report["seconds"] = {
        "compile": round(outcome.seconds.compile, 3),
        "explore": round(outcome.seconds.explore, 3),
        "total": round(outcome.seconds.total, 3),
    }
    return report


def _scope_json(scope: verdicts.Scope | None) -> dict[str, Json]:
    if scope is None or not scope.is_symbolic:
        return {}
    return {
        "scope": {
            "for_all": [*scope.integers, *scope.sorts],
            "fixed": binding_json(scope.fixed),
            "assumptions": list(scope.assumed),
            "ranges": [
                {"name": name, "min": least, "max": greatest}
                for name, least, greatest in scope.ranges
            ],
            "initial_states_proved": bool(scope.always_starts),
        }
    }


def _untested_json(untested: VacuousPass, outcome: Outcome) -> Json:
    entry, trace = vacuity_json(untested, outcome.module, outcome.sources), vacuity_trace(untested)
    return entry if trace is None else entry | {"trace": trace_json(trace, outcome.module)}  # pyright: ignore[reportReturnType]


def _action_counts_json(counts: Iterable[verdicts.ActionCount], module: Module) -> list[Json]:
    faults = {action.name for action in module.actions if action.fault}
    marks: dict[bool, dict[str, Json]] = {True: {"fault": True}, False: {}}
    return [
        {"name": count.name, "taken": count.taken} | marks[count.name in faults] for count in counts
    ]


def dead_messages_json(dropped: verdicts.DeadMessages | None) -> dict[str, Json]:
    """Return the key `dead_messages`, if the search has dropped those."""
    if dropped is None:
        return {}
    return {
        "dead_messages": {
            "networks": [*dropped.networks],
            "rounds": dropped.rounds,
            "symmetry_lost": dropped.has_lost_symmetry,
        }
    }


def _symmetry_json(symmetry: verdicts.Symmetry) -> Json:
    return {
        "applied": symmetry.group_order > 1,
        "sorts": list(symmetry.sorts),
        "group_order": symmetry.group_order,
    }


def _optional_report_keys(result: Result, declared: ExpectedViolations | None) -> dict[str, Json]:
    extras: dict[str, Json] = {}
    if declared is not None:
        extras["variant"] = {
            "breaks": list(declared.breaks),
            "found": list(declared.found),
            "as_declared": declared.as_declared,
        }
    if result.within:
        extras["within"] = list(result.within)
    if result.excluded_states:
        extras["outside"] = result.excluded_states
    if (profile := result.profile) is not None and profile.is_full:
        extras["profile"] = {
            "levels": [*map(asdict, profile.levels)],
            "sampled": profile.sampled,
            "parts": [*map(asdict, profile.parts)],
            "actions": dict(profile.actions),
            "advice": [*profile.advice],
            "notes": [*profile.notes],
        }
    if result.growth is not None:
        constraint = result.growth.constraint
        extras["growth"] = {
            "fields": list(result.growth.fields),
            "constraint": "\n".join(constraint.method),
            "import": constraint.import_line,
        }
    if result.refinement_coverage:
        extras["refinement"] = _abstract_coverage_json(result.refinement_coverage[0])
    if len(result.refinement_coverage) > 1:
        extras["refinements"] = [*map(_abstract_coverage_json, result.refinement_coverage)]
    if result.liveness_states is not None:
        extras["states_for_runs"] = result.liveness_states
    if result.has_path_states:
        extras["path_states"] = True
        extras["no_violation_found"] = result.is_clean_search_by_paths
    extras |= dead_messages_json(result.dead_messages)
    if result.safe_depth is not None:
        extras["safe_depth"] = result.safe_depth
    if result.method is verdicts.Method.HUNT:
        steps = sum(action.taken for action in result.actions)
        extras["hunt"] = {
            "seed": result.seed,
            "steps": steps,
            "successors": result.statistics.generated,
        }
    if result.lengths:
        extras["lengths"] = [[length, runs] for length, runs in result.lengths]
    return extras


def _property_json(
    claim_result: verdicts.PropertyResult, module: Typed, *, is_reduced: bool = False
) -> dict[str, Json]:
    # The placeholders fix the order of the keys, which later updates keep.
    entry: dict[str, Json] = {
        "name": claim_result.name,
        "kind": claim_result.kind.value,
        "verdict": "",
        "depth": None,
        "binding": {},
        "loop": None,
        "trace": None,
    } | _promise_json(claim_result.name, module)
    match claim_result.verdict:
        case verdicts.Holds(completeness, fair, needs, within):
            word = "holds within" if within else "holds"
            entry |= {"verdict": word, "method": completeness.method.value}
            if fair:
                entry["fair"] = dict[str, Json](fair)
        case verdicts.Inconclusive(reason, _, needs, unconfirmed_depth):
            entry |= {"verdict": "inconclusive", "reason": reason.value}
            if unconfirmed_depth is not None:
                entry["unconfirmed_depth"] = unconfirmed_depth
        case verdicts.Violated(trace, binding, message, raiser, unmatched, loop):
            entry |= {
                "verdict": "violated",
                "depth": trace.depth,
                "binding": binding_json(binding),
                "trace": trace_json(trace, module),
            }
            if message is not None:
                entry["message"] = message
                entry |= _stack_json(claim_result.verdict.stack)
            if claim_result.verdict.hunt_seed is not None or is_reduced:
                entry["shortest"] = False
            entry |= explanation_json(claim_result)
            if blocked := claim_result.verdict.blocked:
                entry["blocked"] = [*map(_blocked_action_json, blocked)]
            if loop is not None:
                entry |= {"loop": loop.start, "fair": [*map(_fairness_witness_json, loop.fair)]}
                if rises := cycle_shift(module, trace, loop.start):
                    entry["shift"] = {sort.name: rise for sort, rise in rises.items()}
                if loop.missing or loop.is_unfixable_by_fairness:
                    entry["missing"] = None if loop.is_unfixable_by_fairness else dict(loop.missing)
                if loop.neglected:
                    entry["unfair"] = [*loop.neglected]
                if loop.is_missing_vacuous:
                    entry["missing_is_vacuous"] = True
            if unmatched is not None:
                abstract = module.refinement(claim_result.name).abstract
                entry |= _refinement_violation_json(unmatched, abstract)
            return entry if raiser is None else entry | {"claim": raiser}
        case _:
            assert_never(claim_result.verdict)
    if needs:
        entry["needs"] = [_required_fairness_json(need, module) for need in needs]
    return entry


def _blocked_action_json(blocked: DisabledAction) -> Json:
    entry: dict[str, Json] = {
        "action": blocked.action,
        "process": blocked.process,
        "arguments": dict[str, Json](blocked.arguments),
    }
    if blocked.instance is not None:
        entry["instance"] = _instance_json(blocked.instance)
    if (awaited := blocked.awaited) is not None:
        entry["waits_for"] = awaited.name
        entry["held_by"] = [{"name": x.name, "step": x.step} for x in awaited.holders]
    if (guard := blocked.guard) is not None:
        entry["guard"] = guard.text
        entry["place"] = f"{guard.path}:{guard.line}"
        entry["clauses"] = [
            {"text": clause.text, "is_true": clause.is_true, "values": clause.values}
            for clause in guard.clauses
        ]
    return entry | {"note": blocked.note} if blocked.note else entry


def _promise_json(name: str, module: Module) -> dict[str, Json]:
    span = module.promises().get(name)
    return {} if span is None else {"place": f"{span.path}:{span.line}"}


def explanation_json(claim_result: verdicts.PropertyResult) -> dict[str, Json]:
    """Encode the explanation of a violated guarantee; the result is empty for other claims."""
    verdict = claim_result.verdict
    if not isinstance(verdict, verdicts.Violated) or verdict.explanation is None:
        return {}
    events: list[Json] = [_event_json(event) for event in verdict.explanation.events]
    return {"explanation": {"text": verdict.explanation.text, "events": events}}


def _event_json(event: Event) -> Json:
    return {
        "step": event.step,
        "index": event.index,
        "history": event.history,
        "name": event.name,
        "process": encode(event.process),
        "arguments": [encode(argument) for argument in event.arguments],
    }


def _fairness_witness_json(witness: verdicts.FairnessWitness) -> Json:
    return {
        "name": witness.name,
        "binding": binding_json(witness.binding),
        "taken": witness.taken,
        "impossible": witness.disabled_after,
        **({"spin": [*map(encode, witness.spin.choices)]} if witness.spin else {}),
    }


def _required_fairness_json(need: verdicts.RequiredFairness, module: Typed) -> Json:
    """Encode a required fairness condition and the counterexample without it."""
    violation = need.counterexample
    return {
        "name": need.name,
        "kind": need.kind,
        "binding": binding_json(violation.binding),
        "loop": violation.loop_start,
        "trace": trace_json(violation.trace, module),
    }


def _proof_json(name: str, result: Result, module: Typed) -> dict[str, Json]:
    """Encode the claim's proof or CTI; the result is empty if no proof was attempted."""
    claim_proof = result.proof(name)
    if claim_proof is None:
        return {}
    cti = claim_proof.counterexample_to_induction
    proof: dict[str, Json] = {"k": claim_proof.k, "lemmas": list(claim_proof.lemmas)}
    if cti is not None:
        proof["counterexample_to_induction"] = {
            "reachable": cti.is_reachable,
            "values": binding_json(cti.values),
            "trace": trace_json(cti.trace, module),
            **({} if cti.lemma is None else {"lemma": cti.lemma}),
            **({"remarks": [*cti.remarks]} if cti.remarks else {}),
        }
    if claim_proof.solver_message:
        proof["says"] = claim_proof.solver_message
    if claim_proof.assumption_necessity:
        proof["assumptions"] = [
            _assumption_necessity_json(need, module) for need in claim_proof.assumption_necessity
        ]
    if (argument := claim_proof.liveness) is not None:
        proof["liveness"] = {
            "ranking": list(argument.ranking),
            "fair": list(argument.fair),
            "ignored_fairness": dict(argument.ignored_fairness),
        }
    if claim_proof.inferred_invariant:
        proof["invariant"] = list(claim_proof.inferred_invariant)
    if claim_proof.reachable_set is not None:
        proof["reachable_states"] = claim_proof.reachable_set.states
    return {"proof": proof}


def _assumption_necessity_json(need: AssumptionNecessity, module: Typed) -> Json:
    entry: dict[str, Json] = {
        "name": need.assumption,
        "condition": need.text,
        "needed": need.is_needed,
    }
    counterexample = need.counterexample
    if counterexample is not None:
        entry["counterexample"] = {
            "instead": counterexample.instead,
            "values": binding_json(counterexample.values),
            "depth": counterexample.trace.depth,
            "trace": trace_json(counterexample.trace, module),
        }
    return entry


def _refinement_violation_json(
    unmatched: verdicts.RefinementViolation, abstract: Module
) -> dict[str, Json]:
    fields = abstract.field_names()
    step: dict[str, Json] = {
        "spec": abstract.name,
        "before": None if unmatched.before is None else _state_json(unmatched.before, fields),
        "after": _state_json(unmatched.after, fields),
        "instead": [
            {"action": name, "states": [_state_json(state, fields) for state in states]}
            for name, states in unmatched.allowed
        ],
    }
    return {"abstract": step}


def _abstract_coverage_json(matched: verdicts.AbstractActionCoverage) -> Json:
    actions = [(name, True) for name in matched.taken] + [(name, False) for name in matched.missed]
    return {
        "name": matched.name,
        "abstract": matched.abstract,
        "actions": [{"name": name, "matched": is_matched} for name, is_matched in actions],
    }


def _cover_json(cover: verdicts.CoverResult, module: Typed) -> Json:
    return {
        "name": cover.name,
        "reached": cover.witness is not None,
        "depth": None if cover.witness is None else cover.witness.depth,
        "binding": binding_json(cover.binding),
        "trace": None if cover.witness is None else trace_json(cover.witness, module),
        **({} if cover.hits is None else {"hits": cover.hits}),
        **_promise_json(cover.name, module),
    }


def trace_json(trace: Trace, module: Typed) -> list[Json]:
    """Encode a trace of `module` as a list of steps."""
    fields = module.field_names()
    steps = [_step_json(number, step, fields) for number, step in enumerate(trace.steps)]
    if module.processes:
        for entry, state, step in zip(steps, (None, *trace.states), trace.steps, strict=False):
            if resumed := module.resumed(step.action, step.arguments, state):
                entry["resumes"] = _instance_json(resumed)
            entry["instances"] = [*map(_instance_json, module.instances(step.state))]
    if any(step.choices for step in trace.steps):
        with optional_explanation("the names of the choices"):
            labeler, earlier = ChoiceLabeler(module), (None, *trace.steps[:-1])
            for entry, before, step in zip(steps, earlier, trace.steps, strict=True):
                chosen = labeler.label_choices(None if before is None else before.state, step)
                if chosen:
                    entry["chosen_for"] = [choice.name for choice in chosen]
    return [*steps]


def _instance_json(instance: Instance) -> Json:
    entry: dict[str, Json] = {
        "process": instance.process.name,
        "id": encode(instance.identifier),
        "label": instance.place.label,
        "place": instance.location or None,
    }
    if instance.frame is not None:
        entry["locals"] = {
            name: encode(value) for name, value in frame_locals(instance.frame).items()
        }
    return entry


def call_json(step: Step) -> dict[str, Json]:
    """Encode the action of a step, with its arguments and choices."""
    return {
        "action": step.action,
        "arguments": binding_json(step.arguments),
        "choices": [encode(choice) for choice in step.choices],
    }


def _step_json(number: int, step: Step, fields: list[str]) -> dict[str, Json]:
    state = None if step.state is None else _state_json(step.state, fields)
    entry: dict[str, Json] = {"step": number, **call_json(step), "state": state}
    if step.events:
        entry["events"] = [_event_json(event) for event in step.events]
    if step.raised:
        entry["raised"] = [*map(_raised_json, step.raised)]
    if step.activity is not None:
        entry["turns"] = [*map(_turn_json, step.activity.turns)]
        entry["tasks"] = {name: _wait_json(wait) for name, wait in step.activity.unfinished}
    return entry if step.error is None else entry | {"error": step.error} | _stack_json(step.stack)


def _stack_json(stack: CallStack) -> dict[str, Json]:
    frames: list[Json] = [{"function": x.function, "file": x.file, "line": x.line} for x in stack]
    return {"stack": frames} if frames else {}


def _turn_json(turn: Turn) -> Json:
    return {
        "kind": turn.kind,
        "name": turn.name or None,
        "from": _wait_json(turn.start),
        "to": _wait_json(turn.end),
        "thrown": turn.thrown,
        "outcome": turn.outcome,
        "exception": turn.exception,
        "effects": [{"verb": x.verb, "task": x.task, "call": x.call} for x in turn.effects],
    }


def _wait_json(wait: Wait | None) -> Json:
    if wait is None:
        return None
    places: list[Json] = [f"{path}:{line}" for path, line in wait.lines]
    return {"places": places, "within": wait.within, "awaits": wait.awaits}


def _raised_json(raised: Raised) -> Json:
    return {
        "exception": raised.exception,
        "place": "{}:{}".format(*raised.place),
        "caught": None if raised.handler is None else "{}:{}".format(*raised.handler),
        **({} if raised.victim is None else {"thrown_into": raised.victim}),
    }


def _state_json(state: State, fields: list[str]) -> Json:
    return {name: encode(value) for name, value in zip(fields, state, strict=True)}


def binding_json(binding: Binding) -> dict[str, Json]:
    return {name: encode(value) for name, value in binding}
