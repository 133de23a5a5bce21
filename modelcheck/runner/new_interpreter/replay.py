"""Replay traces and random paths in new interpreters, and decide which differences count.

Processes differ in harmless ways too: in the order of a set, or in an address or a process id that
a field holds.  And a search's hash seed is usually random, so no other process can have it.  A
difference therefore counts only if every one of ten interpreters, each with another seed, shows
it.  That is paid for only after the first has shown one.  A false invariant needs no such control:
the steps that lead to it are a counterexample under that interpreter's seed.
"""

from __future__ import annotations

import marshal
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from math import inf
from random import Random
from typing import Final, TypeVar

from modelcheck.crosscheck.instance import LiveInstance, LiveModule, Move, Undecidable
from modelcheck.crosscheck.interface import Difference, Engine
from modelcheck.crosscheck.paths import (
    Invariant,
    Outcome,
    Path,
    PathBudget,
    random_paths,
    with_exact_moves,
)
from modelcheck.host.supervisor import Child, ChildCrash, start_environment
from modelcheck.loader.execution import ExecutedModule
from modelcheck.loader.syntax.canonical_iteration import Instrumentation
from modelcheck.runner.new_interpreter.interpreter import Program, ReplayError, follow_paths
from modelcheck.semantics.results.verdict import NewInterpreter

_K = TypeVar("_K")

_PATHS: Final = 40
_WORK: Final = 150_000
"""The work of a sample, in objects: each step copies or reads all those of a state."""
_STEP_OVERHEAD: Final = 100
_MIN_STEPS: Final = 100
_STARTS_WITHOUT_FORK: Final = 4
"""Without `fork`, each path needs an interpreter of its own, so only so many are sampled."""
_MAX_FINDINGS: Final = 8
"""The findings among the sampled paths that are looked into."""
_SEEDS_FOR_ALL: Final = 4
_SAMPLE_SEEDS: Final = range(1, _SEEDS_FOR_ALL + 2)
"""One more than are needed, since the search may have had one of them."""
_CONTROL_SEEDS: Final = range(11, 20)

_LIMIT_REACHED: Final = "a limit was reached"
_NOT_REPEATABLE: Final = "a step or claim cannot be repeated there"
_VARIES: Final = "a step depends on the process, as the order of a set does"


