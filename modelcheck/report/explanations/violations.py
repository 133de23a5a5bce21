"""Explain a violation: the binding, the false subexpressions and their values.

with a = Receiver1, b = Receiver2, both are false:
  len(mine) > len(theirs)        1 > 1
  mine == theirs[: len(mine)]    [Message1] == [Message2]

A mutable object is called by its place, as in `for a = nodes[Server1]`, unless the state has an
equal object elsewhere.
"""

from __future__ import annotations

import ast
import textwrap
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final, assert_never

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Arith, Compare, Domain, Expr, Membership
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.stmt import Function
from modelcheck.ir.values import MapValue, Record, Value, format_selector, format_value, is_frame
from modelcheck.report.explanations.disabled_actions import disabled_action_lines
from modelcheck.report.explanations.liveness import explain_liveness_violation
from modelcheck.report.explanations.read_paths import PathSelector, path_values
from modelcheck.report.explanations.source_text import (
    body_lines,
    mentioned_fields,
    mentioned_keys,
    source_text,
    truncate,
)
from modelcheck.report.phrases import binding_lead
from modelcheck.report.terminal import wrap_words
from modelcheck.report.traces.call_stack import stack_lines
from modelcheck.report.traces.record_display import readable_records
from modelcheck.report.traces.state_diff import ABSENT, diff_states
from modelcheck.results.state_analysis import Clause, FalseGuard
from modelcheck.results.verdict import PropertyResult, RefinementViolation, Violated
from modelcheck.semantics import state_measures, truth_explanation
from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.transition_system import claim_holds, enumerate_bindings
from modelcheck.semantics.trace import Binding, State, Trace, format_binding
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import escape_controls
from modelcheck.source.span import SourceFile

_NO_WAY_BACK = "the condition is unreachable from the last state;"
_MAX_CLAUSE_WIDTH = 48
_MAX_UNWRAPPED_CLAUSE_WIDTH = 90
"""The maximum length of a clause where lines need not fit a terminal."""
_MAX_QUOTED_LINES = 10
_MIN_WRAP_WIDTH = 30
_MAX_ARGUMENT_WIDTH = 24
_UNLIMITED_WIDTH = 10_000
"""A width that disables wrapping."""


@readable_records
def explain_violation(
    module: Module, sources: Mapping[str, SourceFile], claim_result: PropertyResult, width: int
) -> list[str]:
    """Return lines that explain a violation, wrapped to `width` where possible."""
    name, verdict = claim_result.name, claim_result.verdict
    if not isinstance(verdict, Violated):
        return []
    if verdict.explanation is not None:
        return wrap_explanation(verdict.explanation.text, width)
    trace, binding, formatter = verdict.trace, verdict.binding, ExplanationFormatter(sources, width)
    match claim_result.kind:
        case kind if kind.is_invariant:
            (claim,) = [claim for claim in module.claims if claim.name == name]
            lines = _explain_invariant(module, formatter, claim, verdict)
            return formatter.align_values(lines)
        case ClaimKind.RECOVERABLE:
            (claim,) = module.recoverable_claims({name})
            return formatter.align_values(_explain_dead_end(module, formatter, claim, verdict))
        case ClaimKind.TEMPORAL if not module.has_bodies:
            head, lead = module.evaluated_claims()[name], f"{binding_lead(binding)}this is false:"
            return formatter.align_values(_quoted_source(head, sources, lead))
        case ClaimKind.TEMPORAL:
            return explain_liveness_violation(module, sources, name, verdict)
        case ClaimKind.REFINEMENT:
            if verdict.unmatched is None:
                return textwrap.wrap(verdict.message or "", width)
            abstract = module.refinement(name).abstract
            return _explain_refinement_failure(abstract, verdict.unmatched, width)
        case ClaimKind.DEADLOCK:
            return _explain_deadlock(module, formatter, verdict)
        case ClaimKind.STUCK:
            return wrap_words(verdict.message or "", width)
        case ClaimKind.EVALUATION:
            message = verdict.message or ""
            if exceeded_bound_advice(module, trace) is not None:
                message = f"bound exceeded: {message}"
            details = formatter.align_values(assertion_lines(verdict.assertion))
            details = details or _explain_claim_error(module, formatter, verdict)
            return wrap_words(message, width) + formatter.align_values(_stack(verdict)) + details
        case _:
            return []


