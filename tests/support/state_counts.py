"""Exhaustive state counts and trace lengths from each engine.

`mc gate specs` already checks the native engine against the manifests, so its counts are read from
there where possible, unless `FUZZ_SPECS` is set (see `fuzzing`).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

from modelcheck.commands.check.command import check
from modelcheck.engines.options import Engine, EngineOptions, Options, SearchFlags
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.lang.marks import MARK, Mark, Role
from modelcheck.manifests.manifest import Expectation, TimeClass
from modelcheck.manifests.parser import read_manifest
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Violated
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec
from support.fuzzing import IS_FUZZING
from support.spec_library import SPECS, load_cached_file, lower_cached_spec, main_spec_name

ROOT = Path(__file__).parents[2]


@dataclass(frozen=True)
class StateCounts:
    """State-space counts, and the trace length of each violation and cover.

    Lemmas, lassos and the covers of components are omitted.
    """

    distinct: int
    generated: int
    depth: int
    violated: dict[str, int] = field(default_factory=dict[str, int])
    covers: dict[str, int | None] = field(default_factory=dict[str, int | None])


NATIVE_NO_SYMMETRY = EngineOptions(Engine.NATIVE, uses_symmetry=False)
NATIVE_WITH_SYMMETRY = EngineOptions(Engine.NATIVE)
PYTHON_ENGINE = EngineOptions(Engine.PYTHON)
MAX_PYTHON_STATES = 2_600
"""The Python engine is skipped above this many states."""
FINITE_TRACE_ROLES = {Role.INVARIANT, Role.STEP_INVARIANT, Role.COVER, Role.REFINES}


def check_outcomes(
    spec: str, parameters: str = "", variant: str | None = None, selected: tuple[str, ...] = ()
) -> list[Outcome]:
    """Check a spec, or its `variant`, with `keep_going`.

    `parameters` has the form `N=3 F=1`. `selected` names claims and covers; empty means all.
    """
    pairs = _parse_parameters(parameters)
    request = CheckRequest(
        str(ROOT / spec),
        pairs,
        flags=SearchFlags(keep_going=True),
        properties=selected,
        variant=variant,
    )
    return [each for each in check(request) if isinstance(each, Outcome)]


def agreed_counts(spec: str, parameters: str) -> StateCounts:
    """Return the native engine's counts, asserting that the Python engine agrees if small.

    Use `engine_counts` for specs that `test_native_agrees` already compares.
    """
    native = engine_counts(spec, parameters, NATIVE_NO_SYMMETRY)
    assert (
        native.distinct > MAX_PYTHON_STATES
        or engine_counts(spec, parameters, PYTHON_ENGINE) == native
    )
    return native


def manifest_expectation(spec: str, parameters: str) -> Expectation | None:
    """Return the manifest's expectation for these parameters, if the gate checks it."""
    file, _, name = spec.partition("::")
    path = ROOT / file
    if IS_FUZZING or path not in SPECS:
        return None
    defaults = {(each.name, str(each.default)) for each in load_cached_file(path).parameters}
    wanted = {(each, value.lower()) for each, value in {*_parse_parameters(parameters)} - defaults}
    for model in read_manifest(path).models:
        if model.time is TimeClass.FAST and {*model.parameters} == wanted:
            return {main_spec_name(path): model.expected, **dict(model.variants)}.get(
                name or main_spec_name(path)
            )
    return None


def _counts_from_manifest(spec: str, expected: Expectation, distinct: int) -> StateCounts:
    marks = _marks_by_method(spec)
    lemmas = {name for name, mark in marks.items() if mark.lemma}
    covers = {name for name, mark in marks.items() if mark.role is Role.COVER}
    return StateCounts(
        distinct,
        expected.generated,
        expected.depth,
        {
            claim: length
            for claim, length in expected.violated
            if isinstance(length, int) and claim not in lemmas
        },
        {name: dict(expected.covers).get(name) for name in covers},
    )


def engine_counts(spec: str, parameters: str, engine: EngineOptions) -> StateCounts:
    expected = manifest_expectation(spec, parameters) if engine.engine is Engine.NATIVE else None
    if expected is not None:
        orbits = expected.orbits or expected.distinct
        return _counts_from_manifest(
            spec, expected, orbits if engine.uses_symmetry else expected.distinct
        )
    # Skip temporal claims: they have no trace length and would take most of the time.
    selected = frozenset(_finite_trace_claims(spec))
    options = Options(keep_going=True, properties=selected, picks_best_traces=False)
    result = search_and_cross_check(_prepare_cached(spec, parameters), options, engine)
    assert result.complete
    assert result.engine == engine.engine.value
    lemmas = {name for name, mark in _marks_by_method(spec).items() if mark.lemma}
    return StateCounts(
        result.statistics.distinct,
        result.statistics.generated,
        result.statistics.depth,
        {
            each.name: each.verdict.trace.depth
            for each in result.properties
            if isinstance(each.verdict, Violated) and each.name not in lemmas
        },
        {each.name: each.witness.depth if each.witness else None for each in result.covers},
    )


@lru_cache(maxsize=1)
def _prepare_cached(spec: str, parameters: str) -> PreparedSpec:
    """Prepare a spec, cached so that both engines share it."""
    return prepare_single_spec(str(ROOT / spec), _parse_parameters(parameters))


def temporal_verdicts(spec: str, parameters: str) -> tuple[set[str], set[str]]:
    """Return the names of the temporal claims that hold, and of those that are violated."""
    expected = manifest_expectation(spec, parameters)
    if expected is not None:
        selected = {
            name for name, mark in _marks_by_method(spec).items() if mark.role is Role.TEMPORAL
        }
        selected |= _promises(spec, ClaimKind.TEMPORAL)
        violated = selected & {*dict(expected.violated)}
        return selected - violated, violated
    (outcome,) = check_outcomes(spec, parameters)
    temporal = [each for each in outcome.result.properties if each.kind is ClaimKind.TEMPORAL]
    return (
        {each.name for each in temporal if isinstance(each.verdict, Holds)},
        {each.name for each in temporal if isinstance(each.verdict, Violated)},
    )


def _finite_trace_claims(spec: str) -> tuple[str, ...]:
    """Return the names of the claims and covers whose traces are finite."""
    return (
        *IMPLICIT_CLAIMS,
        *(name for name, mark in _marks_by_method(spec).items() if mark.role in FINITE_TRACE_ROLES),
        *_promises(spec, ClaimKind.INVARIANT),
    )


def _promises(spec: str, kind: ClaimKind) -> set[str]:
    """Return the names of the history's invariants, or of its temporal claims."""
    file, _, name = spec.partition("::")
    module = lower_cached_spec(ROOT / file, name or main_spec_name(ROOT / file)).module
    claims = module.temporal if kind is ClaimKind.TEMPORAL else module.claims_of_kind(kind)
    return {each.name for each in claims if each.name.startswith("history.")}


def _marks_by_method(spec: str) -> dict[str, Mark]:
    file, _, name = spec.partition("::")
    wanted = name or main_spec_name(ROOT / file)
    (cls,) = (each.cls for each in load_cached_file(ROOT / file).specs if each.name == wanted)
    marks = {each: getattr(getattr(cls, each), MARK, None) for each in dir(cls)}
    return {each: mark for each, mark in marks.items() if isinstance(mark, Mark)}


def _parse_parameters(parameters: str) -> tuple[tuple[str, str], ...]:
    return tuple((name, value) for name, _, value in (p.partition("=") for p in parameters.split()))
