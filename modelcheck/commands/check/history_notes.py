"""Find the guarantees that hold trivially, by a bounded second search for the optional covers.

The file is executed again as `mc classify` does it, so that its histories record every event.  A
live instance of that class follows random walks of the model that was checked, and usually reaches
all covers within a few steps.  Only if some are left is the class lowered and, if the model is
small, searched exhaustively.  Only that search can show triviality.
"""

from __future__ import annotations

import io
from collections.abc import Iterator, Mapping, Sequence
from contextlib import redirect_stderr, redirect_stdout, suppress
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from modelcheck.compiler.options import CompileOptions
from modelcheck.crosscheck.instance import LiveInstance, LiveModule
from modelcheck.engines.model import random_walks
from modelcheck.engines.options import Engine, Options
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.lang.marks import Role
from modelcheck.limits import (
    PYTHON_STEP_COST,
    RESOURCE_LIMITS,
    STOP_EXCEPTIONS,
    CancelledError,
    Deadline,
)
from modelcheck.loader.parameter_overrides import HISTORY_MODULE
from modelcheck.passes.effects import read_set
from modelcheck.results.outcome import HistoryNote
from modelcheck.results.verdict import (
    Advice,
    Result,
    relative_to_constraints,
)
from modelcheck.runner import history_covers, spec_loading
from modelcheck.runner.cross_check.comparison import spec_file, to_move
from modelcheck.runner.history_covers import RECOVERY, RESTART, HistoryField
from modelcheck.runner.search import search_and_cross_check
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.runner.request import CheckRequest
    from modelcheck.runner.spec_loading import PreparedSpec
    from modelcheck.runner.spec_runner import SpecContext

_BUDGET_S: Final = 60.0
"""Processor time, as a last resort: the deterministic limits on steps normally come first."""

_MAX_STATES: Final = 500_000
"""The size of the largest model that is searched again."""
_MAX_PYTHON_STATES: Final = 10_000
_DROPPING_COST: Final = 4
"""A search that drops dead messages takes about this many times as long for a state."""
_MAX_GROWTH: Final = 100
"""With `--all-advice`, recording every event may multiply the states by this much."""

_TINY_STATES: Final = 100
"""Up to this size, a search in Python takes less time than compiling."""

_WALK_STEPS: Final = 500
_WALK_LENGTH: Final = 100
_EARLY_STEPS: Final = 100
"""The steps of the walks that come before a search, plus one for every `_STATES_PER_STEP`."""
_STATES_PER_STEP: Final = 50


def history_notes(
    context: SpecContext, spec: PreparedSpec, result: Result, request: CheckRequest
) -> tuple[Result, tuple[HistoryNote, ...]]:
    """Return the notes on the guarantees that hold, and `result` with what was cut short."""
    holding = result.held
    promised = {
        history.path: [name.rpartition(".")[2] for name, _ in history.promises if name in holding]
        for history in spec.loaded.module.histories
        if history.kind != "CallHistory"
    }
    is_full_pass = not (request.properties or result.violations)
    notes = tuple(_missing_promises(spec)) if is_full_pass else ()
    if not any(promised.values()):
        return result, notes
    deadline = Deadline.start(context.remaining(request.limits), context.on_progress)
    if not request.all_advice:
        deadline = deadline.with_processor_budget(_BUDGET_S)
    search = _CoverSearch(promised, result, request, deadline)

    def find() -> None:
        output = io.StringIO()  # What the spec prints was shown by the first search.
        with suppress(SpecError, ConfigError), redirect_stdout(output), redirect_stderr(output):
            search.run(deadline.run_with_limits(lambda: _with_optional_covers(context, spec)), spec)

    deadline.advise(Advice.VACUITY, find, polls=True)
    notes += tuple(note for history in search.histories for note in search.notes(history))
    if deadline.advice.cut_short:
        result = result.without_advice(Advice.VACUITY, deadline.advice.stopped)
    return result, notes


def _missing_promises(spec: PreparedSpec) -> Iterator[HistoryNote]:
    for history in history_covers.find_histories(spec.loaded):
        if not history.guarantees:
            text = (
                f"`{history.path}` promises nothing, so no guarantee was checked; give it"
                " `promises`, or run `mc classify` to check them all"
            )
            yield HistoryNote("trivial", (), text)