def wrap_explanation(text: str, width: int) -> list[str]:
    """Wrap the sentence about a guarantee, keeping each `(step 1)` on one line."""
    unbreakable = "(step\N{NO-BREAK SPACE}"
    lines = _wrap_words(text.replace("(step ", unbreakable), width)
    return [line.replace(unbreakable, "(step ") for line in lines]


def explain_violation_unwrapped(
    module: Module, sources: Mapping[str, SourceFile], claim_result: PropertyResult
) -> list[Line]:
    """Return `explain_violation` as unwrapped lines, for a renderer that does its own layout.

    The clauses of an invariant are kept separate from their values.
    """
    verdict = claim_result.verdict
    if not isinstance(verdict, Violated):
        return []
    claim = module.find_claim(claim_result.name)
    if claim is not None:
        formatter = ExplanationFormatter(sources, _UNLIMITED_WIDTH, _MAX_UNWRAPPED_CLAUSE_WIDTH)
        if claim.kind is ClaimKind.RECOVERABLE:
            return _explain_dead_end(module, formatter, claim, verdict)
        return _explain_invariant(module, formatter, claim, verdict)
    if verdict.assertion is not None:
        return [
            Line(0, verdict.message or ""),
            *_stack(verdict),
            *assertion_lines(verdict.assertion),
        ]
    lines = explain_violation(module, sources, claim_result, _UNLIMITED_WIDTH)
    if advice := exceeded_bound_advice(module, verdict.trace):
        lines += [
            advice.text,
            *filter(None, advice.constraint.lines() if advice.constraint else ()),
        ]
    if verdict.blocked and not verdict.has_cycle:
        blocked = disabled_action_lines(verdict.blocked, _UNLIMITED_WIDTH)
        lines += ["blocked:", *(f"  {line}" for line in blocked)]
    return [Line(len(line) - len(line.lstrip()), line.strip()) for line in lines]


def explanation_lines(
    explanation: truth_explanation.Explanation, sources: Mapping[str, SourceFile], lead: str
) -> list[Line]:
    """Return an explanation as unwrapped lines, the first of which starts with `lead`."""
    formatter = ExplanationFormatter(sources, _UNLIMITED_WIDTH, _MAX_UNWRAPPED_CLAUSE_WIDTH)
    return formatter.to_lines(explanation, lead)


def assumption_lines(
    module: Module, sources: Mapping[str, SourceFile], name: str, width: int
) -> list[str]:
    """Return lines that explain why the assumption `name` is false."""
    (claim,) = [claim for claim in module.claims_of_kind(ClaimKind.ASSUME) if claim.name == name]
    return _explain_first_false_binding(module, ExplanationFormatter(sources, width), claim, None)


def _explain_invariant(
    module: Module, formatter: ExplanationFormatter, claim: Claim, violated: Violated
) -> list[Line]:
    trace, binding = violated.trace, violated.binding
    last, lead = trace.steps[-1].state, binding_lead(binding)
    old = trace.steps[-2].state if trace.depth and claim.over_steps else None
    if last is None:
        return []
    if not module.has_bodies:
        lead += "this is false:"
        return _explain_from_source(module, formatter.sources, claim, violated, lead, old)
    try:
        explanation = truth_explanation.explain_claim(module, claim, binding, last, old)
    except EvaluationError:
        return []
    places = {*_object_places(module, last)}
    earlier = {*_object_places(module, old or ())} - places
    places |= {(f"old(self).{place}", value) for place, value in earlier}
    return replace(formatter, places=frozenset(places)).to_lines(explanation, lead)


