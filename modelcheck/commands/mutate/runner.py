"""Classify a mutant as killed, survived or, by comparing state graphs, equivalent.

Most of a small mutant's cost is compilation. So it starts from what was found for the original:

- the compiler's options of the attempt that succeeded; if they fail, all attempts are made;
- the capacities of the layout, which are widened as usual if a value does not fit.

Both are guesses that the compiler and the search verify. Machine code is shared only through the
cache, by the digest of its IR. The original's transitions are kept for all comparisons, but only
on its own side. So nothing gives a mutant the original's behaviour.

A mutant of a finite spec may be infinite, so it has a limit on states. It also has one on CPU time:
2 s, plus 5 times the original's compilation and 200 times its search. `--time` or `--max-states`
lifts that. Like a search, the comparison with the original ends with the step that leaves a
constraint.

A mutant may break a condition on which the original was compiled, and then be checked without
compilation. If it survives there, it has no trace.

If the original may observe an iteration order, each mutant is checked as by `mc check`, and
compared on its order sites or its accelerator (`orders.py`). A comparison may run a step in only
one order, so a mutant is equivalent only if the searches of both sides have tried every order. If
the original compiles without that presumption, a mutant that may observe an order is invalid.
"""

from __future__ import annotations

import math
import time
from contextlib import suppress
from dataclasses import field, replace
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from modelcheck.commands.mutate.lockstep import Difference, find_difference
from modelcheck.commands.mutate.orders import (
    fields_with_unshared_orders,
    with_accelerator,
    written_module,
)
from modelcheck.commands.mutate.report import Mutant, MutantStatus, Mutation, Obstacle
from modelcheck.commands.mutate.sides import FieldTexts, NativeSide, Side, saved_locals
from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.histories import with_histories
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.pipeline import lower
from modelcheck.compiler.processes import with_processes
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.native.capacities.bounded_module import Extents
from modelcheck.engines.native.capacities.widening import Capacities, LayoutOverflow
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.host.interrupts import current_latch
from modelcheck.host.overrun import enforced
from modelcheck.ir.digest import module_digest
from modelcheck.ir.expr import Literal
from modelcheck.ir.module import Module
from modelcheck.ir.monotonic import monotonic_sorts
from modelcheck.ir.stmt import Assign, CallStmt, Fail, FieldPlace, Require, root_place
from modelcheck.ir.traversal import Node
from modelcheck.limits import Deadline, MemoryLimitExceeded, TimeLimitExceeded, stop_reason
from modelcheck.loader.errors.loading import ImportTimeout
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.results import verdict as verdicts
from modelcheck.results.verdict import Result
from modelcheck.runner.accelerator.interpreted import HandOver
from modelcheck.runner.exit_status import BaselineError, spec_status
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, with_presumed_orders
from modelcheck.runner.speculation import Speculation
from modelcheck.semantics.interpreter.environment import Misspeculation, UntestedOrder
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names, shell_quote
from modelcheck.source.span import apply_edit
from modelcheck.traces.shifted_traces import NormalisedProgram

if TYPE_CHECKING:
    from modelcheck.engines.native.jit.tiered_compilation import SharedCode

_ENGINE_OPTIONS: Final = EngineOptions(workers=1, cross_check=0)

_STATE_LIMIT_FACTOR: Final = 100
"""By default, a mutant is searched for this many times the states of the original."""
_MIN_STATE_LIMIT: Final = 10_000

_MIN_BUDGET_S: Final = 2.0
_SETUP_BUDGET_FACTOR: Final = 5
"""A mutant may be compiled several times, for wider layouts or weaker presumptions."""
_SEARCH_BUDGET_FACTOR: Final = 2 * _STATE_LIMIT_FACTOR
"""A mutant whose states cost about as much as the original's reaches its state limit first."""

_EXTRA_IMPORT: Final = "from modelcheck.lang import oneof"
"""Mutations may use `oneof`. The import is appended, so that no line number changes."""


@frozen
class Baseline:
    """What the check of the unchanged spec has found out for its mutants."""

    limits: verdicts.Limits
    """The limits of each mutant."""
    cutoff: verdicts.Reason | None = None
    """The limit that ended this check, if any."""
    budget_s: float = math.inf
    """The processor time to compile and search each mutant, beyond `_MIN_BUDGET_S`."""
    extents: Extents | None = None
    """What the last layout of a native search had room for."""


