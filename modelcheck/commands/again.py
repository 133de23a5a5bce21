"""A check, as soon as it can be made: without reading the spec, where an earlier run has."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.commands.common.engines import native_options
from modelcheck.commands.common.exit_status import spec_status
from modelcheck.commands.common.unused_ghosts import unused_ghost_warning
from modelcheck.commands.remembering import question_of, recall
from modelcheck.explicit.abi.errors import NeedsReferenceEngine
from modelcheck.explicit.options import Options
from modelcheck.report.results.outcome import Outcome, Timings
from modelcheck.semantics.results.state_constraints import relative_to_constraints

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.commands.common.request import CheckRequest
    from modelcheck.commands.common.runner import SpecResult
    from modelcheck.commands.remembering import Answer
    from modelcheck.explicit.limits import Observer
    from modelcheck.semantics.results.verdict import Result


def check(request: CheckRequest, observer: Observer | None = None) -> Iterator[SpecResult]:
    """Check what the request names, as `check.check` does, with the same results."""
    found = _again(request, observer)
    if found is not None:
        yield found
        return
    from modelcheck.commands import check  # slow to load

    yield from check.check(request, observer)


def _again(request: CheckRequest, observer: Observer | None) -> Outcome | None:
    """Search the states of a spec that an earlier run has read; `None` if none has."""
    start = time.perf_counter()
    question = question_of(request)
    if question is None:
        return None
    try:
        answer = recall(question)
        if answer is None:
            return None
        before = time.perf_counter()
        result = _explored(answer, request, observer)
    except (
        NeedsReferenceEngine,
        MemoryError,
        KeyboardInterrupt,
    ):  # who reads the spec meets them as well
        return None
    end = time.perf_counter()
    result = relative_to_constraints(result, answer.module, request.within)
    if result.unread:
        result = replace(
            result, note=result.note or unused_ghost_warning(answer.spec, answer.module, result)
        )
    verdict, reason, exit_code = spec_status(result)
    return Outcome(
        spec=answer.spec,
        spec_hash=answer.hash,
        module=answer.module,
        sources=answer.sources,
        result=result,
        verdict=verdict,
        reason=reason,
        exit_code=exit_code,
        seconds=Timings(before - start, end - before, end - start),
        engine=result.engine,
        given=answer.given,
    )


def _explored(answer: Answer, request: CheckRequest, observer: Observer | None) -> Result:
    # Loads LLVM, which some systems cannot.
    from modelcheck.explicit.engines.result_cache import explore_again
    from modelcheck.explicit.jit.tiered_compilation import Source

    names = frozenset(request.properties) if request.properties else None
    options = Options(request.limits, request.keep_going, names)
    source = Source(answer.past.digest, lambda: answer.module)
    native = native_options(request.means)
    return explore_again(answer.past, source, answer.module, options, native, observer)