def _explain_dead_end(
    module: Module, formatter: ExplanationFormatter, claim: Claim, violated: Violated
) -> list[Line]:
    """Explain a recoverable claim by what stays false after the trace, as far as that is known."""
    binding, last, future = violated.binding, violated.trace.steps[-1].state, violated.future
    if last is None or future is None:
        lines = _explain_invariant(module, formatter, claim, violated)
        return [Line(0, f"{_NO_WAY_BACK} there,"), *lines]
    if module.has_bodies:
        why, is_lasting = truth_explanation.explain_lasting(
            module, claim, binding, (last, *future.states)
        )
        lines = formatter.to_lines(why, binding_lead(binding))
        if not (is_lasting and future.is_complete):
            caveat = Line(0, "in later states, the reason may differ")
            return [Line(0, f"{_NO_WAY_BACK} there,"), *lines, caveat]
    else:  # The whole method is quoted, so distinguish what it reads.
        lines = _explain_invariant(module, formatter, claim, violated)
        now, *later = (path_values(module, state) for state in (last, *future.states))
        remarks = {
            line.text: " (can still change)"
            if any(values.get(line.text, ABSENT) != now[line.text] for values in later)
            else " (never changes again)" * future.is_complete
            for line in lines
            if line.text in now
        }
        lines = [
            replace(line, values=line.values and line.values + remarks.get(line.text, ""))
            for line in lines
        ]
    return [Line(0, f"{_NO_WAY_BACK} from there on,"), *lines]


def _explain_from_source(
    module: Module,
    sources: Mapping[str, SourceFile],
    claim: Claim,
    violated: Violated | None,
    lead: str,
    old: State | None = None,
) -> list[Line]:
    """Quote a claim that has no IR, and show what it reads. An assumption has no `violated`."""
    values: list[Line] = []
    quoted = _quoted_source(claim.function, sources, lead)
    if violated is not None:
        if violated.clauses:
            quoted += [Line(0, "decided by:"), *_clause_lines(violated.clauses)]
        keys = {
            name: mentioned_keys(name, claim.function, sources, violated.binding)
            for name in mentioned_fields(claim.function, module, sources)
        }
        for owner, state in (("old(self)", old), ("self", violated.trace.steps[-1].state)):
            texts = PathSelector(module, state, violated.names_read).select(keys) if state else {}
            values += [Line(2, owner + path.removeprefix("self"), texts[path]) for path in texts]
    return [*quoted, Line(0, "where:"), *values] if values else quoted


def _quoted_source(function: Function, sources: Mapping[str, SourceFile], lead: str) -> list[Line]:
    lines = body_lines(function, sources)
    if len(lines) > _MAX_QUOTED_LINES:
        lines = [*lines[: _MAX_QUOTED_LINES - 1], "..."]
    if len(lines) == 1:
        lines = [lines[0].removeprefix("return ")]
    quoted = (Line(2 + len(x) - len(x.lstrip()), escape_controls(x.strip())) for x in lines)
    return [Line(0, lead), *quoted]


def _clause_lines(clauses: tuple[Clause, ...]) -> list[Line]:
    return [Line(2, truncate(x.text) + " is true" * x.is_true, x.values) for x in clauses]


def assertion_lines(assertion: FalseGuard | None) -> list[Line]:
    """Return the condition of a failed `assert`, and the values of the clauses that decide it."""
    if assertion is None:
        return []
    clauses = _clause_lines(assertion.clauses)
    if clauses and clauses[0].text == assertion.text:
        return clauses
    return [Line(2, assertion.text), *(replace(line, indent=4) for line in clauses)]


def _stack(violated: Violated) -> list[Line]:
    return [Line(2, line) for line in stack_lines(violated.stack)]


def _explain_claim_error(
    module: Module, formatter: ExplanationFormatter, violated: Violated
) -> list[str]:
    """Show the operation that raises in a claim, with its operands; empty if a step raised."""
    last = violated.trace.steps[-1].state
    claims = [claim for claim in module.claims if claim.name == violated.raising_claim]
    if not claims or last is None:
        return []
    before = violated.trace.steps[-2].state if violated.trace.depth else None
    old = before if claims[0].over_steps else None
    if not module.has_bodies:
        lead = f"{binding_lead(violated.binding)}this raises:"
        lines = _explain_from_source(module, formatter.sources, claims[0], violated, lead, old)
        return formatter.align_values(lines)
    failure = truth_explanation.explain_error(module, claims[0], violated.binding, last, old)
    inner = () if failure is None else failure.names
    names = tuple({**dict(violated.binding), **dict(inner)}.items())
    lead = f"with {format_binding(names)}" if names else ""
    if failure is None:
        return [lead] if lead else []
    return formatter.format_exception(failure, f"{lead}, this raises:" if lead else "this raises:")


