"""One-line text fragments shared by reports: model, location, length, commands, descriptions."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.ir.types import SortType
from modelcheck.ir.values import MapValue, Record, Value, format_value
from modelcheck.results.verdict import (
    DeadMessages,
    Inconclusive,
    Method,
    ParameterRange,
    PropertyResult,
    Reason,
    Result,
    Scope,
    Violated,
)
from modelcheck.semantics.shifts import cycle_shift
from modelcheck.semantics.trace import Binding, Trace, format_binding
from modelcheck.source.quoting import escape_controls, quote_names, shell_quote
from modelcheck.source.span import Span

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.ir.stmt import Function
    from modelcheck.results.outcome import Outcome
    from modelcheck.results.proof import Certificate, ClaimProof


NOT_VIOLATED_YET: Final = "not violated in the states before the error"
"""Stands for `holds` where `cut_off_text` has something to say."""

_LONG_HUNT_S: Final = 30
"""A longer hunt might not be repeated within the default time limit."""

_REASON_TEXTS: Final = {
    Reason.TIME: "time limit reached",
    Reason.STATES: "state limit reached",
    Reason.DEPTH: "depth limit reached",
    Reason.MEMORY: "memory limit reached",
    Reason.INTERRUPTED: "interrupted",
    Reason.CONSTRAINT: "states outside the constraint were not explored",
    Reason.SIMULATION: "simulation is not exhaustive",
    Reason.HUNT: "no violation found, but a hunt is not exhaustive",
    Reason.REPLAY: "a replay tests only one trace",
    Reason.NOT_HUNTED: "not tested by a hunt",
    Reason.MERGED: "no violation found, but merged paths may hide one",
    Reason.NOT_BY_PATHS: "not checked, as the states hold suspended code",
    Reason.DROPPED: "could see a message that --drop-dead-messages drops",
    Reason.ASSUMPTION: "an assumption is false",
    Reason.STOPPED: "stopped at the first violation",
    Reason.EVALUATION: "raises an exception in some state (see `evaluation`)",
    Reason.UNKNOWN: "no proof or counterexample found",
    Reason.INDUCTION: "not inductive",
    Reason.NOT_ENCODABLE: "cannot be encoded in SMT",
    Reason.NOT_SHARDED: "cannot be checked with --store or --cluster",
    Reason.UNTRACKED: "needs a single monotonic parameter, compared at constant distances",
    Reason.NODE_LOST: "a node of the cluster was lost",
    Reason.CROSS_CHECK: "the cross-check with plain CPython failed",
}


def violation_title(claim_result: PropertyResult) -> str:
    """Return the claim's name; for an evaluation error, also the claim that raised it."""
    verdict = claim_result.verdict
    raiser = verdict.raising_claim if isinstance(verdict, Violated) else None
    return claim_result.name if raiser is None else f"{claim_result.name} of {raiser}"


def claim_location(outcome: Outcome, claim_result: PropertyResult) -> str:
    """Return `path:line` of the claim or of the action that failed; "" if there is none."""
    spans = outcome.module.claim_spans()
    name = claim_result.name
    if isinstance(claim_result.verdict, Violated) and claim_result.kind is ClaimKind.EVALUATION:
        spans["evaluation"] = failed_step_span(outcome.module, claim_result.verdict)
        name = claim_result.verdict.raising_claim or name
    span = spans.get(name)
    return location_text(span) if span is not None and span.line else ""


def location_text(span: Span) -> str:
    return f"{escape_controls(span.path)}:{span.line}"


def located_action(module: Module, name: str) -> str:
    """Return an action's name; for the step of a process, its label and line."""
    instance = module.resumed(name)
    return module.action_title(name) + (f" ({instance.short_location})" if instance else "")


def failed_step_span(module: Module, error: Violated) -> Span:
    """Return the span of the action that raised; for a bundled one, the line of its callback."""
    steps = error.trace.steps
    last = steps[-1].action
    if last and (resumed := module.resumed(last, steps[-1].arguments, steps[-2].state)):
        sites = resumed.place.sites  # The message cites a line in the file of the process.
        path, line = [site for site in sites if site[0] == sites[0][0]][-1]
        return Span(path, line, 1, line, 1)
    span = module.init.span if last is None else module.action(last).function.span
    cited = re.search(r"\(line (\d+)\)$", error.message or "")
    if cited is None or error.raising_claim or not span.path.startswith("modelcheck/"):
        return span
    return Span(module.init.span.path, int(cited[1]), 1, int(cited[1]), 1)


