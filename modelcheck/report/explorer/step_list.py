"""Filter, page and label the steps of a state."""

from __future__ import annotations

from itertools import groupby
from math import ceil
from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import format_value
from modelcheck.report.docstring_summaries import first_paragraph
from modelcheck.report.explorer.view_model import StepButton, StepListView
from modelcheck.report.traces.choice_labels import ChoiceLabeler, choice_lines
from modelcheck.semantics.threads import Threads

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.ir.module import Typed
    from modelcheck.semantics.results.state_analysis import DisabledAction, EnabledStep
    from modelcheck.semantics.trace import State

PAGE_SIZE: Final = 50


def matches(query: str, *texts: str | None) -> bool:
    """Return whether each word of `query` occurs in one of `texts`, ignoring case."""
    text = " ".join(filter(None, texts)).casefold()
    return all(word in text for word in query.casefold().split())


class StepPager:
    """Lists the steps of the states of one module, one page at a time."""

    def __init__(self, module: Typed) -> None:
        self._module = module
        self._labeler = ChoiceLabeler(module)
        self._threads = Threads(module)

    def page(
        self,
        state: State | None,
        steps: Sequence[EnabledStep],
        disabled: Sequence[DisabledAction],
        query: str,
        number: int,
    ) -> StepListView:
        """Return the page with this number, or the nearest, of the steps that match `query`.

        `state` is `None` if `steps` are the initial states.
        """
        varying = self._varying_fields(steps) if state is None else ()
        matching = [
            each
            for each in steps
            if not query or matches(query, each.process, each.key, _field_values(varying, each))
        ]
        matching.sort(key=lambda each: _process_order(each.process))
        pages = max(1, ceil(len(matching) / PAGE_SIZE))
        number = max(0, min(number, pages - 1))
        shown = matching[number * PAGE_SIZE :][:PAGE_SIZE]
        blocked = [each for each in disabled if matches(query, each.process, each.call)]
        blocked.sort(key=lambda each: _process_order(each.process))
        return StepListView(
            groups=tuple(
                (process, tuple(self._button(state, each, varying) for each in group))
                for process, group in groupby(shown, lambda each: each.process)
            ),
            total=len(steps),
            matching=len(matching),
            page=number,
            pages=pages,
            disabled=tuple(
                (process, tuple(group))
                for process, group in groupby(blocked[:PAGE_SIZE], lambda each: each.process)
            ),
            omitted_disabled=max(0, len(blocked) - PAGE_SIZE),
        )

    def _button(
        self, state: State | None, enabled: EnabledStep, varying: Sequence[tuple[int, str]]
    ) -> StepButton:
        step = enabled.step
        action = None if step.action is None else self._module.action(step.action)
        function, by = (self._module.init, None) if action is None else (action.function, action.by)
        if action is not None and (thread := self._threads.parameter(action)) is not None:
            by = thread.name
        tags = {
            "fault": enabled.is_fault,
            "changes nothing": enabled.is_stuttering,
            "fails": step.error is not None,
        }
        return StepButton(
            key=enabled.key,
            action=step.action or function.name,
            arguments=", ".join(
                format_value(value)
                for name, value in step.arguments
                if name != by or enabled.process is None
            ),
            detail=_field_values(varying, enabled)
            or "; ".join(choice_lines(self._labeler.label_choices(state, step))),
            description=first_paragraph(function.doc),
            tags=tuple(tag for tag, applies in tags.items() if applies),
        )

    def _varying_fields(self, steps: Sequence[EnabledStep]) -> list[tuple[int, str]]:
        """Return the index and name of each field in which the steps' states differ."""
        states = [each.step.state for each in steps if each.step.state is not None]
        return [
            (index, field.name)
            for index, field in enumerate(self._module.fields)
            if any(each[index] != states[0][index] for each in states)
        ]


def _field_values(fields: Sequence[tuple[int, str]], enabled: EnabledStep) -> str:
    state = enabled.step.state
    if state is None:
        return ""
    return "; ".join(f"{name} = {format_value(state[index])}" for index, name in fields)


def _process_order(process: str | None) -> tuple[bool, str, int, str]:
    """Sort `Node2` before `Node10`, and steps without a process last."""
    name = process or ""
    return process is None, name.rstrip("0123456789"), len(name), name
