"""Implementation of `mc bmc`: bounded model checking with z3."""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Final

from modelcheck.commands.bmc_liveness import check_liveness_bounded
from modelcheck.commands.check import check_with
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.commands.common.runner import SpecResult
from modelcheck.commands.proofs.errors import NotEncodable
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.explicit.cpython.spec_model import module_signature, spec_model
from modelcheck.explicit.hits import Hit, HitLog, LocatedHit
from modelcheck.explicit.limits import LimitMonitor, Progress
from modelcheck.explicit.liveness.checker import inconclusive_liveness
from modelcheck.explicit.liveness.result import LivenessResult, merge_results
from modelcheck.explicit.options import Options
from modelcheck.explicit.traces.validation import complete_by_replay
from modelcheck.host.interrupts import InterruptLatch, latch_interrupts
from modelcheck.ir.claims import ClaimKind
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.results.verdict import (
    Inconclusive,
    Limits,
    Method,
    PropertyResult,
    Reason,
    Result,
    Statistics,
)
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import ConfigError
from modelcheck.symbolic.bmc.safety import BmcOptions, BmcResult, explore
from modelcheck.symbolic.encoding.encoder import (
    MAX_EXPANDED_BINDINGS,
    SpecialisedTransitions,
    encode_for_reachable_states,
    encode_system,
)
from modelcheck.symbolic.encoding.smtlib_printer import show_system
from modelcheck.symbolic.smt.cancellation import (
    CancelledError,
    memory_watchdog,
    translate_z3_errors,
)
from modelcheck.symbolic.smt.integers import BitVectorEncoding, TooWideError
from modelcheck.symbolic.smt.solver import Deadline
from modelcheck.symbolic.values.algebra import EncodingError

DEFAULT_MAX_DEPTH: Final = 20
"""Up to how many steps runs are looked at, where nothing else is said."""


ProgressCallback = Callable[[int, float], None]
"""Told how long the runs are that are being looked at, and the seconds since the start."""


def check_bounded(
    request: CheckRequest, told: ProgressCallback | None = None
) -> Iterator[SpecResult]:
    """Look at the runs of what the request names, the short ones first.

    Raises: `ConfigError` when the request makes no sense before any spec is opened.
    """
    yield from check_with(request, lambda spec, options: run_bmc(spec, options, told))


def run_bmc(spec: PreparedSpec, options: Options, told: ProgressCallback | None = None) -> Result:
    """Look at the runs of a spec, up to the depth of the options, or `DEFAULT_MAX_DEPTH`.

    Every run that is shown was taken by the class.
    Raises: `ConfigError` (MC356) where no formula is made of something in the spec;
    `InternalError` where the class does not take a run.
    """
    most = options.limits.memory_bytes
    with _encoding_error(spec), latch_interrupts() as interrupts, memory_watchdog(most) as is_full:
        pace = _Budget(options.limits, told, interrupts, is_full)
        found, steps = _explored(spec, options, pace)
        runs = _check_liveness(spec, options, pace, found, steps)
    return _result(spec, options, found, runs)


@translate_z3_errors()
def smt_text(spec: PreparedSpec) -> str:
    """Give what z3 is asked about, an action being one formula for all of its bindings.

    Raises: `ConfigError` (MC356) where no formula is made of something in the spec.
    """
    with _encoding_error(spec):
        return show_system(encode_system(normalise(spec.loaded.module), BitVectorEncoding()))


@contextmanager
def _encoding_error(spec: PreparedSpec) -> Generator[None]:
    """Say of which spec it is so, where no formula can be made."""
    try:
        yield
    except (EncodingError, TooWideError) as error:
        raise ConfigError(NotEncodable(str(error), spec.spec)) from None


@dataclass(eq=False)
class _Budget:
    """How long and large a search may be, and whom it tells."""

    limits: Limits
    told: ProgressCallback | None
    interrupts: InterruptLatch
    is_full: Callable[[], bool]
    length: int = 0

    def __post_init__(self) -> None:
        self._start = time.monotonic()
        # Memory is watched already, and dear to look at as often as this is called.
        self._watch = LimitMonitor(replace(self.limits, memory_bytes=None), self._tell)
        self.clock = replace(
            Deadline.of(self.limits.seconds, self.interrupts.are_noted), is_full=self.is_full
        )

    def tick(self) -> None:
        """End the work where time or memory is used up; now and then tell how far it is."""
        self.clock.tick()
        reason = self._watch.reached(lambda seconds: Progress(0, 0, 0, self.length, seconds))
        if reason is not None:
            raise CancelledError(reason)

    def observe(self, length: int) -> None:
        """Begin with the runs of a length."""
        self.length = length
        if self.told is not None:
            self.told(length, time.monotonic() - self._start)
        self.tick()

    def _tell(self, progress: Progress) -> None:
        if self.told is not None:
            self.told(progress.depth, progress.seconds)


