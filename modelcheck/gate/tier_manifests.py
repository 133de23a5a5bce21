"""Accept a manifest that was written on the Python tier, now that its spec has other counts.

The Python tier runs the specs that the compiler rejects. A new release may compile such a spec, or
store more or less of its states. An unchanged spec then has other state counts, and the compiler's
extra checks may find more vacuous claims. An upgrade must not fail the gate for that, so
`gate/judgement.py` calls `allow_for_python_tier` before it compares anything.

A real change of the spec must still fail. Other counts are therefore accepted only on evidence: a
second search on the tier must reproduce the recorded counts exactly, and agree with the new search
on all violations. The expected verdicts are never changed.

For example, a spec adds two keys to a dict, in either order. The tier stored both orders, so the
manifest has `distinctStates = 5`. Compiled code finds 4 states. The second search finds 5 again, so
the expectation becomes 4, with a note that suggests `mc gate --write`.

A spec with order sites (`compiler/order_presumption.py`) is such a case, since release 0.6.0 ran it
on the tier. `gate/runner.py` does two more things for it. It takes a result that has only
violations from the tier, whose budgets of states reach other depths. And it accepts a summary page
that has the tier's counts. `tests/golden/test_released_orders.py` tests all of this.

Tests: `tests/cli/gate/test_newly_compiled.py`. These fail if too much is excused:

    counts     `test_the_larger_counts_of_the_tier_pass_while_they_are_true`
    vacuity    `test_vacuity_is_a_failure_if_the_states_or_the_claims_have_changed`
               `test_a_short_manifest_fails_if_its_spec_was_always_compiled`
               `test_a_written_manifest_fails_once_a_claim_is_vacuous`
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.compiler.loaded_spec import Limited
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.compiler.release_history import tier_imitations
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.gate import comparison
from modelcheck.host.overrun import postpone_deadline
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.loader.errors.checks import OrderDependentList
from modelcheck.manifests.manifest import Expectation
from modelcheck.results.verdict import Limits, Result, Statistics
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, sharing_fields, with_restarts
from modelcheck.runner.speculation import with_presumed_copies
from modelcheck.semantics.saved_references import saves_references
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.quoting import quote_names

_MAX_TIER_STATES: Final = 1_000_000
"""A larger search takes too long in Python, so it is repeated only with an *accelerator*.

That is native code that searches in the tier's place, and usually finds the tier's counts.
"""


def allow_for_python_tier(
    expected: Expectation,
    spec: PreparedSpec,
    actual: comparison.ActualResult,
    limits: Limits,
    workers: int | None,
) -> tuple[Expectation, list[str]]:
    """Return the expectation with the differences that the tier explains, and a note on each.

    Requires: the digest of the claims matches, or there is none and the spec is newly compiled.
    """
    notes: list[str] = []
    if _has_key_of_compiled_spec(expected, actual.module):
        return expected, notes
    is_on_tier = bool(spec.loaded.reasons)  # These say why it is not compiled.
    recorded, current = expected.distinct or 0, actual.result.statistics.distinct
    if _has_counts_of_tier(expected, spec, actual.result, limits, workers):
        expected = _with_counts(expected, actual.result.statistics)
        direction = "more" if recorded < current else "fewer"
        change = f"needs {direction} states" if is_on_tier else "compiles to other counts"
        if actual.module.has_order_sites and current < recorded:
            change = f"needs only {current:,} states instead of {recorded:,}"
        if sharing_fields(spec):
            change = "keeps the members of its defaults, and has other counts"
        notes.append(f"`{actual.spec}` now {change}; `mc gate --write` records them")
    if is_on_tier:  # It has gained no vacuity checks.
        return expected, notes
    unrecorded = _unrecorded_vacuity(expected, actual)
    if unrecorded and _seems_unedited(expected, spec, actual):
        expected = _with_vacuity(expected, unrecorded)
        notes.append(
            f"in `{actual.spec}`, nothing exercises {quote_names(unrecorded)}, which only a "
            "compiled spec reveals; `mc gate --write` records that, and adds "
            "`vacuityChecked = true`, with which new vacuity fails the gate"
        )
    return expected, notes


def _has_key_of_compiled_spec(expected: Expectation, module: Module) -> bool:
    """Return whether the manifest has a key that is never written on the tier.

    Their absence shows nothing, since older manifests lack `vacuityChecked` in any case.
    """
    # A proof for every size has compiled such a spec before, by presuming that there are no ties.
    may_be_proved_on_tier = module.has_order_sites and bool(expected.for_all)
    has_proof = bool(expected.proved) and not may_be_proved_on_tier
    return expected.is_vacuity_checked or expected.orbits is not None or has_proof


def _seems_unedited(
    expected: Expectation, spec: PreparedSpec, actual: comparison.ActualResult
) -> bool:
    """Return whether unrecorded vacuity is likely to be as old as the manifest.

    Equal counts suggest so.  A *brief* manifest has no counts, and is excused only if its spec is
    *newly compiled*: release 0.3.0 is known not to compile it.
    """
    is_excused = expected.is_brief and spec.loaded.is_newly_compiled
    return is_excused or comparison.has_same_counts(expected, actual)


def _with_vacuity(expected: Expectation, names: list[str]) -> Expectation:
    """Expect `names` to be vacuous, under a key that the manifest has."""
    if expected.untested is None:
        return replace(expected, vacuous=(*(expected.vacuous or ()), *names))
    return replace(expected, untested=(*expected.untested, *names))  # It may list both kinds.


def _unrecorded_vacuity(expected: Expectation, actual: comparison.ActualResult) -> list[str]:
    """Return the vacuous claims that a manifest omits if it was written on the Python tier."""
    # A list is `None` if its key is absent, and is then not compared.  An empty one is compared.
    compares_liveness = expected.vacuous is not None
    compares_others = expected.untested is not None
    compared = [
        entry
        for entry in actual.result.untested
        if (compares_liveness if entry.is_vacuous_liveness else compares_others)
    ]
    # A claim may have several entries.  If the tier finds any of them, the manifest must list it.
    has_finals = bool(actual.module.claims_of_kind(ClaimKind.FINAL))
    seen_by_tier = {
        entry.name for entry in compared if not entry.needs_compiled_spec(has_finals=has_finals)
    }
    names = [*dict.fromkeys(entry.name for entry in compared if entry.name not in seen_by_tier)]
    # A manifest that lists one of them was written for the compiled spec.
    listed = {*(expected.untested or ()), *(expected.vacuous or ())}
    return names if listed.isdisjoint(names) else []


def _with_counts(expected: Expectation, counts: Statistics) -> Expectation:
    return replace(
        expected, distinct=counts.distinct, generated=counts.generated, depth=counts.depth
    )


def _has_counts_of_tier(
    expected: Expectation, spec: PreparedSpec, result: Result, limits: Limits, workers: int | None
) -> bool:
    """Return whether the recorded counts differ only because they are the Python tier's."""
    recorded, current = expected.distinct or 0, result.statistics.distinct
    # The tier usually has more states, since it also stores orders and sharing.  It can have fewer
    # if a process saves a reference: it merges equal objects that compiled code tells apart by key.
    # A spec that is still on the tier gains states if a module that it imports late may use `is`,
    # or if a default has equal members, which releases up to 0.5.0 merged by copying them.
    may_have_grown = bool(spec.loaded.reasons) or saves_references(spec.loaded.module)
    # With equal states, it may count other steps if there is a choice for each element of a set.
    is_different = _with_counts(expected, result.statistics) != expected
    may_explain = current <= recorded or (recorded > 0 and may_have_grown)
    if result.cutoff is not None or not is_different or not may_explain:
        return False

    def reproduces_counts(engine: Engine) -> bool:
        try:
            on_tier = _search_on_tier(
                spec, engine, recorded, limits, workers, has_grown=recorded < current
            )
        except (SpecError, ConfigError):
            return False
        is_finished = on_tier.cutoff is None
        agrees = comparison.violation_lengths(on_tier) == comparison.violation_lengths(result)
        has_counts = _with_counts(expected, on_tier.statistics) == expected
        return is_finished and agrees and has_counts

    # An accelerator is faster, but it counts such steps, and zero counts, as compiled code does.
    may_use_python = recorded <= _MAX_TIER_STATES or _may_keep_zeros(spec)
    engines = (Engine.AUTO, Engine.PYTHON) if may_use_python else (Engine.NATIVE,)
    return any(map(reproduces_counts, engines))