def model_text(outcome: Outcome) -> str:
    """Describe the model at its declared sizes, which is the one that a search explores."""
    return scope_text(Scope(outcome.module.model_values(), outcome.result.assumptions))


def scope_text(scope: Scope) -> str:
    """Return the `model` row: what is symbolic, what is fixed, and the assumptions.

    For example, `every N; fixed F=1; assuming N == 2 * F + 1; so only N=3`.
    """
    values = values_text(scope.fixed)
    checked = (f"{each.name} {'holds' if each.holds else 'is false'}" for each in scope.checked)
    parts = (
        ("every ", ", ".join(scope.integers)),
        ("every size of ", ", ".join(scope.sorts)),
        ("fixed ", values) if scope.is_symbolic else ("", values or "no parameters"),
        ("assumption ", ", ".join(checked)),
        ("assuming ", ", ".join(scope.assumed)),
        ("so only ", ", ".join(map(_range_text, scope.ranges))),
    )
    text = "; ".join(prefix + items for prefix, items in parts if items)
    return text if scope.checked or scope.assumed else f"{text}; no assumptions"


def _range_text(bounds: ParameterRange) -> str:
    name, least, greatest = bounds
    if least is None:
        return f"{name} <= {greatest}"
    return f"{name}={least}" if least == greatest else f"{least} <= {name} <= {greatest}"


def for_all_argument(module: Module) -> str:
    """Return every sort that `--for-all` can name, as in `Node,Value`: those of the spec's file."""
    # The size of another file's sort is listed as `module.Sort`.
    listed = dict(module.model_values()).keys()
    imported = {name.rpartition(".")[2] for name in listed} - listed
    sorts = (named.type.name for named in module.named if isinstance(named.type, SortType))
    return ",".join(dict.fromkeys(name for name in sorts if name not in imported))


def parameters_text(module: Module) -> str:
    """Return the sizes and constants that the states depend on, as in `N=3  Client=2`."""
    return values_text(module.model_values())


def values_text(values: Binding) -> str:
    """Format parameters as they are typed after `-p`."""
    return "  ".join(f"{name}={_format_parameter(value)}" for name, value in values)


def _format_parameter(value: Value) -> str:
    """Format a value as it is typed after `-p NAME=`."""
    match value:
        case tuple():
            return ",".join(map(_format_parameter, value)) + ("," if len(value) == 1 else "")
        case MapValue(items):
            return ",".join(_format_parameter(item) for _, item in items)
        case Record(values=parts):
            return f"({','.join(map(_format_parameter, parts))})"
        case _:
            return format_value(value)


def trace_length_text(outcome: Outcome, trace: Trace) -> str:
    """Describe a trace's length, and whether it is a shortest or a random one."""
    if not trace.depth:
        return "an initial state"
    steps = steps_text(trace.depth)
    if outcome.result.method is Method.REPLAY:
        return f"{steps} (replayed trace)"
    if note := hunted_text(outcome, trace):
        return f"{steps}{note}"
    if outcome.result.has_path_states:  # A wrong merge may hide a shorter one.
        return f"{steps} (shortest found)"
    if outcome.result.dead_messages is not None and not outcome.result.is_refuted:
        return f"{steps} (may not be the shortest)"
    random = outcome.result.method is Method.SIMULATION or outcome.result.is_refuted
    return f"{steps} (random trace)" if random else f"{steps} (shortest trace)"


def hunted_text(outcome: Outcome, trace: Trace) -> str:
    """Return what follows the length of a trace that a hunt has found, and else nothing."""
    violations = outcome.result.violated.values()
    is_hunted = outcome.result.method is Method.HUNT or any(
        violation.hunt_seed is not None and violation.trace == trace for violation in violations
    )
    if not is_hunted:
        return ""
    was_cut_short = (
        outcome.result.method is not Method.HUNT and outcome.result.stopped is Reason.STOPPED
    )
    advice = (
        "; use --no-hunt to find that" if was_cut_short and not outcome.result.dead_messages else ""
    )
    return f" (from a hunt: may not be the shortest{advice})"


