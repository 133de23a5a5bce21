"""English phrases that describe and compare the states of processes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice, zip_longest
from typing import Final

from modelcheck.ir import values as val
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Call
from modelcheck.ir.module import Action, Field, Module
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import MapType, SetType, SortType
from modelcheck.ir.values import Value
from modelcheck.passes.effects import block_effects
from modelcheck.report.diagrams.locations import collection_items, is_scalar, scalar_entries
from modelcheck.report.explanations.violations import Line, explanation_lines
from modelcheck.report.traces.loop_activity import deadlocked_tasks
from modelcheck.results.verdict import PropertyResult, Violated
from modelcheck.semantics.interpreter.environment import ActionDisabled, Env, EvaluationError
from modelcheck.semantics.interpreter.evaluation import execute
from modelcheck.semantics.interpreter.transition_system import enumerate_bindings, named_fields
from modelcheck.semantics.trace import Binding, State
from modelcheck.semantics.truth_explanation import explain_expr
from modelcheck.source.frozen import frozen
from modelcheck.source.span import SourceFile

_ORDINALS: Final = ("first", "second", "third")


@frozen(slots=True)
class Phrase:
    """A subject and a predicate."""

    subject: str
    predicate: str


def join_phrases(phrases: Sequence[Phrase]) -> str:
    """Join phrases with "and", omitting a repeated subject."""
    before = [None, *(phrase.subject for phrase in phrases)]
    return ", and ".join(
        phrase.predicate if phrase.subject == last else f"{phrase.subject} {phrase.predicate}"
        for last, phrase in zip(before, phrases, strict=False)
    )


def difference_phrases(
    field: Field, value: Value, processes: Sequence[val.Atom]
) -> Iterator[Phrase]:
    """Contrast the values of `field` for the first two `processes`, if they differ."""
    entries = list(_values_by_process(field, value, processes))
    if len({entry for _, entry in entries[:2]}) < 2:  # noqa: PLR2004  # two are compared
        return
    (one, first), (other, second) = entries[:2]
    match first, second:
        case tuple(), tuple() if not isinstance(first, val.Text):
            yield from _list_difference_phrases(field, (one, first), (other, second))
        case (frozenset(), frozenset()) | (val.MapValue(), val.MapValue()):
            more = [item for item in format_items(first) if item not in format_items(second)]
            less = [item for item in format_items(second) if item not in format_items(first)]
            if not more:
                one, other, more, less = other, one, less, more
            yield Phrase(one, f"has {', '.join(more)} in `{field.name}`")
            yield Phrase(other, f"has {', '.join(less)}" if less else "does not")
        case bool(), bool() if isinstance(value, frozenset):
            yield Phrase(one, _membership_predicate(field, is_in=first))
            yield Phrase(other, "is" if second else "is not")
        case val.Record(name, fields), val.Record() if (name, fields) == (
            second.type_name,
            second.names,
        ) and not (val.is_tuple(name) or val.is_frame(name)):
            part = next(
                attribute for attribute in fields if first.get(attribute) != second.get(attribute)
            )
            yield Phrase(one, f"has {_describe_value(first.get(part))} in `{field.name}.{part}`")
            yield Phrase(other, f"has {_describe_value(second.get(part))}")
        case _ if is_scalar(first) and is_scalar(second):
            yield Phrase(one, f"has {_describe_value(first)} in `{field.name}`")
            yield Phrase(other, f"has {_describe_value(second)}")
        case _:
            pass


def value_phrases(field: Field, value: Value, processes: Sequence[val.Atom]) -> Iterator[Phrase]:
    """Describe the value of `field` for each process, unless all are equal; or a scalar's value."""
    entries = list(_values_by_process(field, value, processes))
    are_alike = len(entries) > 1 and len({entry for _, entry in entries}) == 1
    if not are_alike:
        for name, entry in entries:
            if isinstance(value, frozenset):
                yield Phrase(name, _membership_predicate(field, is_in=entry is True))
            else:
                yield Phrase(name, f"has {_describe_value(entry)} in `{field.name}`")
    if is_scalar(value):
        yield Phrase(f"`{field.name}`", f"is {_describe_value(value)}")


def change_phrases(
    field: Field, old: Value, value: Value, processes: Sequence[val.Atom]
) -> Iterator[Phrase]:
    """Describe how a step changed `field` for each process."""
    before = _values_by_process(field, old, processes)
    after = _values_by_process(field, value, processes)
    for (name, was), (_, now) in zip(before, after, strict=True):
        if was != now:
            change = f"from {_describe_value(was)} to {_describe_value(now)}"
            yield Phrase(name, f"goes {change} in `{field.name}`")


def _values_by_process(
    field: Field, value: Value, processes: Sequence[val.Atom]
) -> Iterator[tuple[str, Value]]:
    """Yield each process's entry in a map (`None` if absent), or its membership in a set."""
    match field.type, value:
        case MapType(SortType(sort)), val.MapValue():
            entries = [(process, value.get(process, None)) for process in processes]
        case SetType(SortType(sort)), frozenset():
            entries = [(process, process in value) for process in processes]
        case _:
            return
    yield from ((process.name, entry) for process, entry in entries if process.type_name == sort)


