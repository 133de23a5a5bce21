"""Encode a loaded spec as an SMT transition system, at fixed or symbolic sizes."""

from __future__ import annotations

from typing import Final

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.errors import ContradictoryAssumptions, NotEncodable
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.parametric.symbolic_parameters import analyse_symbolic_parameters
from modelcheck.host.interrupts import current_latch
from modelcheck.ir.claims import ClaimKind
from modelcheck.passes.normal_form import normalise
from modelcheck.source.diagnostic import ConfigError
from modelcheck.symbolic.encoding.encoder import NO_SYMBOLIC_PARAMETERS, encode_system
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.encoding.unrolling import Unrolling
from modelcheck.symbolic.induction.k_induction import ProofContext
from modelcheck.symbolic.smt.cancellation import CancellationCheck, CancelledError
from modelcheck.symbolic.smt.integers import BitVectorEncoding, TooWideError, UnboundedIntEncoding
from modelcheck.symbolic.smt.solver import Deadline, Unknown, Unsat
from modelcheck.symbolic.values.algebra import EncodingError

_MAX_UNROLLED_BINDINGS: Final = 64
"""As a counter system, an action with up to so many bindings has a transition for each."""


def encode_spec(
    spec: PreparedSpec,
    file: LoadedFile,
    for_all: tuple[str, ...],
    clock: Deadline,
    *,
    as_counters: bool = False,
) -> ProofContext:
    """Give a spec as formulas, for every value of the constants named, with its assumptions.

    With `as_counters`, numbers are integers to z3 even if no constant is unknown.
    Raises: `ConfigError` where the assumptions contradict each other (MC355), no formula is made
    of the spec (MC356), or a constant is none that can be unknown (MC340 to MC346);
    `CancelledError` and `KeyboardInterrupt` where the clock ends the work.
    """
    try:
        # Raised as z3 frees a term, the exception for Ctrl-C is lost: the clock tells of it.
        with current_latch().held():
            system = _system(spec, file, for_all, clock.tick, as_counters=as_counters)
    except (EncodingError, TooWideError) as error:
        raise ConfigError(NotEncodable(str(error), spec.spec)) from None
    if not for_all:
        # Of known constants it is true, but for a variant, which is looked at regardless.
        return ProofContext(system, assumed=True, clock=clock, unrolled=Unrolling(system))
    theory = ProofContext(system, system.assumption, clock, unrolled=Unrolling(system))
    answer = theory.solver().check()
    if isinstance(answer, Unknown) and not all(
        each.holds for each in check_assumptions(spec.program)
    ):
        raise CancelledError(answer.reason)  # the assumptions may be contradictory
    if isinstance(answer, Unsat):
        claims = system.of_kind(ClaimKind.ASSUME)
        named = ", ".join(f"`{each.claim.name}`" for each in claims)
        raise ConfigError(ContradictoryAssumptions(", ".join(for_all), spec.spec, named))
    return theory


def _system(
    spec: PreparedSpec,
    file: LoadedFile,
    for_all: tuple[str, ...],
    tick: CancellationCheck,
    *,
    as_counters: bool,
) -> TransitionSystem:
    normal = normalise(spec.loaded.module)
    if not for_all and not as_counters:
        return encode_system(normal, BitVectorEncoding(), tick=tick)
    unknown = (
        analyse_symbolic_parameters(file, spec.loaded, for_all)
        if for_all
        else NO_SYMBOLIC_PARAMETERS
    )
    most = _MAX_UNROLLED_BINDINGS if as_counters else 0
    return encode_system(normal, UnboundedIntEncoding(), unknown, most_bindings=most, tick=tick)