def _explain_deadlock(
    module: Module, formatter: ExplanationFormatter, violated: Violated
) -> list[str]:
    last = violated.trace.steps[-1].state
    finals = module.claims_of_kind(ClaimKind.FINAL)
    text = "deadlock: no action is enabled in the last state"
    if any(claim.function.span.is_generated for claim in finals):
        return _wrap_words(f"{text}, and not every process has ended", formatter.width)
    if not finals or last is None:
        return _wrap_words(f"{text} (use @final to allow termination)", formatter.width)
    lines = _wrap_words(f"{text}, and it is not final:", formatter.width)
    for claim in finals:
        lines += [
            f"  {line}" for line in _explain_first_false_binding(module, formatter, claim, violated)
        ]
    return lines


def _explain_first_false_binding(
    module: Module, formatter: ExplanationFormatter, claim: Claim, violated: Violated | None
) -> list[str]:
    """Explain why `claim` is false in the last state, if any, for the first such binding."""
    state = (violated and violated.trace.steps[-1].state) or ()
    if not module.has_bodies:
        lead = f"{claim.name}: this is false:"
        return formatter.align_values(
            _explain_from_source(module, formatter.sources, claim, violated, lead)
        )
    try:
        for binding in enumerate_bindings(claim.function.parameters, Env({}, {})):
            if isinstance(binding, tuple) and not claim_holds(module, claim, binding, state):
                lead = f"{claim.name}{f' with {format_binding(binding)}' if binding else ''}: "
                explanation = truth_explanation.explain_claim(module, claim, binding, state)
                return formatter.align_values(formatter.to_lines(explanation, lead))
    except EvaluationError as error:
        return [f"{claim.name}: {error}"]
    return []


@frozen
class Line:
    """A line of an explanation: a heading, or a clause with its `values`."""

    indent: int
    text: str
    values: str | None = None