def _list_difference_phrases(
    field: Field, one: tuple[str, tuple[Value, ...]], other: tuple[str, tuple[Value, ...]]
) -> Iterator[Phrase]:
    """Describe the first position where two lists differ, starting with a list that has it."""
    pairs = enumerate(zip_longest(one[1], other[1]))
    number, (first, second) = next(pair for pair in pairs if pair[1][0] != pair[1][1])
    position = _ORDINALS[number] if number < len(_ORDINALS) else f"at position {number + 1}"
    who, what, lesser, left = one[0], first, other[0], second
    if first is None:
        who, what, lesser, left = lesser, left, who, what
    yield Phrase(who, f"has {_describe_value(what)} {position} in `{field.name}`")
    yield Phrase(lesser, f"has {_describe_value(left)}")


def _membership_predicate(field: Field, *, is_in: bool) -> str:
    return f"is {'' if is_in else 'not '}in `{field.name}`"


def _describe_value(value: Value) -> str:
    """Format a scalar, or the items of a collection."""
    if value is None or not is_scalar(value):
        return ", ".join(format_items(value)) or "nothing"
    return val.format_value(value)


def format_items(value: Value) -> list[str]:
    """Return the text of each item of a collection; a bag repeats its elements."""
    match value:
        case tuple():
            return [val.format_value(element) for element in value]
        case frozenset():
            return [val.format_value(element) for element in val.sorted_canonically(value)]
        case val.MapValue(items):
            return [f"{val.format_value(key)}: {val.format_value(item)}" for key, item in items]
        case val.BagValue(counts):
            return [val.format_value(element) for element, number in counts for _ in range(number)]
        case _:
            return []


# --- Explain which guards block each process at the end of a trace.
#
# Process1 cannot take get_ready(ONE), since this is false:
#   self.echoes(value) >= self.echo_threshold()    2 >= 3

_MAX_ACTIONS: Final = 2


def explain_blocked_processes(
    module: Module,
    sources: Mapping[str, SourceFile],
    claim_result: PropertyResult,
    violated: Violated,
) -> list[Line]:
    """Explain why the processes bound by a violated claim cannot proceed in a terminal state.

    Actions whose effect a process already shows are skipped.  The tasks of an event loop are
    all listed.
    """
    if not module.has_bodies:
        return [Line(0, text) for text in deadlocked_tasks(claim_result)]
    trace = violated.trace
    first, last = trace.steps[0].state, trace.steps[-1].state
    if first is None or last is None or not _is_terminal(module, claim_result):
        return []
    names = dict.fromkeys(value for _, value in violated.binding if isinstance(value, val.Atom))
    candidates = (
        (action, process)
        for process in names
        for action in module.actions
        if action.fair and not _has_had_effect(module, action, process, first, last)
        if not module.acting_instance(action.name)
    )
    explanations = (
        _explain_blocking_guard(module, sources, action, process, last)
        for action, process in candidates
    )
    return [line for lines in islice(filter(None, explanations), _MAX_ACTIONS) for line in lines]


def _has_had_effect(
    module: Module, action: Action, process: val.Atom, first: State, last: State
) -> bool:
    """Return whether a field that `action` writes has changed for `process` since the start."""
    written = block_effects(action.function.body).fields
    return any(
        [*_values_by_process(field, old, [process])] != [*_values_by_process(field, now, [process])]
        for field, old, now in zip(module.fields, first, last, strict=True)
        if field.name in written
    )


def _is_terminal(module: Module, claim_result: PropertyResult) -> bool:
    """Return whether the claim tests for a final state; a lasso has its own `blocked` actions."""
    finals = set(module.names_of_kind(ClaimKind.FINAL))
    claims = [claim for claim in module.claims if claim.name == claim_result.name]
    nodes = (node for claim in claims for node in walk(*claim.function.body))
    return any(isinstance(node, Call) and node.function.name in finals for node in nodes)


def _explain_blocking_guard(
    module: Module,
    sources: Mapping[str, SourceFile],
    action: Action,
    process: val.Atom,
    last: State,
) -> list[Line]:
    """Explain the guard that blocks `process`, for the arguments that occur most in `last`."""
    fields = named_fields(module, last)
    present = {
        item.value for item in (*collection_items(module, last), *scalar_entries(module, last))
    }
    candidates = [
        binding
        for binding in enumerate_bindings(action.function.parameters, Env(fields, {}))
        if isinstance(binding, tuple) and action.acting_value(binding) == process
    ]
    if not candidates:
        return []

    def count_present(arguments: Binding) -> int:
        return sum(value in present for _, value in arguments)

    best = max(candidates, key=count_present)
    arguments_text = ", ".join(val.format_value(value) for name, value in best if name != action.by)
    try:
        execute(action.function.body, Env(fields, dict(best)))
    except ActionDisabled as disabled:
        if disabled.context is not None:
            guard, env = disabled.context
            call = f"{action.name}({arguments_text})" if arguments_text else action.name
            lead = f"{process.name} cannot take {call}, since "
            return explanation_lines(explain_expr(guard.test, env), sources, lead)
    except EvaluationError:
        pass
    return []