def reduction_text(dropped: DeadMessages) -> str:
    """Say that the counts are reduced, and in which fields."""
    return f"reduced: dead messages were dropped from {quote_names(dropped.networks)}"


def states_text(result: Result) -> str:
    """Return the number of distinct states, and whether dropping messages has reduced it."""
    reduced = " (dead messages dropped)" if result.dead_messages else ""
    return count_text(result.statistics.distinct, "state") + reduced


def inconclusive_reason_text(reason: Reason) -> str:
    return _REASON_TEXTS[reason]


def inconclusive_text(verdict: Inconclusive) -> str:
    """Return why a claim is undecided, and that a violation of it was found, if one was."""
    why = inconclusive_reason_text(verdict.reason)
    if verdict.unconfirmed_depth is None:
        return why
    steps = steps_text(verdict.unconfirmed_depth)
    return f"a violation was found after {steps}, but not replayed: {why}"


def unconfirmed_texts(outcome: Outcome) -> dict[str, str]:
    """Return a line for each claim whose violation was found, but not replayed."""
    unconfirmed = outcome.result.unconfirmed
    return {name: f"{name}: {inconclusive_text(verdict)}" for name, verdict in unconfirmed.items()}


def cycle_shift_text(module: Module, trace: Trace, start: int | None) -> str:
    """Return " with every Round 2 higher" for a lasso whose cycle rises, and else nothing."""
    if start is None:
        return ""
    rises = cycle_shift(module, trace, start)
    parts = [f"every {sort.name} {rise} higher" for sort, rise in rises.items()]
    return f" with {' and '.join(parts)}" if parts else ""


def binding_lead(binding: Binding) -> str:
    """Return `with a = Receiver1, ` to start a sentence; "" for an empty binding."""
    return f"with {format_binding(binding)}, " if binding else ""


def steps_text(number: int) -> str:
    return "1 step" if number == 1 else f"{number} steps"


def reached_text(witness: Trace, hits: int | None) -> str:
    """Say after how many steps a cover was reached, and how often if that was counted."""
    steps = steps_text(witness.depth)
    return f"after {steps}" if hits is None else f"after {steps}; {count_text(hits, 'hit')}"


def state_text(step: int) -> str:
    return f"the state after step {step}" if step else "the initial state"