@frozen
class ExplanationFormatter:
    """Formats explanation trees as lines."""

    sources: Mapping[str, SourceFile]
    width: int
    max_clause_width: int = _MAX_CLAUSE_WIDTH
    places: frozenset[tuple[str, Value]] = frozenset()

    def _name(self, value: Value) -> str:
        """Return the place of an object, unless an equal one is elsewhere; otherwise the value."""
        places = [place for place, other in self.places if other == value]
        return places[0] if len(places) == 1 else format_value(value)

    def _binding(self, binding: Binding) -> str:
        return ", ".join(f"{name} = {self._name(value)}" for name, value in binding)

    def format_exception(self, failure: truth_explanation.ErrorExplanation, lead: str) -> list[str]:
        """Return `lead`, then the failing operation with the values of its operands."""
        values = [
            format_value(value)
            for operand, value in failure.values
            if not isinstance(operand, Domain)
        ]
        operator = f" {failure.expr.op.value} " if isinstance(failure.expr, Arith) else ", "
        clause = Line(2, truncate(source_text(failure.expr, self.sources)), operator.join(values))
        return self.align_values([Line(0, lead), clause])

    def align_values(self, lines: list[Line]) -> list[str]:
        """Wrap the lines to the width, with all values in one column."""
        column = max((line.indent + len(line.text) for line in lines if line.values), default=0) + 4
        shown: list[str] = []
        for entry in lines:
            if not entry.values:
                shown += _wrap_words(
                    entry.text, self.width, " " * entry.indent, " " * (entry.indent + 4)
                )
                continue
            values = _wrap_words(entry.values, self.width - column)
            text = f"{' ' * entry.indent}{entry.text}"
            shown.append(f"{text:<{column}}{values[0]}")
            shown += [f"{' ' * column}{line}" for line in values[1:]]
        return shown

    def to_lines(
        self, explanation: truth_explanation.Explanation, lead: str, indent: int = 0
    ) -> list[Line]:
        """Return unwrapped lines: a heading that starts with `lead`, then the deciding clauses."""
        match explanation:
            case truth_explanation.Fact():
                line, held = self._clause_line(explanation, indent + 2)
                return [Line(indent, f"{lead}this is {_format_bool(held)}:"), line]
            case truth_explanation.AllOperands(_, held, parts):
                subject = "both are" if len(parts) == 2 else f"all {len(parts)} are"  # noqa: PLR2004
                heading = f"{lead}{subject} {_format_bool(held)}:"
                inner = [
                    line for part in parts for line in self._operand_lines(part, held, indent + 2)
                ]
                return [Line(indent, heading), *inner]
            case truth_explanation.Witness(_, _, names, body):
                binding = f"for {self._binding(names)}, " if names else ""
                return self.to_lines(body, f"{lead}{binding}", indent)
            case truth_explanation.CallExplanation(expr, _, arguments, body):
                arguments_text = _format_arguments([self._name(value) for _, value in arguments])
                return self.to_lines(
                    body, f"{lead}in {expr.function.name}({arguments_text}), ", indent
                )
            case truth_explanation.Elements():
                return self._quantifier_lines(explanation, lead, indent)
            case truth_explanation.Branch():
                return self._branch_lines(explanation, lead, indent)
            case _:
                assert_never(explanation)

    def _operand_lines(
        self, part: truth_explanation.Explanation, held: bool, indent: int
    ) -> list[Line]:
        """Explain one operand; prefix `not` if its value is the opposite of `held`."""
        if not isinstance(part, truth_explanation.Fact):
            return self.to_lines(part, "" if part.truth is held else "not, since ", indent)
        line, is_held = self._clause_line(part, indent)
        if is_held is held:
            return [line]
        # A bare Boolean value would be the negated one, so omit it.
        values = None if line.values in {"True", "False"} else line.values
        return [Line(indent, f"not {line.text}", values)]

    def _quantifier_lines(
        self, elements: truth_explanation.Elements, lead: str, indent: int
    ) -> list[Line]:
        clause = truncate(source_text(elements.expr, self.sources), self.max_clause_width)
        if not elements.shown:
            return [Line(indent, f"{lead}this has no elements:"), Line(indent + 2, clause)]
        heading = f"{lead}this is {_format_bool(elements.truth)}, element by element:"
        lines = [Line(indent, heading), Line(indent + 2, clause)]
        for element in elements.shown:
            lines += self._element_lines(element, elements.truth, indent + 2)
        if elements.more:
            lines.append(Line(indent + 2, f"likewise for {elements.more} more"))
        return lines

    def _element_lines(
        self, element: truth_explanation.ElementExplanation, held: bool, indent: int
    ) -> list[Line]:
        names = f"{self._binding(element.names)}: " if element.names else ""
        if isinstance(element.why, truth_explanation.Fact):
            line, is_held = self._clause_line(element.why, indent)
            if is_held is held:
                return [Line(indent, f"{names}{line.text}", line.values)]
        return self.to_lines(element.why, names, indent)

    def _branch_lines(self, branch: truth_explanation.Branch, lead: str, indent: int) -> list[Line]:
        lines: list[Line] = []
        for number, test in enumerate(branch.tests):
            lines += self.to_lines(test, lead if number == 0 else "and ", indent)
        if branch.taken is None:
            text = (
                f"and so it returns {branch.truth}" if lines else f"{lead}it returns {branch.truth}"
            )
            return [*lines, Line(indent, text)]
        return [*lines, *self.to_lines(branch.taken, "and " if lines else lead, indent)]

    def _clause_line(self, fact: truth_explanation.Fact, indent: int) -> tuple[Line, bool]:
        """Return the clause with its values, and its truth value as it is written."""
        written = source_text(fact.expr, self.sources)
        operator, negated = _source_operator(fact.expr, written)
        values = [format_value(value) for _, value in fact.values]
        values_text = f" {operator} ".join(values) if operator else ", ".join(values)
        if operator.startswith("."):
            values_text = f"{values[0]}{operator}({values[1]})"
        line = Line(
            indent,
            truncate(written, self.max_clause_width) + fact.selector,
            None if values_text == written else values_text,
        )
        return line, fact.truth is not negated