def _with_optional_covers(context: SpecContext, spec: PreparedSpec) -> SpecContext:
    parameters = history_covers.with_promises(spec.parameters, "classify")
    target = replace(context.target, class_name=context.spec.name)
    file, (cls,) = spec_loading.load_target(target, parameters)
    options = CompileOptions(
        presumed_integers=context.options.presumed_integers,
        needs_handlers=context.options.needs_handlers,
    )
    return replace(
        context, target=target, parameters=parameters, file=file, spec=cls, options=options
    )


def _random_walks(context: SpecContext, spec: PreparedSpec) -> Iterator[LiveInstance]:
    """Yield an instance of the class in `context` after each step of random walks of `spec`.

    The two differ only in the ghost fields of histories, so they have the same steps.  A walk ends
    outside the constraints, and where the instance does not follow.
    """
    file = spec_file(
        replace(spec, loaded=replace(spec.loaded, file=context.file, options=context.options))
    )
    ghosts = {name for history in spec.loaded.module.histories for name in history.fields}
    module = LiveModule(replace(file, fields=tuple(x for x in file.fields if x not in ghosts)))
    for walk in islice(random_walks(spec_model(spec.program)), _WALK_STEPS):
        live = LiveInstance(module)
        for step, _ in islice(walk, 1 + _WALK_LENGTH):
            call = live.call(to_move(step, module.classes))
            if not call.is_enabled or call.error is not None:
                break
            yield live