def _explored(
    spec: PreparedSpec, options: Options, pace: _Budget
) -> tuple[BmcResult, SpecialisedTransitions | None]:
    """Give what states and steps say, and the formulas of these, if they were made."""
    most = DEFAULT_MAX_DEPTH if options.limits.depth is None else options.limits.depth
    bounds = BmcOptions(most, options.properties, options.keep_going)
    try:
        # Raised as z3 frees a term, the exception for Ctrl-C is lost: the pace tells of it.
        with translate_z3_errors(pace.is_full), pace.interrupts.held():
            normal = normalise(spec.loaded.module)
            steps = encode_for_reachable_states(
                normal, BitVectorEncoding(), MAX_EXPANDED_BINDINGS, pace.tick
            )
            system = steps.system(normal)
            return explore(system, bounds, pace.clock, pace.observe, pace.tick), steps
    except CancelledError as error:
        return _nothing(error.reason), None
    except MemoryError:
        return _nothing(Reason.MEMORY), None
    except KeyboardInterrupt:
        return _nothing(Reason.INTERRUPTED), None


def _check_liveness(
    spec: PreparedSpec,
    options: Options,
    pace: _Budget,
    found: BmcResult,
    steps: SpecialisedTransitions | None,
) -> LivenessResult:
    """Look for whole runs, unless the search before ended for good."""
    if (
        steps is None
        or found.is_empty
        or found.stopped not in {None, Reason.DEPTH, Reason.CONSTRAINT}
    ):
        reason = Reason.EVALUATION if found.is_empty else found.stopped or Reason.STOPPED
        return LivenessResult(inconclusive_liveness(spec.loaded.module, options.properties, reason))
    most = DEFAULT_MAX_DEPTH if options.limits.depth is None else options.limits.depth
    with translate_z3_errors(pace.is_full), pace.interrupts.held():
        return check_liveness_bounded(spec, steps, options, most, pace.clock, pace.observe)


def _nothing(reason: Reason) -> BmcResult:
    """Give what was found out where the time was up before the formulas were made."""
    return BmcResult(
        depth=0,
        complete=False,
        is_empty=False,
        stopped=reason,
        says="",
        broken=(),
        reached=(),
        unasked=(),
    )


def _result(spec: PreparedSpec, options: Options, found: BmcResult, runs: LivenessResult) -> Result:
    program, module, names = spec.program, spec.loaded.module, options.properties
    findings: HitLog[Trace] = HitLog()
    for broken in found.broken:
        hit = Hit(broken.name, broken.kind, broken.binding, raiser=broken.raiser)
        findings.add(hit, broken.trace.depth, broken.trace)
    for reached in found.reached:
        hit = Hit(reached.name, ClaimKind.COVER, reached.binding)
        findings.add(hit, reached.trace.depth, reached.trace)

    def show(finding: LocatedHit[Trace]) -> tuple[Trace, Hit]:
        return complete_by_replay(spec_model(program), finding.where, finding.hit)

    # Of no state at all, nothing holds: what `evaluation` then shows is why.
    otherwise = Reason.EVALUATION if found.is_empty else found.stopped
    properties = findings.properties(
        module_signature(module).claims, names, otherwise, show, Method.BOUNDED
    )
    explored = Result(
        method=Method.BOUNDED,
        figures=Statistics(0, 0, found.depth),
        complete=found.complete,
        stopped=found.stopped,
        properties=tuple(map(_of_states_only, properties)),
        covers=findings.covers(module_signature(module).claims, names, show),
        actions=(),
        assumptions=check_assumptions(program),
        engine="z3",
        note=_note(spec, found),
    )
    return merge_results(explored, runs)


def _of_states_only(found: PropertyResult) -> PropertyResult:
    """Give what is known of a claim: of what it is to refine another spec, nothing."""
    if found.kind is not ClaimKind.REFINEMENT:
        return found
    return replace(found, verdict=Inconclusive(Reason.BEYOND))


def _note(spec: PreparedSpec, found: BmcResult) -> str | None:
    """Say what a person should know besides."""
    is_unknown = found.stopped is Reason.UNKNOWN
    said = [f"z3 says of {spec.spec}: {found.says}"] if is_unknown else []
    said += [
        f"no formula is made of {each}, so it was not looked for in {spec.spec}"
        for each in found.unasked
    ]
    return "; ".join(said) or None