def check_baseline(spec: PreparedSpec, limits: verdicts.Limits, started_at: float) -> Baseline:
    """Check the spec without any mutation.  Its loading began at the processor time `started_at`.

    A mutant of a finite spec may be infinite, so its limits always include a number of states.
    Its states may also grow ever more costly, so it has a budget too, unless the user has said how
    many states or seconds it may take.
    Raises: `BaselineError` (MC395) if the spec fails.
    """
    layouts, began_at, compiled_at = list[Capacities](), time.process_time(), list[float]()

    def first_capacities(program: Program, max_depth: int | None) -> Capacities:
        layouts.append(Capacities(program, max_depth))
        return layouts[-1]

    options = Options(
        limits,
        first_capacities=first_capacities,
        on_compiled=lambda _: compiled_at.append(time.process_time()),
    )
    result = _search(spec, options)
    _, reason, exit_code = spec_status(result)
    if exit_code in {ExitCode.HOLDS, ExitCode.INCONCLUSIVE}:
        searching_at = min(compiled_at, default=began_at)
        setup_s, search_s = searching_at - started_at, time.process_time() - searching_at
        budget_s = _SETUP_BUDGET_FACTOR * setup_s + _SEARCH_BUDGET_FACTOR * search_s
        bound = max(_MIN_STATE_LIMIT, _STATE_LIMIT_FACTOR * result.statistics.distinct)
        return Baseline(
            limits=replace(limits, states=limits.states or bound),
            cutoff=None if result.cutoff is verdicts.Reason.CONSTRAINT else result.cutoff,
            budget_s=budget_s if limits.states is None and limits.seconds is None else math.inf,
            extents=layouts[0].extents if layouts else None,
        )
    module, names = spec.loaded.module, _killed_by(result)
    failure = f"fails ({reason})" if reason else "violates " + quote_names(names)
    spans = (claim.span for name, claim in module.evaluated_claims().items() if name in names)
    diagnostic = FailingBaseline(shell_quote(spec.spec), failure, span=next(spans, module.span))
    raise BaselineError(diagnostic, exit_code)


def _search(spec: PreparedSpec, options: Options) -> Result:
    """Check a spec.  Ctrl-C aborts the whole command, not only this check."""
    options = replace(options, picks_best_traces=False)
    with enforced(options.limits.seconds, options.limits.memory_bytes):
        result = search_and_cross_check(spec, options, _ENGINE_OPTIONS)
    current_latch().raise_if_interrupted()
    return verdicts.relative_to_constraints(result, spec.loaded.module, ())


class _Search(NamedTuple):
    """A spec, its result, and the code that has searched it as it is, if any."""

    spec: PreparedSpec
    result: Result
    code: SharedCode | None

    @property
    def has_untested_orders(self) -> bool:
        """Whether an order that the search has not tried may change a reachable step."""
        is_cut_short = self.result.cutoff not in {None, verdicts.Reason.CONSTRAINT}
        loaded = self.spec.loaded
        return loaded.tries_two_orders or (loaded.module.has_order_sites and is_cut_short)


