"""Run the cross-check on a result, and withdraw the verdicts that it contradicts.

The default budget grows with the spec and the search.  It counts work and not seconds, so a command
always compares the same sample.  `reports/testing.md` says which seeded faults it catches.

The verdict stands if a step cannot be replayed, as when its argument is one of several equal
mutable objects.  For an action with thousands of outcomes, the check of a compiled spec runs a
sample.  On the Python tier it runs them all, which can take far longer than an accelerated search.
If an accelerator merges states of the tier, the report may count more transitions than were
generated, or say "up to symmetry" for one state of each merged group.
"""

from __future__ import annotations

import ast
import io
import logging
import sys
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from copy import copy
from dataclasses import replace
from functools import cached_property
from itertools import islice
from math import inf, prod
from os.path import realpath
from random import Random
from typing import TYPE_CHECKING, Final

from modelcheck.crosscheck import instance, lockstep, processes, rules
from modelcheck.crosscheck.interface import Difference, EngineStep, Verdicts, Violation
from modelcheck.crosscheck.paths import Goal, Invariant, Path
from modelcheck.crosscheck.sampling import Budget, Sampler
from modelcheck.crosscheck.values import are_same, format_plain
from modelcheck.engines.options import ALL_TRANSITIONS
from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.value_conversion import (
    describe_exception,
    to_declared_value,
    to_value,
)
from modelcheck.host.interrupts import current_latch
from modelcheck.ir.claims import IMPLICIT_CLAIMS, INVARIANT_KINDS, ClaimKind
from modelcheck.ir.module import OPAQUE
from modelcheck.ir.values import Atom
from modelcheck.lang.processes import processes_of
from modelcheck.limits import STOP_EXCEPTIONS, CancelledError, Deadline, StageProgress, stop_reason
from modelcheck.loader.syntax.canonical_iteration import Instrumentation
from modelcheck.results import verdict as verdicts
from modelcheck.results.verdict import withdraw
from modelcheck.runner.cross_check.engine_views import CodeView, EngineView, VisitedView, to_plain
from modelcheck.semantics import trace as traces
from modelcheck.semantics.interpreter import transition_system as interpreter
from modelcheck.semantics.interpreter.environment import Env
from modelcheck.semantics.interpreter.evaluation import execute as execute_body
from modelcheck.semantics.saved_references import saves_references
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Generator, Iterable, Mapping, Sequence

    from modelcheck.compiler.loaded_spec import LoadedSpec
    from modelcheck.crosscheck.rules import Namespace
    from modelcheck.engines.python.loaded_spec import Program
    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Parameter
    from modelcheck.ir.types import Type
    from modelcheck.ir.values import Value
    from modelcheck.lang.processes import ProcessLayout
    from modelcheck.limits import ProgressObserver
    from modelcheck.loader.execution import ExecutedModule
    from modelcheck.results.verdict import Result
    from modelcheck.runner.cross_check.new_interpreter.replay import Replayer
    from modelcheck.runner.drivers.searched import Searched
    from modelcheck.runner.spec_loading import PreparedSpec

_MIN_STEPS: Final = 20
"""A time limit that ends the cross-check before this many steps leaves no verdict."""
_UNFINISHED: Final = "the search finished, but its cross-check did not; allow a little more time"
_BASE_WORK: Final = 6000
"""The work of the default budget, in method calls; it takes about a tenth of a second."""
_STEPS_PER_EXTRA_CALL: Final = {"native": 4000, "python": 100}
"""A long search earns one more call for this many generated states, by engine."""
_FULL_RATE_CALLS: Final = 1000
_FULL_RATE_WORDS: Final = 8
"""Narrower states are searched faster, so beyond `_FULL_RATE_CALLS` they earn in proportion."""
_SMALL_TRANSITIONS: Final = 220
"""By default, a model with up to this many is covered completely."""
_MAX_RUNS: Final = 256
"""About this many bindings and choices of one action, or of `@init`, are tried in each state."""
_TOUR_RUNS: Final = 30_000
"""In a small model, an action may instead run this often in all states together."""
_STEPS_PER_STORED_STATE: Final = 12
_MAX_WALK_LENGTH: Final = 400
_STATELESS_PACKAGES: Final = frozenset(
    {
        *("modelcheck", "annotated_types", "typing_extensions", "__future__", "abc", "bisect"),
        *("collections", "contextlib", "copy", "dataclasses", "enum", "fractions", "functools"),
        *("heapq", "itertools", "json", "math", "operator", "re", "string", "types", "typing"),
    }
)
"""A spec that imports only these is not replayed in a new interpreter."""
_LIVENESS: Final = (ClaimKind.TEMPORAL, ClaimKind.RECOVERABLE)
_EVALUATED_LIVE: Final = (*INVARIANT_KINDS, ClaimKind.DEADLOCK)