@dataclass
class _CoverSearch:
    """A search for the covers that bear on `promised`: the guarantees that hold, by history."""

    promised: Mapping[str, Sequence[str]]
    first: Result
    request: CheckRequest
    deadline: Deadline
    histories: list[HistoryField] = field(default_factory=list[HistoryField])
    recovering: set[str] = field(default_factory=set[str])
    """The paths of the histories whose `is_correct` may change."""
    depths: dict[str, int] = field(default_factory=dict[str, int])
    """The length of the shortest known trace to each cover that was reached."""
    is_exhaustive: bool = False

    def run(self, context: SpecContext, spec: PreparedSpec) -> None:
        """Search for the covers of `context`, given the `spec` that was checked without them.

        What was found survives an exception.
        """
        states = self.first.statistics.distinct
        is_python = states <= _TINY_STATES or spec.loaded.reasons or self.first.engine == "python"
        limit = _MAX_PYTHON_STATES if is_python else _MAX_STATES
        if self.first.dead_messages is not None:
            limit //= _DROPPING_COST
        cost = self.first.statistics.generated * (PYTHON_STEP_COST if is_python else 1)
        if self.request.all_advice:
            limit = max(limit, states * _MAX_GROWTH)
        is_affordable = states <= limit and cost <= self.first.advice_steps
        walks = islice(_random_walks(context, spec), _WALK_STEPS)
        is_timed = self.request.limits.seconds is not None  # The search may leave no time.
        early = walks if is_timed else islice(walks, _EARLY_STEPS + states // _STATES_PER_STEP)
        self.deadline.run_with_limits(lambda: self._walk(early, spec, awaits_recovery=is_timed))
        if is_affordable and (not self.histories or self._pending()):
            self._search(context, limit)
        if not self.is_exhaustive and self._pending():
            self.deadline.run_with_limits(lambda: self._walk(walks, spec, awaits_recovery=True))
        if not is_affordable and self._pending(with_recoveries=False):
            self.deadline.advice.cut_short[Advice.VACUITY] = None

    def _walk(
        self, walks: Iterator[LiveInstance], spec: PreparedSpec, *, awaits_recovery: bool
    ) -> None:
        """Evaluate the pending covers after each step, until all are reached.

        Most protocols have no recovery, so waiting for one usually takes every step.
        """
        try:
            for live in walks:
                if not self.histories:
                    self.histories = [self._describe(live, each) for each in self._promising(spec)]
                depth = len(live.moves) - 1
                for name in self._pending():
                    is_about_step = name.endswith((RECOVERY, RESTART))
                    if (depth > 0 or not is_about_step) and live.evaluate(name, ()):
                        self.depths[name] = min(depth, self.depths.get(name, depth))
                if not self._pending(with_recoveries=awaits_recovery):
                    return
        except STOP_EXCEPTIONS:
            raise
        except BaseException:  # noqa: BLE001  # `is_correct` may raise anything, even `SystemExit`
            return  # The search decides, or else there is no note.

    def _describe(self, live: LiveInstance, history: HistoryField) -> HistoryField:
        """Return the history with the covers that it has in `live`; note if it may recover."""
        is_correct = live.method(history.qualified("is_correct"))
        if getattr(is_correct, "__module__", None) != HISTORY_MODULE:  # not `never_fails`
            self.recovering.add(history.path)
        marks = live.module.marks(type(live.field(history.path)))
        covers = (name for name, mark in marks.items() if mark.role is Role.COVER)
        has_claim = live.method(history.qualified("has_claim"))
        return replace(history, covers=tuple(filter(has_claim, covers)))

    def _promising(self, spec: PreparedSpec) -> list[HistoryField]:
        found = history_covers.find_histories(spec.loaded)
        return [history for history in found if self.promised.get(history.path)]

    def _search(self, context: SpecContext, max_states: int) -> None:
        """Lower the class, and search exhaustively for the pending covers."""
        spec = self.deadline.run_with_limits(
            lambda: spec_loading.prepare_spec(
                context.target, context.parameters, context.file, context.spec, context.options
            )
        )
        module, self.histories = spec.loaded.module, self._promising(spec)
        self.recovering = {each.path for each in self.histories if _may_recover(module, each)}
        if not (pending := self._pending()):
            return
        engine = replace(self.request.engine_options, store=None, cluster=None, cross_check=0)
        if self.first.statistics.distinct <= _TINY_STATES:
            engine = replace(engine, engine=Engine.PYTHON)
        limits = replace(
            self.deadline.search_limits(max_states), memory_bytes=self.deadline.max_bytes
        )
        options = Options(limits, properties=pending, picks_best_traces=False)
        result = search_and_cross_check(spec, options, engine)
        self.depths |= result.cover_depths
        if result.stopped is not None and result.stopped in RESOURCE_LIMITS:
            raise CancelledError(result.stopped)
        result = relative_to_constraints(result, module, self.request.within)
        self.is_exhaustive = result.is_exhaustive_within_constraints and not result.violations

    def _pending(self, *, with_recoveries: bool = True) -> frozenset[str]:
        """Return the covers that are not reached yet, and on which a note depends."""
        pending: set[str] = set()
        for history in self.histories:
            guarantees = self.promised[history.path]
            covers = {cover for name in guarantees for cover in history.covers_that_test(name)}
            if with_recoveries and history.path in self.recovering:
                recoveries = {RECOVERY, RESTART} if "validity" in guarantees else {RECOVERY}
                covers |= recoveries.intersection(history.covers)
            pending.update(map(history.qualified, covers - history.reached(self.depths)))
        return frozenset(pending)

    def notes(self, history: HistoryField) -> Iterator[HistoryNote]:
        """Yield the notes on a history; guarantees that are trivial for one reason share a note."""
        reached, guarantees = history.reached(self.depths), self.promised[history.path]
        if RECOVERY in reached:
            claims = tuple(map(history.qualified, guarantees))
            yield HistoryNote("recovery", claims, history_covers.recovery_text(history))
        for text in history_covers.restart_notes(history, guarantees, reached):
            yield HistoryNote("recovery", (history.qualified("validity"),), text)
        by_reason: dict[str, list[str]] = {}
        if self.is_exhaustive:
            for name in guarantees:
                if reason := next(history.trivial_reasons(name, reached), None):
                    by_reason.setdefault(reason, []).append(history.qualified(name))
        within = f" within {', '.join(self.first.within)}" if self.first.within else ""
        for reason, names in by_reason.items():
            text = f"{', '.join(names)}: trivial{within} ({reason})"
            yield HistoryNote("trivial", tuple(names), text)


def _may_recover(module: Module, history: HistoryField) -> bool:
    """Return false if `is_correct` reads no field."""
    names = {history.qualified(RECOVERY), history.qualified(RESTART)}
    covers = [claim.function for claim in module.claims if claim.name in names]
    return any(not module.has_bodies or any(read_set(cover)) for cover in covers)
