"""The stage for the formulas of one size, on which `mc prove` and `mc bmc` rely.

It enumerates their models, so they must have each real step and error, and no other.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import count
from typing import Final

from support.oracles.method_comparison import limited_z3
from support.oracles.smt_comparison import SmtComparison, UndecidedError

from fuzz.batch.compilation import CompiledBatch
from fuzz.batch.oracle import RAISES, Outcome, Sample
from fuzz.batch.stage import Agreement, Result, Skip, compare, within_bounds
from modelcheck.ir.bit_width import is_bounded
from modelcheck.proofs.one_size.encoding.encoder import MAX_EXPANDED_BINDINGS, encode_system
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt.integers import BitVectorEncoding, TooWideError, UnboundedIntEncoding
from modelcheck.semantics.trace import Binding

_MAX_WORK: Final = 4000
"""The most expressions to encode.  A few cases with nested loops would take minutes."""
_Z3_RLIMIT: Final = 10_000_000
"""z3's `rlimit` per query.  It may never decide a long chain of `%` on unbounded integers."""


class _TooLargeError(Exception):
    pass


def check_case(compiled: CompiledBatch, name: str) -> Result:
    normal, variant = compiled.normal_form_of(name), compiled.variant(3)
    is_finite = all(is_bounded(field.type) for field in normal.module.fields)
    numbers = BitVectorEncoding() if is_finite and variant > 0 else UnboundedIntEncoding()
    max_bindings = MAX_EXPANDED_BINDINGS if variant == 2 else 0
    work = count()

    def limit_work() -> None:
        if next(work) > _MAX_WORK:
            raise _TooLargeError

    try:
        system = encode_system(
            normal, numbers, max_bindings=max_bindings, check_cancelled=limit_work
        )
    except (EncodingError, TooWideError):
        return Skip("no encoding")
    except _TooLargeError:
        return Skip("too large")
    formulas = SmtComparison(system)
    for sample in compiled.samples[name]:
        try:
            with limited_z3(_Z3_RLIMIT):
                outcomes = _outcomes(formulas, sample)
        except UndecidedError:
            return Skip("z3 gave up")
        if found := compare(within_bounds(sample, normal.module), outcomes):
            return found
    return Agreement()


def _outcomes(formulas: SmtComparison, sample: Sample) -> dict[Binding, set[Outcome]]:
    found: dict[Binding, set[Outcome]] = defaultdict(set)
    for claim in formulas.system.claims:
        for binding, value in formulas.claim_values(claim, sample.state, sample.old).items():
            found[binding].add(value if isinstance(value, bool) else RAISES)
    steps = formulas.steps_from(sample.state)
    for _, binding, state in steps.taken:
        found[binding].add(state)
    for _, binding in steps.raising:
        found[binding].add(RAISES)
    return found