def cross_check(
    spec: PreparedSpec,
    result: Result,
    limits: verdicts.Limits,
    searched: Searched | None = None,
    names: frozenset[str] | None = None,
    budget: int | None = None,
    observer: ProgressObserver | None = None,
    *,
    is_provisional: bool = False,
) -> Result:
    """Replay the traces of `result` on a live instance; if it is green, also sample `searched`.

    `names` has the selected claims, and `budget` is as `EngineOptions.cross_check`.  A result that
    `is_provisional` will be checked again, and so starts no new interpreter.
    """
    is_green = result.is_search_finished or any(
        isinstance(claim.verdict, verdicts.Holds) for claim in result.properties
    )
    check, latch = _CrossCheck(spec, result), current_latch()
    deadline, streams = Deadline.start(limits, observer), (sys.stdout, sys.stderr)
    deadline.advice.elapsed_s = result.advice_s
    is_decisive = is_green and searched is not None and budget is None  # The default is short.
    is_decisive |= bool(result.violations) and _needs_new_interpreter(spec.loaded)
    earlier_interrupts = latch.count

    def poll(stage: Callable[[], str]) -> None:
        """Show the progress of a tour of any size, and keep it within the limits."""
        with redirect_stdout(streams[0]), redirect_stderr(streams[1]):
            reason = deadline.poll(
                lambda seconds: StageProgress(0, 0, 0, 0, seconds, stage=stage())
            )
        if reason is not None:
            raise CancelledError(reason)

    def work() -> None:
        with silenced():
            check.replay_traces()
            if result.violations and not is_provisional:  # They matter more than the sample.
                check.replay_in_new_interpreter()
            is_agreed = check.summary.disagreement is None
            if is_green and is_agreed and searched is not None and result.statistics.distinct:
                check.sample(searched, names, budget, poll)
            if not is_provisional:
                check.replay_in_new_interpreter()
        if latch.count > earlier_interrupts:  # Closing a generator swallows the exception.
            latch.raise_if_interrupted()

    try:
        if is_green or result.violations or result.cover_depths:
            deadline.begin_phase("cross-check")
        deadline.run_with_grace_period(work, is_decisive=is_decisive)
    except (CancelledError, *STOP_EXCEPTIONS) as error:
        reason = stop_reason(error)
        check.stop_new_interpreter(reason)
        if check.summary.tour is not None:
            check.summary = replace(check.summary, tour=replace(check.summary.tour, stopped=reason))
        if is_green and not (reason is verdicts.Reason.TIME and check.may_end_early):
            check.result = withdraw(check.result, reason)
            is_hurried = reason in {verdicts.Reason.TIME, verdicts.Reason.INTERRUPTED}
            if result.is_search_finished and is_hurried:
                check.result = replace(
                    check.result, note=result.note or _UNFINISHED, lacks_only_cross_check=True
                )
    summary = replace(check.summary, new_interpreter=check.new_interpreter_summary())
    return replace(check.result, cross_check=None if summary == verdicts.CrossCheck() else summary)


