"""Replay traces and random paths in new interpreters, and decide which differences count.

Processes differ in harmless ways too: in the order of a set, or in an address or a process id that
a field holds.  And a search's hash seed is usually random, so no other process can have it.  A
difference therefore counts only if ten interpreters, each with another seed, all show it in the
same state.  That is paid for only after the first has shown one.  A false invariant needs no such
control: the steps that lead to it are a counterexample under that interpreter's seed.

A library may also ask what else is imported, as in `"click" in sys.modules`, and the search's
process has the checker's own dependencies.  So a last control has the modules that were there
before the spec.  It still lacks all that a step has left behind.
"""

from __future__ import annotations

import marshal
import os
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from functools import partial
from math import inf
from random import Random
from typing import Final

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
from modelcheck.crosscheck.values import OPAQUE
from modelcheck.host.supervisor import Child, ChildCrash, ChildOverrun, start_environment
from modelcheck.loader.execution import ExecutedModule
from modelcheck.loader.syntax.canonical_iteration import Instrumentation
from modelcheck.results.verdict import NewInterpreter
from modelcheck.runner.cross_check.new_interpreter.interpreter import (
    Program,
    ReplayError,
    follow_paths,
)

_PATHS: Final = 40
_WORK: Final = 150_000
"""The work of a sample, in objects: each step copies or reads all those of a state."""
_STEP_OVERHEAD: Final = 100
_MIN_STEPS: Final = 100
_STARTS_WITHOUT_FORK: Final = 4
"""Without `fork`, each path needs an interpreter of its own, so only so many are sampled."""
_MAX_FINDINGS: Final = 4
"""The findings among the sampled paths that are looked into."""
_SEEDS_FOR_ALL: Final = 4
_SAMPLE_SEEDS: Final = range(1, _SEEDS_FOR_ALL + 2)
"""One more than are needed, since the search may have had one of them."""
_CONTROL_SEEDS: Final = range(11, 20)

