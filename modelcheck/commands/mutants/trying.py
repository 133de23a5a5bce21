"""A mutant, checked as the protocol is; and where no claim notices it, compared with that."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from modelcheck.commands.engines import explored
from modelcheck.commands.judgement import BaselineError, judge
from modelcheck.commands.means import Means
from modelcheck.commands.mutants.errors import FailingBaseline
from modelcheck.commands.mutants.graphs import beyond, graph_of, run_along
from modelcheck.commands.opening import program_of
from modelcheck.explicit.options import Options
from modelcheck.explicit.reference.watch import MemoryOver, TimeOver
from modelcheck.frontend.loading import open_spec
from modelcheck.frontend.lower import lower
from modelcheck.host.interrupts import interrupts
from modelcheck.ir.digest import digest_of
from modelcheck.report.mutants import Fate, Mutant
from modelcheck.semantics.verdict import Reason, Violated
from modelcheck.semantics.within import answered_within
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.edits import replaced
from modelcheck.source.exits import Exit
from modelcheck.source.shell import typed

if TYPE_CHECKING:
    from pathlib import Path

    from modelcheck.commands.mutants.graphs import Graph
    from modelcheck.commands.opening import Ready
    from modelcheck.explicit.reference.program import Program
    from modelcheck.report.mutants import Change
    from modelcheck.semantics.verdict import Limits, Result

_MEANS: Final = Means(workers=1)


def check_baseline(spec: Ready, limits: Limits) -> Reason | None:
    """Check the spec without any mutation, and return the limit that cut this short, if any.

    Raises: `BaselineError` (MC395) if the spec fails.
    """
    result = _checked(spec, limits)
    _, reason, exit_code = judge(result)
    if exit_code in {Exit.HOLDS, Exit.INCONCLUSIVE}:
        return None if result.cutoff is Reason.CONSTRAINT else result.cutoff
    module, names = spec.loaded.module, _by(result)
    failure = f"fails ({reason})" if reason else "violates " + ", ".join(f"`{n}`" for n in names)
    spans = (each.span for name, each in module.judged().items() if name in names)
    diagnostic = FailingBaseline(typed(spec.spec), failure, span=next(spans, module.span))
    raise BaselineError(diagnostic, exit_code)


def _checked(spec: Ready, limits: Limits) -> Result:
    """Check a spec; Ctrl-C ends the whole command, not only this check."""
    result, _ = explored(spec, Options(limits, is_read=False), _MEANS)
    interrupts().heed()
    return answered_within(result, spec.loaded.module, ())


@dataclass(frozen=True)
class Trial:
    """A protocol whose mutants are tried, each to these limits."""

    spec: Ready
    path: Path
    limits: Limits

    @cached_property
    def _graph(self) -> Graph:
        return graph_of(self.spec.program, self.limits)

    @cached_property
    def _digest(self) -> str:
        return digest_of(self.spec.loaded.module)

    def tried(self, change: Change) -> Mutant:
        """Tell what becomes of the protocol with a change."""
        loaded, name = self.spec.loaded, self.spec.loaded.module.name
        text = f"{replaced(loaded.file.source, change.span, change.text)}\n{_WORDS}\n"
        try:
            file = open_spec(self.path, dict(self.spec.given), shown=loaded.file.path, text=text)
            mutant = lower(file, name)
        except (SpecError, ConfigError):
            return Mutant(change, Fate.REFUSED)
        if digest_of(mutant.module) == self._digest:
            return Mutant(change, Fate.SAME)
        made = replace(self.spec, loaded=mutant)
        result = _checked(made, self.limits)
        match judge(result).exit_code:
            case Exit.HOLDS:
                try:
                    return self._compared(change, program_of(mutant))
                except (TimeOver, MemoryOver, MemoryError):
                    return Mutant(change, Fate.UNDECIDED)
            case Exit.INCONCLUSIVE:
                return Mutant(change, Fate.UNDECIDED)
            case _:
                return Mutant(change, Fate.NOTICED, _by(result))

    def _compared(self, change: Change, program: Program) -> Mutant:
        """Tell a mutant that no claim notices from the protocol, if that can be."""
        found = beyond(self._graph, program, self.limits)
        if isinstance(found, list):
            return Mutant(change, Fate.UNNOTICED, run=run_along(program, found))
        run = self._graph.beyond(found)
        if run is not None:
            trace = run_along(self.spec.program, run)
            return Mutant(change, Fate.UNNOTICED, run=trace, lacks=True)
        return Mutant(change, Fate.SAME)


_WORDS: Final = "from modelcheck.lang import oneof"
"""What changes may need that the file does not import; at its end, where no line moves."""


def _by(result: Result) -> tuple[str, ...]:
    """Give the claims that are violated, or else the covers that are not reached."""
    broken = [each.name for each in result.properties if isinstance(each.verdict, Violated)]
    return tuple(broken or [each.name for each in result.covers if each.witness is None])
