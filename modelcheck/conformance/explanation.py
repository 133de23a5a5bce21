"""Explain a search that found no trace: blame an event, and word its cause with the log's names."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from enum import Enum
from pathlib import Path
from typing import Final

from modelcheck.conformance.blame.diagnosis import Diagnosis, differing_parts
from modelcheck.conformance.blame.investigation import Investigation
from modelcheck.conformance.blame.locations import describe_location
from modelcheck.conformance.blame.prober import Attempt, Difference
from modelcheck.conformance.search.problem import SearchStatus
from modelcheck.ir.processes import DISABLED_FAULT
from modelcheck.ir.values import format_value, frame_label
from modelcheck.results.conformance import Blocked, Divergence
from modelcheck.results.state_analysis import Cause, FalseGuard
from modelcheck.source.quoting import escape_controls

_MAX_ALLOWED: Final = 4


def explain(case: Investigation) -> Divergence:
    """Return the blamed event with its cause, what the spec allows instead, and what to do."""
    blame = case.blame
    return Divergence(
        _blocked(case, blame.blamed),
        _allowed(case),
        tuple(_blocked(case, diagnosis) for diagnosis in blame.waiting),
        tuple(_hints(case)),
    )


def _blocked(case: Investigation, diagnosis: Diagnosis) -> Blocked:
    event, action, guard = diagnosis.event, diagnosis.pattern.action, diagnosis.guard
    step = case.step_text(action, diagnosis.pattern.arguments)
    sides: tuple[str | None, ...] = (None, None, None)
    place = None if action is None else case.action_place(action)
    if not diagnosis.attempts:
        because = list(_guard_lines(case, diagnosis))
        place = place if guard is None else (guard.path, guard.line)
        if diagnosis is case.blame.blamed and (parts := _wrong_arguments(case)):
            sides = parts[0]
            because += [f"the log has {path} = {a}; the spec allows {b}" for path, a, b in parts]
    elif (attempt := diagnosis.attempts[0]).differences:
        sides = _sides(case, attempt, attempt.differences[0])
        because = [
            _difference_text(case, attempt, difference) for difference in attempt.differences
        ]
    elif attempt.cause is Cause.UNREACHED:
        because = ["the event is possible here, but the search stopped"]
    else:
        verb = "leaves a bound" if attempt.cause is Cause.BOUND else "fails"
        because = [f"the step {verb}: {case.show.rename(attempt.message)}"]
    return Blocked(
        event.origin.path,
        event.origin.line,
        escape_controls(event.name),
        step,
        diagnosis.cause,
        tuple(because),
        None if place is None else _place_text(*place),
        *sides,
        return_line=None if event.returned is None else event.returned.line,
    )


def _place_text(path: str, line: int) -> str:
    file = Path(path)
    shown = file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file
    return escape_controls(f"{shown}:{line}")


def _guard_lines(case: Investigation, diagnosis: Diagnosis) -> Iterator[str]:
    guard, step = diagnosis.guard, case.step_text(diagnosis.pattern.action, diagnosis.arguments)
    if guard is None:
        action = diagnosis.pattern.action or 0
        if case.module is not None and case.module.actions[action].timeout:
            yield "the step is a timeout, and an ordinary action is enabled"
        else:
            yield "no such step is enabled"
        return
    if waiting := _waiting_text(case, diagnosis):
        yield waiting
        return
    is_choice, place = guard.text.startswith("oneof("), _place_text(guard.path, guard.line)
    why = (
        f"the choice at {place} has no options:" if is_choice else f"the guard at {place} is false:"
    )
    logged = case.step_text(diagnosis.pattern.action, diagnosis.pattern.arguments)
    yield why if logged == step else f"no such step is enabled; for {step}, {why}"
    if guard.text:
        yield f"  {guard.text}"
    for clause in guard.clauses:
        if guard.text != f"require({clause.text})":
            yield f"  {clause.text} is {'true' if clause.is_true else 'false'}"
        if clause.values:
            yield f"    {clause.values}"


def _waiting_text(case: Investigation, diagnosis: Diagnosis) -> str | None:
    """Explain a generated guard: that of a fault, or of a process that is at another label."""
    model = case.prober.model
    action = model.signature.actions[diagnosis.pattern.action or 0].name
    if case.module is None or (resumed := case.module.acting_instance(action)) is None:
        return None
    if resumed.place.is_fault:
        return DISABLED_FAULT
    name, label = resumed.process.name, resumed.place.label
    with model.activate():
        frame = getattr(model.view(diagnosis.state), name)
        for identifier in diagnosis.arguments:
            name, frame = f"{name}[{case.show(identifier)}]", frame.get(identifier)
        if frame is None:
            return f"there is no {name}"
        is_there = frame_label(type(frame).__name__) == label
        return (
            None if is_there else f"{name} is at {case.show(frame)}, not at {resumed.place.title}"
        )


def _wrong_arguments(case: Investigation) -> list[tuple[str, str, str]]:
    """Return how the blamed step differs from the only enabled one that no other event logs."""
    pattern = case.blame.blamed.pattern
    similar = [alternative for alternative in case.blame.alternatives if not alternative.is_logged]
    if len(similar) != 1 or pattern.action != similar[0].attempt.pattern.action:
        return []
    names = case.prober.model.signature.actions[pattern.action or 0].parameters
    rows = zip(names, pattern.arguments, similar[0].attempt.pattern.arguments, strict=True)
    return [
        (path, case.show(logged), case.show(actual))
        for name, *pair in rows
        for path, logged, actual in differing_parts(pair[0], pair[1], name)
    ]


def _sides(case: Investigation, attempt: Attempt, difference: Difference) -> tuple[str, str, str]:
    """Return the location, the logged value and the spec's value."""
    logged, expected, show = difference.logged, difference.expected, case.show
    if difference.observation is not None:
        location = describe_location(difference.observation.location, show)
        return location, *show.contrast(logged, expected)
    if case.module is None:
        one, other = (
            case.result_text(attempt.pattern.action, side[0]) for side in (logged, expected)
        )
        return "result", *((one, other) if one != other else show.contrast(logged[0], expected[0]))
    return "choices", show(list(logged)), show(list(expected))