@frozen
class MutantRunner:
    """Checks the mutants of one spec, each within the baseline's limits and on its presumptions."""

    spec: PreparedSpec
    path: Path
    baseline: Baseline
    _texts: dict[object, FieldTexts] = field(default_factory=dict[object, FieldTexts], repr=False)
    """By the locals and the orders that they ignore."""
    _original_sides: dict[object, Side] = field(default_factory=dict[object, Side], repr=False)
    """Likewise."""

    @cached_property
    def _may_observe_order(self) -> bool:
        """Whether the original needs order sites or an accelerator."""
        return self.spec.loaded.options.presumes_any_order or bool(self.spec.loaded.reasons)

    @cached_property
    def _original(self) -> PreparedSpec:
        """The original with an IR."""
        return with_accelerator(self.spec)

    @cached_property
    def _original_search(self) -> _Search:
        return self._check(self._original, self.baseline.limits)

    @cached_property
    def _original_digest(self) -> str:
        return module_digest(self._original.loaded.module)

    def _check(self, spec: PreparedSpec, limits: verdicts.Limits) -> _Search:
        compiled, capacities = (
            list["SharedCode"](),
            partial(Capacities, estimate=self.baseline.extents),
        )
        options = Options(limits, on_compiled=compiled.append, first_capacities=capacities)
        result = _search(spec, options)
        # The last has the widest layout, and no symmetry reduction that has proved unsound.
        code = next(
            (each for each in reversed(compiled) if each.declared == spec.loaded.module), None
        )
        return _Search(spec, result, code if result.engine == "native" else None)

    def check_mutant(self, mutation: Mutation) -> Mutant:
        """Apply `mutation`, check the mutated spec and classify the result."""
        budget = Deadline(None).with_processor_budget(_MIN_BUDGET_S, extra_s=self.baseline.budget_s)
        original = self.spec.loaded.file
        text = f"{apply_edit(original.source, mutation.span, mutation.text)}\n{_EXTRA_IMPORT}\n"
        options = self.spec.loaded.options
        speculation = Speculation(
            options.presumptions, presumes_any_order=options.presumes_any_order
        )
        try:
            parameters = dict(self.spec.parameters)
            file = load_spec_file(self.path, parameters, shown=original.path, text=text)
            return speculation.run(partial(self._classify, mutation, file, budget))
        except (SpecError, ConfigError) as error:
            if any(isinstance(each, ImportTimeout) for each in error.diagnostics):
                return self._undecided(mutation, Obstacle.IMPORT)
            return Mutant(mutation, MutantStatus.REFUSED)
        except (TimeLimitExceeded, MemoryLimitExceeded, MemoryError) as error:
            return self._undecided(mutation, stop_reason(error))

    def _undecided(self, mutation: Mutation, reason: verdicts.Reason | Obstacle) -> Mutant:
        if reason is verdicts.Reason.TIME and self.baseline.limits.seconds is None:
            reason = Obstacle.BUDGET
        return Mutant(mutation, MutantStatus.UNDECIDED, reason=reason)

    def _lower(self, file: LoadedFile, options: CompileOptions) -> LoadedSpec:
        """Compile the mutated `file`.  Raises: `SpecError` if it is invalid."""
        original, name = self.spec.loaded.options, self.spec.loaded.module.name
        if options.presumptions == original.presumptions and not self._may_observe_order:
            return lower(
                file, name, replace(original, repeats_attempt=True), may_ignore_annotations=True
            )
        # It has broken a presumption or may observe an order, and so may need the Python tier.
        loaded = with_processes(with_histories(select_tier(file, name, options)))
        return with_presumed_orders(loaded)

    def _classify(
        self, mutation: Mutation, file: LoadedFile, budget: Deadline, options: CompileOptions
    ) -> Mutant:
        """Check the mutated `file`.  Raises: `Misspeculation`; `SpecError` if it is invalid."""
        loaded = budget.run_with_time_limit(partial(self._lower, file, options))
        mutant = compiled = replace(self.spec, loaded=loaded)
        if self._may_observe_order:
            compiled = budget.run_with_time_limit(partial(with_accelerator, mutant))
        module, has_ir = compiled.loaded.module, not compiled.loaded.reasons
        if has_ir and options.presumptions == self.spec.loaded.options.presumptions:
            if _count_no_op_actions(module) > _count_no_op_actions(self._original.loaded.module):
                # Such a spec is accepted, but scoring it would invalidate the floors in manifests.
                return Mutant(mutation, MutantStatus.REFUSED)
            if module_digest(module) == self._original_digest:
                return Mutant(mutation, MutantStatus.SAME)
        limits = replace(self.baseline.limits, budget_ends_at=budget.budget_ends_at)
        search = self._check(mutant, limits)
        _, reason, exit_code = spec_status(search.result)
        match exit_code:
            case ExitCode.HOLDS if not has_ir:  # Its states are not comparable.
                return Mutant(mutation, MutantStatus.UNNOTICED)
            case ExitCode.HOLDS:
                return self._classify_survivor(mutation, search, compiled)
            case ExitCode.INCONCLUSIVE:
                return self._undecided(mutation, verdicts.Reason(reason))
            case _:
                return Mutant(mutation, MutantStatus.NOTICED, _killed_by(search.result))

    def _classify_survivor(
        self, mutation: Mutation, search: _Search, compiled: PreparedSpec
    ) -> Mutant:
        """Classify a mutant that passed as surviving or equivalent, by its state graph.

        `compiled` is the mutant itself, or its accelerator.
        """
        mutant = search.spec
        try:
            if compiled is not mutant:  # Its verdict may be the tier's, or from two orders.
                search = self._check(compiled, self.baseline.limits)
            difference = self._compare(search, self._original_search)
            if difference is not None:
                return self._with_trace(mutation, difference, mutant, compiled)
        except (HandOver, UntestedOrder):  # Compiled code cannot stand in for one of the two.
            return Mutant(mutation, MutantStatus.UNNOTICED)
        except Misspeculation:
            # The original has raised it, beyond the limit of its own search.  Checking the mutant
            # again on weaker presumptions would not help, and might never end.
            return self._undecided(mutation, Obstacle.COMPARISON)
        may_differ = search.has_untested_orders or self._original_search.has_untested_orders
        return Mutant(mutation, MutantStatus.UNNOTICED if may_differ else MutantStatus.SAME)

    def _compare(self, mutant: _Search, original: _Search) -> Difference | None:
        """Return a trace that only one of the two allows, if there is one.

        This needs no budget: it ends at the first transition that the original lacks.
        """
        mutant_program, original_program = mutant.spec.program, original.spec.program
        ignored = saved_locals(mutant_program) ^ saved_locals(original_program)
        unordered = fields_with_unshared_orders(mutant_program.module, original_program.module)
        key = ignored, unordered
        if key not in self._texts:
            fields = written_module(self.spec.loaded).fields
            types = {index: fields[index].type for index in unordered}
            self._texts[key] = FieldTexts(ignored, types)

        def side(program: Program, code: SharedCode | None) -> Side:
            if code is None:
                return Side(_modulo_shifts(program), self._texts[key])
            return NativeSide(program, self._texts[key], code)

        def compare() -> Difference | None:
            # An exception may leave the original's side in the middle of a step, so it is put back
            # only after a comparison has ended.
            if (original_side := self._original_sides.pop(key, None)) is None:
                original_side = side(original_program, original.code)
                original_side.remember_moves()
            with suppress(LayoutOverflow):  # as when a limit has ended the original's search
                difference = find_difference(side(mutant_program, mutant.code), original_side)
                self._original_sides[key] = original_side
                return difference
            return find_difference(side(mutant_program, None), side(original_program, None))

        return Deadline.start(self.baseline.limits).run_with_limits(compare)

    def _with_trace(
        self, mutation: Mutation, found: Difference, mutant: PreparedSpec, compiled: PreparedSpec
    ) -> Mutant:
        """Return a survivor with the trace in the terms of its class.  Raises: `HandOver`."""
        trace, is_of_original = found
        owner, compiled = (self.spec, self._original) if is_of_original else (mutant, compiled)
        if compiled is not owner:
            from modelcheck.runner.accelerator.tier_replay import TierReplay  # It needs LLVM.

            trace = TierReplay(owner.program, compiled.loaded.module).adopt_trace(trace)
        elif monotonic_sorts(self.spec.loaded.module):
            trace = NormalisedProgram(owner.program).to_real(trace)
        return Mutant(
            mutation,
            MutantStatus.UNNOTICED,
            trace=trace,
            lacks_trace=is_of_original,
            trace_module=owner.loaded.module,
        )