def spec_file(spec: PreparedSpec) -> instance.SpecFile:
    """Return what the cross-check needs in order to execute a spec with its parameters."""
    loaded, executed = spec.loaded, spec.loaded.file.executed
    name, layouts = loaded.module.name, processes_of(loaded.spec_class)
    files = _generator_files(layouts)

    def execute(rewrite: Callable[[ast.Module], ast.Module], hooks: Namespace) -> list[Namespace]:
        unexpanded = _instrumentation(loaded, rewrite, hooks)
        try:
            fresh = _namespaces(executed.run_instrumented(unexpanded))
            rewritten = (realpath(x["__file__"]) for x in fresh if processes.Loop.NAME in x)
            if layouts and (processes_of(fresh[0][name]) or files.difference(rewritten)):
                # A base class or a generator is in a module that can run only once.
                fresh = _namespaces(executed.run_instrumented(unexpanded._replace(expands=True)))
        except (SpecError, ConfigError):  # it registers something, so it can run only once
            return _namespaces(executed)
        return fresh

    fields = tuple(loaded.module.field_names())
    is_python_tier = not loaded.module.has_bodies
    has_graphs = loaded.options.graph_cause is not None
    inferred = spec.program.history_arguments
    if loaded.description is None:
        return instance.SpecFile(
            execute, name, fields, is_python_tier, layouts, has_graphs, history_arguments=inferred
        )
    is_impure = "MC412" in loaded.description.warnings
    find_counters = loaded.description.observations.library_counters.find
    return instance.SpecFile(
        execute,
        name,
        fields,
        is_python_tier,
        layouts,
        has_graphs,
        is_impure,
        find_counters,
        loaded.description.member_sharing,
        inferred,
    )


def _generator_files(layouts: Iterable[ProcessLayout]) -> set[str]:
    """Return the files, other than the spec's, in which a process can wait."""
    sites = (site for layout in layouts for location in layout.locations for site in location.chain)
    return {site.file for site in sites if site.file}


def _instrumentation(
    loaded: LoadedSpec, rewrite: Callable[[ast.Module], ast.Module], hooks: Namespace
) -> Instrumentation:
    # Code in other folders may have generators, or on the Python tier a failed `require`.
    files, external = _generator_files(processes_of(loaded.spec_class)), None
    if files or not loaded.module.has_bodies:
        external = Instrumentation(
            processes.rewrite_generators if files else copy, hooks, expands=False
        )
    return Instrumentation(rewrite, hooks, external, expands=False)


def _needs_new_interpreter(loaded: LoadedSpec) -> bool:
    """Return whether a spec is not compiled, and imports code that may keep state."""
    if loaded.module.has_bodies:
        return False
    file = loaded.file
    names = [str(node.module) for node in file.source.find(ast.ImportFrom)]
    names += [alias.name for node in file.source.find(ast.Import) for alias in node.names]
    names += [node.id for node in file.source.find(ast.Name) if node.id == "__import__"]
    # A user's module may be named like a standard one.
    stateless = _STATELESS_PACKAGES.difference(file.imported, file.executed.external)
    return any(name.partition(".")[0] not in stateless for name in names)


def _namespaces(executed: ExecutedModule) -> list[Namespace]:
    imported = (module.namespace for module in executed.imported.values())
    return [executed.namespace, *imported, *executed.external.values()]


def to_move(step: traces.Step, classes: Mapping[str, type]) -> instance.Move:
    """Return the call that a step of a trace makes."""
    arguments = tuple(to_plain(value, classes) for _, value in step.arguments)
    picks = tuple(instance.Pick(to_plain(value, classes)) for value in step.choices)
    return instance.Move(step.action, arguments, picks)


def live_state(program: Program, live: instance.LiveInstance) -> traces.State:
    """Return the fields of a live instance as the state of a trace."""
    return tuple(_to_value(program, live.field(f.name), f.type) for f in program.module.fields)


def is_live_state(state: traces.State, live: instance.LiveInstance) -> bool:
    """Return whether a state agrees with all that a live instance shows."""
    return are_same((to_plain(value, live.module.classes) for value in state), live.fields)


def interpret_call(
    module: Module,
    before: traces.State,
    binding: traces.Binding,
    call: instance.Call,
    classes: Mapping[str, type],
) -> traces.Step | None:
    """Return the IR's step for a call of an action, or `None` if it has none with its choices.

    Its state has the temporaries and copies of locations that real generators do not show.
    Raises: `Undecidable` if there are too many choices.
    """
    action = module.action(call.move.action or "")
    start = Env(interpreter.named_fields(module, before), dict(binding))
    steps = interpreter.enumerate_choices(
        module, action.name, binding, start, lambda env: execute_body(action.function.body, env)[0]
    )
    for step in islice(steps, _MAX_RUNS):
        if call.began_with(to_plain(choice, classes) for choice in step.choices):
            return step
    if next(steps, None) is not None:
        raise instance.Undecidable
    return None