def count_text(number: int, noun: str) -> str:
    """Return `1 state` or `1,024 states`."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def debug_command_lines(outcome: Outcome, name: str, step: int) -> list[str]:
    """Return the shell command that debugs this trace, after any preparation it needs."""
    selector = f"--property {name} --step {step}"
    result, violation = outcome.result, outcome.result.violated.get(name)
    # A hunt that a limit has ended, or that went on to other claims, may not be repeatable.
    if result.method is Method.HUNT and result.stopped is Reason.STOPPED and violation:
        time = " --time 1h" if outcome.seconds.total > _LONG_HUNT_S else ""
        engine = (
            " --engine python" if result.engine == "python" and not outcome.not_compiled else ""
        )
        seed = f" --seed {result.seed}" if result.seed else ""
        return [f"mc debug {model_arguments(outcome)} --hunt{seed}{engine}{time} {selector}"]
    if not _is_reproducible(outcome) or (violation and violation.hunt_seed is not None):
        saved = "save the trace with `--report json -o run.json`, then run:"
        return [saved, f"mc debug {shell_quote(outcome.spec)} --trace run.json {selector}"]
    return [f"mc debug {command_arguments(outcome)} {selector}"]


def cover_command_lines(outcome: Outcome, names: Sequence[str]) -> list[str]:
    """Return a hint on how to see the traces to the covers `names`, which must not be empty."""
    first, *others = names
    if not _is_reproducible(outcome):
        return [f"add `--property {first}` to see that cover's trace"]
    call = check_command(outcome, first)
    return [call, "(pass another cover's name to see its trace)"] if others else [call]


def check_command(outcome: Outcome, name: str) -> str:
    """Return the `mc check` command that repeats the search for the claim or cover `name`."""
    command = f"mc check {command_arguments(outcome)} --property {name}"
    return with_regardless(command, outcome.result)


def with_regardless(command: str, result: Result) -> str:
    """Add `--regardless` to an `mc check` command if a false assumption would skip its search.

    `mc debug` ignores assumptions, and has no such option.
    """
    if all(assumption.holds for assumption in result.assumptions):
        return command
    return f"{command} --regardless"


def cut_off_text(outcome: Outcome) -> str | None:
    """Say what a step that raises has hidden from the search, if the evaluation error is one."""
    result = outcome.result
    errors = (claim.verdict for claim in result.properties if claim.kind is ClaimKind.EVALUATION)
    step = next((error.trace.steps[-1] for error in errors if isinstance(error, Violated)), None)
    if step is None or step.error is None or result.method is Method.HUNT:
        return None
    if step.action is None:
        return "`@init` raises, so the states that would follow were not searched"
    title = outcome.module.action_title(step.action)
    is_always = any(action.name == step.action and not action.taken for action in result.actions)
    raises = (
        "always raises" if is_always and result.method.counts_states else "raises in some states"
    )
    return f"`{title}` {raises}, so the states that would follow were not searched"


def _is_reproducible(outcome: Outcome) -> bool:
    """Return whether an exhaustive search would find the same trace."""
    return outcome.result.method not in {
        Method.SIMULATION,
        Method.HUNT,
        Method.BOUNDED,
        Method.REPLAY,
    }


def model_arguments(outcome: Outcome) -> str:
    """Return the shell-quoted spec and its parameters."""
    options = "".join(f" -p {shell_quote(f'{key}={value}')}" for key, value in outcome.parameters)
    return f"{shell_quote(outcome.spec)}{options}"


def command_arguments(outcome: Outcome) -> str:
    """Return the shell-quoted spec and the options that reproduce the search."""
    if outcome.result.dead_messages is not None:
        return f"{model_arguments(outcome)} --drop-dead-messages"
    sorts = (named.type for named in outcome.module.named)
    # With symmetry reduction, the search may find a different trace of the same length.
    if outcome.result.symmetry.group_order == 1 and any(
        isinstance(sort, SortType) and sort.symmetric for sort in sorts
    ):
        return f"{model_arguments(outcome)} --symmetry off"
    return model_arguments(outcome)


def first_paragraph(doc: str) -> str:
    """Return the first paragraph of a docstring, on one line."""
    return " ".join(re.split(r"\n\s*\n", doc.strip(), maxsplit=1)[0].split())


def docstring_summary(function: Function | None) -> str:
    """Return the first paragraph of the function's docstring, or "" if there is none."""
    return "" if function is None else first_paragraph(function.doc)


def claim_docstring(module: Module, name: str) -> str:
    """Return the escaped docstring summary of a claim or cover; "" for a refinement mapping."""
    if any(name == refinement.name for refinement in module.refinements):
        return ""
    return escape_controls(docstring_summary(module.evaluated_claims().get(name)))


def claim_description(outcome: Outcome, claim_result: PropertyResult) -> str:
    """Return one sentence that describes the claim, built-in or not."""
    description = docstring_summary(outcome.module.evaluated_claims().get(claim_result.name))
    match claim_result.kind:
        case ClaimKind.DEADLOCK:
            return "Deadlock: no action is enabled."
        case ClaimKind.STUCK:
            return "No instance of a process is blocked forever."
        case ClaimKind.EVALUATION:
            return "Evaluation error: an action or a claim fails to evaluate."
        case ClaimKind.REFINEMENT:
            abstract = outcome.module.refinement(claim_result.name).abstract
            return f"Every step maps to a step of {abstract.name} or to a stuttering step."
        case _:
            return description or claim_result.name


def unchecked_axioms_text(steps: tuple[str, ...]) -> str:
    """Say that a proof assumes the side axioms of these steps to be consistent."""
    names = ", ".join(f"`{step}`" for step in steps)
    return f"the consistency check of the encoding's side axioms gave up for {names}"


def reachable_set_text(proofs: Sequence[ClaimProof | Certificate]) -> str:
    """Describe the scope of the proofs from the reachable set; return "" if there are none."""
    for reachable in filter(None, (proof.reachable_set for proof in proofs)):
        states = f"{reachable.states:,} reachable state{'s' * (reachable.states != 1)}"
        within = f" within {' and '.join(reachable.within)}" if reachable.within else ""
        scope = "proved at this size only, without readable lemmas"
        check = "`mc check` without constraints" if reachable.ignores_constraints else "`mc check`"
        return f"the {states}{within}: {scope}; this covers the same states as {check}"
    return ""