def _difference_text(case: Investigation, attempt: Attempt, difference: Difference) -> str:
    location, logged, expected = _sides(case, attempt, difference)
    observation = difference.observation
    if observation is None and case.module is None:
        return f"the log has the result {logged}; the spec returns {expected}"
    if observation is None:
        return f"the log has the choices {logged}; the spec chooses {expected}"
    if difference.is_rewritten:
        return f"the log appends {logged} to {location}; the spec makes it {expected}"
    if observation.is_suffix:
        return f"the log appends {logged} to {location}; the spec appends {expected}"
    return f"the log has {location} = {logged}; the spec has {expected}"


def _allowed(case: Investigation) -> tuple[str, ...]:
    blamed = case.blame.blamed
    if blamed.event.returned is not None and blamed.cause is Cause.VALUE:
        results = case.call_results()
        if results is not None:
            texts = (case.result_text(blamed.pattern.action, value) for value in results.values)
            shown = [f"the result {text}" for text in sorted(texts)]
            return (*shown, *([] if results.is_complete else ["perhaps other results"]))
    attempts = [attempt for attempt in blamed.attempts if attempt.cause is Cause.VALUE]
    attempts += [alternative.attempt for alternative in case.blame.alternatives]
    return tuple(dict.fromkeys(_outcome_text(case, attempt) for attempt in attempts))[:_MAX_ALLOWED]


def _outcome_text(case: Investigation, attempt: Attempt) -> str:
    """Return a step with the spec's side of each value that differs."""
    step = case.step_text(attempt.pattern.action, attempt.arguments)
    logged = case.step_text(case.blame.blamed.pattern.action, case.blame.blamed.pattern.arguments)
    parts = ["this step" if step and step == logged else step]
    for difference in attempt.differences:
        location, _, expected = _sides(case, attempt, difference)
        if difference.observation is None:
            parts.append(f"{'returning' if case.module is None else 'choosing'} {expected}")
        elif difference.observation.is_suffix and not difference.is_rewritten:
            parts.append(f"appending {expected} to {location}")
        else:
            parts.append(f"{'with ' if parts[0] else ''}{location} = {expected}")
    return " ".join(filter(None, parts))


def _hints(case: Investigation) -> Iterator[str]:
    blame, actions = case.blame, case.prober.model.signature.actions
    if blame.blamed.guard is not None:
        yield from _limit_hints(case, blame.blamed.guard)
    attempts = blame.blamed.attempts
    differences = attempts[0].differences if attempts else ()
    for _, logged, expected, _ in differences:
        if type(logged) is str and (isinstance(expected, Enum) or case.show.is_element(expected)):
            name = type(expected).__name__
            yield f"The logged value is text. To convert it, annotate it as {name} in the mapping."
    if blame.unlogged:
        indexes = dict.fromkeys(attempt.pattern.action or 0 for attempt in blame.unlogged)
        names = [actions[index].name for index in indexes]
        options = " ".join(f"--hidden {name}" for name in names)
        yield (
            f"The step would be enabled after {_listed(names)}, which the log never has. "
            f"If the system does not log that, pass {options}."
        )
    if blame.missing is not None:
        step = case.step_text(blame.missing.pattern.action, blame.missing.arguments)
        yield f"The step would be enabled after {step}. Is a line for that missing, or too late?"
    if case.result.status is SearchStatus.LIMIT:
        yield "This line is only a suspect: the search did not try every order."
        taken = Counter(move.action for move in case.result.moves if move.event is None)
        if case.problem.hidden:
            name = actions[max(case.problem.hidden, key=taken.__getitem__)].name
            yield f"Log the action {name}: as a hidden step it leaves too many orders."


def _limit_hints(case: Investigation, guard: FalseGuard) -> Iterator[str]:
    parameters = {} if case.module is None else dict(case.module.parameters)
    nearest = (
        next((name for name in clause.limits if name in parameters), None)
        for clause in guard.clauses
    )
    for name in dict.fromkeys(filter(None, nearest)):
        value = parameters[name]
        option = f", such as -p {name}={case.ample(value)}" if type(value) is int else " with -p"
        yield (
            f"The guard depends on the parameter {name} = {format_value(value)}. "
            f"If that only limits the model, pass a larger value{option}."
        )


def _listed(names: Sequence[str]) -> str:
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1])))