def _wrap_words(text: str, width: int, indent: str = "", subsequent_indent: str = "") -> list[str]:
    """Word-wrap `text` to `width`, but to no less than `_MIN_WRAP_WIDTH`."""
    return wrap_words(text, max(_MIN_WRAP_WIDTH, width), indent, subsequent_indent)


def _format_arguments(values: list[str]) -> str:
    """Join a helper's arguments, eliding long ones: its clauses show what matters."""
    text = ", ".join(values)
    if len(text) <= _MAX_CLAUSE_WIDTH:
        return text
    return ", ".join(value if len(value) <= _MAX_ARGUMENT_WIDTH else "..." for value in values)


def _source_operator(expr: Expr, written: str) -> tuple[str, bool]:
    """Return the operator as written, and whether the source is the negation of `expr`.

    For example, `a not in s` is a negated membership test in the IR.
    """
    if not isinstance(expr, Compare | Membership):
        return "", False
    own = "in" if isinstance(expr, Membership) else expr.op.value
    try:
        tree = ast.parse(written, mode="eval").body
    except SyntaxError:
        return own, False
    match tree:
        case ast.Compare(ops=[ast.NotIn()]):
            return "not in", own == "in"
        case ast.Compare(ops=[ast.IsNot()]):
            return "is not", own == "=="
        case ast.Compare(ops=[ast.Is()]):
            return "is", False
        case ast.Call(ast.Attribute(attr="startswith" | "endswith" as method)):
            return f".{method}", False
        case _:
            return own, False


def _format_bool(held: bool) -> str:  # a value, not a flag
    return "true" if held else "false"


# --- Say what to do about a declared bound that a step exceeds.


@frozen(slots=True)
class BoundAdvice:
    """A sentence, and the constraint that it introduces, if one can help."""

    text: str
    constraint: state_measures.ConstraintSuggestion | None = None


def exceeded_bound_advice(module: Module, trace: Trace) -> BoundAdvice | None:
    """Return advice if the last step of `trace` exceeds the bound of an integer or a list.

    Bounds are checked before constraints, so the constraint stops one such step short of the bound.
    """
    if not trace.exceeds_bound:
        return None
    classes: state_measures.Classes = {}
    states = [step.state or () for step in trace.steps]
    for index, (field, value) in enumerate(zip(module.fields, states[-1], strict=False)):
        for measure, amount in state_measures.measure_value(field.name, value, classes).items():
            limit = state_measures.declared_limit(field.type, measure)
            if limit is None or amount <= limit:
                continue
            verb = "Lower" if measure.quantity is state_measures.Quantity.MINIMUM else "Raise"
            history = [
                state_measures.measure_value(field.name, state[index], classes)
                for state in states[:-1]
            ]
            stride = amount - history[-1].get(measure, limit) if history else 0
            allowed = limit - stride
            is_default = (
                measure.path[-1:] == (state_measures.Part.COUNT,)
                and limit == state_measures.DEFAULT_MAX_COUNT
            )
            # A constraint helps only if the value grows step by step from below the cut.
            if (
                not history
                or measure not in history[-1]
                or history[0].get(measure, allowed) > allowed
            ):
                text = f"If that value is intended, {verb.lower()} the bound or remove it."
                return BoundAdvice(_count_advice(amount) if is_default else text)
            text = f"{verb} the bound, or cut the search off with `@constraint(within=True)`:"
            if is_default:
                text = f"{_count_advice(amount)} Or cut the search off with a constraint:"
            return BoundAdvice(
                text, state_measures.suggest_constraint(module, {measure: allowed}, classes)
            )
    return None