def _to_value(program: Program, obj: object, type_: Type) -> Value:
    runtime = program.runtime
    try:
        return to_declared_value(obj, type_) if runtime is None else runtime.value(obj)
    except Exception:  # noqa: BLE001  # the engine never had to show this object
        with suppress(TypeError, RecursionError):  # a frame without its temporaries has no type
            return to_value(obj)
        return Atom(type(obj).__name__, f"a {type(obj).__name__}", 0)


@contextmanager
def silenced() -> Generator[None]:
    """Discard what the spec prints and logs; the search has shown that already."""
    level = logging.root.manager.disable
    logging.disable()
    try:
        with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
            yield
    finally:
        logging.disable(level)


def _checked_names(result: Result) -> frozenset[str]:
    """Return the claims and covers to compare.  The walks keep the messages that a search drops."""
    claims = (claim for claim in result.properties if not claim.could_see_dropped_message)
    return frozenset(claim.name for claim in (*claims, *result.covers))


def _verdicts(result: Result, selected: Collection[str], *, is_exhaustive: bool) -> Verdicts:
    violated = result.violated
    if not is_exhaustive:
        return Verdicts(selected, violated, (), {})
    decided = [
        claim
        for claim in result.properties
        if not isinstance(claim.verdict, verdicts.Inconclusive)
        or claim.verdict.reason is verdicts.Reason.CONSTRAINT
    ]
    unhit = [claim.name for claim in decided if claim.name not in violated]
    unhit += result.unreached_covers
    liveness = {claim.name: claim.name in violated for claim in decided if claim.kind in _LIVENESS}
    return Verdicts(selected, violated, unhit, liveness)


def _count_branches(sampler: Sampler) -> verdicts.BranchCount | None:
    """Count the branches of transitions; those of disabled steps are sampled, but not reported."""
    counts = [count for branch, count in sampler.branches.items() if branch.is_taken]
    return verdicts.BranchCount(len(counts) - counts.count(0), len(counts)) if counts else None


