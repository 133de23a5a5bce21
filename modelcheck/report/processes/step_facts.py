"""Memoised analyses of single steps, which all views of a trace share."""

from __future__ import annotations

from functools import cached_property, lru_cache, partial
from typing import TYPE_CHECKING, Final

from modelcheck.report.processes.line_coverage import Instrumenter
from modelcheck.report.processes.read_sets import step_read_set
from modelcheck.report.processes.state_flattening import collection_items, scalar_entries
from modelcheck.report.traces.choice_labels import ChoiceLabeler
from modelcheck.semantics.threads import Threads

if TYPE_CHECKING:
    from collections import Counter

    from modelcheck.ir.module import Typed
    from modelcheck.ir.values import Value
    from modelcheck.report.processes.line_coverage import Execution
    from modelcheck.report.processes.state_flattening import StateItem
    from modelcheck.report.traces.choice_labels import Choice
    from modelcheck.semantics.trace import State, Step, Trace

_CACHED_STEPS: Final = 2048


class StepAnalyser:
    """Analyses the steps of one module.  Traces with steps in common share the work."""

    def __init__(self, module: Typed) -> None:
        self.module = module
        self.threads = Threads(module)
        self.instrumenter = Instrumenter(module)
        self.labeler = ChoiceLabeler(module)
        self._facts = lru_cache(_CACHED_STEPS)(partial(StepFacts, self))

    def analyse(self, trace: Trace) -> tuple[StepFacts, ...]:
        """Return the facts about each step of `trace`; they are computed on demand."""
        states = [None, *(each.state for each in trace.steps)]
        return tuple(map(self._facts, states, trace.steps))


class StepFacts:
    """What a step reads and changes.  `before` is `None` for the initial state."""

    def __init__(self, analyser: StepAnalyser, before: State | None, step: Step) -> None:
        self._analyser, self._module = analyser, analyser.module
        self._before, self._step = before, step

    @cached_property
    def item_changes(self) -> tuple[Counter[StateItem], Counter[StateItem]]:
        """The elements that the step adds to collections, and those that it removes."""
        old, new = (collection_items(self._module, each) for each in self._changed_fields)
        return new - old, old - new

    @cached_property
    def entry_changes(self) -> tuple[frozenset[StateItem], frozenset[StateItem]]:
        """The scalar map entries that the step writes, and those that it replaces or removes."""
        old, new = (scalar_entries(self._module, each) for each in self._changed_fields)
        return new - old, old - new

    @cached_property
    def thread(self) -> Value:
        """The value by which the step's thread indexes the state, or `None`."""
        name, threads = self._step.action, self._analyser.threads
        thread = name and threads.thread(self._module.action(name), self._step.arguments)
        return thread.value if thread else None

    @cached_property
    def read_set(self) -> tuple[StateItem, ...]:
        """The items that the step depends on: see `step_read_set`."""
        return () if self._before is None else step_read_set(self._module, self._before, self._step)

    @cached_property
    def execution(self) -> Execution:
        """The lines that the step executes, and the locations that it reads."""
        return self._analyser.instrumenter.execute(self._before, self._step)

    @cached_property
    def choices(self) -> tuple[Choice, ...]:
        """The step's choices; none for the initial state."""
        before = self._before
        return () if before is None else self._analyser.labeler.label_choices(before, self._step)

    @cached_property
    def _changed_fields(self) -> tuple[State | None, State | None]:
        """The states before and after, with `None` for each unchanged field."""
        before, after = self._before, self._step.state
        if before is None or after is None:
            return before, after
        pairs = [(None, None) if a == b else (a, b) for a, b in zip(before, after, strict=True)]
        return tuple(a for a, _ in pairs), tuple(b for _, b in pairs)
