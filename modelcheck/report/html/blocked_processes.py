"""Explain which guards block each process at the end of a trace.

Process1 cannot take get_ready(ONE), since this is false:
  self.echoes(value) >= self.echo_threshold()    2 >= 3
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Call
from modelcheck.ir.traversal import walk
from modelcheck.ir.values import Atom, format_value
from modelcheck.passes.effects import effects
from modelcheck.report.explanations.violations import explanation_lines
from modelcheck.report.html.state_phrases import values_by_process
from modelcheck.report.processes.state_items import collection_items, scalar_entries
from modelcheck.semantics.explanation import explain_expr
from modelcheck.semantics.interpreter.environment import ActionDisabled, Env, EvaluationError
from modelcheck.semantics.interpreter.statements import execute
from modelcheck.semantics.interpreter.transition_system import bindings, named_fields

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.ir.module import Action, Module
    from modelcheck.report.explanations.violations import Line
    from modelcheck.semantics.results.verdict import PropertyResult, Violated
    from modelcheck.semantics.trace import Binding, State
    from modelcheck.source.span import SourceFile

_MAX_ACTIONS: Final = 2
"""How many steps are looked at."""


def explain_blocked_processes(
    module: Module, sources: Mapping[str, SourceFile], found: PropertyResult, violated: Violated
) -> list[Line]:
    """Say why the processes of a broken claim do not go on, where the run is over.

    A process does not wait for what it has done in one way or another.
    """
    trace = violated.trace
    first, last = trace.steps[0].state, trace.steps[-1].state
    if first is None or last is None or not _is_terminal(module, found, violated):
        return []
    names = dict.fromkeys(each for _, each in violated.binding if isinstance(each, Atom))
    ways = (
        (action, who)
        for who in names
        for action in module.actions
        if action.fair and not _has_done(module, action, who, first, last)
    )
    told = (_blocking_guard(module, sources, action, who, last) for action, who in ways)
    return [line for lines in islice(filter(None, told), _MAX_ACTIONS) for line in lines]


def _has_done(module: Module, action: Action, who: Atom, first: State, last: State) -> bool:
    """Tell whether something that an action writes has changed for a process since the start."""
    written = effects(action.function.body).fields
    return any(
        [*values_by_process(field, old, [who])] != [*values_by_process(field, now, [who])]
        for field, old, now in zip(module.fields, first, last, strict=True)
        if field.name in written
    )


def _is_terminal(module: Module, found: PropertyResult, violated: Violated) -> bool:
    """Tell whether a run has ended, or its claim asks for a final state."""
    if violated.loop is not None:
        return violated.loop.start == violated.trace.depth
    finals = {each.name for each in module.of_kind(ClaimKind.FINAL)}
    claims = [each for each in module.claims if each.name == found.name]
    nodes = (node for each in claims for part in each.function.body for node in walk(part))
    return any(isinstance(each, Call) and each.function.name in finals for each in nodes)


def _blocking_guard(
    module: Module, sources: Mapping[str, SourceFile], action: Action, who: Atom, last: State
) -> list[Line]:
    """Say which guard bars an action to a process, for the arguments that the state knows best."""
    fields = named_fields(module, last)
    known = {
        each.value for each in (*collection_items(module, last), *scalar_entries(module, last))
    }
    ways = [
        each
        for each in bindings(action.function.parameters, Env(fields, {}))
        if isinstance(each, tuple) and action.acting_value(each) == who
    ]
    if not ways:
        return []

    def count_known(arguments: Binding) -> int:
        return sum(value in known for _, value in arguments)

    way = max(ways, key=count_known)
    given = ", ".join(format_value(value) for name, value in way if name != action.by)
    try:
        execute(action.function.body, Env(fields, dict(way)))
    except ActionDisabled as disabled:
        if disabled.moment is not None:
            guard, env = disabled.moment
            call = f"{action.name}({given})" if given else action.name
            lead = f"{who.name} cannot take {call}, since "
            return explanation_lines(explain_expr(guard.test, env), sources, lead)
    except EvaluationError:
        pass
    return []