def _may_keep_zeros(spec: PreparedSpec) -> bool:
    """Return whether the tier may keep a library's zero counts, which no accelerator does."""
    loaded = spec.loaded
    return bool(loaded.file.library_sources()) if loaded.reasons else loaded.drops_library_zeros


def _search_on_tier(
    spec: PreparedSpec,
    engine: Engine,
    recorded_states: int,
    limits: Limits,
    workers: int | None,
    *,
    has_grown: bool,
) -> Result:
    """Search as the tier would, with the whole time limit.  Raises: `SpecError`, `ConfigError`."""
    # `keeps_counts` turns off the optimisations that merge states of the tier.
    engines = EngineOptions(engine=engine, workers=workers, cross_check=0, keeps_counts=True)
    # One state more than recorded already shows that the counts are not the tier's.
    options = Options(replace(limits, states=recorded_states + 1), keep_going=True)
    # The supervisor would otherwise kill this job for overrunning the time of its first search.
    postpone_deadline(limits.seconds or 0)

    def search(current: PreparedSpec) -> Result:
        # `with_presumed_copies` searches again if the sharing of objects turns out to matter.
        # A declaration caches its runtime, so each attempt needs a new one.
        return with_presumed_copies(
            lambda: search_and_cross_check(
                _declare_on_tier(current, has_grown=has_grown), options, engines
            )
        )

    _, result = with_restarts(spec, search)  # A library's zero counts need object graphs.
    return result


def _declare_on_tier(spec: PreparedSpec, *, has_grown: bool) -> PreparedSpec:
    """Return `spec` as if the compiler had rejected it for depending on the order of a dict.

    A spec needs a reason to be on the tier, and this one still permits an accelerator.  The result
    is a private copy, built as `compiler/tiers.py` builds a spec that really has that reason.
    """
    loaded = spec.loaded
    reason = OrderDependentList("a dict", span=loaded.module.span)
    # Only a release after 0.4.0 can have counted fewer on the tier, or have differed by copying the
    # members of defaults.
    is_after_0_4 = (has_grown and bool(loaded.reasons)) or bool(sharing_fields(spec))
    imitations = tier_imitations(is_after_0_4=is_after_0_4)
    options = replace(loaded.options, copied_fields=None, imitations=imitations)
    declared = declare(loaded.file, loaded.module.name, (reason,), options)
    # An accelerator is compiled from the file without the tier's instrumentation.  A spec on the
    # tier keeps that in `order_limits`, which is `None` if it has any other reason.
    limited = (
        loaded.order_limits if loaded.reasons else Limited((reason,), loaded.file, loaded.options)
    )
    return replace(spec, loaded=replace(declared, order_limits=limited))
