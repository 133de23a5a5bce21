"""`mc debug --log`: find the event that a log's search blames, and prepare its step."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from modelcheck.commands.common.errors import NothingToDebug
from modelcheck.commands.conformance.conform import faulty_observation, search_until_stalled
from modelcheck.commands.conformance.explanation import explain
from modelcheck.commands.conformance.log_loader import LogLoader
from modelcheck.commands.conformance.retry import retry_larger
from modelcheck.commands.conformance.verdicts import decisive_failure
from modelcheck.explicit.conformance.blame.investigation import Investigation
from modelcheck.explicit.conformance.matching import ObservationError
from modelcheck.explicit.conformance.problem import Status
from modelcheck.explicit.cpython.loaded_spec import Program
from modelcheck.explicit.traces.log_debugger_setup import prepare_blamed_step, use_log_names
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.commands.conformance.request import ConformRequest
    from modelcheck.explicit.traces.debugger_setup import DebugCall
    from modelcheck.report.results.divergence import Divergence


@dataclass(frozen=True)
class LogBreakpoint:
    """The step of a blamed event, ready to run.  `show` formats an object with the log's names."""

    divergence: Divergence
    entry: DebugCall
    show: Callable[[object], str]


def prepare_log_breakpoint(request: ConformRequest) -> LogBreakpoint:
    """Return the blamed step of the first log that is not explained.

    From then on, the spec's elements print as the log names them.
    Raises: what `conform` raises; `ConfigError` (MC309) if no event is to blame.
    """
    loader = LogLoader(request.spec, request.parameters, request.options)
    search = partial(search_until_stalled, limits=request.limits)
    why = "every event is explained"
    for log in loader.read(request.logs):
        loaded = loader.load(log)
        try:
            searches, _ = search(loaded)
            index = decisive_failure(searches)
            if index is not None and searches[index].status is Status.EXHAUSTED:
                retry = retry_larger(loaded, partial(loader.load, log), search)
                index = None if retry is not None and retry.is_accepted else index
        except ObservationError as error:
            raise ConfigError(faulty_observation(error, request.options.mapping)) from None
        if index is None:
            continue
        if not (searches[index].moves and searches[index].blocked):
            why = "the search ended before the first event"
            continue
        _, problem = loaded.mapped.problems[index]
        case = Investigation(loaded.subject, problem, searches[index], loaded.mapped.names)
        stop = LogBreakpoint(explain(case), prepare_blamed_step(case), case.show)
        if isinstance(loaded.subject, Program):
            use_log_names(loaded.subject.classes.values(), case.show)
        return stop
    fix = "pass a log and options for which `mc conform` names a line"
    raise ConfigError(NothingToDebug(loader.spec, "an unexplained event", why, fix))