def _modulo_shifts(program: Program) -> Program:
    """Return the program whose graph is compared: that of a monotonic sort is infinite."""
    return NormalisedProgram(program).program if monotonic_sorts(program.module) else program


def _count_no_op_actions(module: Module) -> int:
    """Return the number of actions without an effect, in their bodies or their helpers."""
    call_graph = CallGraph()
    return sum(
        not any(
            _has_effect(node)
            for function in call_graph.reachable(action.function)
            for node in call_graph.nodes(function)
        )
        for action in module.actions
    )


def _has_effect(node: Node) -> bool:
    """Return whether a node is a field write, a failure or `require(False)`."""
    match node:
        case Assign(place) | CallStmt(_, place) if place is not None:
            return isinstance(root_place(place), FieldPlace)
        case Fail() | Require(Literal(False)):
            return True
        case _:
            return False


def _killed_by(result: Result) -> tuple[str, ...]:
    """Return the violated claims or, if there are none, the unreached covers."""
    return tuple(result.violated or result.unreached_covers)


class FailingBaseline(Diagnostic):
    """The spec fails before any mutation, so a mutation score would be meaningless."""

    code = "MC395"
    message_template = "the spec itself {failure}, so its mutants would fail too"
    help_template = "fix the spec first; `mc check {spec}` shows the failure"

    spec: str
    failure: str
