"""Implementation of `mc why`: minimize a counterexample by removing steps and replaying."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.commands.common.errors import TraceNoLongerReproduces
from modelcheck.commands.replay import LoadedTrace, find_trace, replay_trace, reported, saved_run
from modelcheck.explicit.explanation.explainer import explain
from modelcheck.explicit.traces.replay import Refused
from modelcheck.ir.claims import ClaimKind
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.semantics.results.trace_analysis import TraceAnalysis
    from modelcheck.semantics.results.verdict import Limits


def load_counterexample(
    named: str, spec: str | None, given: RawParameters, name: str | None, limits: Limits
) -> LoadedTrace:
    """Give the run in the report `named`, of the class `spec`, or else of the one that it names.

    Where a spec is named itself, it is the run that a check finds.
    Raises: `SpecError` and `ConfigError`, as `saved_run` and `find_trace` do.
    """
    if "::" in named or named.endswith(".py") or Path(named).is_dir():
        return find_trace(named, given, name, limits=limits)
    path = Path(named)
    return saved_run(spec or reported(path, name), given, path, name)


def explain_counterexample(run: LoadedTrace, limits: Limits) -> TraceAnalysis | Refused:
    """Explain a run, or give the first step that the spec does not allow any more.

    Raises: `ConfigError` (MC375) where the run does not show any more what it was saved for.
    """
    taken = replay_trace(run)
    if isinstance(taken, Refused):
        return taken
    found = explain(run.ready.program, taken.trace, run.name, run.binding, run.loop, limits)
    if found is None:
        covers = run.ready.loaded.module.of_kind(ClaimKind.COVER)
        show = "reach" if any(each.name == run.name for each in covers) else "break"
        raise ConfigError(TraceNoLongerReproduces(run.ready.spec, show, run.name))
    return found