_VARIES: Final = "a step depends on the process, as the order of a set does"
_IMPORTS: Final = "a step depends on which other modules are imported"
_BLOCKED: Final = "the import or a step does not end there"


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
        own = {name.partition(".")[0] for name in self._program.modules}
        self._with_imports = replace(
            self._program, preloaded=sorted(executed.earlier_packages - own)
        )
        self._depends_on_imports = False
        self._module = module
        self._environment = {
            **start_environment(),
            "PYTHONOPTIMIZE": str(sys.flags.optimize),
            "PYTHONWARNINGS": ",".join(sys.warnoptions),
        }
        setting = self._environment.get("PYTHONHASHSEED", "")
        self._search_seed = int(setting) if setting.isdecimal() else None
        self._is_broken = False
        """Whether an interpreter has failed, as the next one would."""
        self.summary = NewInterpreter()
        self.suspects: set[str | None] = set()
        """The names of the traces with a finding that may yet count; `None` for a sampled path."""

    def replay(self, traces: Mapping[str, Path]) -> dict[str, Difference]:
        """Return a difference for each trace that does not recur."""
        seed = _SAMPLE_SEEDS[0] if self._search_seed is None else self._search_seed
        outcomes = dict(zip(traces, self._run([*traces.values()], seed), strict=False))
        self.suspects = {name for name, outcome in outcomes.items() if outcome.has_finding}
        failed: dict[str, Difference] = {}
        for name, first in outcomes.items():
            path = traces[name]
            outcome = self._confirm(path, first, seed) if first.has_finding else first
            if outcome.difference is not None:
                failed[name] = outcome.difference
                continue
            self.suspects.discard(name)
            if field := self._uncompared_field(path):
                self._note_gap(f"`{field}` cannot be read there")
            elif outcome.is_as_expected:
                self.summary = replace(self.summary, traces=self.summary.traces + 1)
        return failed

    def _uncompared_field(self, trace: Path) -> str | None:
        """Return a field without a plain value, if only its fields show that a trace recurs."""
        if trace.goal is not None or any(step.target is None for step in trace.steps):
            return None
        columns = zip(*(step.target or () for step in trace.steps), strict=True)
        rows = zip(self._module.spec.fields, columns, strict=False)
        return next((name for name, values in rows if OPAQUE in values), None)

    def sample(
        self, engine: Engine, invariants: Sequence[Invariant], depth: int, *, is_all: bool
    ) -> Difference | Path | None:
        """Follow random paths; return a counterexample, or else a difference from the engine."""
        live = LiveInstance(self._module)
        with suppress(Undecidable):
            live.call(Move(None))
        steps = max(_WORK // (_STEP_OVERHEAD + len(live.parts)), _MIN_STEPS)
        budget = PathBudget(_PATHS, 2 * depth + 6, steps, inf if is_all else steps)
        seeds = [seed for seed in _SAMPLE_SEEDS if seed != self._search_seed]
        for seed in seeds[: _SEEDS_FOR_ALL if is_all else 1]:
            chosen = random_paths(engine, budget, Random(seed))  # noqa: S311  # reproducible
            paths = [Path(path, None, invariants) for path in chosen]
            outcomes = self._run(paths, seed, _STARTS_WITHOUT_FORK)
            self.summary = replace(
                self.summary,
                paths=self.summary.paths + len(outcomes),
                steps=self.summary.steps + sum(outcome.length for outcome in outcomes),
                hash_seeds=(*self.summary.hash_seeds, seed),
            )
            self.suspects.add(None)
            for path, first in _best_findings(paths, outcomes):
                outcome = self._confirm(
                    path._replace(steps=path.steps[: first.length]), first, seed
                )
                if outcome.has_finding:
                    return outcome.counterexample or outcome.difference
            self.suspects.remove(None)
        if self._depends_on_imports and self._program is not self._with_imports:
            # Those findings may have crowded out one that counts.
            self._program = self._with_imports
            self.summary = replace(self.summary, paths=0, steps=0, hash_seeds=())
            return self.sample(engine, invariants, depth, is_all=is_all)
        return None

    def _confirm(self, path: Path, outcome: Outcome, seed: int) -> Outcome:
        """Return the outcome of a path with a finding, without the parts that do not count."""
        # A move may have got the wrong one of two equal objects, and an error may be the engine's
        # own.  So such a path counts only in the form in which an instance follows it here.
        if outcome.is_ambiguous or (path.goal and path.goal.error):
            if (exact := with_exact_moves(self._module, path)) is None:
                return self._undecided(
                    f"`{path.steps[outcome.length - 1].move}` cannot be repeated"
                )
            path, outcome = exact, self._run_alone(exact, seed)
        # Other claims were evaluated on the way, and may have disturbed the instance.
        if outcome.counterexample and self._run_alone(outcome.counterexample, seed).is_as_expected:
            return outcome
        if outcome.difference is None:
            return replace(outcome, counterexample=None)
        known = () if self._search_seed is None else (self._search_seed,)
        for control_seed in (*known, *_CONTROL_SEEDS):
            control = self._run_alone(path._replace(invariants=()), control_seed)
            if control.is_as_expected and path.goal is not None:
                return control
            if _essence(control) != _essence(outcome):
                return self._undecided(_VARIES)
        control = self._run_with_imports(path._replace(invariants=()), seed)
        if control.is_as_expected:
            self._depends_on_imports = True
            return self._undecided(_IMPORTS)
        return Outcome(outcome.length, control.difference or outcome.difference)

    def _run_with_imports(self, path: Path, seed: int) -> Outcome:
        """Like `_run_alone`, beside the modules that the search's process had before the spec."""
        control = copy(self)  # If it fails, that is no gap in the comparison.
        control._program = self._with_imports  # noqa: SLF001
        return control._run_alone(path, seed)  # noqa: SLF001

    def _run_alone(self, path: Path, seed: int) -> Outcome:
        """Return the outcome of a path in an interpreter that has not forked."""
        return next(iter(self._run([path], seed)), None) or self._undecided(_BLOCKED)

    def _run(self, paths: Sequence[Path], seed: int, max_starts: float = inf) -> list[Outcome]:
        """Return the outcomes of the first paths; note a gap if one fails or is undecided."""
        outcomes, starts = list[Outcome](), 0
        environment = {**self._environment, "PYTHONHASHSEED": str(seed)}
        try:
            while len(outcomes) < len(paths) and starts < max_starts and not self._is_broken:
                starts += 1
                work = partial(
                    follow_paths, self._program.serialise(), paths[len(outcomes) :], seed
                )
                with (
                    open(os.devnull, "wb") as null,  # noqa: PTH123  # not a path on Windows
                    Child(
                        work, is_interruptible=False, output=null, environment=environment
                    ) as new,
                ):
                    outcomes += new.results()
        except (ReplayError, ChildCrash, OSError, RecursionError) as error:
            self._note_gap(_BLOCKED if isinstance(error, ChildOverrun) else str(error))
            self._is_broken = True
        for subject in filter(None, (outcome.undecided for outcome in outcomes)):
            self._note_gap(f"{subject} cannot be repeated")
        return outcomes

    def _undecided(self, reason: str) -> Outcome:
        self._note_gap(reason)
        return Outcome(undecided=reason)

    def _note_gap(self, reason: str) -> None:
        self.summary = replace(self.summary, gap=self.summary.gap or reason)


def _best_findings(
    paths: Sequence[Path], outcomes: Sequence[Outcome]
) -> list[tuple[Path, Outcome]]:
    """Return a few paths with findings: counterexamples first, and then by length."""
    found = [pair for pair in zip(paths, outcomes, strict=False) if pair[1].has_finding]
    found.sort(key=lambda pair: (pair[1].counterexample is None, pair[1].length))
    return found[:_MAX_FINDINGS]


def _essence(outcome: Outcome) -> object:
    """Return where an outcome differs, but not an exception's text, which may have an address."""
    found = outcome.difference
    return None if found is None else (found.subject, len(found.moves), outcome.values)