def _count_advice(count: int) -> str:
    return (
        f"A `Counter[T]` counts up to {state_measures.DEFAULT_MAX_COUNT}. For more, declare it as "
        f"`Annotated[Counter[T], Interval(ge=0, le={10 ** (len(str(count)) + 1)})]`, with "
        "`from typing import Annotated` and `from annotated_types import Interval`."
    )


# --- Explain why a step matches no action of the abstract spec.
#
# seen as Counters, the step leads
#   from  echoed = {ZERO: 0, ONE: 2}
#         ready = {ZERO: 0, ONE: 0}
#   by    ready[ONE]: 0 -> 1
# and no action of Counters matches it:
#   echo       echoed[ONE]: 2 -> 3
#   get_ready  disabled

_MAX_SUCCESSORS_SHOWN: Final = 4


def _explain_refinement_failure(
    abstract: Module, violation: RefinementViolation, width: int
) -> list[str]:
    """Return lines that explain why a step or initial state has no counterpart in `abstract`."""
    names = abstract.field_names()
    after, before = violation.after, violation.before
    if before is None:
        lead = [f"mapped to {abstract.name}, the initial state is"]
        lead += _labeled_lines("", 0, _format_state(names, after), width)
        instead = f"which is not an initial state of {abstract.name}:"
        describe = partial(_format_state, names)
    else:
        lead = [f"mapped to {abstract.name}, the step goes"]
        lead += _labeled_lines("from", 4, _format_state(names, before), width)
        lead += _labeled_lines("by", 4, _format_changes(names, before, after), width)
        instead = f"and no action of {abstract.name} matches it:"
        describe = partial(_format_changes, names, before)
    labels = {abstract.init.name: abstract.init_label()}
    candidates = [
        (labels.get(name, name), [", ".join(describe(state)) for state in states])
        for name, states in violation.allowed
    ]
    column = max((len(name) for name, _ in candidates), default=0)
    rows = [
        line
        for name, successors in candidates
        for line in _labeled_lines(name, column, _limit_successors(successors), width)
    ]
    return [*lead, instead, *rows]


def _format_state(names: list[str], state: State) -> list[str]:
    return [f"{name} = {format_value(value)}" for name, value in zip(names, state, strict=True)]


def _format_changes(names: list[str], before: State, after: State) -> list[str]:
    return [str(change) for change in diff_states(names, before, after)] or ["nothing changes"]


def _limit_successors(successors: list[str]) -> list[str]:
    if not successors:
        return ["disabled"]
    more = len(successors) - _MAX_SUCCESSORS_SHOWN
    return successors if more <= 0 else [*successors[:_MAX_SUCCESSORS_SHOWN], f"and {more} more"]


def _labeled_lines(label: str, label_width: int, texts: list[str], width: int) -> list[str]:
    """Return the wrapped `texts` as lines, with `label` before the first."""
    indent = 2 + (label_width + 2 if label_width else 0)
    lines = [line for text in texts for line in wrap_words(text, max(20, width - indent))]
    first = f"  {label:<{label_width}}  " if label_width else "  "
    return [f"{' ' * indent if number else first}{line}" for number, line in enumerate(lines)]


def _object_places(module: Module, state: State) -> Iterator[tuple[str, Record]]:
    """Yield the place of each mutable object in a state, such as `nodes[Server1]`, and the object.

    The members of sets and the locals of processes are skipped, since no expression names them.
    `state` may be empty, which is how a caller says that there is no previous state.
    """
    classes = {name for name, style in module.record_styles if style.is_object}

    def visit(place: str, value: Value) -> Iterator[tuple[str, Record]]:
        if isinstance(value, Record) and not is_frame(value.type_name):
            if value.type_name in classes:
                yield place, value
            for name, part in zip(value.names, value.values, strict=True):
                yield from visit(place + format_selector(name), part)
        elif isinstance(value, (MapValue, tuple)):
            for key, part in enumerate(value) if isinstance(value, tuple) else value.items:
                yield from visit(f"{place}[{format_value(key)}]", part)

    for field, value in zip(module.fields, state, strict=False):
        yield from visit(field.name, value)