class Replayer:
    """Runs paths of one spec in new interpreters.  `summary` says what it has done so far."""

    def __init__(
        self, module: LiveModule, executed: ExecutedModule, instrumentation: Instrumentation
    ) -> None:
        """Prepare the spec of `module`, whose files get the same `instrumentation`."""
        codes = executed.compile_instrumented(instrumentation)
        class_names = {
            (name, variable): value.__name__
            for name, imported in executed.imported.items()
            for variable, value in imported.namespace.items()
            if isinstance(value, type) and "." in value.__name__
        }
        self._program = Program(
            module.spec,
            [next(iter(codes)), *executed.imported, *executed.external],
            {name: marshal.dumps(code) for name, code in codes.items()},
            class_names,
        )
        self._module, self._environment = module, start_environment()
        setting = self._environment.get("PYTHONHASHSEED", "")
        self._own_seed = [int(setting)] if setting.isdecimal() else []
        """The search's seed, if the environment has fixed it."""
        self.summary = NewInterpreter()
        self.is_confirming = False
        """Whether a sampled path has a finding, so that a limit must not end in a green result."""

    def replay(self, traces: Mapping[_K, Path]) -> dict[_K, Difference]:
        """Return a difference for each trace that does not recur."""
        seed = [*self._own_seed, *_SAMPLE_SEEDS][0]
        traces, outcomes = self._disambiguate(traces, self._run(traces, seed), seed)
        failed, passed = self._confirm(traces, outcomes, _CONTROL_SEEDS)
        passed += sum(x.is_complete and not x.has_finding for x in outcomes.values())
        self.summary = replace(self.summary, traces=passed)
        return failed

    def sample(
        self, engine: Engine, invariants: Sequence[Invariant], depth: int, *, is_all: bool
    ) -> Difference | Path | None:
        """Follow random paths; return a counterexample, or else a difference from the engine."""
        seeds = [seed for seed in _SAMPLE_SEEDS if seed not in self._own_seed]
        live = LiveInstance(self._module)
        with suppress(Undecidable):
            live.call(Move(None))
        steps = max(_WORK // (_STEP_OVERHEAD + len(live.parts)), _MIN_STEPS)
        budget = PathBudget(_PATHS, 2 * depth + 6, steps, inf if is_all else steps)
        for seed in seeds[: _SEEDS_FOR_ALL if is_all else 1]:
            chosen = random_paths(engine, budget, Random(seed))  # noqa: S311  # reproducible
            paths = {n: Path(path, None, invariants) for n, path in enumerate(chosen)}
            outcomes = self._run(paths, seed, _STARTS_WITHOUT_FORK)
            self.summary = replace(
                self.summary,
                paths=self.summary.paths + len(outcomes),
                steps=self.summary.steps + sum(outcome.length for outcome in outcomes.values()),
                hash_seeds=(*self.summary.hash_seeds, seed),
            )
            self.is_confirming = True
            if finding := self._first_finding(paths, outcomes, seed):
                return finding
            self.is_confirming = False
        return None

    def _first_finding(
        self, paths: Mapping[int, Path], outcomes: Mapping[int, Outcome], seed: int
    ) -> Difference | Path | None:
        """Look into the shortest findings, beginning with the counterexamples."""
        failing = [key for key, outcome in outcomes.items() if outcome.has_finding]
        failing.sort(key=lambda key: (outcomes[key].counterexample is None, outcomes[key].length))
        outcomes = {key: outcomes[key] for key in failing[:_MAX_FINDINGS]}
        paths = {
            key: paths[key]._replace(steps=paths[key].steps[: outcome.length])
            for key, outcome in outcomes.items()
        }
        paths, outcomes = self._disambiguate(paths, outcomes, seed)
        # Other claims were evaluated on the way, and may have disturbed the instance.
        found = {key: x.counterexample for key, x in outcomes.items() if x.counterexample}
        for key, outcome in self._run(found, seed).items():
            if outcome.is_complete and not outcome.has_finding:
                return found[key]
        moves_only = {key: path._replace(invariants=()) for key, path in paths.items()}
        failed, passed = self._confirm(moves_only, outcomes, [*self._own_seed, *_CONTROL_SEEDS])
        if passed:
            self._note_gap(_VARIES)
        return min(failed.values(), key=lambda difference: len(difference.moves), default=None)

    def _disambiguate(
        self, paths: Mapping[_K, Path], outcomes: Mapping[_K, Outcome], seed: int
    ) -> tuple[dict[_K, Path], dict[_K, Outcome]]:
        """Repeat the findings that may be due to a wrong object, or to the engine's own rules.

        Only those are kept whose path an instance in this process follows.
        """
        certain, exact = dict[_K, Outcome](), dict[_K, Path]()
        for key, outcome in outcomes.items():
            if not (outcome.has_finding and (outcome.is_ambiguous or paths[key].goal)):
                certain[key] = outcome
            elif (path := with_exact_moves(self._module, paths[key])) is None:
                self._note_gap(_NOT_REPEATABLE)
            else:
                exact[key] = path
        return {**paths, **exact}, certain | self._run(exact, seed)

    def _confirm(
        self, paths: Mapping[_K, Path], outcomes: Mapping[_K, Outcome], seeds: Sequence[int]
    ) -> tuple[dict[_K, Difference], int]:
        """Return the differences that all `seeds` repeat, and how many vanish under some seed."""
        pending = {key: x.difference for key, x in outcomes.items() if x.difference}
        passed = 0
        for seed in seeds:
            repeated = self._run({key: paths[key] for key in pending}, seed)
            for key in [*pending]:
                outcome = repeated.get(key, Outcome(0, is_complete=False))
                if outcome.difference is None:
                    passed += outcome.is_complete
                    del pending[key]
                elif self._essence(outcome.difference) != self._essence(pending[key]):
                    self._note_gap(_VARIES)
                    del pending[key]
        return pending, passed

    def _essence(self, difference: Difference) -> tuple[object, ...]:
        """Leave out an exception's text, which may have an address."""
        is_field = difference.subject in self._module.spec.fields
        return difference.subject, len(difference.moves), is_field and difference.python

    def _run(
        self, paths: Mapping[_K, Path], seed: int, max_starts: int | None = None
    ) -> dict[_K, Outcome]:
        """Return the outcomes under a hash seed; note a gap for any that is missing or partial."""
        outcomes, wanted, gap = list[Outcome](), [*paths.values()], self.summary.gap
        self._note_gap(_LIMIT_REACHED)  # until the last one has arrived
        try:
            for _ in range(max_starts or len(wanted)):
                outcomes += self._start(wanted[len(outcomes) :], seed)
        except (ReplayError, ChildCrash, OSError, RecursionError) as error:
            gap = str(error)
        self.summary = replace(self.summary, gap=gap)
        if not all(outcome.is_complete for outcome in outcomes):
            self._note_gap(_NOT_REPEATABLE)
        return dict(zip(paths, outcomes, strict=False))

    def _start(self, paths: Sequence[Path], seed: int) -> Iterator[Outcome]:
        if not paths:
            return
        work = partial(follow_paths, self._program.serialise(), paths, seed)
        environment = {**self._environment, "PYTHONHASHSEED": str(seed)}
        with (
            open(os.devnull, "wb") as output,  # noqa: PTH123  # not a path on Windows
            Child(work, is_interruptible=False, output=output, environment=environment) as child,
        ):
            yield from child.results()

    def _note_gap(self, reason: str) -> None:
        self.summary = replace(self.summary, gap=self.summary.gap or reason)
