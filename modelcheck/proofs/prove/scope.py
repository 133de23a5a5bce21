"""The scope of a proof: the models that it covers, for `mc prove` and `--recheck` alike.

"Every N" can mean less than it seems to.  Under `N == 2 * F + 1`, with `F` left at 1, it means
N = 3.  And at a size without an initial state, every claim holds vacuously.

`declared_scope` reads from the spec what is symbolic, fixed and assumed.  After the proof,
`proved_scope` asks z3 about those two traps.  It relies only on `unsat` answers: if z3 gives up, a
reported range is too wide or missing, and the initial states count as not proved.  No verdict
depends on any of this.

For example, `mc prove --for-all N` proves a spec with that assumption.  The declared scope has the
integer `N`, the fixed value `F = 1`, and the assumption's source.  z3 shows that `N` cannot be
huge, and bisection then finds `N <= 3` and `-N <= -3`.  So the range of `N` is 3 to 3, and
`scope_notes` says "The assumptions limit `N` to 3".

Tests: tests/unit/proofs/test_scope.py.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Final, cast

from modelcheck.engines.python.claims import check_assumptions
from modelcheck.ir.claims import ClaimKind
from modelcheck.loader.parameter_overrides import ORDER_PARAMETER
from modelcheck.loader.syntax.parser import parse
from modelcheck.proofs.every_size.encoding.signature import sort_size_constant
from modelcheck.proofs.every_size.encoding.values import SymbolicInt
from modelcheck.proofs.every_size.encoding.verification_conditions import VerificationConditions
from modelcheck.proofs.every_size.parameters.dependent_names import transitive_dependencies
from modelcheck.proofs.every_size.parameters.model_sizes import quotas
from modelcheck.proofs.every_size.parameters.symbolic_parameters import sorts_among
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.prove.assumptions.assumption_analysis import assumption_source
from modelcheck.proofs.smt.terms import Formula, Term, as_term, z3
from modelcheck.results.verdict import ParameterRange, Scope
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.trace import Binding

_EFFORT: Final = 100_000
"""The limit on each query, in z3's resource units, which do not depend on the machine's load."""
_HUGE: Final = 10**6
"""A parameter that can exceed this counts as unlimited."""


def declared_scope(spec: PreparedSpec, for_all: tuple[str, ...]) -> Scope:
    """Return the scope as far as it needs no solver."""
    module = spec.loaded.module
    fixed = _fixed_values(spec, for_all)
    if not for_all:
        return Scope(fixed, check_assumptions(spec.program))
    sorts = sorts_among(module, for_all)
    assumptions = module.claims_of_kind(ClaimKind.ASSUME)
    return Scope(
        fixed,
        sorts=tuple(sorts),
        integers=tuple(name for name in for_all if name not in sorts),
        assumed=tuple(assumption_source(spec, claim.name) for claim in assumptions),
    )


def _fixed_values(spec: PreparedSpec, for_all: tuple[str, ...]) -> Binding:
    """Return the values that `mc check` lists, less those that vary with `for_all`."""
    file, module = spec.loaded.file, spec.loaded.module
    # A quota has an integer for each element of a sort, and is arbitrary if that sort's size is.
    arbitrary_quotas = (name for name, sort in quotas(file).items() if sort in for_all)
    # `module.fixed` should have no constant that is derived from a parameter.  But if `N` is only
    # used as `size=N`, it does have those that are computed from `N`, and they vary with it.
    computed = transitive_dependencies(parse(file.source), for_all).keys() & dict(module.fixed)
    # `ORDER_PARAMETER` only selects how a history is stored, which restricts nothing.
    omitted = {*for_all, *arbitrary_quotas, *computed, ORDER_PARAMETER}
    return tuple((name, value) for name, value in module.model_values() if name not in omitted)


def proved_scope(
    spec: PreparedSpec,
    for_all: tuple[str, ...],
    encodings: Sequence[SymbolicSystem | VerificationConditions],
    proved: Collection[str],
) -> Scope:
    """Return the declared scope, with the ranges of its parameters, and whether every size starts.

    `encodings` are those in which the claims were `proved`.  All have the same parameters,
    assumptions and `@init`, so the first one answers for all.
    """
    scope = declared_scope(spec, for_all)
    if not (for_all and proved and encodings):
        return scope
    encoding = encodings[0]
    if isinstance(encoding, SymbolicSystem):  # Only integers are symbolic.
        sizes, terms = _AllowedSizes(encoding.assumption), encoding.parameters
        # `k_induction.result_without_init` allows no proof if some size may lack an initial state.
        always_starts = True
    else:  # Some sorts have every size.
        sizes = _AllowedSizes(encoding.size_constraints)
        terms = {name: sort_size_constant(name) for name in scope.sorts}
        for name in scope.integers:
            terms[name] = cast("SymbolicInt", encoding.spec.constants[name]).value
        # The built-in claim `evaluation` includes that every size has an initial state.
        always_starts = EVALUATION in proved or sizes.exclude(encoding.start_failure)
    # The ranges report what the user's assumptions exclude, so without any there is no query.
    ranges = tuple(sizes.ranges(terms)) if scope.assumed else ()
    return scope._replace(ranges=ranges, always_starts=always_starts)


def scope_notes(scope: Scope) -> Iterator[str]:
    """Yield a sentence for each way in which a proof covers less than every size."""
    for name, least, greatest in scope.ranges:
        limit = f"a size of {greatest}" if name in scope.sorts else str(greatest)
        or_less = "" if least == greatest else " or less"
        yield (
            f"The assumptions limit `{name}` to {limit}{or_less}. "
            "If a constant sets this limit, add it to `--for-all`."
        )
    if scope.always_starts is False:  # `None` means that the question was not asked.
        yield (
            "An initial state is not proved for every size; where there is none, the claims hold "
            f"vacuously. A proof of `{EVALUATION}` rules this out."
        )


class _AllowedSizes:
    """Answers questions about the parameter values that satisfy `constraints`."""

    def __init__(self, constraints: Formula) -> None:
        self._constraints = constraints

    @cached_property
    def _solver(self) -> Term:
        # In its own context, so that a proof and its recheck get the same answers.
        solver = z3.SimpleSolver(ctx=z3.Context())
        solver.set(rlimit=_EFFORT, ctrl_c=False)
        solver.add(as_term(self._constraints).translate(solver.ctx))
        return solver

    def exclude(self, formula: Formula) -> bool:
        """Return whether `formula` is proved false at all of these sizes."""
        if isinstance(formula, bool):
            return not formula
        return bool(self._solver.check(formula.translate(self._solver.ctx)) == z3.unsat)

    def ranges(self, terms: Mapping[str, Term]) -> Iterator[ParameterRange]:
        """Yield the range of each parameter that has an upper bound."""
        for name, term in terms.items():
            if (greatest := self._upper_bound(term)) is not None:
                negated = self._upper_bound(-term)
                least = None if negated is None else -negated
                yield ParameterRange(name, least, greatest)

    def _upper_bound(self, term: Term) -> int | None:
        """Return the least `n` for which z3 proves `term <= n`, or `None` if it may be huge."""
        if not self.exclude(term >= _HUGE):
            return None
        bounds = range(-_HUGE, _HUGE)
        # The key is false below the least bound and true from there on; find the first true one.
        return bounds.start + bisect_left(bounds, True, key=lambda n: self.exclude(term > n))