class _CrossCheck:
    """The result and the summary so far, which a limit may cut short at any time."""

    def __init__(self, spec: PreparedSpec, result: Result) -> None:
        self._spec, self._module = spec, spec.loaded.module
        self.result, self.summary = result, verdicts.CrossCheck()
        self.may_end_early = False
        """Whether enough has been compared, and nothing has been found."""
        self._replayer: Replayer | None = None
        self._unconfirmed: dict[str, Path] = {}
        """The traces that are yet to be replayed in a new interpreter."""
        self._is_stopped = False

    @cached_property
    def _live(self) -> instance.LiveModule:
        return instance.LiveModule(spec_file(self._spec))

    def _start_replayer(self) -> Replayer | None:
        """Return the replayer, if the spec needs a new interpreter."""
        loaded = self._spec.loaded
        if self._replayer is None and _needs_new_interpreter(loaded):
            from modelcheck.runner.cross_check.new_interpreter.replay import (
                Replayer,  # seldom needed
            )

            rewrite = processes.rewrite if self._live.spec.layouts else rules.rewrite
            same = _instrumentation(loaded, rewrite, {})._replace(expands=self._live.is_expanded)
            self._replayer = Replayer(self._live, loaded.file.executed, same)
        return self._replayer

    def replay_traces(self) -> None:
        """Replay each counterexample and witness, and withdraw those that CPython does not take."""
        paths: dict[str, Path] = {}
        for claim, verdict in self.result.violations:
            name = claim.name if claim.kind in _EVALUATED_LIVE else verdict.raising_claim
            error = verdict.raising_claim and verdict.message
            paths[claim.name] = self._to_path(verdict.trace, name, verdict.binding, error)
        for cover in self.result.covers:
            if cover.witness:
                paths[cover.name] = self._to_path(cover.witness, cover.name, cover.binding)
        failed = [name for name, path in paths.items() if not self._replays(path)]
        if failed:
            self._withdraw_traces(failed)
        if _needs_new_interpreter(self._spec.loaded):
            self._unconfirmed = {name: path for name, path in paths.items() if name not in failed}

    def replay_in_new_interpreter(self) -> None:
        """Withdraw the traces that do not recur there.  Follows `replay_traces`."""
        if self._unconfirmed and (replayer := self._start_replayer()):
            for name, difference in replayer.replay(self._unconfirmed).items():
                self._record(difference, is_new_interpreter=True)
                self._withdraw_traces([name])
            self._unconfirmed = {}

    def stop_new_interpreter(self, reason: verdicts.Reason) -> None:
        """After a limit, withdraw what has differed in one interpreter, but was not yet judged."""
        if self._replayer is not None:
            self._is_stopped = True
            if self._replayer.suspects:
                self._withdraw_traces(self._replayer.suspects, reason)

    def new_interpreter_summary(self) -> verdicts.NewInterpreter | None:
        summary = None if self._replayer is None else self._replayer.summary
        if self._unconfirmed or self._is_stopped:
            return replace(summary or verdicts.NewInterpreter(), gap="the check was stopped")
        return summary

    def _withdraw_traces(
        self, failed: Collection[str | None], reason: verdicts.Reason = verdicts.Reason.CROSS_CHECK
    ) -> None:
        unknown, result = verdicts.Inconclusive(reason), withdraw(self.result, reason)
        self.result = replace(
            result,
            properties=tuple(
                replace(claim, verdict=unknown) if claim.name in failed else claim
                for claim in result.properties
            ),
            covers=tuple(
                replace(cover, witness=None) if cover.name in failed else cover
                for cover in result.covers
            ),
        )

    def _to_path(
        self,
        trace: traces.Trace,
        claim: str | None,
        binding: traces.Binding,
        error: str | None = None,
    ) -> Path:
        def plain(values: Iterable[Value]) -> tuple[object, ...]:
            return tuple(to_plain(value, self._live.classes) for value in values)

        def to_step(step: traces.Step) -> EngineStep:
            move = to_move(step, self._live.classes)
            return EngineStep(move, None if step.state is None else plain(step.state), step.error)

        # The class cannot be called without an initial state, or if a parameter's domain raises.
        steps = tuple(
            to_step(step)
            for step in trace.steps
            if step != traces.NO_INITIAL_STATE
            and len(step.arguments) == len(self._parameters(step.action))
        )
        arguments = plain(value for _, value in binding)
        return Path(steps, None if claim is None else Goal(claim, arguments, error))

    def _replays(self, path: Path) -> bool:
        # Some errors of a claim, such as a dependence on an order, are the engine's own.
        goal = path.goal
        claim, arguments = (goal.name, goal.arguments) if goal and not goal.error else (None, ())
        with suppress(instance.Undecidable):
            difference = lockstep.replay(self._live, path.steps, claim, arguments)
            self.summary = replace(self.summary, traces=self.summary.traces + 1)
            if difference is not None:
                self._record(difference)
                return False
        return True

    def sample(
        self,
        searched: Searched,
        names: frozenset[str] | None,
        steps: int | None,
        poll: Callable[[Callable[[], str]], None],
    ) -> None:
        """Walk beside the engine, and compare its stored states and its visited set."""
        result, counts = self.result, self.result.statistics
        checked = _checked_names(result)
        selected = checked | ({"deadlock"} if names is None or "deadlock" in names else set())
        # After an error, a search skips states and steps that are hard to tell from lost ones.
        stored = None if "evaluation" in result.violated else searched.visited
        wants_all = steps == ALL_TRANSITIONS
        is_all = wants_all and stored is not None
        steps = None if wants_all else steps
        # Dead messages may disable a guard, so a tour cannot let one state stand for the others.
        small = 0 if result.dead_messages else steps or _SMALL_TRANSITIONS
        transitions, max_runs = inf if is_all else small, _MAX_RUNS
        if counts.generated <= transitions:
            max_runs = ALL_TRANSITIONS if is_all else max(max_runs, _TOUR_RUNS // counts.distinct)

        def on_step() -> None:
            try:
                if is_all:
                    poll(lambda: f"cross-check: {sampler.toured:,} transitions")
            except CancelledError:
                sampler.look_up()  # a state that was walked must not be lost unnoticed
                raise

        with use_context(searched.system.context):
            fields, classes = len(self._module.fields), self._live.classes
            engine = EngineView(searched, fields, checked, classes, max_runs)
            total = steps or self._default_budget(engine, searched)
            length = min(2 * counts.depth + 6, max(total // 2, 8), _MAX_WALK_LENGTH)
            budget = Budget(total, 0 if steps else (total + 1) // 2, length, transitions)
            size, native = -(-total // _STEPS_PER_STORED_STATE), searched.native
            code = None if native is None else CodeView(engine, native, checked, size)
            visited = None if stored is None else VisitedView(stored, engine, code, result)
            expected = _verdicts(result, selected, is_exhaustive=visited is not None)
            checker = lockstep.CrossChecker(self._live, engine, code, expected)
            sampler = Sampler(checker, visited, on_step)  # pyright: ignore[reportArgumentType]
            has_probes = native is not None or searched.system.branch_witnesses() is not None
            try:
                finding = sampler.run(budget, counts.generated)
            finally:
                self._summarise(sampler, checker, has_probes=has_probes, is_all=is_all)
                self.summary = replace(self.summary, is_tour_refused=wants_all and not is_all)
                self.may_end_early = checker.steps >= _MIN_STEPS and not sampler.is_confirming
            if finding is None and (replayer := self._start_replayer()):
                self._sample_new_interpreter(replayer, engine, checked, is_all=wants_all)
        if finding is not None:
            self.may_end_early = False
            self.result = withdraw(result, verdicts.Reason.CROSS_CHECK)
            if isinstance(finding, Violation):
                self._refute(finding)
            else:
                self._record(finding)
                if finding.method in expected.liveness:
                    self._withdraw_traces([finding.method])

    def _summarise(
        self, sampler: Sampler, checker: lockstep.CrossChecker, *, has_probes: bool, is_all: bool
    ) -> None:
        left_out = (name for name in checker.verdicts.liveness if name not in sampler.liveness)
        tour = verdicts.Tour(
            sampler.toured,
            sampler.discovered,
            sampler.is_complete,
            sampler.is_reduced,
            tuple(left_out),
        )
        self.summary = replace(
            self.summary,
            steps=checker.steps,
            stored_states=checker.stored_states,
            is_sampled=True,
            is_expanded=self._live.is_expanded,
            tour=tour if is_all or sampler.discovered else None,
            looked_up=sampler.looked_up,
            dropped_deliveries=sampler.delivered,
            liveness=tuple(sampler.liveness),
            branches=_count_branches(sampler) if has_probes else None,
            uncompared_fields=tuple(sorted(checker.uncompared_fields)),
        )

    def _sample_new_interpreter(
        self, replayer: Replayer, engine: EngineView, checked: frozenset[str], *, is_all: bool
    ) -> None:
        random = Random(0)  # noqa: S311  # for a reproducible sample
        is_impure, violated = self._live.spec.has_impure_claims, self.result.violated
        failing = {*violated, *(verdict.raising_claim for verdict in violated.values())}
        invariants = [
            Invariant(
                claim.name,
                None
                if (domains := engine.domains(claim.name)) is None
                else lockstep.sample_bindings(domains, random),
                needs_replay=is_impure or claim.over_steps,
            )
            for claim in self._module.claims
            if claim.kind in INVARIANT_KINDS and claim.name in checked - failing
        ]
        self.may_end_early = True
        finding = replayer.sample(engine, invariants, self.result.statistics.depth, is_all=is_all)
        if finding is not None:
            self.result = withdraw(self.result, verdicts.Reason.CROSS_CHECK)
        if isinstance(finding, Difference):
            self._record(finding, is_new_interpreter=True)
        elif finding is not None:
            from modelcheck.runner.cross_check.new_interpreter.traces import (
                to_verdict,  # seldom needed
            )

            self._set_refuted(*to_verdict(finding, self._module, self._live.classes))
            self.summary = replace(self.summary, refuting_seed=replayer.summary.hash_seeds[-1])

    def _default_budget(self, engine: EngineView, searched: Searched) -> int:
        """Return the steps that a fixed amount of work buys, and more after a long search."""
        counts, module = self.result.statistics, self._module
        bindings = (prod(map(len, engine.domains(claim.name) or ())) for claim in module.claims)
        calls_per_step = (
            4 * (len(module.actions) + len(module.fields))
            + 8 * min(counts.generated // max(1, counts.distinct), _MAX_RUNS)
            + sum(min(count + 1, lockstep.MAX_BINDINGS) for count in bindings)
        )
        extra = counts.generated // _STEPS_PER_EXTRA_CALL[self.result.engine]
        if searched.native is not None:
            words = searched.native.fallback.layout.words
            extra = min(extra, _FULL_RATE_CALLS + extra * words // _FULL_RATE_WORDS)
        steps = min((_BASE_WORK + extra) // calls_per_step, 30 * counts.generated)
        return steps + min(_MIN_STEPS, 2 * steps + 4)

    def _record(self, difference: Difference, *, is_new_interpreter: bool = False) -> None:
        module = self._module
        functions = {action.name: action.function for action in module.actions}
        span = (
            (functions | module.evaluated_claims()).get(difference.method or "", module.init).span
        )
        fields = zip(module.fields, difference.state, strict=False)
        disagreement = verdicts.Disagreement(
            difference.subject,
            difference.engine,
            difference.python,
            span,
            tuple(map(str, difference.moves)),
            tuple(f"{field.name} = {format_plain(value)}" for field, value in fields),
            is_new_interpreter,
        )
        self.summary = replace(self.summary, disagreement=self.summary.disagreement or disagreement)

    def _refute(self, violation: Violation) -> None:
        """Make what the live instance did the counterexample of its claim."""
        live = instance.LiveInstance(instance.LiveModule(self._live.spec))
        error, raiser = violation.error, violation.claim
        steps: list[traces.Step] = []
        for move in violation.moves:
            steps.append(self._trace_step(live, move, steps[-1].state if steps else None))
        name = "evaluation" if error is not None or raiser is None else raiser
        claim = self._module.find_claim(raiser)
        arguments = map(live.argument, violation.arguments)
        binding = self._binding(claim.function.parameters if claim else (), [*arguments])
        verdict = verdicts.Violated(traces.Trace(tuple(steps)), binding, steps[-1].error)
        if error is not None and raiser is not None:
            message = f"{raiser} raises {describe_exception(error, live.method(raiser))}"
            verdict = replace(
                verdict, message=message, raising_claim=raiser, claim_stack=call_stack(error)
            )
        self._set_refuted(name, verdict)

    def _set_refuted(self, name: str, verdict: verdicts.Violated) -> None:
        properties = [*self.result.properties]
        if name in IMPLICIT_CLAIMS:
            properties.append(verdicts.PropertyResult(name, IMPLICIT_CLAIMS[name], verdict))
        updated = (replace(old, verdict=verdict) if old.name == name else old for old in properties)
        self.result = replace(self.result, properties=tuple(updated))
        self.summary = replace(self.summary, refuted=name)

    def _trace_step(
        self, live: instance.LiveInstance, move: instance.Move, before: traces.State | None
    ) -> traces.Step:
        call = live.call(move)
        binding = self._binding(self._parameters(move.action), call.arguments)
        choices = tuple(_to_value(self._spec.program, obj, OPAQUE) for obj in call.chosen)
        if call.error is not None:
            message = describe_exception(call.error, live.method(move.action))
            return traces.Step(
                move.action, binding, choices, None, message, stack=call_stack(call.error)
            )
        if (
            before
            and self._module.has_bodies
            and (live.module.processes.is_partial(live.root) or saves_references(self._module))
        ):
            with suppress(instance.Undecidable):
                step = interpret_call(self._module, before, binding, call, live.module.classes)
                if step and step.state and is_live_state(step.state, live):
                    return step
        return traces.Step(move.action, binding, choices, live_state(self._spec.program, live))

    def _parameters(self, action: str | None) -> tuple[Parameter, ...]:
        return () if action is None else self._module.action(action).function.parameters

    def _binding(
        self, parameters: Iterable[Parameter], objects: Sequence[object]
    ) -> traces.Binding:
        pairs = zip(parameters, objects, strict=True)
        return tuple((p.name, _to_value(self._spec.program, obj, p.type)) for p, obj in pairs)
